/* A client that takes all that it can get, and what is left for the others. */
#include "backend/token/pool/share.h"
#include "node/crypt/crypt.h"
#include "tests/support/stepped_clock.h"
#include "tests/unit/node/doors.h"
#include <stdatomic.h>
#include <string.h>

#define SESSIONS 16

static CK_FUNCTION_LIST real;
static atomic_bool is_slow;
static atomic_int begun;
static uint32_t slot;
static struct tls *credentials[64]; /* they outlive their channels */
static size_t credential_count;

static CK_RV generate_slowly(CK_SESSION_HANDLE session, CK_MECHANISM *mechanism,
                             CK_ATTRIBUTE *attributes, CK_ULONG count, CK_OBJECT_HANDLE *out)
{
	begun += is_slow;
	AWAIT("the test to let the generation end", !is_slow);
	return real.C_GenerateKey(session, mechanism, attributes, count, out);
}

CK_FUNCTION_LIST *__real_p11_kit_module_load(const char *path, int flags);
CK_FUNCTION_LIST *__wrap_p11_kit_module_load(const char *path, int flags);

CK_FUNCTION_LIST *__wrap_p11_kit_module_load(const char *path, int flags)
{
	CK_FUNCTION_LIST *p11 = __real_p11_kit_module_load(path, flags);
	if (p11 && p11->C_GenerateKey != generate_slowly) {
		real = *p11;
		p11->C_GenerateKey = generate_slowly;
	}
	return p11;
}

static void open_node(int64_t connections)
{
	struct talk talk;
	doors_open(0, connections);
	talk_begin(&talk, &house, 0);
	if (!slot)
		slot = talk_create_slot(&talk, "shared");
	begun = 0;
}

static struct channel *connect_as(const char *name)
{
	struct address address = { .host = "127.0.0.1", .port = (uint16_t)tls_port };
	struct tls *tls = test_authority_tls(house.authority, IDENTITY_CLIENT, name);
	struct channel *channel = connect_to(&address, tls);
	CU_ASSERT_EQUAL_FATAL(hello(channel), ERR_OK);
	credentials[credential_count++] = tls;
	return channel;
}

static struct channel *send_request(struct channel *channel, Craton__Request *request)
{
	static struct id id;
	id = id_random();
	request->slot = slot;
	request->request_id = (ProtobufCBinaryData){ ID_SIZE, id.bytes };
	CU_ASSERT_EQUAL(channel_send_message(channel, FRAME_REQUEST, &request->base,
	                                     deadline_in(PATIENCE_MS)),
	                ERR_OK);
	return channel;
}

static Craton__Reply *await_reply(struct channel *channel)
{
	Craton__Reply *reply = NULL;
	enum received received;
	short events;
	AWAIT("a reply", call_receive_reply(channel, FRAME_SIZE_MAX, 0, &received, &reply,
	                                    &events) != ERR_OK ||
	                         reply);
	CU_ASSERT_PTR_NOT_NULL_FATAL(reply);
	return reply;
}

static void expect_reply(struct channel *channel, Craton__Fault fault, CK_RV rv)
{
	Craton__Reply *reply = await_reply(channel);
	CHECK_EQUAL(reply->fault, fault);
	CHECK_EQUAL(reply->rv, rv);
	reply_free(reply);
}

static struct channel *send_random(struct channel *channel, uint32_t size)
{
	Craton__Random body = CRATON__RANDOM__INIT;
	Craton__Request request = CRATON__REQUEST__INIT;
	body.size = size;
	request.body_case = CRATON__REQUEST__BODY_RANDOM;
	request.random = &body;
	return send_request(channel, &request);
}

