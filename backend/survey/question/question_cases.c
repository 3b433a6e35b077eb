/* Decides which cases the survey tests for a mechanism. A case is one variation of a typical call,
 * such as an empty input. The cases follow from the mechanism's entry in the table of mechanisms,
 * and from the type of its parameter. */
#include "backend/survey/question/question_private.h"

#define BIT(name) CASE_BIT(CASE_##name)

static const uint64_t form_cases[FORM_COUNT] = {
	[FORM_PSS] = BIT(OTHER_MGF) | BIT(NO_SALT) | BIT(SHORT_SALT) | BIT(LONG_SALT),
	[FORM_OAEP] = BIT(OTHER_MGF) | BIT(LABEL),
	[FORM_RSA_AES] = BIT(OTHER_MGF) | BIT(LABEL),
	[FORM_GCM] = BIT(SHORT_IV) | BIT(LONG_IV) | BIT(HUGE_IV) | BIT(ZERO_IV) | BIT(IV_BITS) |
	             BIT(SHORT_TAG) | BIT(TINY_TAG) | BIT(ODD_TAG) | BIT(AAD),
	[FORM_CCM] = BIT(SHORT_IV) | BIT(LONG_IV) | BIT(SHORT_TAG) | BIT(TINY_TAG) | BIT(AAD),
	[FORM_CTR] = BIT(NARROW_COUNTER) | BIT(ZERO_COUNTER) | BIT(COUNTER_OVERFLOW),
	[FORM_CHACHA] = BIT(SHORT_IV) | BIT(HUGE_IV),
	[FORM_SALSA] = BIT(HUGE_IV),
	[FORM_CHACHA_POLY] = BIT(SHORT_IV) | BIT(HUGE_IV) | BIT(IV_BITS) | BIT(AAD),
	[FORM_EDDSA] = BIT(PARAMETER) | BIT(CONTEXT) | BIT(PREHASH),
	[FORM_ECDH] = BIT(SHARED_DATA),
	[FORM_ECDH_AES] = BIT(SHARED_DATA),
	[FORM_HKDF] = BIT(SHARED_DATA) | BIT(SALT) | BIT(SALT_KEY) | BIT(EXTRACT_ONLY) |
	              BIT(EXPAND_ONLY),
	[FORM_KDF] = BIT(LENGTH_FIELD) | BIT(LITTLE_ENDIAN) | BIT(NARROW_COUNTER),
	[FORM_KDF_FEEDBACK] = BIT(LENGTH_FIELD) | BIT(LITTLE_ENDIAN) | BIT(NARROW_COUNTER) |
	                      BIT(GIVEN_IV),
};

static uint64_t list_parameter_cases(struct mechanism_row row, const struct question *question)
{
	enum form_kind form = question_form(row);
	if (form == FORM_NUMBER && question->use == CKF_DERIVE)
		return BIT(BIT_OFFSET);
	if (form == FORM_NUMBER)
		return BIT(TINY_TAG) |
		       (row.facts && row.facts->result_size <= 8 ? 0 : BIT(SHORT_TAG));
	if (form != FORM_BYTES || question->use == CKF_DERIVE || row.form->min == row.form->max)
		return form_cases[form];
	return row.form->min == 0 ? BIT(GIVEN_IV) : BIT(SHORT_IV) | BIT(LONG_IV) | BIT(HUGE_IV);
}

static uint64_t list_key_cases(struct mechanism_row row, const struct question *question)
{
	if (question->key_type == CKK_RSA)
		return BIT(SHORT_KEY);
	if (question->key_type == CKK_AES)
		return BIT(KEY_16) | BIT(KEY_24);
	bool is_hmac = row.facts && row.facts->key_type == CKK_GENERIC_SECRET && row.facts->hash;
	return is_hmac ? BIT(TINY_KEY) | BIT(LONG_KEY) |
	                         (row.facts->result_size > 16 ? BIT(SHORT_KEY) : 0)
	               : 0;
}

static enum result_rule find_result(struct mechanism_row row)
{
	return row.facts ? row.facts->result : RESULT_UNKNOWN;
}

static bool signs_digest(struct mechanism_row row)
{
	return row.facts && !row.facts->hash &&
	       (row.facts->key_type == CKK_EC || row.facts->key_type == CKK_DSA);
}

/* Returns the test cases for signatures and MACs, as a mask of CASE_ bits. Two wrong inputs are
 * left out, because modules crash on them. One is more data than RSA can sign or raw RSA can
 * encrypt. The other is a MAC of the wrong length. The node rejects such input from applications
 * before it reaches a token (node/rules/input.h). */
