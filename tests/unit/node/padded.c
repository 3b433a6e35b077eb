/* A closed secret that SoftHSM has sealed with padding, and can't cut. A real token, consensus of
 * one. */
#include "backend/survey/capabilities.h"
#include "tests/unit/node/key_asks.h"

#define VENDOR_MAC 0x80000001

/* The token lacks the mechanism, so it refuses a call that reaches it. */
static void offer_mechanism(CK_MECHANISM_TYPE type, CK_FLAGS use)
{
	Craton__MechanismInfo info = CRATON__MECHANISM_INFO__INIT;
	info.type = type;
	info.flags = use;
	capabilities_set(&house.node->capabilities, &info);
}

static Craton__Reply *generate_closed(uint64_t size)
{
	struct template template_ = { .count = 0 };
	template_bool(&template_, CKA_TOKEN, true);
	template_number(&template_, CKA_KEY_TYPE, CKK_GENERIC_SECRET);
	template_number(&template_, CKA_VALUE_LEN, size);
	return generate_ok(&template_);
}

static Craton__Fault take_fault(Craton__Reply *reply)
{
	Craton__Fault fault = reply->fault;
	reply_free(reply);
	return fault;
}

static Craton__Reply *sign_by(CK_MECHANISM_TYPE type, Craton__ObjectRef *key)
{
	Craton__Mechanism mechanism = mechanism_of(type);
	Craton__Crypt body = CRATON__CRYPT__INIT;
	body.kind = CRATON__CRYPT_KIND__SIGN;
	body.key = key;
	body.mechanism = &mechanism;
	body.data = (ProtobufCBinaryData){ 5, (uint8_t *)"hello" };
	REQUEST(CRYPT, crypt, body);
	return talk_ask(&talk, &request);
}

static Craton__Reply *derive_by_hash(Craton__ObjectRef *base)
{
	Craton__Mechanism mechanism = mechanism_of(CKM_SHA256_KEY_DERIVATION);
	Craton__DeriveKey body = CRATON__DERIVE_KEY__INIT;
	struct template template_;
	aes_key(&template_, false, NULL, 0);
	template_number(&template_, CKA_KEY_TYPE, CKK_AES);
	body.mechanism = &mechanism;
	body.base_key = base;
	body.attributes = template_.list;
	body.n_attributes = template_.count;
	REQUEST(DERIVE_KEY, derive_key, body);
	return talk_ask(&talk, &request);
}

static void padded_key_serves_only_hmac_on_this_member(void)
{
	begin();
	offer_mechanism(CKM_SHA256_KEY_DERIVATION, CKF_DERIVE);
	offer_mechanism(VENDOR_MAC, CKF_SIGN);
	for (uint64_t size = 32; size <= 33; size++) {
		Craton__Fault expected = size % 8 ? CRATON__FAULT__FAULT_UNABLE
		                                  : CRATON__FAULT__FAULT_NONE;
		Craton__Reply *made = generate_closed(size);
		Craton__ObjectRef original = made_in(made);
		Craton__Reply *copied = copy(&original, FLAGS({ CKA_DERIVE, true }));
		Craton__ObjectRef key = made_in(copied);
		CHECK_EQUAL(rv_of(sign_by(CKM_SHA256_HMAC, &key)), CKR_OK);
		CHECK_EQUAL(take_fault(derive_by_hash(&key)), expected);
		CHECK_EQUAL(take_fault(sign_by(VENDOR_MAC, &key)), expected);
		reply_free(copied);
		reply_free(made);
	}
}

static void tear_down(void)
{
	house_close(&house);
}

TESTS_WITH("node: padded", NULL, tear_down, SAY(padded_key_serves_only_hmac_on_this_member))
