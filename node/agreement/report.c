#include "node/agreement/judge.h"
#include "backend/survey/option.h"
#include "common/base/array.h"
#include "common/cryptoki/mechanism/copying.h"
#include "node/agreement/meanings.h"
#include "node/agreement/zero_iv.h"
#include "node/message.h"
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define NAMES_SIZE 256
#define WHY_SIZE 1024
#define KIND(name) CRATON__CALL_NOTE_KIND__CALLS_##name

/* The state while the report on the tokens' test calls is built. The report is a list of notes.
 * Test calls share one note if they have the same kind of finding, the same members and the same
 * reason. */
struct reporting {
	Craton__Status *status;
	const struct agreement_view *view;
	struct note_key {
		uint32_t members;
		/* The id of the last test call with ordinary input that the note lists. Variants of
		 * that call with a special input or parameter are not listed in addition. */
		uint64_t last_plain;
	} *keys; /* one for each of the status's notes */
	/* For each member, the bit mask of all members with the same test results. Only the first
	 * member of such a group gets the mask. The entries of the others are 0. */
	uint32_t twins[NODES_MAX];
	bool has_failed;
};

/* ---- Notes */

static bool create_note(struct reporting *reporting, Craton__CallNoteKind kind, uint32_t members,
                        const char *why)
{
	Craton__Status *status = reporting->status;
	Craton__CallNote *note = ARRAY_RESERVE(reporting->keys, status->n_call_notes + 1)
	                                 ? MESSAGE_APPEND(status, call_notes)
	                                 : NULL;
	if (!note)
		return false;

	reporting->keys[status->n_call_notes - 1] = (struct note_key){ members, 0 };
	note->kind = kind;
	bool ok = (note->why = strdup(why));
	for (size_t i = 0; ok && reporting->view && i < reporting->view->count; i++)
		ok = !(members & 1u << i) || message_append_text(&note->nodes, &note->n_nodes,
		                                                 reporting->view->members[i].name);
	return ok;
}

static bool is_note(const struct reporting *reporting, size_t index, Craton__CallNoteKind kind,
                    uint32_t members, const char *why)
{
	const Craton__CallNote *note = reporting->status->call_notes[index];
	return note->kind == kind && reporting->keys[index].members == members &&
	       strcmp(note->why, why) == 0;
}

/* Lists the test call `id` in the note with this kind, members and reason, and creates that note if
 * necessary. */
static void add_call(struct reporting *reporting, Craton__CallNoteKind kind, uint32_t members,
                     const char *why, uint64_t id)
{
	Craton__Status *status = reporting->status;
	size_t index = 0;
	if (reporting->has_failed)
		return;

	while (reporting->keys && index < status->n_call_notes &&
	       !is_note(reporting, index, kind, members, why))
		index++;
	reporting->has_failed = (!reporting->keys || index == status->n_call_notes) &&
	                        !create_note(reporting, kind, members, why);
	if (reporting->has_failed || reporting->keys[index].last_plain == way_find_plain(id))
		return;

	if (id == way_find_plain(id))
		reporting->keys[index].last_plain = id;
	reporting->has_failed = !message_append_text(&status->call_notes[index]->calls,
	                                             &status->call_notes[index]->n_calls,
	                                             question_name(id).text);
}

/* Orders the notes by kind, which puts the most urgent first, and then by member and reason. */
static int compare_notes(const void *a, const void *b)
{
	const Craton__CallNote *left = *(Craton__CallNote *const *)a,
			       *right = *(Craton__CallNote *const *)b;
	if (left->kind != right->kind)
		return left->kind < right->kind ? -1 : 1;

	int order = left->n_nodes && right->n_nodes ? strcmp(left->nodes[0], right->nodes[0]) : 0;
	return order ? order : strcmp(left->why, right->why);
}

static enum err finish_report(struct reporting *reporting)
{
	Craton__Status *status = reporting->status;
	free(reporting->keys);
	if (reporting->has_failed)
		return ERR_NO_MEMORY;

