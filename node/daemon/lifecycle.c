#include "node/daemon/lifecycle.h"
#include "common/base/path.h"
#include "common/base/terminal/advice.h"
#include "common/base/log/log.h"
#include "common/base/routine.h"
#include "node/backup/backups.h"
#include "node/reconcile/founding.h"
#include "node/reconcile/gate.h"
#include "node/reconcile/reconciler.h"
#include "node/reconcile/membership.h"
#include "node/admin/settings.h"
#include "node/agreement/agreement.h"
#include "node/client_table.h"
#include "node/crypt/multipart.h"
#include "node/daemon/daemon.h"
#include "node/daemon/node_id.h"
#include "node/health/health.h"
#include "node/holders.h"
#include "node/proof/proof.h"
#include "node/last_run.h"
#include "node/left_behind.h"
#include "node/login/attempts.h"
#include "node/monitor/monitor.h"
#include "node/node_secrets.h"
#include "node/pin/pin_watch.h"
#include "node/resident/residents.h"
#include "node/tls/client_chains.h"
#include "node/tls/tls_watch.h"
#include "node/scrub/scrub.h"
#include "node/signals.h"
#include "store/level.h"
#include "node/trust.h"
#include "node/usage/usage.h"
#include "node/witness.h"
#include "store/cluster/certificates.h"
#include "store/transfer/refounding.h"
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sysexits.h>
#include <systemd/sd-daemon.h>
#include <unistd.h>

static void end_as_revoked(void *context)
{
	struct node *node = context;
	atomic_store(&node->is_revoked, true);
	node_expel(node);
}

/* This callback and the next three tell the node of changes in the directory. They run on the Raft
 * thread. */
static void object_gone(void *context, const struct id *id)
{
	struct node *node = context;
	if (!node->token)
		return;

	key_cache_remove(node->key_cache, id);
	routine_wake(node->housekeeping);
}

static void slot_reset(void *context, uint32_t slot)
{
	struct node *node = context;
	if (!node->token)
		return;

	key_cache_remove_slot(node->key_cache, slot);
	routine_wake(node->housekeeping);
}

static void setting_changed(void *context)
{
	struct node *node = context;
	if (trust_is_own_key_revoked(node))
		end_as_revoked(node);

	node_note_level(node);
	settings_learn(node);
	holders_invalidate(node->holders);
	routine_wake(node->reconciler);

	if (!node->token)
		return;
	usage_wake(node->usage);
	proofs_wake(node->proofs);
	agreement_wake(node->agreement);
	residents_wake(node->residents);
}

/* A snapshot has replaced the whole directory, so all that is cached from it is dropped. */
static void everything(void *context)
{
	struct node *node = context;
	if (node->token) {
		key_cache_remove_all(node->key_cache);
		routine_wake(node->housekeeping);
		node_learn_domain(node);
	}
	setting_changed(node);
}

/* The work of the housekeeping thread. It removes destroyed keys from the token, even on a node
 * that gets no further request. The Raft thread makes no token calls itself, and only wakes this
 * thread. */
static int64_t clean_key_cache(void *key_cache)
{
	key_cache_clean(key_cache);
	return INT64_MAX;
}

/* Loads the token's module, and creates all parts that use the token. They are created before the
 * token is opened, because the token may only open later, and may be reopened. */
static enum err load_token(struct node *node, bool is_fresh, struct complaint *complaint)
{
	struct token_config config = node_config_token(node->config, node->token_pin);
	config.has_worked = !is_fresh;
	enum err err = token_load(&config, &node->token, complaint);
	if (err != ERR_OK)
		return err;

	if (!(node->domain = domain_new(node->token)))
		return complain(complaint, ERR_NO_MEMORY, "out of memory");
	domain_use_spare_sessions(node->domain, (size_t)node->config->sessions);
	domain_set_checking(node->domain, node->config->checks_results);

	if (!(node->key_cache = key_cache_create(node->domain, (size_t)node->config->keys)) ||
	    !(node->housekeeping = routine_create("housekeeping", clean_key_cache,
	                                          node->key_cache)) ||
	    !(node->preinit = preinit_create(node->key_cache, (size_t)node->config->sessions)) ||
	    !(node->multiparts = multiparts_create(
		      node->key_cache, (size_t)node->config->sessions / 2, MULTIPART_SILENCE_MS)) ||
	    !(node->pin_watch = pin_watch_create(node)) || !(node->health = health_start(node)))
		return complain(complaint, ERR_NO_MEMORY, "out of memory");
	return ERR_OK;
}

