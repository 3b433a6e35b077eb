#include "common/cryptoki/key/signature_check.h"
#include "common/cryptoki/der.h"
#include "common/cryptoki/mechanism/mechanism_table.h"
#include "common/messages/bytes.h"
#include <openssl/err.h>
#include <openssl/evp.h>
#include <openssl/rsa.h>
#include <string.h>

/* The size in bytes of a signature of RSA-16384. */
#define RSA_SIZE_MAX 2048

/* The size in bytes of a buffer for an ECDSA signature in DER. */
#define ECDSA_SIZE_MAX 192

static enum signature_verdict make_verdict(bool is_right)
{
	return is_right ? SIGNATURE_RIGHT : SIGNATURE_WRONG;
}

static const EVP_MD *find_digest(CK_MECHANISM_TYPE type)
{
	const struct hash_facts *hash = hash_facts(type);
	return hash ? digest_algorithm(hash->name) : NULL;
}

static enum signature_verdict check_rsa_block(EVP_PKEY_CTX *context, int padding, struct bytes data,
                                              struct bytes signature)
{
	uint8_t block[RSA_SIZE_MAX];
	struct bytes found = { block, sizeof block };
	if (EVP_PKEY_get_size(EVP_PKEY_CTX_get0_pkey(context)) > RSA_SIZE_MAX ||
	    EVP_PKEY_verify_recover_init(context) != 1 ||
	    EVP_PKEY_CTX_set_rsa_padding(context, padding) != 1)
		return SIGNATURE_UNCHECKED;

	/* Some versions of OpenSSL report an empty result as a failure. */
	if (EVP_PKEY_verify_recover(context, block, &found.size, signature.data, signature.size) !=
	    1)
		return data.size ? SIGNATURE_WRONG : SIGNATURE_UNCHECKED;

	if (padding == RSA_NO_PADDING)
		return make_verdict(bytes_equal(bytes_skip_zeros(found), bytes_skip_zeros(data)));
	return make_verdict(bytes_equal(found, data));
}

static const EVP_MD *find_mask_digest(CK_ULONG mgf)
{
	switch (mgf) {
	case CKG_MGF1_SHA1:
		return find_digest(CKM_SHA_1);
	case CKG_MGF1_SHA224:
		return find_digest(CKM_SHA224);
	case CKG_MGF1_SHA256:
		return find_digest(CKM_SHA256);
	case CKG_MGF1_SHA384:
		return find_digest(CKM_SHA384);
	case CKG_MGF1_SHA512:
		return find_digest(CKM_SHA512);
	default:
		return NULL;
	}
}

static bool verifies_with_salt(EVP_PKEY_CTX *context, int salt_size, struct bytes data,
                               struct bytes signature)
{
	return EVP_PKEY_CTX_set_rsa_pss_saltlen(context, salt_size) == 1 &&
	       EVP_PKEY_verify(context, signature.data, signature.size, data.data, data.size) == 1;
}

/* Some devices choose the length of the salt themselves. */
static enum signature_verdict check_pss(EVP_PKEY_CTX *context, const CK_MECHANISM *mechanism,
                                        struct bytes data, struct bytes signature)
{
	const CK_RSA_PKCS_PSS_PARAMS *pss = mechanism->pParameter;
	if (mechanism->ulParameterLen != sizeof *pss)
		return SIGNATURE_UNCHECKED;

	const EVP_MD *digest = find_digest(pss->hashAlg);
	const EVP_MD *mask_digest = find_mask_digest(pss->mgf);
	if (!digest || !mask_digest || EVP_PKEY_verify_init(context) != 1 ||
	    EVP_PKEY_CTX_set_rsa_padding(context, RSA_PKCS1_PSS_PADDING) != 1 ||
	    EVP_PKEY_CTX_set_signature_md(context, digest) != 1 ||
	    EVP_PKEY_CTX_set_rsa_mgf1_md(context, mask_digest) != 1)
		return SIGNATURE_UNCHECKED;

	if (pss->sLen <= RSA_SIZE_MAX &&
	    verifies_with_salt(context, (int)pss->sLen, data, signature))
		return SIGNATURE_RIGHT;
	if (verifies_with_salt(context, RSA_PSS_SALTLEN_AUTO, data, signature))
		return SIGNATURE_OTHER_SALT;
	return SIGNATURE_WRONG;
}

/* PKCS#11 has r and s side by side, and OpenSSL takes them in DER. The writer fails on the number
 * 0, which is in no valid signature. */
