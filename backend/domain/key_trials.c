#include "backend/domain/key_trials.h"
#include "backend/domain/template.h"
#include "backend/token/unwrap.h"
#include "common/base/secret.h"
#include "common/cryptoki/arithmetic/rsa_block.h"
#include "common/cryptoki/cryptoki3.h"
#include "common/messages/bytes.h"

#define WRAPPED_SIZE_MAX 8192
#define MODULUS_SIZE_MAX 2048
#define SECRET_SIZE 32

bool key_is_told_as(const struct trial_session *session, CK_OBJECT_HANDLE key,
                    CK_ATTRIBUTE_TYPE type, bool value)
{
	CK_BBOOL told = CK_FALSE;
	CK_ATTRIBUTE attribute = { type, &told, sizeof told };
	CK_RV rv = session->module->p11->C_GetAttributeValue(session->handle, key, &attribute, 1);
	return rv == CKR_OK && attribute.ulValueLen == sizeof told && !told == !value;
}

const char *key_try_change(const struct trial_session *session, CK_OBJECT_HANDLE key,
                           CK_ATTRIBUTE_TYPE type, bool value)
{
	CK_FUNCTION_LIST *p11 = session->module->p11;
	CK_ATTRIBUTE change[] = { FLAG(type, value), NO(CKA_TOKEN) };

	/* Some tokens accept a change and ignore it, so the attribute is read back. A real change
	 * is undone. */
	if (p11->C_SetAttributeValue(session->handle, key, change, 1) == CKR_OK &&
	    !key_is_told_as(session, key, type, !value)) {
		p11->C_SetAttributeValue(session->handle, key, &(CK_ATTRIBUTE)FLAG(type, !value),
		                         1);
		return "C_SetAttributeValue";
	}

	CK_OBJECT_HANDLE copy;
	if (p11->C_CopyObject(session->handle, key, change, COUNT(change), &copy) != CKR_OK)
		return NULL;

	bool is_changed = !key_is_told_as(session, copy, type, !value);
	p11->C_DestroyObject(session->handle, copy);
	return is_changed ? "C_CopyObject" : NULL;
}

/* ---- Wrapping */

/* Wraps `key`, and returns only the token's code. A mere length query would not do, because some
 * tokens answer it without checking the keys' attributes. */
static CK_RV wrap_and_discard(const struct trial_session *session, CK_MECHANISM mechanism,
                              CK_OBJECT_HANDLE wrapping, CK_OBJECT_HANDLE key)
{
	CK_BYTE wrapped[WRAPPED_SIZE_MAX];
	CK_ULONG size = sizeof wrapped;
	CK_RV rv = session->module->p11->C_WrapKey(session->handle, &mechanism, wrapping, key,
	                                           wrapped, &size);
	secret_wipe(wrapped, sizeof wrapped);
	return rv;
}

enum wrap_result key_try_wrap(const struct trial_session *session, CK_OBJECT_HANDLE wrapping,
                              CK_KEY_TYPE type, bool is_thorough, CK_OBJECT_HANDLE key)
{
	CK_BYTE iv[16] = { 0 };
	CK_RSA_PKCS_OAEP_PARAMS sha1 = { CKM_SHA_1, CKG_MGF1_SHA1, CKZ_DATA_SPECIFIED, NULL, 0 };
	CK_RSA_PKCS_OAEP_PARAMS sha256 = { CKM_SHA256, CKG_MGF1_SHA256, CKZ_DATA_SPECIFIED, NULL,
		                           0 };
	CK_RSA_AES_KEY_WRAP_PARAMS hybrid = { 256, &sha1 };
	const struct {
		CK_KEY_TYPE type;
		CK_MECHANISM mechanism;
	} ways[] = {
		{ CKK_AES, { session->module->traits.key_wrap, NULL, 0 } },
		{ CKK_AES, { CKM_AES_KEY_WRAP, NULL, 0 } },
		{ CKK_AES, { CKM_AES_KEY_WRAP_PAD, NULL, 0 } },
		{ CKK_AES, { CKM_AES_KEY_WRAP_KWP, NULL, 0 } },
		{ CKK_AES, { CKM_AES_ECB, NULL, 0 } },
		{ CKK_AES, { CKM_AES_CBC, iv, 16 } },
		{ CKK_AES, { CKM_AES_CBC_PAD, iv, 16 } },
		{ CKK_DES3, { CKM_DES3_ECB, NULL, 0 } },
		{ CKK_DES3, { CKM_DES3_CBC, iv, 8 } },
		{ CKK_DES3, { CKM_DES3_CBC_PAD, iv, 8 } },
		{ CKK_RSA, { CKM_RSA_PKCS_OAEP, &sha1, sizeof sha1 } },
		{ CKK_RSA, { CKM_RSA_PKCS_OAEP, &sha256, sizeof sha256 } },
		{ CKK_RSA, { CKM_RSA_PKCS, NULL, 0 } },
		{ CKK_RSA, { CKM_RSA_X_509, NULL, 0 } },
		{ CKK_RSA, { CKM_RSA_AES_KEY_WRAP, &hybrid, sizeof hybrid } },
	};

	enum wrap_result result = WRAP_NOT_JUDGED;
	for (size_t i = 0; i < COUNT(ways) && (is_thorough || result == WRAP_NOT_JUDGED); i++) {
		if (ways[i].type != type)
			continue;

		CK_RV rv = wrap_and_discard(session, ways[i].mechanism, wrapping, key);
		if (rv == CKR_OK)
			return WRAP_DONE;
		if (rv == CKR_KEY_NOT_WRAPPABLE || rv == CKR_KEY_UNEXTRACTABLE)
			result = WRAP_FORBIDDEN;
	}
	return result;
}

