/* Requests that wait in a node's queues, and operations that are open when it stops. */
#include "backend/token/pool/share.h"
#include "common/base/array.h"
#include "node/login/attempts.h"
#include "node/request/budget.h"
#include "tests/support/stepped_clock.h"
#include "tests/unit/node/doors.h"
#include <string.h>

#define TIMEOUT_MS 1000
#define TURN_MS 400
#define TURNS 20

static struct talk talk;

static void open_node(void)
{
	static uint32_t slot;
	doors_open(0, 0);
	talk_begin(&talk, &house, slot);
	if (!slot)
		slot = talk.slot = talk_create_slot(&talk, "queues");
}

static void pass_time(int64_t ms)
{
	stepped_clock_advance(ms);
	stepped_clock_settle();
}

static void send_request(struct channel *channel, Craton__Request *request)
{
	request->slot = talk.slot;
	request->timeout_ms = TIMEOUT_MS;
	CHECK_EQUAL(channel_send_message(channel, FRAME_REQUEST, &request->base,
	                                 deadline_in(PATIENCE_MS)),
	            ERR_OK);
}

static void expect_success(struct channel *channel)
{
	Craton__Reply *reply = NULL;
	enum received received;
	short events;
	AWAIT("a reply", call_receive_reply(channel, FRAME_SIZE_MAX, 0, &received, &reply,
	                                    &events) != ERR_OK ||
	                         reply);

	CU_ASSERT_PTR_NOT_NULL_FATAL(reply);
	CHECK_EQUAL(reply->fault, CRATON__FAULT__FAULT_NONE);
	CHECK_EQUAL(reply->rv, CKR_OK);
	reply_free(reply);
}

/* ---- sessions */

static void waiting_request_gets_heartbeats_only_while_the_token_ends_calls(void)
{
	CK_SESSION_HANDLE sessions[TOKEN_SESSIONS_DEFAULT];
	Craton__Random body = CRATON__RANDOM__INIT;
	Craton__Request request = CRATON__REQUEST__INIT;
	body.size = 8;
	request.body_case = CRATON__REQUEST__BODY_RANDOM;
	request.random = &body;

	open_node();
	struct channel *channel = welcome();
	for (size_t i = 0; i < COUNT(sessions); i++)
		CHECK_EQUAL(token_borrow(house.node->token, &sessions[i]), CKR_OK);
	send_request(channel, &request);
	stepped_clock_settle();

	/* A heartbeat is due in the first of these turns, and then in every fifth. */
	for (int i = 0; i < TURNS; i++) {
		token_note_step();
		pass_time(TURN_MS);
	}
	CHECK_EQUAL(counted(COUNTER_HEARTBEATS), TURNS / 5);

	pass_time(TIMEOUT_MS);
	pass_time(4 * (int64_t)TIMEOUT_MS);
	CHECK_EQUAL(counted(COUNTER_HEARTBEATS), TURNS / 5);

	for (size_t i = 0; i < COUNT(sessions); i++)
		token_return(house.node->token, sessions[i], CKR_OK);
	expect_success(channel);
	channel_close(channel);
	doors_close();
}

/* ---- logins */

static struct attempts *attempts;
static atomic_int logins_begun, logins_refused;

static void *enter_slot(void *unused)
{
	if (attempts_enter(attempts, 1, deadline_in(TIMEOUT_MS)) == ERR_OK)
		logins_begun++;
	else
		logins_refused++;
	return unused;
}

static void logins_wait_only_while_their_queue_advances(void)
{
	pthread_t threads[TURNS + 3];
	attempts = attempts_create();
	for (size_t i = 0; i < COUNT(threads); i++)
		CU_ASSERT_EQUAL_FATAL(pthread_create(&threads[i], NULL, enter_slot, NULL), 0);
	stepped_clock_settle();

	for (int i = 0; i < TURNS && !logins_refused; i++) {
		pass_time(TURN_MS);
		attempts_leave(attempts, 1);
		stepped_clock_settle();
	}
	CHECK_EQUAL(logins_begun, TURNS + 1);

	pass_time(TIMEOUT_MS + 1);
	CHECK_EQUAL(logins_refused, 2);

	for (size_t i = 0; i < COUNT(threads); i++)
		AWAIT_THREAD(threads[i], NULL);
	attempts_destroy(attempts);
}

/* ---- memory */

#define BUDGET_SIZE (16u << 20)

static struct budget_claim *_Atomic granted;
static atomic_int claims_refused;

static void *claim_all_memory(void *claim)
{
	if (budget_await(claim, BUDGET_SIZE, deadline_in(TIMEOUT_MS)))
		granted = claim;
	else
		claims_refused++;
	return NULL;
}

