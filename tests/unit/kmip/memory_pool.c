/* The division of memory among the clients, and the requests that wait for it. */
#include "tests/unit/kmip/client.h"
#include "tools/kmip/service/memory.h"

static struct memory_pool pool;
static struct memory_share shares[64];
static size_t share_count;

static struct memory_share *enqueue_share(uint64_t owner)
{
	struct memory_share *share = &shares[share_count++];
	*share = (struct memory_share){ .client = owner, .begun_us = (int64_t)share_count };
	memory_pool_enqueue(&pool, share);
	return share;
}

/* Client 1 gets the shares 0 to 3, and waits with 4 to 7. */
static void flood_pool(void)
{
	memory_pool_init(&pool, 8 * MEMORY_GRANT_SIZE);
	share_count = 0;
	for (int i = 0; i < 8; i++)
		enqueue_share(1);
}

static void one_client_leaves_half_for_the_others(void)
{
	flood_pool();
	CHECK_EQUAL(pool.free_size, 4 * MEMORY_GRANT_SIZE);
	CU_ASSERT_FALSE(memory_pool_await(&pool, &shares[4], 0));
	CU_ASSERT_FALSE(memory_pool_try(&pool, &(struct memory_share){ .client = 1 }));
	CU_ASSERT(memory_pool_await(&pool, enqueue_share(2), 0));
}

static void many_clients_do_not_exceed_the_pool(void)
{
	size_t size = 0;
	flood_pool();
	for (uint64_t owner = 2; owner < 20; owner++)
		size += enqueue_share(owner)->size;
	CHECK_EQUAL(size, 4 * MEMORY_GRANT_SIZE);

	for (size_t i = 0; i < share_count; i++)
		memory_pool_shrink(&pool, &shares[i], 0);
	CHECK_EQUAL(pool.free_size, 8 * MEMORY_GRANT_SIZE);
	CU_ASSERT_PTR_NULL(pool.shares);
}

static void oldest_request_is_next_unless_one_has_stalled(void)
{
	flood_pool();
	memory_pool_shrink(&pool, &shares[0], 100);
	CHECK_EQUAL(shares[4].size, MEMORY_GRANT_SIZE);

	CU_ASSERT(memory_pool_report_stall(&pool, &shares[1]));
	memory_pool_shrink(&pool, &shares[1], 0);
	CHECK_EQUAL(shares[5].size, 0);
	CHECK_EQUAL(shares[7].size, MEMORY_GRANT_SIZE);
}

static void single_request_passes_the_floods_of_many_clients(void)
{
	memory_pool_init(&pool, MEMORY_GRANT_SIZE);
	share_count = 0;
	for (uint64_t i = 0; i < 9; i++)
		enqueue_share(i % 3);

	struct memory_share *single = enqueue_share(3);
	memory_pool_shrink(&pool, &shares[0], 0);
	CHECK_EQUAL(single->size, MEMORY_GRANT_SIZE);
}

static void slow_client_does_not_yield_to_a_larger_one(void)
{
	flood_pool();
	CU_ASSERT_FALSE(memory_pool_report_stall(&pool, enqueue_share(2)));

	for (size_t i = 4; i < 8; i++)
		memory_pool_shrink(&pool, &shares[i], 0);
	CU_ASSERT_FALSE(memory_pool_report_stall(&pool, &shares[0]));
}

static bool end_connection(void *context, int ms)
{
	(void)context, (void)ms;
	return false;
}

static void only_large_replies_wait_for_an_idle_result(void)
{
	struct service *service = NULL;
	struct service_peer peer = { end_connection, NULL };
	fake_slot_reset();
	CU_ASSERT_EQUAL_FATAL(service_create(&fake_settings, &service, NULL), ERR_OK);
	memory_pool_init(&service->message_pool, MEMORY_GRANT_SIZE);

	struct service_session *idle = service_session_create(service, peer);
	CU_ASSERT(service_reserve_memory(idle));
	buf_init(&idle->located.ids, 8);
	buf_add_u64(&idle->located.ids, 1);
	service_release_memory(idle, 0);

	struct batch_item call = { .session = service_session_create(service, peer),
		                   .reply = &(struct buf){ .size = 0 } };
	CHECK_EQUAL(memory_expect_reply(&call, MEMORY_SMALL_REPLY_SIZE), REASON_NONE);
	CHECK_EQUAL(memory_expect_reply(&call, MEMORY_SMALL_REPLY_SIZE + 1), REASON_RETRY);

	memory_pool_enqueue(&service->message_pool, &call.session->share);
	CU_ASSERT_FALSE(service_yield_memory(idle, true));
	CHECK_EQUAL(idle->located.ids.size, 0);
	CU_ASSERT(service_holds_memory(call.session));

	service_session_destroy(call.session);
	service_session_destroy(idle);
	service_destroy(service);
}

TESTS("memory_pool", SAY(one_client_leaves_half_for_the_others),
      SAY(many_clients_do_not_exceed_the_pool), SAY(oldest_request_is_next_unless_one_has_stalled),
      SAY(single_request_passes_the_floods_of_many_clients),
      SAY(slow_client_does_not_yield_to_a_larger_one),
      SAY(only_large_replies_wait_for_an_idle_result))
