/* A member is one of the cluster's nodes, as the library sees it. It consists of the functions that
 * exchange messages with the node (struct member_ops), and of what the library has learned about
 * the node's load and health. This header also declares how the best member for a request is
 * chosen.
 *
 * ha/connection.h creates the real members, which use sockets. Tests supply simulated members
 * behind the same functions.
 *
 * Every new connection begins with a Hello request, in whose reply the node identifies itself. A
 * set of members is a uint32_t bit mask of their `bit` fields. */
#pragma once
#include "common/base/clock.h"
#include "common/base/err.h"
#include "ha/timing/creation_time.h"
#include "ha/distance.h"
#include "ha/resident_load.h"
#include "ha/window.h"
#include "common/wire/transport/address.h"
#include "common/messages/craton.pb-c.h"
#include <stdatomic.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

struct member;

/* A connection to a member. It is lent to one call at a time, or to one multi-part operation until
 * the operation ends. */
struct member_connection;

/* The events that member_ops.poll reports for a connection. */
enum connection_event {
	/* No complete message has arrived yet. */
	CONNECTION_SILENT,

	/* The node has answered Hello, so the new connection is ready for a request. */
	CONNECTION_WELCOME,

	/* The node has reached its connection limit, and the connection is closed. The reply has
	 * the fault FAULT_BUSY, and its other fields say nothing about the member. */
	CONNECTION_REFUSED,

	/* The node has sent a heartbeat, which shows that it is still working on the request. */
	CONNECTION_HEARTBEAT,

	/* The reply to the request has arrived. */
	CONNECTION_REPLY,
};

/* The result of member_ops.poll. */
struct connection_poll {
	enum connection_event event;

	/* The message that arrived with CONNECTION_WELCOME, CONNECTION_REFUSED or CONNECTION_REPLY.
	 * The caller frees it with reply_free. */
	Craton__Reply *reply;

	/* The shortest round trip that was measured while connecting. It is set with
	 * CONNECTION_WELCOME. */
	int64_t round_trip_us;

	/* The descriptor on which the caller waits with poll() after CONNECTION_SILENT. */
	int fd;

	/* The poll() events to wait for on `fd`. */
	short events;

	/* The time at which the caller must call member_ops.poll again, even if `fd` has had no
	 * event. */
	deadline_ms until;

	/* True after CONNECTION_SILENT if a new connection has reached the node's host, but the
	 * node has not yet accepted it or replied to Hello. */
	bool is_queued;

	/* True after an error if the request had not been sent completely, so that the node cannot
	 * have performed it. */
	bool is_unsent;

	/* True after an error if the node had closed the connection while it lay in the pool or
	 * while this process was too slow to authenticate, or if the application has closed the
	 * socket. Such an error does not show that the member is down. */
	bool is_stale;
};

/* Says which of the pooled connections may carry a request. If none qualifies, a new connection is
 * opened. */
enum connection_reuse {
	/* Any pooled connection may be used. */
	REUSE_ANY,

	/* A pooled connection may be used only if a message arrived on it within the last second,
	 * and a check shows that it is still open. */
	REUSE_FRESH,

	/* No pooled connection may be used, so a new connection is opened. */
	REUSE_NONE,
};

/* The outcome of a successful member_ops.send. */
enum connection_state {
	/* A new connection is being opened, and the request is not sent yet. The caller sends it
	 * again after the event CONNECTION_WELCOME. */
	CONNECTION_CONNECTING,

	/* The request was sent on a connection on which a message arrived within the last
	 * second. */
	CONNECTION_FRESH,

	/* The request was sent on a connection that had been idle for a second or more. A firewall
	 * or NAT may have dropped the connection without notice. */
	CONNECTION_IDLE,
};

/* Tells member_ops.release what to do with a connection. */
enum connection_release {
	/* The connection goes back to the pool, and other calls may use it. */
	RELEASE_FREE,

