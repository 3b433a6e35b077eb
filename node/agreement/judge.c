#include "node/agreement/judge.h"
#include "backend/survey/option.h"
#include "common/base/array.h"
#include "common/cryptoki/key/key_state.h"
#include "node/agreement/meanings.h"
#include "node/agreement/obedience.h"
#include "node/agreement/zero_iv.h"
#include <stdlib.h>

static uint32_t join_ways(const uint32_t servers[WAY_COUNT])
{
	uint32_t members = 0;
	for (size_t way = 0; way < WAY_COUNT; way++)
		members |= servers[way];
	return members;
}

uint32_t ruling_find_servers(const struct ruling *ruling)
{
	return join_ways(ruling->servers);
}

const struct ruling *rulings_find(const struct rulings *rulings, uint64_t id)
{
	size_t index = array_find_key(rulings->list, rulings->count, sizeof *rulings->list, id);
	if (index < rulings->count && rulings->list[index].id == id)
		return &rulings->list[index];
	return NULL;
}

void rulings_finish(struct rulings *rulings)
{
	free(rulings->list);
	*rulings = (struct rulings){ 0 };
}

/* ---- The ruling for one question (one test call of the token survey) */

/* Finds the members whose tokens give a result that the cluster has recorded as right for the test
 * call ruling->id. It adds them to the bit masks ruling->servers, by the mechanism used, and
 * ruling->givers, by the result. */
static void find_givers(const struct agreement_view *view, struct ruling *ruling)
{
	const struct question_answer *meanings[MEANINGS_MAX];
	ruling->meaning_count = meanings_find(&view->meanings, ruling->id, meanings);

	for (size_t i = 0; i < view->count; i++)
		for (size_t way = 0; way < WAY_COUNT; way++)
			for (size_t j = 0; j < ruling->meaning_count; j++) {
				if (!way_gives_meaning(&view->members[i], meanings[j], way))
					continue;
				ruling->servers[way] |= 1u << i;
				ruling->givers[j] |= 1u << i;
			}
}

static uint32_t find_answering(const struct agreement_view *view, uint64_t id, size_t way)
{
	struct question_answer answer;
	uint32_t members = 0;
	for (size_t i = 0; i < view->count; i++)
		if (way_find_answer(&view->members[i], id, way, &answer))
			members |= 1u << i;
	return members;
}

/* Returns true if every token that was given the test call `id` has refused it. Real calls of that
 * form can then go to any token, which refuses them itself. Returns false after any other outcome,
 * such as a crash of the module or an unrecorded result, because the node must keep the calls away
 * from such a token. */
static bool is_refused_by_all(const struct agreement_view *view, uint64_t id)
{
	for (size_t i = 0; i < view->count; i++) {
		const struct question_answer *answer =
			question_answers_find(&view->members[i].answers, id);
		if (answer && answer->outcome != OUTCOME_REFUSED)
			return false;
	}
	return true;
}

/* Decides which members may serve calls that may have an invalid input, such as a damaged
 * signature. It starts from the members that serve the call with valid input (`plain`). It drops
 * those whose test with the invalid input gave another result than the recorded one. Returns false,
 * for no ruling, if `plain` is NULL or no result is recorded. It also does if no member is left,
 * because valid inputs would then be refused too. */
static bool judge_wrong_input(const struct agreement_view *view, const struct ruling *plain,
                              struct ruling *ruling)
{
	for (size_t way = 0; plain && way < WAY_COUNT; way++)
		ruling->servers[way] = plain->servers[way] &
		                       (ruling->servers[way] |
		                        ~find_answering(view, ruling->id, way));
	return plain && ruling->meaning_count && ruling_find_servers(ruling);
}

/* Fills `ruling` with the members that may serve real calls like the test call ruling->id. Returns
 * false if such calls need no restriction. Many test calls are special cases, such as an empty
 * input, of a basic test with the same mechanism and key type. `plain` is the ruling for that basic
 * test. It is NULL if there is none, or if this is the basic test itself. */
static bool judge_question(const struct agreement_view *view, const struct ruling *plain,
                           struct ruling *ruling)
{
	if (obedience_judge(view, ruling))
		return true;
	if (view->is_upgraded && !view->meanings.version)
		return false;

	find_givers(view, ruling);
	if (way_is_wrong_input(ruling->id))
		return judge_wrong_input(view, plain, ruling);

	/* If the cluster has recorded several formats of wrapped keys for this mechanism,
	 * unwrapping tries each of them, in a special case too. So a member need not give one
	 * particular result here. It may serve if it serves the basic case (`plain`), and its token
	 * supports this special case. */
	if (plain && plain->meaning_count > 1 && question_from_id(ruling->id).use == CKF_UNWRAP) {
		for (size_t way = 0; way < WAY_COUNT; way++)
			ruling->servers[way] = plain->servers[way] &
			                       find_answering(view, ruling->id, way);
		return ruling_find_servers(ruling);
	}

