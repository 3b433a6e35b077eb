/* Finds the questions (test calls of the survey) that resemble an application's call. Most
 * functions look at one part of the call, such as its key or its input. They return a CASE_ bit for
 * each way in which that part differs from a typical call, such as a short IV. question_classify
 * drops the cases that the survey does not test for the mechanism. */
#include "backend/survey/question/question_private.h"
#include "common/cryptoki/arithmetic/mgf.h"
#include "common/cryptoki/key/curve.h"
#include <string.h>

#define BIT(name) CASE_BIT(CASE_##name)

/* WHEN does not use BIT, because passing `name` on to another macro would expand it, and <endian.h>
 * defines LITTLE_ENDIAN. */
#define WHEN(condition, name) ((condition) ? CASE_BIT(CASE_##name) : 0)

#define BLOCK_SIZE 16

/* ---- mechanism, use, key and variant */

static uint8_t classify_curve(const struct attribute_list *key)
{
	const Craton__Attribute *params = attribute_list_get(key, CKA_EC_PARAMS);
	if (!params)
		return question_find_set(key);

	struct bytes oid = attribute_bytes(params), named = curve_named(oid);
	if (named.size)
		oid = named;

	const struct key_example *examples = key_type_of(key)->examples;
	for (size_t i = 0; oid.size && i < KEY_EXAMPLES_MAX; i++)
		if (examples[i].curve.size == oid.size &&
		    memcmp(examples[i].curve.data, oid.data, oid.size) == 0)
			return question_curve_of(&examples[i]);
	return question_curve_of(examples);
}

static uint64_t read_variant(const Craton__Mechanism *mechanism)
{
	switch (mechanism->parameter_case) {
	case CRATON__MECHANISM__PARAMETER_PSS:
		return mechanism->pss->hash;
	case CRATON__MECHANISM__PARAMETER_OAEP:
		return mechanism->oaep->hash;
	case CRATON__MECHANISM__PARAMETER_RSA_AES:
		return mechanism->rsa_aes->oaep ? mechanism->rsa_aes->oaep->hash : 0;
	case CRATON__MECHANISM__PARAMETER_ECDH:
		return mechanism->ecdh->kdf;
	case CRATON__MECHANISM__PARAMETER_ECDH_AES:
		return mechanism->ecdh_aes->kdf;
	case CRATON__MECHANISM__PARAMETER_HKDF:
		return mechanism->hkdf->prf;
	case CRATON__MECHANISM__PARAMETER_KDF:
		return mechanism->kdf->prf;
	case CRATON__MECHANISM__PARAMETER_SIGN_CONTEXT:
		return mechanism->sign_context->hash;
	default:
		return 0;
	}
}

static uint8_t classify_variant(const struct question_call *call)
{
	size_t count;
	const struct question_variant *variants = question_variants(call->row, &count);
	uint64_t value = read_variant(call->mechanism);
	for (size_t i = 0; i < count; i++)
		if (!variants[i].number || variants[i].value == value)
			return variants[i].number;
	return VARIANT_OTHER;
}

static struct question find_plain_question(const struct question_call *call)
{
	CK_KEY_TYPE type = question_key_type(
		call->row, attribute_list_ulong(call->key, CKA_KEY_TYPE, KEY_TYPE_NONE));
	return (struct question){
		.mechanism = (uint32_t)call->row.type,
		.use = call->use,
		.key_type = type < UINT8_MAX ? (uint8_t)type : UINT8_MAX,
		.curve = classify_curve(call->key),
		.variant = classify_variant(call),
	};
}

/* ---- the key */

static uint64_t classify_key(const struct question_call *call, const struct question *question)
{
	if (question->key_type == CKK_RSA)
		return WHEN(key_modulus_size(call->key) < 256, SHORT_KEY);

	uint64_t size = question->curve ? 0 : attribute_list_ulong(call->key, CKA_VALUE_LEN, 0);
	const struct hash_facts *hash = size && call->row.facts ? hash_facts(call->row.facts->hash)
	                                                        : NULL;
	if (hash)
		return WHEN(size < 16, TINY_KEY) |
		       WHEN(size >= 16 && size < hash->size, SHORT_KEY) |
		       WHEN(size > hash->block_size, LONG_KEY);
	return WHEN(size == 16, KEY_16) | WHEN(size == 24, KEY_24);
}

