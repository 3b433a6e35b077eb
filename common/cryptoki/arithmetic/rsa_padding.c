#include "common/cryptoki/arithmetic/rsa_padding.h"
#include "common/cryptoki/arithmetic/mgf.h"
#include "common/cryptoki/mechanism/mechanism_table.h"
#include <assert.h>
#include <openssl/core_names.h>
#include <openssl/err.h>
#include <openssl/evp.h>
#include <openssl/rsa.h>

static_assert((int)RSA_PADDING_ANY_SALT == RSA_PSS_SALTLEN_AUTO);

/* Sets the hash and the mask's hash. Signatures and ciphers have the same names for them. */
static bool set_hashes(EVP_PKEY_CTX *context, CK_MECHANISM_TYPE hash_type, CK_ULONG mgf)
{
	const struct hash_facts *hash = hash_facts(hash_type);
	const struct hash_facts *mask_hash = hash_facts(mgf_get_hash(mgf));
	if (!hash || !mask_hash)
		return false;

	const OSSL_PARAM names[] = {
		OSSL_PARAM_construct_utf8_string(OSSL_PKEY_PARAM_DIGEST, (char *)hash->name, 0),
		OSSL_PARAM_construct_utf8_string(OSSL_PKEY_PARAM_MGF1_DIGEST,
		                                 (char *)mask_hash->name, 0),
		OSSL_PARAM_END,
	};
	return EVP_PKEY_CTX_set_params(context, names) == 1;
}

static bool set_oaep(EVP_PKEY_CTX *context, const CK_RSA_PKCS_OAEP_PARAMS *oaep)
{
	const OSSL_PARAM label[] = {
		OSSL_PARAM_octet_string(OSSL_ASYM_CIPHER_PARAM_OAEP_LABEL, oaep->pSourceData,
		                        oaep->ulSourceDataLen),
		OSSL_PARAM_END,
	};
	return EVP_PKEY_CTX_set_rsa_padding(context, RSA_PKCS1_OAEP_PADDING) == 1 &&
	       set_hashes(context, oaep->hashAlg, oaep->mgf) &&
	       (!oaep->ulSourceDataLen || EVP_PKEY_CTX_set_params(context, label) == 1);
}

static bool set_pss(EVP_PKEY_CTX *context, const CK_RSA_PKCS_PSS_PARAMS *pss)
{
	return EVP_PKEY_CTX_set_rsa_padding(context, RSA_PKCS1_PSS_PADDING) == 1 &&
	       set_hashes(context, pss->hashAlg, pss->mgf) &&
	       EVP_PKEY_CTX_set_rsa_pss_saltlen(context, (int)pss->sLen) == 1;
}

bool rsa_padding_set(EVP_PKEY_CTX *context, const CK_MECHANISM *mechanism)
{
	switch (mechanism->mechanism) {
	case CKM_RSA_PKCS:
		return EVP_PKEY_CTX_set_rsa_padding(context, RSA_PKCS1_PADDING) == 1;
	case CKM_RSA_X_509:
		return EVP_PKEY_CTX_set_rsa_padding(context, RSA_NO_PADDING) == 1;
	case CKM_RSA_PKCS_OAEP:
		return mechanism->pParameter && set_oaep(context, mechanism->pParameter);
	case CKM_RSA_PKCS_PSS:
		return mechanism->pParameter && set_pss(context, mechanism->pParameter);
	default:
		return false;
	}
}

bool rsa_padding_encrypt(EVP_PKEY *key, const CK_MECHANISM *mechanism, struct bytes text,
                         uint8_t *out, size_t *size)
{
	EVP_PKEY_CTX *context = NULL;
	if (key && (size_t)EVP_PKEY_get_size(key) <= *size)
		context = EVP_PKEY_CTX_new_from_pkey(digest_context(), key, NULL);

	const uint8_t *data = text.size ? text.data : (const uint8_t *)"";
	bool is_done = context && EVP_PKEY_encrypt_init(context) == 1 &&
	               rsa_padding_set(context, mechanism) &&
	               EVP_PKEY_encrypt(context, out, size, data, text.size) == 1;
	EVP_PKEY_CTX_free(context);

	/* The thread's TLS connection shares OpenSSL's error queue. */
	if (!is_done)
		ERR_clear_error();
	return is_done;
}
