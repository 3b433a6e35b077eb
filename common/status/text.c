#include "common/status/call_note.h"
#include "common/status/render.h"
#include "common/status/resident.h"
#include "common/status/sharing.h"
#include "common/status/standalone.h"
#include "common/status/status_private.h"
#include <string.h>

/* ---- a member's row */

enum column {
	COLUMN_ROLE,
	COLUMN_STATE,
	COLUMN_DUTY,
	COLUMN_CONTACT,
	COLUMN_TERM,
	COLUMN_APPLIED,
	COLUMN_COMMITTED,
	COLUMN_LAST,
	COLUMN_OBJECTS,
	COLUMN_VERSION
};

static void set_cell(struct status_row *row, enum column column, const char *text)
{
	snprintf(row->cells[column], sizeof row->cells[column], "%.79s", text);
}

static void set_numbers(struct status_row *row, const Craton__Status *status)
{
	set_cell(row, COLUMN_CONTACT, status->in_contact ? "yes" : "no");
	set_cell(row, COLUMN_TERM, status_format_number(status->term).text);
	set_cell(row, COLUMN_APPLIED, status_format_number(status->applied_index).text);
	set_cell(row, COLUMN_COMMITTED, status_format_number(status->commit_index).text);
	set_cell(row, COLUMN_LAST, status_format_number(status->last_index).text);
	if (!status->is_partial)
		set_cell(row, COLUMN_OBJECTS, status_format_number(status->objects).text);
}

struct status_row status_format_row(const struct cluster_view *view,
                                    const struct view_member *member)
{
	struct status_row row;
	for (enum column column = 0; column < STATUS_COLUMNS; column++)
		set_cell(&row, column, "-");
	set_cell(&row, COLUMN_STATE, view_name_state(member));
	bool is_unreachable = !member->has_answered &&
	                      (member->answer.is_listed || !member->is_running);
	if (!is_unreachable || member->is_witness)
		set_cell(&row, COLUMN_DUTY, view_name_member_duty(member));
	if (is_unreachable)
		return row;
	set_cell(&row, COLUMN_ROLE, view_name_role(view, member));
	set_cell(&row, COLUMN_VERSION, member->version);
	if (member->answer.status)
		set_numbers(&row, member->answer.status);
	else if (member->has_vitals)
		set_cell(&row, COLUMN_CONTACT,
		         member->vitals.numbers[VITAL_HAS_MAJORITY] ? "yes" : "no");
	return row;
}

/* ---- facts that are no findings */

static void print_keys_not_made(FILE *out, const Craton__MemberToken *token)
{
	for (size_t i = 0; i < token->n_troubles; i++) {
		const Craton__KeyTrouble *trouble = token->troubles[i];
		if (!trouble->needs_attention)
			fprintf(out, "%s: makes no keys of type %s: %s\n", token->node,
			        status_join_texts(trouble->kinds, trouble->n_kinds, ", ").text,
			        trouble->why);
	}
}

static bool have_same_nodes(const Craton__KeyOpeners *a, const Craton__KeyOpeners *b)
{
	bool have = a->n_nodes == b->n_nodes;
	for (size_t i = 0; have && i < a->n_nodes; i++)
		have = strcmp(a->nodes[i], b->nodes[i]) == 0;
	return have;
}

/* Consecutive kinds with the same members share a line. */
static void print_openers(FILE *out, Craton__KeyOpeners *const *kinds, size_t count)
{
	for (size_t first = 0, next = 0; first < count; first = next) {
		const Craton__KeyOpeners *openers = kinds[first];
		fprintf(out, "cluster: %zu of %u member%s (%s) can open keys of type ",
		        openers->n_nodes, openers->members, openers->members == 1 ? "" : "s",
		        status_join_texts(openers->nodes, openers->n_nodes, ", ").text);
		for (; next < count && have_same_nodes(openers, kinds[next]); next++)
			fprintf(out, "%s%s", next > first ? ", " : "", kinds[next]->kind);
		fprintf(out, "%s\n",
		        openers->is_made ? ""
		                         : "; no new ones are made until a second member can, "
		                           "because they would be lost with that token");
	}
}

static void print_protection(FILE *out, const Craton__Status *facts)
{
	bool has_one_level = true;
	for (size_t i = 1; i < facts->n_tokens; i++)
		has_one_level &= strcmp(facts->tokens[i]->level, facts->tokens[0]->level) == 0;
	fprintf(out, "cluster: protection level %s", facts->protection_level);
	for (size_t i = 0; !has_one_level && i < facts->n_tokens; i++)
		fprintf(out, "%s%s: %s", i ? ", " : " (", facts->tokens[i]->node,
		        facts->tokens[i]->level);
	fprintf(out, "%s\n", has_one_level ? "" : ")");
}

