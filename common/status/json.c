#include "common/status/call_note.h"
#include "common/status/approvers.h"
#include "common/status/render.h"
#include "common/status/periods.h"
#include "common/status/resident.h"
#include "common/status/sharing.h"
#include "common/status/status_private.h"
#include <string.h>

/* ---- members */

/* The cluster stores the duty "active" for a witness. */
static const char *name_peer_duty(const struct cluster_view *view, const Craton__PeerStatus *peer)
{
	for (size_t i = 0; i < view->count; i++)
		if (view->members[i].is_witness &&
		    strcmp(view_get_node(&view->members[i]), peer->name) == 0)
			return view_name_member_duty(&view->members[i]);
	return view_name_duty(peer->duty);
}

static void add_peer(json_t *object, const struct cluster_view *view,
                     const Craton__PeerStatus *peer)
{
	json_put_text(object, "name", peer->name);
	json_put_bool(object, "voter", peer->voter);
	json_put_bool(object, "connected", peer->connected);
	json_put_signed(object, "heard_ms_ago", peer->heard_ms_ago);
	json_put_unsigned(object, "match_index", peer->match_index);
	json_put_text(object, "duty", name_peer_duty(view, peer));
	json_put_text(object, "version", view_name_version(peer->version));
	if (*peer->clone)
		json_put_text(object, "clone", peer->clone);
}

static void add_standing(json_t *object, const struct view_member *member)
{
	const struct view_answer *answer = &member->answer;
	const Craton__Status *status = answer->status;
	char cluster[ID_TEXT_SIZE];
	id_text(&answer->cluster, cluster);
	json_put_text(object, "role", status->role);
	json_put_text(object, "state",
	              member->is_witness
	                      ? view_name_own_state(node_state_parse(status->state), true)
	                      : status->state);
	json_put_text(object, "duty", view_name_member_duty(member));
	json_put_bool(object, "in_contact", status->in_contact);
	json_put_bool(object, "abstains", status->abstains);
	json_put_bool(object, "suspended", status->is_suspended);
	if (!id_is_zero(&answer->cluster))
		json_put_text(object, "cluster", cluster);
	json_put_bool(object, "another_cluster", answer->is_foreign);
	json_put_text(object, "version", view_name_version(status->version));
	json_put_unsigned(object, "level", status->level);
	json_put_unsigned(object, "level_known", status->level_known);
}

static void add_log(json_t *object, const Craton__Status *status)
{
	json_put_unsigned(object, "era", status->era);
	json_put_text(object, "leader", status->leader);
	json_put_unsigned(object, "term", status->term);
	json_put_unsigned(object, "applied", status->applied_index);
	json_put_unsigned(object, "committed", status->commit_index);
	json_put_unsigned(object, "last", status->last_index);
	json_put_unsigned(object, "snapshot", status->snapshot_index);
	if (!status->is_partial)
		json_put_unsigned(object, "objects", status->objects);
}

static void add_resources(json_t *object, const Craton__Status *status)
{
	json_put_signed(object, "started_ms_ago", status->started_ms_ago);
	json_put_text(object, "token_label", status->token_label);
	json_put_text(object, "token_serial", status->token_serial);
	if (status->holds_back_so_pins)
		json_put_bool(object, "holds_back_so_pins", true);
	if (status->certificate_seconds)
		json_put_signed(object, "certificate_seconds", status->certificate_seconds);
	if (status->authority_seconds)
		json_put_signed(object, "authority_seconds", status->authority_seconds);
	if (!*status->least_space)
		return;
	json_put_unsigned(object, "directory_bytes", status->directory_bytes);
	json_put_unsigned(object, "directory_bytes_max", status->directory_bytes_max);
	json_put_text(object, "least_space", status->least_space);
	json_put_bool(object, "directory_nearly_full", status_is_nearly_full(status));
}

static void add_audit_chain(json_t *object, const Craton__AuditChainStatus *chain)
{
	json_put_unsigned(object, "first", chain->first);
	json_put_signed(object, "first_ms", chain->first_ms);
	json_put_unsigned(object, "head", chain->head);
	json_put(object, "hash", json_from_bytes(chain->hash.data, chain->hash.len));
	json_put_unsigned(object, "bytes", chain->bytes);
}

static void add_audit(json_t *object, const Craton__Status *status)
{
	if (status->n_audit_chains <= CRATON__AUDIT_CHAIN__AUDIT_USES)
		return;
	json_t *audit = json_put(object, "audit", json_object());
	add_audit_chain(json_put(audit, "changes", json_object()),
	                status->audit_chains[CRATON__AUDIT_CHAIN__AUDIT_CHANGES]);
	add_audit_chain(json_put(audit, "uses", json_object()),
	                status->audit_chains[CRATON__AUDIT_CHAIN__AUDIT_USES]);
	json_put_unsigned(audit, "hold_seconds", status->audit_hold_seconds);
}

