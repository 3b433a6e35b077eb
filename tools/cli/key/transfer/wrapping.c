#include "tools/cli/key/transfer/wrapping.h"
#include "tools/cli/key/transfer/other_token.h"

/* A slot's secret keys have up to 64 KiB. */
#define WRAPPED_SIZE_MAX (1 << 17)

/* The numbers of RFC 5649 in Luna and CloudHSM (docs/tokens.md). */
#define LUNA_AES_KWP 0x80000171
#define CLOUDHSM_AES_KWP 0x8000216f

#define AES_ATTRIBUTES \
	KEY_ATTRIBUTE_BOOL(CKA_TOKEN, false), KEY_ATTRIBUTE_BOOL(CKA_PRIVATE, true), \
		KEY_ATTRIBUTE_BOOL(CKA_SENSITIVE, true), \
		KEY_ATTRIBUTE_BOOL(CKA_EXTRACTABLE, true), KEY_ATTRIBUTE_BOOL(CKA_WRAP, true), \
		KEY_ATTRIBUTE_BOOL(CKA_DECRYPT, false)

const struct oaep_hash oaep_hashes[OAEP_HASH_COUNT] = {
	[OAEP_SHA1] = { "sha1", { CKM_SHA_1, CKG_MGF1_SHA1, CKZ_DATA_SPECIFIED, NULL, 0 } },
	[OAEP_SHA256] = { "sha256", { CKM_SHA256, CKG_MGF1_SHA256, CKZ_DATA_SPECIFIED, NULL, 0 } },
	[OAEP_SHA384] = { "sha384", { CKM_SHA384, CKG_MGF1_SHA384, CKZ_DATA_SPECIFIED, NULL, 0 } },
	[OAEP_SHA512] = { "sha512", { CKM_SHA512, CKG_MGF1_SHA512, CKZ_DATA_SPECIFIED, NULL, 0 } },
};

static const struct {
	CK_MECHANISM_TYPE mechanisms[5];

	/* The number of bytes that the format adds to an AES-256 key. */
	size_t overhead;
} formats[WRAP_FORMAT_COUNT] = {
	[WRAP_RFC5649] = { { CKM_AES_KEY_WRAP_KWP, CKM_AES_KEY_WRAP_PAD, LUNA_AES_KWP,
	                     CLOUDHSM_AES_KWP },
	                   8 },
	[WRAP_CBC_PAD] = { { CKM_AES_CBC_PAD }, 16 },
	[WRAP_RFC3394] = { { CKM_AES_KEY_WRAP }, 8 },
};

CK_MECHANISM wrapping_make_oaep(const struct oaep_hash *hash)
{
	return (CK_MECHANISM){ CKM_RSA_PKCS_OAEP, (void *)&hash->parameter,
		               sizeof hash->parameter };
}

CK_MECHANISM wrapping_make_aes(CK_MECHANISM_TYPE type, const uint8_t iv[WRAPPING_IV_SIZE])
{
	if (type == CKM_AES_CBC_PAD)
		return (CK_MECHANISM){ type, (void *)iv, WRAPPING_IV_SIZE };
	return (CK_MECHANISM){ type, NULL, 0 };
}

const CK_MECHANISM_TYPE *wrapping_list_mechanisms(enum wrap_format format)
{
	return formats[format].mechanisms;
}

CK_RV wrapping_import_rsa(const struct key_session *session, struct bytes modulus,
                          struct bytes exponent, CK_OBJECT_HANDLE *out)
{
	CK_ATTRIBUTE template[] = {
		KEY_ATTRIBUTE_NUMBER(CKA_CLASS, CKO_PUBLIC_KEY),
		KEY_ATTRIBUTE_NUMBER(CKA_KEY_TYPE, CKK_RSA),
		KEY_ATTRIBUTE_BOOL(CKA_TOKEN, false),
		KEY_ATTRIBUTE_BOOL(CKA_WRAP, true),
		{ CKA_MODULUS, (void *)modulus.data, modulus.size },
		{ CKA_PUBLIC_EXPONENT, (void *)exponent.data, exponent.size },
	};
	return session->p11->C_CreateObject(session->handle, KEY_TEMPLATE(template), out);
}

CK_RV wrapping_generate_aes(const struct key_session *session, CK_OBJECT_HANDLE *out)
{
	CK_MECHANISM mechanism = { CKM_AES_KEY_GEN, NULL, 0 };
	CK_ATTRIBUTE template[] = {
		KEY_ATTRIBUTE_NUMBER(CKA_VALUE_LEN, WRAPPING_KEY_SIZE),
		AES_ATTRIBUTES,
	};
	return session->p11->C_GenerateKey(session->handle, &mechanism, KEY_TEMPLATE(template),
	                                   out);
}

CK_RV wrapping_import_aes(const struct key_session *session, const uint8_t value[WRAPPING_KEY_SIZE],
                          CK_OBJECT_HANDLE *out)
{
	CK_ATTRIBUTE template[] = {
		KEY_ATTRIBUTE_NUMBER(CKA_CLASS, CKO_SECRET_KEY),
		KEY_ATTRIBUTE_NUMBER(CKA_KEY_TYPE, CKK_AES),
		{ CKA_VALUE, (void *)value, WRAPPING_KEY_SIZE },
		AES_ATTRIBUTES,
	};
	return session->p11->C_CreateObject(session->handle, KEY_TEMPLATE(template), out);
}

CK_RV wrapping_wrap_key(const struct key_session *session, CK_MECHANISM mechanism,
                        CK_OBJECT_HANDLE wrapping_key, CK_OBJECT_HANDLE key, struct buf *out)
{
	CK_ULONG size = WRAPPED_SIZE_MAX;
	buf_finish(out);
	buf_init(out, size);
	uint8_t *bytes = buf_extend(out, size);
	if (!bytes)
		return CKR_HOST_MEMORY;

	CK_RV rv = session->p11->C_WrapKey(session->handle, &mechanism, wrapping_key, key, bytes,
	                                   &size);
	out->size = rv == CKR_OK ? size : 0;
	return rv;
}

/* NSS and openCryptoki pad CKM_AES_KEY_WRAP_PAD as PKCS #7 does, which the length reveals. */
CK_RV wrapping_find_mechanism(const struct key_session *session, CK_OBJECT_HANDLE wrapping_key,
                              enum wrap_format format, CK_MECHANISM_TYPE *out, struct buf *sample)
{
	const uint8_t iv[WRAPPING_IV_SIZE] = { 0 };
	CK_OBJECT_HANDLE key = 0;
	CK_RV rv = wrapping_generate_aes(session, &key);
	if (rv != CKR_OK)
		return rv;

	for (const CK_MECHANISM_TYPE *type = formats[format].mechanisms; *type; type++) {
		*out = *type;
		rv = wrapping_wrap_key(session, wrapping_make_aes(*type, iv), wrapping_key, key,
		                       sample);
		bool has_format = sample->size == WRAPPING_KEY_SIZE + formats[format].overhead;
		if (has_format || other_token_is_failure(rv))
			break;
		rv = CKR_MECHANISM_INVALID;
	}

	session->p11->C_DestroyObject(session->handle, key);
	return rv;
}
