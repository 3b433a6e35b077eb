/* The state of a group (ha/group.h), and the functions that the files of the ha module share.
 *
 * A member is "suspect" after it was silent while another member replied, and "lost" when it cannot
 * be reached. A probe is a new connection that tests whether such a member answers again. The
 * census is the group's first contact with its members, in which it asks them which cluster they
 * belong to.
 *
 * The caller holds the group's lock for every function here, unless the comment says otherwise. */
#pragma once
#include "ha/membership.h"
#include "ha/timing/own_delay.h"
#include "ha/wake.h"
#include <pthread.h>

/* The credit that one hedge (a second attempt while the first is slow) costs. Every call earns the
 * group one credit. So in the long run only one call in ten is hedged, and an overloaded cluster
 * does not get twice the work. */
#define HEDGE_PRICE 10

/* The most credit that a group can save up. It allows 64 hedges in a row after a quiet period. */
#define HEDGE_CREDIT_MAX (64 * HEDGE_PRICE)

/* The state with which ha/membership.c keeps the group in step with the cluster's member list. */
struct membership {
	/* The factory for members that the list adds. If its `create` is NULL, the group does not
	 * follow the list. */
	struct member_source source;

	/* The newest version of the member list that any reply has announced. */
	uint64_t told;

	/* The version of the member list that the group has applied. An update is due if `told` is
	 * higher. */
	uint64_t known;

	/* The earliest time at which the member list may be requested again. */
	int64_t ask_at_ms;

	/* True while a thread is responsible for updating the group from the member list. Only one
	 * thread does that at a time. */
	bool is_updating;

	/* True while the updating thread is still waiting for `ask_at_ms`, and so is not yet
	 * changing the group's members. */
	bool is_waiting;

	/* True while a thread rereads craton.conf, which may name other members by now. During that
	 * time only this thread changes the group's members. At other times only the thread that
	 * applies the member list does. */
	bool is_reading;

	/* Guards `has_thread` and `thread`. A thread that needs the group's lock too must take this
	 * lock first. */
	pthread_mutex_t lock;

	/* True while `thread` is running and has to be joined when the group stops. */
	bool has_thread;

	/* The background thread that fetches and applies the member list. */
	pthread_t thread;
};

struct group {
	struct group_settings settings;

	/* The number of entries in `members`. */
	size_t count;

	/* The current members. The array does not change once the group is stopping. */
	struct member *members[MEMBERS_MAX];

	/* The list of members that were removed from the group but are not yet freed, because calls
	 * may still be using them. */
	struct member *dropped;

	/* The group's lock. It guards the group's state and most fields of its members. */
	pthread_mutex_t lock;

	/* The index, 0 or 1, of the counter in `running` in which new calls and probes are counted.
	 * It flips only when the other counter is zero. So after two flips, no call can still be
	 * using a member that was dropped before them. */
	unsigned phase;

	/* The numbers of calls and probes in progress, indexed by the value that `phase` had when
	 * they began. */
	unsigned running[2];

	/* The condition on which group_wait waits. It is broadcast when a member is added, dropped,
	 * lost or recovered, when a task that other threads wait for ends, and when the group
	 * stops. */
	pthread_cond_t changed;

	bool is_stopping;

	/* The number of members that are currently lost. */
	size_t lost_count;

	/* How many times any member has been lost, or dropped while it was reachable. A probe notes
	 * this counter when it begins, to tell later whether it began before the latest loss. */
	uint64_t losses;

	/* True while it is certain that no member is reachable. That is the case when every member
	 * has failed a probe that began after the latest loss. */
	bool is_all_lost;

	/* The time at which `is_all_lost` last became true. */
	int64_t all_lost_at_ms;

	/* How many times `is_all_lost` has become true. */
	uint64_t total_losses;

	/* The highest log index that any member has reported. */
	uint64_t index_seen;

	/* True once a member's index has proved false. Cached objects and the login may still carry
	 * it, so every request then has Request.doubts_index. */
	bool doubts_index;

	/* The id of the cluster to which the members must belong. It is zero until a member has
	 * reported an id, and never changes after that. */
	struct id cluster;

	/* True if `cluster` is chosen by a census, in which the most common answer of the members
	 * wins (ha/cluster_choice.c). Otherwise the first member to reply decides. */
	bool takes_census;

	/* True if the census that chooses the cluster must be taken before the next request is
	 * sent. */
	bool is_choice_due;

	/* True while one call takes the census that chooses the cluster. Other calls wait for
	 * it. */
	bool is_choosing;

	/* The highest era that any member has reported. The era rises whenever the cluster is
	 * restored or recovered. Nodes of an earlier era have obsolete data and get no requests. */
	uint64_t era;

	/* A counter of attempts. It rotates the choice among equally good members. */
	unsigned turn;

	/* A counter of the mutations that have used a resident key (ha/holder_route.h). */
	unsigned resident_mutations;

	/* The credit that is available for hedges. Each call adds 1, and each hedge costs
	 * HEDGE_PRICE. */
	unsigned hedge_credit;

	/* The limit on the number of calls in flight (ha/window.h). */
	struct window window;

