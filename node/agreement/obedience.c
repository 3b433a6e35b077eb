#include "node/agreement/obedience.h"
#include "backend/survey/option.h"
#include "node/agreement/meanings.h"

/* The ids of one test call in its two directions: sign and verify, encrypt and decrypt, or wrap and
 * unwrap. */
struct question_pair {
	uint64_t forth, back;

	/* The first direction: CKF_SIGN, CKF_ENCRYPT or CKF_WRAP. */
	CK_FLAGS use;
};

static struct question_pair find_pair(uint64_t id)
{
	struct question forth = question_from_id(id), back = forth;
	if (forth.use & (CKF_ENCRYPT | CKF_DECRYPT)) {
		forth.use = CKF_ENCRYPT;
		back.use = CKF_DECRYPT;
	} else if (forth.use & (CKF_WRAP | CKF_UNWRAP)) {
		forth.use = CKF_WRAP;
		back.use = CKF_UNWRAP;
	} else {
		forth.use = CKF_SIGN;
		back.use = CKF_VERIFY;
	}

	return (struct question_pair){ question_id(&forth), question_id(&back), forth.use };
}

/* ---- The members' answers */

static bool is_ignoring(const struct member_answers *member, uint64_t id)
{
	return option_is_ignored(question_answers_find(&member->answers, id), &member->answers);
}

static bool is_answering(const struct member_answers *member, uint64_t id)
{
	return question_is_answered(question_answers_find(&member->answers, id));
}

static bool was_asked(const struct member_answers *member, uint64_t id)
{
	return question_answers_find(&member->answers, id) != NULL;
}

bool obedience_is_lacking(const struct member_answers *member, uint64_t id)
{
	if (!option_is_in_question(id))
		return false;

	struct question_pair pair = find_pair(id);
	return is_ignoring(member, pair.forth) || is_ignoring(member, pair.back);
}

static uint32_t select_members(const struct agreement_view *view, uint64_t id,
                               bool (*is_wanted)(const struct member_answers *, uint64_t))
{
	uint32_t members = 0;
	for (size_t i = 0; i < view->count; i++)
		if (is_wanted(&view->members[i], id))
			members |= 1u << i;
	return members;
}

/* ---- The recorded meanings */

struct sorted_meanings {
	/* Whether a result is recorded that obeys the call's option, such as an OAEP label
	 * (`has_right`), and whether one is recorded that ignores it (`has_wrong`). */
	bool has_right, has_wrong;

	/* The members whose tokens give a recorded result that obeys the option. */
	uint32_t givers;
};

static struct sorted_meanings sort_meanings(const struct agreement_view *view, uint64_t id)
{
	const struct question_answer *meanings[MEANINGS_MAX];
	size_t count = meanings_find(&view->meanings, id, meanings);
	struct sorted_meanings sorted = { 0 };

	for (size_t n = 0; n < count; n++) {
		if (option_is_ignored(meanings[n], &view->meanings.lists[0])) {
			sorted.has_wrong = true;
			continue;
		}

		sorted.has_right = true;
		for (size_t i = 0; i < view->count; i++)
			if (way_gives_meaning(&view->members[i], meanings[n], WAY_DIRECT))
				sorted.givers |= 1u << i;
	}
	return sorted;
}

static uint32_t find_obeying(const struct agreement_view *view, uint64_t id)
{
	struct sorted_meanings meanings = sort_meanings(view, id);
	uint32_t members = meanings.givers;
	if (!meanings.has_right)
		members = select_members(view, id, is_answering);

	return members & ~select_members(view, id, is_ignoring);
}

/* ---- Ciphertexts from releases up to 0.5.0 */

/* Returns true if `answer` equals a result that the cluster has recorded for the test call `id`.
 * The `meaning` fields must be equal. The `outcome` fields need only agree on whether they are
 * OUTCOME_STANDARD, because an older node may have recorded a result without classifying it. */
static bool is_recorded(const struct agreement_view *view, uint64_t id,
                        const struct question_answer *answer)
{
	const struct question_answer *meanings[MEANINGS_MAX];
	size_t count = meanings_find(&view->meanings, id, meanings);
	bool is_standard = answer->outcome == OUTCOME_STANDARD;

	for (size_t i = 0; i < count; i++)
		if (meanings[i]->meaning == answer->meaning &&
		    (meanings[i]->outcome == OUTCOME_STANDARD) == is_standard)
			return true;
	return false;
}

static bool has_served_without_record(const struct agreement_view *view,
                                      const struct member_answers *member)
{
	return (view->is_upgraded && !view->meanings.version) || view->meanings.is_full ||
	       member_ids_have(&view->meanings.awaited, member->id);
}

/* Returns true if `member` is needed to decrypt or unwrap old data. Its token ignores an option of
 * the mechanism, such as an OAEP label. Under an older release it may still have encrypted or
 * wrapped such data, which tokens that obey the option cannot open. */
static bool is_old_opener(const struct agreement_view *view, const struct member_answers *member,
                          struct question_pair pair)
{
	const struct question_answer *made = question_answers_find(&member->answers, pair.forth);
	if (!question_is_answered(made) || !is_answering(member, pair.back) ||
	    !is_ignoring(member, pair.back))
		return false;