/* ---- the parameter */

static uint64_t classify_iv(size_t size)
{
	return WHEN(size < 12, SHORT_IV) | WHEN(size > 12 && size <= 16, LONG_IV) |
	       WHEN(size > 16, HUGE_IV);
}

static uint64_t classify_tag(uint64_t size, uint64_t whole, uint64_t tiny_below)
{
	return size < tiny_below ? BIT(TINY_TAG) : WHEN(size < whole, SHORT_TAG);
}

static uint64_t classify_oaep(const Craton__OaepParameter *oaep)
{
	return oaep ? WHEN(oaep->mgf != mgf_of_hash(oaep->hash), OTHER_MGF) |
	                       WHEN(oaep->label.len, LABEL)
	            : 0;
}

static uint64_t classify_pss(const Craton__PssParameter *pss)
{
	const struct hash_facts *hash = hash_facts(pss->hash);
	uint64_t salt = pss->salt_size, usual = hash ? hash->size : salt;
	return WHEN(pss->mgf != mgf_of_hash(pss->hash), OTHER_MGF) | WHEN(!salt, NO_SALT) |
	       WHEN(salt && salt < usual, SHORT_SALT) | WHEN(salt > usual, LONG_SALT);
}

/* The question's IV has 12 zeros, but a token that replaces those may replace any number. */
static bool has_zero_iv(const Craton__GcmParameter *gcm, CK_FLAGS use)
{
	if (!gcm->iv.len || bytes_skip_zeros(bytes_of_field(gcm->iv)).size)
		return false;
	return gcm->iv.len == 12 || (use & (CKF_ENCRYPT | CKF_WRAP));
}

static uint64_t classify_gcm(const Craton__GcmParameter *gcm, CK_FLAGS use)
{
	bool is_odd = gcm->tag_bits % 8 ||
	              (gcm->tag_bits < 96 && gcm->tag_bits != 32 && gcm->tag_bits != 64);
	return classify_iv(gcm->iv.len) | WHEN(has_zero_iv(gcm, use), ZERO_IV) |
	       WHEN(gcm->iv_bits != 8 * gcm->iv.len, IV_BITS) |
	       (is_odd ? BIT(ODD_TAG) : classify_tag(gcm->tag_bits, 128, 96)) |
	       WHEN(gcm->aad.len, AAD);
}

/* Returns the counter in a CTR block, or with `is_complement` the number of increments that are
 * left before it overflows. For a value above UINT32_MAX, it returns only some number above
 * UINT32_MAX. */
static uint64_t read_counter(const Craton__CtrParameter *ctr, bool is_complement)
{
	uint64_t value = 0;
	for (uint64_t bit = ctr->counter_bits; bit-- > 0 && value <= UINT32_MAX;)
		value = value << 1 | ((ctr->block.data[BLOCK_SIZE - 1 - bit / 8] >> bit % 8 & 1U) ^
		                      is_complement);
	return value;
}

static uint64_t classify_ctr(const Craton__CtrParameter *ctr, size_t input_size)
{
	if (ctr->block.len != BLOCK_SIZE || ctr->counter_bits >= 128)
		return 0;
	if (input_size && input_size != QUESTION_SIZE_UNKNOWN &&
	    (input_size - 1) / BLOCK_SIZE > read_counter(ctr, true))
		return BIT(COUNTER_OVERFLOW);
	return read_counter(ctr, false) ? BIT(NARROW_COUNTER) : BIT(ZERO_COUNTER);
}

static uint64_t classify_eddsa(const Craton__EddsaParameter *eddsa)
{
	uint64_t cases = WHEN(eddsa->prehashed, PREHASH) | WHEN(eddsa->context.len, CONTEXT);
	return cases ? cases : BIT(PARAMETER);
}

static uint64_t classify_sign_context(const Craton__SignContextParameter *parameter)
{
	uint64_t cases = WHEN(parameter->context.len, CONTEXT) |
	                 WHEN(parameter->hedge == CKH_DETERMINISTIC_REQUIRED, DETERMINISTIC) |
	                 WHEN(parameter->hedge == CKH_HEDGE_REQUIRED, HEDGED);
	return cases ? cases : BIT(PARAMETER);
}

