#include "backend/survey/option.h"
#include "backend/survey/question/question_private.h"

/* The meanings of the fixed keys' signatures without a context or prehashing. Releases up to 0.5.0
 * have published and recorded them for those two cases as well, without judging them. */
#define MEANING_PLAIN_ED25519 0x2c3f73c2
#define MEANING_PLAIN_ED448 0x482120e4

/* ---- Calls */

static unsigned list_oaep_options(const Craton__OaepParameter *oaep)
{
	unsigned options = 0;
	if (oaep->label.len)
		options |= OPTION_OAEP_LABEL;
	if (oaep->hash != CKM_SHA_1)
		options |= OPTION_OAEP_HASH;
	if (oaep->mgf != question_mgf_of_hash(oaep->hash))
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
		if (mechanism->pss->mgf == question_mgf_of_hash(mechanism->pss->hash))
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

/* ---- Questions */

bool option_is_in_question(uint64_t id)
{
	struct question question = question_from_id(id);
	struct mechanism_row row = mechanism_find(question.mechanism);
	enum form_kind form = question_form(row);

	switch (question.kind) {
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

/* If the call without any option departs from the standard too, the token has a format of its own,
 * and the option is not the reason. */
static bool has_own_format(uint64_t id, const struct question_answers *answers)
{
	struct question question = question_from_id(id);
	question.kind = CASE_PLAIN;
	question.variant = question_usual_variant(mechanism_find(question.mechanism));

	const struct question_answer *plain = question_answers_find(answers,
	                                                            question_id(&question));
	return plain && plain->outcome == OUTCOME_OTHER;
}

bool option_is_ignored(const struct question_answer *answer, const struct question_answers *others)
{
	if (!answer || answer->outcome == OUTCOME_STANDARD || !option_is_in_question(answer->id))
		return false;

	if (answer->outcome == OUTCOME_OTHER)
		return !has_own_format(answer->id, others);
	return answer->meaning == MEANING_OPTION_IGNORED ||
	       answer->meaning == MEANING_PLAIN_ED25519 || answer->meaning == MEANING_PLAIN_ED448;
}