static uint64_t list_signature_cases(struct mechanism_row row, CK_FLAGS use)
{
	uint64_t cases = 0;
	bool is_raw_rsa = find_result(row) == RESULT_MODULUS && !row.facts->hash;
	bool is_mac = find_result(row) == RESULT_FIXED || find_result(row) == RESULT_GENERAL;

	if (!is_raw_rsa || question_form(row) != FORM_PSS)
		cases |= BIT(EMPTY);
	if (is_mac && !row.facts->hash)
		cases |= BIT(PARTIAL_BLOCK);
	if (signs_digest(row))
		cases |= BIT(SHORT_INPUT) | BIT(LONG_INPUT);
	if (row.type == CKM_RSA_X_509)
		cases |= BIT(SHORT_INPUT);

	if (use == CKF_SIGN || use == CKF_SIGN_RECOVER)
		return cases |
		       (is_raw_rsa && question_form(row) == FORM_PSS ? BIT(WRONG_LENGTH) : 0);

	if (row.facts && !is_mac)
		cases |= BIT(WRONG_SIGNATURE_LENGTH) | BIT(SIGNATURE_OUT_OF_RANGE);
	if (use == CKF_VERIFY)
		return cases | BIT(WRONG_SIGNATURE) | BIT(DAMAGED_SIGNATURE);
	return cases | (row.type == CKM_RSA_X_509 ? 0 : BIT(DAMAGED_SIGNATURE));
}

static uint64_t list_cipher_cases(struct mechanism_row row, bool decrypts)
{
	const uint64_t any_length = BIT(EMPTY) | BIT(PARTIAL_BLOCK) | BIT(SHORT_INPUT);
	switch (find_result(row)) {
	case RESULT_MODULUS:
		if (row.type == CKM_RSA_X_509)
			return BIT(SHORT_INPUT) | (decrypts ? BIT(WRONG_LENGTH) : 0);
		return BIT(EMPTY) | BIT(WRONG_LENGTH) | (decrypts ? BIT(WRONG_PADDING) : 0);
	case RESULT_INPUT:
		return row.facts->block_size ? BIT(EMPTY) | BIT(WRONG_LENGTH) : any_length;
	case RESULT_PADDED:
		return any_length | (decrypts ? BIT(WRONG_LENGTH) | BIT(WRONG_PADDING) : 0);
	case RESULT_TAGGED:
	case RESULT_WRAPPED:
	case RESULT_PADDED_WRAPPED:
		return any_length | (decrypts ? BIT(WRONG_LENGTH) | BIT(WRONG_TAG) : 0);
	default:
		return any_length;
	}
}

static uint64_t list_wrap_cases(struct mechanism_row row, bool unwraps)
{
	enum result_rule result = find_result(row);
	uint64_t cases = BIT(HALF_BLOCK_SECRET) | BIT(ODD_SECRET) | BIT(TINY_SECRET) |
	                 BIT(PRIVATE_KEY);
	if (result != RESULT_MODULUS)
		cases |= BIT(RSA_KEY);
	if (!unwraps)
		return cases;

	bool shows_damage = result != RESULT_INPUT && row.type != CKM_RSA_X_509;
	return cases | BIT(STATED_LENGTH) | BIT(STATED_ODD_LENGTH) | BIT(WRONG_LENGTH) |
	       (shows_damage ? BIT(DAMAGED_KEY) : 0);
}

static bool encrypts_data(struct mechanism_row row)
{
	enum form_kind form = question_form(row);
	bool has_cipher = !row.facts || row.facts->key_type != KEY_TYPE_NONE;
	return form == FORM_ENCRYPT_DATA_8 || form == FORM_ENCRYPT_DATA_16 ||
	       (form == FORM_STRING && has_cipher);
}

static uint64_t list_derivation_cases(struct mechanism_row row, const struct question *question)
{
	enum form_kind form = question_form(row);

	/* A mechanism that is not in the table of mechanisms has to be tried with every key type.
	 * To limit the number of calls, its only extra test is that of a truncated key. */
	if (!row.facts)
		return BIT(TRUNCATED);

	uint64_t cases = BIT(NO_LENGTH) | BIT(NO_LENGTH_AES) | BIT(DES_KEY);
	bool agrees = form == FORM_ECDH || form == FORM_BYTES;
	if (agrees || encrypts_data(row) || question->variant)
		cases |= BIT(TRUNCATED) | BIT(TRUNCATED_AES) | BIT(LONG_OUTPUT);
	if (agrees && question->key_type != CKK_EC_EDWARDS &&
	    question->key_type != CKK_EC_MONTGOMERY)
		cases |= BIT(LEADING_ZERO);
	if (question->curve && question->variant == 1)
		cases |= BIT(DER_POINT);
	return cases;
}

static uint64_t list_use_cases(struct mechanism_row row, const struct question *question)
{
	switch (question->use) {
	case CKF_ENCRYPT:
	case CKF_DECRYPT:
		return list_cipher_cases(row, question->use == CKF_DECRYPT);
	case CKF_WRAP:
	case CKF_UNWRAP:
		return list_wrap_cases(row, question->use == CKF_UNWRAP);
	case CKF_DERIVE:
		return list_derivation_cases(row, question);
	default:
		return list_signature_cases(row, question->use);
	}
}

