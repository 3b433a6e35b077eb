/* The methods of a proof: the common ones, then each use of each other known mechanism. */
#include "common/base/array.h"
#include "common/cryptoki/key/key_state.h"
#include "common/cryptoki/proof/proof_call.h"

/* A token may bind a key to one hash, and no attribute tells which. */
#define WITH_HASH(mechanism, use, hash) { mechanism, use, KEY_TEST_ANY, hash }
#define WITH_OTHER_HASHES(mechanism, use) \
	WITH_HASH(mechanism, use, CKM_SHA384), WITH_HASH(mechanism, use, CKM_SHA512), \
		WITH_HASH(mechanism, use, CKM_SHA224)

/* The first numbered test that works gives a secret key its identity, so new rows go last. */
static const struct proof_method common_methods[] = {
	{ CKM_RSA_PKCS, CKA_SIGN, KEY_TEST_ANY, 0 },
	{ CKM_RSA_PKCS_PSS, CKA_SIGN, KEY_TEST_ANY, 0 },
	{ CKM_SHA256_RSA_PKCS, CKA_SIGN, KEY_TEST_ANY, 0 },
	{ CKM_SHA384_RSA_PKCS, CKA_SIGN, KEY_TEST_ANY, 0 },
	{ CKM_SHA512_RSA_PKCS, CKA_SIGN, KEY_TEST_ANY, 0 },
	{ CKM_SHA256_RSA_PKCS_PSS, CKA_SIGN, KEY_TEST_ANY, 0 },
	{ CKM_SHA384_RSA_PKCS_PSS, CKA_SIGN, KEY_TEST_ANY, 0 },
	{ CKM_SHA512_RSA_PKCS_PSS, CKA_SIGN, KEY_TEST_ANY, 0 },
	WITH_OTHER_HASHES(CKM_RSA_PKCS_PSS, CKA_SIGN),
	WITH_OTHER_HASHES(CKM_RSA_PKCS, CKA_SIGN),
	{ CKM_RSA_PKCS_PSS, CKA_SIGN, KEY_TEST_ANY, CKM_SHA_1 },
	{ CKM_RSA_PKCS, CKA_SIGN, KEY_TEST_ANY, CKM_SHA_1 },
	{ CKM_RSA_PKCS, CKA_DECRYPT, KEY_TEST_ANY, 0 },
	{ CKM_RSA_PKCS_OAEP, CKA_DECRYPT, KEY_TEST_ANY, CKM_SHA_1 },
	{ CKM_RSA_PKCS_OAEP, CKA_DECRYPT, KEY_TEST_ANY, CKM_SHA256 },
	WITH_OTHER_HASHES(CKM_RSA_PKCS_OAEP, CKA_DECRYPT),
	{ CKM_RSA_PKCS_OAEP, CKA_UNWRAP, KEY_TEST_ANY, CKM_SHA_1 },
	{ CKM_RSA_PKCS_OAEP, CKA_UNWRAP, KEY_TEST_ANY, CKM_SHA256 },
	{ CKM_RSA_PKCS, CKA_UNWRAP, KEY_TEST_ANY, 0 },
	WITH_OTHER_HASHES(CKM_RSA_PKCS_OAEP, CKA_UNWRAP),
	{ CKM_ECDSA, CKA_SIGN, KEY_TEST_ANY, 0 },
	{ CKM_ECDSA_SHA256, CKA_SIGN, KEY_TEST_ANY, 0 },
	{ CKM_ECDSA_SHA384, CKA_SIGN, KEY_TEST_ANY, 0 },
	{ CKM_ECDSA_SHA512, CKA_SIGN, KEY_TEST_ANY, 0 },
	WITH_OTHER_HASHES(CKM_ECDSA, CKA_SIGN),
	{ CKM_ECDSA, CKA_SIGN, KEY_TEST_ANY, CKM_SHA_1 },
	{ CKM_EDDSA, CKA_SIGN, KEY_TEST_ANY, 0 },
	{ CKM_ECDH1_DERIVE, CKA_DERIVE, KEY_TEST_ANY, 0 },
	{ CKM_DSA, CKA_SIGN, KEY_TEST_ANY, 0 },
	{ CKM_DSA, CKA_SIGN, KEY_TEST_ANY, CKM_SHA_1 },
	{ CKM_AES_ECB, CKA_ENCRYPT, KEY_TEST_AES_ENCRYPT, 0 },
	{ CKM_AES_CBC, CKA_ENCRYPT, KEY_TEST_AES_ENCRYPT, 0 },
	{ CKM_AES_CBC_PAD, CKA_ENCRYPT, KEY_TEST_AES_ENCRYPT, 0 },
	{ CKM_AES_ECB, CKA_DECRYPT, KEY_TEST_AES_DECRYPT, 0 },
	{ CKM_AES_CBC, CKA_DECRYPT, KEY_TEST_AES_DECRYPT, 0 },
	{ CKM_AES_CMAC, CKA_SIGN, KEY_TEST_AES_CMAC, 0 },
	{ CKM_AES_GCM, CKA_ENCRYPT, KEY_TEST_AES_GCM, 0 },
	{ CKM_SHA256_HMAC, CKA_SIGN, KEY_TEST_HMAC_SHA256, 0 },
	{ CKM_SHA384_HMAC, CKA_SIGN, KEY_TEST_HMAC_SHA384, 0 },
	{ CKM_SHA512_HMAC, CKA_SIGN, KEY_TEST_HMAC_SHA512, 0 },
	{ CKM_SHA224_HMAC, CKA_SIGN, KEY_TEST_HMAC_SHA224, 0 },
	{ CKM_SHA_1_HMAC, CKA_SIGN, KEY_TEST_HMAC_SHA1, 0 },
	{ CKM_SHA512_224_HMAC, CKA_SIGN, KEY_TEST_HMAC_SHA512_224, 0 },
	{ CKM_SHA512_256_HMAC, CKA_SIGN, KEY_TEST_HMAC_SHA512_256, 0 },
	{ CKM_SHA3_224_HMAC, CKA_SIGN, KEY_TEST_HMAC_SHA3_224, 0 },
	{ CKM_SHA3_256_HMAC, CKA_SIGN, KEY_TEST_HMAC_SHA3_256, 0 },
	{ CKM_SHA3_384_HMAC, CKA_SIGN, KEY_TEST_HMAC_SHA3_384, 0 },
	{ CKM_SHA3_512_HMAC, CKA_SIGN, KEY_TEST_HMAC_SHA3_512, 0 },
	{ CKM_MD5_HMAC, CKA_SIGN, KEY_TEST_HMAC_MD5, 0 },
	{ CKM_AES_CTR, CKA_ENCRYPT, KEY_TEST_AES_ENCRYPT, 0 },
	{ CKM_AES_CTR, CKA_DECRYPT, KEY_TEST_AES_ENCRYPT, 0 },
	{ CKM_AES_KEY_WRAP, CKA_ENCRYPT, KEY_TEST_AES_KEY_WRAP, 0 },
	{ CKM_AES_KEY_WRAP_KWP, CKA_ENCRYPT, KEY_TEST_AES_KEY_WRAP_KWP, 0 },
	{ CKM_AES_KEY_WRAP, CKA_WRAP, KEY_TEST_AES_KEY_WRAP, 0 },
	{ CKM_AES_KEY_WRAP_KWP, CKA_WRAP, KEY_TEST_AES_KEY_WRAP_KWP, 0 },
	{ CKM_AES_KEY_WRAP_PAD, CKA_WRAP, KEY_TEST_AES_KEY_WRAP_PAD, 0 },
	{ CKM_AES_CBC_PAD, CKA_WRAP, KEY_TEST_AES_ENCRYPT, 0 },
	{ CKM_AES_CBC, CKA_WRAP, KEY_TEST_AES_ENCRYPT, 0 },
	{ CKM_AES_ECB, CKA_WRAP, KEY_TEST_AES_ENCRYPT, 0 },
	{ CKM_AES_GCM, CKA_WRAP, KEY_TEST_AES_GCM, 0 },
	{ CKM_AES_ECB_ENCRYPT_DATA, CKA_DERIVE, KEY_TEST_AES_ENCRYPT, 0 },
	{ CKM_AES_CBC_ENCRYPT_DATA, CKA_DERIVE, KEY_TEST_AES_ENCRYPT, 0 },
};