static struct channel *send_generation(struct channel *channel, CK_MECHANISM_TYPE type,
                                       uint64_t bits)
{
	Craton__GenerateKey body = CRATON__GENERATE_KEY__INIT;
	Craton__Mechanism mechanism;
	Craton__Request request = CRATON__REQUEST__INIT;
	struct template wanted = { .count = 0 };
	template_number(&wanted, CKA_PRIME_BITS, bits);
	template_bool(&wanted, CKA_PRIVATE, false);
	craton__mechanism__init(&mechanism);
	mechanism.type = type;
	body.mechanism = &mechanism;
	body.attributes = wanted.list;
	body.n_attributes = wanted.count;
	request.body_case = CRATON__REQUEST__BODY_GENERATE_KEY;
	request.generate_key = &body;
	return send_request(channel, &request);
}

static struct channel *begin_generation(const char *client)
{
	return send_generation(connect_as(client), CKM_DSA_PARAMETER_GEN, 1024);
}

static void sizes_beyond_the_setting_are_refused_and_not_listed(void)
{
	Craton__MechanismListRequest body = CRATON__MECHANISM_LIST_REQUEST__INIT;
	Craton__Request request = CRATON__REQUEST__INIT;
	uint64_t listed = 0;
	open_node(0);
	struct channel *channel = welcome();
	is_slow = true;
	expect_reply(send_generation(channel, CKM_DH_PKCS_PARAMETER_GEN, 4096),
	             CRATON__FAULT__FAULT_NONE, CKR_ATTRIBUTE_VALUE_INVALID);
	is_slow = false;
	request.body_case = CRATON__REQUEST__BODY_MECHANISM_LIST;
	request.mechanism_list = &body;
	Craton__Reply *reply = await_reply(send_request(channel, &request));
	for (size_t i = 0; i < reply->mechanism_list->n_list; i++)
		if (reply->mechanism_list->list[i]->type == CKM_DH_PKCS_PARAMETER_GEN)
			listed = reply->mechanism_list->list[i]->key_size_max;
	CHECK_EQUAL(listed, 3072);
	reply_free(reply);
	channel_close(channel);
	doors_close();
}

static void overdue_generation_fails_for_good_and_token_stays_in_service(void)
{
	struct token_call call;
	open_node(0);
	const int64_t limits_ms[] = { house.config.answer_limit_ms,
		                      house.config.generate_limit_ms };
	uint64_t generated = counted(COUNTER_GENERATE);
	is_slow = true;
	struct channel *slow = begin_generation("greedy");
	AWAIT("the generation to begin", begun == 1);
	stepped_clock_advance(house.config.generate_limit_ms + 1);
	AWAIT_STEPPING("the generation to be abandoned", 200,
	               counted(COUNTER_GENERATIONS_ABANDONED) == 1);
	expect_reply(slow, CRATON__FAULT__FAULT_NONE, CKR_FUNCTION_FAILED);
	CU_ASSERT_FALSE(token_overdue(house.node->token, limits_ms, &call));
	token_shut(house.node->token); /* it cannot be reopened around the generation */
	CU_ASSERT_TRUE(token_overdue(house.node->token, limits_ms, &call));
	token_admit(house.node->token);
	is_slow = false;
	channel_close(slow);
	doors_close();
	CHECK_EQUAL(counted(COUNTER_GENERATE), generated); /* its result was dropped */
}

static void generations_of_one_client_get_half_of_the_sessions(void)
{
	struct channel *greedy[SESSIONS];
	open_node(0);
	uint64_t calls = counted(COUNTER_CALLS);
	is_slow = true;
	for (size_t i = 0; i < SESSIONS; i++)
		greedy[i] = begin_generation("greedy");
	AWAIT("all requests to arrive", counted(COUNTER_CALLS) >= calls + SESSIONS);
	stepped_clock_settle();
	CHECK_EQUAL(begun, SESSIONS / 2);
	struct channel *other = connect_as("app");
	expect_reply(send_random(other, 8), CRATON__FAULT__FAULT_NONE, CKR_OK);
	send_generation(other, CKM_DSA_PARAMETER_GEN, 1024);
	AWAIT("the other client's generation to begin", begun == (SESSIONS / 2) + 1);
	is_slow = false;
	for (size_t i = 0; i < SESSIONS; i++) {
		expect_reply(greedy[i], CRATON__FAULT__FAULT_NONE, CKR_OK);
		channel_close(greedy[i]);
	}
	expect_reply(other, CRATON__FAULT__FAULT_NONE, CKR_OK);
	channel_close(other);
	doors_close();
}

