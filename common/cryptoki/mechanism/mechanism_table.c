#include "common/cryptoki/mechanism/mechanism_table.h"
#include "common/base/array.h"
#include "common/cryptoki/key/curve.h"
#include "common/cryptoki/key/parameter_set.h"
#include <stdlib.h>
#include <string.h>

/* RFC 8017 section 9.2, note 1; the two truncated SHA-512 from its appendix B.1, SHA-3's number from RFC 8702's. */
#define NIST_INFO(size, digest_size, arc) \
	{ 0x30, size, 0x30, 0x0d, 0x06, 0x09, 0x60, 0x86, 0x48, 0x01, 0x65, 0x03, 0x04, 0x02, arc, 0x05, 0x00, 0x04, digest_size }, 19

static const struct hash_facts hashes[] = {
	{ CKM_MD5, "MD5", 16, 64,
	  { 0x30, 0x20, 0x30, 0x0c, 0x06, 0x08, 0x2a, 0x86, 0x48, 0x86, 0xf7, 0x0d, 0x02, 0x05, 0x05, 0x00, 0x04, 0x10 }, 18 },
	{ CKM_SHA_1, "SHA1", 20, 64,
	  { 0x30, 0x21, 0x30, 0x09, 0x06, 0x05, 0x2b, 0x0e, 0x03, 0x02, 0x1a, 0x05, 0x00, 0x04, 0x14 }, 15 },
	{ CKM_SHA224, "SHA224", 28, 64, NIST_INFO(0x2d, 0x1c, 0x04) },
	{ CKM_SHA256, "SHA256", 32, 64, NIST_INFO(0x31, 0x20, 0x01) },
	{ CKM_SHA384, "SHA384", 48, 128, NIST_INFO(0x41, 0x30, 0x02) },
	{ CKM_SHA512, "SHA512", 64, 128, NIST_INFO(0x51, 0x40, 0x03) },
	{ CKM_SHA512_224, "SHA512-224", 28, 128, NIST_INFO(0x2d, 0x1c, 0x05) },
	{ CKM_SHA512_256, "SHA512-256", 32, 128, NIST_INFO(0x31, 0x20, 0x06) },
	{ CKM_SHA3_224, "SHA3-224", 28, 144, NIST_INFO(0x2d, 0x1c, 0x07) },
	{ CKM_SHA3_256, "SHA3-256", 32, 136, NIST_INFO(0x31, 0x20, 0x08) },
	{ CKM_SHA3_384, "SHA3-384", 48, 104, NIST_INFO(0x41, 0x30, 0x09) },
	{ CKM_SHA3_512, "SHA3-512", 64, 72, NIST_INFO(0x51, 0x40, 0x0a) },
};

const struct hash_facts *hash_facts(CK_MECHANISM_TYPE type)
{
	for (size_t i = 0; i < COUNT(hashes); i++)
		if (hashes[i].type == type)
			return &hashes[i];
	return NULL;
}

bool hash_is_digest_info(struct bytes data)
{
	for (size_t i = 0; i < COUNT(hashes); i++)
		if (data.size == hashes[i].info_size + hashes[i].size && memcmp(data.data, hashes[i].info, hashes[i].info_size) == 0)
			return true;
	return false;
}

static const struct prehash_facts prehashes[] = {
	{ CKM_SHA224, "SHA224", 28, 0x04 }, { CKM_SHA256, "SHA256", 32, 0x01 }, { CKM_SHA384, "SHA384", 48, 0x02 }, { CKM_SHA512, "SHA512", 64, 0x03 },
	{ CKM_SHA3_224, "SHA3-224", 28, 0x07 }, { CKM_SHA3_256, "SHA3-256", 32, 0x08 }, { CKM_SHA3_384, "SHA3-384", 48, 0x09 },
	{ CKM_SHA3_512, "SHA3-512", 64, 0x0a }, { CKM_SHA512_224, "SHA512-224", 28, 0x05 }, { CKM_SHA512_256, "SHA512-256", 32, 0x06 },
	{ CKM_SHAKE_128_KEY_DERIVATION, "SHAKE128", 32, 0x0b }, { CKM_SHAKE_256_KEY_DERIVATION, "SHAKE256", 64, 0x0c },
};

const struct prehash_facts *prehash_facts(uint64_t type)
{
	for (size_t i = 0; i < COUNT(prehashes); i++)
		if (prehashes[i].type == type)
			return &prehashes[i];
	return NULL;
}

#define SIGNING (CKF_SIGN | CKF_VERIFY)
#define CIPHERING (CKF_ENCRYPT | CKF_DECRYPT)
#define WRAPPING (CKF_WRAP | CKF_UNWRAP)
#define RECOVERING (CKF_SIGN_RECOVER | CKF_VERIFY_RECOVER)

#define NAMED(mechanism) .type = mechanism, .name = #mechanism
#define KEY3(kind, other, third) .key_type = kind, .key_type_also = { other, third }
#define KEY2(kind, other) KEY3(kind, other, KEY_TYPE_NONE)
#define KEY(kind) KEY2(kind, KEY_TYPE_NONE)
#define ANY_KEY KEY(KEY_TYPE_NONE)

