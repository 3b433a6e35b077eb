/* The state of one node that all parts of cratond share: its token, its directory (the replicated
 * database of objects), its part in Raft consensus, and whether these are working. */
#pragma once
#include "backend/key/use/preinit.h"
#include "backend/survey/cache.h"
#include "common/base/log/reminder.h"
#include "common/base/state/state_folder.h"
#include "node/config/config.h"
#include "node/counters.h"
#include "node/damage.h"
#include "node/local_users.h"
#include "node/outdated_libraries.h"
#include "node/request_stats.h"
#include "node/space.h"
#include "raft/consensus.h"
#include "common/status/vitals.h"
#include "store/cluster/cluster_setting.h"
#include "store/directory.h"

/* Copies of the cluster settings that requests need. They are updated whenever a setting in the
 * directory changes. */
struct settings {
	/* Two cluster settings. `minority` (an enum minority) says whether a node that is cut off
	 * from the majority still uses its keys. `reads` (an enum reads) says whether reads are
	 * linearizable. */
	_Atomic int minority, reads;

	/* This node's Craton__Duty, which tells libraries to use it first, in reserve or last. */
	_Atomic int duty;
};

struct agreement;
struct attempts;
struct backups;
struct client_chains;
struct client_table;
struct daemon_events;
struct health;
struct holders;
struct pin_watch;
struct last_run;
struct membership_task;
struct multiparts;
struct proofs;
struct residents;
struct routine;
struct scrub;
struct tls_watch;
struct usage;

/* Everything that a request's handler may use. All of it outlives every connection. On a witness,
 * which is a node without a token, `token` and all parts that use the token are NULL. */
struct node {
	const struct node_config *config;
	struct state_folder *folder;
	struct last_run *last_run;

	/* The cluster secret, and the user PIN of the node's token. */
	struct secret *cluster_secret, *token_pin;

	struct tls *tls;
	struct tls_watch *tls_watch;
	struct client_chains *client_chains;
	struct token *token;

	/* The domain keys in the token, under which all stored keys are wrapped. */
	struct domain *domain;

	struct key_cache *key_cache;

	/* The thread that removes destroyed keys from the token. */
	struct routine *housekeeping;

	/* The token sessions on which C_SignInit has been called in advance. */
	struct preinit *preinit;

	/* The multi-part operations that are open on this node. */
	struct multiparts *multiparts;

	/* The mechanisms and keys that the token supports, as the node has found by testing the
	 * token. */
	struct capabilities capabilities;

	/* The saved results of the node's tests of what its token supports (the survey). The health
	 * thread owns this cache until the token first serves. After that, its owner is the thread
	 * that tests whether the members can unwrap each other's keys (`proofs`). */
	struct survey_cache *survey_cache;

	struct directory *directory;
	struct consensus *consensus;

	/* The login attempts whose PIN is being checked, and the wrong PINs that could not be added
	 * to the replicated count of failed logins (node/login/attempts.h). */
	struct attempts *attempts;

	/* The background thread that proposes the changes to the cluster's state which no client
	 * requests, such as the first entries of a new cluster (node/reconcile/reconciler.h). */
	struct routine *reconciler;

	/* The thread by which a witness (a node that votes but has no token) transfers the Raft
	 * leadership to another node (node/witness.h). It is NULL on a node with a token. */
	struct routine *witness;

	/* True once the cluster has agreed on its id and on its domain (the set of wrapping keys
	 * that its tokens share). Only the background thread in `reconciler` uses this field. */
	bool is_founded;

	struct membership_task *membership;

	/* The tests of whether the members' tokens can unwrap each other's keys
	 * (node/proof/proof.h). */
	struct proofs *proofs;

	/* The resident keys that this node offers and serves (node/resident/residents.h). */
	struct residents *residents;

	/* The directory's lists of the members that serve each resident key (node/holders.h). A
	 * witness has them too. */
	struct holders *holders;

	/* The decisions about which member serves a call when the tokens' results differ
	 * (node/agreement/agreement.h). */
	struct agreement *agreement;

	/* The backups that this node writes for its clients (node/backup/backups.h). */
	struct backups *backups;

	/* The check and the repair of the state folder (node/scrub/scrub.h). */
	struct scrub *scrub;

	/* The clients that have connected to this node (node/client_table.h). */
	struct client_table *clients;

	struct local_users local_users;
	struct outdated_libraries outdated_libraries;

	/* This node's per-minute counts of calls and its records of changes, while they wait to
	 * enter the audit trail (node/usage/usage.h). */
	struct usage *usage;

	struct counters counters;
	struct damage damage;
	struct request_stats stats;
	struct settings settings;
	struct space space;

	/* The last logged expiry state of the node's certificate and of its authority's, each as an
	 * enum certificate. Only the main thread uses these fields. */
	int certificate, authority;

	/* True if a request has waited in vain for the majority, and the node has not regained
	 * contact with the majority since. Later requests then skip that wait
	 * (node/request/contact.c). */
	_Atomic bool is_cut_off;

	/* The ids of peers whose link to this node works in only one direction, or 0 for none. This
	 * node hears `misaddressed_id` but cannot reach it at its address. As the leader it reaches
	 * `unheard_id` but does not hear from it (node/monitor/addresses.c). */
	_Atomic uint64_t misaddressed_id, unheard_id;

