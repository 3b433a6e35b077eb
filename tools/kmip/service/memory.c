#include "tools/kmip/service/memory.h"
#include "common/base/log/log.h"
#include "tools/kmip/service/object/object.h"
#include <stdlib.h>

#define MESSAGES_SIZE (8 * MEMORY_GRANT_SIZE)

/* The library takes megabytes for each page of a search. That memory has a pool of its own, which a
 * client cannot hold on to. So a short list never waits behind unread replies. */
#define SEARCHES_SIZE (6 * MEMORY_GRANT_SIZE)

/* The number of objects up to which the result of a search needs no grant. */
#define SMALL_RESULT_COUNT 1000

#define PEER_CHECK_MS 250

void memory_init_pools(struct service *service)
{
	memory_pool_init(&service->message_pool, MESSAGES_SIZE);
	memory_pool_init(&service->search_pool, SEARCHES_SIZE);
}

/* Returns false if the connection has ended. */
static bool await_grant(struct service_session *session, struct memory_pool *pool,
                        struct memory_share *share)
{
	memory_pool_enqueue(pool, share);
	while (!memory_pool_await(pool, share, deadline_in(PEER_CHECK_MS))) {
		if (!session->peer.wait(session->peer.context, 0)) {
			memory_pool_shrink(pool, share, 0);
			return false;
		}

		if (seldom_may_tell(&session->service->memory_lines, &(unsigned){ 0 }))
			log_warn("kmip", "large request waits for memory client=\"%s\"",
			         session->client.name);
	}
	return true;
}

static void note_request(struct service_session *session)
{
	if (!session->share.begun_us)
		session->share.begun_us = clock_us();
}

void memory_release_all(struct service_session *session)
{
	buf_finish(&session->located.ids);
	service_release_memory(session, 0);
}

bool service_reserve_memory(struct service_session *session)
{
	struct memory_pool *pool = &session->service->message_pool;
	if (memory_pool_try(pool, &session->share))
		return true;

	if (session->share.size)
		memory_release_all(session);
	note_request(session);
	return await_grant(session, pool, &session->share);
}

void service_release_memory(struct service_session *session, size_t reply_size)
{
	session->share.begun_us = 0;
	if (session->share.size)
		memory_pool_shrink(&session->service->message_pool, &session->share,
		                   reply_size + session->located.ids.size);
}

bool service_holds_memory(const struct service_session *session)
{
	return session->share.size > 0;
}

bool service_yield_memory(struct service_session *session, bool is_idle)
{
	bool must_yield = memory_pool_report_stall(&session->service->message_pool,
	                                           &session->share);
	if (must_yield && is_idle)
		memory_release_all(session);
	return must_yield && !is_idle;
}

enum reason memory_expect_reply(struct batch_item *call, size_t size)
{
	note_request(call->session);

	bool is_small = call->reply->size + size <= MEMORY_SMALL_REPLY_SIZE;
	return is_small || service_reserve_memory(call->session) ? REASON_NONE : REASON_RETRY;
}

static enum reason search_in_turn(struct batch_item *call, const CK_ATTRIBUTE *filter, size_t count,
                                  struct key_handles *out)
{
	struct memory_pool *pool = &call->session->service->search_pool;
	struct memory_share share = { .client = call->session->share.client };
	*out = (struct key_handles){ .list = NULL };
	if (!await_grant(call->session, pool, &share))
		return REASON_RETRY;

	enum reason reason = object_search(call, filter, count, out);
	memory_pool_shrink(pool, &share, 0);
	return reason;
}

enum reason memory_search_objects(struct batch_item *call, const CK_ATTRIBUTE *filter, size_t count,
                                  struct key_handles *out)
{
	struct service_session *session = call->session;
	enum reason reason = search_in_turn(call, filter, count, out);
	if (reason || out->count <= SMALL_RESULT_COUNT ||
	    memory_pool_try(&session->service->message_pool, &session->share))
		return reason;

	/* A request that waits must not hold a long list. */
	free(out->list);
	*out = (struct key_handles){ .list = NULL };
	if (!service_reserve_memory(session))
		return REASON_RETRY;

	return search_in_turn(call, filter, count, out);
}
