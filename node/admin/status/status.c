/* Builds a node's status, and handles the request for it. */
#include "node/admin/status/status.h"
#include "common/base/array.h"
#include "node/admin/admin_private.h"
#include "node/admin/approver_state.h"
#include "node/backup/backups.h"
#include "common/base/log/log.h"
#include "node/admin/certificate/certificate.h"
#include "node/admin/backup_failures.h"
#include "node/admin/followers.h"
#include "node/reconcile/gate.h"
#include "node/admin/settings.h"
#include "node/admin/certificate/upkeep.h"
#include "node/config/so_pin_guard.h"
#include "node/pin/pin_watch.h"
#include "node/request/context.h"
#include "store/cluster/backup_mark.h"
#include "store/object/destroyed.h"
#include "store/object/partition.h"
#include "store/transfer/refounding.h"
#include "store/repair.h"
#include "store/size.h"
#include "store/cluster/former_domains.h"
#include "store/cluster/superseded.h"
#include "common/token/choice.h"
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define REPORT_AGE_MS_MAX 10000 /* a peer reports every two seconds */

static const char *role_name(enum consensus_role role)
{
	static const char *const names[] = {
		[ROLE_FOLLOWER] = "follower",
		[ROLE_CANDIDATE] = "candidate",
		[ROLE_LEADER] = "leader",
		[ROLE_LEARNER] = "learner",
	};
	return names[role];
}

static bool add_counter(Craton__Status *body, const char *name, uint64_t value)
{
	Craton__Counter *counter = MESSAGE_APPEND(body, counters);
	if (!counter)
		return false;

	counter->name = strdup(name);
	counter->value = value;
	return counter->name;
}

static bool add_counters(struct node *node, const struct consensus_status *consensus,
                         Craton__Status *body)
{
	bool has_token = !node->config->is_witness;
	struct key_cache_counts keys = has_token ? key_cache_counts(node->key_cache)
	                                         : (struct key_cache_counts){ 0 };
	const struct {
		const char *name;
		uint64_t value;
	} others[] = {
		{ "keys_loaded", keys.loaded },
		{ "key_hits", keys.hits },
		{ "key_misses", keys.misses },
		{ "key_evictions", keys.evictions },
		{ "signatures_begun", has_token ? preinit_hits(node->preinit) : 0 },
		{ "raft_frames_refused", consensus->frames_refused },
		{ "snapshots_taken", consensus->snapshots_taken },
		{ "snapshots_installed", consensus->snapshots_installed },
		{ "log_syncs", consensus->log_syncs },
		{ "log_lines_dropped", log_dropped() },
	};

	bool ok = true;
	for (unsigned i = 0; ok && i < COUNTER_COUNT; i++)
		ok = add_counter(body, counter_name((enum counter)i),
		                 counter_value(&node->counters, (enum counter)i));
	for (size_t i = 0; ok && i < COUNT(others); i++)
		ok = add_counter(body, others[i].name, others[i].value);
	return ok;
}

/* Adds the peer's last report of its health (its vitals). A connected peer's report is left out if
 * it is older than REPORT_AGE_MS_MAX. A disconnected peer's report is kept at any age, because it
 * still tells how to start that peer, for example with systemd. */
static bool add_report(struct node *node, uint64_t id, Craton__PeerStatus *peer)
{
	struct peer_report report;
	bool is_useful = consensus_get_report(node->consensus, id, &report) &&
	                 (!peer->connected || clock_ms() - report.received_ms < REPORT_AGE_MS_MAX);
	return !is_useful || wire_set_bytes(&peer->vitals, report.data, report.size);
}

static bool add_vitals(struct node *node, const struct consensus_status *consensus,
                       Craton__Status *body)
{
	struct vitals vitals;
	uint8_t packed[VITALS_SIZE_MAX];
	node_measure_vitals(node, consensus, &vitals);
	return wire_set_bytes(&body->vitals, packed, vitals_pack(&vitals, packed));
}