/* Opens the token. A mistake in the settings ends the start, and so does any error at the node's
 * first start (`is_fresh`). Otherwise the node starts without its token, because the token, its
 * module or its PIN file may come back. node/health/health_care.c keeps trying them. */
static enum err open_token(struct node *node, bool is_fresh, struct complaint *complaint)
{
	enum err err = node_load_token_pin(node->config, &node->token_pin, complaint);
	if (err == ERR_OK || (err == ERR_NOT_YET && !is_fresh))
		err = load_token(node, is_fresh, complaint);
	if (err != ERR_OK)
		return err;

	err = health_opened(node->health, is_fresh, complaint);
	if (err == ERR_OK || is_fresh || err == ERR_CONFIG || err == ERR_NO_MEMORY ||
	    node_state(node) == NODE_STOPPING)
		return err;

	if (node_token_state(node) != NODE_TOKEN_HANGS)
		node_set_token(node, health_state_of(err), complaint->text);
	return ERR_OK;
}

/* Returns ERR_REFUSED if the cluster was restored without this node, has revoked its certificate,
 * or has removed it. */
static enum err judge_membership(struct node *node, struct complaint *complaint)
{
	const struct node_config *config = node->config;
	if (node->directory && left_behind_check(node, complaint) != ERR_OK)
		return ERR_REFUSED;

	if (atomic_load(&node->is_revoked) || (node->directory && trust_is_own_key_revoked(node)))
		return complain(
			complaint, ERR_REFUSED,
			"the certificate of node %s is revoked, or is not recorded under a name "
			"that was. Run `craton member remove %s`, and "
			"let the host join again with a new key. If the host is trusted, give it a "
			"certificate with a new key instead, and run `craton certificate "
			"record FILE`",
			config->name, config->name);

	if (!atomic_load(&node->is_expelled) &&
	    !(node->directory && directory_has_removed(node->directory, (uint64_t)config->id)))
		return ERR_OK;
	return complain(complaint, ERR_REFUSED,
	                "node %s (id %lld) " NODE_WAS_REMOVED ". " ADVICE_JOIN_AGAIN, config->name,
	                (long long)config->id, config->name, config->state_folder, config->name);
}

enum err node_check_removed(struct node *node, struct complaint *complaint)
{
	enum err err = judge_membership(node, complaint);
	if (node->directory)
		node_id_note_removed(node->config, err != ERR_OK);
	return err;
}

/* Opening the directory checks every row, so systemd is asked to extend the start's timeout. The
 * time per MiB is ten times what a slow machine needs. */
#define CHECK_US_PER_MIB 200000
#define CHECK_LEAST_US 60000000

static void ask_for_time(const struct node_config *config)
{
	struct stat about;
	struct path path = path_format("%s/directory.db", config->state_folder);
	unsigned long long mib = stat(path.text, &about) == 0
	                                 ? (unsigned long long)about.st_size >> 20
	                                 : 0;
	sd_notifyf(0, "EXTEND_TIMEOUT_USEC=%llu\nSTATUS=checking the directory, %llu MiB",
	           CHECK_LEAST_US + mib * CHECK_US_PER_MIB, mib);
}

static bool create_role_parts(struct node *node)
{
	if (node->config->is_witness)
		return (node->witness = routine_create("witness", witness_take_turn, node)) != NULL;
	return (node->backups = backups_create(node)) && (node->proofs = proofs_create(node)) &&
	       (node->agreement = agreement_create(node)) &&
	       (node->residents = residents_create(node));
}

static bool start_role_parts(struct node *node)
{
	if (!node->config->is_witness)
		return routine_start(node->housekeeping) && backups_start(node->backups) &&
		       proofs_start(node->proofs) && agreement_start(node->agreement) &&
		       residents_start(node->residents);

	consensus_decline(node->consensus, true);
	return routine_start(node->witness);
}

static enum err open_directory(struct node *node, bool is_fresh, struct complaint *complaint)
{
	const struct node_config *config = node->config;
	ask_for_time(config);
	struct directory_watch watch = { object_gone, slot_reset, setting_changed, everything,
		                         node };

	node->scrub = scrub_create(node);
	if (!node->scrub)
		return complain(complaint, ERR_NO_MEMORY, "out of memory");

