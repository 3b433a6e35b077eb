/* The standard's derivations that SoftHSM 2.6 lacks, with no restriction beyond the standard's
 * (PKCS#11 2.40 mechanisms, 2.31; 3.0, 2.62). */
#include "tests/support/standin/module.h"
#include "tests/support/standin/objects.h"
#include <openssl/hmac.h>
#include <openssl/sha.h>
#include <string.h>

#define PRIVATE_VALUE_SIZE 32

const CK_MECHANISM_TYPE derivations[DERIVATION_COUNT] = {
	CKM_CONCATENATE_BASE_AND_KEY,
	CKM_CONCATENATE_BASE_AND_DATA,
	CKM_CONCATENATE_DATA_AND_BASE,
	CKM_XOR_BASE_AND_DATA,
	CKM_EXTRACT_KEY_FROM_KEY,
	CKM_SHA256_KEY_DERIVATION,
	CKM_HKDF_DERIVE,
};

struct material {
	uint8_t data[2 * VALUE_MAX];
	size_t size;

	/* The restrictions of the keys that went into it. */
	bool is_sensitive, is_unextractable;
};

static bool is_kdf(CK_MECHANISM_TYPE type)
{
	return type == CKM_SHA256_KEY_DERIVATION || type == CKM_HKDF_DERIVE;
}

bool derivation_is_there(CK_MECHANISM_TYPE type)
{
	for (size_t i = 0; i < DERIVATION_COUNT; i++)
		if (derivations[i] == type)
			return switch_on(is_kdf(type) ? KDFS : COPYING) && mechanism_is_there(type);
	return false;
}

static bool read_flag(CK_SESSION_HANDLE session, CK_OBJECT_HANDLE key, CK_ATTRIBUTE_TYPE type)
{
	CK_BBOOL flag = CK_FALSE;
	real->C_GetAttributeValue(session, key, &(CK_ATTRIBUTE){ type, &flag, sizeof flag }, 1);
	return flag;
}

/* The standard does not say which bytes a private key gives. Here they are a fixed pattern. */
static CK_RV append_key(struct material *to, CK_SESSION_HANDLE session, CK_OBJECT_HANDLE key)
{
	CK_OBJECT_CLASS class = CKO_DATA;
	CK_ATTRIBUTE attribute = { CKA_CLASS, &class, sizeof class };
	if (real->C_GetAttributeValue(session, key, &attribute, 1) != CKR_OK)
		return CKR_KEY_HANDLE_INVALID;

	size_t size = PRIVATE_VALUE_SIZE;
	if (class == CKO_PRIVATE_KEY)
		memset(to->data + to->size, 'p', size);
	else if (!key_value(session, key, to->data + to->size, &size))
		return CKR_KEY_TYPE_INCONSISTENT;

	to->size += size;
	to->is_sensitive |= read_flag(session, key, CKA_SENSITIVE);
	to->is_unextractable |= !read_flag(session, key, CKA_EXTRACTABLE);
	return CKR_OK;
}

static CK_RV combine_with_data(struct material *key, const CK_MECHANISM *mechanism)
{
	const CK_KEY_DERIVATION_STRING_DATA *string = mechanism->pParameter;
	if (mechanism->ulParameterLen != sizeof *string || !string->ulLen ||
	    string->ulLen > VALUE_MAX)
		return CKR_MECHANISM_PARAM_INVALID;

	if (mechanism->mechanism == CKM_XOR_BASE_AND_DATA) {
		if (string->ulLen < key->size)
			key->size = string->ulLen;
		for (size_t i = 0; i < key->size; i++)
			key->data[i] ^= string->pData[i];
		return CKR_OK;
	}

	size_t at = mechanism->mechanism == CKM_CONCATENATE_BASE_AND_DATA ? key->size : 0;
	memmove(key->data + at + string->ulLen, key->data + at, key->size - at);
	memcpy(key->data + at, string->pData, string->ulLen);
	key->size += string->ulLen;
	return CKR_OK;
}

static CK_RV rotate_to_bit(struct material *key, CK_ULONG bit)
{
	if (bit >= 8 * key->size)
		return CKR_MECHANISM_PARAM_INVALID;

	struct material before = *key;
	for (size_t i = 0; i < key->size; i++) {
		size_t at = (bit / 8) + i;
		int pair = before.data[at % key->size] << 8 | before.data[(at + 1) % key->size];
		key->data[i] = (uint8_t)(pair >> (8 - bit % 8));
	}
	return CKR_OK;
}