	/* The state of the pseudo-random generator that adds jitter to the times of probes. */
	uint32_t chance;

	/* True while one call probes the lost members on behalf of all waiting calls. That happens
	 * only if there is no recovery thread. */
	bool is_probing;

	/* True if the recovery thread, which probes lost and suspect members, is running. */
	bool has_thread;

	/* The recovery thread. */
	pthread_t thread;

	/* Wakes the recovery thread when a probe becomes due or the group stops. */
	struct wake wake;

	/* The time from which the next reply triggers distance_plan_probes, which has the distant
	 * members measured again. */
	int64_t measure_at_ms;

	/* The current pause between two runs of distance_plan_probes. It grows with each run. */
	int64_t measure_pause_ms;

	/* The time from which the next reply triggers members_check_duties. */
	int64_t duty_check_at_ms;

	struct membership membership;

	/* The state for rereading craton.conf and renewing certificates. It is NULL if the group
	 * has no settings file. */
	struct settings_file *settings_file;
};

/* Waits until a member is added, dropped, lost or recovered, or until the time `until`. The group's
 * lock is released during the wait. The function may return earlier, so the caller checks its
 * condition again. */
void group_wait(struct group *group, deadline_ms until);

/* Closes, for every member, the pooled connections on which nothing has arrived since
 * `heard_before_ms` (see member_ops.close_free). The caller must not hold the group's lock. */
void group_close_free(struct group *group, int64_t heard_before_ms);

/* ---- The state of the members (ha/member.c) */

/* Keeps all current members from being freed until members_release, even if they are dropped. A
 * call or probe can then use the members without holding the lock. Returns the value to pass to
 * members_release. */
unsigned members_hold(struct group *group);

/* Ends a hold on the members. `phase` is the value that members_hold returned. */
void members_release(struct group *group, unsigned phase);

/* A change in a member's state that was made under the group's lock. The remaining work, such as
 * logging and closing connections, is done by member_change_report after the lock is released. */
struct member_change {
	enum {
		/* There is nothing to report. */
		CHANGE_NONE,

		/* The member has become unreachable. */
		CHANGE_LOST,

		/* No member is reachable, but craton.conf may name other members by now. The file
		 * is checked before the outage is declared. */
		CHANGE_NONE_LEFT,

		/* It has become certain that no member is reachable. */
		CHANGE_ALL_LOST,

		/* The member was lost and answers again. */
		CHANGE_RECOVERED,

		/* The member did not answer in time, and will be probed. */
		CHANGE_SUSPECT,

		/* The member turned out to belong to another cluster. */
		CHANGE_FOREIGN,

		/* The member turned out to have data from before the cluster's latest restore or
		 * recovery. */
		CHANGE_LEFT_BEHIND
	} what;

	struct member *member;

	/* The error through which the member was lost. It is set with CHANGE_LOST. */
	enum err err;

	/* The number of requests that the member had in flight when it became lost or suspect. */
	unsigned outstanding;

	/* The group. It is set instead of `member` with CHANGE_NONE_LEFT and CHANGE_ALL_LOST. */
	struct group *group;

	/* True with CHANGE_RECOVERED if the recovery ends an outage of all members. */
	bool was_all_lost;
};

/* Logs `change` and does the work that follows from it. It closes the pooled connections of a lost
 * member, and checks craton.conf if no member is left. The caller must not hold the group's
 * lock. */
void member_change_report(const struct member_change *change);

/* Makes the probes of all lost and suspect members due at once. It is used when the last reachable
 * member is gone, because the others may have recovered since their last probes. It is also used
 * when the first member recovers from an outage. */
void members_probe_now(struct group *group);

/* Marks `member` as lost (unreachable) because of `err`, and schedules its first probe. Returns
 * CHANGE_NONE if the member is already lost or was dropped. */
struct member_change member_lose(struct group *group, struct member *member, enum err err,
                                 int64_t now_ms);

/* Marks `member` as suspect because it did not answer in time, and schedules a probe at once. Calls
 * prefer the other members until it answers again. Returns CHANGE_NONE if the member is already
 * suspect or lost, or was dropped. */
struct member_change member_suspect(struct group *group, struct member *member);

/* Marks a lost or suspect member as healthy again. Returns CHANGE_RECOVERED only if the member was
 * lost. */
struct member_change member_recover(struct group *group, struct member *member);

/* Records that a probe of the lost `member` has failed, and schedules the next probe with backoff.
 * The probe may have been an attempt of an ordinary call. `losses` is the value that group->losses
 * had when the probe began. The result tells whether no member is left. */
struct member_change member_probe_failed(struct group *group, struct member *member,
                                         uint64_t losses, int64_t now_ms);

/* Schedules another probe of a lost or suspect member, after a call that served as its probe has
 * ended without showing whether the member works. It does nothing if the recovery thread is
 * running, or if a probe is already scheduled. */
void member_probe_again(struct group *group, struct member *member, int64_t now_ms);

/* Records the status that every reply carries: the member's duty, the log index that it has
 * applied, and the version of the cluster's member list. */
