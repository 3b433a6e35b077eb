#include "backend/key/check/pair_exchange.h"
#include "backend/key/check/pair_test.h"
#include "backend/key/held.h"
#include "backend/key/make/learn.h"
#include "backend/key/seal_private.h"
#include "backend/key/use/operate_private.h"
#include "backend/key/wrap.h"
#include "backend/token/adapt.h"
#include "backend/token/answer.h"
#include "common/cryptoki/key/parameter_set.h"
#include "common/cryptoki/proof/proof_call.h"
#include "common/messages/bytes.h"

/* The size in bytes of a shared secret. */
#define SECRET_SIZE 32

enum test_object {
	OWN_PRIVATE,
	OWN_PUBLIC,
	PEER_PRIVATE,
	PEER_PUBLIC,
	OWN_SECRET,
	PEER_SECRET,
	TEST_OBJECT_COUNT
};

struct pair_exchange {
	const struct sealed_key *sealed;
	const struct generated_pair *pair;
	const struct module *module;
	CK_SESSION_HANDLE session;

	/* The handles of the session objects that the test has created so far. The others are 0. */
	CK_OBJECT_HANDLE objects[TEST_OBJECT_COUNT];
};

static CK_RV load_pair(struct pair_exchange *test, CK_ATTRIBUTE_TYPE private_use,
                       CK_ATTRIBUTE_TYPE public_use)
{
	CK_RV rv = pair_test_open_copy(test->sealed, private_use, &test->objects[OWN_PRIVATE]);
	if (rv != CKR_OK)
		return rv;

	struct plan_token token = seal_token(test->sealed->domain);
	struct physical template_ = { .count = 0 };
	plan_identity(&template_, &token, test->pair->public_object);
	physical_flag(&template_, CKA_PRIVATE, false);
	physical_set_flag(&template_, public_use, true);

	CK_OBJECT_HANDLE key;
	rv = load_public_key_as(test->module, test->session, test->pair->public_object, &template_,
	                        &key);
	if (rv == CKR_OK)
		test->objects[OWN_PUBLIC] = key;
	return rv;
}

/* ---- Signatures */

static CK_RV test_signature(struct pair_exchange *test, CK_MECHANISM_TYPE type)
{
	CK_RV rv = load_pair(test, CKA_SIGN, CKA_VERIFY);
	if (rv != CKR_OK)
		return rv;

	/* The value to sign has the form of a SHA-1 digest, because PKCS#11 specifies an input of
	 * 20 bytes for CKM_DSA. */
	const struct proof_method method = { type, CKA_SIGN, KEY_TEST_ANY, CKM_SHA_1 };
	struct attribute_list list = object_list(test->sealed->object);
	struct proof_call call;
	if (!proof_call_prepare(&method, &list, NULL, NULL, &call))
		return CKR_GENERAL_ERROR;

	const struct bytes data = { call.input, call.input_size };
	struct buf signature;
	buf_init(&signature, (size_t)2 * PARAMETER_SET_SIGNATURE_SIZE_MAX);
	rv = operate_on(test->module->p11, test->session, CRATON__CRYPT_KIND__SIGN, &call.mechanism,
	                test->objects[OWN_PRIVATE], &data, NULL, &signature);

	const struct bytes result = bytes_of_buf(&signature);
	if (rv == CKR_OK)
		rv = operate_on(test->module->p11, test->session, CRATON__CRYPT_KIND__VERIFY,
		                &call.mechanism, test->objects[OWN_PUBLIC], &data, &result, NULL);

	buf_finish(&signature);
	return rv == CKR_SIGNATURE_INVALID ? CKR_WRONG_RESULT : rv;
}

/* ---- Shared secrets */

static void plan_secret(const struct pair_exchange *test, struct physical *out)
{
	struct plan_token token = seal_token(test->sealed->domain);
	*out = (struct physical){ .count = 0 };
	plan_opaque_key(out, &token, CKK_AES, (enum seal_kind)test->sealed->object->sealed->kind);
	physical_number(out, CKA_VALUE_LEN, SECRET_SIZE);
}

/* Returns CKR_WRONG_RESULT if the two sides have different shared secrets. The secrets are not read
 * from the token; their wrappings under a domain key are compared. */
static CK_RV compare_secrets(const struct pair_exchange *test)
{
	struct key_print own, peer;
	CK_RV rv = key_print_compute(test->sealed, test->objects[OWN_SECRET], &own);
	if (rv == CKR_OK)
		rv = key_print_compute(test->sealed, test->objects[PEER_SECRET], &peer);

	if (rv == CKR_OK && key_prints_differ(&own, &peer))
		return CKR_WRONG_RESULT;
	return rv;
}

static CK_RV test_encapsulation(struct pair_exchange *test)
{
	const CK_FUNCTION_LIST_3_2 *p11 = test->module->p11_3_2;
	if (!p11)
		return CKR_FUNCTION_NOT_SUPPORTED;

	CK_RV rv = load_pair(test, CKA_DECAPSULATE, CKA_ENCAPSULATE);
	if (rv != CKR_OK)
		return rv;

	struct physical secret;
	struct adapted adapted;
	plan_secret(test, &secret);
	adapt_template(&adapted, &test->module->traits, CKO_SECRET_KEY, secret.list, secret.count);

	CK_MECHANISM mechanism = { CKM_ML_KEM, NULL, 0 };
	CK_BYTE ciphertext[PARAMETER_SET_CIPHERTEXT_SIZE_MAX];
	CK_ULONG size = sizeof ciphertext;
	CK_OBJECT_HANDLE key;
	rv = p11->C_EncapsulateKey(test->session, &mechanism, test->objects[OWN_PUBLIC],
	                           adapted.list, adapted.count, ciphertext, &size, &key);
	if (rv != CKR_OK)
		return rv;
	test->objects[PEER_SECRET] = key;
	if (size > sizeof ciphertext)
		return CKR_DEVICE_ERROR;

	rv = p11->C_DecapsulateKey(test->session, &mechanism, test->objects[OWN_PRIVATE],
	                           adapted.list, adapted.count, ciphertext, size, &key);
	if (rv != CKR_OK)
		return rv;
	test->objects[OWN_SECRET] = key;
	return compare_secrets(test);
}

