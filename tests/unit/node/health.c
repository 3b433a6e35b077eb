/* A node looks after its token: what goes wrong at the token's own doors, and what callers and operators see of it. */
#include "node/health/health.h"
#include "node/daemon/lifecycle.h"
#include "node/restart.h"
#include "tests/support/stepped_clock.h"
#include "tests/unit/node/key_asks.h"
#include <pthread.h>
#include <stdatomic.h>

static CK_FUNCTION_LIST real;
static struct id key;

/* In place of the real one: what is linked before it is looked for. */
static atomic_int restarts;

void restart_process(void)
{
	restarts++;
}

bool restart_is_prepared(void)
{
	return false;
}

/* The token's own word of which one it is. */
static atomic_bool is_another, is_newer;

static CK_RV tell_info(CK_SLOT_ID slot, CK_TOKEN_INFO *info)
{
	CK_RV rv = real.C_GetTokenInfo(slot, info);
	if (is_another)
		info->serialNumber[0] = '?';
	if (is_newer)
		info->firmwareVersion.minor++;
	return rv;
}

#define STEP_MS 50

static void await_state(enum node_state state)
{
	AWAIT_STEPPING(node_state_name(state), STEP_MS, node_state(house.node) == state);
}

static bool signs(void)
{
	Craton__Fault fault;
	return mac_rv(&key, NULL, &fault) == CKR_OK;
}

/* The token's doors, where a call is refused, once or while it lasts. */
static atomic_int refusals;
static atomic_ulong refusal;
static pthread_t refused_thread; /* of a single refusal: the node's own threads sign, too */

static CK_RV refuse(CK_RV (*function)(CK_SESSION_HANDLE, CK_BYTE *, CK_ULONG, CK_BYTE *, CK_ULONG *), CK_SESSION_HANDLE session, CK_BYTE *data,
                    CK_ULONG size, CK_BYTE *out, CK_ULONG *out_size)
{
	int left = atomic_load(&refusals);
	if (left == 1 && !pthread_equal(pthread_self(), refused_thread))
		left = 0;
	while (left > 0 && !atomic_compare_exchange_weak(&refusals, &left, left - 1)) {
	}
	return left > 0 ? atomic_load(&refusal) : function(session, data, size, out, out_size);
}

/* A call of a function that hangs returns when the test lets it go. */
static atomic_bool sign_hangs, random_hangs, is_inside, is_let_go;

static void hang(void)
{
	is_inside = true;
	AWAIT("the test to let the call return", is_let_go);
}

static CK_RV sign(CK_SESSION_HANDLE session, CK_BYTE *data, CK_ULONG size, CK_BYTE *out, CK_ULONG *out_size)
{
	if (sign_hangs)
		hang();
	return refuse(real.C_Sign, session, data, size, out, out_size);
}

#define ALWAYS 1000000

static void refuses(CK_RV rv, int times)
{
	refusal = rv;
	refused_thread = pthread_self();
	refusals = times;
}

static atomic_bool generation_fails, unwrap_fails;

static void set_up(void)
{
	house_prepare(&house);
	house.keeps_health_threads = true;
	house.config.restart_after_ms = 0;
}

/* A new node for each case, so that no check of the token is left over from another. */
static void start_node(void)
{
	is_let_go = true;
	house_stop(&house);
	is_another = is_newer = sign_hangs = random_hangs = is_inside = is_let_go = generation_fails = unwrap_fails = false;
	refusals = restarts = 0;
	house_start(&house, false);
	begin();
	key = generate_token_key("key");
	CU_ASSERT_TRUE_FATAL(signs()); /* the first use also signs with the keys of the domain */
}

/* The node checks a token that had trouble. It must have found it ill before it is well again: the finding could come at any time otherwise. */
static void await_out_and_recover(void)
{
	await_state(NODE_TOKEN_OUT);
	refusals = 0;
	await_state(NODE_SERVING);
}

static void one_sessions_trouble_is_not_the_tokens(void)
{
	Craton__Fault fault;
	start_node();
	uint64_t generation = token_generation(house.node->token);
	CU_ASSERT_TRUE(signs());
	refuses(CKR_SESSION_HANDLE_INVALID, 1);
	CU_ASSERT_EQUAL(mac_rv(&key, NULL, &fault), CKR_OK);
	CU_ASSERT_EQUAL(node_state(house.node), NODE_SERVING);
	CU_ASSERT_TRUE(signs());
	CU_ASSERT_EQUAL(token_generation(house.node->token), generation);
}

