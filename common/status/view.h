/* The cluster at one moment, put together from what its members have answered. `craton status` asks
 * all members, `craton doctor` asks them with a client's rights, and the status page and the
 * metrics ask their own node. Members of every release end up with the same facts here. Pure. */
#pragma once
#include "common/base/id.h"
#include "common/status/vitals.h"
#include "common/messages/craton.pb-c.h"

/* The result of asking one member. The view borrows all that it points at. */
struct view_answer {
	const char *name, *address; /* as it was asked */
	bool is_listed;             /* in craton.conf; a node lists only itself */
	/* it belongs to another cluster than most; to an earlier era of this one */
	bool is_foreign, is_left_behind;
	struct id cluster;     /* zero: not said */
	const char *complaint; /* why it gave no answer; NULL: it gave one, or was not asked */
	const Craton__Status *status;     /* its answer to an administrator; NULL: none */
	const Craton__NodeHealth *health; /* its answer to a client; NULL: none */
	/* time left to the certificate that it showed a client; 0: not known */
	int64_t certificate_s;
};

struct view_member {
	struct view_answer answer; /* only name and address if it was not asked */
	/* as the informed member sees it; NULL for that one, and for a node outside the
	 * configuration */
	const Craton__PeerStatus *peer;
	const Craton__Member *record; /* NULL: none is known */
	bool has_answered;
	bool is_running; /* it has answered, or the informed member hears it */
	bool is_voter;
	bool is_witness;       /* it has no token, and never serves applications */
	bool is_suspended;     /* it cannot write to its disk */
	bool is_isolated;      /* it has no contact with a majority, and is no distant learner */
	bool has_vitals;       /* recent ones */
	size_t voters_reached; /* by its own answer, itself included */
	int64_t lag;           /* committed entries that it has not applied; -1: not known */
	Craton__Duty duty;
	const char *version;
	struct vitals vitals;
};

struct cluster_view {
	/* one for each answer, in their order; then the other nodes of the configuration */
	struct view_member *members;
	size_t count;
	/* the member of this cluster that knows most; NULL: none has answered */
	const struct view_member *informed;
	/* its answer, for all that concerns the whole cluster; NULL for a client */
	const Craton__Status *facts;
	/* the cluster's list of members, with invited and removed ones */
	Craton__Member *const *records;
	size_t record_count;
	/* 0: not known. Working voters count towards the majority now. */
	size_t voters, voters_working;
	size_t tokens, tokens_working; /* members with a token, voters or not. 0: not known. */
	size_t witnesses;
	bool has_majority; /* a member is in contact with one */
	const char *file;  /* the craton.conf of the answers; NULL on a node */
	int64_t wall_ms;
};

/* `list` may be NULL: nodes since release 0.2.0 send it within their Status. False without memory.
 * Finish the view in any case. */
bool view_init(struct cluster_view *view, const struct view_answer *answers, size_t count,
               const Craton__MemberListReply *list, const char *file, int64_t wall_ms);
void view_finish(struct cluster_view *view);
/* The answer to take post_quantum_keys from: a leader of 0.2.0 has none. The view has facts. */
const Craton__Status *view_find_key_openers(const struct cluster_view *view);

/* Whether a peer counts as running. The connections of a frozen node stay open. */
bool view_is_heard(bool is_connected, int64_t heard_ms_ago);
/* A learner that is far from the others is never in contact: it asks the leader before each
 * reply. */
bool view_hears_leader(const Craton__Status *status);
/* The first release does not send its version. */
const char *view_name_version(const char *version);

/* The node's own name. A craton.conf may have another one for a Unix socket. */
const char *view_get_node(const struct view_member *member);
/* Neither foreign nor left behind. */
bool view_belongs(const struct view_member *member);
bool view_is_removed(const struct view_member *member);
/* Whether it serves applications, as far as is known. */
bool view_may_serve(const struct view_member *member);
/* As node_state_name, but a witness is "running" where another node is "serving". */
const char *view_name_own_state(enum node_state state, bool is_witness);
/* Its own state, or "unreachable", "isolated", "connected" (it reports none), "another cluster",
 * "left behind". */
const char *view_name_state(const struct view_member *member);
const char *view_name_role(const struct cluster_view *view, const struct view_member *member);
const char *view_name_duty(Craton__Duty duty);
/* The duty, or "witness". */
const char *view_name_member_duty(const struct view_member *member);
/* The protection level of the member's token, such as "trusted". Empty if it is not known. */
const char *view_find_protection(const struct cluster_view *view, const struct view_member *member);