	if (ruling->meaning_count)
		return true;

	ruling->is_pending = !view->meanings.is_full && meanings_is_pending(view, ruling->id);
	if (view->meanings.is_full)
		ruling->servers[WAY_DIRECT] = find_answering(view, ruling->id, WAY_DIRECT);
	return !is_refused_by_all(view, ruling->id);
}

enum err rulings_judge(const struct agreement_view *view, struct rulings *out)
{
	size_t count;
	*out = (struct rulings){ 0 };

	uint64_t *ids = agreement_view_list_questions(view, &count);
	out->list = ids ? calloc(count + 1, sizeof *out->list) : NULL;
	for (size_t i = 0; out->list && i < count; i++) {
		struct ruling ruling = { .id = ids[i] };
		if (judge_question(view, rulings_find(out, way_find_plain(ids[i])), &ruling))
			out->list[out->count++] = ruling;
	}

	free(ids);
	return out->list ? ERR_OK : ERR_NO_MEMORY;
}

/* ---- All rulings together */

/* Returns true if the member has served under an older release, and the cluster has not yet
 * recorded its token's test results. Until then, the member keeps passing calls to its token
 * unchanged. */
static bool is_awaited(const struct agreement_view *view, size_t member)
{
	return member_ids_have(&view->meanings.awaited, view->members[member].id);
}

bool rulings_are_direct(const struct rulings *rulings, const struct agreement_view *view,
                        size_t member)
{
	for (size_t i = 0; !is_awaited(view, member) && i < rulings->count; i++) {
		const struct ruling *ruling = &rulings->list[i];
		if (ruling->is_about_option)
			continue;

		if (!(ruling->servers[WAY_DIRECT] & 1u << member) || ruling->meaning_count > 1)
			return false;
	}
	return !zero_iv_needs_routing(view, member);
}

struct ruled_uses rulings_find_uses(const struct rulings *rulings, CK_MECHANISM_TYPE mechanism)
{
	struct ruled_uses uses = { 0, 0 };
	CK_FLAGS served = 0;
	for (size_t i = array_find_key(rulings->list, rulings->count, sizeof *rulings->list,
	                               question_with_mechanism(0, mechanism));
	     i < rulings->count; i++) {
		const struct ruling *ruling = &rulings->list[i];
		struct question question = question_from_id(ruling->id);
		uint32_t servers = ruling_find_servers(ruling);
		if (question.mechanism != mechanism)
			break;
		if (question.kind != CASE_PLAIN)
			continue;

		if (servers || ruling->is_pending)
			served |= question.use;
		if (servers & ~ruling->servers[WAY_DIRECT])
			uses.translated |= question.use;
		if (!ruling->is_about_option)
			uses.unserved |= question.use;
	}

	uses.unserved &= ~served;
	return uses;
}

/* ---- Routing one call */

static bool is_about_input(enum question_case kind)
{
	return (kind >= CASE_EMPTY && kind <= CASE_LONG_INPUT) || kind >= CASE_WRONG_LENGTH;
}

static void add_question(struct question_set *set, uint64_t id)
{
	if (set->count < QUESTIONS_PER_CALL_MAX)
		set->ids[set->count++] = id;
}

/* Lists in `out` the test calls whose results decide which members may serve `call`. The basic test
 * of its mechanism always applies, and so do the tests of the special cases that `call` shows, such
 * as a wrong length. Other invalid inputs, such as a damaged signature, cannot be seen in advance,
 * so their tests apply to every call with input. With `is_trial`, the call only begins an operation
 * and has no input. */
void route_classify(const struct question_call *call, bool is_trial, struct route_call *out)
{
	struct question_set shown, possible = { .count = 0 };
	*out = (struct route_call){ .mechanism = call->row.type };
	out->has_parameter = call->mechanism->parameter_case == CRATON__MECHANISM__PARAMETER_RAW &&
	                     call->mechanism->raw.len;
	out->has_plain_parameter = out->has_parameter &&
	                           !option_list_for_use(call->mechanism, call->use);
	out->has_token_key = key_is_stored_or_copy(call->key);

	question_classify(call, &shown);
	if (shown.count)
		add_question(&out->questions, way_find_plain(shown.ids[0]));
	for (size_t i = 0; i < shown.count; i++) {
		enum question_case kind = question_from_id(shown.ids[i]).kind;
		if (kind == CASE_PLAIN || (is_trial && is_about_input(kind)))
			continue;

		if (kind >= CASE_WRONG_LENGTH)
			add_question(&out->wrong_inputs, shown.ids[i]);
		else
			add_question(&out->questions, shown.ids[i]);
	}

	if (!is_trial)
		question_list_wrong_inputs(call, &possible);
	for (size_t i = 0; i < possible.count; i++) {
		enum question_case kind = question_from_id(possible.ids[i]).kind;
		if (kind != CASE_WRONG_LENGTH && kind != CASE_WRONG_SIGNATURE_LENGTH)
			add_question(&out->wrong_inputs, possible.ids[i]);
	}
}

