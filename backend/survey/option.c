#include "backend/survey/option.h"
#include "backend/survey/question/question_private.h"
#include "common/base/array.h"
#include "common/cryptoki/arithmetic/mgf.h"

/* The digests (question_answer.meaning) of the EdDSA signatures that the survey's fixed test keys
 * give without a context and without prehashing. If a test with a context or prehashing gives one
 * of these digests, the token has ignored that option. Releases up to 0.5.0 published and recorded
 * such results without marking them as wrong, so they are recognised by their digests. */
#define MEANING_PLAIN_ED25519 0x2c3f73c2
#define MEANING_PLAIN_ED448 0x482120e4

/* The digests (question_answer.meaning) of the results that the survey's basic CBC key wrapping
 * tests give if the token replaces the given IV with zeros. SoftHSM 2.7 does that in CKM_AES_CBC.
 * Each row has the digest for CBC, and then the one for CBC_PAD. */
static const uint32_t meanings_without_iv[] = {
	0xe7a1b787, 0x170cafbb, /* AES */
	0x69e097f2, 0x9d3d430b, /* DES3 */
	0x4ac905d2, 0xca12b869, /* DES2 */
	0x91bf7fb4, 0x986c6eca, /* DES */
};

/* ---- Calls */

static unsigned list_oaep_options(const Craton__OaepParameter *oaep)
{
	unsigned options = 0;
	if (oaep->label.len)
		options |= OPTION_OAEP_LABEL;
	if (oaep->hash != CKM_SHA_1)
		options |= OPTION_OAEP_HASH;
	if (oaep->mgf != mgf_of_hash(oaep->hash))
		options |= OPTION_OAEP_MASK;
	return options;
}

unsigned option_list(const Craton__Mechanism *mechanism)
{
	switch (mechanism->parameter_case) {
	case CRATON__MECHANISM__PARAMETER_OAEP:
		return list_oaep_options(mechanism->oaep);
	case CRATON__MECHANISM__PARAMETER_RSA_AES:
		return mechanism->rsa_aes->oaep ? list_oaep_options(mechanism->rsa_aes->oaep) : 0;
	case CRATON__MECHANISM__PARAMETER_PSS:
		if (mechanism->pss->mgf == mgf_of_hash(mechanism->pss->hash))
			return 0;
		return OPTION_PSS_MASK;
	case CRATON__MECHANISM__PARAMETER_EDDSA:
		return (mechanism->eddsa->context.len ? OPTION_CONTEXT : 0) |
		       (mechanism->eddsa->prehashed ? OPTION_PREHASH : 0);
	case CRATON__MECHANISM__PARAMETER_SIGN_CONTEXT:
		return mechanism->sign_context->context.len ? OPTION_CONTEXT : 0;
	case CRATON__MECHANISM__PARAMETER_GCM:
		return mechanism->gcm->tag_bits < 128 ? OPTION_TAG_LENGTH : 0;
	default:
		return 0;
	}
}

bool option_wraps_by_cbc(CK_MECHANISM_TYPE mechanism, CK_FLAGS use)
{
	switch (mechanism) {
	case CKM_AES_CBC:
	case CKM_AES_CBC_PAD:
	case CKM_DES3_CBC:
	case CKM_DES3_CBC_PAD:
	case CKM_DES_CBC:
	case CKM_DES_CBC_PAD:
		return use & (CKF_WRAP | CKF_UNWRAP);
	default:
		return false;
	}
}

unsigned option_list_for_use(const Craton__Mechanism *mechanism, CK_FLAGS use)
{
	/* The default IVs of RFC 3394, 2.2.3.1, and RFC 5649, 3. */
	static const struct bytes kw_default = { "\xa6\xa6\xa6\xa6\xa6\xa6\xa6\xa6", 8 };
	static const struct bytes kwp_default = { "\xa6\x59\x59\xa6", 4 };

	if (mechanism->parameter_case != CRATON__MECHANISM__PARAMETER_RAW || !mechanism->raw.len)
		return option_list(mechanism);

	struct bytes iv = bytes_of_field(mechanism->raw);
	bool is_kw_default = bytes_equal(iv, kw_default);
	bool is_kwp_default = bytes_equal(iv, kwp_default);

	if (mechanism->type == CKM_AES_KEY_WRAP && !is_kw_default)
		return OPTION_KW_IV;
	if (mechanism->type == CKM_AES_KEY_WRAP_KWP && !is_kwp_default)
		return OPTION_KWP_IV;
	if (mechanism->type == CKM_AES_KEY_WRAP_PAD && !is_kw_default && !is_kwp_default)
		return OPTION_KW_PAD_IV;
	if (option_wraps_by_cbc(mechanism->type, use) && bytes_skip_zeros(iv).size)
		return OPTION_CBC_IV;
	return 0;
}