struct borrowing {
	struct token_borrower borrower;
	pthread_t thread;
	_Atomic CK_SESSION_HANDLE session;
};

static void *borrow_session(void *context)
{
	struct borrowing *borrowing = context;
	CK_SESSION_HANDLE session;
	token_set_borrower(&borrowing->borrower);
	if (token_borrow(house.node->token, &session) == CKR_OK)
		borrowing->session = session;
	return NULL;
}

/* The last two have to wait, the other client behind the greedy one. */
static void free_session_goes_to_the_client_with_the_fewest(void)
{
	static struct borrowing all[SESSIONS + 2];
	open_node(0);
	for (size_t i = 0; i < SESSIONS + 2; i++) {
		all[i].borrower.client = i <= SESSIONS ? 1 : 2;
		CU_ASSERT_EQUAL_FATAL(pthread_create(&all[i].thread, NULL, borrow_session, &all[i]),
		                      0);
		stepped_clock_settle();
		CHECK_EQUAL(all[i].session != 0, i < SESSIONS);
	}
	token_return(house.node->token, all[0].session, CKR_OK);
	AWAIT("a waiter to get the session", all[SESSIONS].session || all[SESSIONS + 1].session);
	CHECK_EQUAL(all[SESSIONS].session, 0);
	for (size_t i = 0; i < SESSIONS + 2; i++) {
		AWAIT_THREAD(all[i].thread, NULL);
		if (i)
			token_return(house.node->token, all[i].session, CKR_OK);
	}
	doors_close();
}

static void client_with_all_connections_gives_way_down_to_half(void)
{
	struct channel *channels[6];
	open_node(4);
	is_slow = true;
	for (int i = 0; i < 6; i++) {
		channels[i] = begin_generation(i < 4 ? "greedy" : "app");
		AWAIT("the generation to begin", begun == i + 1);
	}
	CHECK_EQUAL(tls_hello(test_authority_tls(house.authority, IDENTITY_CLIENT, "greedy")),
	            ERR_BUSY);
	CHECK_EQUAL(tls_hello(test_authority_tls(house.authority, IDENTITY_CLIENT, "app")),
	            ERR_BUSY);
	CHECK_EQUAL(counted(COUNTER_CONNECTIONS_GAVE_WAY), 2);
	is_slow = false;
	for (int i = 0; i < 6; i++)
		channel_close(channels[i]);
	doors_close();
}

/* Twelve of the frames use up their client's 24 MiB, and the others wait. */
static void stalled_frames_delay_only_large_messages_of_their_client(void)
{
	static const uint8_t header[] = { 0, 0x20, 0, 0, FRAME_REQUEST }; /* 2 MiB */
	struct channel *stalled[30];
	open_node(0);
	for (size_t i = 0; i < 30; i++) {
		stalled[i] = welcome();
		CHECK_EQUAL(write(channel_fd(stalled[i]), header, sizeof header), sizeof header);
	}
	stepped_clock_settle();
	struct channel *same = welcome();
	struct channel *other = connect_as("app");
	expect_reply(send_random(same, 1u << 20), CRATON__FAULT__FAULT_BUSY, CKR_OK);
	expect_reply(send_random(same, 8), CRATON__FAULT__FAULT_NONE, CKR_OK);
	expect_reply(send_random(other, 1u << 20), CRATON__FAULT__FAULT_NONE, CKR_OK);
	for (size_t i = 0; i < 30; i++)
		channel_close(stalled[i]);
	comes_to(COUNTER_CONNECTIONS, 32);
	stepped_clock_settle();
	expect_reply(send_random(same, 1u << 20), CRATON__FAULT__FAULT_NONE, CKR_OK);
	channel_close(same);
	channel_close(other);
	doors_close();
}