static void put_age(json_t *object, const char *name, int64_t age_s)
{
	json_put(object, name, age_s > 0 ? json_integer(age_s) : json_null());
}

static void add_damage(json_t *object, const struct view_member *member)
{
	const struct vitals *vitals = &member->vitals;
	if (!member->has_vitals)
		return;

	json_t *damage = json_put(object, "damage", json_object());
	json_put_text(damage, "unrepaired", vitals->texts[VITAL_STATE_DAMAGE]);
	json_put_signed(damage, "repairs", vitals->numbers[VITAL_REPAIRS]);
	put_age(damage, "repaired_seconds_ago", vitals->numbers[VITAL_REPAIRED_AGO_S]);
	put_age(damage, "checked_seconds_ago", vitals->numbers[VITAL_CHECKED_AGO_S]);
	json_put_text(damage, "failing_algorithms", vitals->texts[VITAL_FAILING_ALGORITHMS]);
	json_put_signed(damage, "wrong_results", vitals->numbers[VITAL_WRONG_RESULTS]);
	json_put_signed(damage, "keys_unopened", vitals->numbers[VITAL_KEYS_UNOPENED]);
}

static void add_trouble(json_t *object, const struct cluster_view *view,
                        const struct view_member *member)
{
	struct cluster_finding trouble;
	char line[sizeof trouble.text + sizeof trouble.remedy + 2] = "";
	bool is_healthy = !status_find_trouble(view, member, &trouble);
	if (!is_healthy)
		snprintf(line, sizeof line, "%s; %s", trouble.text, trouble.remedy);
	json_put_bool(object, "healthy", is_healthy);
	json_put_text(object, "trouble", line);
}

void status_add_member_json(json_t *object, const struct cluster_view *view,
                            const struct view_member *member)
{
	const Craton__Status *status = member->answer.status;
	json_put_bool(object, "reachable", status != NULL);
	if (member->is_witness)
		json_put_bool(object, "witness", true);
	if (!status) {
		json_put_text(object, "complaint",
		              member->answer.complaint ? member->answer.complaint : "");
		return;
	}
	add_standing(object, member);
	add_log(object, status);
	add_resources(object, status);
	json_put(object, "digest", json_from_bytes(status->digest.data, status->digest.len));
	add_audit(object, status);
	json_t *peers = json_put(object, "peers", json_array()),
	       *counters = json_put(object, "counters", json_object());
	for (size_t i = 0; i < status->n_peers; i++)
		add_peer(json_append(peers, json_object()), view, status->peers[i]);
	for (size_t i = 0; i < status->n_counters; i++)
		json_put_unsigned(counters, status->counters[i]->name, status->counters[i]->value);
	add_trouble(object, view, member);
	add_damage(object, member);
}

static void add_listed(json_t *object, const struct cluster_view *view,
                       const struct view_member *member)
{
	json_put_text(object, "name", member->answer.name);
	json_put_text(object, "address", member->answer.address);
	status_add_member_json(object, view, member);
	if (!member->has_answered)
		json_put_bool(object, "removed", view_is_removed(member));
}

/* The informed member is no peer of its own. */
static void add_unlisted(json_t *object, const struct cluster_view *view,
                         const struct view_member *member)
{
	Craton__PeerStatus own = CRATON__PEER_STATUS__INIT;
	own.name = (char *)(uintptr_t)member->answer.name;
	own.voter = member->is_voter;
	own.connected = member->is_running;
	own.heard_ms_ago = member->is_running ? 0 : -1;
	own.duty = member->duty;
	own.version = (char *)(uintptr_t)member->version;
	add_peer(object, view, member->peer ? member->peer : &own);
	json_put_text(object, "address", member->answer.address);
	json_put_bool(object, "reachable", member->has_answered);
	if (member->is_witness)
		json_put_bool(object, "witness", true);
	json_put_text(object, "role", view_name_role(view, member));
	json_put_text(object, "state", view_name_state(member));
	add_trouble(object, view, member);
	add_damage(object, member);
}

/* ---- the cluster */

static void add_token(json_t *object, const Craton__MemberToken *token)
{
	json_put_text(object, "node", token->node);
	json_put_text(object, "protection_level", token->level);
	json_t *troubles = json_put(object, "keys_not_made", json_array());
	for (size_t i = 0; i < token->n_troubles; i++) {
		json_t *trouble = json_append(troubles, json_object());
		json_put(trouble, "kinds",
		         json_from_texts(token->troubles[i]->kinds, token->troubles[i]->n_kinds));
		json_put_text(trouble, "why", token->troubles[i]->why);
		json_put_bool(trouble, "needs_attention", token->troubles[i]->needs_attention);
	}
}