#define CASES_OF_TARGET \
	(BIT(HALF_BLOCK_SECRET) | BIT(ODD_SECRET) | BIT(TINY_SECRET) | BIT(RSA_KEY) | \
	 BIT(PRIVATE_KEY) | BIT(STATED_LENGTH) | BIT(STATED_ODD_LENGTH))

struct question question_find_general(struct mechanism_row row, const struct question *question)
{
	struct question general = *question;
	enum form_kind form = question_form(row);
	if (question->key_type == CKK_EC &&
	    (form == FORM_ECDH_AES || (form == FORM_ECDH && question->variant > 1)))
		general.curve = question_curve_of(key_type_find(CKK_EC)->examples);

	if (general.curve == question->curve && question->variant &&
	    (question->use & (CKF_WRAP | CKF_UNWRAP)))
		general.variant = question_usual_variant(row);
	if (form == FORM_HASH_SIGN_CONTEXT)
		general.variant = question_usual_variant(row);
	return general;
}

/* Returns the test cases for a post-quantum mechanism, as a mask of CASE_ bits. Pre-hash signatures
 * get fewer cases, because each parameter set has eleven pre-hash mechanisms. ML-KEM gets no case
 * with a wrong input: the node itself checks the length of a ciphertext, and ML-KEM rejects no
 * ciphertext of the right length. */
static uint64_t list_set_cases(struct mechanism_row row, const struct question *question)
{
	bool takes_digest = question_form(row) == FORM_HASH_SIGN_CONTEXT,
	     is_pure = !takes_digest && !row.facts->prehash;
	if (!(question->use & (CKF_SIGN | CKF_VERIFY)) ||
	    question->variant != question_usual_variant(row))
		return BIT(PLAIN);

	uint64_t cases = BIT(PLAIN) | BIT(CONTEXT) | BIT(DETERMINISTIC) |
	                 (takes_digest ? 0 : BIT(EMPTY)) |
	                 (is_pure ? BIT(PARAMETER) | BIT(HEDGED) : 0);
	if (question->use == CKF_SIGN)
		return cases;
	return cases | BIT(WRONG_SIGNATURE) |
	       (is_pure ? BIT(DAMAGED_SIGNATURE) | BIT(WRONG_SIGNATURE_LENGTH) : 0);
}

/* Returns the test cases for `question`, such as an empty input, as a mask of CASE_ bits. A
 * hash-and-sign mechanism gets only a few, because tokens seldom receive it. If the slot offers the
 * raw signing mechanism, the client library computes the hash itself and sends that mechanism
 * instead. */
uint64_t question_cases(struct mechanism_row row, const struct question *question)
{
	if (!row.form)
		return BIT(PLAIN);
	if (question_has_set(row))
		return list_set_cases(row, question);
	if (row.facts && row.facts->is_split)
		return BIT(PLAIN) | (form_cases[question_form(row)] & BIT(OTHER_MGF)) |
		       (question->use == CKF_VERIFY ? BIT(WRONG_SIGNATURE) : 0);

	struct question general = question_find_general(row, question);
	uint64_t cases = BIT(PLAIN) | list_use_cases(row, question) |
	                 list_parameter_cases(row, question) | list_key_cases(row, question);

	if (general.curve != question->curve)
		return cases & (BIT(PLAIN) | BIT(LEADING_ZERO));
	return general.variant != question->variant ? cases & ~CASES_OF_TARGET : cases;
}

/* ---- sizes */

bool question_signs_randomly(struct mechanism_row row)
{
	return question_form(row) == FORM_PSS || question_has_set(row) ||
	       (row.facts && (row.facts->key_type == CKK_EC || row.facts->key_type == CKK_DSA));
}

/* Returns the size in bytes of the digest that raw ECDSA or DSA signs with `key`, or 0 for other
 * mechanisms. That is the size of the group's order, but at most 64, the size of the longest hash.
 * The cap matters for P-521: its order takes 66 bytes, and a digest of that size would be cut to
 * 521 bits. */
size_t question_digest_size(struct mechanism_row row, const struct attribute_list *key)
{
	if (!signs_digest(row))
		return 0;
	size_t size = row.facts->key_type == CKK_EC ? key_order_size(key)
	                                            : attribute_list_bytes(key, CKA_SUBPRIME).size;
	return size < 64 ? size : 64;
}

size_t question_derived_size(struct mechanism_row row, const struct question *question,
                             const struct attribute_list *key, size_t data_size)
{
	const struct question_variant *variant = question_find_variant(row, question->variant);
	enum form_kind form = question_form(row);
	if (variant && variant->hash)
		return hash_facts(variant->hash)->size;
	if (form == FORM_KDF || form == FORM_KDF_FEEDBACK)
		return 32;
	if (form != FORM_ECDH && form != FORM_BYTES)
		return encrypts_data(row) ? data_size : 0;
	if (!question->curve)
		return attribute_list_bytes(key, CKA_PRIME).size;
	size_t order_size = key_order_size(key);
	return order_size ? order_size
	                  : (question_find_key(question->key_type, question->curve)->size + 7) / 8;
}