static void a_token_that_fails_is_started_afresh_and_serves_again(void)
{
	Craton__Fault fault;
	start_node();
	uint64_t generation = token_generation(house.node->token);
	refuses(CKR_DEVICE_ERROR, ALWAYS);
	mac_rv(&key, NULL, &fault);
	CU_ASSERT_EQUAL(fault, CRATON__FAULT__FAULT_NOT_SERVING);
	await_state(NODE_TOKEN_OUT);
	mac_rv(&key, NULL, &fault);
	CU_ASSERT_EQUAL(fault, CRATON__FAULT__FAULT_NOT_SERVING);
	refusals = 0;
	await_state(NODE_SERVING);
	CU_ASSERT_TRUE(signs()); /* its key is loaded anew */
	CU_ASSERT_TRUE(token_generation(house.node->token) > generation);
}

static void a_login_that_is_lost_is_made_again(void)
{
	CK_SESSION_HANDLE session;
	Craton__Fault fault;
	start_node();
	CU_ASSERT_EQUAL_FATAL(token_borrow(house.node->token, &session), CKR_OK);
	CU_ASSERT_EQUAL(real.C_Logout(session), CKR_OK);
	token_return(house.node->token, session, CKR_OK);
	mac_rv(&key, NULL, &fault);
	CU_ASSERT_EQUAL(fault, CRATON__FAULT__FAULT_NOT_SERVING);
	AWAIT_STEPPING("a signature", STEP_MS, signs());
}

static void ambiguous_code_takes_only_an_unhealthy_token_out(void)
{
	Craton__Fault fault;
	start_node();
	refuses(CKR_GENERAL_ERROR, 1);
	CU_ASSERT_EQUAL(mac_rv(&key, NULL, &fault), CKR_OK);
	CU_ASSERT_EQUAL(fault, CRATON__FAULT__FAULT_NONE);
	refuses(CKR_GENERAL_ERROR, ALWAYS);
	mac_rv(&key, NULL, &fault);
	CU_ASSERT_EQUAL(fault, CRATON__FAULT__FAULT_NOT_SERVING);
	await_out_and_recover();
}

static void code_that_blames_the_input_is_not_believed_of_a_failing_token(void)
{
	Craton__Fault fault;
	start_node();
	refuses(CKR_DATA_INVALID, 1);
	CU_ASSERT_EQUAL(mac_rv(&key, NULL, &fault), CKR_OK);
	CU_ASSERT_EQUAL(fault, CRATON__FAULT__FAULT_NONE);

	refuses(CKR_DATA_INVALID, ALWAYS);
	mac_rv(&key, NULL, &fault);
	CU_ASSERT_EQUAL(fault, CRATON__FAULT__FAULT_NOT_SERVING);
	await_out_and_recover();
}

static CK_RV generate_pair_or_fail(CK_SESSION_HANDLE session, CK_MECHANISM *mechanism, CK_ATTRIBUTE *public_, CK_ULONG public_count,
                                   CK_ATTRIBUTE *private_, CK_ULONG private_count, CK_OBJECT_HANDLE *public_key, CK_OBJECT_HANDLE *private_key)
{
	if (generation_fails)
		return CKR_GENERAL_ERROR;
	return real.C_GenerateKeyPair(session, mechanism, public_, public_count, private_, private_count, public_key, private_key);
}

static CK_RV unwrap_or_fail(CK_SESSION_HANDLE session, CK_MECHANISM *mechanism, CK_OBJECT_HANDLE key_, CK_BYTE *wrapped, CK_ULONG size,
                            CK_ATTRIBUTE *template_, CK_ULONG count, CK_OBJECT_HANDLE *out)
{
	return unwrap_fails ? CKR_GENERAL_ERROR : real.C_UnwrapKey(session, mechanism, key_, wrapped, size, template_, count, out);
}

static CK_RV make_pair_on_a_curve(Craton__Fault *fault)
{
	static const uint8_t p256[] = { 0x06, 0x08, 0x2a, 0x86, 0x48, 0xce, 0x3d, 0x03, 0x01, 0x07 };
	Craton__GenerateKeyPair body = CRATON__GENERATE_KEY_PAIR__INIT;
	Craton__Mechanism mechanism = mechanism_of(CKM_EC_KEY_PAIR_GEN);
	struct template public_ = { .count = 0 };
	template_bytes(&public_, CKA_EC_PARAMS, p256, sizeof p256);
	body.mechanism = &mechanism;
	body.public_attributes = public_.list;
	body.n_public_attributes = public_.count;
	REQUEST(GENERATE_KEY_PAIR, generate_key_pair, body);
	return talk_rv(&talk, &request, fault);
}

