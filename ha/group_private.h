/* What the files of the group share. The group's lock is held in every function here that doesn't
 * say otherwise. */
#pragma once
#include "ha/membership.h"
#include "ha/wake.h"
#include <pthread.h>

/* One call in ten may be sent to a second member because the first is slow, after a quiet time so
 * many in a row: an overloaded cluster doesn't get twice the work. */
#define HEDGE_PRICE 10
#define HEDGE_CREDIT_MAX (64 * HEDGE_PRICE)

/* ha/membership.c: the cluster's list of members. */
struct membership {
	struct member_source source;
	uint64_t told;     /* the newest version of the list that a reply has told of, */
	uint64_t known;    /* and the one that the group is as of */
	int64_t ask_at_ms; /* not earlier */
	bool is_updating;  /* one thread does it */
	bool is_waiting;   /* that thread waits for ask_at_ms */
	/* a thread reads craton.conf, which may name others. It alone changes the group's members,
	 * or else the one that updates */
	bool is_reading;
	/* of the thread that the library starts for it; taken before the group's */
	pthread_mutex_t lock;
	bool has_thread;
	pthread_t thread;
};

struct group {
	struct group_settings settings;
	size_t count;
	struct member *members[MEMBERS_MAX]; /* constant once the group stops */
	struct member *dropped;              /* members that calls may still use */
	pthread_mutex_t lock;
	unsigned phase;         /* 0 or 1 */
	unsigned running[2];    /* calls and probes, by the phase in which they began */
	pthread_cond_t changed; /* a member was lost or has recovered, or the group stops */
	bool is_stopping;
	size_t lost_count;
	uint64_t losses;  /* of any member, so far */
	bool is_all_lost; /* every member was tried since the last loss, and none was there */
	int64_t all_lost_at_ms;
	uint64_t total_losses; /* how often that came to be so */
	uint64_t index_seen;
	struct id cluster; /* that the members belong to; zero: none has told yet. It is set once */
	/* most members decide on it (ha/cluster_choice.c); else the first does */
	bool takes_census;
	bool is_choice_due; /* before the next request is sent */
	bool is_choosing;   /* a call takes the census */
	/* the latest of it that a member has told: its nodes of earlier ones were left behind */
	uint64_t era;
	unsigned turn; /* breaks ties between members */
	unsigned hedge_credit;
	struct window window;
	uint32_t chance; /* state of the numbers that spread probes over time */

	/* recovery */
	/* a call probes the lost members for all that wait; where there is no thread */
	bool is_probing;
	bool has_thread;
	pthread_t thread;
	struct wake wake;      /* of the thread */
	int64_t measure_at_ms; /* when distance_plan_probes runs next */
	int64_t measure_pause_ms;

	struct membership membership;
	/* craton.conf, to be read again; NULL: there is none */
	struct settings_file *settings_file;
};

/* Until then, or until a member was added, dropped, lost or has recovered. */
void group_wait(struct group *group, deadline_ms until);
/* member_ops.close_free for every member. With the lock free. */
void group_close_free(struct group *group, int64_t heard_before_ms);

/* ---- ha/member.c: what is known of the members */

/* Calls and probes use members without the lock: between these two no member is freed that was
 * there before. members_hold returns the phase. */
unsigned members_hold(struct group *group);
void members_release(struct group *group, unsigned phase);

/* What remains to be reported, and closed, when the lock is free. */
struct member_change {
	enum {
		CHANGE_NONE,
		CHANGE_LOST,
		CHANGE_NONE_LEFT,
		CHANGE_ALL_LOST,
		CHANGE_RECOVERED,
		CHANGE_SUSPECT,
		CHANGE_FOREIGN,
		CHANGE_LEFT_BEHIND
	} what;
	struct member *member;
	enum err err;
	unsigned outstanding;
	struct group *group;
	bool was_all_lost;
};
/* With the lock free. */
void member_change_report(const struct member_change *change);

/* The member that is gone was the last that could be reached: others may have recovered since they
 * were last probed. */
void members_probe_now(struct group *group);
struct member_change member_lose(struct group *group, struct member *member, enum err err,
                                 int64_t now_ms);
/* It was silent while another replied: others are asked first until it has answered a probe. */
struct member_change member_suspect(struct group *group, struct member *member);
struct member_change member_recover(struct group *group, struct member *member);
/* A probe, or a call that served as one, has failed. `losses`: group->losses when it began. */
struct member_change member_probe_failed(struct group *group, struct member *member,
                                         uint64_t losses, int64_t now_ms);
/* A call that served as its probe has ended without a result. */
void member_probe_again(struct group *group, struct member *member, int64_t now_ms);
/* Duty and index, which every reply tells. */
void member_told(struct group *group, struct member *member, const Craton__Reply *reply,
                 int64_t now_ms);
/* The reply to Hello. ERR_REFUSED: it belongs to another cluster, or to an earlier era of this one,
 * and *change says so if that is new. */
enum err member_welcome(struct group *group, struct member *member,
                        const struct connection_poll *welcome, int64_t now_ms,
                        struct member_change *change);

/* ---- ha/cluster_choice.c */

/* Takes the census if it is due, or waits for the call that does. Releases the lock during both.
 * The caller holds the members. */
void cluster_choice_make(struct group *group, deadline_ms deadline);
/* True: this reply to Hello names a cluster while none is chosen. A census is due now, and
 * member_welcome must not see the reply before it. */
bool cluster_choice_claim(struct group *group, const Craton__Reply *welcome);
/* As members_pick. But the first requests of a process go to an idle member that has replied
 * before, if one is as fit, and spare the handshake with a further one. */
struct member *cluster_choice_pick_member(const struct group *group, const struct picking *picking,
                                          enum request_kind kind);

/* ---- ha/membership.c */

/* True: the group's members are not as of the newest list, and the caller is to call
 * membership_update, once the lock is free. */
bool membership_claim_update(struct group *group);
/* With the lock free. */
void membership_update(struct group *group);
/* None of the members can be reached: others may stand in craton.conf by now. With the lock free.
 * False: another thread is looking. */
bool membership_read_settings(struct group *group);
/* With the lock free, when the group stops. */
void membership_end(struct group *group);

/* ---- ha/recovery.c: probes of lost and suspect members */

/* A probe is due: wakes the thread, or starts it if that is allowed. */
void recovery_start(struct group *group);
/* With the lock free. */
void recovery_end(struct group *group);
/* A call depends on the lost members: those whose next probe is far off, or that were given up, are
 * probed now, though no more than once per interval. */
void recovery_hurry(struct group *group, int64_t now_ms);
/* Every member is lost. Waits until one has recovered (true), until it has been certain for wait_ms
 * that none has, or `deadline`. With the lock free. */
bool recovery_wait(struct group *group, deadline_ms deadline, int64_t wait_ms);
