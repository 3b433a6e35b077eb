#include "node/agreement/meanings.h"
#include "node/agreement/obedience.h"
#include "node/agreement/ways.h"
#include "node/agreement/zero_iv.h"
#include <stdlib.h>
#include <string.h>

#define ALL_MEMBERS UINT32_MAX

/* ---- The lists of recorded results (meanings) */

size_t meanings_find(const struct meanings *meanings, uint64_t id,
                     const struct question_answer *out[MEANINGS_MAX])
{
	size_t count = 0;
	while (count < MEANINGS_MAX &&
	       (out[count] = question_answers_find(&meanings->lists[count], id)))
		count++;
	return count;
}

static size_t count_meanings(const struct meanings *meanings, uint64_t id)
{
	const struct question_answer *found[MEANINGS_MAX];
	return meanings_find(meanings, id, found);
}

/* Records `answer` as a further right result of its test call, unless an equal one is recorded. If
 * the call has MEANINGS_MAX results already, the last one is replaced. */
static enum err add_meaning(struct meanings *meanings, const struct question_answer *answer)
{
	const struct question_answer *found[MEANINGS_MAX];
	size_t count = meanings_find(meanings, answer->id, found);
	for (size_t i = 0; i < count; i++)
		if (way_results_match(found[i], answer))
			return ERR_OK;

	return question_answers_set(&meanings->lists[count < MEANINGS_MAX ? count : count - 1],
	                            answer);
}

static void remove_meanings(struct meanings *meanings, uint64_t id)
{
	const struct question_answer *found[MEANINGS_MAX];
	for (size_t i = meanings_find(meanings, id, found); i-- > 0;) {
		struct question_answers *answers = &meanings->lists[i];
		size_t index = (size_t)(found[i] - answers->list);
		memmove(&answers->list[index], &answers->list[index + 1],
		        (--answers->count - index) * sizeof *answers->list);
	}
}

/* Returns the number of the first mechanism with which the member's token gives a result that is
 * recorded as right for the test call `id`. WAY_DIRECT is the call's own mechanism, and the other
 * numbers are equivalent ones (ways.h). Returns WAY_COUNT if there is none. */
static size_t find_way(const struct meanings *meanings, const struct member_answers *member,
                       uint64_t id)
{
	const struct question_answer *found[MEANINGS_MAX];
	size_t count = meanings_find(meanings, id, found);

	for (size_t way = 0; way < WAY_COUNT; way++)
		for (size_t i = 0; i < count; i++)
			if (way_gives_meaning(member, found[i], way))
				return way;
	return WAY_COUNT;
}

/* ---- Choosing the result to record for a new test call */

/* Returns the anchor of the test call `id`. That is the basic test (CASE_PLAIN) with the same
 * mechanism and key type, and the result for `id` must be consistent with its result. For the
 * padded AES key wrap mechanisms, the anchor is always the wrapping test, even if `id` unwraps.
 * Otherwise the slot might not unwrap what it wraps. */
static uint64_t find_anchor(uint64_t id)
{
	struct question question = question_from_id(id);
	question.kind = CASE_PLAIN;
	if (way_is_translated(question.mechanism))
		question.use = CKF_WRAP;
	return question_id(&question);
}

/* Lists the results that the members in the bit mask `counted` gave for the test call `id`, and
 * returns their number. `id` may be a special case of a basic test, its anchor. If the anchor has a
 * recorded result, only members that give that result are listed. Each one's result for `id` is
 * then taken from the same mechanism, which may be a substitute for the named one. */
static size_t list_candidates(const struct agreement_view *view, uint32_t counted, uint64_t id,
                              struct question_answer out[NODES_MAX])
{
	uint64_t anchor = find_anchor(id);
	bool is_anchored = anchor != id && count_meanings(&view->meanings, anchor);
	size_t count = 0;

	for (size_t i = 0; i < view->count; i++) {
		size_t way = is_anchored ? find_way(&view->meanings, &view->members[i], anchor)
		                         : WAY_DIRECT;
		count += (counted & 1u << i) && way < WAY_COUNT &&
		         !obedience_is_lacking(&view->members[i], id) &&
		         way_find_answer(&view->members[i], id, way, &out[count]);
	}
	return count;
}

