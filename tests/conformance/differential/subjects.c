/* The family of each mechanism. This list is the test's own: it shares nothing with the product's
 * table or with the survey's questions. */
#include "tests/conformance/differential/call.h"
#include <openssl/rsa.h>

static const struct hash hashes[] = {
	{ "SHA1", CKM_SHA_1, CKM_SHA_1_HMAC, CKG_MGF1_SHA1, CKD_SHA1_KDF, 20 },
	{ "SHA256", CKM_SHA256, CKM_SHA256_HMAC, CKG_MGF1_SHA256, CKD_SHA256_KDF, 32 },
	{ "SHA224", CKM_SHA224, CKM_SHA224_HMAC, CKG_MGF1_SHA224, CKD_SHA224_KDF, 28 },
	{ "SHA384", CKM_SHA384, CKM_SHA384_HMAC, CKG_MGF1_SHA384, CKD_SHA384_KDF, 48 },
	{ "SHA512", CKM_SHA512, CKM_SHA512_HMAC, CKG_MGF1_SHA512, CKD_SHA512_KDF, 64 },
	{ "SHA3-256", CKM_SHA3_256, CKM_SHA3_256_HMAC, CKG_MGF1_SHA3_256, CKD_SHA3_256_KDF, 32 },
	{ "SHA3-224", CKM_SHA3_224, CKM_SHA3_224_HMAC, CKG_MGF1_SHA3_224, CKD_SHA3_224_KDF, 28 },
	{ "SHA3-384", CKM_SHA3_384, CKM_SHA3_384_HMAC, CKG_MGF1_SHA3_384, CKD_SHA3_384_KDF, 48 },
	{ "SHA3-512", CKM_SHA3_512, CKM_SHA3_512_HMAC, CKG_MGF1_SHA3_512, CKD_SHA3_512_KDF, 64 },
};
#define COMMON_HASHES 6

const struct hash *hash_find(const char *name)
{
	size_t i = 0;
	while (i + 1 < COUNT(hashes) && strcmp(hashes[i].name, name) != 0)
		i++;
	CU_ASSERT_STRING_EQUAL_FATAL(hashes[i].name, name);
	return &hashes[i];
}

const struct hash *hash_draw(const char *usual)
{
	return draw_once_in(2)
	               ? &hashes[draw_below(draw_once_in(4) ? COUNT(hashes) : COMMON_HASHES)]
	               : hash_find(usual);
}