static CK_RV unwrap_one(struct key *with, Craton__Fault *fault)
{
	static const ProtobufCBinaryData wrapped = { 24, (uint8_t *)(uintptr_t)"a wrapped key, says he.." };
	Craton__Reply *reply = unwrap(&with->ref, &wrapped, NULL, 0);
	CK_RV rv = reply->rv;
	*fault = reply->fault;
	reply_free(reply);
	return rv;
}

/* What such an answer means of a curve or of a wrapped key is asked only then: of a token that is ill it means nothing. */
static void nor_is_anything_wrong_with_curve_or_wrapped_key_where_the_token_is_ill(void)
{
	Craton__Fault fault;
	start_node();
	struct key with = wrapping_key();
	generation_fails = true;
	CU_ASSERT_EQUAL(make_pair_on_a_curve(&fault), CKR_CURVE_NOT_SUPPORTED);
	CU_ASSERT_EQUAL(unwrap_one(&with, &fault), CKR_WRAPPED_KEY_INVALID); /* its key is loaded by now */
	refuses(CKR_GENERAL_ERROR, ALWAYS);
	make_pair_on_a_curve(&fault);
	CU_ASSERT_EQUAL(fault, CRATON__FAULT__FAULT_NOT_SERVING);
	generation_fails = false;
	await_out_and_recover();
	CU_ASSERT_EQUAL(unwrap_one(&with, &fault), CKR_WRAPPED_KEY_INVALID);
	unwrap_fails = true;
	refuses(CKR_GENERAL_ERROR, ALWAYS);
	unwrap_one(&with, &fault);
	CU_ASSERT_EQUAL(fault, CRATON__FAULT__FAULT_NOT_SERVING);
	unwrap_fails = false;
	await_out_and_recover();
	reply_free(with.reply);
}

static void swap_token(bool is_other_one)
{
	Craton__Fault fault;
	uint64_t before = token_generation(house.node->token);
	is_another = is_other_one;
	refuses(CKR_DEVICE_ERROR, 1);
	mac_rv(&key, NULL, &fault); /* it has trouble, so it is looked at */
	AWAIT_STEPPING("the token to be reopened", STEP_MS, token_generation(house.node->token) != before);
	await_state(NODE_SERVING);
}

static void another_token_in_its_place_means_a_new_beginning(void)
{
	start_node();
	swap_token(true);
	CU_ASSERT_EQUAL(restarts, 1);
	CU_ASSERT_EQUAL(domain_probe(house.node->domain), CKR_OK);
	swap_token(false); /* the one that was tried is back */
	CU_ASSERT_EQUAL(restarts, 1);
}

static void remove_and_insert_token(void)
{
	refuses(CKR_DEVICE_REMOVED, ALWAYS);
	signs();
	await_out_and_recover();
}

/* What was found out about it may not be so any more. */
static void so_does_new_firmware(void)
{
	start_node();
	CK_BYTE minor = token_info(house.node->token).firmwareVersion.minor;
	is_newer = true;
	remove_and_insert_token();
	CU_ASSERT_EQUAL(restarts, 1);
	CU_ASSERT_EQUAL(token_info(house.node->token).firmwareVersion.minor, minor + 1); /* what is said of it is the newest, too */
	is_newer = false;
	remove_and_insert_token();
	CU_ASSERT_EQUAL(restarts, 1);
}

static void a_leader_without_its_token_hands_over_again_and_again(void)
{
	start_node();
	refuses(CKR_DEVICE_REMOVED, ALWAYS);
	signs();
	unsigned before = fake_transfers();
	AWAIT_STEPPING("two attempts to hand over", STEP_MS, fake_transfers() >= before + 2);
	CU_ASSERT_TRUE(fake_declines()); /* so that nobody whose token is out, too, hands leadership back */
	refusals = 0;
	await_state(NODE_SERVING);
	AWAIT_STEPPING("the node to accept leadership", STEP_MS, !fake_declines());
}