bool meanings_is_pending(const struct agreement_view *view, uint64_t id)
{
	struct question_answer candidates[NODES_MAX];
	return !count_meanings(&view->meanings, id) &&
	       list_candidates(view, ALL_MEMBERS, id, candidates);
}

/* Picks which of the members' results for one test call to record. The result that the standard
 * prescribes wins if some member gives it, and otherwise the most common one. In a tie the oldest
 * member wins. For an RSA decryption with invalid padding the most common result always wins, which
 * keeps the most members in service. There, a token that returns a random plaintext is as good as
 * one that returns an error. */
static struct question_answer pick_candidate(const struct question_answer *candidates, size_t count)
{
	struct question question = question_from_id(candidates[0].id);
	bool is_rsa_padding = question.mechanism == CKM_RSA_PKCS &&
	                      (question.kind == CASE_WRONG_PADDING ||
	                       question.kind == CASE_DAMAGED_KEY);

	size_t best = 0, best_votes = 0, bonus = is_rsa_padding ? 0 : count;
	for (size_t i = 0; i < count; i++) {
		size_t votes = candidates[i].outcome == OUTCOME_STANDARD ? bonus : 0;
		for (size_t j = 0; j < count; j++)
			votes += candidates[j].meaning == candidates[i].meaning &&
			         candidates[j].outcome == candidates[i].outcome;
		if (votes > best_votes) {
			best = i;
			best_votes = votes;
		}
	}

	return candidates[best];
}

/* Returns true if a token shortens a Diffie-Hellman or ECDH secret by keeping its leading bytes.
 * PKCS#11 says: "The truncation removes bytes from the leading end of the secret value." Such a
 * result is never recorded as right. The derived keys would not match those of the other party, and
 * the cluster could never move to tokens that follow the standard. */
static bool truncates_wrongly(const struct question_answer *answer)
{
	CK_MECHANISM_TYPE mechanism = question_from_id(answer->id).mechanism;
	bool is_agreed = mechanism == CKM_ECDH1_DERIVE || mechanism == CKM_ECDH1_COFACTOR_DERIVE ||
	                 mechanism == CKM_DH_PKCS_DERIVE;
	return is_agreed && answer->outcome == OUTCOME_OTHER &&
	       answer->meaning == MEANING_LEADING_BYTES;
}

/* Returns true if `answer` shows that a token derives DES keys without setting their parity bits.
 * Such a token cannot share this work with tokens that set the bits, because they would derive
 * different key values. */
static bool is_unfit_for_mixing(const struct question_answer *answer)
{
	return question_from_id(answer->id).kind == CASE_DES_KEY &&
	       answer->outcome == OUTCOME_OTHER;
}

/* Returns true if a member in the bit mask `counted` has no result for the test call `id`. If
 * another member has one, the cluster must have tokens of different models, because tokens of one
 * model support the same calls. */
static bool is_unanswered_by_one(const struct agreement_view *view, uint32_t counted, uint64_t id)
{
	for (size_t i = 0; i < view->count; i++)
		if (counted & 1u << i &&
		    !question_is_answered(question_answers_find(&view->members[i].answers, id)))
			return true;
	return false;
}

/* Returns the answer of a member in the bit mask `counted` that replaces the IV of zeros in the
 * question `id`, or NULL. The member need not give the anchor's result, because such a token may
 * refuse every other IV. */
static const struct question_answer *find_replaced_iv(const struct agreement_view *view,
                                                      uint32_t counted, uint64_t id)
{
	uint32_t replacers = counted & zero_iv_find_replacers(view, id);
	for (size_t i = 0; i < view->count; i++)
		if (replacers & 1U << i)
			return question_answers_find(&view->members[i].answers, id);
	return NULL;
}

/* Picks one of the members' results for the test call `id`, and records it as the right one. It
 * records nothing if there is no result yet, or if the basic test of the mechanism (the anchor)
 * must be decided first. With `waits`, a non-standard result is not recorded yet, because a member
 * that has not published its results may give the standard one. Neither is the keeping of an IV of
 * zeros, because that member may replace it. */
static enum err record_question(struct agreement_view *view, uint32_t counted, uint64_t id,
                                struct meanings_step *step, bool waits)
{
	const struct question_answer *replaced = find_replaced_iv(view, counted, id);
	if (replaced) {
		step->has_changed = true;
		return add_meaning(&view->meanings, replaced);
	}