/* Returns the error code for a call that no member may serve. It is the code that a token would
 * return if it lacked the feature that the test call ruling->id checks. */
static CK_RV find_refusal(const struct ruling *ruling)
{
	struct question question = question_from_id(ruling->id);
	if (question.kind == CASE_PLAIN && ruling->is_about_option)
		return CKR_MECHANISM_PARAM_INVALID;
	if (question.kind == CASE_PLAIN)
		return question.variant > 1 ? CKR_MECHANISM_PARAM_INVALID : CKR_MECHANISM_INVALID;
	if (question.kind <= CASE_LONG_INPUT)
		return question.use == CKF_DECRYPT ? CKR_ENCRYPTED_DATA_LEN_RANGE
		                                   : CKR_DATA_LEN_RANGE;
	if (question.kind <= CASE_LONG_KEY)
		return CKR_KEY_SIZE_RANGE;
	if (question.kind <= CASE_BIT_OFFSET || question.kind > CASE_STATED_ODD_LENGTH)
		return CKR_MECHANISM_PARAM_INVALID;
	return question.use == CKF_WRAP ? CKR_KEY_NOT_WRAPPABLE : CKR_TEMPLATE_INCONSISTENT;
}

struct route route_direct(CK_MECHANISM_TYPE mechanism)
{
	return (struct route){ .action = ROUTE_SERVE,
		               .mechanisms = { mechanism },
		               .mechanism_count = 1 };
}

/* The members that may still serve a call, while the rulings for the call are applied one after the
 * other. Sets of members are bit masks, and `self` has only this member's bit. */
struct narrowing {
	uint32_t self, servers[WAY_COUNT];
	bool tries_all;
	struct route route;
};

/* Drops the members that `ruling` does not allow. Returns false, and changes nothing, if no member
 * would be left. */
static bool narrow_servers(struct narrowing *narrowing, const struct ruling *ruling)
{
	uint32_t left[WAY_COUNT];
	for (size_t way = 0; way < WAY_COUNT; way++)
		left[way] = narrowing->servers[way] & ruling->servers[way];

	if (!join_ways(left))
		return false;

	for (size_t way = 0; way < WAY_COUNT; way++)
		narrowing->servers[way] = left[way];
	if (!narrowing->route.question && !(join_ways(left) & narrowing->self))
		narrowing->route.question = ruling->id;
	return true;
}

/* Notes whether the call's ciphertext or wrapped key may be in one of several formats, because
 * tokens or older releases have produced different ones. If so, this member will try each format
 * that it knows (`tries_all`). `others_unwrap_more` is set if other members know further
 * formats. */
static void note_formats(struct narrowing *narrowing, const struct ruling *ruling)
{
	if (ruling->old_openers) {
		narrowing->tries_all = narrowing->route.has_old_format = true;
		if (ruling->servers[WAY_DIRECT] != ruling->old_openers)
			narrowing->route.others_unwrap_more = true;
	}
	if (ruling->meaning_count < 2 || question_from_id(ruling->id).use != CKF_UNWRAP)
		return;

	narrowing->tries_all = true;
	for (size_t i = 0; i < ruling->meaning_count; i++)
		if (ruling->givers[i] && !(ruling->givers[i] & narrowing->self))
			narrowing->route.others_unwrap_more = true;
}

static void list_mechanisms(struct narrowing *narrowing, const struct member_answers *member,
                            uint64_t id)
{
	struct route *route = &narrowing->route;
	for (size_t way = 0; way < WAY_COUNT && (narrowing->tries_all || !route->mechanism_count);
	     way++)
		if (narrowing->servers[way] & narrowing->self)
			route->mechanisms[route->mechanism_count++] = way_find_mechanism(member, id,
			                                                                 way);

	route->action = route->mechanism_count ? ROUTE_SERVE : ROUTE_LEAVE;
}

static uint32_t find_candidates(const struct agreement_view *view, const struct route_call *call)
{
	if (!call->holders)
		return UINT32_MAX;

	uint32_t candidates = 0;
	for (size_t i = 0; i < view->count; i++)
		if (member_ids_have(call->holders, view->members[i].id))
			candidates |= 1u << i;
	return candidates;
}