/* Returns the CASE_ bits for an ECDH parameter: whether it has shared data, and whether the other
 * party's point is DER-encoded. The point counts as DER-encoded if its size is not that of a raw
 * point. A raw point is one field element, or one byte followed by one or two field elements. A DER
 * OCTET STRING adds two or three bytes. */
static uint64_t classify_ecdh(const struct question_call *call, const struct question *question)
{
	const Craton__EcdhParameter *ecdh = call->mechanism->ecdh;
	size_t field = question_derived_size(call->row, question, call->key, 0),
	       size = ecdh->public_data.len;
	return WHEN(ecdh->shared_data.len, SHARED_DATA) |
	       WHEN(size != field && size != field + 1 && size != 2 * field + 1, DER_POINT);
}

static uint64_t classify_hkdf(const Craton__HkdfParameter *hkdf)
{
	return WHEN(hkdf->info.len, SHARED_DATA) |
	       WHEN(hkdf->salt_type == CKF_HKDF_SALT_DATA, SALT) |
	       WHEN(hkdf->salt_type == CKF_HKDF_SALT_KEY, SALT_KEY) |
	       WHEN(!hkdf->expand, EXTRACT_ONLY) | WHEN(!hkdf->extract, EXPAND_ONLY);
}

static uint64_t classify_kdf(const Craton__KdfParameter *kdf)
{
	uint64_t cases = WHEN(kdf->iv.len, GIVEN_IV);
	for (size_t i = 0; i < kdf->n_parts; i++) {
		const Craton__KdfPart *part = kdf->parts[i];
		cases |= WHEN(part->little_endian, LITTLE_ENDIAN);
		cases |= part->type == CK_SP800_108_DKM_LENGTH
		                 ? BIT(LENGTH_FIELD)
		                 : WHEN(part->bits && part->bits < 32, NARROW_COUNTER);
	}
	return cases;
}

static uint64_t classify_parameter(const struct question_call *call,
                                   const struct question *question)
{
	const Craton__Mechanism *wire = call->mechanism;
	switch (wire->parameter_case) {
	case CRATON__MECHANISM__PARAMETER_RAW:
		return wire->raw.len ? BIT(GIVEN_IV) | classify_iv(wire->raw.len) : 0;
	case CRATON__MECHANISM__PARAMETER_NUMBER:
		return WHEN(wire->number % 8, BIT_OFFSET) |
		       classify_tag(wire->number,
		                    call->row.facts ? call->row.facts->result_size : BLOCK_SIZE, 8);
	case CRATON__MECHANISM__PARAMETER_PSS:
		return classify_pss(wire->pss);
	case CRATON__MECHANISM__PARAMETER_OAEP:
		return classify_oaep(wire->oaep);
	case CRATON__MECHANISM__PARAMETER_RSA_AES:
		return classify_oaep(wire->rsa_aes->oaep);
	case CRATON__MECHANISM__PARAMETER_GCM:
		return classify_gcm(wire->gcm, call->use);
	case CRATON__MECHANISM__PARAMETER_CCM:
		return classify_iv(wire->ccm->nonce.len) |
		       classify_tag(wire->ccm->mac_size, 16, 12) | WHEN(wire->ccm->aad.len, AAD);
	case CRATON__MECHANISM__PARAMETER_CTR:
		return classify_ctr(wire->ctr, call->input_size);
	case CRATON__MECHANISM__PARAMETER_CHACHA:
		return classify_iv(wire->chacha->nonce.len);
	case CRATON__MECHANISM__PARAMETER_CHACHA_POLY:
		return classify_iv(wire->chacha_poly->nonce.len) |
		       WHEN(wire->chacha_poly->counts_bits, IV_BITS) |
		       WHEN(wire->chacha_poly->aad.len, AAD);
	case CRATON__MECHANISM__PARAMETER_EDDSA:
		return classify_eddsa(wire->eddsa);
	case CRATON__MECHANISM__PARAMETER_SIGN_CONTEXT:
		return classify_sign_context(wire->sign_context);
	case CRATON__MECHANISM__PARAMETER_ECDH:
		return classify_ecdh(call, question);
	case CRATON__MECHANISM__PARAMETER_ECDH_AES:
		return WHEN(wire->ecdh_aes->shared_data.len, SHARED_DATA);
	case CRATON__MECHANISM__PARAMETER_HKDF:
		return classify_hkdf(wire->hkdf);
	case CRATON__MECHANISM__PARAMETER_KDF:
		return classify_kdf(wire->kdf);
	default:
		return 0;
	}
}

