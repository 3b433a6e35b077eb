#include "ha/request.h"
#include "tests/check.h"
#include "common/cryptoki/cryptoki.h"

static enum request_kind kind_of(Craton__Request__BodyCase body, Craton__CryptKind crypt_kind,
                                 uint64_t mechanism_type)
{
	Craton__Request request = CRATON__REQUEST__INIT;
	Craton__Crypt crypt = CRATON__CRYPT__INIT;
	Craton__Mechanism mechanism;
	craton__mechanism__init(&mechanism);
	mechanism.type = mechanism_type;
	crypt.kind = crypt_kind;
	crypt.mechanism = &mechanism;
	request.body_case = body;
	request.crypt = &crypt;
	return request_kind(&request);
}

static void signature_that_uses_up_its_key_is_made_once(void)
{
	static const uint64_t stateful[] = { CKM_HSS, CKM_XMSS, CKM_XMSSMT };
	for (size_t i = 0; i < sizeof stateful / sizeof *stateful; i++) {
		CU_ASSERT_EQUAL(kind_of(BODY(CRYPT), CRATON__CRYPT_KIND__SIGN, stateful[i]),
		                REQUEST_ONCE);
		CU_ASSERT_EQUAL(kind_of(BODY(CRYPT), CRATON__CRYPT_KIND__VERIFY, stateful[i]),
		                REQUEST_READ);
	}
	CU_ASSERT_EQUAL(kind_of(BODY(CRYPT), CRATON__CRYPT_KIND__SIGN, CKM_ECDSA), REQUEST_READ);
	CU_ASSERT(fault_rule(CRATON__FAULT__FAULT_BUSY)->is_before_token);
	/* its token may have failed in the middle */
	CU_ASSERT_FALSE(fault_rule(CRATON__FAULT__FAULT_NOT_SERVING)->is_before_token);
}

static void each_request_has_its_kind(void)
{
	static const struct {
		enum request_kind kind;
		Craton__Request__BodyCase bodies[10];
	} expected[] = {
		{ REQUEST_SHORT_MUTATION,
		  { BODY(LOGIN), BODY(DESTROY_OBJECT), BODY(SET_ATTRIBUTES) } },
		{ REQUEST_LONG_MUTATION,
		  { BODY(INIT_TOKEN), BODY(INIT_PIN), BODY(SET_PIN), BODY(CREATE_OBJECT),
		    BODY(GENERATE_KEY), BODY(GENERATE_KEY_PAIR), BODY(UNWRAP_KEY), BODY(DERIVE_KEY),
		    BODY(COPY_OBJECT) } },
		{ REQUEST_READ,
		  { BODY(SLOT_INFO), BODY(MECHANISM_LIST), BODY(GET_ATTRIBUTES), BODY(FIND),
		    BODY(CRYPT), BODY(RANDOM), BODY(OBJECT_SIZE), BODY(WRAP_KEY),
		    BODY(SLOT_LIST) } },
	};
	for (size_t i = 0; i < sizeof expected / sizeof *expected; i++)
		for (size_t j = 0; j < 10 && expected[i].bodies[j]; j++)
			CU_ASSERT_EQUAL(
				kind_of(expected[i].bodies[j], CRATON__CRYPT_KIND__SIGN, CKM_ECDSA),
				expected[i].kind);
}

static void fault_of_a_newer_node_is_retried_elsewhere(void)
{
	CU_ASSERT_EQUAL(fault_rule((Craton__Fault)77)->action, FAULT_RETRY);
	CU_ASSERT(fault_rule((Craton__Fault)77)->rest_ms > 0);
	CU_ASSERT_STRING_EQUAL(fault_rule((Craton__Fault)77)->name, "unknown");
	CU_ASSERT_EQUAL(fault_rule((Craton__Fault)-1)->action, FAULT_RETRY);
}

/* For cryptography it is as good as before. */
static void member_without_majority_does_not_rest(void)
{
	CU_ASSERT_EQUAL(fault_rule(CRATON__FAULT__FAULT_NO_MAJORITY)->action, FAULT_RETRY);
	CU_ASSERT_EQUAL(fault_rule(CRATON__FAULT__FAULT_NO_MAJORITY)->rest_ms, 0);
}

static void only_faults_that_precede_the_token_allow_a_second_one_time_signature(void)
{
	for (int fault = 0; fault < 32; fault++) {
		bool is_before = fault == CRATON__FAULT__FAULT_BEHIND ||
		                 fault == CRATON__FAULT__FAULT_UNKNOWN_OBJECT ||
		                 fault == CRATON__FAULT__FAULT_BUSY ||
		                 fault == CRATON__FAULT__FAULT_UNABLE;
		CU_ASSERT_EQUAL(fault_rule((Craton__Fault)fault)->is_before_token, is_before);
	}
}

TESTS("ha request", SAY(signature_that_uses_up_its_key_is_made_once),
      SAY(each_request_has_its_kind), SAY(fault_of_a_newer_node_is_retried_elsewhere),
      SAY(member_without_majority_does_not_rest),
      SAY(only_faults_that_precede_the_token_allow_a_second_one_time_signature))