static bool add_peers(struct node *node, const struct consensus_status *consensus,
                      Craton__Status *body)
{
	struct gate_node program;
	for (size_t i = 0; i < consensus->peer_count; i++) {
		const struct consensus_peer *from = &consensus->peers[i];
		Craton__PeerStatus *peer = MESSAGE_APPEND(body, peers);
		if (!peer)
			return false;

		peer->name = strdup(from->node.name);
		peer->voter = from->node.voter;
		peer->connected = from->connected;
		peer->is_suspended = from->is_suspended;
		peer->match_index = from->match_index;
		peer->heard_ms_ago = from->heard_ms_ago;
		peer->duty = duty_of(node, from->node.id);
		program_of(node, from->node.id, &program.program);
		program.greeted = from->level;
		peer->version = strdup(gate_node_version(&program));

		char clone[ADDRESS_TEXT_SIZE] = "";
		if (from->clone.seen_ms)
			address_text(&from->clone.address, clone);
		peer->clone = strdup(clone);
		if (!peer->name || !peer->version || !peer->clone ||
		    !add_report(node, from->node.id, peer))
			return false;
	}
	return true;
}

static char *copy_text(const CK_UTF8CHAR *text, size_t size)
{
	return strndup((const char *)text, token_text_size(text, size));
}

static void describe_isolation(const struct consensus_status *consensus, char *text, size_t size)
{
	size_t connected = 0;
	for (size_t i = 0; i < consensus->peer_count; i++)
		connected += consensus->peers[i].connected;

	if (consensus->self.id)
		snprintf(text, size,
		         "waits for a majority: it is connected to %zu of %zu other nodes; check "
		         "that they run, and reach each other's [raft] listen",
		         connected, consensus->peer_count);
	else
		snprintf(text, size, "waits until a cluster has added it: `craton member add`");
}

/* Returns a sentence that says why the node does not serve: its token, its disk, or the other
 * nodes. It is empty if all is well. */
static char *describe_wait(struct node *node, const struct consensus_status *consensus)
{
	struct complaint why;
	struct complaint damage = damage_get_disk(&node->damage).unrepaired;
	char text[sizeof why.text + 256] = "";
	node_token_why(node, &why);

	if (*why.text)
		snprintf(text, sizeof text, "waits for its token: %s", why.text);
	else if (*damage.text)
		snprintf(text, sizeof text, "has damage in its state folder: %s", damage.text);
	else if (consensus_is_suspended(node->consensus, &why))
		snprintf(text, sizeof text,
		         "cannot write to its disk (%s), so it takes no changes and %s; free space "
		         "or repair the disk, and it resumes by itself",
		         why.text,
		         consensus_defers(node->consensus) ? "leaves requests to the other nodes"
		                                           : "acts as a node without a majority");
	else if (consensus_get_disk_stall_ms(node->consensus))
		snprintf(text, sizeof text, "waits for a write to its disk; check the disk");
	else if (node->is_below_floor && directory_applied(node->directory))
		snprintf(text, sizeof text, "%s", node_explain_floor(node));
	else if (!consensus_has_majority(node->consensus))
		describe_isolation(consensus, text, sizeof text);
	return strdup(text);
}

static bool add_backup_mark(struct node *node, Craton__Status *body)
{
	struct backup_mark mark;
	if (directory_backup_mark(node->directory, &mark) != ERR_OK)
		return false;

	body->change_index = mark.change_index;
	body->backup_index = mark.backup_index;
	body->is_backup_lost = mark.kept_index < mark.backup_index;
	body->unsaved_since_ms = mark.unsaved_ms;
	return true;
}

/* Adds the part of the status that a client with the role `backup` also gets. */
static bool add_basics(struct node *node, const struct consensus_status *consensus,
                       Craton__Status *body)
{
	body->node = strdup(node->config->name);
	body->state = strdup(node_state_name(node_state(node)));
	body->leader = strdup(members_name(node, consensus, consensus->leader));
	body->in_contact = consensus_has_majority(node->consensus);
	body->level = directory_level(node->directory);
	body->level_known = LEVEL_KNOWN;
	body->era = directory_era(node->directory);
	body->is_witness = node->config->is_witness;
	return body->node && body->state && body->leader;
}

static bool add_own_token(struct node *node, Craton__Status *body)
{
	if (node->config->is_witness)
		return true;

	body->holds_back_so_pins = so_pin_guard_holds_back(node);
	CK_TOKEN_INFO token = token_info(node->token);
	body->token_label = copy_text(token.label, sizeof token.label);
	body->token_serial = copy_text(token.serialNumber, sizeof token.serialNumber);
	return body->token_label && body->token_serial;
}