static void add_openers(json_t *object, const Craton__KeyOpeners *openers)
{
	json_put_text(object, "kind", openers->kind);
	json_put_unsigned(object, "can_open", openers->n_nodes);
	json_put_unsigned(object, "members", openers->members);
	json_put(object, "nodes", json_from_texts(openers->nodes, openers->n_nodes));
	json_put_bool(object, "is_made", openers->is_made);
}

static void add_backup(json_t *object, const struct cluster_view *view)
{
	if (view->facts->backup_ms) {
		json_put_signed(object, "taken_ms", view->facts->backup_ms);
		json_put_signed(object, "seconds_ago", status_measure_backup_age_ms(view) / 1000);
	}
	json_put_bool(object, "is_due", status_is_backup_due(view));
}

static void add_grace(json_t *object, const Craton__GraceStatus *grace)
{
	json_put_unsigned(object, "period_ms", grace->period_ms);
	if (grace->next_period_at_ms) {
		json_put_unsigned(object, "next_period_ms", grace->next_period_ms);
		json_put_signed(object, "next_period_at_ms", grace->next_period_at_ms);
	}
	json_put_unsigned(object, "objects", grace->objects);
	json_put_unsigned(object, "slots", grace->slots);
}

static void add_approver(json_t *object, const Craton__Approver *approver)
{
	json_put_text(object, "name", approver->name);
	json_put_text(object, "identity", approver->certificate->identity);
	json_put(object, "key",
	         json_from_bytes(approver->certificate->key.data, approver->certificate->key.len));
	json_put_bool(object, "revoked", approver->is_revoked);
	json_put_bool(object, "expired", approver->is_expired);
	json_put_text(object, "state", approver_name_state(approver));
	if (approver->certificate->expires_ms)
		json_put_signed(object, "expires_ms", approver->certificate->expires_ms);
	else
		json_put(object, "expires_ms", json_null());
}

static void add_act(json_t *object, const Craton__Act *act)
{
	json_put_unsigned(object, "id", act->id);
	if (*act->words)
		json_put_text(object, "words", act->words);
	json_put_text(object, "asker", act->asker->identity);
	json_put(object, "asker_key", json_from_bytes(act->asker->key.data, act->asker->key.len));
	json_put(object, "voters", json_from_texts(act->voters, act->n_voters));
	json_put(object, "done_by", json_from_texts(act->done_by, act->n_done_by));
	json_put_bool(object, "approved", act->is_approved);
	json_put_signed(object, "expires_ms", act->expires_ms);
	if (act->due_ms)
		json_put_signed(object, "due_ms", act->due_ms);
}

json_t *status_approvals_to_json(const Craton__Approvals *approvals)
{
	json_t *document = json_object();
	json_put_unsigned(document, "required", approvals->required);
	json_t *approvers = json_put(document, "approvers", json_array()),
	       *acts = json_put(document, "acts", json_array());
	for (size_t i = 0; i < approvals->n_approvers; i++)
		add_approver(json_append(approvers, json_object()), approvals->approvers[i]);
	for (size_t i = 0; i < approvals->n_acts; i++)
		add_act(json_append(acts, json_object()), approvals->acts[i]);
	return document;
}

static json_t *count_members(const struct cluster_view *view)
{
	struct sharing sharing;
	sharing_find(view, &sharing);

	json_t *object = json_object();
	json_put_unsigned(object, "tokens", view->tokens);
	json_put_unsigned(object, "tokens_working", view->tokens_working);
	json_put_unsigned(object, "voters", view->voters);
	json_put_unsigned(object, "voters_working", view->voters_working);
	json_put_unsigned(object, "witnesses", view->witnesses);
	json_put_unsigned(object, "devices", sharing.tokens);
	json_put_unsigned(object, "devices_working", sharing.tokens_working);
	return object;
}

static json_t *list_members(const struct cluster_view *view, member_set members)
{
	json_t *names = json_array();
	for (size_t i = 0; members; i++, members >>= 1)
		if (members & 1)
			json_append(names, json_from_text(view->members[i].answer.name));
	return names;
}

static void add_sharing(json_t *array, const struct cluster_view *view)
{
	struct sharing sharing;
	sharing_find(view, &sharing);

	for (size_t i = 0; i < sharing.count; i++) {
		const struct shared_part *part = &sharing.parts[i];
		json_t *object = json_append(array, json_object());
		json_put_text(object, "kind", part->is_host ? "host" : "device");
		json_put(object, "nodes", list_members(view, part->members | part->second_users));
		json_put_bool(object, "declared", part->is_declared);
	}
}