	/* If this member's ciphertexts are standard, any member that obeys the option can decrypt
	 * them. */
	if (made->outcome == OUTCOME_STANDARD && find_obeying(view, pair.back))
		return false;

	return is_recorded(view, pair.forth, made) || is_recorded(view, pair.back, made) ||
	       has_served_without_record(view, member);
}

uint32_t obedience_find_old_openers(const struct agreement_view *view, uint64_t id)
{
	struct question_pair pair = find_pair(id);
	if (!option_is_in_question(id) || pair.use == CKF_SIGN)
		return 0;

	uint32_t members = 0;
	for (size_t i = 0; i < view->count; i++)
		if (is_old_opener(view, &view->members[i], pair))
			members |= 1u << i;
	return members;
}

/* Returns the bit mask of the members that may serve the test call `id`, because they obey its
 * option, such as an OAEP label.
 *
 * An older release may have made ciphertexts that ignore the option, and a result that obeys it may
 * not be recorded yet. Serving the call would then add a second format, so no member is returned
 * unless the two formats can coexist. For that, a failed decryption must be retried on the other
 * members. That is limited to RSA, because a
 * multi-part GCM decryption cannot be repeated. */
static uint32_t find_servers(const struct agreement_view *view, uint64_t id)
{
	bool allows_two_formats = question_from_id(id).key_type == CKK_RSA;
	struct sorted_meanings meanings = sort_meanings(view, id);

	if (!meanings.has_right && !allows_two_formats && obedience_find_old_openers(view, id))
		return 0;
	return find_obeying(view, id);
}

/* ---- Rulings */

static bool is_ignored_anywhere(const struct agreement_view *view, uint64_t id)
{
	struct question_pair pair = find_pair(id);
	return select_members(view, id, obedience_is_lacking) ||
	       sort_meanings(view, pair.forth).has_wrong ||
	       sort_meanings(view, pair.back).has_wrong;
}

static bool needs_ruling(const struct agreement_view *view, uint64_t id)
{
	if (!option_is_in_question(id))
		return false;
	if (is_ignored_anywhere(view, id))
		return true;
	if (!select_members(view, id, is_answering))
		return false;

	struct question_pair pair = find_pair(id);
	bool is_one_way = pair.use == CKF_ENCRYPT && !select_members(view, pair.back, is_answering);
	return is_one_way || is_ignored_anywhere(view, way_find_plain(id));
}

/* Returns true if the status should warn that no member gives a recorded result of the test call
 * `id` any more. The call has an option, such as an OAEP label. Either no member is left that gives
 * the recorded result which obeys the option, or none is left to decrypt old ciphertexts that
 * ignored it. A recorded signing or encryption that ignored the option gives no warning, because
 * the cluster refuses such calls on purpose. */
static bool is_meaning_lost(const struct agreement_view *view, uint64_t id)
{
	struct question_pair pair = find_pair(id);
	struct sorted_meanings meanings = sort_meanings(view, id);
	bool has_old_format = meanings.has_wrong && id == pair.back && pair.use != CKF_SIGN;

	return (has_old_format || (meanings.has_right && !meanings.givers)) &&
	       !obedience_find_old_openers(view, id);
}

bool obedience_judge(const struct agreement_view *view, struct ruling *ruling)
{
	if (!needs_ruling(view, ruling->id))
		return false;

	struct question_pair pair = find_pair(ruling->id);
	uint32_t servers = find_servers(view, ruling->id);

	/* Refuse to sign, encrypt or wrap if no member could verify, decrypt or unwrap the result.
	 * There are two exceptions: the tokens lack the reverse operation altogether, or the key is
	 * wrapped by CBC, which C_Decrypt can undo. */
	bool is_cbc = option_wraps_by_cbc(question_from_id(ruling->id).mechanism, pair.use);
	if (!find_servers(view, pair.back) && !is_cbc && select_members(view, pair.back, was_asked))
		servers = 0;
	if (ruling->id == pair.back)
		ruling->old_openers = obedience_find_old_openers(view, ruling->id);

	ruling->is_about_option = true;
	ruling->servers[WAY_DIRECT] = servers | ruling->old_openers;
	ruling->default_iv_servers = find_obeying(view, ruling->id) |
	                             select_members(view, ruling->id, is_ignoring);
	ruling->meaning_count = is_meaning_lost(view, ruling->id);
	return true;
}

/* ---- Holders of a resident key */

/* Returns the bit mask of the members that support the mechanism of the test call `id`, but refuse
 * or ignore the option that this call adds, such as an OAEP label. */
static uint32_t find_unable(const struct agreement_view *view, uint64_t id)
{
	if (!option_is_in_question(id) || !select_members(view, find_pair(id).forth, is_answering))
		return 0;

	uint64_t usual = option_find_general_question(way_find_plain(id));
	return select_members(view, usual, is_answering) & ~find_obeying(view, id);
}

bool obedience_are_holders_unable(const struct agreement_view *view, const struct route_call *call)
{
	uint32_t unable = 0;
	for (size_t i = 0; i < call->questions.count; i++)
		unable |= find_unable(view, call->questions.ids[i]);

	size_t count = 0;
	for (size_t i = 0; i < view->count; i++)
		if (unable & 1u << i && member_ids_have(call->holders, view->members[i].id))
			count++;
	return count == call->holders->count;
}
