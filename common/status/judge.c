/* The conditions of the findings about the whole cluster, and summaries of all findings. */
#include "common/base/text/format.h"
#include "common/status/call_note.h"
#include "common/status/periods.h"
#include "common/status/render.h"
#include "common/status/resident.h"
#include "common/status/standalone.h"
#include "common/base/err.h"
#include "common/status/status_private.h"
#include <string.h>

#define CLUSTER "" /* as a subject */

void judge_report(const struct judging *judging, enum finding_id id, const char *subject,
                  const char *const *details)
{
	struct cluster_finding finding;
	int64_t runner = 0;
	for (size_t i = 0; i < judging->view->count; i++)
		if (strcmp(judging->view->members[i].answer.name, subject) == 0)
			runner = judging->view->members[i].vitals.numbers[VITAL_RUNNER];
	if (judging->view->is_standalone)
		finding_init_standalone(&finding, id, subject, runner, judging->view->file,
		                        details);
	else
		finding_init(&finding, id, subject, runner, judging->view->file, details);
	judging->visit(judging->context, &finding);
}

/* ---- the cluster */

/* Beside a witness, the number of voters says nothing about the tokens. */
static void judge_token_count(const struct judging *judging)
{
	const struct cluster_view *view = judging->view;
	if (standalone_has_one_token(view))
		judge_report(judging, FINDING_STANDALONE_ONE_TOKEN, CLUSTER, NO_DETAILS);
	else if (view->witnesses && view->tokens_working == 1)
		judge_report(judging, view->tokens > 1 ? FINDING_LAST_TOKEN : FINDING_ONE_TOKEN,
		             CLUSTER, DETAILS(NUMBER(view->tokens)));
}

static void judge_service(const struct judging *judging)
{
	const struct cluster_view *view = judging->view;
	size_t serving = 0, needed = view->voters / 2 + 1;
	bool has_old_member = false;
	for (size_t i = 0; i < view->count; i++) {
		serving += view_may_serve(&view->members[i]);
		has_old_member |= view->members[i].answer.is_too_old;
	}

	if (!serving && has_old_member)
		judge_report(judging, FINDING_ONLY_OLD_MAY_SERVE, CLUSTER, NO_DETAILS);
	else if (!serving)
		judge_report(judging, FINDING_NONE_SERVES, CLUSTER,
		             DETAILS(view->witnesses ? " that have a token" : ""));
	else
		judge_token_count(judging);
	if (!view->has_majority || !view->voters || view->voters_working > needed)
		return;
	if (view->voters_working < view->voters)
		judge_report(judging, FINDING_NO_REDUNDANCY, CLUSTER,
		             DETAILS(NUMBER(view->voters_working), NUMBER(view->voters),
		                     NUMBER(needed)));
	else if (view->voters > 1 || !standalone_has_one_token(view))
		judge_report(judging, FINDING_FEW_VOTERS, CLUSTER,
		             DETAILS(view->voters == 1 ? "one voter" : "two voters"));
}

static void judge_invitations(const struct judging *judging)
{
	const struct cluster_view *view = judging->view;
	for (size_t i = 0; i < view->record_count; i++)
		if (view->records[i]->stage == CRATON__MEMBER_STAGE__MEMBER_INVITED)
			judge_report(judging, FINDING_INVITED, view->records[i]->name,
			             DETAILS(view->records[i]->address));
}

static void judge_token(const struct judging *judging, const Craton__MemberToken *token)
{
	if (token->other_domains)
		judge_report(judging, FINDING_SECOND_DOMAIN, token->node, NO_DETAILS);

	for (size_t i = 0; i < token->n_troubles; i++) {
		const Craton__KeyTrouble *trouble = token->troubles[i];
		if (trouble->needs_attention)
			judge_report(
				judging, FINDING_TOKENS_DISAGREE, token->node,
				DETAILS(status_join_texts(trouble->kinds, trouble->n_kinds, ", ")
			                        .text,
			                trouble->why));
	}
}

