/* The state machine of one call. A call takes one request to the members (the cluster's nodes)
 * until a member has replied or the time is up. Each sending of the request to one member is an
 * attempt. Most calls consist of one attempt and one reply. A hedge is a further attempt that
 * starts while an earlier attempt is slow but still alive.
 *
 * A node sends heartbeats while it works on a request. A member is "slow" if its reply takes longer
 * than usual, and "silent" if its heartbeats are overdue too. A round gives each member one
 * attempt. If no member could serve, the call pauses and begins another round.
 *
 * call_next decides on the next step. ha/call_run.c performs the step, and reports the outcome
 * through the other functions. No function here reads a clock, waits or touches a connection. The
 * functions read and update the members' state, so the caller holds the group's lock unless a
 * comment says otherwise.
 *
 * A set of members is a uint32_t bit mask of their `bit` fields. */
#pragma once
#include "ha/inability.h"
#include "ha/group_private.h"
#include "ha/holder_route.h"
#include "ha/member.h"

/* A node sends its first heartbeat this long after it has received a request. */
#define HEARTBEAT_FIRST_MS 200

/* The library expects the first heartbeat this long after sending a request. It adds the member's
 * usual latency to this time. */
#define HEARTBEAT_DUE_MS 225

/* After its first heartbeat, a node sends another every 2 s. The member counts as silent when this
 * much time has passed since its last heartbeat. */
#define HEARTBEAT_MISSED_MS 2500

/* How long a call waits for a first heartbeat before it gives a long request, such as key
 * generation, to a second member. */
#define SILENCE_MS 1000

/* An attempt has *stalled* when it has lasted a few times its member's latency, plus this time.
 * Heartbeats do not show that a reply will come, because a node sends them until its token counts
 * as hung, which takes many seconds. This time is longer than a change waits for a failed node's
 * lease. */
#define STALL_MS 1500

/* A member whose round-trip time is unknown may take this much longer to connect than the nearest
 * known member would. After that, the call abandons the attempt and picks another member. */
#define TRIAL_MS 10

/* An attempt: one sending of the call's request to one member. */
struct attempt {
	struct member *member;
	struct member_connection *connection;

	/* The time at which the member was chosen. */
	int64_t taken_us;

	/* The time at which the request was sent. While the connection is still being made, this is
	 * the time at which connecting began. */
	int64_t sent_us;

	/* How much of the time since `sent_us` the calling thread has lost by itself. */
	int64_t own_delay_ms;

	/* The time of the member's last sign of life in this attempt, such as a heartbeat. Until
	 * the first sign, this is the time at which connecting began or the request was sent. */
	int64_t heard_ms;

	/* How long the reply may take before the call hedges by sending the request to a second
	 * member. It is computed from the member's latency when the member is chosen. */
	int64_t hedge_ms;

	/* How long the reply may take before the attempt has stalled (STALL_MS). */
	int64_t stall_ms;

	/* The member's average latency at the time when it was chosen. */
	int64_t usual_ms;

	/* The time from which this attempt counts as slow, so that another attempt may begin. */
	int64_t slow_at_ms;

	/* The time at which the attempt is abandoned if it is still connecting. It is set only for
	 * a member whose round-trip time is unknown, which may be far away. 0 means no limit. */
	int64_t trial_end_ms;

	/* The number of the member's requests in flight when it was chosen, including this one. */
	unsigned depth;

	/* The timeout that is sent with the request. It tells the member how long the library will
	 * wait for the reply. */
	uint32_t timeout_ms;

	/* The member's duty (active, standby or draining) as known when it was chosen. */
	Craton__Duty duty;

	/* True if the member was lost when it was chosen. The attempt then also serves as a probe
	 * of whether the member is reachable again. */
	bool is_probe;

	/* A copy of call_step.is_additional. */
	bool is_additional;

	/* A copy of connection_poll.is_queued. */
	bool is_queued;

	/* True if the member's round-trip time was unknown when it was chosen. */
	bool is_unmeasured;

	/* True once sending has begun, so the member may have received the request. */
	bool is_sent;

	/* True if the request includes the whole session object that it uses, and not only the
	 * object's id. */
	bool is_whole;

