#include "backend/key/check/new_seal.h"
#include "backend/domain/domain_private.h"
#include "backend/key/check/pair_test.h"
#include "backend/key/seal_private.h"
#include "backend/token/answer.h"

/* Returns true if a sign-and-verify test can show that this private key was sealed correctly. Only
 * generated keys qualify. An imported or unwrapped key may have parts that do not fit together, so
 * it could fail the test although its seal is correct. */
static bool is_testable_pair(const Craton__Object *object)
{
	return object_flag(object, CKA_LOCAL, false) && pair_test_applies(object);
}

/* Returns true if the result `match` of a test proves the seal, so that no further check is needed.
 * A test never suffices for RSA. Such a key has redundant parts, and this token may sign without
 * using a damaged part that another token needs. */
static bool is_conclusive(const Craton__Object *object, enum key_match match)
{
	return match == KEY_MATCHES && object_key_type(object) != CKK_RSA;
}

/* Wraps the original key again, and returns CKR_WRONG_RESULT if the result differs from the wrapped
 * key in the seal. Some seals, such as those made by RSA-OAEP, cannot be reproduced. Then the copy
 * that was unwrapped from the seal is wrapped too, and the two results are compared. */
static CK_RV compare_original(const struct new_seal *seal)
{
	struct key_print print, expected = key_print_of_seal(seal->sealed.object);
	CK_RV rv = key_print_compute(&seal->sealed, seal->original, &print);
	if (rv == CKR_OK && !expected.is_known && seal->copy.handle)
		rv = key_print_compute(&seal->sealed, seal->copy.handle, &expected);

	if (rv == CKR_OK && key_prints_differ(&print, &expected))
		return CKR_WRONG_RESULT;
	return rv;
}

/* Decides why the token has refused to unwrap the new seal. Returns CKR_WRONG_RESULT if the token
 * has made a faulty seal, and `refusal` if it simply cannot unwrap such a key. */
static CK_RV explain_unopened(const struct new_seal *seal, CK_RV refusal)
{
	if (!seal->original)
		return refusal;

	/* CKR_ENCRYPTED_DATA_INVALID means that the seal is damaged. A refused seal in a format
	 * that uses the domain's RSA pair is faulty too. The token cannot lack support for that
	 * format, because it has passed a test of unwrapping with the pair before the pair was
	 * stored. */
	if (refusal == CKR_ENCRYPTED_DATA_INVALID ||
	    seal->sealed.object->sealed->format != SEAL_KEY_WRAP)
		return CKR_WRONG_RESULT;

	CK_RV rv = compare_original(seal);
	return rv == CKR_OK ? refusal : rv;
}

/* Checks the seal by wrapping the original key and the copy that was unwrapped from the seal, and
 * comparing the results with the seal. This is the fallback if no test of the copy was conclusive.
 * The copy may have failed to give the key's check value. That is tolerated as a quirk of the
 * token, provided that the original still gives this check value. */
static CK_RV prove_by_wrapping(const struct new_seal *seal)
{
	const struct sealed_key *sealed = &seal->sealed;
	CK_RV rv = opening_confirm(sealed, seal->copy.handle);
	if (rv != CKR_OK)
		return rv;
	if (!seal->original)
		return opening_compare_attributes(sealed, seal->copy.handle);

	rv = compare_original(seal);
	if (rv == CKR_OK && seal->has_new_check_value)
		rv = check_value_confirm(sealed->domain, sealed->session, seal->original,
		                         sealed->object);
	return rv;
}

static CK_RV prove_copy(const struct new_seal *seal, bool is_padded)
{
	const struct sealed_key *sealed = &seal->sealed;
	const Craton__Object *object = sealed->object;
	enum key_match match = KEY_UNTESTED;
	CK_RV rv = CKR_OK;

	if (object_class(object) == CKO_SECRET_KEY && !is_padded) {
		rv = check_value_compare(sealed->domain, sealed->session, seal->copy.handle, object,
		                         &match);
	} else if (object_flag(object, CKA_SIGN, false) && is_testable_pair(object)) {
		rv = pair_test_run(sealed, seal->copy.handle, &match);
		if (match == KEY_DIFFERS)
			return CKR_WRONG_RESULT;
	}

	if (rv != CKR_OK || is_conclusive(object, match))
		return rv;
	return prove_by_wrapping(seal);
}

