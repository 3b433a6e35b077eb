/* A view describes the cluster at one moment. It is built from the replies of the members, and is
 * the input for the findings (common/status/findings.h) and for all status output
 * (common/status/render.h).
 *
 * `craton status` asks all members as an administrator. `craton doctor` asks them with a client's
 * rights, and so learns less. The status page and the metrics ask only their own node. The view
 * hides these differences.
 *
 * The *informed member* is the member whose reply is used for facts about the whole cluster and
 * about members that did not reply. All functions are pure: they read no clock and send nothing. */
#pragma once
#include "common/base/id.h"
#include "common/status/vitals.h"
#include "common/messages/craton.pb-c.h"

/* The result of asking one member for its state. The view copies this struct but borrows everything
 * that it points to, so the strings and replies must outlive the view. */
struct view_answer {
	/* The name and the address under which the caller asked the member. */
	const char *name, *address;

	/* True if craton.conf lists the member. If a node collects the status for its own status
	 * page or metrics, this is true only for that node itself. */
	bool is_listed;

	/* `is_foreign` is true if the member belongs to another cluster than most members do.
	 * `is_left_behind` is true if it still has the state from before this cluster was restored
	 * or recovered (an earlier era). */
	bool is_foreign, is_left_behind;

	/* The id of the member's cluster, or zero if the member did not report it. */
	struct id cluster;

	/* The error text that says why the member did not reply. NULL if the member replied, or was
	 * not asked. */
	const char *complaint;

	/* These are true if the member runs, but `complaint` says that its release is not
	 * supported, or that it does not serve. */
	bool is_too_old, is_not_serving;

	/* The member's reply to an administrator's status request, or NULL if there is none. */
	const Craton__Status *status;

	/* The member's reply to a client's health request, or NULL if there is none. */
	const Craton__NodeHealth *health;

	/* The seconds until the certificate expires that the member presented to a client. 0 if
	 * this is not known. */
	int64_t certificate_s;
};

/* All that is known about one member, from its own reply or from another member's report. */
struct view_member {
	/* The result of asking this member. Only the name and the address are set if the member was
	 * not asked. */
	struct view_answer answer;

	/* This member's entry in the list of peers from the one member whose reply is used for
	 * facts about the whole cluster (cluster_view.informed). NULL for that reporting member
	 * itself, and for a node that is not in the Raft configuration. */
	const Craton__PeerStatus *peer;

	/* This member's entry in the cluster's list of members, or NULL if none is known. */
	const Craton__Member *record;

	/* True if the member itself replied, with a Status or a NodeHealth. */
	bool has_answered;

	/* True if the member replied, or if the member whose reply is used for facts about the
	 * whole cluster (cluster_view.informed) has recently received a message from it. */
	bool is_running;

	/* True if the member votes in Raft. False for a learner. */
	bool is_voter;

	/* True if the member is a witness: it has no token, and never serves applications. */
	bool is_witness;

	/* True if the member has suspended consensus because it cannot write to its disk. */
	bool is_suspended;

	/* True if the member has no contact with a leader that has a majority. A learner does not
	 * count as isolated while it is connected to the leader, even if it is too far away to get
	 * a lease (the leader's time-limited confirmation of contact). */
	bool is_isolated;

	/* True if `vitals` holds recent measurements of the member. */
	bool has_vitals;

	/* The number of voters that the member reaches according to its own reply. It includes the
	 * member itself if that is a voter. */
	size_t voters_reached;

	/* The number of committed log entries that the member has not applied yet, or -1 if this is
	 * not known. */
	int64_t lag;

	/* How libraries use the member: first (active), in reserve (standby) or last (draining). */
	Craton__Duty duty;

	/* The release that the member runs, such as "0.6.0". It is "unknown" if none was reported.
	 */
	const char *version;

	/* The member's state, load and resources (common/status/vitals.h). */
	struct vitals vitals;
};

struct cluster_view {
	/* An array of `count` members, which the view owns. It has one member for each answer given
	 * to view_init, in the same order, and then the other nodes of the Raft configuration. */
	struct view_member *members;
	size_t count;

	/* The member whose reply is the best source for facts about the whole cluster. Members in
	 * contact with a majority are preferred, and among them the leader. NULL if no member of
	 * this cluster replied. */
	const struct view_member *informed;

	/* The Status reply that supplies all facts about the whole cluster. It comes from the
	 * member `informed`. NULL if no member replied that can read its directory, or if the
	 * members were asked with a client's rights. */
	const Craton__Status *facts;

	/* The cluster's list of members, including invited and removed members. It has
	 * `record_count` entries. */
	Craton__Member *const *records;
	size_t record_count;

	/* `voters` is the number of voters in the cluster. `voters_working` is the number of voters
	 * that currently count towards the majority. Both are 0 if they are not known. */
	size_t voters, voters_working;

	/* The number of voters on whose disk a write has hung for VIEW_DISK_STALLED_MS. */
	size_t voters_stalled;

