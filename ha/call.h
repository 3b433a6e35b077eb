/* The way of one request from member to member until one has replied. Usually that is one attempt
 * and one reply.
 *
 * call_next decides what to do now; ha/call_run.c does it and reports what came of it. Nothing here
 * reads a clock, waits or touches a connection. The group's lock is held, for the members' state is
 * read and kept up to date. */
#pragma once
#include "ha/demand.h"
#include "ha/group_private.h"
#include "ha/member.h"

/* a node sends its first heartbeat so long after a request has come, */
#define HEARTBEAT_FIRST_MS 200
#define HEARTBEAT_DUE_MS 225     /* so it should be here by then, but for the way; */
#define HEARTBEAT_MISSED_MS 2500 /* the others follow every 2 s */
#define SILENCE_MS 1000 /* without a heartbeat, before long work is given to a second member */
/* a member of unknown distance may take this much longer to connect than the nearest known one */
#define TRIAL_MS 10

/* One request to one member. */
struct attempt {
	struct member *member;
	struct member_connection *connection;
	int64_t taken_us; /* when the member was chosen */
	int64_t sent_us;  /* when the request went out; until then, when connecting began */
	/* the member's last sign of life; before there is one, when it was asked */
	int64_t heard_ms;
	int64_t hedge_ms; /* that a reply may take before the member is slow, */
	int64_t usual_ms; /* and what it usually takes, as known when the member was chosen */
	int64_t slow_at_ms;
	/* not 0: the member's distance is unknown, and the attempt is abandoned if it is not
	 * connected by then */
	int64_t trial_end_ms;
	unsigned depth; /* the member's requests in flight when it was chosen, including this one */
	uint32_t timeout_ms; /* that the member was told */
	Craton__Duty duty;   /* of the member, as known when it was chosen */
	bool is_probe;       /* the member was lost when it was chosen */
	bool is_unmeasured;  /* the member's distance was unknown when it was chosen */
	bool is_sent;        /* the member may have the request */
	bool is_whole;       /* the request shows a session object whole */
	bool is_new;         /* its connection was made for it */
	bool is_idle;        /* its connection was idle, and nothing has come since */
	bool is_forgotten;   /* nothing came in time on a connection that was made before */
	bool is_working;     /* the member has sent a heartbeat */
	int fd;              /* to be polled for `events`, */
	short events;
	deadline_ms poll_at; /* and at the latest then */
};

/* To each member one on a connection that was made before, and one on a new one. */
#define ATTEMPTS_MAX (2 * MEMBERS_MAX)

struct call {
	struct group *group;
	enum request_kind kind;
	bool is_hedged;       /* a slow member is reason enough to ask a second one */
	bool is_search;       /* so is a reply that may be stale */
	bool is_barrier;      /* a reply that may be stale counts as FAULT_NO_MAJORITY */
	bool is_look;         /* as in struct request */
	struct member *bound; /* no other member can serve: it has the operation in parts */
	bool is_repeatable;   /* but the caller can begin that again */
	uint64_t index_min;   /* that a member must have applied */
	uint64_t creation;    /* leader_route_classify */
	/* members that have the request's new session key loaded, or gave the operation's latest
	 * output */
	uint32_t preferred;
	uint32_t unlike; /* as in struct continuation */
	struct demand demand;
	uint32_t outdated; /* members that must not get the request now, because of their release */
	uint32_t barred;   /* those of them whose release is not due for a check */
	uint32_t checked;  /* members that this call has turned to, in any round */

	int64_t next_at_ms;  /* the next attempt begins then */
	int64_t pause_ms;    /* before members that could not serve are asked again */
	int64_t deadline_ms; /* no attempt begins later, and only a member at work is waited for */
	int64_t end_ms;      /* all is over */
	int64_t outage_ms;   /* moves both, once, when every member is lost */
	uint32_t tried;      /* members that had their turn in this round */
	uint32_t renewed;    /* members whose work has renewed the deadline */
	uint32_t unable;     /* members whose tokens can't do it: FAULT_UNABLE */
	uint32_t refused; /* those of them whose tokens have tried and refused: Reply.may_differ */
	bool has_sent;    /* a first attempt was made */
	/* an attempt on a connection that was made before was silent: it may be the same with the
	 * others */
	bool has_forgotten;
	bool is_replacement; /* the next attempt follows a failure, so it is no hedge */