	struct question_answer candidates[NODES_MAX];
	uint64_t anchor = find_anchor(id);
	bool waits_for_anchor = anchor != id && !count_meanings(&view->meanings, anchor) &&
	                        list_candidates(view, counted, anchor, candidates);
	size_t count = waits_for_anchor ? 0 : list_candidates(view, counted, id, candidates);
	if (!count)
		return ERR_OK;

	struct question_answer meaning = pick_candidate(candidates, count);
	if (truncates_wrongly(&meaning) ||
	    (is_unfit_for_mixing(&meaning) && is_unanswered_by_one(view, counted, id)))
		meaning = (struct question_answer){ .id = id, .outcome = OUTCOME_STANDARD };

	if (waits && (meaning.outcome == OUTCOME_OTHER || zero_iv_is_in_question(id))) {
		step->is_deferred = true;
		return ERR_OK;
	}

	step->has_changed = true;
	return add_meaning(&view->meanings, &meaning);
}

/* Returns the bit mask of the members whose test results may be recorded as right. Normally that is
 * all members. After an upgrade, the results of some members that served under the older release
 * may still be missing (`awaited`). Applications may depend on any of these results. So until all
 * have arrived, only the older members that have reported (`heard`) count, and no new member
 * does. */
static uint32_t find_counted(const struct agreement_view *view)
{
	uint32_t counted = 0;
	for (size_t i = 0; i < view->count; i++)
		if (!view->meanings.awaited.count ||
		    member_ids_have(&view->meanings.heard, view->members[i].id))
			counted |= 1u << i;
	return counted;
}

static bool have_all_published(const struct agreement_view *view,
                               const struct member_ids *configured)
{
	for (size_t i = 0; i < configured->count; i++)
		if (agreement_view_find(view, configured->list[i]) == view->count)
			return false;
	return true;
}

/* Records a right result for each test call that has none. The first pass handles the basic test of
 * each mechanism (its anchor). The second handles the special cases, whose results must be
 * consistent with the anchor's. */
static enum err record_questions(struct agreement_view *view, struct meanings_step *step)
{
	uint32_t counted = find_counted(view);
	bool waits = step->is_patient && !view->is_upgraded &&
	             !have_all_published(view, step->configured);

	size_t count;
	uint64_t *ids = agreement_view_list_questions(view, &count);
	enum err err = ids ? ERR_OK : ERR_NO_MEMORY;

	for (int pass = 0; pass < 2; pass++)
		for (size_t i = 0; err == ERR_OK && i < count; i++)
			if (!count_meanings(&view->meanings, ids[i]) &&
			    (find_anchor(ids[i]) == ids[i]) == (pass == 0))
				err = record_question(view, counted, ids[i], step, waits);

	free(ids);
	return err;
}

/* ---- Members that served calls before the cluster was upgraded */

/* Returns true if the recorded results of the test call `id` should be dropped, so that a single
 * one is chosen. That is so for a wrapping or an invalid input with several recorded results, and
 * for a wrapping whose basic test (anchor) has several. Dropping them is safe. An application could
 * never choose the member that served it, so it cannot depend on the format of a new wrapped key,
 * or on the reaction to an invalid input. */
static bool is_decided_again(const struct meanings *meanings, uint64_t id)
{
	bool is_wrap = question_from_id(id).use == CKF_WRAP;
	return ((is_wrap || way_is_wrong_input(id)) && count_meanings(meanings, id) > 1) ||
	       (is_wrap && count_meanings(meanings, find_anchor(id)) > 1);
}

/* Records all results of a member that served before the upgrade, because applications may depend
 * on them. */
static enum err add_served(struct meanings *meanings, const struct member_answers *member)
{
	enum err err = ERR_OK;
	for (size_t i = 0; err == ERR_OK && i < member->answers.count; i++)
		if (question_is_answered(&member->answers.list[i]))
			err = add_meaning(meanings, &member->answers.list[i]);

	member_ids_remove(&meanings->awaited, member->id);
	member_ids_add(&meanings->heard, member->id);
	return err;
}