#define DIGEST(mechanism, digest_size) \
	{ .type = mechanism, .name = #mechanism, ANY_KEY, .uses = CKF_DIGEST, .hash = mechanism, .result = RESULT_FIXED, .result_size = digest_size }
#define HMAC(mechanism, kind, digest, digest_size) \
	{ .type = mechanism, .name = #mechanism, KEY2(CKK_GENERIC_SECRET, kind), .uses = SIGNING, .hash = digest, \
	  .result = RESULT_FIXED, .result_size = digest_size }
#define HMAC_GENERAL(mechanism, kind, digest, digest_size) \
	{ .type = mechanism, .name = #mechanism, KEY2(CKK_GENERIC_SECRET, kind), .uses = SIGNING, .hash = digest, \
	  .result = RESULT_GENERAL, .result_size = digest_size }
#define HASH_RSA(mechanism, digest) \
	{ .type = mechanism, .name = #mechanism, KEY(CKK_RSA), .uses = SIGNING, .hash = digest, .raw = CKM_RSA_PKCS, .is_split = true, \
	  .info = true, .result = RESULT_MODULUS }
#define HASH_PSS(mechanism, digest) \
	{ .type = mechanism, .name = #mechanism, KEY(CKK_RSA), .uses = SIGNING, .hash = digest, .raw = CKM_RSA_PKCS_PSS, .is_split = true, \
	  .result = RESULT_MODULUS }
#define HASH_ECDSA(mechanism, digest) \
	{ .type = mechanism, .name = #mechanism, KEY(CKK_EC), .uses = SIGNING, .hash = digest, .raw = CKM_ECDSA, .is_split = true, \
	  .result = RESULT_ORDER_TWICE }
/* A token that has PSS need not know SHA-3 in its parameter. */
#define WHOLE_PSS(mechanism, digest) \
	{ .type = mechanism, .name = #mechanism, KEY(CKK_RSA), .uses = SIGNING, .hash = digest, .result = RESULT_MODULUS }
#define HASH_DSA(mechanism, digest) \
	{ .type = mechanism, .name = #mechanism, KEY(CKK_DSA), .uses = SIGNING, .hash = digest, .raw = CKM_DSA, .is_split = true }
#define GENERATES(mechanism, kind) { .type = mechanism, .name = #mechanism, KEY(kind), .uses = CKF_GENERATE }
#define GENERATES_PAIR(mechanism, kind) { .type = mechanism, .name = #mechanism, KEY(kind), .uses = CKF_GENERATE_KEY_PAIR }
#define BLOCKS(mechanism, kind, other, more, block) \
	{ .type = mechanism, .name = #mechanism, KEY2(kind, other), .uses = CIPHERING | (more), .block_size = block, .result = RESULT_INPUT }
#define PADDED(mechanism, kind, other, block) \
	{ .type = mechanism, .name = #mechanism, KEY2(kind, other), .uses = CIPHERING | WRAPPING, .block_size = block, .result = RESULT_PADDED }
#define STREAM(mechanism, kind) { .type = mechanism, .name = #mechanism, KEY(kind), .uses = CIPHERING, .result = RESULT_INPUT }
#define TAGGED(mechanism, kind, more) \
	{ .type = mechanism, .name = #mechanism, KEY(kind), .uses = CIPHERING | (more), .result = RESULT_TAGGED }
#define MAC(mechanism, kind, other, mac_size) \
	{ .type = mechanism, .name = #mechanism, KEY2(kind, other), .uses = SIGNING, .result = RESULT_FIXED, .result_size = mac_size }
#define MAC_GENERAL(mechanism, kind, other, mac_size) \
	{ .type = mechanism, .name = #mechanism, KEY2(kind, other), .uses = SIGNING, .result = RESULT_GENERAL, .result_size = mac_size }
#define DERIVES(mechanism, kind, other) { .type = mechanism, .name = #mechanism, KEY2(kind, other), .uses = CKF_DERIVE }
#define SIGNS_MESSAGE(mechanism, kind, digest) \
	{ .type = mechanism, .name = #mechanism, KEY(kind), .uses = SIGNING, .prehash = digest, .takes_parts = true, .result = RESULT_PARAMETER_SET }
#define NONE KEY_TYPE_NONE
#define DERIVES_OF_ANY(mechanism) { .type = mechanism, .name = #mechanism, ANY_KEY, .uses = CKF_DERIVE }

static const struct mechanism_facts mechanisms[] = {
	/* RSA (PKCS#11 Current Mechanisms 2.40, section 2.1) */
	GENERATES_PAIR(CKM_RSA_PKCS_KEY_PAIR_GEN, CKK_RSA),
	GENERATES_PAIR(CKM_RSA_X9_31_KEY_PAIR_GEN, CKK_RSA),
	{ NAMED(CKM_RSA_PKCS), KEY(CKK_RSA), .uses = SIGNING | RECOVERING | CIPHERING | WRAPPING, .result = RESULT_MODULUS },
	{ NAMED(CKM_RSA_X_509), KEY(CKK_RSA), .uses = SIGNING | RECOVERING | CIPHERING | WRAPPING, .result = RESULT_MODULUS },
	{ NAMED(CKM_RSA_9796), KEY(CKK_RSA), .uses = SIGNING | RECOVERING, .result = RESULT_MODULUS },
	{ NAMED(CKM_RSA_PKCS_OAEP), KEY(CKK_RSA), .uses = CIPHERING | WRAPPING, .result = RESULT_MODULUS },
	{ NAMED(CKM_RSA_PKCS_PSS), KEY(CKK_RSA), .uses = SIGNING, .result = RESULT_MODULUS },
	{ NAMED(CKM_RSA_AES_KEY_WRAP), KEY(CKK_RSA), .uses = WRAPPING },
	HASH_RSA(CKM_MD5_RSA_PKCS, CKM_MD5),
	HASH_RSA(CKM_SHA1_RSA_PKCS, CKM_SHA_1),
	HASH_RSA(CKM_SHA224_RSA_PKCS, CKM_SHA224),
	HASH_RSA(CKM_SHA256_RSA_PKCS, CKM_SHA256),
	HASH_RSA(CKM_SHA384_RSA_PKCS, CKM_SHA384),
	HASH_RSA(CKM_SHA512_RSA_PKCS, CKM_SHA512),
	HASH_RSA(CKM_SHA3_224_RSA_PKCS, CKM_SHA3_224),
	HASH_RSA(CKM_SHA3_256_RSA_PKCS, CKM_SHA3_256),
	HASH_RSA(CKM_SHA3_384_RSA_PKCS, CKM_SHA3_384),
	HASH_RSA(CKM_SHA3_512_RSA_PKCS, CKM_SHA3_512),
	HASH_PSS(CKM_SHA1_RSA_PKCS_PSS, CKM_SHA_1),
	HASH_PSS(CKM_SHA224_RSA_PKCS_PSS, CKM_SHA224),
	HASH_PSS(CKM_SHA256_RSA_PKCS_PSS, CKM_SHA256),
	HASH_PSS(CKM_SHA384_RSA_PKCS_PSS, CKM_SHA384),
	HASH_PSS(CKM_SHA512_RSA_PKCS_PSS, CKM_SHA512),
	WHOLE_PSS(CKM_SHA3_224_RSA_PKCS_PSS, CKM_SHA3_224),
	WHOLE_PSS(CKM_SHA3_256_RSA_PKCS_PSS, CKM_SHA3_256),
	WHOLE_PSS(CKM_SHA3_384_RSA_PKCS_PSS, CKM_SHA3_384),
	WHOLE_PSS(CKM_SHA3_512_RSA_PKCS_PSS, CKM_SHA3_512),
	/* elliptic curves (2.3) */
	GENERATES_PAIR(CKM_EC_KEY_PAIR_GEN, CKK_EC),
	GENERATES_PAIR(CKM_EC_EDWARDS_KEY_PAIR_GEN, CKK_EC_EDWARDS),
	GENERATES_PAIR(CKM_EC_MONTGOMERY_KEY_PAIR_GEN, CKK_EC_MONTGOMERY),
	{ NAMED(CKM_ECDSA), KEY(CKK_EC), .uses = SIGNING, .result = RESULT_ORDER_TWICE },
	HASH_ECDSA(CKM_ECDSA_SHA1, CKM_SHA_1),
	HASH_ECDSA(CKM_ECDSA_SHA224, CKM_SHA224),
	HASH_ECDSA(CKM_ECDSA_SHA256, CKM_SHA256),
	HASH_ECDSA(CKM_ECDSA_SHA384, CKM_SHA384),
	HASH_ECDSA(CKM_ECDSA_SHA512, CKM_SHA512),
	HASH_ECDSA(CKM_ECDSA_SHA3_224, CKM_SHA3_224),
	HASH_ECDSA(CKM_ECDSA_SHA3_256, CKM_SHA3_256),
	HASH_ECDSA(CKM_ECDSA_SHA3_384, CKM_SHA3_384),
	HASH_ECDSA(CKM_ECDSA_SHA3_512, CKM_SHA3_512),
	{ NAMED(CKM_EDDSA), KEY(CKK_EC_EDWARDS), .uses = SIGNING, .result = RESULT_ORDER_TWICE },
	/* X25519 and X448 keys are of Montgomery's type in 3.0, and were of Edwards' in the drafts that some tokens follow. */
	{ NAMED(CKM_ECDH1_DERIVE), KEY3(CKK_EC, CKK_EC_MONTGOMERY, CKK_EC_EDWARDS), .uses = CKF_DERIVE },
	DERIVES(CKM_ECDH1_COFACTOR_DERIVE, CKK_EC, NONE),
	{ NAMED(CKM_ECDH_AES_KEY_WRAP), KEY(CKK_EC), .uses = WRAPPING },
	/* DSA and Diffie-Hellman (2.2, 2.4) */
	GENERATES_PAIR(CKM_DSA_KEY_PAIR_GEN, CKK_DSA),
	GENERATES_PAIR(CKM_DH_PKCS_KEY_PAIR_GEN, CKK_DH),
	GENERATES_PAIR(CKM_X9_42_DH_KEY_PAIR_GEN, CKK_X9_42_DH),
	GENERATES(CKM_DSA_PARAMETER_GEN, CKK_DSA),
	GENERATES(CKM_DH_PKCS_PARAMETER_GEN, CKK_DH),
	GENERATES(CKM_X9_42_DH_PARAMETER_GEN, CKK_X9_42_DH),
	{ NAMED(CKM_DSA), KEY(CKK_DSA), .uses = SIGNING },
	HASH_DSA(CKM_DSA_SHA1, CKM_SHA_1),
	HASH_DSA(CKM_DSA_SHA224, CKM_SHA224),
	HASH_DSA(CKM_DSA_SHA256, CKM_SHA256),
	HASH_DSA(CKM_DSA_SHA384, CKM_SHA384),
	HASH_DSA(CKM_DSA_SHA512, CKM_SHA512),
	DERIVES(CKM_DH_PKCS_DERIVE, CKK_DH, NONE),
	DERIVES(CKM_X9_42_DH_DERIVE, CKK_X9_42_DH, NONE),
	/* AES (2.8 to 2.14) */
	GENERATES(CKM_AES_KEY_GEN, CKK_AES),
	BLOCKS(CKM_AES_ECB, CKK_AES, NONE, WRAPPING, 16),
	BLOCKS(CKM_AES_CBC, CKK_AES, NONE, WRAPPING, 16),
	PADDED(CKM_AES_CBC_PAD, CKK_AES, NONE, 16),
	STREAM(CKM_AES_CTR, CKK_AES),
	STREAM(CKM_AES_CTS, CKK_AES),
	STREAM(CKM_AES_OFB, CKK_AES),
	STREAM(CKM_AES_CFB1, CKK_AES),
	STREAM(CKM_AES_CFB8, CKK_AES),
	STREAM(CKM_AES_CFB64, CKK_AES),
	STREAM(CKM_AES_CFB128, CKK_AES),
	GENERATES(CKM_AES_XTS_KEY_GEN, CKK_AES_XTS),
	STREAM(CKM_AES_XTS, CKK_AES_XTS),
	TAGGED(CKM_AES_GCM, CKK_AES, WRAPPING),
	TAGGED(CKM_AES_CCM, CKK_AES, WRAPPING),
	MAC(CKM_AES_MAC, CKK_AES, NONE, 8),
	MAC_GENERAL(CKM_AES_MAC_GENERAL, CKK_AES, NONE, 16),
	MAC(CKM_AES_CMAC, CKK_AES, NONE, 16),
	MAC_GENERAL(CKM_AES_CMAC_GENERAL, CKK_AES, NONE, 16),
	MAC(CKM_AES_GMAC, CKK_AES, NONE, 16),
	MAC(CKM_AES_XCBC_MAC, CKK_AES, NONE, 16),
	MAC(CKM_AES_XCBC_MAC_96, CKK_AES, NONE, 12),
	{ NAMED(CKM_AES_KEY_WRAP), KEY(CKK_AES), .uses = CIPHERING | WRAPPING, .block_size = 8, .result = RESULT_WRAPPED },
	{ NAMED(CKM_AES_KEY_WRAP_PAD), KEY(CKK_AES), .uses = CIPHERING | WRAPPING, .result = RESULT_WRAPPED },
	{ NAMED(CKM_AES_KEY_WRAP_KWP), KEY(CKK_AES), .uses = CIPHERING | WRAPPING, .result = RESULT_WRAPPED },
	{ NAMED(CKM_AES_KEY_WRAP_PKCS7), KEY(CKK_AES), .uses = CIPHERING | WRAPPING, .result = RESULT_PADDED_WRAPPED },
	DERIVES(CKM_AES_ECB_ENCRYPT_DATA, CKK_AES, NONE),
	DERIVES(CKM_AES_CBC_ENCRYPT_DATA, CKK_AES, NONE),
	/* ChaCha20, Salsa20 and Poly1305 (3.0, 2.59 to 2.61) */
	GENERATES(CKM_CHACHA20_KEY_GEN, CKK_CHACHA20),
	GENERATES(CKM_SALSA20_KEY_GEN, CKK_SALSA20),
	GENERATES(CKM_POLY1305_KEY_GEN, CKK_POLY1305),
	STREAM(CKM_CHACHA20, CKK_CHACHA20),
	STREAM(CKM_SALSA20, CKK_SALSA20),
	TAGGED(CKM_CHACHA20_POLY1305, CKK_CHACHA20, 0),
	TAGGED(CKM_SALSA20_POLY1305, CKK_SALSA20, 0),
	MAC(CKM_POLY1305, CKK_POLY1305, NONE, 16),
	/* DES and triple DES (2.16, 2.18) */
	GENERATES(CKM_DES_KEY_GEN, CKK_DES),
	BLOCKS(CKM_DES_ECB, CKK_DES, NONE, WRAPPING, 8),
	BLOCKS(CKM_DES_CBC, CKK_DES, NONE, WRAPPING, 8),
	PADDED(CKM_DES_CBC_PAD, CKK_DES, NONE, 8),
	MAC(CKM_DES_MAC, CKK_DES, NONE, 4),
	MAC_GENERAL(CKM_DES_MAC_GENERAL, CKK_DES, NONE, 8),
	DERIVES(CKM_DES_ECB_ENCRYPT_DATA, CKK_DES, NONE),
	DERIVES(CKM_DES_CBC_ENCRYPT_DATA, CKK_DES, NONE),
	GENERATES(CKM_DES2_KEY_GEN, CKK_DES2),
	GENERATES(CKM_DES3_KEY_GEN, CKK_DES3),
	BLOCKS(CKM_DES3_ECB, CKK_DES3, CKK_DES2, WRAPPING, 8),
	BLOCKS(CKM_DES3_CBC, CKK_DES3, CKK_DES2, WRAPPING, 8),
	PADDED(CKM_DES3_CBC_PAD, CKK_DES3, CKK_DES2, 8),
	MAC(CKM_DES3_MAC, CKK_DES3, CKK_DES2, 4),
	MAC_GENERAL(CKM_DES3_MAC_GENERAL, CKK_DES3, CKK_DES2, 8),
	MAC(CKM_DES3_CMAC, CKK_DES3, CKK_DES2, 8),
	MAC_GENERAL(CKM_DES3_CMAC_GENERAL, CKK_DES3, CKK_DES2, 8),
	DERIVES(CKM_DES3_ECB_ENCRYPT_DATA, CKK_DES3, CKK_DES2),
	DERIVES(CKM_DES3_CBC_ENCRYPT_DATA, CKK_DES3, CKK_DES2),
	/* generic secrets and HMAC (2.7, 2.20 to 2.25) */
	GENERATES(CKM_GENERIC_SECRET_KEY_GEN, CKK_GENERIC_SECRET),
	HMAC(CKM_MD5_HMAC, CKK_MD5_HMAC, CKM_MD5, 16),
	HMAC(CKM_SHA_1_HMAC, CKK_SHA_1_HMAC, CKM_SHA_1, 20),
	HMAC(CKM_SHA224_HMAC, CKK_SHA224_HMAC, CKM_SHA224, 28),
	HMAC(CKM_SHA256_HMAC, CKK_SHA256_HMAC, CKM_SHA256, 32),
	HMAC(CKM_SHA384_HMAC, CKK_SHA384_HMAC, CKM_SHA384, 48),
	HMAC(CKM_SHA512_HMAC, CKK_SHA512_HMAC, CKM_SHA512, 64),
	HMAC(CKM_SHA512_224_HMAC, CKK_SHA512_224_HMAC, CKM_SHA512_224, 28),
	HMAC(CKM_SHA512_256_HMAC, CKK_SHA512_256_HMAC, CKM_SHA512_256, 32),
	HMAC(CKM_SHA3_224_HMAC, CKK_SHA3_224_HMAC, CKM_SHA3_224, 28),
	HMAC(CKM_SHA3_256_HMAC, CKK_SHA3_256_HMAC, CKM_SHA3_256, 32),
	HMAC(CKM_SHA3_384_HMAC, CKK_SHA3_384_HMAC, CKM_SHA3_384, 48),
	HMAC(CKM_SHA3_512_HMAC, CKK_SHA3_512_HMAC, CKM_SHA3_512, 64),
	HMAC_GENERAL(CKM_MD5_HMAC_GENERAL, CKK_MD5_HMAC, CKM_MD5, 16),
	HMAC_GENERAL(CKM_SHA_1_HMAC_GENERAL, CKK_SHA_1_HMAC, CKM_SHA_1, 20),
	HMAC_GENERAL(CKM_SHA224_HMAC_GENERAL, CKK_SHA224_HMAC, CKM_SHA224, 28),
	HMAC_GENERAL(CKM_SHA256_HMAC_GENERAL, CKK_SHA256_HMAC, CKM_SHA256, 32),
	HMAC_GENERAL(CKM_SHA384_HMAC_GENERAL, CKK_SHA384_HMAC, CKM_SHA384, 48),
	HMAC_GENERAL(CKM_SHA512_HMAC_GENERAL, CKK_SHA512_HMAC, CKM_SHA512, 64),
	HMAC_GENERAL(CKM_SHA512_224_HMAC_GENERAL, CKK_SHA512_224_HMAC, CKM_SHA512_224, 28),
	HMAC_GENERAL(CKM_SHA512_256_HMAC_GENERAL, CKK_SHA512_256_HMAC, CKM_SHA512_256, 32),
	HMAC_GENERAL(CKM_SHA3_224_HMAC_GENERAL, CKK_SHA3_224_HMAC, CKM_SHA3_224, 28),
	HMAC_GENERAL(CKM_SHA3_256_HMAC_GENERAL, CKK_SHA3_256_HMAC, CKM_SHA3_256, 32),
	HMAC_GENERAL(CKM_SHA3_384_HMAC_GENERAL, CKK_SHA3_384_HMAC, CKM_SHA3_384, 48),
	HMAC_GENERAL(CKM_SHA3_512_HMAC_GENERAL, CKK_SHA3_512_HMAC, CKM_SHA3_512, 64),
	GENERATES(CKM_SHA_1_KEY_GEN, CKK_SHA_1_HMAC),
	GENERATES(CKM_SHA224_KEY_GEN, CKK_SHA224_HMAC),
	GENERATES(CKM_SHA256_KEY_GEN, CKK_SHA256_HMAC),
	GENERATES(CKM_SHA384_KEY_GEN, CKK_SHA384_HMAC),
	GENERATES(CKM_SHA512_KEY_GEN, CKK_SHA512_HMAC),
	GENERATES(CKM_SHA512_224_KEY_GEN, CKK_SHA512_224_HMAC),
	GENERATES(CKM_SHA512_256_KEY_GEN, CKK_SHA512_256_HMAC),
	GENERATES(CKM_SHA3_224_KEY_GEN, CKK_SHA3_224_HMAC),
	GENERATES(CKM_SHA3_256_KEY_GEN, CKK_SHA3_256_HMAC),
	GENERATES(CKM_SHA3_384_KEY_GEN, CKK_SHA3_384_HMAC),
	GENERATES(CKM_SHA3_512_KEY_GEN, CKK_SHA3_512_HMAC),
	/* derivation from any secret (2.26, 2.28; 3.0, 2.42, 2.62) */
	DERIVES_OF_ANY(CKM_CONCATENATE_BASE_AND_KEY),
	DERIVES_OF_ANY(CKM_CONCATENATE_BASE_AND_DATA),
	DERIVES_OF_ANY(CKM_CONCATENATE_DATA_AND_BASE),
	DERIVES_OF_ANY(CKM_XOR_BASE_AND_DATA),
	DERIVES_OF_ANY(CKM_EXTRACT_KEY_FROM_KEY),
	GENERATES(CKM_HKDF_KEY_GEN, CKK_HKDF),
	DERIVES_OF_ANY(CKM_HKDF_DERIVE),
	DERIVES_OF_ANY(CKM_HKDF_DATA),
	DERIVES_OF_ANY(CKM_SP800_108_COUNTER_KDF),
	DERIVES_OF_ANY(CKM_SP800_108_FEEDBACK_KDF),
	DERIVES_OF_ANY(CKM_SP800_108_DOUBLE_PIPELINE_KDF),
	DERIVES_OF_ANY(CKM_MD5_KEY_DERIVATION),
	DERIVES_OF_ANY(CKM_SHA1_KEY_DERIVATION),
	DERIVES_OF_ANY(CKM_SHA224_KEY_DERIVATION),
	DERIVES_OF_ANY(CKM_SHA256_KEY_DERIVATION),
	DERIVES_OF_ANY(CKM_SHA384_KEY_DERIVATION),
	DERIVES_OF_ANY(CKM_SHA512_KEY_DERIVATION),
	DERIVES_OF_ANY(CKM_SHA512_224_KEY_DERIVATION),
	DERIVES_OF_ANY(CKM_SHA512_256_KEY_DERIVATION),
	DERIVES_OF_ANY(CKM_SHA3_224_KEY_DERIVATION),
	DERIVES_OF_ANY(CKM_SHA3_256_KEY_DERIVATION),
	DERIVES_OF_ANY(CKM_SHA3_384_KEY_DERIVATION),
	DERIVES_OF_ANY(CKM_SHA3_512_KEY_DERIVATION),
	/* post-quantum (PKCS#11 3.2) */
	GENERATES_PAIR(CKM_ML_KEM_KEY_PAIR_GEN, CKK_ML_KEM),
	{ NAMED(CKM_ML_KEM), KEY(CKK_ML_KEM), .uses = CKF_ENCAPSULATE | CKF_DECAPSULATE, .result = RESULT_PARAMETER_SET },
	GENERATES_PAIR(CKM_ML_DSA_KEY_PAIR_GEN, CKK_ML_DSA),
	SIGNS_MESSAGE(CKM_ML_DSA, CKK_ML_DSA, 0),
	{ NAMED(CKM_HASH_ML_DSA), KEY(CKK_ML_DSA), .uses = SIGNING, .result = RESULT_PARAMETER_SET },
	SIGNS_MESSAGE(CKM_HASH_ML_DSA_SHA224, CKK_ML_DSA, CKM_SHA224),
	SIGNS_MESSAGE(CKM_HASH_ML_DSA_SHA256, CKK_ML_DSA, CKM_SHA256),
	SIGNS_MESSAGE(CKM_HASH_ML_DSA_SHA384, CKK_ML_DSA, CKM_SHA384),
	SIGNS_MESSAGE(CKM_HASH_ML_DSA_SHA512, CKK_ML_DSA, CKM_SHA512),
	SIGNS_MESSAGE(CKM_HASH_ML_DSA_SHA3_224, CKK_ML_DSA, CKM_SHA3_224),
	SIGNS_MESSAGE(CKM_HASH_ML_DSA_SHA3_256, CKK_ML_DSA, CKM_SHA3_256),
	SIGNS_MESSAGE(CKM_HASH_ML_DSA_SHA3_384, CKK_ML_DSA, CKM_SHA3_384),
	SIGNS_MESSAGE(CKM_HASH_ML_DSA_SHA3_512, CKK_ML_DSA, CKM_SHA3_512),
	SIGNS_MESSAGE(CKM_HASH_ML_DSA_SHAKE128, CKK_ML_DSA, CKM_SHAKE_128_KEY_DERIVATION),
	SIGNS_MESSAGE(CKM_HASH_ML_DSA_SHAKE256, CKK_ML_DSA, CKM_SHAKE_256_KEY_DERIVATION),
	GENERATES_PAIR(CKM_SLH_DSA_KEY_PAIR_GEN, CKK_SLH_DSA),
	SIGNS_MESSAGE(CKM_SLH_DSA, CKK_SLH_DSA, 0),
	{ NAMED(CKM_HASH_SLH_DSA), KEY(CKK_SLH_DSA), .uses = SIGNING, .result = RESULT_PARAMETER_SET },
	SIGNS_MESSAGE(CKM_HASH_SLH_DSA_SHA224, CKK_SLH_DSA, CKM_SHA224),
	SIGNS_MESSAGE(CKM_HASH_SLH_DSA_SHA256, CKK_SLH_DSA, CKM_SHA256),
	SIGNS_MESSAGE(CKM_HASH_SLH_DSA_SHA384, CKK_SLH_DSA, CKM_SHA384),
	SIGNS_MESSAGE(CKM_HASH_SLH_DSA_SHA512, CKK_SLH_DSA, CKM_SHA512),
	SIGNS_MESSAGE(CKM_HASH_SLH_DSA_SHA3_224, CKK_SLH_DSA, CKM_SHA3_224),
	SIGNS_MESSAGE(CKM_HASH_SLH_DSA_SHA3_256, CKK_SLH_DSA, CKM_SHA3_256),
	SIGNS_MESSAGE(CKM_HASH_SLH_DSA_SHA3_384, CKK_SLH_DSA, CKM_SHA3_384),
	SIGNS_MESSAGE(CKM_HASH_SLH_DSA_SHA3_512, CKK_SLH_DSA, CKM_SHA3_512),
	SIGNS_MESSAGE(CKM_HASH_SLH_DSA_SHAKE128, CKK_SLH_DSA, CKM_SHAKE_128_KEY_DERIVATION),
	SIGNS_MESSAGE(CKM_HASH_SLH_DSA_SHAKE256, CKK_SLH_DSA, CKM_SHAKE_256_KEY_DERIVATION),
	/* digests */
	DIGEST(CKM_MD5, 16),
	DIGEST(CKM_SHA_1, 20),
	DIGEST(CKM_SHA224, 28),
	DIGEST(CKM_SHA256, 32),
	DIGEST(CKM_SHA384, 48),
	DIGEST(CKM_SHA512, 64),
	DIGEST(CKM_SHA512_224, 28),
	DIGEST(CKM_SHA512_256, 32),
	DIGEST(CKM_SHA3_224, 28),
	DIGEST(CKM_SHA3_256, 32),
	DIGEST(CKM_SHA3_384, 48),
	DIGEST(CKM_SHA3_512, 64),
};

const struct mechanism_facts *mechanism_facts_all(size_t *count)
{
	*count = COUNT(mechanisms);
	return mechanisms;
}

const char *mechanism_name(CK_MECHANISM_TYPE type)
{
	const struct mechanism_facts *facts = mechanism_facts(type);
	return facts ? facts->name : NULL;
}

bool facts_take_key_type(const struct mechanism_facts *facts, CK_KEY_TYPE key_type)
{
	if (!facts || facts->key_type == KEY_TYPE_NONE || facts->key_type == key_type)
		return true;
	return key_type != KEY_TYPE_NONE && (facts->key_type_also[0] == key_type || facts->key_type_also[1] == key_type);
}

bool mechanism_takes_key_type(CK_MECHANISM_TYPE type, CK_KEY_TYPE key_type)
{
	return facts_take_key_type(mechanism_facts(type), key_type);
}

/* How long results are, so that a request for a length needs no token. */

/* Named curves, and the bytes of their order. */
static const struct curve {
	size_t order_size;
	size_t params_size;
	uint8_t params[14];
} curves[] = {
	{ 24, 10, { 0x06, 0x08, 0x2a, 0x86, 0x48, 0xce, 0x3d, 0x03, 0x01, 0x01 } },        /* P-192 */
	{ 28, 7, { 0x06, 0x05, 0x2b, 0x81, 0x04, 0x00, 0x21 } },                           /* P-224 */
	{ 32, 10, { 0x06, 0x08, 0x2a, 0x86, 0x48, 0xce, 0x3d, 0x03, 0x01, 0x07 } },        /* P-256 */
	{ 48, 7, { 0x06, 0x05, 0x2b, 0x81, 0x04, 0x00, 0x22 } },                           /* P-384 */
	{ 66, 7, { 0x06, 0x05, 0x2b, 0x81, 0x04, 0x00, 0x23 } },                           /* P-521 */
	{ 32, 7, { 0x06, 0x05, 0x2b, 0x81, 0x04, 0x00, 0x0a } },                           /* secp256k1 */
	{ 28, 11, { 0x06, 0x09, 0x2b, 0x24, 0x03, 0x03, 0x02, 0x08, 0x01, 0x01, 0x05 } },  /* brainpoolP224r1 */
	{ 32, 11, { 0x06, 0x09, 0x2b, 0x24, 0x03, 0x03, 0x02, 0x08, 0x01, 0x01, 0x07 } },  /* brainpoolP256r1 */
	{ 40, 11, { 0x06, 0x09, 0x2b, 0x24, 0x03, 0x03, 0x02, 0x08, 0x01, 0x01, 0x09 } },  /* brainpoolP320r1 */
	{ 48, 11, { 0x06, 0x09, 0x2b, 0x24, 0x03, 0x03, 0x02, 0x08, 0x01, 0x01, 0x0b } },  /* brainpoolP384r1 */
	{ 64, 11, { 0x06, 0x09, 0x2b, 0x24, 0x03, 0x03, 0x02, 0x08, 0x01, 0x01, 0x0d } },  /* brainpoolP512r1 */
	{ 32, 5, { 0x06, 0x03, 0x2b, 0x65, 0x70 } },                                       /* Ed25519 */
	{ 57, 5, { 0x06, 0x03, 0x2b, 0x65, 0x71 } },                                       /* Ed448: RFC 8032, 114 bytes in all */
	{ 32, 14, { 0x13, 0x0c, 'e', 'd', 'w', 'a', 'r', 'd', 's', '2', '5', '5', '1', '9' } },
	{ 57, 12, { 0x13, 0x0a, 'e', 'd', 'w', 'a', 'r', 'd', 's', '4', '4', '8' } },
};

size_t curve_order_size(const void *ec_params, size_t size)
{
	for (size_t i = 0; i < sizeof curves / sizeof *curves; i++)
		if (size == curves[i].params_size && !memcmp(ec_params, curves[i].params, size))
			return curves[i].order_size;
	return 0;
}

size_t key_order_size(const struct attribute_list *key)
{
	const Craton__Attribute *params = attribute_list_get(key, CKA_EC_PARAMS);
	if (!params || !params->value.len)
		return 0;
	struct bytes given = { params->value.data, params->value.len }, named = curve_named(given);
	size_t size = named.size ? curve_order_size(named.data, named.size) : curve_order_size(given.data, given.size);
	return size ? size : curve_explicit_order_size(given);
}

size_t key_modulus_size(const struct attribute_list *key)
{
	const Craton__Attribute *modulus = attribute_list_get(key, CKA_MODULUS);
	if (!modulus)
		return (size_t)((attribute_list_ulong(key, CKA_MODULUS_BITS, 0) + 7) / 8);
	size_t zeros = 0;
	while (zeros < modulus->value.len && modulus->value.data[zeros] == 0)
		zeros++;
	return modulus->value.len - zeros;
}

static size_t or_unknown(size_t size)
{
	return size ? size : SIZE_MAX;
}

/* The parameter's own length, where there is one and it makes sense. */
static size_t general_size(const struct mechanism_facts *facts, const Craton__Mechanism *mechanism)
{
	if (mechanism->parameter_case != CRATON__MECHANISM__PARAMETER_NUMBER || mechanism->number > facts->result_size)
		return SIZE_MAX;
	return (size_t)mechanism->number;
}

/* Bytes of the tag; SIZE_MAX if the parameter does not make sense. */
static size_t tag_size_of(const Craton__Mechanism *mechanism)
{
	switch (mechanism->parameter_case) {
	case CRATON__MECHANISM__PARAMETER_GCM:
		return mechanism->gcm->tag_bits <= 128 ? (size_t)((mechanism->gcm->tag_bits + 7) / 8) : SIZE_MAX;
	case CRATON__MECHANISM__PARAMETER_CCM:
		return mechanism->ccm->mac_size <= 16 ? (size_t)mechanism->ccm->mac_size : SIZE_MAX;
	case CRATON__MECHANISM__PARAMETER_CHACHA_POLY:
		return 16; /* RFC 8439, 2.5 */
	default:
		return SIZE_MAX;
	}
}

static size_t tagged_size(const Craton__Mechanism *mechanism, bool opens, size_t input_size)
{
	size_t tag_size = tag_size_of(mechanism);
	if (tag_size == SIZE_MAX)
		return SIZE_MAX;
	if (opens)
		return input_size < tag_size ? 0 : input_size - tag_size;
	return input_size + tag_size;
}

/* RSA without padding gives back what went in, zeros and all. */
static size_t modulus_size(const Craton__Mechanism *mechanism, bool opens, const struct attribute_list *key, bool *exact)
{
	*exact = !opens || mechanism->type == CKM_RSA_X_509;
	return or_unknown(key_modulus_size(key));
}

static size_t measure_set_result(const struct mechanism_facts *facts, CK_FLAGS use, const struct attribute_list *key)
{
	const struct parameter_set *set = parameter_set_find(facts->key_type, attribute_list_ulong(key, CKA_PARAMETER_SET, 0));
	if (!set)
		return SIZE_MAX;
	return use == CKF_DECAPSULATE ? ML_KEM_SECRET_SIZE : or_unknown(use == CKF_ENCAPSULATE ? set->ciphertext_size : set->signature_size);
}

size_t mechanism_result_size(const Craton__Mechanism *mechanism, CK_FLAGS use,
                             const struct attribute_list *key, size_t input_size, bool *exact)
{
	const struct mechanism_facts *facts = mechanism_facts(mechanism->type);
	bool opens = use == CKF_DECRYPT || use == CKF_UNWRAP || use == CKF_VERIFY_RECOVER;
	*exact = true;
	if (!facts || input_size > SIZE_MAX / 2)
		return SIZE_MAX;
	switch (facts->result) {
	case RESULT_FIXED:
		return facts->result_size;
	case RESULT_GENERAL:
		return general_size(facts, mechanism);
	case RESULT_MODULUS:
		return modulus_size(mechanism, opens, key, exact);
	case RESULT_ORDER_TWICE:
		return or_unknown(2 * key_order_size(key));
	case RESULT_INPUT:
		return input_size;
	case RESULT_PADDED:
		*exact = !opens;
		return opens ? input_size : (input_size / facts->block_size + 1) * facts->block_size;
	case RESULT_TAGGED:
		return tagged_size(mechanism, opens, input_size);
	case RESULT_WRAPPED:
		*exact = !opens;
		return opens ? input_size : (input_size + 7) / 8 * 8 + 8;
	case RESULT_PADDED_WRAPPED:
		*exact = !opens;
		return opens ? input_size : (input_size / 8 + 1) * 8 + 8;
	case RESULT_PARAMETER_SET:
		return measure_set_result(facts, use, key);
	case RESULT_UNKNOWN:
		break;
	}
	return SIZE_MAX;
}
