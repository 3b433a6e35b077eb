#include "common/cryptoki/key/key_types.h"
#include "common/base/array.h"
#include <openssl/core_names.h>

#define SIGNATURES (CKF_SIGN | CKF_VERIFY)
#define ENCRYPTION (CKF_ENCRYPT | CKF_DECRYPT)
#define WRAPPING (CKF_WRAP | CKF_UNWRAP)
#define ENCAPSULATION (CKF_ENCAPSULATE | CKF_DECAPSULATE)
#define RECOVERY (CKF_SIGN_RECOVER | CKF_VERIFY_RECOVER)
/* block ciphers also compute MACs, and derive by encrypting */
#define CIPHER_USES (ENCRYPTION | WRAPPING | SIGNATURES | CKF_DERIVE)

/* ---- parts */

#define SHARED .in_public = PART_REQUIRED, .in_private = PART_OPTIONAL
#define OF_GROUP SHARED, .in_parameters = PART_REQUIRED

static const struct key_part rsa_parts[KEY_PARTS_MAX] = {
	{ .type = CKA_MODULUS,
	  .number = OSSL_PKEY_PARAM_RSA_N,
	  .in_public = PART_REQUIRED,
	  .in_private = PART_REQUIRED },
	{ .type = CKA_PUBLIC_EXPONENT, .number = OSSL_PKEY_PARAM_RSA_E, SHARED },
};
static const struct key_part curve_parts[KEY_PARTS_MAX] = {
	{ .type = CKA_EC_PARAMS, SHARED },
	{ .type = CKA_EC_POINT, .in_public = PART_REQUIRED },
};
static const struct key_part subgroup_parts[KEY_PARTS_MAX] = {
	{ .type = CKA_PRIME, .number = OSSL_PKEY_PARAM_FFC_P, OF_GROUP },
	{ .type = CKA_SUBPRIME, .number = OSSL_PKEY_PARAM_FFC_Q, OF_GROUP },
	{ .type = CKA_BASE, .number = OSSL_PKEY_PARAM_FFC_G, OF_GROUP },
	{ .type = CKA_VALUE, .number = OSSL_PKEY_PARAM_PUB_KEY, .in_public = PART_REQUIRED },
};
static const struct key_part dh_parts[KEY_PARTS_MAX] = {
	{ .type = CKA_PRIME, .number = OSSL_PKEY_PARAM_FFC_P, OF_GROUP },
	{ .type = CKA_BASE, .number = OSSL_PKEY_PARAM_FFC_G, OF_GROUP },
	{ .type = CKA_VALUE, .number = OSSL_PKEY_PARAM_PUB_KEY, .in_public = PART_REQUIRED },
	{ .type = CKA_VALUE_BITS, .in_private = PART_OPTIONAL },
};
static const struct key_part set_parts[KEY_PARTS_MAX] = {
	{ .type = CKA_PARAMETER_SET, .in_public = PART_REQUIRED, .in_private = PART_REQUIRED },
	{ .type = CKA_VALUE, .in_public = PART_REQUIRED },
};
static const struct key_part secret_parts[KEY_PARTS_MAX] = {
	{ .type = CKA_VALUE_LEN, .in_secret = PART_OPTIONAL },
	{ .type = CKA_CHECK_VALUE, .in_secret = PART_OPTIONAL },
};
static const struct key_part des_parts[KEY_PARTS_MAX] = {
	{ .type = CKA_CHECK_VALUE, .in_secret = PART_OPTIONAL },
};

/* ---- rows */

#define ON_CURVE(name_, bits, oid) \
	{ .name = (name_), .size = (bits), .curve = { (oid), sizeof(oid) - 1 } }
#define SIZED(name_, size_) { .name = (name_), .size = (size_) }
#define OF_SET(name_, set) { .name = (name_), .parameter_set = (set) }
#define X25519 ON_CURVE("X25519", 256, "\x06\x03\x2b\x65\x6e")
#define X448 ON_CURVE("X448", 448, "\x06\x03\x2b\x65\x6f")

#define PAIR(type_, layout_, parts_) \
	.type = (type_), .layout = KEY_LAYOUT_##layout_, .parts = (parts_)
#define SECRET(type_, layout_) \
	.type = (type_), .layout = KEY_LAYOUT_##layout_##_SECRET, .parts = secret_parts