static void replace_by_hmac(struct material *out, const struct material *key,
                            const struct material *text)
{
	struct material mac = { .size = SHA256_DIGEST_LENGTH };
	HMAC(EVP_sha256(), key->data, (int)key->size, text->data, text->size, mac.data, NULL);
	*out = mac;
}

/* Only SHA-256, and one block of output. With neither step, the key stays as it is. */
static CK_RV apply_hkdf(struct material *key, CK_SESSION_HANDLE session,
                        const CK_MECHANISM *mechanism)
{
	const CK_HKDF_PARAMS *hkdf = mechanism->pParameter;
	if (mechanism->ulParameterLen != sizeof *hkdf || hkdf->prfHashMechanism != CKM_SHA256 ||
	    hkdf->ulSaltLen > VALUE_MAX || hkdf->ulInfoLen > VALUE_MAX)
		return CKR_MECHANISM_PARAM_INVALID;

	struct material salt = { .size = 0 };
	if (hkdf->ulSaltType == CKF_HKDF_SALT_KEY &&
	    append_key(&salt, session, hkdf->hSaltKey) != CKR_OK)
		return CKR_MECHANISM_PARAM_INVALID;
	if (hkdf->ulSaltType == CKF_HKDF_SALT_DATA && hkdf->ulSaltLen) {
		salt.size = hkdf->ulSaltLen;
		memcpy(salt.data, hkdf->pSalt, salt.size);
	}
	if (hkdf->bExtract)
		replace_by_hmac(key, &salt, key);

	struct material info = { .size = hkdf->ulInfoLen };
	if (info.size)
		memcpy(info.data, hkdf->pInfo, info.size);
	info.data[info.size++] = 1;
	if (hkdf->bExpand)
		replace_by_hmac(key, key, &info);
	return CKR_OK;
}

static CK_RV apply_mechanism(struct material *key, CK_SESSION_HANDLE session,
                             const CK_MECHANISM *mechanism)
{
	const CK_ULONG *number = mechanism->pParameter;
	bool has_number = mechanism->ulParameterLen == sizeof *number;

	switch (mechanism->mechanism) {
	case CKM_CONCATENATE_BASE_AND_KEY:
		return has_number ? append_key(key, session, *number) : CKR_MECHANISM_PARAM_INVALID;
	case CKM_EXTRACT_KEY_FROM_KEY:
		return has_number ? rotate_to_bit(key, *number) : CKR_MECHANISM_PARAM_INVALID;
	case CKM_HKDF_DERIVE:
		return apply_hkdf(key, session, mechanism);
	case CKM_SHA256_KEY_DERIVATION:
		SHA256(key->data, key->size, key->data);
		key->size = SHA256_DIGEST_LENGTH;
		return CKR_OK;
	default:
		return combine_with_data(key, mechanism);
	}
}

CK_RV derivation_run(CK_SESSION_HANDLE session, const CK_MECHANISM *mechanism,
                     CK_OBJECT_HANDLE base, struct template *template_, CK_KEY_TYPE type,
                     CK_OBJECT_HANDLE_PTR out)
{
	static CK_BBOOL yes = CK_TRUE, no = CK_FALSE;
	struct material key = { .size = 0 };
	if (!read_flag(session, base, CKA_DERIVE))
		return CKR_KEY_FUNCTION_NOT_PERMITTED;

	CK_RV rv = append_key(&key, session, base);
	if (rv == CKR_OK)
		rv = apply_mechanism(&key, session, mechanism);
	if (rv != CKR_OK)
		return rv;

	CK_ULONG size = template_number(template_, CKA_VALUE_LEN);
	if (size > key.size || (type != CKK_GENERIC_SECRET && type != CKK_AES))
		return CKR_TEMPLATE_INCONSISTENT;

	if (key.is_sensitive && !is_kdf(mechanism->mechanism))
		template_set(template_, CKA_SENSITIVE, &yes, sizeof yes);
	if (key.is_unextractable && !is_kdf(mechanism->mechanism))
		template_set(template_, CKA_EXTRACTABLE, &no, sizeof no);
	return key_import_secret(session, template_, type, key.data, size ? size : key.size, out);
}
