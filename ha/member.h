/* A node as an application sees it: where its requests go, and what is known of how it does. The
 * real one, reached over sockets, is made by ha/connection.h; tests have others behind the same
 * functions. */
#pragma once
#include "common/base/clock.h"
#include "common/base/err.h"
#include "ha/distance.h"
#include "ha/window.h"
#include "common/wire/transport/address.h"
#include "common/messages/craton.pb-c.h"
#include <stdatomic.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

struct member;
/* Lent to one call, or to one operation in parts until its end. */
struct member_connection;

enum connection_event {
	CONNECTION_SILENT,  /* nothing has come */
	CONNECTION_WELCOME, /* it is made: the request may be sent on it */
	/* the node has no room for it: it is gone, and the reply (FAULT_BUSY) tells nothing else of
	 * the member */
	CONNECTION_REFUSED,
	CONNECTION_HEARTBEAT, /* the node is at work on the request */
	CONNECTION_REPLY,
};
struct connection_poll {
	enum connection_event event;
	Craton__Reply *reply; /* of WELCOME, REFUSED and REPLY; the caller's (reply_free) */
	/* with WELCOME: the shortest round trip while the connection was made */
	int64_t round_trip_us;
	int fd; /* if SILENT: to be polled for `events` */
	short events;
	deadline_ms until; /* and at the latest then */
	bool is_unsent;    /* after an error: the request had not gone out whole */
	/* after an error: the node had closed the connection while it was idle, or the application
	 * has closed it: this tells nothing of the member */
	bool is_stale;
};
/* Which of the connections that are free a request may go out on. */
enum connection_reuse {
	REUSE_ANY,
	/* one on which something has come within the last second, and that is surely open */
	REUSE_FRESH,
	REUSE_NONE, /* a new one is made */
};
enum connection_state {
	CONNECTION_CONNECTING, /* nothing is sent yet: send again after CONNECTION_WELCOME */
	CONNECTION_FRESH, /* sent; something has come on this connection within the last second */
	/* sent; nothing has, so a firewall or NAT on the way may have forgotten the connection */
	CONNECTION_IDLE,
};
enum connection_release {
	RELEASE_FREE,   /* for other calls */
	RELEASE_OWING,  /* a reply is still to come, and nothing waits for it */
	RELEASE_BROKEN, /* close it */
};

struct member_ops {
	/* Sends a request, without waiting: on *connection, or if that is NULL on one that is free,
	 * as `reuse` allows, or on a new one. No request: a new one, to see whether the node is
	 * there. ERR_TOO_BIG and ERR_NO_MEMORY are about the request, other errors about the
	 * member; after an error *connection is as it was. */
	enum err (*send)(struct member *member, struct member_connection **connection,
	                 const Craton__Request *request, enum connection_reuse reuse,
	                 enum connection_state *state);
	/* What has come, waiting for wait_ms at most, and not at all while it is connecting. After
	 * an error, and REFUSED, *connection is NULL. */
	enum err (*poll)(struct member *member, struct member_connection **connection,
	                 int64_t wait_ms, struct connection_poll *out);
	void (*release)(struct member *member, struct member_connection *connection,
	                enum connection_release how);
	/* Closes the free connections on which nothing has come since then, and with INT64_MAX also
	 * those that owe a reply. */
	void (*close_free)(struct member *member, int64_t heard_before_ms);
	/* The cluster gives this address of the member. False if that is not new. */
	bool (*learn_address)(struct member *member, const struct address *address);
	/* No connection is kept from now on: free ones are closed, and those that are lent once
	 * they are released. */
	void (*retire)(struct member *member);
	/* Every wait ends with ERR_CLOSED, now and from now on. */
	void (*interrupt)(struct member *member);
	void (*destroy)(struct member *member);
};

/* A node's release, as its last reply to Hello told. An outdated one does not know PKCS#11 3.2. */
enum member_release { MEMBER_UNKNOWN, MEMBER_OUTDATED, MEMBER_CURRENT };
#define INABILITIES_MAX 16
struct inability {
	uint64_t subject; /* as in struct demand */
	int64_t until_ms;
};

