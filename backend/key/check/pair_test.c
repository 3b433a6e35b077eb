#include "backend/key/check/pair_test.h"
#include "backend/key/format/key_info.h"
#include "backend/key/held.h"
#include "backend/key/seal_private.h"
#include "backend/key/use/operate_private.h"
#include "backend/token/answer.h"
#include "common/cryptoki/key/openssl_key.h"
#include "common/cryptoki/proof/proof_call.h"
#include "common/messages/bytes.h"
#include <openssl/err.h>
#include <openssl/evp.h>

/* The size in bytes of the longest RSA public exponent with which OpenSSL verifies. */
#define EXPONENT_SIZE_MAX 8

/* The size in bytes of the digest that is signed on a curve of fewer than 256 bits. It is this
 * short because tokens differ in how they truncate a digest that is longer than the curve's order.
 */
#define SHORT_DIGEST_SIZE 12

/* Returns the signature mechanism with which the private key `object` is tested, or 0 if the test
 * does not apply to this key. */
static CK_MECHANISM_TYPE choose_mechanism(const Craton__Object *object)
{
	struct attribute_list list = object_list(object);
	if (object_class(object) != CKO_PRIVATE_KEY)
		return 0;

	if (object_key_type(object) == CKK_RSA &&
	    attribute_list_bytes(&list, CKA_PUBLIC_EXPONENT).size <= EXPONENT_SIZE_MAX)
		return CKM_RSA_PKCS;
	if (!attribute_list_bytes(&list, CKA_PUBLIC_KEY_INFO).size)
		return 0;

	/* Keys on the curve SM2 are not tested, because OpenSSL verifies no ECDSA signature with
	 * them. */
	int curve = openssl_key_find_curve(attribute_list_bytes(&list, CKA_EC_PARAMS));
	if (object_key_type(object) == CKK_EC && curve != NID_undef && curve != NID_sm2 &&
	    key_info_point(&list).size)
		return CKM_ECDSA;
	return held_kind(object) & (HELD_ED25519 | HELD_ED448) ? CKM_EDDSA : 0;
}

bool pair_test_applies(const Craton__Object *object)
{
	return choose_mechanism(object) != 0;
}

static CK_RV sign_and_verify(const struct sealed_key *sealed, CK_OBJECT_HANDLE key,
                             EVP_PKEY *public_key, enum key_match *out)
{
	const struct proof_method method = { .mechanism = choose_mechanism(sealed->object),
		                             .use = CKA_SIGN };
	struct attribute_list list = object_list(sealed->object);
	struct proof_call call;
	if (!proof_call_prepare(&method, &list, public_key, NULL, &call))
		return CKR_GENERAL_ERROR;
	if (method.mechanism == CKM_ECDSA && EVP_PKEY_get_bits(public_key) < 8 * SHA256_SIZE)
		call.input_size = SHORT_DIGEST_SIZE;

	/* Sign with this one mechanism. If the token refuses it, the key stays untested. Trying
	 * further mechanisms would cost too much time, because this test runs whenever a key pair
	 * is created. */
	const struct bytes data = { call.input, call.input_size };
	struct buf signature;
	buf_init(&signature, ATTRIBUTE_SIZE_MAX);
	CK_RV rv = operate_on(token_functions(domain_token(sealed->domain)), sealed->session,
	                      CRATON__CRYPT_KIND__SIGN, &call.mechanism, key, &data, NULL,
	                      &signature);

	enum signature_verdict verdict = SIGNATURE_UNCHECKED;
	if (rv == CKR_OK)
		verdict = proof_call_check(&call, public_key, bytes_of_buf(&signature));
	if (verdict != SIGNATURE_UNCHECKED)
		*out = verdict == SIGNATURE_RIGHT ? KEY_MATCHES : KEY_DIFFERS;

	buf_finish(&signature);
	return answer_ignore_refusal(rv);
}

CK_RV pair_test_run(const struct sealed_key *sealed, CK_OBJECT_HANDLE key, enum key_match *out)
{
	*out = KEY_UNTESTED;
	struct attribute_list list = object_list(sealed->object);
	EVP_PKEY *public_key = key_info_decode(&list);
	CK_RV rv = public_key ? sign_and_verify(sealed, key, public_key, out) : CKR_OK;

	EVP_PKEY_free(public_key);
	ERR_clear_error();
	return rv;
}

CK_RV pair_test_open_copy(const struct sealed_key *sealed, CK_ATTRIBUTE_TYPE use,
                          CK_OBJECT_HANDLE *out)
{
	struct plan_token token = seal_token(sealed->domain);
	struct physical template_ = { .count = 0 };
	CK_OBJECT_HANDLE key = 0;

	CK_RV rv = plan_opened_key(&template_, &token, sealed->object);
	physical_set_flag(&template_, use, true);
	if (rv == CKR_OK)
		rv = seal_open(sealed->domain, sealed->session, sealed->object, &template_, &key);

	*out = rv == CKR_OK ? key : 0;
	return rv;
}

CK_RV pair_test_run_on_copy(const struct sealed_key *sealed, enum key_match *out)
{
	CK_OBJECT_HANDLE key;
	*out = KEY_UNTESTED;
	CK_RV rv = pair_test_open_copy(sealed, CKA_SIGN, &key);
	if (rv != CKR_OK)
		return answer_ignore_refusal(rv);

	rv = pair_test_run(sealed, key, out);
	CK_RV destroyed = token_functions(domain_token(sealed->domain))
	                          ->C_DestroyObject(sealed->session, key);
	return rv == CKR_OK ? destroyed : rv;
}

CK_RV pair_test_confirm_loaded(const struct sealed_key *sealed, CK_OBJECT_HANDLE key)
{
	const Craton__Object *object = sealed->object;
	if (key_print_is_possible(object) || !object_flag(object, CKA_SIGN, false) ||
	    !pair_test_applies(object))
		return CKR_OK;

	/* An imported RSA key is not tested. Its parts need not fit together, so it may fail
	 * although the token has loaded it correctly. */
	if (object_key_type(object) == CKK_RSA && !object_flag(object, CKA_LOCAL, false))
		return CKR_OK;

	enum key_match match;
	CK_RV rv = pair_test_run(sealed, key, &match);
	if (match != KEY_DIFFERS)
		return rv;

	/* The loaded key has made a wrong signature. Unwrap a second copy from the same seal and
	 * test it. Only if that copy passes has the token loaded the first one wrongly. */
	rv = pair_test_run_on_copy(sealed, &match);
	return match == KEY_MATCHES ? CKR_WRONG_RESULT : rv;
}