static enum signature_verdict check_ecdsa(EVP_PKEY_CTX *context, struct bytes data,
                                          struct bytes signature)
{
	uint8_t space[ECDSA_SIZE_MAX];
	struct der_writer writer = { .data = space, .at = sizeof space };
	size_t half = signature.size / 2;
	if (!half || signature.size % 2)
		return SIGNATURE_WRONG;
	if (EVP_PKEY_verify_init(context) != 1)
		return SIGNATURE_UNCHECKED;

	der_prepend_integer(&writer, (const uint8_t *)signature.data + half, half);
	der_prepend_integer(&writer, signature.data, half);
	der_prepend_header(&writer, DER_SEQUENCE, sizeof space);
	struct bytes der = der_get_written(&writer, sizeof space);
	if (!der.size)
		return SIGNATURE_WRONG;

	return make_verdict(EVP_PKEY_verify(context, der.data, der.size, data.data, data.size) ==
	                    1);
}

/* A parameter may select a variant that OpenSSL 3.0 lacks, so a mismatch then shows nothing. */
static enum signature_verdict check_eddsa(EVP_PKEY *key, const CK_MECHANISM *mechanism,
                                          struct bytes data, struct bytes signature)
{
	enum signature_verdict verdict = SIGNATURE_UNCHECKED;
	EVP_MD_CTX *context = EVP_MD_CTX_new();

	if (context &&
	    EVP_DigestVerifyInit_ex(context, NULL, NULL, digest_context(), NULL, key, NULL) == 1) {
		int result = EVP_DigestVerify(context, signature.data, signature.size, data.data,
		                              data.size);
		if (result == 1 || !mechanism->ulParameterLen)
			verdict = make_verdict(result == 1);
	}

	EVP_MD_CTX_free(context);
	return verdict;
}

static enum signature_verdict check_raw(EVP_PKEY *key, const CK_MECHANISM *mechanism,
                                        struct bytes data, struct bytes signature)
{
	if (mechanism->mechanism == CKM_EDDSA)
		return check_eddsa(key, mechanism, data, signature);

	EVP_PKEY_CTX *context = EVP_PKEY_CTX_new_from_pkey(digest_context(), key, NULL);
	if (!context)
		return SIGNATURE_UNCHECKED;

	enum signature_verdict verdict = SIGNATURE_UNCHECKED;
	if (mechanism->mechanism == CKM_ECDSA)
		verdict = check_ecdsa(context, data, signature);
	else if (mechanism->mechanism == CKM_RSA_PKCS)
		verdict = check_rsa_block(context, RSA_PKCS1_PADDING, data, signature);
	else if (mechanism->mechanism == CKM_RSA_X_509)
		verdict = check_rsa_block(context, RSA_NO_PADDING, data, signature);
	else if (mechanism->mechanism == CKM_RSA_PKCS_PSS)
		verdict = check_pss(context, mechanism, data, signature);

	EVP_PKEY_CTX_free(context);
	return verdict;
}

static enum signature_verdict check_hashed(EVP_PKEY *key, const CK_MECHANISM *mechanism,
                                           const struct mechanism_facts *facts, struct bytes data,
                                           struct bytes signature)
{
	const struct hash_facts *hash = hash_facts(facts->hash);
	const EVP_MD *digest = find_digest(facts->hash);
	if (!digest)
		return SIGNATURE_UNCHECKED;

	uint8_t input[sizeof hash->info + EVP_MAX_MD_SIZE];
	size_t info_size = facts->info ? hash->info_size : 0;
	memcpy(input, hash->info, info_size);
	if (EVP_Digest(data.data, data.size, input + info_size, NULL, digest, NULL) != 1)
		return SIGNATURE_UNCHECKED;

	CK_MECHANISM raw = { facts->raw, mechanism->pParameter, mechanism->ulParameterLen };
	return check_raw(key, &raw, (struct bytes){ input, info_size + hash->size }, signature);
}

enum signature_verdict signature_check(EVP_PKEY *key, const CK_MECHANISM *mechanism,
                                       struct bytes data, struct bytes signature)
{
	const struct mechanism_facts *facts = mechanism_facts(mechanism->mechanism);
	enum signature_verdict verdict;
	if (facts && facts->is_split)
		verdict = check_hashed(key, mechanism, facts, data, signature);
	else
		verdict = check_raw(key, mechanism, data, signature);

	/* The thread's TLS connection shares OpenSSL's error queue. */
	if (verdict != SIGNATURE_RIGHT)
		ERR_clear_error();
	return verdict;
}