static void judge_tokens(const struct judging *judging, const Craton__Status *facts)
{
	enum finding_id id;
	for (size_t i = 0; i < facts->n_tokens; i++)
		judge_token(judging, facts->tokens[i]);
	for (size_t i = 0; i < facts->n_call_notes; i++) {
		const Craton__CallNote *note = facts->call_notes[i];
		if (status_find_call_finding(note, &id))
			judge_report(judging, id,
			             status_join_texts(note->nodes, note->n_nodes, ",").text,
			             DETAILS(call_note_describe(note).text));
	}
}

/* The first member that knows more formats than the cluster uses; NULL: there is none. */
static const Craton__Status *find_upgraded(const struct cluster_view *view)
{
	for (size_t i = 0; i < view->count; i++) {
		const Craton__Status *status = view->members[i].answer.status;
		if (status && view_belongs(&view->members[i]) &&
		    status->level_known > status->level)
			return status;
	}
	return NULL;
}

static void judge_upgrade(const struct judging *judging, const Craton__Status *facts)
{
	const Craton__Status *upgraded = find_upgraded(judging->view);
	if (upgraded && upgraded->gate_seconds)
		judge_report(judging, FINDING_UPGRADE_READY, CLUSTER,
		             DETAILS(upgraded->version, NUMBER(upgraded->gate_seconds / 3600 + 1)));
	for (size_t i = 0; upgraded && i < upgraded->n_peers; i++) {
		const char *version = view_name_version(upgraded->peers[i]->version);
		if (strcmp(version, upgraded->version) != 0)
			judge_report(judging, FINDING_OUTDATED, upgraded->peers[i]->name,
			             DETAILS(version, upgraded->version));
	}
	if (facts->audit_hold_seconds)
		judge_report(judging, FINDING_AUDIT_LOWERED, CLUSTER,
		             DETAILS(NUMBER((facts->audit_hold_seconds + 3599) / 3600)));
}

/* A member of another cluster reports nothing. */
static const Craton__Status *get_own_status(const struct view_member *member)
{
	return view_belongs(member) ? member->answer.status : nullptr;
}

static bool is_library_reported(const struct cluster_view *view, size_t member_count,
                                const Craton__ClientInfo *library)
{
	for (size_t i = 0; i < member_count; i++) {
		const Craton__Status *status = get_own_status(&view->members[i]);
		for (size_t k = 0; status && k < status->n_outdated_libraries; k++) {
			const Craton__ClientInfo *other = status->outdated_libraries[k];
			if (strcmp(other->name, library->name) == 0 &&
			    strcmp(other->version, library->version) == 0 &&
			    strcmp(other->program, library->program) == 0)
				return true;
		}
	}
	return false;
}

/* A library connects to several members, and gets one finding. */
static void judge_libraries(const struct judging *judging)
{
	const struct cluster_view *view = judging->view;
	for (size_t i = 0; i < view->count; i++) {
		const Craton__Status *status = get_own_status(&view->members[i]);
		for (size_t k = 0; status && k < status->n_outdated_libraries; k++) {
			const Craton__ClientInfo *library = status->outdated_libraries[k];
			if (!is_library_reported(view, i, library))
				judge_report(
					judging, FINDING_LIBRARY_OUTDATED, CLUSTER,
					DETAILS(library->name, library->version, library->program));
		}
	}
}

static void judge_backups(const struct judging *judging, const Craton__Status *facts)
{
	if (standalone_needs_no_backup(judging->view))
		return;

	for (size_t i = 0; i < facts->n_backup_failures; i++) {
		const Craton__BackupFailure *failure = facts->backup_failures[i];
		enum finding_id id = failure->is_follower ? FINDING_FOLLOWER_FAILING
		                                          : FINDING_NIGHTLY_FAILING;
		judge_report(judging, id, CLUSTER,
		             DETAILS(failure->client, failure->host, failure->cause));
	}

	if (facts->domain_replaced_ms && !facts->backup_ms)
		judge_report(judging, FINDING_BACKUP_OLD_DOMAIN, CLUSTER,
		             DETAILS(status_format_date(facts->domain_replaced_ms).text));
	else if (status_is_backup_due(judging->view))
		judge_report(judging,
		             facts->backup_ms ? FINDING_BACKUP_OLD : FINDING_BACKUP_MISSING,
		             CLUSTER,
		             DETAILS(status_format_age(status_measure_backup_age_ms(judging->view))
		                             .text));

	if (status_is_backup_behind(judging->view))
		judge_report(judging, FINDING_BACKUP_BEHIND, CLUSTER,
		             DETAILS(status_format_age(status_measure_backup_lag_ms(
							       facts, judging->view->wall_ms))
		                             .text));
}