/* ---- the input */

static uint64_t classify_rsa_input(const struct question_call *call)
{
	size_t size = call->input_size, modulus = key_modulus_size(call->key);
	if (call->use == CKF_DECRYPT || call->use == CKF_VERIFY_RECOVER)
		return WHEN(size != modulus, WRONG_LENGTH);

	if (call->mechanism->parameter_case == CRATON__MECHANISM__PARAMETER_PSS &&
	    !call->row.facts->hash) {
		const struct hash_facts *hash = hash_facts(call->mechanism->pss->hash);
		return WHEN(hash && size != hash->size, WRONG_LENGTH);
	}

	return size ? WHEN(size < modulus, SHORT_INPUT) | WHEN(size > modulus, WRONG_LENGTH)
	            : BIT(EMPTY);
}

static uint64_t classify_plaintext(const struct mechanism_facts *facts, size_t size)
{
	size_t block = facts && facts->block_size ? facts->block_size : BLOCK_SIZE;
	if (facts && facts->result == RESULT_INPUT && facts->block_size && size % block)
		return BIT(WRONG_LENGTH);
	return size ? WHEN(size % block, PARTIAL_BLOCK) | WHEN(size < BLOCK_SIZE, SHORT_INPUT)
	            : BIT(EMPTY);
}

/* Returns the CASE_ bits for a decryption, which depend on the length of the plaintext. If the
 * mechanism pads, that length is unknown. The function then mainly checks that the ciphertext's
 * length is valid. */
static uint64_t classify_ciphertext(const struct question_call *call)
{
	const struct mechanism_facts *facts = call->row.facts;
	size_t size = call->input_size;
	bool is_exact;
	switch (facts ? facts->result : RESULT_UNKNOWN) {
	case RESULT_TAGGED: {
		size_t tag_size = mechanism_result_size(call->mechanism, CKF_ENCRYPT, call->key, 0,
		                                        &is_exact);
		return size < tag_size ? BIT(WRONG_LENGTH)
		                       : classify_plaintext(facts, size - tag_size);
	}
	case RESULT_PADDED:
		return WHEN(!size || size % facts->block_size, WRONG_LENGTH);
	case RESULT_WRAPPED:
	case RESULT_PADDED_WRAPPED:
		return size < BLOCK_SIZE || size % 8 ? BIT(WRONG_LENGTH)
		                                     : WHEN(size == BLOCK_SIZE, SHORT_INPUT);
	default:
		return classify_plaintext(facts, size);
	}
}

static uint64_t classify_input(const struct question_call *call)
{
	size_t size = call->input_size;
	if (size == QUESTION_SIZE_UNKNOWN)
		return BIT(PARTIAL_BLOCK);
	if (call->row.facts && call->row.facts->result == RESULT_MODULUS)
		return classify_rsa_input(call);

	size_t digest_size = question_digest_size(call->row, call->key);
	if (digest_size && size)
		return WHEN(size < digest_size, SHORT_INPUT) | WHEN(size > digest_size, LONG_INPUT);

	return call->use == CKF_DECRYPT ? classify_ciphertext(call)
	                                : classify_plaintext(call->row.facts, size);
}

/* ---- the wrapped, unwrapped or derived key */

static uint64_t classify_secret(uint64_t size)
{
	return WHEN(size % 8, ODD_SECRET) |
	       (size <= 8 ? BIT(TINY_SECRET) : WHEN(size % 16 == 8, HALF_BLOCK_SECRET));
}