static CK_RV generate_random(CK_SESSION_HANDLE session, CK_BYTE *out, CK_ULONG size)
{
	if (random_hangs)
		hang();
	return real.C_GenerateRandom(session, out, size);
}

CK_FUNCTION_LIST *__real_p11_kit_module_load(const char *path, int flags);
CK_FUNCTION_LIST *__wrap_p11_kit_module_load(const char *path, int flags);

CK_FUNCTION_LIST *__wrap_p11_kit_module_load(const char *path, int flags)
{
	CK_FUNCTION_LIST *p11 = __real_p11_kit_module_load(path, flags);
	if (!p11)
		return NULL;
	real = *p11;
	p11->C_GetTokenInfo = tell_info;
	p11->C_Sign = sign;
	p11->C_GenerateKeyPair = generate_pair_or_fail;
	p11->C_UnwrapKey = unwrap_or_fail;
	p11->C_GenerateRandom = generate_random;
	return p11;
}

static void *ask_for_random(void *context)
{
	Craton__Random body = CRATON__RANDOM__INIT;
	Craton__Fault *fault = context;
	struct talk other = talk;
	REQUEST(RANDOM, random, body);
	body.size = 8;
	talk_rv(&other, &request, fault);
	return NULL;
}

static void a_call_that_does_not_return_takes_the_token_out_until_it_does(void)
{
	Craton__Fault fault, its_fault;
	pthread_t thread;
	start_node();
	random_hangs = true;
	CU_ASSERT_EQUAL_FATAL(pthread_create(&thread, NULL, ask_for_random, &its_fault), 0);
	AWAIT("the call to enter the token", is_inside);
	stepped_clock_advance(house.config.answer_limit_ms);
	await_state(NODE_TOKEN_HANGS);
	mac_rv(&key, NULL, &fault); /* at once, and without the token */
	CU_ASSERT_EQUAL(fault, CRATON__FAULT__FAULT_NOT_SERVING);
	is_let_go = true;
	pthread_join(thread, NULL);
	CU_ASSERT_EQUAL(its_fault, CRATON__FAULT__FAULT_NOT_SERVING); /* it cannot be checked */
	await_state(NODE_SERVING);
	CU_ASSERT_TRUE(signs());
}

/* The node's own thread is in a token that has just begun to hang. */
static void leadership_is_handed_over_before_anybody_in_the_token_is_waited_for(void)
{
	start_node();
	sign_hangs = true;
	health_tell(house.node->health);
	AWAIT_STEPPING("the check to enter the token", STEP_MS, is_inside);
	stepped_clock_expire_waits(true);
	node_stop(house.node, deadline_in(PATIENCE_MS));
	stepped_clock_expire_waits(false);
	CU_ASSERT_TRUE(fake_stopped_in_time());
	is_let_go = true;
}

/* Whoever is in its module must not be pulled the ground from under. */
static void a_node_is_not_closed_around_a_call_that_is_in_its_token(void)
{
	CK_SESSION_HANDLE session;
	start_node();
	AWAIT("the health threads to end", health_stop(house.node->health, deadline_in(0)));
	CU_ASSERT_EQUAL_FATAL(token_borrow(house.node->token, &session), CKR_OK);
	stepped_clock_expire_waits(true);
	CU_ASSERT_FALSE_FATAL(node_close(house.node));
	stepped_clock_expire_waits(false);
	token_return(house.node->token, session, CKR_OK);
	CU_ASSERT_TRUE(node_close(house.node));
	house.node = NULL;
}

static void tear_down(void)
{
	house_close(&house);
}

TESTS_WITH("node health", set_up, tear_down, SAY(one_sessions_trouble_is_not_the_tokens), SAY(a_token_that_fails_is_started_afresh_and_serves_again),
      SAY(a_login_that_is_lost_is_made_again), SAY(ambiguous_code_takes_only_an_unhealthy_token_out),
      SAY(code_that_blames_the_input_is_not_believed_of_a_failing_token),
      SAY(nor_is_anything_wrong_with_curve_or_wrapped_key_where_the_token_is_ill),
      SAY(another_token_in_its_place_means_a_new_beginning), SAY(so_does_new_firmware),
      SAY(a_leader_without_its_token_hands_over_again_and_again),
      SAY(a_call_that_does_not_return_takes_the_token_out_until_it_does),
      SAY(leadership_is_handed_over_before_anybody_in_the_token_is_waited_for),
      SAY(a_node_is_not_closed_around_a_call_that_is_in_its_token))