	if (status->n_call_notes)
		qsort(status->call_notes, status->n_call_notes, sizeof(Craton__CallNote *),
		      compare_notes);
	return ERR_OK;
}

/* ---- The report on the cluster */

static void name_members(const struct agreement_view *view, uint32_t members, char out[NAMES_SIZE])
{
	size_t size = 0;
	snprintf(out, NAMES_SIZE, "no present member");
	for (size_t i = 0; i < view->count && size < NAMES_SIZE; i++)
		if (members & 1u << i)
			size += (size_t)snprintf(out + size, NAMES_SIZE - size, "%s%s",
			                         size ? ", " : "", view->members[i].name);
}

/* Describes the recorded results of a test call with the members that give them, for example "the
 * standard's result (a, b) and another result (c)". */
static void describe_meanings(const struct agreement_view *view, const struct ruling *ruling,
                              char out[WHY_SIZE])
{
	const struct question_answer *meanings[MEANINGS_MAX];
	size_t count = meanings_find(&view->meanings, ruling->id, meanings), size = 0;
	char names[NAMES_SIZE];
	out[0] = '\0';

	for (size_t i = 0; i < count && size < WHY_SIZE; i++) {
		name_members(view, ruling->givers[i], names);
		const char *which = meanings[i]->outcome == OUTCOME_STANDARD
		                            ? "the standard's result"
		                    : i ? "another result"
		                        : "one result";
		size += (size_t)snprintf(out + size, WHY_SIZE - size, "%s%s (%s)", i ? " and " : "",
		                         which, names);
	}
}

static void report_meanings(struct reporting *reporting, const struct ruling *ruling)
{
	char why[WHY_SIZE];
	size_t given = 0;
	for (size_t i = 0; i < ruling->meaning_count; i++)
		given += ruling->givers[i] != 0;

	describe_meanings(reporting->view, ruling, why);
	Craton__CallNoteKind kind = given > 1 ? KIND(DISPUTED) : KIND(UNDECIDED);
	add_call(reporting,
	         question_from_id(ruling->id).use == CKF_UNWRAP ? KIND(TRIED_BOTH) : kind, 0, why,
	         ruling->id);
}

static const char *explain_leaving(const struct member_answers *member, uint64_t id)
{
	const struct question_answer *answer = question_answers_find(&member->answers, id);
	if (!answer)
		return "the token lacks the mechanism, hash or key type";
	if (answer->outcome == OUTCOME_CRASHED)
		return "the token's module crashed or hung";
	if (zero_iv_is_replaced(answer))
		return "the token replaces an IV of zeros, so all members refuse it for a token "
		       "key";
	if (way_is_wrong_input(id))
		return "the token treats a wrong input otherwise";
	return answer->outcome == OUTCOME_REFUSED ? "the token refuses them"
	                                          : "the token gives another result";
}

/* Returns true if the operator should be told that the test call `id` has no member to serve it, or
 * only one. That is false for the mechanisms that copy a key's bytes into a new key, because
 * operators are advised to switch these off. */
static bool is_worth_serving(uint64_t id)
{
	return !mechanism_copies_key(question_from_id(id).mechanism);
}

/* Adds notes about the members that do not serve the test call of `ruling`, that serve it through a
 * substitute mechanism, or that are the only one to serve it. `plain` is the ruling for the same
 * call with ordinary input. A member that does not serve even that call is not listed again for
 * each special case. */
static void report_members(struct reporting *reporting, const struct ruling *ruling,
                           const struct ruling *plain)
{
	const struct agreement_view *view = reporting->view;
	uint32_t servers = ruling_find_servers(ruling),
		 listed = plain && plain != ruling ? ruling_find_servers(plain) : UINT32_MAX;

	for (size_t i = 0; i < view->count; i++) {
		uint32_t bit = reporting->twins[i] ? 1u << i : 0;
		if (bit & listed & ~servers)
			add_call(reporting, KIND(LEFT), reporting->twins[i],
			         explain_leaving(&view->members[i], ruling->id), ruling->id);
		else if (bit & servers & ~ruling->servers[WAY_DIRECT])
			add_call(reporting, KIND(TRANSLATED), reporting->twins[i],
			         "it gives the cluster's result", ruling->id);
		if (servers == bit && view->count > 1 && is_worth_serving(ruling->id))
			add_call(reporting, KIND(SOLE), bit,
			         "they fail while it is down; add a member with such a token",
			         ruling->id);
	}
}