static void create_key_with_huge_brief(struct channel *channel)
{
	static const uint8_t allowed[1u << 20];
	Craton__GenerateKey body = CRATON__GENERATE_KEY__INIT;
	Craton__Mechanism mechanism;
	Craton__Request request = CRATON__REQUEST__INIT;
	struct template wanted = { .count = 0 };
	template_bool(&wanted, CKA_TOKEN, true);
	template_bool(&wanted, CKA_PRIVATE, false);
	template_number(&wanted, CKA_VALUE_LEN, 32);
	template_bytes(&wanted, CKA_ALLOWED_MECHANISMS, allowed, sizeof allowed);
	craton__mechanism__init(&mechanism);
	mechanism.type = CKM_AES_KEY_GEN;
	body.mechanism = &mechanism;
	body.attributes = wanted.list;
	body.n_attributes = wanted.count;
	request.body_case = CRATON__REQUEST__BODY_GENERATE_KEY;
	request.generate_key = &body;
	expect_reply(send_request(channel, &request), CRATON__FAULT__FAULT_NONE, CKR_OK);
}

static void page_of_a_search_is_limited_in_bytes(void)
{
	Craton__Find body = CRATON__FIND__INIT;
	Craton__Request request = CRATON__REQUEST__INIT;
	open_node(0);
	struct channel *channel = welcome();
	create_key_with_huge_brief(channel);
	create_key_with_huge_brief(channel);
	request.body_case = CRATON__REQUEST__BODY_FIND;
	request.find = &body;
	for (int page = 0; page < 2; page++) {
		Craton__Reply *reply = await_reply(send_request(channel, &request));
		CHECK_EQUAL(reply->find->n_list, 1);
		CHECK_EQUAL(reply->find->more, page == 0);
		body.place = reply->find->place;
		reply_free(reply);
	}
	channel_close(channel);
	doors_close();
}

static CK_RV check_exponent(size_t size, uint8_t last)
{
	uint8_t exponent[257] = { 1 };
	struct attribute_list wanted = { .count = 0 };
	exponent[size - 1] = last;
	CHECK_EQUAL(attribute_list_set_ulong(&wanted, CKA_MODULUS_BITS, 2048), ERR_OK);
	CHECK_EQUAL(attribute_list_set(&wanted, CKA_PUBLIC_EXPONENT, exponent, size), ERR_OK);
	CK_RV rv = mechanism_check_pair(&wanted, &(struct attribute_list){ .count = 0 });
	attribute_list_finish(&wanted);
	return rv;
}

static void exponent_that_fits_no_key_is_refused(void)
{
	CHECK_EQUAL(check_exponent(3, 1), CKR_OK);
	CHECK_EQUAL(check_exponent(64, 1), CKR_OK);
	CHECK_EQUAL(check_exponent(3, 0), CKR_ATTRIBUTE_VALUE_INVALID);
	CHECK_EQUAL(check_exponent(257, 1), CKR_ATTRIBUTE_VALUE_INVALID);
}

static void tear_down(void)
{
	while (credential_count)
		tls_destroy(credentials[--credential_count]);
	the_end();
}

TESTS_WITH("node greedy", NULL, tear_down, SAY(sizes_beyond_the_setting_are_refused_and_not_listed),
           SAY(exponent_that_fits_no_key_is_refused),
           SAY(overdue_generation_fails_for_good_and_token_stays_in_service),
           SAY(generations_of_one_client_get_half_of_the_sessions),
           SAY(free_session_goes_to_the_client_with_the_fewest),
           SAY(client_with_all_connections_gives_way_down_to_half),
           SAY(stalled_frames_delay_only_large_messages_of_their_client),
           SAY(page_of_a_search_is_limited_in_bytes))
