#include "node/agreement/ways.h"
#include "common/base/array.h"

static const CK_MECHANISM_TYPE padded_wraps[] = { CKM_AES_KEY_WRAP_KWP, CKM_AES_KEY_WRAP_PAD,
	                                          CKM_AES_KEY_WRAP_PKCS7 };
#define WAY_VENDOR (WAY_COUNT - 1) /* the vendor's mechanism for RFC 5649 */
_Static_assert(COUNT(padded_wraps) == WAY_VENDOR - 1, "one way for each number");

bool way_is_translated(CK_MECHANISM_TYPE mechanism)
{
	return mechanism == padded_wraps[0] || mechanism == padded_wraps[1] ||
	       mechanism == padded_wraps[2];
}

bool way_is_wrong_input(uint64_t id)
{
	return question_from_id(id).kind >= CASE_WRONG_LENGTH;
}

uint64_t way_find_plain(uint64_t id)
{
	struct question question = question_from_id(id);
	question.kind = CASE_PLAIN;
	return question_id(&question);
}

CK_MECHANISM_TYPE way_find_mechanism(const struct member_answers *member, uint64_t id, size_t way)
{
	struct question question = question_from_id(id);
	if (way == WAY_DIRECT)
		return question.mechanism;

	/* Another mechanism never stands in for CKM_AES_KEY_WRAP_PKCS7. Tokens pad that mechanism's
	 * input to 8 or to 16 bytes, and a token that unwraps one form need not unwrap the other.
	 * There is also no substitute for a call with the caller's own IV, or for a mechanism that
	 * is no padded AES key wrap. */
	if (!way_is_translated(question.mechanism) ||
	    question.mechanism == CKM_AES_KEY_WRAP_PKCS7 || question.kind == CASE_GIVEN_IV)
		return 0;

	if (way == WAY_VENDOR)
		return member->key_wrap >= CKM_VENDOR_DEFINED ? member->key_wrap : 0;
	return padded_wraps[way - 1] == question.mechanism ? 0 : padded_wraps[way - 1];
}

bool way_find_answer(const struct member_answers *member, uint64_t id, size_t way,
                     struct question_answer *out)
{
	CK_MECHANISM_TYPE mechanism = way_find_mechanism(member, id, way);
	CK_MECHANISM_TYPE asked = question_from_id(id).mechanism;
	if (!mechanism)
		return false;

	const struct question_answer *answer =
		question_answers_find(&member->answers, question_with_mechanism(id, mechanism));
	if (!answer || !question_is_answered(answer))
		return false;

	*out = *answer;
	out->id = id;

	/* The standard defines a different output for CKM_AES_KEY_WRAP_PKCS7 than for the other key
	 * wrap mechanisms. So where it stands in for one of them, its output does not count as the
	 * standard's. */
	if (mechanism == CKM_AES_KEY_WRAP_PKCS7 && asked != mechanism && !way_is_wrong_input(id))
		out->outcome = OUTCOME_OTHER;
	return true;
}

bool way_results_match(const struct question_answer *a, const struct question_answer *b)
{
	if (a->meaning == MEANING_UNKNOWN || b->meaning == MEANING_UNKNOWN)
		return (a->outcome == OUTCOME_OTHER) == (b->outcome == OUTCOME_OTHER);
	return !question_meanings_differ(a, b);
}

/* Returns true if the member's token gives `meaning`, the result that the cluster has recorded for
 * a test call. `way` selects the call's own mechanism or a substitute. A substitute counts only if
 * the token's tests have shown that the two results are equal. */
bool way_gives_meaning(const struct member_answers *member, const struct question_answer *meaning,
                       size_t way)
{
	struct question_answer answer;
	if (!way_find_answer(member, meaning->id, way, &answer))
		return false;
	if (way == WAY_DIRECT || way_is_wrong_input(meaning->id))
		return way_results_match(&answer, meaning);

	bool are_standard = answer.outcome == OUTCOME_STANDARD &&
	                    meaning->outcome == OUTCOME_STANDARD;
	return are_standard ||
	       (answer.meaning > MEANING_NAMED_MAX && answer.meaning == meaning->meaning);
}
