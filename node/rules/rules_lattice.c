/* The checks of an imported ML-KEM or ML-DSA key that need no lattice arithmetic. The node makes
 * them because tokens import keys that fail these checks. Each use of such a key then gives an
 * error that looks like a failure of the token. */
#include "common/base/secret.h"
#include "node/rules/rules_private.h"
#include <openssl/evp.h>

#define RHO_SIZE 32

#define ML_KEM_MODULUS 3329
#define ML_KEM_COEFFICIENT_BITS 12
#define ML_KEM_HASH_SIZE 32

#define ML_DSA_HEAD_SIZE 128 /* the bytes of rho, K and tr, which begin a private key */
#define ML_DSA_T1_SIZE 320   /* bytes for each polynomial */
#define ML_DSA_T0_SIZE 416

/* Reads `packed` as a sequence of little-endian fields of `bits` bits each, and returns true if
 * none exceeds `max`. The running time does not depend on the bytes, which may be secret. */
static bool are_fields_within(struct bytes packed, unsigned bits, uint32_t max)
{
	const uint8_t *bytes = packed.data;
	uint32_t pending = 0, excess = 0;
	unsigned pending_bits = 0;

	for (size_t i = 0; i < packed.size; i++) {
		pending |= (uint32_t)bytes[i] << pending_bits;
		for (pending_bits += 8; pending_bits >= bits;
		     pending_bits -= bits, pending >>= bits)
			excess |= max - (pending & ((1U << bits) - 1));
	}

	return !(excess >> 31);
}

/* Returns true if all coefficients of these ML-KEM polynomials are below the modulus (the modulus
 * check of FIPS 203, 7.2). */
static bool is_reduced(const struct parameter_set *set, const uint8_t *polynomials)
{
	return are_fields_within((struct bytes){ polynomials, set->public_size - RHO_SIZE },
	                         ML_KEM_COEFFICIENT_BITS, ML_KEM_MODULUS - 1);
}

/* Checks an ML-KEM private key (FIPS 203, 7.3). Its secret polynomials are followed by the public
 * key and by the hash of that key. If OpenSSL's policy forbids SHA-3, the hash is not checked here,
 * and is left to the token. */
static bool is_decapsulation_key(const struct parameter_set *set, const uint8_t *value)
{
	const uint8_t *public_key = value + set->public_size - RHO_SIZE;
	const EVP_MD *sha3 = digest_algorithm("SHA3-256");
	uint8_t hash[ML_KEM_HASH_SIZE];

	if (!is_reduced(set, value) || !is_reduced(set, public_key))
		return false;

	if (!sha3 || EVP_Digest(public_key, set->public_size, hash, NULL, sha3, NULL) != 1)
		return true;
	return secret_equal(hash, sizeof hash, public_key + set->public_size, sizeof hash);
}

/* Checks an ML-DSA private key: the coefficients of s1 and s2 must lie between -eta and eta (FIPS
 * 204, algorithm 25). Eta is 4 for ML-DSA-65, and otherwise 2. */
static bool is_signing_key(const struct parameter_set *set, const uint8_t *value)
{
	size_t rows = (set->public_size - RHO_SIZE) / ML_DSA_T1_SIZE;
	struct bytes secrets = { value + ML_DSA_HEAD_SIZE,
		                 set->private_size - ML_DSA_HEAD_SIZE - rows * ML_DSA_T0_SIZE };
	return set->value == CKP_ML_DSA_65 ? are_fields_within(secrets, 4, 8)
	                                   : are_fields_within(secrets, 3, 4);
}

bool rules_is_value_of_set(const struct parameter_set *set, CK_OBJECT_CLASS class,
                           struct bytes value)
{
	if (value.size != (class == CKO_PUBLIC_KEY ? set->public_size : set->private_size))
		return false;
	if (set->key_type == CKK_ML_KEM)
		return class == CKO_PUBLIC_KEY ? is_reduced(set, value.data)
		                               : is_decapsulation_key(set, value.data);
	return set->key_type != CKK_ML_DSA || class == CKO_PUBLIC_KEY ||
	       is_signing_key(set, value.data);
}