/* Returns the ruling (the set of members that may serve) that `member` must follow for the test
 * call `id`, or NULL. A member of an upgraded cluster whose test results are not recorded yet is
 * exempt from most rulings. It follows only those that keep calls from tokens which ignore a part
 * of the mechanism's parameter, such as an OAEP label. */
static const struct ruling *find_binding(const struct rulings *rulings,
                                         const struct agreement_view *view, size_t member,
                                         uint64_t id)
{
	const struct ruling *ruling = rulings_find(rulings, id);
	if (ruling && !is_awaited(view, member))
		return ruling;

	if (!ruling && option_is_in_question(id))
		ruling = rulings_find(rulings, option_find_general_question(id));
	return ruling && ruling->is_about_option ? ruling : NULL;
}

static struct route refuse_call(const struct agreement_view *view, const struct ruling *ruling)
{
	bool are_answers_missing = !view->meanings.version || view->meanings.awaited.count;
	return (struct route){ .action = ROUTE_REFUSE,
		               .question = ruling->id,
		               .rv = find_refusal(ruling),
		               .may_differ = ruling->is_about_option && are_answers_missing };
}

/* Decides whether `member` serves `call`, leaves it to another member, delays it or refuses it. A
 * member may serve a key wrap call with an equivalent mechanism, but not if the call has a
 * parameter. That parameter is an IV, and each of these mechanisms has an IV of another size. */
static struct route follow_rulings(const struct rulings *rulings, const struct agreement_view *view,
                                   size_t member, const struct route_call *call)
{
	struct narrowing narrowing = { .self = 1u << member };
	bool is_ruled = false;
	for (size_t way = 0; way < (call->has_parameter ? 1 : WAY_COUNT); way++)
		narrowing.servers[way] = find_candidates(view, call) | narrowing.self;

	for (size_t i = 0; i < call->questions.count; i++) {
		const struct ruling *ruling = find_binding(rulings, view, member,
		                                           call->questions.ids[i]);
		if (!ruling)
			continue;

		struct ruling for_default_iv = { .id = ruling->id };
		if (ruling->is_about_option && call->has_plain_parameter) {
			for_default_iv.servers[WAY_DIRECT] = ruling->default_iv_servers;
			ruling = &for_default_iv;
		}

		if (ruling->is_pending)
			return (struct route){ .action = ROUTE_WAIT, .question = ruling->id };
		if (!narrow_servers(&narrowing, ruling))
			return refuse_call(view, ruling);
		note_formats(&narrowing, ruling);
		is_ruled = true;
	}
	if (!is_ruled)
		return route_direct(call->mechanism);

	for (size_t i = 0; i < call->wrong_inputs.count; i++) {
		const struct ruling *ruling = rulings_find(rulings, call->wrong_inputs.ids[i]);
		if (ruling && !narrowing.tries_all)
			narrow_servers(&narrowing, ruling);
	}

	list_mechanisms(&narrowing, &view->members[member], call->questions.ids[0]);
	return narrowing.route;
}

/* Decides on a call that encrypts or wraps with the IV of zeros of the question `id`.
 *
 * A token that replaces zeros may refuse every other IV, and with it the mechanism's other
 * questions. If no server of `id` serves the anchor, only `id` therefore decides.
 *
 * Zeros are a sound IV for a key that encrypts one message, so a session key may keep them. */
static struct route route_zero_iv(const struct rulings *rulings, const struct agreement_view *view,
                                  size_t member, const struct route_call *call, uint64_t id)
{
	const struct ruling *ruling = rulings_find(rulings, id);
	const struct ruling *anchor = rulings_find(rulings, way_find_plain(id));
	uint32_t servers = ruling ? ruling_find_servers(ruling) : 0;
	bool is_replaced = servers && !(servers & ~zero_iv_find_replacers(view, id));

	struct route_call narrowed = *call;
	if (is_replaced && anchor && !(servers & ruling_find_servers(anchor)))
		narrowed.questions = (struct question_set){ .ids = { id }, .count = 1 };

	struct route route = follow_rulings(rulings, view, member, &narrowed);
	if (!call->has_token_key ||
	    !zero_iv_may_repeat(view, id, member, route.action == ROUTE_SERVE))
		return route;

	return (struct route){ .action = ROUTE_REFUSE,
		               .question = id,
		               .rv = CKR_MECHANISM_PARAM_INVALID };
}

struct route route_find(const struct rulings *rulings, const struct agreement_view *view,
                        size_t member, const struct route_call *call)
{
	for (size_t i = 0; i < call->questions.count; i++)
		if (zero_iv_is_in_question(call->questions.ids[i]))
			return route_zero_iv(rulings, view, member, call, call->questions.ids[i]);
	return follow_rulings(rulings, view, member, call);
}