#define ROW(type, family, algorithm, key_type, mode) \
	{ CKM_##type, "CKM_" #type, &family##_family, algorithm, key_type, mode }
#define HASH(stem, name) \
	ROW(stem, digest, name, 0, 0), ROW(stem##_HMAC, mac, name, CKK_GENERIC_SECRET, MAC_HMAC), \
		ROW(stem##_HMAC_GENERAL, mac, name, CKK_GENERIC_SECRET, MAC_HMAC | MAC_GENERAL)
#define HASH_KEY(stem) ROW(stem##_KEY_GEN, secret_generation, NULL, CKK_##stem##_HMAC, 0)
#define DERIVATION(stem, name) ROW(stem##_KEY_DERIVATION, hash_derivation, name, 0, 0)
#define SIGNATURES(stem, name) \
	ROW(stem##_RSA_PKCS, hashed_rsa, name, CKK_RSA, RSA_PKCS1_PADDING), \
		ROW(stem##_RSA_PKCS_PSS, hashed_rsa, name, CKK_RSA, RSA_PKCS1_PSS_PADDING), \
		ROW(ECDSA_##stem, hashed_dsa, name, CKK_EC, 0), \
		ROW(DSA_##stem, hashed_dsa, name, CKK_DSA, 0)
#define FULL_HASH(stem, name) \
	HASH(stem, name), HASH_KEY(stem), DERIVATION(stem, name), SIGNATURES(stem, name)
#define PREHASH(stem) ROW(HASH_ML_DSA_##stem, hashed_ml_dsa, NULL, CKK_ML_DSA, 0)
#define CIPHER(stem) \
	ROW(stem##_KEY_GEN, secret_generation, NULL, CKK_##stem, 0), \
		ROW(stem##_ECB, block, NULL, CKK_##stem, MODE_ECB), \
		ROW(stem##_CBC, block, NULL, CKK_##stem, MODE_CBC), \
		ROW(stem##_CBC_PAD, block, NULL, CKK_##stem, MODE_CBC_PAD), \
		ROW(stem##_MAC, mac, NULL, CKK_##stem, MAC_CBC), \
		ROW(stem##_MAC_GENERAL, mac, NULL, CKK_##stem, MAC_CBC | MAC_GENERAL), \
		ROW(stem##_ECB_ENCRYPT_DATA, encrypt_data, NULL, CKK_##stem, MODE_ECB), \
		ROW(stem##_CBC_ENCRYPT_DATA, encrypt_data, NULL, CKK_##stem, MODE_CBC)

static const struct subject subjects[] = {
	HASH(MD5, "MD5"),
	DERIVATION(MD5, "MD5"),
	ROW(MD5_RSA_PKCS, hashed_rsa, "MD5", CKK_RSA, RSA_PKCS1_PADDING),
	HASH(SHA_1, "SHA1"),
	HASH_KEY(SHA_1),
	DERIVATION(SHA1, "SHA1"),
	SIGNATURES(SHA1, "SHA1"),
	FULL_HASH(SHA224, "SHA224"),
	FULL_HASH(SHA256, "SHA256"),
	FULL_HASH(SHA384, "SHA384"),
	FULL_HASH(SHA512, "SHA512"),
	FULL_HASH(SHA3_224, "SHA3-224"),
	FULL_HASH(SHA3_256, "SHA3-256"),
	FULL_HASH(SHA3_384, "SHA3-384"),
	FULL_HASH(SHA3_512, "SHA3-512"),
	HASH(SHA512_224, "SHA512-224"),
	HASH_KEY(SHA512_224),
	DERIVATION(SHA512_224, "SHA512-224"),
	HASH(SHA512_256, "SHA512-256"),
	HASH_KEY(SHA512_256),
	DERIVATION(SHA512_256, "SHA512-256"),

	ROW(RSA_PKCS_KEY_PAIR_GEN, pair_generation, NULL, CKK_RSA, 0),
	ROW(RSA_X9_31_KEY_PAIR_GEN, pair_generation, NULL, CKK_RSA, 0),
	ROW(RSA_PKCS, rsa, NULL, CKK_RSA, RSA_PKCS1_PADDING),
	ROW(RSA_X_509, rsa, NULL, CKK_RSA, RSA_NO_PADDING),
	ROW(RSA_PKCS_PSS, rsa_signature, NULL, CKK_RSA, RSA_PKCS1_PSS_PADDING),
	ROW(RSA_PKCS_OAEP, oaep, NULL, CKK_RSA, RSA_PKCS1_OAEP_PADDING),
	ROW(RSA_AES_KEY_WRAP, rsa_aes, NULL, CKK_RSA, RSA_PKCS1_OAEP_PADDING),

	ROW(EC_KEY_PAIR_GEN, pair_generation, NULL, CKK_EC, 0),
	ROW(EC_EDWARDS_KEY_PAIR_GEN, pair_generation, NULL, CKK_EC_EDWARDS, 0),
	ROW(EC_MONTGOMERY_KEY_PAIR_GEN, pair_generation, NULL, CKK_EC_MONTGOMERY, 0),
	ROW(ECDSA, dsa, NULL, CKK_EC, 0),
	ROW(EDDSA, eddsa, NULL, CKK_EC_EDWARDS, 0),
	ROW(ECDH1_DERIVE, ecdh, NULL, CKK_EC, 0),
	ROW(ECDH1_COFACTOR_DERIVE, ecdh, NULL, CKK_EC, 0),
	ROW(ECDH_AES_KEY_WRAP, ecdh_aes, NULL, CKK_EC, 0),

	ROW(DSA_KEY_PAIR_GEN, pair_generation, NULL, CKK_DSA, 0),
	ROW(DSA_PARAMETER_GEN, domain_generation, NULL, CKK_DSA, 0),
	ROW(DSA, dsa, NULL, CKK_DSA, 0),
	ROW(DH_PKCS_KEY_PAIR_GEN, pair_generation, NULL, CKK_DH, 0),
	ROW(DH_PKCS_PARAMETER_GEN, domain_generation, NULL, CKK_DH, 0),
	ROW(DH_PKCS_DERIVE, dh, NULL, CKK_DH, 0),

	ROW(ML_DSA_KEY_PAIR_GEN, pair_generation, NULL, CKK_ML_DSA, 0),
	ROW(ML_DSA, ml_dsa, NULL, CKK_ML_DSA, 0),
	ROW(HASH_ML_DSA, ml_dsa_digest, NULL, CKK_ML_DSA, 0),
	PREHASH(SHA224),
	PREHASH(SHA256),
	PREHASH(SHA384),
	PREHASH(SHA512),
	PREHASH(SHA3_224),
	PREHASH(SHA3_256),
	PREHASH(SHA3_384),
	PREHASH(SHA3_512),
	PREHASH(SHAKE128),
	PREHASH(SHAKE256),
	ROW(ML_KEM_KEY_PAIR_GEN, pair_generation, NULL, CKK_ML_KEM, 0),
	ROW(ML_KEM, ml_kem, NULL, CKK_ML_KEM, 0),

	CIPHER(AES),
	CIPHER(DES),
	CIPHER(DES3),
	CIPHER(CAMELLIA),
	CIPHER(ARIA),
	CIPHER(SEED),
	ROW(DES2_KEY_GEN, secret_generation, NULL, CKK_DES2, 0),
	ROW(DES_OFB64, block, NULL, CKK_DES3, MODE_OFB),
	ROW(DES_CFB8, block, NULL, CKK_DES3, MODE_CFB8),
	ROW(DES_CFB64, block, NULL, CKK_DES3, MODE_CFB64),
	ROW(DES3_CMAC, mac, NULL, CKK_DES3, MAC_CMAC),
	ROW(DES3_CMAC_GENERAL, mac, NULL, CKK_DES3, MAC_CMAC | MAC_GENERAL),
	ROW(CAMELLIA_CTR, block, NULL, CKK_CAMELLIA, MODE_CTR),
	ROW(AES_CTR, block, NULL, CKK_AES, MODE_CTR),
	ROW(AES_CTS, block, NULL, CKK_AES, MODE_CTS),
	ROW(AES_OFB, block, NULL, CKK_AES, MODE_OFB),
	ROW(AES_CFB1, block, NULL, CKK_AES, MODE_CFB1),
	ROW(AES_CFB8, block, NULL, CKK_AES, MODE_CFB8),
	ROW(AES_CFB64, block, NULL, CKK_AES, MODE_CFB64),
	ROW(AES_CFB128, block, NULL, CKK_AES, MODE_CFB128),
	ROW(AES_XTS_KEY_GEN, secret_generation, NULL, CKK_AES_XTS, 0),
	ROW(AES_XTS, block, NULL, CKK_AES_XTS, MODE_XTS),
	ROW(AES_GCM, gcm, NULL, CKK_AES, 0),
	ROW(AES_CCM, ccm, NULL, CKK_AES, 0),
	ROW(AES_CMAC, mac, NULL, CKK_AES, MAC_CMAC),
	ROW(AES_CMAC_GENERAL, mac, NULL, CKK_AES, MAC_CMAC | MAC_GENERAL),
	ROW(AES_GMAC, mac, NULL, CKK_AES, MAC_GMAC),
	ROW(AES_XCBC_MAC, mac, NULL, CKK_AES, MAC_XCBC),
	ROW(AES_XCBC_MAC_96, mac, NULL, CKK_AES, MAC_XCBC_96),
	ROW(AES_KEY_WRAP, key_wrap, NULL, CKK_AES, WRAP_RFC3394),
	ROW(AES_KEY_WRAP_PAD, key_wrap, NULL, CKK_AES, WRAP_RFC5649),
	ROW(AES_KEY_WRAP_KWP, key_wrap, NULL, CKK_AES, WRAP_RFC5649),
	ROW(AES_KEY_WRAP_PKCS7, key_wrap, NULL, CKK_AES, WRAP_PKCS7),
	ROW(CHACHA20_KEY_GEN, secret_generation, NULL, CKK_CHACHA20, 0),
	ROW(CHACHA20, chacha, NULL, CKK_CHACHA20, 0),
	ROW(CHACHA20_POLY1305, chacha_poly, NULL, CKK_CHACHA20, 0),
	ROW(POLY1305_KEY_GEN, secret_generation, NULL, CKK_POLY1305, 0),
	ROW(POLY1305, mac, NULL, CKK_POLY1305, MAC_POLY1305),

	ROW(GENERIC_SECRET_KEY_GEN, secret_generation, NULL, CKK_GENERIC_SECRET, 0),
	ROW(CONCATENATE_BASE_AND_KEY, joining, NULL, 0, JOIN_KEY),
	ROW(CONCATENATE_BASE_AND_DATA, joining, NULL, 0, JOIN_DATA_AFTER),
	ROW(CONCATENATE_DATA_AND_BASE, joining, NULL, 0, JOIN_DATA_BEFORE),
	ROW(XOR_BASE_AND_DATA, joining, NULL, 0, JOIN_XOR),
	ROW(EXTRACT_KEY_FROM_KEY, joining, NULL, 0, JOIN_EXTRACT),
	ROW(HKDF_KEY_GEN, secret_generation, NULL, CKK_HKDF, 0),
	ROW(HKDF_DERIVE, hkdf, NULL, 0, 0),
	ROW(HKDF_DATA, hkdf, NULL, 0, 0),
	ROW(SP800_108_COUNTER_KDF, sp800_108, NULL, 0, KDF_COUNTER),
	ROW(SP800_108_FEEDBACK_KDF, sp800_108, NULL, 0, KDF_FEEDBACK),
	ROW(SP800_108_DOUBLE_PIPELINE_KDF, sp800_108, NULL, 0, KDF_PIPELINE),
};

const struct subject *subject_find(CK_MECHANISM_TYPE type)
{
	static struct subject vendor = { .family = &vendor_family };
	static char vendor_name[24];
	for (size_t i = 0; i < COUNT(subjects); i++)
		if (subjects[i].type == type)
			return &subjects[i];
	if (type < CKM_VENDOR_DEFINED)
		return NULL;
	snprintf(vendor_name, sizeof vendor_name, "0x%lx", type);
	vendor.type = type;
	vendor.name = vendor_name;
	return &vendor;
}