#define CIPHER(type_, layout_) SECRET(type_, layout_), .uses = CIPHER_USES, .main_uses = ENCRYPTION
#define DES(type_, size_, ecb) \
	.type = (type_), .layout = KEY_LAYOUT_FIXED_SECRET, .parts = des_parts, \
	.uses = CIPHER_USES, .main_uses = ENCRYPTION, .sizes = { (size_) }, .check = (ecb)
#define HMAC(type_) { SECRET(type_, SIZED), .uses = SIGNATURES | CKF_DERIVE }
#define OPAQUE(type_) \
	{ .type = (type_), .layout = KEY_LAYOUT_OPAQUE, .parts = secret_parts, .uses = CIPHER_USES }

static const struct key_type types[] = {
	{ PAIR(CKK_RSA, RSA, rsa_parts), .algorithm = "RSA",
	  .uses = SIGNATURES | ENCRYPTION | WRAPPING | RECOVERY,
	  .generation = CKM_RSA_PKCS_KEY_PAIR_GEN, .main_uses = SIGNATURES,
	  .repeatable = CKM_RSA_PKCS, .examples = { SIZED("RSA", 2048) } },
	{ PAIR(CKK_EC, CURVE, curve_parts), .uses = SIGNATURES | CKF_DERIVE,
	  .generation = CKM_EC_KEY_PAIR_GEN, .main_uses = SIGNATURES,
	  .examples = { ON_CURVE("EC P-256", 256, "\x06\x08\x2a\x86\x48\xce\x3d\x03\x01\x07"),
	                ON_CURVE("EC P-384", 384, "\x06\x05\x2b\x81\x04\x00\x22"),
	                ON_CURVE("EC P-521", 521, "\x06\x05\x2b\x81\x04\x00\x23"),
	                ON_CURVE("EC secp256k1", 256, "\x06\x05\x2b\x81\x04\x00\x0a") } },
	/* The drafts of PKCS#11 3.0, which SoftHSM follows, gave X25519 and X448 this type too. The
	 * names are those of the setting node_generated. */
	{ PAIR(CKK_EC_EDWARDS, CURVE, curve_parts), .uses = SIGNATURES | CKF_DERIVE,
	  .generation = CKM_EC_EDWARDS_KEY_PAIR_GEN, .main_uses = SIGNATURES,
	  .repeatable = CKM_EDDSA,
	  .examples = { ON_CURVE("Ed25519", 256, "\x06\x03\x2b\x65\x70"),
	                ON_CURVE("Ed448", 456, "\x06\x03\x2b\x65\x71"), X25519, X448 } },
	{ PAIR(CKK_EC_MONTGOMERY, CURVE, curve_parts), .uses = CKF_DERIVE,
	  .generation = CKM_EC_MONTGOMERY_KEY_PAIR_GEN, .main_uses = CKF_DERIVE,
	  .examples = { X25519, X448 } },
	{ PAIR(CKK_DSA, DSA, subgroup_parts), .algorithm = "DSA", .uses = SIGNATURES,
	  .generation = CKM_DSA_KEY_PAIR_GEN, .main_uses = SIGNATURES,
	  .examples = { SIZED("DSA", 1024) } },
	{ PAIR(CKK_DH, DH, dh_parts), .algorithm = "DH", .uses = CKF_DERIVE,
	  .generation = CKM_DH_PKCS_KEY_PAIR_GEN, .main_uses = CKF_DERIVE,
	  .examples = { SIZED("DH", 2048) } },
	{ PAIR(CKK_X9_42_DH, X9_42, subgroup_parts), .algorithm = "DHX", .uses = CKF_DERIVE },

	{ CIPHER(CKK_AES, SIZED), .sizes = { 16, 24, 32 }, .check = CKM_AES_ECB,
	  .generation = CKM_AES_KEY_GEN, .repeatable = CKM_AES_ECB,
	  .examples = { SIZED("AES-128", 16), SIZED("AES-192", 24), SIZED("AES-256", 32) } },
	{ DES(CKK_DES, 8, CKM_DES_ECB), .generation = CKM_DES_KEY_GEN,
	  .examples = { SIZED("DES", 0) } },
	{ DES(CKK_DES2, 16, CKM_DES3_ECB), .generation = CKM_DES2_KEY_GEN,
	  .repeatable = CKM_DES3_ECB, .examples = { SIZED("DES2", 0) } },
	{ DES(CKK_DES3, 24, CKM_DES3_ECB), .generation = CKM_DES3_KEY_GEN,
	  .repeatable = CKM_DES3_ECB, .examples = { SIZED("DES3", 0) } },
	{ CIPHER(CKK_CHACHA20, FIXED), .sizes = { 32 }, .generation = CKM_CHACHA20_KEY_GEN,
	  .examples = { SIZED("ChaCha20", 0) } },
	{ CIPHER(CKK_AES_XTS, SIZED), .sizes = { 32, 64 }, .generation = CKM_AES_XTS_KEY_GEN,
	  .examples = { SIZED("AES-256 XTS", 64) } },
	{ CIPHER(CKK_CAMELLIA, SIZED), .sizes = { 16, 24, 32 }, .generation = CKM_CAMELLIA_KEY_GEN,
	  .examples = { SIZED("Camellia-256", 32) } },
	{ CIPHER(CKK_ARIA, SIZED), .sizes = { 16, 24, 32 }, .generation = CKM_ARIA_KEY_GEN,
	  .examples = { SIZED("ARIA-256", 32) } },
	{ CIPHER(CKK_SEED, FIXED), .sizes = { 16 }, .generation = CKM_SEED_KEY_GEN,
	  .examples = { SIZED("SEED", 0) } },
	{ CIPHER(CKK_BLOWFISH, SIZED) },
	{ CIPHER(CKK_TWOFISH, SIZED), .sizes = { 16, 24, 32 } },

	{ SECRET(CKK_HKDF, SIZED), .uses = CKF_DERIVE, .generation = CKM_HKDF_KEY_GEN,
	  .main_uses = CKF_DERIVE, .examples = { SIZED("HKDF", 32) } },
	/* The example is as long as the longest hash, so that every HMAC takes it. */
	{ SECRET(CKK_GENERIC_SECRET, SIZED), .uses = SIGNATURES | CKF_DERIVE,
	  .generation = CKM_GENERIC_SECRET_KEY_GEN, .main_uses = SIGNATURES,
	  .repeatable = CKM_SHA256_HMAC, .examples = { SIZED("generic secret", 64) } },
	{ SECRET(CKK_POLY1305, FIXED), .uses = SIGNATURES | CKF_DERIVE, .sizes = { 32 } },
	HMAC(CKK_MD5_HMAC),
	HMAC(CKK_SHA_1_HMAC),
	HMAC(CKK_SHA224_HMAC),
	HMAC(CKK_SHA256_HMAC),
	HMAC(CKK_SHA384_HMAC),
	HMAC(CKK_SHA512_HMAC),
	HMAC(CKK_SHA512_224_HMAC),
	HMAC(CKK_SHA512_256_HMAC),
	HMAC(CKK_SHA3_224_HMAC),
	HMAC(CKK_SHA3_256_HMAC),
	HMAC(CKK_SHA3_384_HMAC),
	HMAC(CKK_SHA3_512_HMAC),

	{ PAIR(CKK_ML_DSA, PARAMETER_SET, set_parts), .uses = SIGNATURES,
	  .generation = CKM_ML_DSA_KEY_PAIR_GEN, .main_uses = SIGNATURES,
	  .examples = { OF_SET("ML-DSA-44", CKP_ML_DSA_44), OF_SET("ML-DSA-65", CKP_ML_DSA_65),
	                OF_SET("ML-DSA-87", CKP_ML_DSA_87) } },
	{ PAIR(CKK_ML_KEM, PARAMETER_SET, set_parts), .uses = ENCAPSULATION,
	  .generation = CKM_ML_KEM_KEY_PAIR_GEN, .main_uses = ENCAPSULATION,
	  .examples = { OF_SET("ML-KEM-512", CKP_ML_KEM_512), OF_SET("ML-KEM-768", CKP_ML_KEM_768),
	                OF_SET("ML-KEM-1024", CKP_ML_KEM_1024) } },
	/* One fast set for each hash: the others take up to seconds for a signature. */
	{ PAIR(CKK_SLH_DSA, PARAMETER_SET, set_parts), .uses = SIGNATURES,
	  .generation = CKM_SLH_DSA_KEY_PAIR_GEN, .main_uses = SIGNATURES,
	  .examples = { OF_SET("SLH-DSA-SHA2-128f", CKP_SLH_DSA_SHA2_128F),
	                OF_SET("SLH-DSA-SHAKE-128f", CKP_SLH_DSA_SHAKE_128F) } },

	/* The standard's other types whose only secret is CKA_VALUE. They can be imported and
	 * wrapped where a token knows them. */
	OPAQUE(CKK_KEA),
	OPAQUE(CKK_RC2),
	OPAQUE(CKK_RC4),
	OPAQUE(CKK_RC5),
	OPAQUE(CKK_CAST),
	OPAQUE(CKK_CAST3),
	OPAQUE(CKK_CAST128),
	OPAQUE(CKK_IDEA),
	OPAQUE(CKK_SKIPJACK),
	OPAQUE(CKK_BATON),
	OPAQUE(CKK_JUNIPER),
	OPAQUE(CKK_CDMF),
	OPAQUE(CKK_SECURID),
	OPAQUE(CKK_HOTP),
	OPAQUE(CKK_ACTI),
	OPAQUE(CKK_RIPEMD128_HMAC),
	OPAQUE(CKK_RIPEMD160_HMAC),
	OPAQUE(CKK_SHA512_T_HMAC),
	OPAQUE(CKK_GOSTR3410),
	OPAQUE(CKK_GOSTR3411),
	OPAQUE(CKK_GOST28147),
	OPAQUE(CKK_BLAKE2B_160_HMAC),
	OPAQUE(CKK_BLAKE2B_256_HMAC),
	OPAQUE(CKK_BLAKE2B_384_HMAC),
	OPAQUE(CKK_BLAKE2B_512_HMAC),
	OPAQUE(CKK_SALSA20),
	OPAQUE(CKK_X2RATCHET),
	OPAQUE(CKK_HSS),
	OPAQUE(CKK_XMSS),
	OPAQUE(CKK_XMSSMT),
};

