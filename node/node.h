/* One node, as all its parts know it: its token, its directory, its part in consensus, and how they
 * are. */
#pragma once
#include "backend/key/use/preinit.h"
#include "backend/survey/cache.h"
#include "common/base/log/reminder.h"
#include "common/base/state/state_folder.h"
#include "node/config/config.h"
#include "node/counters.h"
#include "node/request_stats.h"
#include "node/space.h"
#include "raft/consensus.h"
#include "common/status/vitals.h"
#include "store/cluster_setting.h"
#include "store/directory.h"

/* As the directory had it when it last changed. */
struct settings {
	_Atomic int minority, reads; /* enum minority, enum reads */
	_Atomic int duty;            /* this node's, a Craton__Duty */
};

struct agreement;
struct attempts;
struct backups;
struct client_chains;
struct client_table;
struct daemon_events;
struct health;
struct pin_watch;
struct last_run;
struct membership;
struct multiparts;
struct proofs;
struct routine;
struct tls_watch;
struct usage;

/* What a call may touch. All of it outlives every connection. On a witness, the token and all parts
 * that use it are NULL. */
struct node {
	const struct node_config *config;
	struct state_folder *folder;
	struct last_run *last_run;
	struct secret *cluster_secret, *token_pin, *ticket_key;
	struct tls *tls;
	struct tls_watch *tls_watch;
	struct client_chains *client_chains;
	struct token *token;
	struct domain *domain;
	struct key_cache *key_cache;
	struct routine *housekeeping; /* removes destroyed keys from the token */
	struct preinit *preinit;
	struct multiparts *multiparts;
	struct capabilities capabilities;
	/* the health thread's until the token has served, then the proofs' */
	struct survey_cache *survey_cache;
	struct directory *directory;
	struct consensus *consensus;
	struct attempts *attempts;
	struct routine *reconciler; /* node/reconcile/reconciler.h */
	struct routine *witness;    /* node/witness.h; NULL on a node with a token */
	bool is_founded;            /* the reconciler's: founding needs no further turn */
	struct membership *membership;
	struct proofs *proofs;        /* node/proof/proof.h */
	struct agreement *agreement;  /* node/agreement/agreement.h */
	struct backups *backups;      /* node/backup/backups.h */
	struct client_table *clients; /* node/client_table.h */
	struct usage *usage;          /* node/usage/usage.h */
	struct counters counters;
	struct request_stats stats;
	struct settings settings;
	struct space space;
	/* each an enum certificate, as it was last said of ours and of its authority's; the main
	 * thread's */
	int certificate, authority;
	_Atomic bool is_cut_off; /* contact was waited for in vain, and is not back; contact.c */
	_Atomic uint64_t misaddressed_id, unheard_id; /* node/monitor/addresses.c */
	_Atomic uint64_t hardware_verdict;            /* node/health/hardware.c */
	struct health *health;
	struct pin_watch *pin_watch; /* node/pin/pin_watch.h */
	pthread_mutex_t state_lock;
	_Atomic int life; /* an enum node_state: starting, serving, stopping */
	/* another: starting (not tried yet), serving (well), or what is wrong, */
	_Atomic int token_state;
	struct reminder token_trouble; /* and when that was logged; under state_lock */
	/* why it is in that state, empty if it is well; under state_lock */
	struct complaint token_why;
	int64_t started_ms;
	/* another node said that the cluster has removed this one, or left it behind */
	_Atomic bool is_expelled;
	_Atomic bool is_revoked; /* it is expelled because its certificate is */
	/* that another node is in, 0: none was heard of; node/left_behind.h */
	_Atomic uint64_t later_era;
	/* when it was logged that applications know a later era; under state_lock */
	struct reminder left_behind;
	/* of the command that waits until it serves; NULL: none does */
	const struct daemon_events *events;
};

/* For so long a request waits for an ordinary change of leaders, or for voters that do not
 * answer. */
#define NODE_ELECTIONS_MS(node) (2 * (node)->config->election_ms)

/* Does it know of a leader (which may be itself)? */
bool node_has_leader(struct node *node);
bool node_leads(struct node *node);

/* What the node is to others: stopping; else what is wrong with its token; else starting or
 * serving. */
enum node_state node_state(const struct node *node);
/* Its life: NODE_STARTING, NODE_SERVING, NODE_STOPPING, in this order and never back. Logs a change
 * of node_state. */
void node_set_state(struct node *node, enum node_state state);
/* The cluster has removed this node: the process ends as when it is told to. From any thread. */
void node_expel(struct node *node);
/* Its token: NODE_SERVING (well), NODE_TOKEN_OUT, NODE_TOKEN_HANGS, NODE_NEEDS_ENROLMENT; `why` in
 * words for the log. One that hangs can only be out next: whoever else has found something was not
 * there when it began to. */
void node_set_token(struct node *node, enum node_state state, const char *why);
/* What it is waited for, for node_token_why alone: neither a change of state nor a line in the
 * log. */
void node_explain_token(struct node *node, const char *why);
enum node_state node_token_state(const struct node *node);
/* as node_set_token was told last; empty if the token is well */
void node_token_why(struct node *node, struct complaint *out);
bool node_is_up(const struct node *node); /* it has joined its peers, and is not stopping */