	enum err err = scrub_open_directory(node->scrub, is_fresh, complaint);
	if (err == ERR_OK && is_fresh)
		err = state_folder_claim(node->folder, complaint);
	if (err == ERR_OK)
		err = left_behind_open(node, complaint);
	if (err == ERR_OK)
		err = node_check_removed(node, complaint);
	if (err == ERR_OK)
		err = witness_check_settings(node, complaint);
	if (err != ERR_OK)
		return err;

	node_note_level(node);
	node_learn_domain(node);
	settings_learn(node);
	if (!(node->membership = membership_create(node)) ||
	    !(node->holders = holders_create(node->directory)) ||
	    !(node->reconciler = routine_create("reconciler", reconciler_take_turn, node)) ||
	    !(node->usage = usage_create(node)) || !create_role_parts(node))
		return complain(complaint, ERR_NO_MEMORY, "out of memory");

	directory_set_watch(node->directory, &watch);
	return ERR_OK;
}

static enum err open_parts(struct node *node, struct complaint *complaint)
{
	const struct node_config *config = node->config;
	enum err err = node_load_cluster_secret(config, &node->cluster_secret, complaint);
	if (err == ERR_OK)
		err = tls_watch_open(config, &node->tls_watch, &node->tls, complaint);

	node->folder = config->locked_folder;
	if (err == ERR_OK && !node->folder)
		err = state_folder_lock(config->state_folder, &node->folder, complaint);
	if (err != ERR_OK)
		return err;

	node->attempts = attempts_create();
	node->clients = client_table_create(config->state_folder);
	node->client_chains = client_chains_create();
	if (!node->attempts || !node->client_chains || !node->clients)
		return complain(complaint, ERR_NO_MEMORY, "out of memory");

	struct state_owner owner = { (uint64_t)config->id, config->name, node->cluster_secret };
	err = state_folder_identify(node->folder, &owner, complaint);
	bool is_fresh = node->folder->step == STATE_FOLDER_EMPTY;
	if (err == ERR_OK)
		err = last_run_open(config->state_folder, node->cluster_secret, is_fresh,
		                    &node->last_run, complaint);

	/* A witness has no token, so its token's state is set to serving and never changes. */
	if (config->is_witness)
		node_set_token(node, NODE_SERVING, "");
	else if (err == ERR_OK)
		err = open_token(node, is_fresh, complaint);

	/* If the token has opened, this start of the node was counted then, and compared with the
	 * count of starts that the token stores. This call has an effect only if the node has no
	 * working token. */
	if (err == ERR_OK)
		err = last_run_begin(node->last_run, NULL, complaint);

	if (err == ERR_OK)
		err = open_directory(node, is_fresh, complaint);
	if (err == ERR_OK && node->health && !scrub_is_behind(node->scrub))
		health_go_on(node->health);
	return err;
}

enum err node_open(const struct node_config *config, struct node **out, struct complaint *complaint)
{
	struct node *node = calloc(1, sizeof *node);
	*out = NULL;
	if (!node)
		return complain(complaint, ERR_NO_MEMORY, "out of memory");

	node->config = config;
	node->started_ms = clock_ms();
	pthread_mutex_init(&node->state_lock, NULL);
	damage_init(&node->damage);
	space_init(&node->space);

	*out = node;
	return open_parts(node, complaint);
}

static void votes_again(void *context)
{
	struct node *node = context;
	last_run_votes_again(node->last_run);
}

/* Consensus has learned that the cluster has removed this node. The node sends itself SIGTERM, so
 * that the main thread stops it in the usual way. */
static void expelled(void *context)
{
	node_expel(context);
}

/* Returns the cluster's era, a number that grows when the cluster is restored or recovered. A
 * joining node gets ERA_UNKNOWN until it has applied its first snapshot or log entry. */
static uint64_t get_era(void *context)
{
	struct node *node = context;
	return directory_applied(node->directory) ? directory_era(node->directory) : ERA_UNKNOWN;
}

/* Returns the id that marks the cluster as a restored copy of another cluster (SETTING_COPY).
 * Returns zeros if the cluster is not such a copy. */
static struct id get_copy(void *context)
{
	struct node *node = context;
	struct id copy = { { 0 } };
	struct buf value;
	buf_init(&value, ID_SIZE);
	if (directory_setting(node->directory, SETTING_COPY, &value) != ERR_OK ||
	    !id_from_bytes(&copy, value.data, value.size))
		copy = (struct id){ { 0 } };
	buf_finish(&value);
	return copy;
}