/* Removes the recorded results of the test calls that is_decided_again selects, so that a single
 * result is chosen later. The loop runs backwards, so that a special case is checked before the
 * basic test of its mechanism, which is earlier in the list. That check reads the basic test's
 * results, so they must not be removed yet. */
static void remove_decided_again(struct meanings *meanings)
{
	for (size_t i = meanings->lists[0].count; i-- > 0;)
		if (is_decided_again(meanings, meanings->lists[0].list[i].id))
			remove_meanings(meanings, meanings->lists[0].list[i].id);
}

static enum err hear_awaited(struct agreement_view *view, struct meanings_step *step)
{
	struct meanings *meanings = &view->meanings;
	enum err err = ERR_OK;
	size_t before = meanings->awaited.count;

	for (size_t i = 0; i < view->removed.count; i++)
		member_ids_remove(&meanings->awaited, view->removed.list[i]);
	for (size_t i = 0; err == ERR_OK && i < view->count; i++)
		if (member_ids_have(&meanings->awaited, view->members[i].id))
			err = add_served(meanings, &view->members[i]);

	if (meanings->awaited.count != before) {
		step->has_changed = true;
		remove_decided_again(meanings);
	}
	return err;
}

enum err meanings_update(struct agreement_view *view, struct meanings_step *step)
{
	step->is_deferred = false;
	step->has_changed = view->is_upgraded && !view->meanings.version;
	if (step->has_changed)
		view->meanings.awaited = *step->configured;

	if (view->meanings.is_full)
		return ERR_OK;
	enum err err = hear_awaited(view, step);
	return err == ERR_OK ? record_questions(view, step) : err;
}

/* ---- The administrator's choice */

static bool is_given(const struct agreement_view *view, uint64_t id)
{
	for (size_t i = 0; i < view->count; i++)
		if (find_way(&view->meanings, &view->members[i], id) < WAY_COUNT)
			return true;
	return false;
}

static bool is_answered(const struct agreement_view *view, uint64_t id)
{
	for (size_t i = 0; i < view->count; i++)
		if (question_is_answered(question_answers_find(&view->members[i].answers, id)) &&
		    !obedience_is_lacking(&view->members[i], id))
			return true;
	return false;
}

static enum err choose_question(struct agreement_view *view, struct meanings_choice *choice,
                                uint64_t id)
{
	struct meanings *meanings = &view->meanings;
	const struct member_answers *member = &view->members[choice->member];
	struct question_answer answer;
	size_t count = count_meanings(meanings, id);
	bool keeps_earlier = question_from_id(id).use == CKF_UNWRAP && !way_is_wrong_input(id);
	bool is_disputed = count > 1 && !keeps_earlier, is_lost = count && !is_given(view, id);
	bool has_answer = way_find_answer(member, id, WAY_DIRECT, &answer) &&
	                  !obedience_is_lacking(member, id);

	/* An older release may have encrypted data on a token that ignored a part of the
	 * mechanism's parameter, such as an OAEP label. That data can be decrypted only while that
	 * token's result stays recorded. So only a forced choice replaces the result. */
	if (obedience_find_old_openers(view, id) && !(has_answer && choice->is_forced))
		return ERR_OK;

	if (!has_answer) {
		bool is_dropped = is_lost && !is_answered(view, id);
		choice->changed += is_dropped;
		if (is_dropped)
			remove_meanings(meanings, id);
		return ERR_OK;
	}

	if (!is_disputed && !is_lost &&
	    !(choice->is_forced && find_way(meanings, member, id) != WAY_DIRECT))
		return ERR_OK;

	choice->changed++;
	if (!keeps_earlier)
		remove_meanings(meanings, id);
	return add_meaning(meanings, &answer);
}

enum err meanings_choose(struct agreement_view *view, struct meanings_choice *choice)
{
	size_t count;
	uint64_t *ids = agreement_view_list_questions(view, &count);
	enum err err = ids ? ERR_OK : ERR_NO_MEMORY;
	choice->changed = 0;

	for (size_t i = 0; err == ERR_OK && i < count; i++)
		if (choice->mechanism == MEANINGS_ALL_MECHANISMS ||
		    choice->mechanism == question_from_id(ids[i]).mechanism)
			err = choose_question(view, choice, ids[i]);

	free(ids);
	return err;
}