	/* The caller has abandoned its request, whose reply is still to come. The connection can be
	 * reused once that reply has arrived and been discarded. */
	RELEASE_OWING,

	/* The connection must not be reused, and is closed. */
	RELEASE_BROKEN,
};

/* The functions through which the group communicates with one member. */
struct member_ops {
	/* Sends `request` on `*connection` without waiting. If `*connection` is NULL, the function
	 * takes a pooled connection that `reuse` allows, or begins a new one, and stores it in
	 * `*connection`. `*state` tells whether the request was sent. With a NULL `request`, the
	 * function only begins a new connection, to probe the node.
	 *
	 * ERR_TOO_BIG and ERR_NO_MEMORY concern the request, and other errors concern the member.
	 * After an error, `*connection` is unchanged. */
	enum err (*send)(struct member *member, struct member_connection **connection,
	                 const Craton__Request *request, enum connection_reuse reuse,
	                 enum connection_state *state);

	/* Reports the next event of `*connection` in `out`. The function waits up to `wait_ms` for
	 * a reply, but never waits while the connection is being set up. After an error or
	 * CONNECTION_REFUSED, the connection is closed and `*connection` is NULL. */
	enum err (*poll)(struct member *member, struct member_connection **connection,
	                 int64_t wait_ms, struct connection_poll *out);

	/* Gives a borrowed connection back to the member, which pools or closes it as `how`
	 * says. */
	void (*release)(struct member *member, struct member_connection *connection,
	                enum connection_release how);

	/* Closes the pooled connections on which nothing has arrived since the time
	 * `heard_before_ms`. INT64_MAX closes all pooled connections, including those that still
	 * await the reply to an abandoned request. */
	void (*close_free)(struct member *member, int64_t heard_before_ms);

	/* Records the address that the cluster's member list gives for this member. Returns false
	 * if the address was already known. */
	bool (*learn_address)(struct member *member, const struct address *address);

	/* Stops pooling connections, because the member was dropped from the group. Pooled
	 * connections are closed at once, and borrowed connections when they are released. */
	void (*retire)(struct member *member);

	/* Makes every current and future wait for this member end with ERR_CLOSED. */
	void (*interrupt)(struct member *member);

	/* Closes the pooled connections and frees the member. No connection may be on loan. */
	void (*destroy)(struct member *member);
};

/* The size of each member's list of the kinds of request that its token recently could not
 * perform. */
#define INABILITIES_MAX 16

/* A record that a member's token could not perform one kind of post-quantum request. */
struct inability {
	/* The hash that identifies the kind of request (ha/inability.h). */
	uint64_t subject;

	/* The time until which the member is tried last for such requests. */
	int64_t until_ms;
};

/* One member of a group. The fields from `bit` on belong to the group and are guarded by its lock.
 * The first four fields may be read without the lock. */
struct member {
	const struct member_ops *ops;

	/* The node's name. The member owns the string. */
	const char *name;

	/* The number of multi-part operations that are open on this member. A dropped member is not
	 * freed until they have all ended. */
	atomic_uint multiparts;

	/* The cluster's latest era that the group knows. The era is a number that rises each time
	 * the cluster is restored or recovered. A connection on which the node reported an earlier
	 * era is treated as broken, because that node has missed the restore or recovery. Only the
	 * group writes this field. */
	_Atomic uint64_t era;

	/* The single bit that stands for this member in bit masks of members. */
	uint32_t bit;

	/* The member's duty according to its last reply. It tells the library to use the member
	 * first (active), in reserve (standby) or last (draining). */
	Craton__Duty duty;

	/* True if the member's last reply to Hello named another cluster. The error is logged only
	 * when the flag becomes true. */
	bool is_foreign;

	/* True if the member's last reply to Hello showed that it predates the cluster's latest
	 * restore or recovery. The error is logged only when the flag becomes true. */
	bool is_left_behind;