static void left_behind(void *context, uint64_t era)
{
	left_behind_note(context, era);
}

static bool is_removed(void *context, uint64_t id)
{
	struct node *node = context;
	return directory_has_removed(node->directory, id);
}

static enum peer_standing judge_peer(void *node, uint64_t id,
                                     const struct certificate_summary *certificate,
                                     bool is_in_contact)
{
	return trust_judge_peer(node, id, certificate, is_in_contact);
}

static uint64_t count_revocations(void *context)
{
	struct node *node = context;
	return directory_revocations(node->directory);
}

/* Ends the process after a fatal error of consensus, which has logged the cause. All that the node
 * has promised to other nodes is on disk, and it could not go on safely. */
static void consensus_failed(void *context)
{
	(void)context;
	log_error("node", "exiting after consensus failure");
	_exit(EX_SOFTWARE);
}

#define ELECTIONS_AWAITED 2
#define LEAVING_MS 1000 /* the extra wait for calls in the token when the node closes */
#define CATCHING_UP_MS 60000
#define JOINING_LOOK_MS 500

/* Waits until the node has applied what the cluster committed while it was down, so that its first
 * reply is up to date. Without a majority it gives up, and serves the state that it has, unless
 * that is below the floor. */
static void catch_up(struct node *node)
{
	uint64_t index;
	deadline_ms last = deadline_in(CATCHING_UP_MS);
	enum err err;
	do
		err = consensus_barrier(node->consensus,
		                        deadline_in(ELECTIONS_AWAITED * node->config->election_ms),
		                        &index);
	while (err == ERR_TIMEOUT && node_has_leader(node) && !deadline_passed(last) &&
	       node_state(node) != NODE_STOPPING);

	if (err != ERR_OK && node_state(node) != NODE_STOPPING && node->is_below_floor)
		log_warn("node", "not serving without majority reason=\"%s\"",
		         node_explain_floor(node));
	else if (err != ERR_OK && node_state(node) != NODE_STOPPING)
		log_warn("node", "serving without majority err=%s applied=%llu", err_name(err),
		         (unsigned long long)consensus_applied(node->consensus));
	if (err != ERR_OK && node_state(node) != NODE_STOPPING)
		moves_advise(node);

	/* The reconciler tries again after a failure. */
	if (err == ERR_OK && node->is_below_floor)
		(void)gate_open_to_floor(node);
}

static void show_progress(struct node *node)
{
	char text[1024] = "waiting until the cluster has added this node",
	     address[ADDRESS_TEXT_SIZE];
	struct consensus_status status;
	consensus_status(node->consensus, &status);
	const struct consensus_node *leader = &status.unreached_leader;
	address_text(&leader->address, address);

	if (leader->id)
		snprintf(text, sizeof text, "%s cannot reach node %s at %s; " ADVICE_REACH("%s"),
		         node->config->name, leader->name, address, leader->name);
	else if (status.leader)
		snprintf(text, sizeof text, "fetching the cluster's state: %llu of %llu",
		         (unsigned long long)status.applied_index,
		         (unsigned long long)consensus_heard(node->consensus));

	if (node->events)
		node->events->waits(node->events->context, text);
}

/* Waits until a node that has just joined has received the cluster's state. It has nothing to serve
 * before that. */
static void await_cluster(struct node *node)
{
	struct id cluster;
	uint64_t index;
	while (!directory_cluster_id(node->directory, &cluster) &&
	       node_state(node) != NODE_STOPPING) {
		if (signals_end_waits())
			node_set_state(node, NODE_STOPPING);
		show_progress(node);
		/* The loop tests the outcome. */
		(void)consensus_barrier(node->consensus, deadline_in(JOINING_LOOK_MS), &index);
		if (consensus_is_suspended(node->consensus, NULL))
			usleep(JOINING_LOOK_MS * 1000); /* a suspended barrier returns at once */
	}
}

/* Handles a founding node that has no cluster state, although its token records that it has served
 * in a cluster. The other founders may still have that cluster's state, so the node waits for a
 * leader instead of serving. If the node still has no state after that, the founders that elected
 * the leader had none either. The node then refuses to found a new cluster. */