static const struct key_type vendor = OPAQUE(CKK_VENDOR_DEFINED);

/* ---- questions */

const struct key_type *key_type_find(CK_KEY_TYPE type)
{
	for (size_t i = 0; i < COUNT(types); i++)
		if (types[i].type == type)
			return &types[i];
	return type >= CKK_VENDOR_DEFINED && type != CK_UNAVAILABLE_INFORMATION ? &vendor : NULL;
}

const struct key_type *key_type_of(const struct attribute_list *object)
{
	const struct key_type *type = key_type_find((CK_KEY_TYPE)attribute_list_ulong(
		object, CKA_KEY_TYPE, CK_UNAVAILABLE_INFORMATION));
	return type ? type : &vendor;
}

const struct key_type *key_types_all(size_t *count)
{
	*count = COUNT(types);
	return types;
}

bool key_type_is_pair(const struct key_type *type)
{
	return type->parts[0].in_public != PART_ABSENT;
}

bool key_type_takes_size(const struct key_type *type, uint64_t size)
{
	bool is_listed = !type->sizes[0];
	for (size_t i = 0; i < KEY_SIZES_MAX; i++)
		is_listed = is_listed || size == type->sizes[i];
	return size && is_listed;
}

enum part_need key_part_need(const struct key_part *part, CK_OBJECT_CLASS class)
{
	switch (class) {
	case CKO_PUBLIC_KEY:
		return part->in_public;
	case CKO_PRIVATE_KEY:
		return part->in_private;
	case CKO_SECRET_KEY:
		return part->in_secret;
	case CKO_DOMAIN_PARAMETERS:
		return part->in_parameters;
	default:
		return PART_ABSENT;
	}
}

static const struct key_part *find_own_part(const struct key_type *type, CK_OBJECT_CLASS class,
                                            CK_ATTRIBUTE_TYPE attribute)
{
	for (size_t i = 0; i < KEY_PARTS_MAX; i++)
		if (type->parts[i].type == attribute &&
		    key_part_need(&type->parts[i], class) != PART_ABSENT)
			return &type->parts[i];
	return NULL;
}

const struct key_part *key_type_find_part(const struct key_type *type, CK_OBJECT_CLASS class,
                                          CK_ATTRIBUTE_TYPE attribute)
{
	const struct key_part *part = find_own_part(type, class, attribute);
	for (size_t i = 0; !part && type->layout == KEY_LAYOUT_OPAQUE &&
	                   attribute != CKA_PARAMETER_SET && i < COUNT(types);
	     i++)
		part = find_own_part(&types[i], class, attribute);
	return part;
}