static bool add_self(struct node *node, const struct consensus_status *consensus,
                     Craton__Status *body)
{
	body->role = strdup(role_name(consensus->role));
	body->version = strdup(CRATON_VERSION);
	body->waits_for = describe_wait(node, consensus);

	body->term = consensus->term;
	body->last_index = consensus->last_index;
	body->commit_index = consensus->commit_index;
	body->applied_index = consensus->applied_index;
	body->snapshot_index = consensus->snapshot_index;

	body->started_ms_ago = clock_ms() - node->started_ms;
	body->duty = (Craton__Duty)atomic_load(&node->settings.duty);
	body->is_suspended = consensus_is_suspended(node->consensus, NULL);
	body->abstains = consensus->abstains;
	body->certificate_seconds = certificate_seconds(node);
	body->authority_seconds = certificate_authority_seconds(node);
	body->backup_ms = backup_last_ms(node);
	body->follower_ms = followers_get_last_ms(node);
	return body->role && body->version && body->waits_for && add_own_token(node, body);
}

static bool add_level(struct node *node, Craton__Status *body)
{
	struct gate_view view;
	if (gate_look(node, &view) != ERR_OK)
		return false;

	struct gate_next next = gate_next(&view);
	if (next.step == GATE_WAITS_FOR_TIME)
		body->gate_seconds = (next.open_ms - view.now_ms) / 1000 + 1;
	return true;
}

static bool add_settings(const struct node *node, Craton__Status *body)
{
	char text[SETTING_TEXT_SIZE];
	for (enum cluster_setting_id id = 0; id < CLUSTER_SETTING_COUNT; id++) {
		Craton__ClusterSetting *setting = MESSAGE_APPEND(body, settings);
		if (!setting)
			return false;

		setting->name = strdup(cluster_settings[id].name);
		setting->value = strdup(settings_value(node, id, text));
		if (!setting->name || !setting->value)
			return false;
	}
	return true;
}

/* Adds a digest of the directory. applied_index is overwritten with the log index at which the
 * digest was taken, so that the digests of two nodes can be compared. */
static bool add_digest(struct node *node, Craton__Status *body)
{
	uint64_t index, objects;
	uint8_t digest[DIRECTORY_DIGEST_SIZE];
	if (directory_digest(node->directory, digest, &index, &objects) != ERR_OK)
		return false;

	body->applied_index = index;
	body->objects = objects;
	return wire_set_bytes(&body->digest, digest, sizeof digest);
}

static bool add_space(struct node *node, Craton__Status *body)
{
	struct space_disk least = space_measure_least(node);
	body->directory_bytes = directory_used(node->directory);
	body->directory_file_bytes = directory_size(node->directory);
	body->directory_bytes_max = least.directory_max;
	body->least_space = strdup(least.name);
	return body->least_space;
}

static bool add_grace(struct node *node, Craton__Status *body)
{
	body->grace = malloc(sizeof *body->grace);
	return body->grace && directory_grace_status(node->directory, body->grace) == ERR_OK &&
	       directory_name_unconfirmed(node->directory, body->grace) == ERR_OK;
}

/* Adds the approvers and the open requests for approval. The requests' descriptions are blanked,
 * because the status page shows this message without a login. */
static bool add_approvals(struct node *node, Craton__Status *body)
{
	if (approvers_read_state(node, &body->approvals) != ERR_OK)
		return false;

	for (size_t i = 0; i < body->approvals->n_acts; i++)
		if (body->approvals->acts[i]->words[0])
			body->approvals->acts[i]->words[0] = '\0';
	return true;
}

/* Adds the domain's id, and the time at which the domain keys were last replaced. A witness has no
 * token, so it takes the id from the directory, and reports none until it has caught up. */
static bool add_domain(struct node *node, Craton__Status *body)
{
	struct former_domain former;
	if (directory_last_former_domain(node->directory, &former) != ERR_OK)
		return false;
	body->domain_replaced_ms = former.replaced_ms;

	if (!node->config->is_witness)
		return wire_set_bytes(&body->domain, domain_id(node->domain), DOMAIN_ID_SIZE);

	struct buf agreed;
	buf_init(&agreed, DOMAIN_ID_SIZE);
	enum err err = directory_setting(node->directory, SETTING_DOMAIN, &agreed);
	bool ok = err == ERR_NOT_FOUND ||
	          (err == ERR_OK && wire_set_bytes(&body->domain, agreed.data, agreed.size));
	buf_finish(&agreed);
	return ok;
}