static void judge_destroyed(const struct judging *judging, const Craton__GraceStatus *grace)
{
	if (grace && grace->used_since)
		judge_report(judging, FINDING_DESTROYED_USED, CLUSTER,
		             DETAILS(NUMBER(grace->used_since)));
	if (grace && grace->n_unconfirmed)
		judge_report(judging, FINDING_DESTROYED_HELD, CLUSTER,
		             DETAILS(NUMBER(grace->awaiting_members), grace->unconfirmed[0]));
}

static void judge_spare(const struct judging *judging, const Craton__SpareToken *spare)
{
	static const enum finding_id findings[] = {
		[SPARE_OLD_DOMAIN] = FINDING_SPARE_OLD_DOMAIN,
		[SPARE_NEVER_CHECKED] = FINDING_SPARE_NEVER_CHECKED,
		[SPARE_CHECK_OLD] = FINDING_SPARE_CHECK_OLD,
		[SPARE_CHECK_OUTDATED] = FINDING_SPARE_CHECK_OUTDATED,
	};

	enum spare_standing standing = spare_judge(spare, judging->view->wall_ms);
	if (standing != SPARE_GOOD)
		judge_report(judging, findings[standing], CLUSTER,
		             DETAILS(spare->name, status_format_date(spare->passed_ms).text));
}

static void judge_spares(const struct judging *judging, const Craton__Status *facts)
{
	size_t spare_count = 0;
	for (size_t i = 0; i < facts->n_spares; i++) {
		const Craton__SpareToken *spare = facts->spares[i];
		const struct view_member *user = status_find_spare_user(judging->view, spare);
		spare_count += !user;
		if (user)
			judge_report(judging, FINDING_SPARE_IN_USE, CLUSTER,
			             DETAILS(spare->name, user->answer.name));
		else
			judge_spare(judging, spare);
	}

	const struct cluster_view *view = judging->view;
	if (!spare_count && !standalone_needs_no_backup(view) && !standalone_has_two_devices(view))
		judge_report(judging, FINDING_SPARE_MISSING, CLUSTER, NO_DETAILS);
}

static void judge_act(const struct judging *judging, const Craton__Act *act, uint32_t required)
{
	char votes[64];
	snprintf(votes, sizeof votes, "with %zu of %u votes", act->n_voters, required);
	if (act->due_ms)
		judge_report(judging, FINDING_APPROVALS_ENDING, CLUSTER,
		             DETAILS(NUMBER(act->id), status_format_time(act->due_ms).text));
	/* a change of authority stays for the nodes that have not made it */
	else if (!act->n_done_by)
		judge_report(judging, FINDING_ACT_WAITS, CLUSTER,
		             DETAILS(NUMBER(act->id), act->asker->identity,
		                     act->is_approved ? "to be repeated" : votes));
}

static void judge_unheld_keys(const struct judging *judging)
{
	struct key_tally unheld = view_count_resident_keys(judging->view).without_holder;
	if (unheld.keys)
		judge_report(judging, FINDING_NO_HOLDER, CLUSTER,
		             DETAILS(key_tally_format(&unheld).text));
}

static void judge_lost_holders(const struct judging *judging, const Craton__Status *facts)
{
	for (size_t i = 0; facts->resident && i < facts->resident->n_lost; i++) {
		const Craton__LostHolder *lost = facts->resident->lost[i];
		struct key_tally tally = { .keys = 0 };
		if (!lost->former || !lost->keys)
			continue;

		key_tally_add(&tally, lost->keys);
		judge_report(judging, FINDING_HOLDER_LOST, lost->former->node,
		             DETAILS(key_tally_format(&tally).text,
		                     status_describe_second_token(lost->former).text));
	}
}