	/* True if the connection was opened for this attempt, and not taken from the pool. */
	bool is_new;

	/* True if the request went out on a connection that had been idle for a second or more, and
	 * nothing has arrived on the connection since. */
	bool is_idle;

	/* True if the attempt uses a pooled connection on which nothing arrived in time. A firewall
	 * or NAT may have dropped the connection, so the member may be tried on a new one. */
	bool is_forgotten;

	/* True if the member has sent a heartbeat, which shows that it is working on the
	 * request. */
	bool is_working;

	/* The descriptor to pass to poll() while the call waits for this attempt. */
	int fd;

	/* The poll() events to wait for on `fd`. */
	short events;

	/* The time at which the connection must be checked even if `fd` has had no event. */
	deadline_ms poll_at;
};

/* The most attempts that a call can have in flight. Each member can have one attempt on a pooled
 * connection and one on a new connection. */
#define ATTEMPTS_MAX (2 * MEMBERS_MAX)

/* The state of one call, from call_begin until call_next returns CALL_END. */
struct call {
	struct group *group;
	enum request_kind kind;

	/* True if the request may be sent to a second member merely because the first is slow. */
	bool is_hedged;

	/* True if the request may be sent to any further member once all attempts have stalled. */
	bool hedges_stalls;

	/* True if the request is a search (request_is_search). If a member marks its reply as
	 * possibly stale, the call tries the other members before it accepts that reply. */
	bool is_search;

	/* True if the request needs an answer that a majority confirms (request_is_barrier). A
	 * possibly stale reply then counts as FAULT_NO_MAJORITY. */
	bool is_barrier;

	/* True if the call fails as soon as every member is known to be lost, without waiting for a
	 * recovery. It is a copy of request.is_look. */
	bool is_look;

	/* The member that holds the request's open multi-part operation. No other member can serve
	 * the request. It is NULL if any member can. */
	struct member *bound;

	/* True if the caller can restart the multi-part operation on another member. The call then
	 * gives up as soon as the member in `bound` is silent. */
	bool is_repeatable;

	/* The log index that a member must have applied before it serves the request. */
	uint64_t index_min;

	/* True if `index_min` may be one member's false claim, because a member has not reached it.
	 * A member may then serve the request if a majority confirms that it is current. */
	bool doubts_index;

	/* The way in which the request creates objects, as numbered by leader_route_classify. It is
	 * 0 if the request creates none. */
	uint64_t creation;

	/* The members that the call prefers. They have the request's new session key loaded, or
	 * they produced the operation's latest output. */
	uint32_t preferred;

	/* The members whose output has differed from what this operation already returned to the
	 * application. They are tried last. It is a copy of continuation.unlike. */
	uint32_t unlike;

	/* The holders of the request's resident key, or NULL if it uses no such key. */
	struct holder_hint *hint;

	/* The members that are not known to hold the request's resident key. They are tried last.
	 * It is 0 if the request uses no such key. */
	uint32_t unlisted;

	/* The hash that identifies similar post-quantum requests (ha/inability.h), or 0. */
	uint64_t subject;

	/* The time at which the next attempt may begin. */
	int64_t next_at_ms;

	/* The length of the next pause before the call retries members that could not serve. It
	 * doubles with each round, up to a limit. */
	int64_t pause_ms;

	/* The time after which no new attempt begins. Past this time, the call waits only for a
	 * member that is still sending heartbeats. */
	int64_t deadline_ms;

	/* The time at which the call ends, even if a member is still sending heartbeats. */
	int64_t end_ms;

	/* Extra time that is added to `deadline_ms` and `end_ms` when the call finds every member
	 * lost. It is added only once, and is 0 afterwards. */
	int64_t outage_ms;

	/* The members that have had their attempt in the current round. */
	uint32_t tried;

	/* The members that have extended `deadline_ms` by working on the request and then failing.
	 * Each member can do that only once. */
	uint32_t renewed;

	/* The members whose tokens cannot perform the request. They replied FAULT_UNABLE or are in
	 * `refused`, and later rounds skip them. */
	uint32_t unable;