	/* `tokens` is the number of members that have a token, whether they vote or not.
	 * `tokens_working` is how many of them serve applications. Both are 0 if they are not
	 * known. */
	size_t tokens, tokens_working;

	/* The number of witnesses, which are members that vote but have no token. */
	size_t witnesses;

	/* True if at least one member is in contact with a majority of the voters, and the cluster
	 * is not stalled. */
	bool has_majority;

	/* True if the nodes are in contact, but too few of their disks work for a change. */
	bool is_stalled;

	/* True if the setting `layout` says so, and no running member is on another host. */
	bool is_standalone;

	/* The path of the craton.conf that named the members to ask. NULL if a node built the
	 * view. */
	const char *file;

	/* The wall clock time of the view, against which ages and expiry dates are measured. */
	int64_t wall_ms;
};

/* Builds `view` from `count` answers. `list` is the cluster's list of members. It may be NULL,
 * because a Status includes the list. The view borrows `list`,
 * `file` and all that the answers point to. Returns false if memory runs out. The caller calls
 * view_finish in either case. */
bool view_init(struct cluster_view *view, const struct view_answer *answers, size_t count,
               const Craton__MemberListReply *list, const char *file, int64_t wall_ms);

/* Frees the view's array of members. The replies that the view borrowed are not freed. */
void view_finish(struct cluster_view *view);

/* Returns true if a peer counts as running: it is connected, and its last message came less than
 * three seconds ago. The connection alone is not enough, because the connections of a frozen node
 * stay open. */
bool view_is_heard(bool is_connected, int64_t heard_ms_ago);

/* Returns true if the node that sent `status` holds a lease (a time-limited confirmation that it is
 * in contact with a leader that has a majority), or is a learner that is connected to the leader.
 * The second case is for a learner that is too far away to get a lease, and asks the leader before
 * each reply instead. */
bool view_hears_leader(const Craton__Status *status);

/* Returns `version`, or "unknown" if `version` is empty. */
const char *view_name_version(const char *version);

/* Returns the name that the node reports for itself, or else the name under which it was asked. The
 * two can differ, because craton.conf may give a Unix socket another name. */
const char *view_get_node(const struct view_member *member);

/* Returns true unless `member` belongs to another cluster, or was left behind when this cluster was
 * restored or recovered. */
bool view_belongs(const struct view_member *member);

/* Returns true if the cluster's list of members marks `member` as removed. */
bool view_is_removed(const struct view_member *member);

/* Returns true if `member` votes, and counts towards the majority now. */
bool view_is_working_voter(const struct view_member *member);

/* Returns true if the cluster's setting `name` has this `value` in `status`. */
bool status_has_setting(const Craton__Status *status, const char *name, const char *value);

/* Returns true if a write to the disk of `member` hangs, without having failed. */
bool view_has_hung_disk(const struct view_member *member);

/* A disk counts as stalled when a write has hung for this long. */
#define VIEW_DISK_STALLED_MS 5000

/* Returns true if hung disks leave too few working voters to commit a change. The nodes still
 * answer each other then, and so stay in contact. */
bool view_is_stalled(size_t voters, size_t working, size_t stalled);

/* Returns true if `member` serves applications, as far as the view knows. A running member with a
 * token counts as serving if it has reported no state. */
bool view_may_serve(const struct view_member *member);

/* Returns the name of `state` as node_state_name does, except that a witness (a node without a
 * token) is called "running" instead of "serving". */
const char *view_name_own_state(enum node_state state, bool is_witness);

/* Returns the word for the STATE column of `craton status`. This is the state that the member
 * reports, or one of "unreachable", "isolated", "another cluster", "left behind" and "connected".
 * The last means that the member runs but reports no state. */
const char *view_name_state(const struct view_member *member);

/* Returns the member's Raft role, such as "leader", "follower" or "learner". A voter that does not
 * run is called "voter". */
const char *view_name_role(const struct cluster_view *view, const struct view_member *member);

/* Returns the name of `duty`, which tells whether libraries use a member first ("active"), in
 * reserve ("standby") or last ("draining"). Returns "unknown" for a value that only a later release
 * defines. */
const char *view_name_duty(Craton__Duty duty);

/* Returns "witness" for a member that votes but has no token. For any other member, returns how
 * libraries use it: "active", "standby" or "draining" (view_name_duty). */
const char *view_name_member_duty(const struct view_member *member);

/* Returns the protection level of the member's token, such as "trusted". The level tells how well
 * the token protects the domain keys (the keys that all tokens share to protect stored keys)
 * against export. Returns an empty string if it is not known. */
const char *view_find_protection(const struct cluster_view *view, const struct view_member *member);

/* Returns the id of the cluster's domain, or NULL if no member that has answered names it. */
const ProtobufCBinaryData *view_find_domain(const struct cluster_view *view);

/* Returns true if status->domain is set. It is not for a witness, or for a node that has not opened
 * its token yet. */
bool view_names_domain(const Craton__Status *status);