static void judge_pending_pins(const struct judging *judging, enum finding_id id,
                               const Craton__PendingPins *pending)
{
	struct complaint names = { "" };
	if (!pending || !pending->n_slots)
		return;

	for (size_t i = 0; i < pending->n_slots; i++) {
		const Craton__SlotInfo *slot = pending->slots[i];
		complaint_set(&names, "%s%sslot %u", names.text, i ? ", " : "", slot->slot);
		if (*slot->label)
			complaint_set(&names, "%s \"%s\"", names.text, slot->label);
	}
	if (pending->count > pending->n_slots)
		complaint_set(&names, "%s and %zu more", names.text,
		              pending->count - pending->n_slots);

	judge_report(judging, id, CLUSTER, DETAILS(names.text, NUMBER(pending->slots[0]->slot)));
}

static void judge_facts(const struct judging *judging, const Craton__Status *facts)
{
	judge_unheld_keys(judging);
	judge_lost_holders(judging, facts);
	judge_sharing(judging);
	judge_pending_pins(judging, FINDING_SO_PIN_PENDING, facts->pending_so_pins);
	judge_pending_pins(judging, FINDING_USER_PIN_PENDING, facts->pending_user_pins);
	if (facts->later_era)
		judge_report(judging, FINDING_SUPERSEDED, CLUSTER,
		             DETAILS(status_format_time((int64_t)(facts->later_era / 1000)).text));
	judge_invitations(judging);
	judge_holders_certificates(judging);
	judge_tokens(judging, facts);
	if (status_is_nearly_full(facts))
		judge_report(judging, FINDING_NEARLY_FULL, CLUSTER,
		             DETAILS(NUMBER(facts->directory_bytes >> 10), facts->least_space,
		                     NUMBER(facts->directory_bytes_max >> 10)));
	judge_destroyed(judging, facts->grace);
	judge_upgrade(judging, facts);
	judge_libraries(judging);
	size_t act_count = status_are_approvals_well_formed(facts->approvals)
	                           ? facts->approvals->n_acts
	                           : 0;
	for (size_t i = 0; i < act_count; i++)
		judge_act(judging, facts->approvals->acts[i], facts->approvals->required);
	judge_backups(judging, facts);
	if (facts->periods && facts->periods->due)
		judge_report(judging, FINDING_ROTATION_DUE, CLUSTER,
		             DETAILS(status_describe_due_keys(facts->periods).text));
	judge_spares(judging, facts);
}

void status_judge(const struct cluster_view *view, finding_visitor *visit, void *context)
{
	const struct judging judging = { view, visit, context };
	for (size_t i = 0; i < view->count; i++)
		status_judge_member(view, &view->members[i], visit, context);
	judge_service(&judging);
	if (view->facts)
		judge_facts(&judging, view->facts);
}

/* ---- summaries */

static void keep_first_trouble(void *context, const struct cluster_finding *finding)
{
	struct cluster_finding *first = context;
	if (!first->rule && finding->rule->traits & TRAIT_OUT)
		*first = *finding;
}

bool status_find_trouble(const struct cluster_view *view, const struct view_member *member,
                         struct cluster_finding *out)
{
	out->rule = NULL;
	status_judge_member(view, member, keep_first_trouble, out);
	return out->rule != NULL;
}

static void count_finding(void *counts, const struct cluster_finding *finding)
{
	((size_t *)counts)[finding->id]++;
}

void status_count_findings(const struct cluster_view *view, size_t counts[FINDING_ID_COUNT])
{
	memset(counts, 0, FINDING_ID_COUNT * sizeof *counts);
	status_judge(view, count_finding, counts);
}

bool status_has_failure(const struct cluster_view *view)
{
	size_t counts[FINDING_ID_COUNT];
	status_count_findings(view, counts);
	for (enum finding_id id = 0; id < FINDING_ID_COUNT; id++)
		if (counts[id] && finding_get_rule(id)->traits & TRAIT_FAILS)
			return true;
	return false;
}

size_t status_count_odd_tokens(const Craton__Status *facts)
{
	size_t count = 0;
	for (size_t i = 0; i < facts->n_tokens; i++) {
		bool is_odd = false;
		for (size_t j = 0; j < facts->tokens[i]->n_troubles; j++)
			is_odd |= facts->tokens[i]->troubles[j]->needs_attention != 0;
		count += is_odd;
	}
	return count;
}