static uint64_t classify_wrapped_key(const struct question_call *call)
{
	CK_KEY_TYPE type = attribute_list_ulong(call->other, CKA_KEY_TYPE, KEY_TYPE_NONE);
	uint64_t size = attribute_list_ulong(call->other, CKA_VALUE_LEN, 0);
	if (attribute_list_ulong(call->other, CKA_CLASS, CKO_SECRET_KEY) != CKO_SECRET_KEY)
		return type == CKK_RSA ? BIT(RSA_KEY) : BIT(PRIVATE_KEY);

	if (size && call->use == CKF_UNWRAP)
		return size % 8 ? BIT(STATED_ODD_LENGTH) : BIT(STATED_LENGTH);
	if (size)
		return classify_secret(size);
	if (question_has_parity(type))
		return WHEN(type == CKK_DES, TINY_SECRET) |
		       WHEN(type == CKK_DES3, HALF_BLOCK_SECRET);

	/* The node does not know this key's length, and only the token will see it. Unless it is an
	 * AES key, the length may not be a multiple of eight. So the tests with a typical length
	 * and with such an odd length both apply. */
	return type == CKK_AES ? 0 : BIT(PLAIN) | BIT(ODD_SECRET);
}

static size_t measure_parameter_data(const Craton__Mechanism *mechanism)
{
	if (mechanism->parameter_case == CRATON__MECHANISM__PARAMETER_ENCRYPT_DATA)
		return mechanism->encrypt_data->data.len;
	return mechanism->parameter_case == CRATON__MECHANISM__PARAMETER_RAW ? mechanism->raw.len
	                                                                     : 0;
}

static uint64_t classify_derived_key(const struct question_call *call,
                                     const struct question *question)
{
	CK_KEY_TYPE type = attribute_list_ulong(call->other, CKA_KEY_TYPE, CKK_GENERIC_SECRET);
	uint64_t size = attribute_list_ulong(call->other, CKA_VALUE_LEN, 0);
	size_t whole = question_derived_size(call->row, question, call->key,
	                                     measure_parameter_data(call->mechanism));

	if (question_has_parity(type))
		return BIT(DES_KEY);
	if (!size)
		return type == CKK_AES ? BIT(NO_LENGTH_AES) : BIT(NO_LENGTH);
	if (size < whole)
		return type == CKK_AES ? BIT(TRUNCATED_AES) : BIT(TRUNCATED);
	return WHEN(size > whole, LONG_OUTPUT);
}

/* ---- the whole call */

static uint64_t classify_use(const struct question_call *call, const struct question *question)
{
	if (!(call->use & (CKF_WRAP | CKF_UNWRAP | CKF_DERIVE)))
		return classify_input(call);
	if (!call->other)
		return 0;
	return call->use == CKF_DERIVE ? classify_derived_key(call, question)
	                               : classify_wrapped_key(call);
}

static void add_cases(const struct question *plain, uint64_t cases, struct question_set *out)
{
	uint64_t id = question_id(plain);
	for (; cases && out->count < QUESTIONS_PER_CALL_MAX; cases &= cases - 1)
		out->ids[out->count++] = id | (uint64_t)__builtin_ctzll(cases);
}

/* Lists in `out` the survey's test calls that predict the result of the application's `call`. Some
 * variations of a call are not tested with every curve and hash. For those, the test with another
 * curve or hash is listed instead (question_find_general). */
void question_classify(const struct question_call *call, struct question_set *out)
{
	struct question plain = find_plain_question(call);
	uint64_t asked = question_cases(call->row, &plain);
	uint64_t cases = classify_key(call, &plain) | classify_parameter(call, &plain) |
	                 classify_use(call, &plain);

	/* A leading zero of the shared secret does not matter if the derived key is truncated
	 * without a KDF, because the standard's truncation drops the leading bytes. */
	bool drops_zero = plain.variant <= 1 &&
	                  (cases & (BIT(TRUNCATED) | BIT(TRUNCATED_AES) | BIT(DES_KEY)));

	out->count = 0;
	add_cases(&plain,
	          (cases & asked ? cases & asked : BIT(PLAIN)) |
	                  (drops_zero ? 0 : asked & BIT(LEADING_ZERO)),
	          out);

	for (cases &= ~asked; cases && plain.variant; cases &= ~asked) {
		struct question general = question_find_general(call->row, &plain);
		if (general.curve == plain.curve && general.variant == plain.variant)
			return;

		plain = general;
		asked = question_cases(call->row, &plain);
		add_cases(&plain, cases & asked, out);
	}
}

void question_list_wrong_inputs(const struct question_call *call, struct question_set *out)
{
	struct question plain = find_plain_question(call);
	out->count = 0;
	add_cases(&plain, question_cases(call->row, &plain) & CASES_WRONG, out);
}