	bool is_done;
	/* the call's, once that is done; before, the last member's word that it can't serve */
	Craton__Reply *reply;
	/* of a search or barrier: the newest reply from a member out of contact; the result if no
	 * other member has one */
	Craton__Reply *stale;
	Craton__Reply *refusal; /* the most telling one; the result if no other member has one */
	bool is_ambiguous;      /* REQUEST_ONCE may have been done, and its reply is lost */
	/* the result without a reply, if only outdated members could be reached; else CKR_OK */
	CK_RV rv;
	enum err err; /* the last failure */

	size_t count;
	struct attempt attempts[ATTEMPTS_MAX]; /* under way, oldest first */
};

struct call_step {
	enum {
		CALL_SEND, /* to `member`: call_take, then call_sent or call_lost */
		CALL_WAIT, /* until a connection has an event, or `until` */
		/* every member is lost: wait for one to recover, then call_recovered */
		CALL_RECOVER,
		CALL_ABANDON, /* call_abandon for the only attempt, which has sent nothing */
		CALL_END,     /* call->reply, call->rv or call->err */
	} action;
	struct member *member;
	uint32_t timeout_ms; /* that the member is told */
	bool is_hedge;
	enum connection_reuse reuse;
	bool is_urgent; /* of WAIT: only a lost member could help, so recovery_hurry */
	deadline_ms until;
};

void call_begin(struct call *call, struct group *group, const struct request *request,
                int64_t now_ms);
/* After the census: returns the new index_min. A change returns only when the nodes in contact have
 * applied it, so the members' highest index covers it. With an index of 0 the member would ask the
 * leader, which may be far away or silent. */
uint64_t call_take_census_index(struct call *call);
/* Changes nothing but the call. */
struct call_step call_next(struct call *call, int64_t now_us);

/* The member is chosen for the next attempt, which is returned. */
struct attempt *call_take(struct call *call, const struct call_step *step, int64_t now_us);
/* Needs no lock. */
void call_sent(struct call *call, struct attempt *attempt, enum connection_state state,
               int64_t now_us);
void call_heartbeat(struct attempt *attempt, int64_t now_ms);
/* The connection is made. False: the member has told that others should serve before it, or is
 * outdated or far, so the attempt has ended and nothing is to be sent. */
bool call_connected(struct call *call, struct attempt *attempt, int64_t now_ms);
/* The end of an attempt: gone from the call, whose others move up. The reply becomes the call's.
 * is_refused: by the node's limit of connections. */
struct member_change call_replied(struct call *call, struct attempt *attempt, Craton__Reply *reply,
                                  bool is_refused, int64_t now_us);
struct member_change call_lost(struct call *call, struct attempt *attempt, enum err err,
                               const struct connection_poll *poll, int64_t now_ms);
/* After CALL_END and CALL_ABANDON, for each attempt that is left. */
struct member_change call_abandon(struct call *call, struct attempt *attempt, int64_t now_us);
/* After CALL_RECOVER. */
void call_recovered(struct call *call, bool is_recovered, int64_t now_ms);

/* Creations go to the leader first while it says that it makes them quickly
 * (Created.is_quick_leader). That saves three messages between nodes. Work that takes a token
 * longer stays spread over the members. Pure; the group's lock is held. */
#define LEADER_ROUTE_MS 100 /* for which a reply counts */
/* the mean age of its outstanding requests, above which the leader is not preferred */
#define LEADER_BACKLOG_US 10000

/* The same number for requests that create objects in the same way; 0 for all others. */
uint64_t leader_route_classify(const Craton__Request *request);
void leader_route_learn(struct member *member, uint64_t creation, const Craton__Reply *reply,
                        int64_t now_ms);
/* members_pick for a creation. */
struct member *leader_route_pick(struct member *const *members, size_t count,
                                 const struct picking *picking, uint64_t creation);
