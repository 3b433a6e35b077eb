/* Requests to a node whose token has the copying mechanisms. */
#include "backend/key/physical.h"
#include "common/cryptoki/key/key_state.h"
#include "node/request/derive_guard.h"
#include "node/rules/derivation.h"
#include "tests/unit/node/key_asks.h"

#define CLOSED \
	{ CKA_SENSITIVE, true }, \
	{ \
		CKA_EXTRACTABLE, false \
	}

static CK_RV concatenate_keys(Craton__ObjectRef *base, Craton__ObjectRef *second)
{
	Craton__Mechanism mechanism = mechanism_of(CKM_CONCATENATE_BASE_AND_KEY);
	mechanism.keys = &second;
	mechanism.n_keys = 1;

	Craton__DeriveKey body = CRATON__DERIVE_KEY__INIT;
	body.mechanism = &mechanism;
	body.base_key = base;
	REQUEST(DERIVE_KEY, derive_key, body);
	return rv_of(talk_ask(&talk, &request));
}

static void check_copying(Craton__ObjectRef ref, CK_RV expected)
{
	struct key own = loose_key(false);
	CHECK_EQUAL(concatenate_keys(&ref, &own.ref), expected);
	CHECK_EQUAL(concatenate_keys(&own.ref, &ref), expected);
	reply_free(own.reply);
}

static CK_RV set_flag(struct key *key, CK_ATTRIBUTE_TYPE type, bool value)
{
	struct template changes = { .count = 0 };
	template_bool(&changes, type, value);

	Craton__Reply *reply;
	CK_RV rv = change(&key->ref, &changes, &reply);
	reply_free(reply);
	return rv;
}

static CK_RV set_refusal(bool refuses, Craton__Fault *fault)
{
	Craton__SlotSet body = CRATON__SLOT_SET__INIT;
	REQUEST(SLOT_SET, slot_set, body);
	body.slot = talk.slot;
	body.sets_refuses_copying = true;
	body.refuses_copying = refuses;
	return talk_rv(&talk, &request, fault);
}

static void changed_key_and_its_copy_serve_no_copying_mechanism(void)
{
	struct key key = make_key(true, FLAGS(CLOSED, { CKA_DERIVE, false }));
	CHECK_EQUAL(set_flag(&key, CKA_DERIVE, true), CKR_OK);
	CHECK_EQUAL(set_flag(&key, CKA_CRATON_GAINED_DERIVE, false), CKR_ATTRIBUTE_TYPE_INVALID);
	check_copying(key.ref, CKR_KEY_FUNCTION_NOT_PERMITTED);

	Craton__Reply *copied = copy(&key.ref, FLAGS({ CKA_TOKEN, false }));
	check_copying(made_in(copied), CKR_KEY_FUNCTION_NOT_PERMITTED);
	reply_free(copied);
	reply_free(key.reply);
}

static void copy_that_gains_derive_serves_no_copying_mechanism(void)
{
	struct key key = make_key(false, FLAGS(CLOSED, { CKA_DERIVE, false }));
	Craton__Reply *copied = copy(&key.ref, FLAGS({ CKA_DERIVE, true }));
	check_copying(made_in(copied), CKR_KEY_FUNCTION_NOT_PERMITTED);
	reply_free(copied);
	reply_free(key.reply);
}

static void key_created_with_derive_follows_the_setting(void)
{
	struct key key = make_key(true, FLAGS(CLOSED, { CKA_DERIVE, true }));
	CHECK_EQUAL(set_flag(&key, CKA_DERIVE, true), CKR_OK);
	check_copying(key.ref, CKR_OK);

	CHECK_EQUAL(set_refusal(true, NULL), CKR_OK);
	check_copying(key.ref, CKR_KEY_FUNCTION_NOT_PERMITTED);
	CHECK_EQUAL(set_refusal(false, NULL), CKR_OK);
	check_copying(key.ref, CKR_OK);
	reply_free(key.reply);
}

/* No request creates a stored key in a group of unknown order, so the test calls the guard. The key
 * has the attribute `mark` with the value true. */
static CK_RV check_dh_key(uint8_t prime, CK_ATTRIBUTE_TYPE mark)
{
	Craton__Object key = CRATON__OBJECT__INIT;
	CHECK_EQUAL(object_set_number(&key, CKA_CLASS, CKO_PRIVATE_KEY), CKR_OK);
	CHECK_EQUAL(object_set_number(&key, CKA_KEY_TYPE, CKK_DH), CKR_OK);
	CHECK_EQUAL(object_set_value(&key, CKA_PRIME, (struct bytes){ &prime, 1 }), CKR_OK);
	CHECK_EQUAL(object_set_value(&key, CKA_BASE, (struct bytes){ "\2", 1 }), CKR_OK);
	CHECK_EQUAL(object_set_value(&key, mark, (struct bytes){ "\1", 1 }), CKR_OK);

	Craton__Mechanism mechanism = mechanism_of(CKM_DH_PKCS_DERIVE);
	Craton__DeriveKey body = CRATON__DERIVE_KEY__INIT;
	body.mechanism = &mechanism;
	REQUEST(DERIVE_KEY, derive_key, body);
	request.slot = talk.slot;

	struct client client = {};
	struct context context = { .node = house.node, .request = &request, .client = &client };
	CK_RV rv = derive_guard_check_use(&context, &key);

	struct attribute_list attributes = object_list(&key);
	attribute_list_finish(&attributes);
	return rv;
}

static void stored_dh_key_of_unknown_order_follows_the_setting(void)
{
	constexpr uint8_t SAFE_PRIME = 23;
	constexpr uint8_t OTHER_PRIME = 31;
	CHECK_EQUAL(check_dh_key(OTHER_PRIME, CKA_TOKEN), CKR_OK);

	CHECK_EQUAL(set_refusal(true, nullptr), CKR_OK);
	CHECK_EQUAL(check_dh_key(OTHER_PRIME, CKA_TOKEN), CKR_KEY_FUNCTION_NOT_PERMITTED);
	CHECK_EQUAL(check_dh_key(OTHER_PRIME, CKA_CRATON_COPY_SOURCE),
	            CKR_KEY_FUNCTION_NOT_PERMITTED);
	CHECK_EQUAL(check_dh_key(OTHER_PRIME, CKA_DERIVE), CKR_OK);
	CHECK_EQUAL(check_dh_key(SAFE_PRIME, CKA_TOKEN), CKR_OK);
	CHECK_EQUAL(set_refusal(false, nullptr), CKR_OK);
}

static void stop_node(void)
{
	house_close(&house);
}

TESTS_WITH("node: derive_guard", begin, stop_node,
           SAY(changed_key_and_its_copy_serve_no_copying_mechanism),
           SAY(copy_that_gains_derive_serves_no_copying_mechanism),
           SAY(key_created_with_derive_follows_the_setting),
           SAY(stored_dh_key_of_unknown_order_follows_the_setting))
