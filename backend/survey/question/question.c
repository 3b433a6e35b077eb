/* The ids and names of questions, which are the survey's test calls (question.h). This file also
 * lists the hashes, KDFs and keys with which they are made. */
#include "backend/survey/question/question_private.h"
#include "common/base/array.h"
#include "common/cryptoki/key/parameter_set.h"
#include <stdio.h>

/* ---- ids: u32 mechanism ‖ u8 key type ‖ u8 curve ‖ 4 bits use ‖ 5 bits variant ‖ 7 bits case */

static const struct use {
	CK_FLAGS flag;
	const char *name;
} uses[] = {
	{ 0, NULL },
	{ CKF_SIGN, "sign" },
	{ CKF_VERIFY, "verify" },
	{ CKF_SIGN_RECOVER, "sign-recover" },
	{ CKF_VERIFY_RECOVER, "verify-recover" },
	{ CKF_ENCRYPT, "encrypt" },
	{ CKF_DECRYPT, "decrypt" },
	{ CKF_WRAP, "wrap" },
	{ CKF_UNWRAP, "unwrap" },
	{ CKF_DERIVE, "derive" },
	{ CKF_ENCAPSULATE, "encapsulate" },
	{ CKF_DECAPSULATE, "decapsulate" },
};

static uint64_t find_use(CK_FLAGS flag)
{
	for (uint64_t i = 1; i < COUNT(uses); i++)
		if (uses[i].flag == flag)
			return i;
	return 0;
}

uint64_t question_id(const struct question *question)
{
	return (uint64_t)question->mechanism << 32 | (uint64_t)question->key_type << 24 |
	       (uint64_t)question->curve << 16 | find_use(question->use) << 12 |
	       (uint64_t)question->variant << 7 | question->kind;
}

struct question question_from_id(uint64_t id)
{
	size_t use = id >> 12 & 0x0f;
	return (struct question){
		.mechanism = (uint32_t)(id >> 32),
		.key_type = (uint8_t)(id >> 24),
		.curve = (uint8_t)(id >> 16),
		.use = use < COUNT(uses) ? uses[use].flag : 0,
		.variant = id >> 7 & 0x1f,
		.kind = (enum question_case)(id & 0x7f),
	};
}

uint64_t question_with_mechanism(uint64_t id, CK_MECHANISM_TYPE mechanism)
{
	return (uint64_t)mechanism << 32 | (uint32_t)id;
}

/* ---- variants */

#define HASHES(ROW) \
	ROW(1, "SHA1", SHA_1, SHA1), ROW(2, "SHA224", SHA224, SHA224), \
		ROW(3, "SHA256", SHA256, SHA256), ROW(4, "SHA384", SHA384, SHA384), \
		ROW(5, "SHA512", SHA512, SHA512), ROW(6, "SHA3-224", SHA3_224, SHA3_224), \
		ROW(7, "SHA3-256", SHA3_256, SHA3_256), ROW(8, "SHA3-384", SHA3_384, SHA3_384), \
		ROW(9, "SHA3-512", SHA3_512, SHA3_512)
