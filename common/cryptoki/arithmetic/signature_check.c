#include "common/cryptoki/arithmetic/signature_check.h"
#include "common/cryptoki/arithmetic/rsa_block.h"
#include "common/cryptoki/arithmetic/rsa_padding.h"
#include "common/cryptoki/der.h"
#include "common/cryptoki/key/openssl_key.h"
#include "common/cryptoki/mechanism/mechanism_table.h"
#include <openssl/core_names.h>
#include <openssl/err.h>
#include <openssl/evp.h>
#include <stdatomic.h>

/* The size in bytes of a buffer for an ECDSA or DSA signature in DER. */
#define DER_SIZE_MAX 192

static enum signature_verdict make_verdict(bool is_right)
{
	return is_right ? SIGNATURE_RIGHT : SIGNATURE_WRONG;
}

/* The thread's TLS connection shares OpenSSL's error queue, so no error may stay there. */
static enum signature_verdict clear_errors(enum signature_verdict verdict)
{
	if (verdict != SIGNATURE_RIGHT)
		ERR_clear_error();
	return verdict;
}

static const EVP_MD *find_digest(CK_MECHANISM_TYPE type)
{
	const struct hash_facts *hash = hash_facts(type);
	return hash ? digest_algorithm(hash->name) : NULL;
}

bool signature_hash_data(CK_MECHANISM_TYPE type, struct bytes data,
                         uint8_t space[SIGNATURE_DIGEST_SIZE_MAX], struct bytes *out)
{
	const struct mechanism_facts *facts = mechanism_facts(type);
	*out = data;
	if (!facts || !facts->hash)
		return true;

	const EVP_MD *digest = find_digest(facts->hash);
	*out = (struct bytes){ space, hash_facts(facts->hash)->size };
	return digest && EVP_Digest(data.data, data.size, space, NULL, digest, NULL) == 1;
}

static bool begin_verification(EVP_PKEY_CTX *context, CK_MECHANISM_TYPE hash,
                               const CK_RSA_PKCS_PSS_PARAMS *pss)
{
	if (EVP_PKEY_verify_init(context) != 1)
		return false;
	if (pss)
		return rsa_padding_set(
			context, &(CK_MECHANISM){ CKM_RSA_PKCS_PSS, (void *)pss, sizeof *pss });

	const EVP_MD *digest = find_digest(hash);
	return !hash || (digest && EVP_PKEY_CTX_set_signature_md(context, digest) == 1);
}

static EVP_PKEY_CTX *create_context(EVP_PKEY *key, CK_MECHANISM_TYPE hash,
                                    const CK_RSA_PKCS_PSS_PARAMS *pss)
{
	EVP_PKEY_CTX *context = EVP_PKEY_CTX_new_from_pkey(digest_context(), key, NULL);
	if (context && begin_verification(context, hash, pss))
		return context;

	EVP_PKEY_CTX_free(context);
	return NULL;
}

static enum signature_verdict verify_digest(EVP_PKEY_CTX *context, struct bytes digest,
                                            struct bytes signature)
{
	if (!context)
		return SIGNATURE_UNCHECKED;
	return make_verdict(EVP_PKEY_verify(context, signature.data, signature.size, digest.data,
	                                    digest.size) == 1);
}

enum signature_verdict signature_verify_digest(EVP_PKEY *key, CK_MECHANISM_TYPE hash,
                                               const CK_RSA_PKCS_PSS_PARAMS *pss,
                                               struct bytes digest, struct bytes signature)
{
	EVP_PKEY_CTX *context = create_context(key, hash, pss);
	enum signature_verdict verdict = verify_digest(context, digest, signature);
	EVP_PKEY_CTX_free(context);
	return clear_errors(verdict);
}

static enum signature_verdict check_rsa(const EVP_PKEY *key, const CK_MECHANISM *mechanism,
                                        struct bytes input, struct bytes signature)
{
	uint8_t modulus[RSA_BLOCK_SIZE_MAX], exponent[RSA_BLOCK_SIZE_MAX];
	struct rsa_numbers numbers = { { modulus, 0 }, { exponent, 0 } };
	if (!openssl_key_copy_number(key, OSSL_PKEY_PARAM_RSA_N, modulus, sizeof modulus,
	                             &numbers.modulus.size) ||
	    !openssl_key_copy_number(key, OSSL_PKEY_PARAM_RSA_E, exponent, sizeof exponent,
	                             &numbers.exponent.size))
		return SIGNATURE_UNCHECKED;