static void print_tokens(FILE *out, const struct cluster_view *view)
{
	const Craton__Status *facts = view->facts;
	enum finding_id id;
	for (size_t i = 0; i < facts->n_tokens; i++)
		print_keys_not_made(out, facts->tokens[i]);
	for (size_t i = 0; i < facts->n_call_notes; i++) {
		const Craton__CallNote *note = facts->call_notes[i];
		if (!status_find_call_finding(note, &id))
			fprintf(out, "%s: %s\n",
			        note->n_nodes
			                ? status_join_texts(note->nodes, note->n_nodes, ",").text
			                : "cluster",
			        call_note_describe(note).text);
	}
	print_openers(out, facts->post_quantum_keys, facts->n_post_quantum_keys);
	if (*facts->protection_level)
		print_protection(out, facts);
	status_print_holdings(out, view);
}

static void print_spare(FILE *out, const struct cluster_view *view, const Craton__SpareToken *spare)
{
	enum spare_standing standing = spare_judge(spare, view->wall_ms);
	if (standing == SPARE_OLD_DOMAIN || status_find_spare_user(view, spare))
		return;
	fprintf(out, "cluster: spare token %s, label %s, serial %s, since %s\n", spare->name,
	        spare->label, spare->serial, status_format_date(spare->enrolled_ms).text);
	if (standing == SPARE_GOOD)
		fprintf(out, "cluster: %s last passed its check on %s\n", spare->name,
		        status_format_date(spare->passed_ms).text);
}

static void print_reserves(FILE *out, const struct cluster_view *view)
{
	if (view->facts->backup_ms && !status_is_backup_due(view))
		fprintf(out, "cluster: last backup %s ago\n",
		        status_format_age(status_measure_backup_age_ms(view)).text);
	for (size_t i = 0; i < view->facts->n_spares; i++)
		print_spare(out, view, view->facts->spares[i]);
}

/* Tokens on one device count once. */
static void print_counts(FILE *out, const struct cluster_view *view)
{
	struct sharing sharing;
	sharing_find(view, &sharing);

	if (view->is_standalone)
		fprintf(out, "cluster: a standalone server, whose host's failure stops all keys\n");
	/* If there are second tokens, count those. The nodes' own tokens are then only SoftHSM
	 * files. */
	struct hsm_counts hsms = standalone_count_second_tokens(view);
	if (hsms.all)
		fprintf(out,
		        "cluster: HSMs: %zu of %zu working; voters: %zu of %zu working, %zu "
		        "needed\n",
		        hsms.working, hsms.all, view->voters_working, view->voters,
		        view->voters / 2 + 1);
	else if (view->witnesses || sharing.tokens < view->tokens)
		fprintf(out,
		        "cluster: tokens: %zu of %zu working; voters: %zu of %zu working, %zu "
		        "needed\n",
		        sharing.tokens_working, sharing.tokens, view->voters_working, view->voters,
		        view->voters / 2 + 1);
}

/* ---- findings */

struct printing {
	FILE *out;
	unsigned hidden_traits;
	bool wants_notes; /* true: only notes; false: all others */
};

static void print_finding(void *context, const struct cluster_finding *finding)
{
	const struct printing *printing = context;
	if (!(finding->rule->traits & printing->hidden_traits) &&
	    (finding->rule->severity == SEVERITY_NOTE) == printing->wants_notes)
		fprintf(printing->out, "%s: %s; %s\n",
		        *finding->subject ? finding->subject : "cluster", finding->text,
		        finding->remedy);
}

void status_print_lines(FILE *out, const struct cluster_view *view, bool is_dev)
{
	struct printing printing = { out, TRAIT_PAGE_ONLY | (is_dev ? TRAIT_NOT_DEV : 0), false };
	status_judge(view, print_finding, &printing);
	print_counts(out, view);
	if (view->facts)
		print_tokens(out, view);
	if (view->facts && *status_describe_grace(view->facts).text)
		fprintf(out, "cluster: %s\n", status_describe_grace(view->facts).text);
	if (view->facts && !is_dev)
		print_reserves(out, view);
	printing.wants_notes = true;
	status_judge(view, print_finding, &printing);
}
