/* A node reinitialises SoftHSM, which leaks memory. The test's thread does the work of the health
 * thread. */
#include "node/health/health_private.h"
#include "store/cluster/members.h"
#include "tests/support/stepped_clock.h"
#include "tests/unit/node/key_asks.h"
#include <string.h>

#define LIMIT 50

static struct id key;
static bool is_pin_changed, is_other_model;
static struct members given_members;
static void (*in_pause)(void), (*in_request)(void); /* each runs once */

static void run_once(void (**hook)(void))
{
	void (*run)(void) = *hook;
	if (!run)
		return;
	*hook = NULL;
	run();
}

enum err __real_token_stop(struct token *token);
enum err __wrap_token_stop(struct token *token);
enum err __wrap_token_stop(struct token *token)
{
	run_once(&in_pause);
	return __real_token_stop(token);
}

CK_RV __real_token_failure_run(struct context *context, request_handler *handler);
CK_RV __wrap_token_failure_run(struct context *context, request_handler *handler);
CK_RV __wrap_token_failure_run(struct context *context, request_handler *handler)
{
	run_once(&in_request);
	return __real_token_failure_run(context, handler);
}

Craton__TokenPinState __wrap_pin_watch_get_state(const struct pin_watch *watch);
Craton__TokenPinState __wrap_pin_watch_get_state(const struct pin_watch *watch
                                                 __attribute__((unused)))
{
	return is_pin_changed ? CRATON__TOKEN_PIN_STATE__TOKEN_PIN_REFUSED
	                      : CRATON__TOKEN_PIN_STATE__TOKEN_PIN_FITS;
}

CK_TOKEN_INFO __real_token_info(struct token *token);
CK_TOKEN_INFO __wrap_token_info(struct token *token);
CK_TOKEN_INFO __wrap_token_info(struct token *token)
{
	CK_TOKEN_INFO info = __real_token_info(token);
	if (is_other_model)
		memset(info.model, 'x', sizeof info.model);
	return info;
}

enum err __real_members_read(struct directory *directory, struct members *out);
enum err __wrap_members_read(struct directory *directory, struct members *out);
enum err __wrap_members_read(struct directory *directory, struct members *out)
{
	*out = given_members;
	return given_members.list ? ERR_OK : __real_members_read(directory, out);
}

void __real_members_finish(struct members *members);
void __wrap_members_finish(struct members *members);
void __wrap_members_finish(struct members *members)
{
	if (!given_members.list)
		__real_members_finish(members);
}

static bool signs(void)
{
	Craton__Fault fault;
	return mac_rv(&key, NULL, &fault) == CKR_OK;
}

static void make_keys(int count)
{
	for (int i = 0; i < count; i++)
		reply_free(loose_key(false).reply);
	key_cache_remove_all(house.node->key_cache);
}

/* A node whose reinitialisation is due. */
static void start_node(void)
{
	is_pin_changed = is_other_model = false;
	house_stop(&house);
	house_start(&house, false);
	house.config.reclaim_after = LIMIT;
	house.node->health->is_stopping = house.node->health->is_told = false;
	begin();
	key = generate_token_key("key");
	make_keys(2 * LIMIT);
	CU_ASSERT_TRUE_FATAL(signs());
}

/* True if the module was reinitialised. */
static bool try_reclaim(void)
{
	uint64_t generation = token_generation(house.node->token);
	stepped_clock_expire_waits(true);
	health_reload_if_due(house.node->health);
	stepped_clock_expire_waits(false);
	return token_generation(house.node->token) != generation;
}

static void leaking_module_is_reinitialised_without_a_failure(void)
{
	start_node();
	log_listen();
	CU_ASSERT_TRUE(try_reclaim());
	CU_ASSERT_TRUE(signs());
	CHECK_EQUAL(log_heard("token module reinitialised"), 1);
	CHECK_EQUAL(log_heard("state changed"), 0);
	CHECK_EQUAL(log_heard("token probe"), 0);
	CHECK_EQUAL(house.node->counters.values[COUNTER_TOKEN_ERRORS], 0);
}

static void reinitialisation_waits_for_the_limit(void)
{
	start_node();
	house.config.reclaim_after = 0;
	CU_ASSERT_FALSE(try_reclaim());
	house.config.reclaim_after = LIMIT;
	CU_ASSERT_TRUE(try_reclaim());
	CU_ASSERT_FALSE(try_reclaim());
	make_keys(LIMIT);
	CU_ASSERT_TRUE(try_reclaim());
}

static void other_token_is_left_alone(void)
{
	start_node();
	is_other_model = true;
	CU_ASSERT_FALSE(try_reclaim());
}

static void changed_pin_postpones_reinitialisation(void)
{
	start_node();
	is_pin_changed = true;
	CU_ASSERT_FALSE(try_reclaim());
	is_pin_changed = false;
	CU_ASSERT_TRUE(try_reclaim());
}