/* All but the first four are the group's, under its lock. */
struct member {
	const struct member_ops *ops;
	const char *name;       /* the member's own */
	atomic_uint multiparts; /* operations in parts that it has */
	/* the latest of the cluster: a connection to a node of an earlier one is broken. Only the
	 * group changes it */
	_Atomic uint64_t era;
	uint32_t bit;        /* its place in a set of members */
	Craton__Duty duty;   /* as its last reply said */
	bool is_foreign;     /* it belongs to another cluster, which was reported */
	bool is_left_behind; /* it is of an earlier era of the cluster, which was reported */
	int64_t heard_at_ms; /* its last reply or heartbeat, on any connection */
	uint64_t index;      /* the highest it is known to have applied */
	int64_t index_at_ms;

	/* how busy it is */
	unsigned outstanding;         /* requests without a reply */
	int64_t outstanding_since_us; /* sum of when they were sent */
	int64_t latency_us;           /* expected: peak EWMA */
	int64_t usual_us;             /* EWMA, which one slow reply changes little */
	int64_t latency_at_ms;        /* when it was last measured; 0: never */
	struct member_pace pace;
	struct distance distance;

	/* leader_route.c */
	uint64_t quick_creation; /* the kind of creation that it last made quickly, as the leader */
	int64_t quick_until_ms;

	/* demand.h */
	enum member_release release;
	int64_t release_check_at_ms;
	struct inability inabilities[INABILITIES_MAX];

	/* whether it can serve */
	bool is_lost;           /* it can't be reached */
	bool is_suspect;        /* it was silent while another replied: a probe will tell */
	bool is_absent;         /* suspect since the census, which has waited for it in vain */
	bool is_probed;         /* now */
	enum err loss;          /* the last error in reaching it */
	int64_t rests_until_ms; /* it said that it can't serve just now */
	int64_t rest_ms;        /* for how long the last time, when it could not at all */
	unsigned probes;        /* failed in a row since it was lost */
	int64_t probe_at_ms;    /* when the next begins */
	int64_t failed_at_ms;   /* when reaching it last failed */
	/* when a call last served as its probe, where the group may have no thread */
	int64_t sought_at_ms;
	uint64_t loss_seen; /* group->losses when the last failed probe began */

	/* after group_drop */
	bool is_dropped;
	unsigned phases_left; /* until no call is left that began before */
	struct member *next_dropped;
};

/* ---- which member is the best to ask: the least busy of the best rank. Pure; the group's lock is
 * held. */

/* For so long a member is believed to be behind after it has told its index. One that was not heard
 * from for longer has surely caught up, and would say so if not. */
#define INDEX_FRESH_MS 100

/* What a reply is expected to take, in microseconds. A measurement halves with each second without
 * another, so that a member that was slow once is tried again; but none is expected to be faster
 * than `floor_us`, what the fastest takes: one without recent calls would get all of them. */
int64_t member_expected(const struct member *member, int64_t floor_us, int64_t now_us);
/* Requests × expected time, and the time that those outstanding have taken already: so a long
 * operation, which is not measured, moves the others elsewhere while it lasts. */
int64_t member_cost(const struct member *member, int64_t floor_us, int64_t now_us);
/* latency_us: up at once, down slowly. usual_us: the mean. */
void member_measured(struct member *member, int64_t latency_us, int64_t now_us);
void member_index_heard(struct member *member, uint64_t index, int64_t now_ms);
bool member_is_behind(const struct member *member, uint64_t index_min, int64_t now_ms);

/* 0 is asked first. Active members before standby before draining ones, each before one of the same
 * duty that is behind; after all of these suspect members and those that said they can't serve. */
unsigned member_rank(const struct member *member, uint64_t index_min, int64_t now_ms);
/* Active and behind, standby and behind, ... Members of the same duty are as good as each other,
 * but for being behind. */
#define RANKS_PER_DUTY 2
#define RANK_ANY UINT32_MAX

struct picking {
	uint64_t index_min; /* that the member must have applied */
	uint32_t tried;     /* members that are left out */
	unsigned rank_end;  /* only those of a lower rank */
	unsigned turn;      /* breaks ties, so that idle members share the work */
	int64_t now_us;
	/* members that win against others of their rank, unless they are much busier */
	uint32_t preferred;
};
/* NULL if there is none. Lost members are never picked. The caller leaves out those at other sites
 * (distance_find_elsewhere). */
struct member *members_pick(struct member *const *members, size_t count,
                            const struct picking *picking);