static void smaller_requests_do_not_overtake_a_large_one(void)
{
	struct frame_budget budget;
	struct budget_claim claims[3];
	pthread_t thread;
	budget_init(&budget, BUDGET_SIZE);
	for (size_t i = 0; i < COUNT(claims); i++)
		claims[i] = (struct budget_claim){ .budget = &budget, .client = i + 1 };

	CU_ASSERT_TRUE(budget_await(&claims[0], BUDGET_SIZE / 4, deadline_in(0)));
	CU_ASSERT_EQUAL_FATAL(pthread_create(&thread, NULL, claim_all_memory, &claims[1]), 0);
	stepped_clock_settle();
	CU_ASSERT_FALSE(budget_await(&claims[2], BUDGET_SIZE / 4, deadline_in(0)));

	budget_release(&claims[0]);
	budget_release(&claims[2]);
	AWAIT_THREAD(thread, NULL);
	CU_ASSERT_PTR_EQUAL(granted, &claims[1]);
	budget_release(&claims[1]);
	budget_finish(&budget);
}

static void large_requests_wait_only_while_memory_is_released(void)
{
	pthread_t threads[TURNS + 3];
	struct budget_claim claims[COUNT(threads)];
	struct frame_budget budget;
	budget_init(&budget, BUDGET_SIZE);

	for (size_t i = 0; i < COUNT(threads); i++) {
		claims[i] = (struct budget_claim){ .budget = &budget, .client = 1 };
		CU_ASSERT_EQUAL_FATAL(
			pthread_create(&threads[i], NULL, claim_all_memory, &claims[i]), 0);
	}
	stepped_clock_settle();

	for (int i = 0; i < TURNS; i++) {
		pass_time(TURN_MS);
		budget_release(granted);
		stepped_clock_settle();
	}
	CHECK_EQUAL(claims_refused, 0);

	pass_time(TIMEOUT_MS + 1);
	CHECK_EQUAL(claims_refused, 2);

	for (size_t i = 0; i < COUNT(threads); i++)
		AWAIT_THREAD(threads[i], NULL);
	budget_release(granted);
	budget_finish(&budget);
}

struct waiter {
	struct budget_claim claim;
	size_t size;
	atomic_bool is_granted;
	pthread_t thread;
};

static void *await_memory(void *context)
{
	struct waiter *waiter = context;
	waiter->is_granted = budget_await(&waiter->claim, waiter->size, deadline_in(TIMEOUT_MS));
	return NULL;
}

static void start_waiter(struct waiter *waiter)
{
	CU_ASSERT_EQUAL_FATAL(pthread_create(&waiter->thread, NULL, await_memory, waiter), 0);
	stepped_clock_settle();
	CU_ASSERT_FALSE(waiter->is_granted);
}

static void end_waiter(struct waiter *waiter)
{
	budget_cancel(&waiter->claim);
	AWAIT_THREAD(waiter->thread, NULL);
}

/* The budget has 4 MiB for medium claims, and 2 MiB of them for each client. */
static void waiter_gets_the_room_of_a_claim_that_becomes_large(void)
{
	struct frame_budget budget;
	struct budget_claim growing = { .budget = &budget, .client = 1 };
	struct budget_claim other = { .budget = &budget, .client = 2 };
	struct waiter waiter = { .claim = { .budget = &budget, .client = 3 }, .size = 1u << 20 };
	budget_init(&budget, BUDGET_SIZE);
	CU_ASSERT_TRUE(budget_await(&growing, 2u << 20, deadline_in(0)));
	CU_ASSERT_TRUE(budget_await(&other, 2u << 20, deadline_in(0)));
	start_waiter(&waiter);

	CU_ASSERT_TRUE(budget_extend(&growing, 3u << 20));
	stepped_clock_settle();
	CU_ASSERT_TRUE(waiter.is_granted);

	end_waiter(&waiter);
	budget_finish(&budget);
}

static void waiter_overtakes_a_client_that_has_grown_beyond_its_share(void)
{
	struct frame_budget budget;
	struct budget_claim growing = { .budget = &budget, .client = 1 };
	struct budget_claim others[] = { { .budget = &budget, .client = 2 },
		                         { .budget = &budget, .client = 3 } };
	struct waiter first = { .claim = { .budget = &budget, .client = 1 }, .size = 1536u << 10 };
	struct waiter second = { .claim = { .budget = &budget, .client = 4 }, .size = 256u << 10 };
	budget_init(&budget, BUDGET_SIZE);
	CU_ASSERT_TRUE(budget_await(&growing, 256u << 10, deadline_in(0)));
	for (size_t i = 0; i < COUNT(others); i++)
		CU_ASSERT_TRUE(budget_await(&others[i], 1280u << 10, deadline_in(0)));
	start_waiter(&first);
	start_waiter(&second);

	CU_ASSERT_TRUE(budget_extend(&growing, 768u << 10));
	stepped_clock_settle();
	CU_ASSERT_FALSE(first.is_granted);
	CU_ASSERT_TRUE(second.is_granted);

	end_waiter(&first);
	end_waiter(&second);
	budget_finish(&budget);
}