	/* The members that tried the request and returned an error that another member might not
	 * return (Reply.may_differ). They are also in `unable`. */
	uint32_t refused;

	/* True once the call has begun its first attempt. */
	bool has_sent;

	/* True if an attempt on a pooled connection was silent. A firewall or NAT may have dropped
	 * the other pooled connections too, so all further attempts open new connections. */
	bool has_forgotten;

	/* True if the next attempt replaces a failed one, and therefore does not count as a
	 * hedge. */
	bool is_replacement;

	/* True once the call has its result, so that no further attempt is made. */
	bool is_done;

	/* The call's final reply, once `is_done` is set. Until then, this is the latest reply in
	 * which a member said that it cannot serve, or NULL. */
	Craton__Reply *reply;

	/* The most up-to-date reply to a search or barrier from a member that is out of contact
	 * with the majority. It becomes the call's result if no other member gives one. */
	Craton__Reply *stale;

	/* The most informative error reply from the members in `refused`. It becomes the call's
	 * result if no other member gives one. */
	Craton__Reply *refusal;

	/* True if the request must not be repeated (REQUEST_ONCE), a member may have performed it,
	 * and no reply arrived. */
	bool is_ambiguous;

	/* The error of the last failed attempt. group_call returns it if there is no reply. */
	enum err err;

	/* The number of entries in `attempts`. */
	size_t count;

	/* The attempts that are in flight, oldest first. */
	struct attempt attempts[ATTEMPTS_MAX];

	/* The state of the search for a holder. It is initialised only if `hint` is set. */
	struct holder_route route;
};

/* The next step of a call, as call_next decides it. */
struct call_step {
	enum {
		/* Begin an attempt at `member`. The caller calls call_take, sends the request, and
		 * reports the outcome with call_sent or call_lost. */
		CALL_SEND,

		/* Wait until one of the call's connections has an event, or until the time
		 * `until`. */
		CALL_WAIT,

		/* Every member is lost. The caller waits for a member to recover, and then calls
		 * call_recovered. */
		CALL_RECOVER,

		/* The call's only attempt takes too long to connect, and has sent nothing. The
		 * caller ends it with call_abandon. */
		CALL_ABANDON,

		/* The call is over. Its result is in call->reply or call->err. */
		CALL_END,
	} action;

	/* The member to which a CALL_SEND step sends the request. */
	struct member *member;

	/* The timeout that a CALL_SEND step sends with the request. It tells the member how long
	 * the library will wait for the reply. */
	uint32_t timeout_ms;

	/* True if the new attempt is a hedge: an earlier attempt is slow, but may still succeed. */
	bool is_hedge;

	/* True if the new attempt begins although an earlier one is not silent, as a hedge does. */
	bool is_additional;

	/* The pooled connections that a CALL_SEND step may use. */
	enum connection_reuse reuse;

	/* True in a CALL_WAIT step if only a lost member could still serve the call. The caller
	 * then calls recovery_hurry, so that the lost members are probed early. */
	bool is_urgent;

	/* The time at which a CALL_WAIT or CALL_RECOVER step stops waiting. */
	deadline_ms until;
};

/* Initialises `call` for `request`, and sets the call's deadlines relative to `now_ms`. */
void call_begin(struct call *call, struct group *group, const struct request *request,
                int64_t now_ms);

/* Sets call->index_min, if it is still 0, to the highest log index that any member has reported,
 * and returns call->index_min. It is called after the census (the group's first contact with its
 * members).
 *
 * That index covers every completed change, because a change completes only when all nodes in
 * contact have applied it. With an index of 0, the member would have to ask the leader, which may
 * be far away or silent. */
uint64_t call_take_census_index(struct call *call);

/* Moves all time limits of the call by `delay_ms`, which the calling thread has lost by itself
 * (ha/timing/own_delay.h). The caller need not hold the group's lock. */
void call_postpone(struct call *call, int64_t delay_ms);

/* Decides on the call's next step and returns it. The function may modify `call`, but it does not
 * modify the group or its members. */
struct call_step call_next(struct call *call, int64_t now_us);