	/* The cached result of hardware_read_flags, which says whether the cluster's slots report
	 * themselves as hardware. It is combined with the log index at which it was computed
	 * (node/health/hardware.c). */
	_Atomic uint64_t hardware_verdict;

	/* True while the token checks an administrator's PIN (node/config/so_pin_guard.h). */
	_Atomic bool is_trying_so_pin;

	struct health *health;

	/* The periodic check that the token still accepts its PIN (node/pin/pin_watch.h). */
	struct pin_watch *pin_watch;

	/* The lock for changes of `life` and `token_state`, and for `token_trouble`, `token_why`
	 * and `left_behind`. */
	pthread_mutex_t state_lock;

	/* The stage of the process: NODE_STARTING, NODE_SERVING or NODE_STOPPING. */
	_Atomic int life;

	/* The token's state, as an enum node_state. It is NODE_STARTING until the token has been
	 * tested, and NODE_SERVING while it is healthy. Other values say what is wrong with it. */
	_Atomic int token_state;

	/* True while the directory's level is below LEVEL_FLOOR (store/level.h). The node then
	 * takes part in consensus, but it serves no client, and its background threads propose
	 * nothing that needs that level. */
	_Atomic bool is_below_floor;

	/* The rate limit for log lines about an unavailable token. `state_lock` guards it. */
	struct reminder token_trouble;

	/* The reason why the token does not serve, or an empty text if it is healthy. `state_lock`
	 * guards it. */
	struct complaint token_why;

	/* The value of clock_ms() when the node started. */
	int64_t started_ms;

	/* True if the node is stopping because it has learned that the cluster has removed it, has
	 * revoked its certificate, or was restored or recovered without it. */
	_Atomic bool is_expelled;

	/* True if the node is stopping because its certificate is revoked. */
	_Atomic bool is_revoked;

	/* The era that a peer has reported, if it is higher than this node's, or else 0. The era is
	 * a number that rises with each restore or recovery of the cluster. So a higher era means
	 * that the cluster was restored or recovered without this node (node/left_behind.h). */
	_Atomic uint64_t later_era;

	/* The rate limit for the log line which says that a client knows of a restore or recovery
	 * of the cluster that this node has missed. `state_lock` guards it. */
	struct reminder left_behind;

	/* The callbacks of the command that waits until this node serves, or NULL if none waits. */
	const struct daemon_events *events;
};

/* The time in milliseconds for which a request waits for an ordinary change of leader, or for
 * voters that do not answer. It is two election timeouts. */
#define NODE_ELECTIONS_MS(node) (2 * (node)->config->election_ms)

/* Returns true if the node knows of a leader, which may be the node itself. */
bool node_has_leader(struct node *node);

/* Returns true if the node's disk keeps it from the majority: a write has failed, or one hangs and
 * has cost the node its lease. */
bool node_is_held_by_disk(struct node *node);

/* Returns true if this node is the Raft leader. */
bool node_leads(struct node *node);

/* Returns the state that the node shows to clients and peers. That is NODE_STOPPING once the node
 * stops. Before that, it is the token's state if the token does not serve, and otherwise
 * NODE_STARTING or NODE_SERVING. A node below the floor is still starting. */
enum node_state node_state(const struct node *node);

/* Sets node->is_below_floor from the directory. Logs a line if the result of node_state changes. */
void node_note_level(struct node *node);

/* Returns a sentence that says why a node below the floor does not serve, and what to do. */
const char *node_explain_floor(struct node *node);

/* Moves the process to its next stage. The stages are NODE_STARTING, NODE_SERVING and
 * NODE_STOPPING, in this order, and a stopping node ignores the call. Logs a line if the result of
 * node_state changes. */
void node_set_state(struct node *node, enum node_state state);

/* Stops the node because it no longer belongs to the cluster. Sets node->is_expelled and sends
 * SIGTERM to the process, which then stops as usual. Any thread may call this. */
void node_expel(struct node *node);

/* Sets the token's state to NODE_SERVING, NODE_TOKEN_OUT, NODE_TOKEN_HANGS or NODE_NEEDS_ENROLMENT.
 * `why` is the reason for the log, and is empty for a healthy token. From NODE_TOKEN_HANGS the
 * state can only change to NODE_TOKEN_OUT. Other changes are ignored, because their callers may
 * have looked at the token before the hang began. */
void node_set_token(struct node *node, enum node_state state, const char *why);

/* Sets the text that node_token_why returns, for example to show the progress of the node's tests
 * of its token. Does not change the token's state, and logs nothing. */
void node_explain_token(struct node *node, const char *why);

/* Returns the state that node_set_token has last set, or NODE_STARTING before the first call. */
enum node_state node_token_state(const struct node *node);

/* Copies to `out` the reason why the token does not serve, as node_set_token or node_explain_token
 * has last set it. The text is empty if the token is healthy. */
void node_token_why(struct node *node, struct complaint *out);

/* Returns true if node_start has finished and the node is not stopping. The token may still be
 * unavailable. */
bool node_is_up(const struct node *node);