/* ---- Questions */

bool option_is_in_question(uint64_t id)
{
	struct question question = question_from_id(id);
	struct mechanism_row row = mechanism_find(question.mechanism);
	enum form_kind form = question_form(row);
	if (option_wraps_by_cbc(question.mechanism, question.use))
		return question.kind < CASE_WRONG_LENGTH;

	switch (question.kind) {
	case CASE_GIVEN_IV:
		return row.type == CKM_AES_KEY_WRAP || row.type == CKM_AES_KEY_WRAP_KWP ||
		       row.type == CKM_AES_KEY_WRAP_PAD;
	case CASE_LABEL:
	case CASE_OTHER_MGF:
	case CASE_CONTEXT:
	case CASE_PREHASH:
		return true;
	case CASE_SHORT_TAG:
	case CASE_TINY_TAG:
	case CASE_ODD_TAG:
		return form == FORM_GCM;
	default:
		return (form == FORM_OAEP || form == FORM_RSA_AES) &&
		       question.variant != question_usual_variant(row) &&
		       question.kind < CASE_WRONG_LENGTH;
	}
}

uint64_t option_find_general_question(uint64_t id)
{
	struct question question = question_from_id(id);
	const struct mechanism_facts *facts = mechanism_facts(question.mechanism);
	if (facts && facts->is_split)
		question.mechanism = (uint32_t)facts->raw;

	question.variant = question_usual_variant(mechanism_find(question.mechanism));
	return question_id(&question);
}

static const struct question_answer *find_plain_answer(uint64_t id,
                                                       const struct question_answers *answers)
{
	struct question question = question_from_id(id);
	question.kind = CASE_PLAIN;
	question.variant = question_usual_variant(mechanism_find(question.mechanism));
	return question_answers_find(answers, question_id(&question));
}

/* Returns true if the token's result differs from the standard's even without an option, such as an
 * OAEP label. The token then has a format of its own. So a wrong result in the test call `id`,
 * which has an option, does not show that the token ignores that option. */
static bool has_own_format(uint64_t id, const struct question_answers *answers)
{
	const struct question_answer *plain = find_plain_answer(id, answers);
	return plain && plain->outcome == OUTCOME_OTHER;
}

/* Returns true if the token ignores the IV when it wraps with CBC. There is no test call without an
 * IV to compare with. Instead, the result of the mechanism's basic test (CASE_PLAIN) is compared
 * with the known results for an IV of zeros. That comparison also decides for the mechanism's other
 * tests. */
static bool ignores_cbc_iv(const struct question_answer *answer,
                           const struct question_answers *others)
{
	const struct question_answer *plain = answer;
	if (question_from_id(answer->id).kind != CASE_PLAIN)
		plain = find_plain_answer(answer->id, others);
	if (!question_is_answered(answer) || !plain)
		return false;

	for (size_t i = 0; i < COUNT(meanings_without_iv); i++)
		if (plain->meaning == meanings_without_iv[i])
			return true;
	return false;
}

bool option_is_ignored(const struct question_answer *answer, const struct question_answers *others)
{
	if (!answer || answer->outcome == OUTCOME_STANDARD || !option_is_in_question(answer->id))
		return false;

	struct question question = question_from_id(answer->id);
	if (option_wraps_by_cbc(question.mechanism, question.use))
		return ignores_cbc_iv(answer, others);
	if (answer->outcome == OUTCOME_OTHER)
		return !has_own_format(answer->id, others);
	return answer->meaning == MEANING_OPTION_IGNORED ||
	       answer->meaning == MEANING_PLAIN_ED25519 || answer->meaning == MEANING_PLAIN_ED448;
}