/* Generates a second key pair as the other party of the key agreement. The caller passes a copy of
 * the tested public key's object in `peer`, and this function replaces its value with that of the
 * new public key. */
static CK_RV generate_peer(struct pair_exchange *test, Craton__Object *peer)
{
	struct plan_token token = seal_token(test->sealed->domain);
	struct physical public_half = { .count = 0 }, private_half = { .count = 0 };
	plan_generated_public_key(&public_half, &token, peer);
	plan_new_key(&private_half, &token, test->sealed->object);
	physical_set_flag(&private_half, CKA_DERIVE, true);

	CK_OBJECT_HANDLE public_key, private_key;
	CK_RV rv = module_generate_pair(test->module, test->session, test->pair->mechanism,
	                                public_half.list, public_half.count, private_half.list,
	                                private_half.count, &public_key, &private_key);
	if (rv != CKR_OK)
		return rv;
	test->objects[PEER_PUBLIC] = public_key;
	test->objects[PEER_PRIVATE] = private_key;

	object_remove(peer, CKA_VALUE);
	object_remove(peer, CKA_EC_POINT);
	object_remove(peer, CKA_PUBLIC_KEY_INFO);
	return learn(test->module->p11, test->session, public_key, peer);
}

static CK_RV derive_secret(struct pair_exchange *test, CK_MECHANISM_TYPE type,
                           enum test_object base, const Craton__Object *other_public,
                           enum test_object result)
{
	const Craton__Attribute *value =
		object_get(other_public, type == CKM_ECDH1_DERIVE ? CKA_EC_POINT : CKA_VALUE);
	if (!value)
		return CKR_TEMPLATE_INCOMPLETE;

	CK_ECDH1_DERIVE_PARAMS parameter = { CKD_NULL, 0, NULL, value->value.len,
		                             value->value.data };
	CK_MECHANISM mechanism = { type, &parameter, sizeof parameter };
	if (type == CKM_DH_PKCS_DERIVE)
		mechanism = (CK_MECHANISM){ type, value->value.data, value->value.len };

	struct physical secret;
	struct peer_value peer;
	CK_OBJECT_HANDLE key = 0;
	plan_secret(test, &secret);
	CK_RV rv = peer_value_init(&peer, &mechanism, test->sealed->object);
	if (rv == CKR_OK)
		rv = module_derive_key(test->module, test->session, &peer.mechanism,
		                       test->objects[base], secret.list, secret.count, &key);
	if (rv == CKR_OK)
		test->objects[result] = key;

	peer_value_finish(&peer);
	return rv;
}

static CK_RV test_agreement(struct pair_exchange *test, CK_MECHANISM_TYPE type)
{
	const Craton__Object *own = test->pair->public_object;
	Craton__Object *peer = object_copy(own);
	if (!peer)
		return CKR_HOST_MEMORY;

	CK_RV rv = pair_test_open_copy(test->sealed, CKA_DERIVE, &test->objects[OWN_PRIVATE]);
	if (rv == CKR_OK)
		rv = generate_peer(test, peer);
	if (rv == CKR_OK)
		rv = derive_secret(test, type, OWN_PRIVATE, peer, OWN_SECRET);
	if (rv == CKR_OK)
		rv = derive_secret(test, type, PEER_PRIVATE, own, PEER_SECRET);

	craton__object__free_unpacked(peer, NULL);
	return rv == CKR_OK ? compare_secrets(test) : rv;
}

/* ---- Any pair */

static CK_RV test_by_type(struct pair_exchange *test)
{
	if (held_kind(test->sealed->object) & (HELD_X25519 | HELD_X448))
		return test_agreement(test, CKM_ECDH1_DERIVE);

	switch (object_key_type(test->sealed->object)) {
	case CKK_DSA:
		return test_signature(test, CKM_DSA);
	case CKK_ML_DSA:
		return test_signature(test, CKM_ML_DSA);
	case CKK_ML_KEM:
		return test_encapsulation(test);
	case CKK_DH:
		return test_agreement(test, CKM_DH_PKCS_DERIVE);
	case CKK_X9_42_DH:
		return test_agreement(test, CKM_X9_42_DH_DERIVE);
	default:
		return CKR_OK;
	}
}

CK_RV pair_exchange_run(const struct sealed_key *sealed, const struct generated_pair *pair)
{
	struct pair_exchange test = { .sealed = sealed,
		                      .pair = pair,
		                      .module = token_module(domain_token(sealed->domain)),
		                      .session = sealed->session };
	CK_RV rv = answer_ignore_refusal(test_by_type(&test));

	for (size_t i = 0; i < TEST_OBJECT_COUNT; i++) {
		if (!test.objects[i])
			continue;
		CK_RV destroyed = test.module->p11->C_DestroyObject(test.session, test.objects[i]);
		if (rv == CKR_OK)
			rv = destroyed;
	}
	return rv;
}