static CK_RV sign_part(Craton__CryptStage stage)
{
	Craton__Crypt body = CRATON__CRYPT__INIT;
	Craton__ObjectRef ref = CRATON__OBJECT_REF__INIT;
	Craton__Mechanism mechanism = mechanism_of(CKM_SHA256_HMAC);
	Craton__Fault fault;
	ref.id = (ProtobufCBinaryData){ ID_SIZE, key.bytes };
	body.kind = CRATON__CRYPT_KIND__SIGN;
	body.stage = stage;
	body.data = ref.id;
	body.key = stage == CRATON__CRYPT_STAGE__FIRST ? &ref : NULL;
	body.mechanism = body.key ? &mechanism : NULL;
	REQUEST(CRYPT, crypt, body);
	return talk_rv(&talk, &request, &fault);
}

static void multipart_operation_postpones_reinitialisation(void)
{
	start_node();
	CHECK_EQUAL(sign_part(CRATON__CRYPT_STAGE__FIRST), CKR_OK);
	for (int attempt = 0; attempt < 5; attempt++) {
		CU_ASSERT_FALSE(try_reclaim());
		CHECK_EQUAL(sign_part(CRATON__CRYPT_STAGE__PART), CKR_OK);
	}
	CHECK_EQUAL(sign_part(CRATON__CRYPT_STAGE__LAST), CKR_OK);
	CU_ASSERT_TRUE(try_reclaim());
}

static void expect_postponement(void)
{
	CU_ASSERT_FALSE(try_reclaim());
}

static void running_request_postpones_reinitialisation(void)
{
	start_node();
	in_request = expect_postponement;
	CU_ASSERT_TRUE(signs());
	CU_ASSERT_TRUE(try_reclaim());
}

static void login_of_a_worker_postpones_reinitialisation(void)
{
	start_node();
	token_begin_use(house.node->token, TOKEN_USE_LONG, 0);
	CU_ASSERT_FALSE(try_reclaim());
	token_end_use(house.node->token, TOKEN_USE_LONG);
	CU_ASSERT_TRUE(try_reclaim());
}

static pthread_t thread;
static _Atomic bool has_succeeded;

static void *sign_beside(void *unused)
{
	has_succeeded = signs();
	return unused;
}

static void *begin_parts_beside(void *unused)
{
	has_succeeded = sign_part(CRATON__CRYPT_STAGE__FIRST) == CKR_OK;
	return unused;
}

static void start_waiting_request(void *(*send)(void *))
{
	has_succeeded = false;
	CU_ASSERT_EQUAL_FATAL(pthread_create(&thread, NULL, send, NULL), 0);
	stepped_clock_settle();
	CU_ASSERT_FALSE(has_succeeded);
}

static void start_waiting_signature(void)
{
	start_waiting_request(sign_beside);
}

static void request_waits_for_the_end_of_a_pause(void)
{
	start_node();
	in_pause = start_waiting_signature;
	CU_ASSERT_TRUE_FATAL(try_reclaim());
	pthread_join(thread, NULL);
	CU_ASSERT_TRUE(has_succeeded);
}

static void announced_pause_holds_back_only_long_uses_for_a_while(void)
{
	start_node();
	token_set_pause(house.node->token, TOKEN_PAUSE_ANNOUNCED);
	CU_ASSERT_TRUE(signs());
	start_waiting_request(begin_parts_beside);
	AWAIT_THREAD_EXPIRING(thread, NULL);
	CU_ASSERT_TRUE(has_succeeded);
	token_set_pause(house.node->token, TOKEN_PAUSE_NONE);
	CHECK_EQUAL(sign_part(CRATON__CRYPT_STAGE__LAST), CKR_OK);
}

static void members_take_different_seconds(void)
{
	Craton__Member members[3];
	Craton__MemberRecord records[3], *list[3];
	const int64_t ids[] = { 1, 4, 7 }; /* alike modulo their count */
	start_node();
	int64_t own_id = house.config.id;
	for (size_t i = 0; i < 3; i++) {
		members[i] = (Craton__Member)CRATON__MEMBER__INIT;
		members[i].id = (uint64_t)ids[i];
		members[i].stage = CRATON__MEMBER_STAGE__MEMBER_ADMITTED;
		records[i] = (Craton__MemberRecord)CRATON__MEMBER_RECORD__INIT;
		records[i].member = &members[i];
		list[i] = &records[i];
	}
	for (int64_t i = 0; i < 3; i++) {
		make_keys(LIMIT);
		house.config.id = ids[i];
		given_members = (struct members){ list, 3, 1 };
		CU_ASSERT_TRUE(try_reclaim());
		CHECK_EQUAL(clock_wall_ms() / 1000 % 3, i);
		given_members.list = NULL;
		house.config.id = own_id;
	}
}

static void set_up(void)
{
	house_prepare(&house);
}

static void tear_down(void)
{
	house_close(&house);
}

TESTS_WITH("node reclaim", set_up, tear_down,
           SAY(leaking_module_is_reinitialised_without_a_failure),
           SAY(reinitialisation_waits_for_the_limit), SAY(other_token_is_left_alone),
           SAY(changed_pin_postpones_reinitialisation),
           SAY(multipart_operation_postpones_reinitialisation),
           SAY(running_request_postpones_reinitialisation),
           SAY(login_of_a_worker_postpones_reinitialisation),
           SAY(request_waits_for_the_end_of_a_pause),
           SAY(announced_pause_holds_back_only_long_uses_for_a_while),
           SAY(members_take_different_seconds))