/* The uses that can prove a key, with the cheapest first. */
static const struct key_use_flag proving_uses[] = {
	{ CKF_ENCRYPT, CKA_ENCRYPT }, { CKF_SIGN, CKA_SIGN }, { CKF_DECRYPT, CKA_DECRYPT },
	{ CKF_DERIVE, CKA_DERIVE },   { CKF_WRAP, CKA_WRAP },
};

/* Other derivations would reveal the key, or a fixed secret that an application derives too. */
static bool is_harmless_derivation(CK_MECHANISM_TYPE type)
{
	return type == CKM_ECDH1_COFACTOR_DERIVE || type == CKM_DH_PKCS_DERIVE ||
	       type == CKM_DES3_ECB_ENCRYPT_DATA;
}

static bool is_further_method(const struct proof_method *method)
{
	for (size_t i = 0; i < COUNT(common_methods); i++)
		if (common_methods[i].mechanism == method->mechanism &&
		    common_methods[i].use == method->use)
			return false;
	return method->use != CKA_DERIVE || is_harmless_derivation(method->mechanism);
}

bool proof_test_is_aes(enum key_test test)
{
	for (size_t i = 0; test != KEY_TEST_ANY && i < COUNT(common_methods); i++)
		if (common_methods[i].test == test)
			return mechanism_takes_key_type(common_methods[i].mechanism, CKK_AES);
	return false;
}