static const char *explain_unserved(const struct agreement_view *view, const struct ruling *ruling)
{
	for (size_t i = 0; i < view->count; i++)
		if (question_is_answered(
			    question_answers_find(&view->members[i].answers, ruling->id)))
			return "the members' tokens give another result than the recorded one";
	return "no member's token answers them any more";
}

static void report_question(struct reporting *reporting, const struct rulings *rulings,
                            const struct ruling *ruling)
{
	if (ruling->is_pending || !(ruling->meaning_count || ruling_find_servers(ruling)))
		return;

	if (!ruling_find_servers(ruling)) {
		/* After a restore, `view` lists no members until one has tested its token. No call
		 * has a member to serve it during that short time, so nothing is reported. */
		if (reporting->view->count && is_worth_serving(ruling->id))
			add_call(reporting, KIND(UNSERVED), 0,
			         explain_unserved(reporting->view, ruling), ruling->id);
		return;
	}

	if (ruling->meaning_count > 1)
		report_meanings(reporting, ruling);
	if (ruling->old_openers)
		add_call(reporting, KIND(NOT_STANDARD), ruling->old_openers,
		         "the token ignores a part of the parameter, and serves such calls only so "
		         "that data of an older release opens; see \"Data with an ignored "
		         "option\" in CHANGELOG.md",
		         ruling->id);
	report_members(reporting, ruling, rulings_find(rulings, way_find_plain(ruling->id)));
}

/* Returns true if two members' tokens gave the same results in all tests. */
static bool are_twins(const struct member_answers *a, const struct member_answers *b)
{
	bool are = a->key_wrap == b->key_wrap && a->answers.count == b->answers.count;
	for (size_t i = 0; are && i < a->answers.count; i++) {
		const struct question_answer *left = &a->answers.list[i],
					     *right = &b->answers.list[i];
		are = left->id == right->id && left->outcome == right->outcome &&
		      left->meaning == right->meaning;
	}
	return are;
}

enum err report_cluster(const struct rulings *rulings, const struct agreement_view *view,
                        Craton__Status *status)
{
	struct reporting reporting = { .status = status, .view = view };
	for (size_t i = 0; i < view->count; i++) {
		size_t first = 0;
		while (first < i && !are_twins(&view->members[first], &view->members[i]))
			first++;
		reporting.twins[first] |= 1u << i;
	}

	for (size_t i = 0; i < rulings->count; i++)
		report_question(&reporting, rulings, &rulings->list[i]);
	return finish_report(&reporting);
}

/* ---- The report on a single token */

enum err report_token(const struct question_answers *survey, Craton__Status *status)
{
	struct reporting reporting = { .status = status };
	for (size_t i = 0; i < survey->count; i++) {
		const struct question_answer *answer = &survey->list[i];
		bool is_wrong = way_is_wrong_input(answer->id);
		if (answer->outcome == OUTCOME_CRASHED)
			add_call(&reporting, KIND(REFUSED), 0, "its module crashed or hung",
			         answer->id);
		else if (option_is_ignored(answer, survey))
			add_call(&reporting, KIND(NOT_STANDARD), 0,
			         "it ignores a part of the parameter", answer->id);
		else if (answer->outcome == OUTCOME_REFUSED && !is_wrong)
			add_call(&reporting, KIND(REFUSED), 0,
			         "a member with another token may serve them", answer->id);
		else if (answer->outcome == OUTCOME_OTHER)
			add_call(&reporting, KIND(NOT_STANDARD), 0,
			         is_wrong ? "it accepts a wrong input"
			                  : "it serves them only where a cluster has recorded this "
			                    "result",
			         answer->id);
	}

	return finish_report(&reporting);
}