/* Begins the attempt that the CALL_SEND step `step` describes, and counts it as in flight at its
 * member. Returns the attempt, which is an element of call->attempts. */
struct attempt *call_take(struct call *call, const struct call_step *step, int64_t now_us);

/* Records that the attempt's request was sent, or that its connection is still being made. `state`
 * comes from member_ops.send and tells which. The caller need not hold the group's lock. */
void call_sent(struct call *call, struct attempt *attempt, enum connection_state state,
               int64_t now_us);

/* Records that the member has sent a heartbeat for `attempt`. */
void call_heartbeat(struct attempt *attempt, int64_t now_ms);

/* Records that the attempt's new connection is ready. Returns true if the caller should send the
 * request on it.
 *
 * Returns false, and ends the attempt, if the handshake has shown that another member is the better
 * choice. This member may have turned out to be on standby or draining, too old for the request,
 * or far away. It also returns false if the attempt began when all others were silent, and one of
 * their members now has the request and is no longer silent. */
bool call_connected(struct call *call, struct attempt *attempt, int64_t now_ms);

/* Ends `attempt` with the member's reply. The call takes ownership of `reply`. `is_refused` is true
 * if the node rejected the connection because it has reached its connection limit.
 *
 * The attempt is removed from call->attempts and the later attempts move up, so pointers to them
 * become invalid. The caller passes the result to member_change_report after it has unlocked. */
struct member_change call_replied(struct call *call, struct attempt *attempt, Craton__Reply *reply,
                                  bool is_refused, int64_t now_us);

/* Ends `attempt` after sending or receiving has failed with `err`, and marks the member as lost if
 * the failure shows that it is unreachable. `poll` tells whether the request had gone out, and
 * whether the connection was merely stale.
 *
 * The attempt is removed from call->attempts and the later attempts move up. The caller passes the
 * result to member_change_report after it has unlocked. */
struct member_change call_lost(struct call *call, struct attempt *attempt, enum err err,
                               const struct connection_poll *poll, int64_t now_ms);

/* Ends `attempt` without waiting for its reply. The member becomes suspect if it was slow and sent
 * no heartbeat. After a CALL_END or CALL_ABANDON step, the caller does this for each remaining
 * attempt. It passes the result to member_change_report after it has unlocked. */
struct member_change call_abandon(struct call *call, struct attempt *attempt, int64_t now_us);

/* Reports the end of the wait in a CALL_RECOVER step, or of a pause between rounds. If
 * `is_recovered` is true, the call tries the members again at once. Otherwise the call ends without
 * a reply. */
void call_recovered(struct call *call, bool is_recovered, int64_t now_ms);

/* ---- Routing of requests that create objects (ha/leader_route.c)
 *
 * Such a request goes to the Raft leader first, as long as the leader reports that it creates these
 * objects quickly (Created.is_quick_leader). That saves three messages between nodes. Work that
 * takes a token longer stays spread over all members. These functions read no clock and never wait.
 * The caller holds the group's lock. */

/* How long the leader stays preferred after a reply in which it reported a quick creation. */
#define LEADER_ROUTE_MS 100

/* The leader is not preferred while its requests in flight are, on average, older than this. */
#define LEADER_BACKLOG_US 10000

/* Returns a number that identifies how `request` creates objects. Requests get the same number if
 * they agree in type, mechanism, CKA_TOKEN and the size of an RSA key. Returns 0 for a request that
 * creates no objects. */
uint64_t leader_route_classify(const Craton__Request *request);

/* Records whether `reply` says that `member` is the leader and has created the objects quickly.
 * `creation` is the request's number from leader_route_classify. */
void leader_route_learn(struct member *member, uint64_t creation, const Craton__Reply *reply,
                        int64_t now_ms);

/* Chooses the member for a request that creates objects. Returns the leader if it has recently been
 * quick at this kind of `creation`, has no backlog, and ranks no worse than the other members.
 * Otherwise it returns the choice of members_pick, given the members' times for such creations
 * (ha/timing/creation_time.h). That is NULL if no member is available. The choice ignores
 * picking->index_min. */
struct member *leader_route_pick(struct member *const *members, size_t count,
                                 const struct picking *picking, uint64_t creation);