static enum err await_recorded_cluster(struct node *node, struct complaint *complaint)
{
	struct id cluster;
	uint64_t index;
	if (node->config->has_joined || !health_has_recorded_cluster(node->health) ||
	    directory_cluster_id(node->directory, &cluster))
		return ERR_OK;

	log_warn("node",
	         "waiting for the token's cluster folder=%s do=\"start the other founders; if none "
	         "has its state, see cratond restore and cratond found\"",
	         node->config->state_folder);

	while (consensus_barrier(node->consensus, deadline_in(JOINING_LOOK_MS), &index) != ERR_OK) {
		if (signals_end_waits())
			node_set_state(node, NODE_STOPPING);
		if (node_state(node) == NODE_STOPPING)
			return complain(complaint, ERR_CLOSED,
			                "stopped by a signal before it was ready");
	}

	return directory_cluster_id(node->directory, &cluster)
	               ? ERR_OK
	               : health_refuse_founding(node->health, complaint);
}

/* If the node has rebuilt its replicated state (the directory) after damage, waits until that has
 * caught up with a leader. Until then the directory may hold keys that were destroyed, or may not
 * yet say which wrapping keys (domain) the cluster uses. The node votes while it waits, so a
 * majority can include it. */
static enum err await_leader_after_repair(struct node *node, struct complaint *complaint)
{
	uint64_t index;
	if (!scrub_is_behind(node->scrub))
		return ERR_OK;

	log_warn("node",
	         "rebuilt directory waits for leader applied=%llu do=\"keep a majority of the "
	         "nodes running; if it is lost for good, see cratond recover\"",
	         (unsigned long long)directory_applied(node->directory));
	while (consensus_barrier(node->consensus,
	                         deadline_in(ELECTIONS_AWAITED * node->config->election_ms),
	                         &index) != ERR_OK) {
		if (signals_end_waits())
			node_set_state(node, NODE_STOPPING);
		if (node_state(node) == NODE_STOPPING)
			return complain(complaint, ERR_CLOSED,
			                "stopped by a signal before it was ready");

		sd_notifyf(
			0,
			"EXTEND_TIMEOUT_USEC=%d\nSTATUS=the rebuilt directory waits for a leader",
			CHECK_LEAST_US);
		if (consensus_is_suspended(node->consensus, NULL))
			usleep(JOINING_LOOK_MS * 1000); /* a suspended barrier returns at once */
	}

	scrub_note_caught_up(node->scrub);
	if (node->health)
		health_go_on(node->health);
	return ERR_OK;
}

enum err node_start(struct node *node, struct complaint *complaint)
{
	const struct node_config *config = node->config;
	struct consensus_node founders[FOUNDERS_MAX];
	size_t founder_count = config->has_joined ? 0 : config->founder_count;
	founders_list(config, founders);

	struct consensus_config consensus = {
		.folder = node->folder,
		.self = (uint64_t)config->id,
		.listen = config->raft_listen,
		.founders = founders,
		.founder_count = founder_count,
		.tls = node->tls,
		.secret = node->cluster_secret,
		.election_ms = config->election_ms,
		.heartbeat_ms = config->heartbeat_ms,
		.message_age_ms_max = config->message_age_ms_max,
		.is_witness = config->is_witness,
		.level = LEVEL_KNOWN,
		.level_min = LEVEL_FLOOR,
		.contact_ms = config->contact_ms,
		.ends_hopeless_waits = true,
		.snapshot_entries = (uint64_t)config->snapshot_entries,
		.trailing_entries = (uint64_t)config->trailing_entries,
		.has_forgotten = last_run_has_forgotten(node->last_run),
		.folder_is_copied = last_run_is_copied(node->last_run),
		.votes_again = votes_again,
		.is_removed = is_removed,
		.expelled = expelled,
		.judge_certificate = judge_peer,
		.revocations = count_revocations,
		.revoked = end_as_revoked,
		.era = get_era,
		.copy = get_copy,
		.left_behind = left_behind,
		.machine_ops = &directory_machine,
		.machine = node->directory,
		.report_damage = scrub_report_damage,
		.suspect_damage = scrub_suspect_damage,
		.repair_machine = scrub_repair_directory,
		.fatal = consensus_failed,
		.context = node,
	};

	enum err err = consensus_start(&consensus, &node->consensus, complaint);
	if (err == ERR_OK)
		err = last_run_note_log(node->last_run, complaint);
	if (err != ERR_OK)
		return err;

	if (!scrub_start(node->scrub))
		return complain(complaint, ERR_NO_MEMORY, "out of memory");

