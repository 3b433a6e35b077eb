/* Requests to a node whose token has the copying mechanisms. */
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

static void stop_node(void)
{
	house_close(&house);
}

TESTS_WITH("node: derive_guard", begin, stop_node,
           SAY(changed_key_and_its_copy_serve_no_copying_mechanism),
           SAY(copy_that_gains_derive_serves_no_copying_mechanism),
           SAY(key_created_with_derive_follows_the_setting))