	return rsa_block_check(numbers, mechanism, input, signature);
}

/* Verifies with the kept context, unless another thread has it. */
static enum signature_verdict verify_with_kept(EVP_PKEY *key, EVP_PKEY_CTX *_Atomic *kept,
                                               struct bytes digest, struct bytes signature)
{
	EVP_PKEY_CTX *context = atomic_exchange(kept, NULL);
	if (!context)
		context = create_context(key, 0, NULL);

	enum signature_verdict verdict = verify_digest(context, digest, signature);
	EVP_PKEY_CTX_free(atomic_exchange(kept, context));
	return verdict;
}

/* Checks ECDSA or DSA. PKCS#11 has r and s side by side, and OpenSSL takes them in DER. The writer
 * fails on the number 0, which is in no valid signature. */
static enum signature_verdict check_r_and_s(EVP_PKEY *key, EVP_PKEY_CTX *_Atomic *kept,
                                            struct bytes digest, struct bytes signature)
{
	uint8_t space[DER_SIZE_MAX];
	struct der_writer writer = { .data = space, .at = sizeof space };
	size_t half = signature.size / 2;
	if (!half || signature.size % 2)
		return SIGNATURE_WRONG;

	der_prepend_integer(&writer, (const uint8_t *)signature.data + half, half);
	der_prepend_integer(&writer, signature.data, half);
	der_prepend_header(&writer, DER_SEQUENCE, sizeof space);
	struct bytes der = der_get_written(&writer, sizeof space);
	if (!der.size)
		return SIGNATURE_WRONG;

	return verify_with_kept(key, kept, digest, der);
}

/* OpenSSL rejects every signature of a DSA key whose subprime has none of the standard's sizes. */
static bool has_standard_subprime(const EVP_PKEY *key)
{
	BIGNUM *subprime = NULL;
	int bits = 0;
	if (EVP_PKEY_get_bn_param(key, OSSL_PKEY_PARAM_FFC_Q, &subprime) == 1)
		bits = BN_num_bits(subprime);

	BN_free(subprime);
	return bits == 160 || bits == 224 || bits == 256;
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

static enum signature_verdict check_input(EVP_PKEY *key, EVP_PKEY_CTX *_Atomic *kept,
                                          const CK_MECHANISM *mechanism, struct bytes input,
                                          struct bytes signature)
{
	const struct mechanism_facts *facts = mechanism_facts(mechanism->mechanism);
	switch (facts ? facts->key_type : KEY_TYPE_NONE) {
	case CKK_RSA:
		return check_rsa(key, mechanism, input, signature);
	case CKK_EC:
		return check_r_and_s(key, kept, input, signature);
	case CKK_DSA:
		if (!has_standard_subprime(key))
			return SIGNATURE_UNCHECKED;
		return check_r_and_s(key, kept, input, signature);
	case CKK_EC_EDWARDS:
		return check_eddsa(key, mechanism, input, signature);
	default:
		return SIGNATURE_UNCHECKED;
	}
}

enum signature_verdict signature_check_kept(EVP_PKEY *key, EVP_PKEY_CTX *_Atomic *kept,
                                            const CK_MECHANISM *mechanism, struct bytes data,
                                            struct bytes signature)
{
	uint8_t space[SIGNATURE_DIGEST_SIZE_MAX];
	struct bytes input;
	if (!signature_hash_data(mechanism->mechanism, data, space, &input))
		return clear_errors(SIGNATURE_UNCHECKED);

	return clear_errors(check_input(key, kept, mechanism, input, signature));
}

enum signature_verdict signature_check(EVP_PKEY *key, const CK_MECHANISM *mechanism,
                                       struct bytes data, struct bytes signature)
{
	EVP_PKEY_CTX *_Atomic kept = NULL;
	enum signature_verdict verdict = signature_check_kept(key, &kept, mechanism, data,
	                                                      signature);
	EVP_PKEY_CTX_free(kept);
	return verdict;
}