	/* True if the member has reported a log index that the cluster did not have. Calls then use
	 * it last, and its indexes no longer count. */
	bool has_false_index;

	/* The time of the member's last reply or heartbeat, on any connection. */
	int64_t heard_at_ms;

	/* The highest log index that the member is known to have applied. */
	uint64_t index;

	/* The time at which the member last reported `index`. */
	int64_t index_at_ms;

	/* The number of requests in flight from this process to the member. This field and the
	 * latencies below leave out the requests with resident keys. */
	unsigned outstanding;

	/* The sum of the start times of the requests in flight. Together with `outstanding`, it
	 * gives their total age. */
	int64_t outstanding_since_us;

	/* The member's peak latency (a peak EWMA). A slow reply raises it at once, and fast replies
	 * lower it gradually. */
	int64_t latency_us;

	/* The member's average latency. It is an exponentially weighted moving average, so one slow
	 * reply changes it little. */
	int64_t usual_us;

	/* The time at which the latency was last measured, or 0 if it never was. */
	int64_t latency_at_ms;

	/* How long the member takes to create objects. The latencies above leave that out. */
	struct creation_time creation_times[CREATION_KINDS_MAX];

	/* The requests with resident keys that are in flight, and how long they take. */
	struct resident_load resident;

	/* A summary of the member's reports of whether it serves requests with the processor alone,
	 * as with a software token, or waits for a device (ha/window.h). */
	struct member_pace pace;

	/* The member's round-trip time, by which the library tells near members from distant ones
	 * (ha/distance.h). */
	struct distance distance;

	/* The kind of request (as numbered by leader_route_classify) with which this member, as the
	 * Raft leader, last created objects quickly. For a short time, further requests of that
	 * kind go to this member first. */
	uint64_t quick_creation;

	/* The time until which this member is preferred for one kind of request that creates
	 * objects (`quick_creation`), because it is the Raft leader and has served such a request
	 * quickly. */
	int64_t quick_until_ms;

	/* The kinds of post-quantum request that the member's token recently could not perform. */
	struct inability inabilities[INABILITIES_MAX];

	/* True if the member cannot be reached. It then gets only probes until it recovers. */
	bool is_lost;

	/* True if the member did not answer in time, or was just added. Calls prefer other members
	 * until a probe or a reply shows that this member works. */
	bool is_suspect;

	/* True if the member did not answer in time when the library first asked all members which
	 * cluster they belong to. A call that has a possibly stale reply from another member does
	 * not wait for this member to give a newer one. */
	bool is_absent;

	/* True while a probe of the member is in progress. */
	bool is_probed;

	/* The error of the last failed connection or probe, for the log. */
	enum err loss;

	/* The time until which calls prefer other members, because this member replied that it
	 * cannot serve at the moment. */
	int64_t rests_until_ms;

	/* How long calls avoided the member after its last FAULT_NOT_SERVING. The time doubles with
	 * each such reply, up to a limit. A reply without a fault resets it to 0. */
	int64_t rest_ms;

	/* The number of probes that have failed in a row since the member was lost. */
	unsigned probes;

	/* The time at which the next probe is due, or DEADLINE_NEVER if none is scheduled. */
	int64_t probe_at_ms;

	/* The time at which the member was lost, or at which a later probe last failed. */
	int64_t failed_at_ms;

	/* The time at which an ordinary call last served as a probe of this member. Calls do that
	 * only if the group has no background thread that probes unreachable members. It is also
	 * set when a call asks for a probe, because it needs the member's resident key. */
	int64_t sought_at_ms;

	/* The value that `sought_at_ms` had when a probe last failed. So the member is known to
	 * have been unreachable at this time or later. */
	int64_t missed_at_ms;

	/* The value that group->losses, which counts how often any member has become unreachable,
	 * had when this member's last failed probe began. If the two are still equal, this member
	 * has failed a probe since the latest such event. */
	uint64_t loss_seen;