/* Checks one part of a SEAL_KEY_WRAP_AND_OAEP seal: the RSA-OAEP part if `is_exact` is true, and
 * otherwise the AES key wrap part. It unwraps that part and wraps the key by AES key wrap. The
 * result must equal the seal's AES key wrap part. This is compared only on a token that pads keys
 * with zeros when it wraps them. Only such tokens create these seals, and only they give the same
 * bytes for the padded and the unpadded key. */
static CK_RV prove_part(const struct sealed_key *sealed, bool is_exact)
{
	struct key_print print, expected = key_print_of_seal(sealed->object);
	CK_OBJECT_HANDLE key = 0;
	CK_RV rv = seal_open_part(sealed->domain, sealed->session, sealed->object, is_exact, &key);
	if (rv != CKR_OK)
		return answer_is_refusal(rv) ? CKR_WRONG_RESULT : rv;

	struct token *token = domain_token(sealed->domain);
	rv = key_print_compute(sealed, key, &print);
	if (rv == CKR_OK && !token_traits(token).keeps_length &&
	    key_prints_differ(&print, &expected))
		rv = CKR_WRONG_RESULT;

	CK_RV destroyed = token_functions(token)->C_DestroyObject(sealed->session, key);
	return rv == CKR_OK ? destroyed : rv;
}

/* Tests both parts of a SEAL_KEY_WRAP_AND_OAEP seal. The RSA-OAEP part is skipped if another member
 * has made the seal and may have used a different RSA pair. */
static CK_RV prove_parts(const struct new_seal *seal)
{
	if (seal->sealed.object->sealed->format != SEAL_KEY_WRAP_AND_OAEP)
		return CKR_OK;

	CK_RV rv = prove_part(&seal->sealed, false);
	if (rv == CKR_OK && (seal->original || domain_seals_by_pair(seal->sealed.domain)))
		rv = prove_part(&seal->sealed, true);
	return rv;
}

static CK_RV open_and_prove(struct new_seal *seal)
{
	bool is_padded = false;
	CK_RV rv = opening_unseal(&seal->sealed, &seal->copy, &is_padded);
	if (rv != CKR_OK)
		return answer_is_refusal(rv) ? explain_unopened(seal, rv) : rv;

	rv = prove_copy(seal, is_padded);
	if (rv == CKR_OK)
		rv = prove_parts(seal);

	/* Destroy the unwrapped copy after a failure, and also if the token has padded it with
	 * zeros. The caller would put a padded copy into the key cache. The cache must know that a
	 * key is padded, and finds that out only when it loads the key itself. */
	if (rv != CKR_OK || is_padded) {
		token_key_destroy(domain_token(seal->sealed.domain), &seal->copy);
		seal->copy.handle = 0;
	}
	return rv;
}

CK_RV new_seal_prove(struct new_seal *seal)
{
	const Craton__Object *object = seal->sealed.object;
	enum key_match match = KEY_UNTESTED;
	CK_RV rv = CKR_OK;
	seal->copy.handle = 0;

	if (!object_flag(object, CKA_SIGN, false) && is_testable_pair(object))
		rv = pair_test_run_on_copy(&seal->sealed, &match);
	if (rv != CKR_OK || is_conclusive(object, match))
		return rv;
	return match == KEY_DIFFERS ? CKR_WRONG_RESULT : open_and_prove(seal);
}

CK_RV new_seal_compare_parts(const struct sealed_key *sealed)
{
	return prove_part(sealed, true);
}

CK_RV new_seal_confirm(const struct sealed_key *sealed, CK_OBJECT_HANDLE original)
{
	const Craton__Sealed *seal = sealed->object->sealed;
	struct key_print print, expected = key_print_of_seal(sealed->object);
	if (seal->kind == SEAL_VALUE)
		return CKR_OK;

	CK_RV rv = key_print_compute(sealed, original, &print);
	if (rv == CKR_OK && seal->format == SEAL_OAEP)
		rv = key_print_unseal(sealed, &expected);
	if (rv == CKR_OK && key_prints_differ(&print, &expected))
		rv = CKR_WRONG_RESULT;
	if (rv == CKR_OK && seal->format == SEAL_KEY_WRAP_AND_OAEP)
		rv = new_seal_compare_parts(sealed);
	return rv;
}