static void add_facts(json_t *document, const struct cluster_view *view,
                      const Craton__Status *facts)
{
	json_put(document, "counts", count_members(view));
	json_put_bool(document, "standalone", view->is_standalone);
	add_sharing(json_put(document, "shared", json_array()), view);
	if (*facts->protection_level)
		json_put_text(document, "protection_level", facts->protection_level);
	json_t *tokens = json_put(document, "tokens", json_array());
	for (size_t i = 0; i < facts->n_tokens; i++)
		add_token(json_append(tokens, json_object()), facts->tokens[i]);
	json_put(document, "calls", call_notes_to_json(facts->call_notes, facts->n_call_notes));
	json_t *kinds = json_put(document, "post_quantum_keys", json_array());
	for (size_t i = 0; i < facts->n_post_quantum_keys; i++)
		add_openers(json_append(kinds, json_object()), facts->post_quantum_keys[i]);
	if (facts->periods)
		json_put(document, "periods", status_periods_to_json(facts->periods));
	if (facts->resident)
		json_put(document, "resident", status_resident_to_json(view));
	if (facts->later_era)
		json_put_unsigned(document, "later_era", facts->later_era);
	if (facts->domain_replaced_ms)
		json_put_signed(document, "domain_replaced_ms", facts->domain_replaced_ms);
	add_backup(json_put(document, "backup", json_object()), view);
	json_put_signed(document, "backup_lag_seconds",
	                status_measure_backup_lag_ms(facts, view->wall_ms) / 1000);
	if (facts->verify_passed_ms)
		json_put_signed(document, "verify_passed_ms", facts->verify_passed_ms);
	if (facts->grace)
		add_grace(json_put(document, "keep_destroyed", json_object()), facts->grace);
	if (status_are_approvals_well_formed(facts->approvals))
		json_put(document, "approvals", status_approvals_to_json(facts->approvals));
}

json_t *status_settings_to_json(const Craton__Status *facts)
{
	json_t *object = json_object();
	for (size_t i = 0; i < facts->n_settings; i++)
		json_put_text(object, facts->settings[i]->name, facts->settings[i]->value);
	return object;
}

json_t *status_spares_to_json(const Craton__Status *facts, int64_t wall_ms)
{
	json_t *array = json_array();
	for (size_t i = 0; i < facts->n_spares; i++) {
		const Craton__SpareToken *spare = facts->spares[i];
		json_t *object = json_append(array, json_object());
		json_put_text(object, "name", spare->name);
		json_put_text(object, "label", spare->label);
		json_put_text(object, "serial", spare->serial);
		json_put_signed(object, "enrolled_ms", spare->enrolled_ms);
		json_put_signed(object, "passed_ms", spare->passed_ms);
		json_put_bool(object, "is_check_due", spare_judge(spare, wall_ms) != SPARE_GOOD);
		if (facts->domain_replaced_ms)
			json_put_bool(object, "needs_enrolment", spare->needs_enrolment);
	}
	return array;
}

void status_add_finding_json(void *findings, const struct cluster_finding *finding)
{
	json_t *object = json_append(findings, json_object());
	json_put_text(object, "code", finding->rule->code);
	json_put_text(object, "severity", severity_name(finding->rule->severity));
	json_put_text(object, "member", finding->subject);
	json_put_text(object, "text", finding_state_text(finding).text);
	json_put_text(object, "remedy", finding_state_remedy(finding).text);
}

json_t *status_to_json(const struct cluster_view *view)
{
	const Craton__Status *facts = view->facts;
	json_t *document = json_object(), *listed = json_put(document, "members", json_array()),
	       *unlisted = json_put(document, "unnamed", json_array());
	for (const struct view_member *member = view->members; member < view->members + view->count;
	     member++)
		if (member->answer.is_listed)
			add_listed(json_append(listed, json_object()), view, member);
		/* only the name of another member is known, which a finding has */
		else if (member->peer || member->has_answered)
			add_unlisted(json_append(unlisted, json_object()), view, member);
	if (facts)
		add_facts(document, view, facts);
	json_put(document, "domain",
	         facts ? json_from_bytes(facts->domain.data, facts->domain.len)
	               : json_from_text(""));
	json_put(document, "spares",
	         facts ? status_spares_to_json(facts, view->wall_ms) : json_array());
	status_judge(view, status_add_finding_json, json_put(document, "findings", json_array()));
	return document;
}