void member_told(struct group *group, struct member *member, const Craton__Reply *reply,
                 int64_t now_ms);

/* The time after which a member that is not active is asked for its duty again. */
#define DUTY_CHECK_MS 5000

/* Has the standby and draining members asked for their duties, if they have been quiet for
 * DUTY_CHECK_MS. They get no calls, so the library would never hear that one is active again. */
void members_check_duties(struct group *group, int64_t now_ms);

/* Checks the member's reply to Hello, which is in `welcome`, and records the member's release,
 * status and round-trip time.
 *
 * Returns ERR_REFUSED if the member belongs to another cluster, or predates this cluster's latest
 * restore or recovery. If that was not known before, the function also sets `*change`. */
enum err member_welcome(struct group *group, struct member *member,
                        const struct connection_poll *welcome, int64_t now_ms,
                        struct member_change *change);

/* ---- The choice of the cluster (ha/cluster_choice.c) */

/* Chooses the group's cluster by asking the members (the census), if that is due. If another call
 * is already taking the census, the function waits for it until `deadline`. In both cases the
 * group's lock is released while the function waits. The caller must have called members_hold.
 * The thread's own delay is added to `delay`, and extends the deadline. */
void cluster_choice_make(struct group *group, deadline_ms deadline, struct own_delay *delay);

/* Returns true, and makes a census due, if `welcome` (a reply to Hello) names a cluster while the
 * group still has to choose its cluster by census. The caller must then not pass the reply to
 * member_welcome before the census, or this single member would decide. */
bool cluster_choice_claim(struct group *group, const Craton__Reply *welcome);

/* Chooses a member as members_pick does, with one exception. The first few requests of a process
 * prefer an idle member that has replied before, if its rank is as good. That saves a short-lived
 * process the handshake with a further member. The exception does not apply to long mutations such
 * as key generation. */
struct member *cluster_choice_pick_member(const struct group *group, const struct picking *picking,
                                          enum request_kind kind);

/* Returns true during the first few requests of a process. The caller holds the lock. */
bool cluster_choice_is_early(const struct group *group);

/* Plans a new process's wait for a node that it has reached (ha/timing/own_delay.h). On an
 * overloaded host, the wait is multiplied by the host's slowdown. Otherwise each of hundreds of new
 * processes would take every node for silent, and its further connections would add to the load.
 * The added time is at most [timeouts] command for each call. */
deadline_ms cluster_choice_plan_early_wait(const struct group *group, struct own_delay *delay,
                                           deadline_ms until);

/* ---- Changes to the set of members (ha/membership.c) */

/* Tries to make the calling thread responsible for updating the group from the cluster's member
 * list. The caller has seen that a newer list exists. If the function returns true, the caller must
 * release the group's lock and call membership_update. It returns false if another thread is
 * changing the members, or if no update is possible at present. */
bool membership_claim_update(struct group *group);

/* Brings the next request for the cluster's member list forward, because a call needs a member that
 * the group lacks. Returns false if no newer list exists, or the group does not follow the list. */
bool membership_hurry(struct group *group, int64_t now_ms);

/* Fetches the cluster's member list, and adds and drops members to match it. The work runs in a new
 * thread if that is possible, and otherwise in the calling thread. The caller has claimed the
 * update with membership_claim_update, and must not hold the group's lock. */
void membership_update(struct group *group);

/* Rereads craton.conf if it has changed, and switches the group to the members that it names. It is
 * called when no member can be reached. The file is not read while the cluster's member list is
 * being fetched or applied. Returns false only if another thread is already reading the file. The
 * caller must not hold the group's lock. */
bool membership_read_settings(struct group *group);

/* Waits for the thread that fetches the member list to end, if it is running. It is called when the
 * group stops. The caller must not hold the group's lock. */
void membership_end(struct group *group);

/* ---- Probes of lost and suspect members (ha/recovery.c) */

/* Tells the recovery thread that a probe has been scheduled. It wakes the thread, or starts it if
 * the group may start threads. */
void recovery_start(struct group *group);

/* Wakes the recovery thread and waits for it to end. The group must be stopping, and the thread
 * must have been started. The caller must not hold the group's lock. */
void recovery_end(struct group *group);

/* Brings the probes of lost members forward, because a call cannot proceed without these members. A
 * member is probed at once if its next probe is more than one recovery interval away, or if its
 * retries are used up. No member is probed more than once per interval for this reason. */
void recovery_hurry(struct group *group, int64_t now_ms);

/* Waits for a member to recover while all members are lost, and returns true if one has. If there
 * is no recovery thread, one of the waiting threads sends the probes.
 *
 * Returns false at `deadline`, when the group stops, or `wait_ms` after it became certain that no
 * member is reachable. The thread's own delay is added to `delay`, and extends both limits. The
 * caller must not hold the group's lock. */
bool recovery_wait(struct group *group, deadline_ms deadline, int64_t wait_ms,
                   struct own_delay *delay);

/* Takes back `index`, after a majority has confirmed a reply with a lower one. Nothing changes if
 * two members have reported it. The caller holds the lock. */
void members_refute_index(struct group *group, uint64_t index);
