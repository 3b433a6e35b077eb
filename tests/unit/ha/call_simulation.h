/* A client and its cluster in one process and on one thread. group_call and all that it calls are
 * the real ones; their clock, their waits and their members are simulated, so everything that
 * happens follows from the seed.
 *
 *   call_simulation           the calls of a run, and what must be true of each
 *   call_simulation_cluster   nodes, the connections to them, and what goes wrong with both
 *   call_simulation_members   nodes that the client is told to add and to drop
 *   call_simulation_clock     the clock, and whatever waits for it
 *   call_simulation_mistakes  decisions that a call must not take, for the simulation to find */
#pragma once
#include "ha/call.h"
#include "tests/sim/random.h"

#define NODES_MAX_SIMULATED 5
#define CONNECTIONS_MAX 96
#define NEVER_US INT64_MAX
#define SECOND_US 1000000
#define TRUSTED_US SECOND_US /* as long as something came so recently, a connection is not idle */

enum condition {
	GOOD,
	SLOW,
	HUNG, /* it sends heartbeats, and gives up in the end */
	NOT_SERVING,
	BUSY,
	BEHIND,
	FULL,      /* of connections */
	CUT_OFF,   /* from the client; what was sent arrives when the cut ends */
	STOPPED,   /* as by SIGSTOP */
	KILLED,    /* its connections are reset, and new ones refused */
	UNPOWERED, /* silent, and it knows no connection of before afterwards */
	CONDITIONS,
};

enum belonging {
	OUTSIDE, /* the client has no such member, or has freed it */
	MEMBER,
	DROPPED, /* and not freed yet */
};

struct simulated_node {
	struct member member; /* first: one is cast to the other */
	enum belonging belonging;
	int64_t joined_us; /* when it became a member */
	Craton__Duty duty; /* which the client learns from its replies */
	enum condition condition;
	int64_t since_us, until_us;
	int64_t delay_us;      /* one way */
	int64_t probe_ends_us; /* of the recovery thread's; NEVER_US: there is none */
	uint64_t probe_losses;
	bool is_holder; /* The member holds the resident key. The condition can change this. */
};

struct simulation {
	bool is_traced;
	unsigned count;
	struct simulated_node nodes[NODES_MAX_SIMULATED];
	int64_t majority_since_us; /* NEVER_US: there is none */
	int64_t firewall_us;       /* which forgets connections that were idle for so long */
	int64_t members_us;        /* when the members change next */
	bool is_calm;              /* nothing goes wrong with the nodes */
	struct group *group;
	struct holder_hint hint; /* The hint names the holders of the resident key. */
	int64_t now_us;
	int64_t skew_us;         /* of the client's clock */
	int64_t disturbed_us;    /* by which its clock has jumped, or it was stopped, so far; */
	int64_t disturbed_at_us; /* until when the last time */
};
extern struct simulation simulation;

/* The call that is under way. */
struct simulated_call {
	struct request request;
	unsigned number; /* its replies have it in `members`, which the group ignores */
	enum request_kind kind;
	int64_t last_ended_us; /* the call before it */
	int64_t ended_us;
	int64_t began_us, clock_began_us, disturbed_us;
	bool was_all_lost; /* when it began; */
	uint32_t lost;     /* which were */
	int64_t work_us;   /* all that nodes did for it */
	bool met_hung;     /* a node that was at work in vain */
	unsigned sent;
	struct id id;     /* of the first */
	bool may_be_done; /* REQUEST_ONCE: a node may have it, or have done it */
};
extern struct simulated_call current;

static inline int64_t earlier(int64_t a, int64_t b)
{
	return a < b ? a : b;
}

/* Ends the program: something happened that must not. */
void violation(const char *format, ...) __attribute__((format(printf, 1, 2), noreturn));
void trace(const char *format, ...) __attribute__((format(printf, 1, 2)));

/* call_simulation.c */
void call_note_sent(const Craton__Request *request);
void call_note_reply(const Craton__Reply *reply);

/* call_simulation_clock.c: as the client sees it. */
int64_t client_us(void);
/* Until `until_us` of the client's clock, or until is_ready. */
void client_wait(int64_t until_us, bool (*is_ready)(const void *argument), const void *argument);

/* call_simulation_cluster.c */
void cluster_create(void);
void cluster_destroy(void);
int64_t cluster_next_us(void);
void cluster_happen(void);   /* all that is due */
unsigned cluster_lent(void); /* connections that the client has not given back */
bool connection_has_packet(const struct member_connection *connection);
struct member_connection *connection_of_descriptor(int fd);
int64_t cluster_next_arrival_us(void); /* at the client, after now */

/* call_simulation_members.c */
void members_create(void);
void members_change(void); /* if that is due */
/* The client's group frees it. */
void member_free(struct member *member);
/* The client uses it; `is_asked`: on a connection that it had not yet. */
void member_check_use(const struct simulated_node *node, bool is_asked);

/* call_simulation_mistakes.c */
extern const char *const mistake_names[]; /* ends with NULL */
extern int mistake;                       /* its place there; -1: none */