/* ---- the stop */

static struct id generate_mac_key(void)
{
	Craton__GenerateKey body = CRATON__GENERATE_KEY__INIT;
	Craton__Request request = CRATON__REQUEST__INIT;
	Craton__Mechanism mechanism;
	craton__mechanism__init(&mechanism);
	mechanism.type = CKM_GENERIC_SECRET_KEY_GEN;

	struct template wanted = { .count = 0 };
	template_bool(&wanted, CKA_TOKEN, true);
	template_bool(&wanted, CKA_PRIVATE, false);
	template_bool(&wanted, CKA_SIGN, true);
	template_number(&wanted, CKA_VALUE_LEN, 32);

	body.mechanism = &mechanism;
	body.attributes = wanted.list;
	body.n_attributes = wanted.count;
	request.body_case = CRATON__REQUEST__BODY_GENERATE_KEY;
	request.generate_key = &body;

	struct id id;
	Craton__Reply *reply = talk_ask(&talk, &request);
	CU_ASSERT_EQUAL_FATAL(reply->body_case, CRATON__REPLY__BODY_CREATED);
	memcpy(id.bytes, reply->created->list[0]->id.data, ID_SIZE);
	reply_free(reply);
	return id;
}

static void sign_part(struct channel *channel, struct id id, Craton__CryptStage stage)
{
	Craton__Request request = CRATON__REQUEST__INIT;
	Craton__Crypt body;
	Craton__ObjectRef key;
	Craton__Mechanism mechanism;
	craton__crypt__init(&body);
	craton__object_ref__init(&key);
	craton__mechanism__init(&mechanism);

	mechanism.type = CKM_SHA256_HMAC;
	key.id = (ProtobufCBinaryData){ ID_SIZE, id.bytes };
	body.kind = CRATON__CRYPT_KIND__SIGN;
	body.stage = stage;
	body.data = key.id;
	if (stage == CRATON__CRYPT_STAGE__FIRST) {
		body.key = &key;
		body.mechanism = &mechanism;
	}

	request.body_case = CRATON__REQUEST__BODY_CRYPT;
	request.crypt = &body;
	send_request(channel, &request);
	expect_success(channel);
}

static void *stop_server(void *unused)
{
	server_stop(house.server, deadline_in(house.config.stop_ms));
	return unused;
}

/* The node cannot serve again afterwards, so this is the last test. */
static void stop_serves_open_operations_until_its_limit(void)
{
	pthread_t thread;
	open_node();
	struct id id = generate_mac_key();
	struct channel *idle = welcome(), *finished = welcome(), *unfinished = welcome();
	sign_part(finished, id, CRATON__CRYPT_STAGE__FIRST);
	sign_part(unfinished, id, CRATON__CRYPT_STAGE__FIRST);

	node_set_state(house.node, NODE_STOPPING);
	CU_ASSERT_EQUAL_FATAL(pthread_create(&thread, NULL, stop_server, NULL), 0);
	stepped_clock_settle();
	CHECK_EQUAL(is_served(idle), false);

	sign_part(finished, id, CRATON__CRYPT_STAGE__PART);
	sign_part(finished, id, CRATON__CRYPT_STAGE__LAST);
	CHECK_EQUAL(is_served(finished), false);

	pass_time(house.config.stop_ms - 1);
	sign_part(unfinished, id, CRATON__CRYPT_STAGE__PART);
	pass_time(2);
	AWAIT_THREAD(thread, NULL);

	channel_close(idle);
	channel_close(finished);
	channel_close(unfinished);
	server_close(house.server);
	house.server = NULL;
}

TESTS_WITH("node queues", NULL, the_end, SAY(logins_wait_only_while_their_queue_advances),
           SAY(smaller_requests_do_not_overtake_a_large_one),
           SAY(large_requests_wait_only_while_memory_is_released),
           SAY(waiter_gets_the_room_of_a_claim_that_becomes_large),
           SAY(waiter_overtakes_a_client_that_has_grown_beyond_its_share),
           SAY(waiting_request_gets_heartbeats_only_while_the_token_ends_calls),
           SAY(stop_serves_open_operations_until_its_limit))