	err = await_leader_after_repair(node, complaint);
	if (err == ERR_OK)
		err = await_recorded_cluster(node, complaint);
	if (err != ERR_OK)
		return err;

	if (!client_table_start(node->clients) || !routine_start(node->reconciler) ||
	    !start_role_parts(node) || !usage_start(node->usage))
		return complain(complaint, ERR_NO_MEMORY, "out of memory");

	if (config->has_joined)
		await_cluster(node);
	catch_up(node); /* the token is tested in parallel */
	node_set_state(node, NODE_SERVING);
	return node_is_up(node)
	               ? ERR_OK
	               : complain(complaint, ERR_CLOSED, "stopped by a signal before it was ready");
}

bool node_await_token(struct node *node, deadline_ms deadline)
{
	return node->config->is_witness || health_await(node->health, deadline);
}

void node_stop(struct node *node, deadline_ms deadline)
{
	node_set_state(node, NODE_STOPPING);

	/* Stop the health threads first, because one of them uses consensus. Do not wait for a
	 * thread that is stuck in the token, since that would delay handing over leadership. */
	health_stop(node->health, deadline_in(0));
	scrub_stop(node->scrub);
	routine_stop(node->witness);
	backups_stop(node->backups);
	routine_stop(node->reconciler);
	proofs_stop(node->proofs);
	agreement_stop(node->agreement);
	residents_stop(node->residents);
	usage_stop(node->usage, deadline);

	if (node->consensus)
		consensus_stop(node->consensus, deadline);
	node->consensus = NULL;

	last_run_end(node->last_run);
	pin_watch_stop(node->pin_watch);
}

void node_hand_over(struct node *node, deadline_ms deadline)
{
	struct complaint why = { "" };
	usage_stop(node->usage, deadline);

	enum err err = consensus_transfer(node->consensus, 0, deadline, &why);
	if (err != ERR_OK && err != ERR_NOT_LEADER)
		log_warn("node", "leadership not handed over err=%s reason=\"%s\"", err_name(err),
		         why.text);
}

/* Keeps new calls out of the token, and waits for the running ones. Returns false if a call has not
 * returned in time. */
static bool leave_token(struct node *node)
{
	deadline_ms deadline = deadline_in(node->config->stop_ms + LEAVING_MS);
	bool has_left = health_stop(node->health, deadline);
	if (node->token)
		token_shut(node->token);
	return has_left && (!node->token || token_is_left(node->token, deadline));
}

static void close_token(struct node *node)
{
	if (node->domain)
		domain_use_spare_sessions(node->domain, 0);

	routine_stop(node->housekeeping);
	routine_destroy(node->housekeeping);
	preinit_destroy(node->preinit);
	multiparts_destroy(node->multiparts);
	key_cache_destroy(node->key_cache);
	capabilities_finish(&node->capabilities);
	survey_cache_destroy(node->survey_cache);
	domain_close(node->domain);
	token_close(node->token);
	health_destroy(node->health);
}

bool node_close(struct node *node)
{
	if (!node)
		return true;

	if (node->consensus)
		node_stop(node, deadline_in(0));
	last_run_end(node->last_run);
	if (!leave_token(node)) {
		log_warn("node", "token call abandoned at shutdown");
		return false;
	}

	/* These three parts read the directory and use the token, so they are destroyed before the
	 * directory and the token are closed. */
	backups_destroy(node->backups);
	proofs_destroy(node->proofs);
	residents_destroy(node->residents);

	directory_close(node->directory);
	scrub_destroy(node->scrub);
	routine_destroy(node->reconciler);
	routine_destroy(node->witness);
	membership_destroy(node->membership);
	holders_destroy(node->holders);
	agreement_destroy(node->agreement);
	usage_destroy(node->usage);

	close_token(node);
	pin_watch_destroy(node->pin_watch);

	last_run_close(node->last_run);
	attempts_destroy(node->attempts);
	client_table_destroy(node->clients);
	state_folder_unlock(node->folder);
	client_chains_destroy(node->client_chains);
	tls_watch_destroy(node->tls_watch);
	tls_destroy(node->tls);

	secret_destroy(node->token_pin);
	secret_destroy(node->cluster_secret);

	space_finish(&node->space);
	damage_finish(&node->damage);
	pthread_mutex_destroy(&node->state_lock);
	free(node);
	return true;
}
