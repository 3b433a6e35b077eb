/* Many members, one slot. A call goes to the least busy member that can serve it, and on to others
 * until one has replied; lost members are probed in the background.
 *
 * Safe from many threads. No lock is held during any wait. */
#pragma once
#include "ha/member.h"
#include "ha/request.h"
#include "common/wire/client_config.h"
#include <stddef.h>

struct group;

#define COMMANDS_MAX 30
struct group_settings {
	uint32_t slot;
	/* for a reply. A member that was at work and failed gives the call this time again, once;
	 * COMMANDS_MAX times as long is the end */
	int64_t command_ms;
	bool may_hedge;                        /* a slow read is sent to a second member */
	int64_t hedge_least_ms, hedge_most_ms; /* after so long */
	int64_t recovery_retries; /* probes of a lost member before it is given up; -1: never */
	/* between probes when all members are lost; the backoff's measure otherwise */
	int64_t recovery_interval_ms;
	int64_t recovery_wait_ms; /* how long calls wait after all members were lost */
	int64_t outage_ms;        /* added to the time of a call that finds all members lost */
	bool may_start_threads;   /* if not, calls probe the lost members */
};
struct group_settings group_settings_of(const struct client_config *config, bool may_start_threads);

/* Takes the members (1 to MEMBERS_MAX) over in any case. Starts no thread and opens no connection.
 * NULL without memory. */
struct group *group_create(const struct group_settings *settings, struct member *const *members,
                           size_t count);

/* The group follows the cluster that most members belong to, instead of that of the first member to
 * reply. Before the first call. */
void group_take_census(struct group *group);

/* Members may come and go while calls run. One thread at a time adds and drops. */

/* Takes the member over in any case. Others are asked first until it has answered a probe.
 * ERR_BUSY: there are MEMBERS_MAX, counting those dropped that calls still use. ERR_CLOSED: the
 * group stops. */
enum err group_add(struct group *group, struct member *member);
/* No call begins at the member any more, and those under way end as usual. It is freed later.
 * False: it is the last, or the group stops; it stays. */
bool group_drop(struct group *group, struct member *member);

/* The slot that requests are about, if the settings did not name it (0). While no call is under
 * way. */
void group_set_slot(struct group *group, uint32_t slot);
/* Ends the recovery thread and every wait; calls give ERR_CLOSED from now on. Safe to call
 * again. */
void group_stop(struct group *group);
/* While no call is under way. Accepts NULL. */
void group_destroy(struct group *group);

/* One request, one reply: the first that a member gives. A request of an operation in parts that is
 * open goes to its member alone, and its loss is the operation's.
 *
 * ERR_OK: *reply is the caller's. It may be a fault: one that every member would give (refused,
 * malformed, ticket, unknown object), or, when the time is up, that of the last member that could
 * not serve. Of REQUEST_ONCE that may have been done, and whose reply is lost, it is
 * CKR_DEVICE_ERROR. ERR_CLOSED, ERR_TIMEOUT: every member is lost, or silent. ERR_TOO_BIG,
 * ERR_NO_MEMORY: the request can't be sent. */
enum err group_call(struct group *group, struct request *request, Craton__Reply **reply);

/* How often every member was lost at once: each was tried since the last was lost, and none was
 * there. */
uint64_t group_total_losses(struct group *group);
bool group_is_stopping(struct group *group);
/* For C_WaitForSlotEvent: counts each time that the last member was lost, or one was there again.
 * Even while a member is there, odd while none is. */
uint64_t group_changes(struct group *group);
/* Until the count is not `seen`, the group is to stop, or `until`. */
void group_wait_for_change(struct group *group, uint64_t seen, deadline_ms until);
