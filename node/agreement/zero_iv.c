#include "node/agreement/zero_iv.h"
#include "node/agreement/meanings.h"

bool zero_iv_is_in_question(uint64_t id)
{
	struct question question = question_from_id(id);
	return question.kind == CASE_ZERO_IV && (question.use & (CKF_ENCRYPT | CKF_WRAP));
}

bool zero_iv_is_replaced(const struct question_answer *answer)
{
	return question_is_answered(answer) && answer->meaning == MEANING_OWN_IV &&
	       zero_iv_is_in_question(answer->id);
}

uint32_t zero_iv_find_replacers(const struct agreement_view *view, uint64_t id)
{
	uint32_t members = 0;
	for (size_t i = 0; i < view->count; i++)
		if (zero_iv_is_replaced(question_answers_find(&view->members[i].answers, id)))
			members |= 1U << i;
	return members;
}

bool zero_iv_may_repeat(const struct agreement_view *view, uint64_t id, size_t member,
                        bool is_serving)
{
	uint32_t replacers = zero_iv_find_replacers(view, id);
	if (!replacers)
		return false;

	const struct question_answer *meanings[MEANINGS_MAX];
	size_t count = meanings_find(&view->meanings, id, meanings);
	for (size_t i = 0; i < count; i++)
		if (!zero_iv_is_replaced(meanings[i]))
			return true;

	return is_serving && !(replacers & 1U << member);
}

bool zero_iv_needs_routing(const struct agreement_view *view, size_t member)
{
	const struct question_answers *answers = &view->members[member].answers;
	for (size_t i = 0; i < answers->count; i++) {
		uint64_t id = answers->list[i].id;
		if (zero_iv_is_in_question(id) && zero_iv_may_repeat(view, id, member, true))
			return true;
	}
	return false;
}