	/* True once group_drop has removed the member from the group. */
	bool is_dropped;

	/* A countdown that delays freeing a member which was removed from the group. It starts at
	 * 2, and falls each time an older generation of calls has ended (group->phase flips). At 0,
	 * every call that began before the removal has ended. */
	unsigned phases_left;

	/* The next member in the list group->dropped. */
	struct member *next_dropped;
};

/* ---- The choice of a member
 *
 * A request goes to the least busy member among those with the best rank. These functions read no
 * clock and never wait. The caller holds the group's lock. */

/* How long a member counts as behind after it has reported a log index that is too low for a
 * request. After this time the member has most likely caught up. If it has not, its next reply says
 * so. */
#define INDEX_FRESH_MS 100

/* Returns the latency that is expected of the member's next reply, in microseconds. The measured
 * latency halves with each second without a new measurement, so that a member that was slow once is
 * tried again.
 *
 * The result is at least `floor_us`, which is normally the fastest member's latency. Without this
 * floor, a member that has had no recent calls would attract all calls. */
int64_t member_expected(const struct member *member, int64_t floor_us, int64_t now_us);

/* Returns the cost, in microseconds, of sending one more request to `member`. The cost is the
 * expected latency times the number of requests in flight, counting the new request, plus the time
 * that these requests have already taken. Through the second term, a long operation steers other
 * requests away while it lasts, although its latency is not measured. */
int64_t member_cost(const struct member *member, int64_t floor_us, int64_t now_us);

/* Records that a reply took `latency_us`. This updates the member's peak latency, which rises at
 * once and falls slowly, and its average latency. */
void member_measured(struct member *member, int64_t latency_us, int64_t now_us);

/* Records that `member` has applied the log up to `index`. An index below the known index is
 * ignored. */
void member_index_heard(struct member *member, uint64_t index, int64_t now_ms);

/* Returns true if the member's highest known log index is below `index_min`, and was reported
 * within the last INDEX_FRESH_MS. */
bool member_is_behind(const struct member *member, uint64_t index_min, int64_t now_ms);

/* Returns the member's rank for a request. Lower ranks are tried first, and 0 is the best. Active
 * members come first, then standby members, then draining members. Within each of these classes, a
 * member that has not applied the log up to `index_min` comes after the others. Members that timed
 * out or were just added, and members that recently replied that they cannot serve, come last of
 * all. */
unsigned member_rank(const struct member *member, uint64_t index_min, int64_t now_ms);

/* Members are tried in the order of their ranks (member_rank). Each class of members (active,
 * standby, draining) spans two ranks. The first is for members that are up to date with the log,
 * and the second for members that are behind. */
#define RANKS_PER_DUTY 2

/* The value of picking.rank_end that admits members of every rank. */
#define RANK_ANY UINT32_MAX

/* The criteria by which members_pick chooses a member. */
struct picking {
	/* The log index that the request needs. A member that is behind it gets a worse rank. */
	uint64_t index_min;

	/* The members that must not be chosen, as a bit mask. */
	uint32_t tried;

	/* Only members whose rank (member_rank) is below this value may be chosen. */
	unsigned rank_end;

	/* A counter that rotates the choice among equally good members, so that idle members share
	 * the work. */
	unsigned turn;

	int64_t now_us;

	/* The members, as a bit mask, that win against other members of the same rank unless they
	 * are much busier. */
	uint32_t preferred;

	/* For a request that creates objects, the time that each member is expected to take for it,
	 * in the order of the members. It is NULL for other requests. */
	const int64_t *creation_us;
};

/* Returns the least busy member among those with the best rank (member_rank), or NULL if no member
 * meets the criteria in `picking`. An unreachable member is never chosen. The function does not
 * consider how far away a member is. To exclude distant members, the caller adds the result of
 * distance_find_elsewhere to picking->tried. */
struct member *members_pick(struct member *const *members, size_t count,
                            const struct picking *picking);