bool proof_key_may_be_aes(const struct attribute_list *key)
{
	static const CK_ATTRIBUTE_TYPE uses[] = { CKA_ENCRYPT, CKA_DECRYPT, CKA_WRAP };
	uint64_t size = attribute_list_ulong(key, CKA_VALUE_LEN, 0);
	if (attribute_list_ulong(key, CKA_KEY_TYPE, KEY_TYPE_NONE) != CKK_GENERIC_SECRET)
		return false;

	/* A module may state no size, or state it in bits. */
	if (size > 32)
		size = size % 8 ? 1 : size / 8;
	if (size != 0 && size != 16 && size != 24 && size != 32)
		return false;

	for (size_t i = 0; i < COUNT(uses); i++)
		if (attribute_list_bool(key, uses[i], false))
			return true;
	return false;
}

/* The walk goes through the common methods twice: for the key's stated type, and for AES. */
#define COMMON_STEPS (2 * COUNT(common_methods))

static bool take_common_step(struct proof_walk *walk, const struct attribute_list *key)
{
	CK_KEY_TYPE type = attribute_list_ulong(key, CKA_KEY_TYPE, KEY_TYPE_NONE);
	bool is_secret = attribute_list_ulong(key, CKA_CLASS, CKO_DATA) == CKO_SECRET_KEY;

	bool is_second_round = walk->next >= COUNT(common_methods);
	walk->method = common_methods[walk->next++ % COUNT(common_methods)];
	if (is_second_round && !(walk->suspects_aes && proof_key_may_be_aes(key)))
		return false;

	return is_secret == (walk->method.test != KEY_TEST_ANY) &&
	       mechanism_takes_key_type(walk->method.mechanism, is_second_round ? CKK_AES : type);
}

bool proof_walk_next(struct proof_walk *walk, const struct attribute_list *key)
{
	CK_KEY_TYPE type = attribute_list_ulong(key, CKA_KEY_TYPE, KEY_TYPE_NONE);
	bool is_secret = attribute_list_ulong(key, CKA_CLASS, CKO_DATA) == CKO_SECRET_KEY;
	size_t count = 0;
	const struct mechanism_facts *table = mechanism_facts_all(&count);

	walk->is_common = true;
	while (walk->next < COMMON_STEPS)
		if (take_common_step(walk, key))
			return true;

	walk->is_common = false;
	while (walk->next < COMMON_STEPS + count * COUNT(proving_uses)) {
		size_t index = walk->next++ - COMMON_STEPS;
		const struct mechanism_facts *facts = &table[index % count];
		const struct key_use_flag *use = &proving_uses[index / count];
		if (!is_secret && (use->use & (CKF_ENCRYPT | CKF_WRAP)))
			continue;

		walk->method = (struct proof_method){ .mechanism = facts->type, .use = use->type };
		if ((facts->uses & use->use) && facts_take_key_type(facts, type) &&
		    is_further_method(&walk->method))
			return true;
	}
	return false;
}

bool proof_method_is_permitted(const struct proof_method *method, const struct attribute_list *key)
{
	return attribute_list_bool(key, method->use, false) &&
	       key_allows_mechanism(key, method->mechanism);
}

bool proof_use_makes_object(CK_ATTRIBUTE_TYPE use)
{
	return use == CKA_DERIVE || use == CKA_WRAP || use == CKA_UNWRAP;
}

bool proof_method_is_checkable(const struct proof_method *method)
{
	const struct mechanism_facts *facts = mechanism_facts(method->mechanism);
	CK_MECHANISM_TYPE raw = facts->is_split ? facts->raw : facts->type;
	return raw == CKM_RSA_PKCS || raw == CKM_RSA_X_509 || raw == CKM_RSA_PKCS_PSS ||
	       raw == CKM_RSA_PKCS_OAEP || raw == CKM_ECDSA || raw == CKM_EDDSA ||
	       raw == CKM_ECDH1_DERIVE;
}