static bool add_cluster_facts(struct node *node, bool names_keys, Craton__Status *body)
{
	return add_digest(node, body) && add_level(node, body) && add_backup_mark(node, body) &&
	       spares_describe(node, body) == ERR_OK && trail_describe(node, body) == ERR_OK &&
	       add_domain(node, body) && tokens_describe(node, body) == ERR_OK &&
	       add_space(node, body) && members_describe(node, body) && add_grace(node, body) &&
	       add_approvals(node, body) && verify_describe(node, body) == ERR_OK &&
	       backup_failures_describe(node, body) == ERR_OK &&
	       directory_read_later_era(node->directory, &body->later_era) == ERR_OK &&
	       upkeep_add_due_certificates(node, body) &&
	       pending_pins_describe(node, names_keys, body) &&
	       periods_describe(node, names_keys, body) &&
	       resident_keys_describe(node, names_keys, body);
}

/* Builds the part of the status that describes this node and its peers. It works even if the
 * directory cannot be read. */
static Craton__Status *build_own_status(struct node *node, const struct consensus_status *consensus)
{
	Craton__Status *body = message_create(&craton__status__descriptor);
	if (!body)
		return NULL;

	if (add_self(node, consensus, body) && add_vitals(node, consensus, body) &&
	    add_peers(node, consensus, body) && add_basics(node, consensus, body) &&
	    add_settings(node, body) && add_counters(node, consensus, body) &&
	    outdated_libraries_describe(&node->outdated_libraries, body))
		return body;

	craton__status__free_unpacked(body, NULL);
	return NULL;
}

static Craton__Status *build_status(struct node *node, const struct consensus_status *consensus,
                                    bool names_keys)
{
	directory_take_failed_read();
	Craton__Status *body = build_own_status(node, consensus);
	if (!body)
		return NULL;
	if (add_cluster_facts(node, names_keys, body) && !directory_take_failed_read())
		return body;

	/* The cluster's facts could not all be read. Drop them and mark the status as partial,
	 * because a client would take an incomplete set for the whole. */
	craton__status__free_unpacked(body, NULL);
	body = build_own_status(node, consensus);
	if (body)
		body->is_partial = true;
	return body;
}

Craton__Status *node_describe(struct node *node, const struct consensus_status *consensus)
{
	return build_status(node, consensus, false);
}

static CK_RV fail_as_unreadable(struct context *context)
{
	struct complaint why = damage_get_disk(&context->node->damage).unrepaired;
	return context_fail(context, CRATON__FAULT__FAULT_NOT_SERVING,
	                    "the node cannot read its directory%s%s", *why.text ? ": " : "",
	                    why.text);
}

static CK_RV answer_full_status(struct context *context)
{
	struct consensus_status consensus;

	/* Checking the PIN writes a record to the disk, so it is skipped while the disk hangs. */
	if (context->request->status->checks_pin &&
	    !consensus_get_disk_stall_ms(context->node->consensus))
		pin_watch_refresh(context->node->pin_watch, deadline_in(context->patience_ms / 2));

	consensus_status(context->node->consensus, &consensus);
	Craton__Status *body = build_status(context->node, &consensus, true);
	if (!body)
		return CKR_HOST_MEMORY;

	context->reply->body_case = CRATON__REPLY__BODY_STATUS;
	context->reply->status = body;
	if (body->is_partial && !context->request->status->accepts_partial)
		return fail_as_unreadable(context);

	return !context->request->status->wants_events || diagnosis_add_events(body)
	               ? CKR_OK
	               : CKR_HOST_MEMORY;
}

/* Answers a client with the role `backup`. It gets only what `craton backup save` needs to choose a
 * member, and the log indexes that show whether the last backup is current. */
static CK_RV answer_backup_status(struct context *context)
{
	struct node *node = context->node;
	Craton__Status *status = REPLY_BODY(context->reply, STATUS, status);
	if (!status)
		return CKR_HOST_MEMORY;

	struct consensus_status consensus;
	consensus_status(node->consensus, &consensus);
	status->role = strdup(consensus_leads(node->consensus) ? "leader" : "follower");
	status->applied_index = consensus_applied(node->consensus);
	if (!add_backup_mark(node, status))
		return fail_as_unreadable(context);
	return status->role && add_basics(node, &consensus, status) ? CKR_OK : CKR_HOST_MEMORY;
}

CK_RV answer_status(struct context *context)
{
	return context->client->may_administer ? answer_full_status(context)
	                                       : answer_backup_status(context);
}
