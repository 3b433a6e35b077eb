/* A group presents several members (the cluster's nodes) as one slot. It is the main interface of
 * the ha module. group_call sends a request to the least busy member that can serve it, and fails
 * over to other members until one has replied. A member that cannot be reached is "lost". The group
 * probes lost members in the background until they recover.
 *
 * The functions are thread-safe unless their comments say otherwise. No lock is held during any
 * wait. */
#pragma once
#include "ha/member.h"
#include "ha/request.h"
#include "common/wire/client_config.h"
#include <stddef.h>

struct group;

/* The upper limit of a call's duration, as a multiple of the call timeout
 * (group_settings.command_ms). The call ends at this limit, even if a member is still sending
 * heartbeats. */
#define COMMANDS_MAX 30

/* The settings of a group. Most of them come from craton.conf. */
struct group_settings {
	/* The id of the slot that all requests address. It is 0 if craton.conf names no slot, until
	 * group_set_slot is called. */
	uint32_t slot;

	/* The time that a call has to get a reply. If a member works on the request and then fails,
	 * the call gets this time again, once for each member. The call never lasts longer than
	 * COMMANDS_MAX times this time, plus `outage_ms`. */
	int64_t command_ms;

	/* True if a request that changes nothing may be sent to a second member when the first is
	 * slow. Such a second attempt is a hedge. */
	bool may_hedge;

	/* The lower and upper bound of the time that a call waits before it hedges, that is, sends
	 * the request to a second member. Between the bounds, the time follows the first member's
	 * latency. */
	int64_t hedge_least_ms, hedge_most_ms;

	/* The number of failed probes after which a lost (unreachable) member is probed only when a
	 * call needs it. -1 means that probing never stops. */
	int64_t recovery_retries;

	/* The pause between two probes of a member while all members are lost. While another member
	 * is reachable, the pause starts at an eighth of this time and doubles up to eight times
	 * this time. */
	int64_t recovery_interval_ms;

	/* How long calls keep waiting for a member to come back, counted from the moment at which
	 * all members were found unreachable. */
	int64_t recovery_wait_ms;

	/* Extra time that is added, once, to the deadline of a call that finds all members
	 * unreachable. */
	int64_t outage_ms;

	/* True if the library may start background threads. If it is false, the application's own
	 * calls probe the lost members. */
	bool may_start_threads;
};

/* Returns the group settings that the parsed craton.conf in `config` specifies. */
struct group_settings group_settings_of(const struct client_config *config, bool may_start_threads);

/* Creates a group of `count` members, where `count` is between 1 and MEMBERS_MAX. The function
 * takes ownership of the members, even if it fails. It starts no thread and opens no connection.
 * Returns NULL if memory runs out. */
struct group *group_create(const struct group_settings *settings, struct member *const *members,
                           size_t count);

/* Makes the group take a census before it sends its first request. In a census, the group asks the
 * members which cluster they belong to, and then uses only members of the cluster that is named
 * most often. Without a census, the first member to reply decides. This function must be called
 * before the first group_call. */
void group_take_census(struct group *group);

/* Adds `member` to the group. Calls may be in progress, but only one thread at a time may add or
 * drop members. The function takes ownership of `member`, even if it fails. Calls prefer the other
 * members until the new member has answered a probe.
 *
 * Returns ERR_BUSY if the group has MEMBERS_MAX members, counting dropped members that calls still
 * use. Returns ERR_CLOSED if the group is stopping. */
enum err group_add(struct group *group, struct member *member);

/* Removes `member` from the group, so that calls stop choosing it. Its requests and multi-part
 * operations in progress end as usual, and the group frees the member later. Only one thread at a
 * time may add or drop members.
 *
 * Returns false, and keeps the member, if it is the last member or the group is stopping. */
bool group_drop(struct group *group, struct member *member);

/* Sets the slot that requests address, for a group whose settings name no slot. No call may be in
 * progress. */
void group_set_slot(struct group *group, uint32_t slot);

/* Stops the group's background threads and interrupts every wait. Calls in progress and all later
 * calls fail with ERR_CLOSED. Stopping a group again is harmless. */
void group_stop(struct group *group);

/* Stops the group, and frees it and its members. No call may be in progress. `group` may be
 * NULL. */
void group_destroy(struct group *group);

/* Sends `request` to the members, with retries and failover, and waits for the first usable reply.
 * A request that continues an open multi-part operation goes only to the member that holds the
 * operation. If that member is lost, the operation is lost too.
 *
 * On ERR_OK, the caller frees `*reply` with reply_free. The reply may still report a failure:
 *
 * - a fault that every member would give (refused, malformed, bad ticket or unknown object);
 * - the fault of the last member that could not serve, if the time ran out;
 * - CKR_DEVICE_ERROR, if a REQUEST_ONCE request may have been performed but no reply arrived.
 *
 * Returns ERR_TOO_BIG or ERR_NO_MEMORY if the request cannot be sent. Any other error means that no
 * member replied. It is usually ERR_CLOSED if all members are lost or the group is stopping, and
 * ERR_TIMEOUT if the members are silent. The same errors mean that no member could serve the
 * request's resident key. */
enum err group_call(struct group *group, struct request *request, Craton__Reply **reply);

/* Stores in `hint` the members that a node has named as the holders of a resident key. Names that
 * the group does not know are left out. */
void group_note_holders(struct group *group, struct holder_hint *hint,
                        const Craton__KeyHolders *holders);

/* Returns how many times all members of the group have been lost (unreachable) at the same time.
 * Such an outage counts only when every member has failed a probe that began after the last member
 * was lost. */
uint64_t group_total_losses(struct group *group);

/* Returns true once group_stop has been called. */
bool group_is_stopping(struct group *group);

/* Returns a counter of slot events, for C_WaitForSlotEvent. The counter rises by one when all
 * members are found lost, and again when the first member recovers. So it is odd during an outage,
 * and even otherwise. */
uint64_t group_changes(struct group *group);

/* Waits until the result of group_changes differs from `seen`, the group stops, or the time `until`
 * has come. */
void group_wait_for_change(struct group *group, uint64_t seen, deadline_ms until);