/* ---- Unwrapping without an integrity check */

/* Encrypts a constant secret with RSA and the padding of PKCS #1 v1.5 (RFC 8017, 7.2.1). The RSA
 * operation is computed by hand, because the public key in the token lacks CKA_ENCRYPT, and
 * OpenSSL's FIPS provider forbids this padding. The ciphertext in `out` is as long as the
 * modulus. */
static bool encrypt_constant(const CK_ATTRIBUTE *modulus, const CK_ATTRIBUTE *exponent,
                             uint8_t *out)
{
	size_t size = modulus->ulValueLen;
	memset(out, 1, size);
	out[0] = 0;
	out[1] = 2;
	out[size - SECRET_SIZE - 1] = 0;

	const struct rsa_numbers key = {
		.modulus = { modulus->pValue, size },
		.exponent =
			bytes_skip_zeros((struct bytes){ exponent->pValue, exponent->ulValueLen }),
	};
	return rsa_block_raise(key, (struct bytes){ out, size }, out);
}

/* Returns true if the token unwraps `wrapped` with `mechanism`. The template has all protective
 * attributes, because the domain keys' unwrap templates would refuse any other. */
static bool try_unwrap(const struct trial_session *session, CK_MECHANISM mechanism,
                       CK_OBJECT_HANDLE unwrapping, struct bytes wrapped)
{
	CK_OBJECT_CLASS class = CKO_SECRET_KEY;
	CK_KEY_TYPE key_type = CKK_GENERIC_SECRET;
	const CK_ATTRIBUTE template_[] = {
		{ CKA_CLASS, &class, sizeof class },
		{ CKA_KEY_TYPE, &key_type, sizeof key_type },
		NO(CKA_TOKEN),
		YES(CKA_PRIVATE),
		YES(CKA_SENSITIVE),
		YES(CKA_EXTRACTABLE),
		YES(CKA_WRAP_WITH_TRUSTED),
	};
	const struct unwrap_source from = { &mechanism, unwrapping, wrapped, SECRET_SIZE };

	CK_OBJECT_HANDLE key;
	if (unwrap_key_as(session->module, session->handle, &from, template_, COUNT(template_),
	                  &key) != CKR_OK)
		return false;

	session->module->p11->C_DestroyObject(session->handle, key);
	return true;
}

bool key_unwraps_without_oaep(const struct trial_session *session, CK_OBJECT_HANDLE private_key)
{
	CK_BYTE modulus[MODULUS_SIZE_MAX], exponent[16], wrapped[MODULUS_SIZE_MAX];
	CK_ATTRIBUTE numbers[] = { { CKA_MODULUS, modulus, sizeof modulus },
		                   { CKA_PUBLIC_EXPONENT, exponent, sizeof exponent } };
	if (session->module->p11->C_GetAttributeValue(session->handle, private_key, numbers,
	                                              COUNT(numbers)) != CKR_OK)
		return false;

	size_t size = numbers[0].ulValueLen;
	bool has_fitting_sizes = size >= 2 * (size_t)SECRET_SIZE && size <= sizeof modulus &&
	                         numbers[1].ulValueLen <= sizeof exponent;
	if (!has_fitting_sizes || !encrypt_constant(&numbers[0], &numbers[1], wrapped))
		return false;

	struct bytes ciphertext = { wrapped, size };
	return try_unwrap(session, (CK_MECHANISM){ CKM_RSA_PKCS, NULL, 0 }, private_key,
	                  ciphertext) ||
	       try_unwrap(session, (CK_MECHANISM){ CKM_RSA_X_509, NULL, 0 }, private_key,
	                  ciphertext);
}

bool key_unwraps_by_plain_mode(const struct trial_session *session, CK_OBJECT_HANDLE key,
                               CK_OBJECT_HANDLE sample)
{
	CK_BYTE iv[16] = { 0 };
	CK_MECHANISM modes[] = { { CKM_AES_ECB, NULL, 0 },
		                 { CKM_AES_CBC, iv, sizeof iv },
		                 { CKM_AES_CBC_PAD, iv, sizeof iv } };

	for (size_t i = 0; i < COUNT(modes); i++) {
		/* CKM_AES_CBC_PAD unwraps only a ciphertext with valid padding, so try to wrap the
		 * sample first. If the token refuses, zeros are used, which suffice for the modes
		 * without padding. */
		CK_BYTE wrapped[2 * SECRET_SIZE] = { 0 };
		CK_ULONG size = sizeof wrapped;
		if (session->module->p11->C_WrapKey(session->handle, &modes[i], key, sample,
		                                    wrapped, &size) != CKR_OK ||
		    size > sizeof wrapped)
			size = SECRET_SIZE;

		if (try_unwrap(session, modes[i], key, (struct bytes){ wrapped, size }))
			return true;
	}
	return false;
}