#define AS_HASH(number, name, hash, short_name) { number, name, CKM_##hash, CKM_##hash }
#define AS_HMAC(number, name, hash, short_name) \
	{ number, "HMAC-" name, CKM_##hash##_HMAC, CKM_##hash }
#define AS_X963(number, name, hash, short_name) \
	{ 1 + (number), "KDF-" name, CKD_##short_name##_KDF, CKM_##hash }
#define AS_SP800(number, name, hash, short_name) \
	{ 10 + (number), "KDF-SP800-" name, CKD_##short_name##_KDF_SP800, CKM_##hash }

static const struct question_variant no_variants[] = { { 0, NULL, 0, 0 } };
static const struct question_variant hashes[] = { HASHES(AS_HASH) };
static const struct question_variant functions[] = { HASHES(AS_HMAC),
	                                             { 10, "CMAC-AES", CKM_AES_CMAC, 0 } };
static const struct question_variant kdfs[] = { { 1, NULL, CKD_NULL, 0 },
	                                        HASHES(AS_X963),
	                                        HASHES(AS_SP800) };

#define PREHASH(number, name, hash) { number, name, CKM_##hash, CKM_##hash }
/* The hashes for pre-hash ML-DSA and SLH-DSA. The first entry is the one with which most tests are
 * made. That is SHA-512, because it is strong enough for every parameter set. */
static const struct question_variant prehashes[] = {
	PREHASH(5, "SHA512", SHA512),
	PREHASH(2, "SHA224", SHA224),
	PREHASH(3, "SHA256", SHA256),
	PREHASH(4, "SHA384", SHA384),
	PREHASH(6, "SHA3-224", SHA3_224),
	PREHASH(7, "SHA3-256", SHA3_256),
	PREHASH(8, "SHA3-384", SHA3_384),
	PREHASH(9, "SHA3-512", SHA3_512),
	PREHASH(10, "SHAKE128", SHAKE_128_KEY_DERIVATION),
	PREHASH(11, "SHAKE256", SHAKE_256_KEY_DERIVATION),
	PREHASH(12, "SHA512-224", SHA512_224),
	PREHASH(13, "SHA512-256", SHA512_256),
};

const struct question_variant *question_variants(struct mechanism_row row, size_t *count)
{
	enum form_kind form = question_form(row);
	bool names_hash = form == FORM_OAEP || form == FORM_RSA_AES || form == FORM_HKDF ||
	                  (form == FORM_PSS && !(row.facts && row.facts->hash));
	if (names_hash) {
		*count = COUNT(hashes);
		return hashes;
	}

	if (form == FORM_HASH_SIGN_CONTEXT) {
		*count = COUNT(prehashes);
		return prehashes;
	}

	if (form == FORM_ECDH || form == FORM_ECDH_AES) {
		*count = COUNT(kdfs);
		return kdfs;
	}

	bool names_function = form == FORM_KDF || form == FORM_KDF_FEEDBACK;
	*count = names_function ? COUNT(functions) : 1;
	return names_function ? functions : no_variants;
}

uint8_t question_usual_variant(struct mechanism_row row)
{
	size_t count;
	const struct question_variant *variants = question_variants(row, &count);
	enum form_kind form = question_form(row);
	bool takes_first = form == FORM_OAEP || form == FORM_RSA_AES || form == FORM_ECDH ||
	                   form == FORM_HASH_SIGN_CONTEXT;

	for (size_t i = 0; i < count && !takes_first; i++)
		if (variants[i].hash == CKM_SHA256)
			return variants[i].number;
	return variants[0].number;
}

const struct question_variant *question_find_variant(struct mechanism_row row, uint8_t number)
{
	size_t count;
	const struct question_variant *variants = question_variants(row, &count);
	for (size_t i = 0; i < count; i++)
		if (variants[i].number == number)
			return &variants[i];
	return NULL;
}

/* ---- keys */

CK_KEY_TYPE question_key_type(struct mechanism_row row, CK_KEY_TYPE type)
{
	bool takes_any_secret = row.facts && (row.facts->key_type == KEY_TYPE_NONE ||
	                                      row.facts->key_type == CKK_GENERIC_SECRET);
	return takes_any_secret ? CKK_GENERIC_SECRET : type;
}

uint8_t question_curve_of(const struct key_example *key)
{
	return key->curve.size ? ((const uint8_t *)key->curve.data)[key->curve.size - 1]
	                       : (uint8_t)key->parameter_set;
}

/* Returns the parameter set that is tested in place of that of `key`, or 0 if `key` has none. For
 * SLH-DSA, one set stands for all sets of the same hash family. The sets with odd numbers use
 * SHA-2, and those with even numbers SHAKE. Any other set stands for itself. */
uint8_t question_find_set(const struct attribute_list *key)
{
	const struct parameter_set *set = parameter_set_of(key);
	if (set && set->key_type == CKK_SLH_DSA)
		return set->value % 2 ? CKP_SLH_DSA_SHA2_128F : CKP_SLH_DSA_SHAKE_128F;
	return set ? (uint8_t)set->value : 0;
}

const struct key_example *question_find_key(CK_KEY_TYPE type, uint8_t curve)
{
	const struct key_type *row = key_type_find(type);
	for (size_t i = KEY_EXAMPLES_MAX; row && i-- > 0;)
		if (row->examples[i].name && question_curve_of(&row->examples[i]) == curve)
			return &row->examples[i];
	return NULL;
}

/* ---- names */

static const char *const case_names[CASE_COUNT] = {
	[CASE_PLAIN] = "plain",
	[CASE_EMPTY] = "empty",
	[CASE_PARTIAL_BLOCK] = "partial-block",
	[CASE_SHORT_INPUT] = "short-input",
	[CASE_LONG_INPUT] = "long-input",
	[CASE_KEY_16] = "16-byte-key",
	[CASE_KEY_24] = "24-byte-key",
	[CASE_TINY_KEY] = "tiny-key",
	[CASE_SHORT_KEY] = "short-key",
	[CASE_LONG_KEY] = "long-key",
	[CASE_LABEL] = "label",
	[CASE_OTHER_MGF] = "other-mgf",
	[CASE_NO_SALT] = "no-salt",
	[CASE_SHORT_SALT] = "short-salt",
	[CASE_LONG_SALT] = "long-salt",
	[CASE_SHORT_IV] = "short-iv",
	[CASE_LONG_IV] = "long-iv",
	[CASE_HUGE_IV] = "huge-iv",
	[CASE_GIVEN_IV] = "given-iv",
	[CASE_IV_BITS] = "iv-bits",
	[CASE_ZERO_IV] = "zero-iv",
	[CASE_SHORT_TAG] = "short-tag",
	[CASE_TINY_TAG] = "tiny-tag",
	[CASE_ODD_TAG] = "odd-tag",
	[CASE_AAD] = "aad",
	[CASE_NARROW_COUNTER] = "narrow-counter",
	[CASE_ZERO_COUNTER] = "zero-counter",
	[CASE_COUNTER_OVERFLOW] = "counter-overflow",
	[CASE_PARAMETER] = "parameter",
	[CASE_CONTEXT] = "context",
	[CASE_PREHASH] = "prehash",
	[CASE_DETERMINISTIC] = "deterministic",
	[CASE_HEDGED] = "hedged",
	[CASE_SHARED_DATA] = "shared-data",
	[CASE_DER_POINT] = "der-point",
	[CASE_SALT] = "salt",
	[CASE_SALT_KEY] = "salt-key",
	[CASE_EXTRACT_ONLY] = "extract-only",
	[CASE_EXPAND_ONLY] = "expand-only",
	[CASE_LENGTH_FIELD] = "length-field",
	[CASE_LITTLE_ENDIAN] = "little-endian",
	[CASE_BIT_OFFSET] = "bit-offset",
	[CASE_TRUNCATED] = "truncated",
	[CASE_TRUNCATED_AES] = "truncated-aes",
	[CASE_LONG_OUTPUT] = "long-output",
	[CASE_NO_LENGTH] = "no-length",
	[CASE_NO_LENGTH_AES] = "no-length-aes",
	[CASE_DES_KEY] = "des-key",
	[CASE_LEADING_ZERO] = "leading-zero",
	[CASE_HALF_BLOCK_SECRET] = "half-block-secret",
	[CASE_ODD_SECRET] = "odd-secret",
	[CASE_TINY_SECRET] = "tiny-secret",
	[CASE_RSA_KEY] = "rsa-key",
	[CASE_PRIVATE_KEY] = "private-key",
	[CASE_STATED_LENGTH] = "stated-length",
	[CASE_STATED_ODD_LENGTH] = "stated-odd-length",
	[CASE_WRONG_LENGTH] = "wrong-length",
	[CASE_WRONG_SIGNATURE] = "wrong-signature",
	[CASE_DAMAGED_SIGNATURE] = "damaged-signature",
	[CASE_SIGNATURE_OUT_OF_RANGE] = "signature-out-of-range",
	[CASE_WRONG_SIGNATURE_LENGTH] = "wrong-signature-length",
	[CASE_WRONG_TAG] = "wrong-tag",
	[CASE_WRONG_PADDING] = "wrong-padding",
	[CASE_DAMAGED_KEY] = "damaged-key",
};

bool question_is_known(uint64_t id)
{
	struct question question = question_from_id(id);
	struct mechanism_row row = mechanism_find(question.mechanism);
	return (row.form || question.mechanism >= CKM_VENDOR_DEFINED) && question.use &&
	       question.kind < CASE_COUNT && case_names[question.kind] &&
	       question_find_variant(row, question.variant) &&
	       question_find_key(question.key_type, question.curve);
}

static void append_part(struct question_name *name, size_t *size, const char *part)
{
	if (*size)
		name->text[(*size)++] = '/';
	for (; *part && *size < sizeof name->text - 8; part++)
		name->text[(*size)++] = *part == ' ' ? '-' : *part;
}

/* Appends the key's name to the name of a test call, unless the mechanism implies the key. X25519
 * and X448 exist under two key types. To tell them apart, "edwards" is added for a CKK_EC_EDWARDS
 * key, unless that is the mechanism's own key type. */
static void append_key(struct question_name *name, size_t *size, struct mechanism_row row,
                       const struct question *question)
{
	CK_KEY_TYPE usual = row.facts ? question_key_type(row, row.facts->key_type) : KEY_TYPE_NONE;
	if (question->curve || question->key_type != usual)
		append_part(name, size,
		            question_find_key(question->key_type, question->curve)->name);
	if (question->key_type == CKK_EC_EDWARDS && usual != CKK_EC_EDWARDS)
		append_part(name, size, "edwards");
}

struct question_name question_name(uint64_t id)
{
	struct question_name name = { "" };
	struct question question = question_from_id(id);
	struct mechanism_row row = mechanism_find(question.mechanism);
	char number[16];
	size_t size = 0;
	if (!question_is_known(id))
		return name;

	snprintf(number, sizeof number, "0x%x", question.mechanism);
	append_part(&name, &size, row.facts ? row.facts->name : number);
	append_part(&name, &size, uses[find_use(question.use)].name);
	append_key(&name, &size, row, &question);

	const char *variant = question_find_variant(row, question.variant)->name;
	if (variant)
		append_part(&name, &size, variant);
	if (question.kind != CASE_PLAIN)
		append_part(&name, &size, case_names[question.kind]);
	return name;
}

/* ---- wrong inputs */

CK_RV question_standard_rv(uint64_t id)
{
	struct question question = question_from_id(id);
	switch (question.kind) {
	case CASE_WRONG_LENGTH:
		if (question.use == CKF_UNWRAP)
			return CKR_WRAPPED_KEY_LEN_RANGE;
		return question.use == CKF_DECRYPT ? CKR_ENCRYPTED_DATA_LEN_RANGE
		                                   : CKR_DATA_LEN_RANGE;
	case CASE_WRONG_SIGNATURE:
	case CASE_DAMAGED_SIGNATURE:
	case CASE_SIGNATURE_OUT_OF_RANGE:
		return CKR_SIGNATURE_INVALID;
	case CASE_WRONG_SIGNATURE_LENGTH:
		return CKR_SIGNATURE_LEN_RANGE;
	case CASE_WRONG_TAG:
	case CASE_WRONG_PADDING:
		return CKR_ENCRYPTED_DATA_INVALID;
	case CASE_DAMAGED_KEY:
		return CKR_WRAPPED_KEY_INVALID;
	default:
		return CKR_OK;
	}
}
