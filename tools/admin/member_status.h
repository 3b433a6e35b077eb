/* Fetches the status of all members in parallel, and interprets the replies for commands such as
 * `craton status`. */
#pragma once
#include "tools/admin/admin.h"

/* The result of asking one member for its status. */
struct member_status {
	const char *name;

	/* True if the member was learned from the cluster, and craton.conf does not list it. */
	bool is_learned;

	/* The cluster id that the member has reported, or zero if it has reported none. */
	struct id cluster;

	/* True if the member's status says nothing about this cluster. The member either belongs to
	 * another cluster, or was left behind by a restore or recovery. */
	bool is_excluded;

	/* True if the cluster was restored or recovered without this member, so that the member
	 * still has the state from before. `is_excluded` is then set too. */
	bool is_left_behind;

	/* True if the member has refused this command's certificate because it is revoked. */
	bool is_revoked;

	/* True if the member runs a release that this command does not support. */
	bool is_too_old;

	/* True if the member has answered that it does not serve the request now. */
	bool is_not_serving;

	/* The member's reply, or NULL if the request failed. */
	Craton__Reply *reply;

	/* The error message, if `reply` is NULL. */
	struct complaint complaint;
};

/* Asks all members for their status in parallel. `out` must have admin->config.member_count items,
 * and the caller frees them with member_status_release. If a member has just lost contact with its
 * leader, all members are asked again after 300 ms, so that a brief lapse is not shown. A status
 * that a majority contradicts both times becomes an error. */
void member_status_fetch(struct admin *admin, struct member_status *out);

/* Frees the replies in `statuses`, but not the array itself. */
void member_status_release(struct member_status *statuses, size_t count);

/* Returns the Status message of the member's reply, or NULL if the member did not reply. */
const Craton__Status *member_status(const struct member_status *status);

/* Returns true if the member belongs to the cluster, serves requests, and is in contact with a
 * majority. */
bool member_is_serving(const struct member_status *status);

/* Returns true if the member reports a state that waiting alone will not end: its token hangs, or
 * the token must first be enrolled, that is, receive the cluster's wrapping keys. */
bool member_is_stuck(const struct member_status *status);

/* Decides which cluster the command talks to, by counting the cluster ids that the members have
 * reported. Sets `is_excluded` for each member of another cluster. Sets both `is_excluded` and
 * `is_left_behind` for each member without which the cluster was restored or recovered.
 * member_status_fetch already calls this function. */
void member_status_mark_excluded(struct member_status *statuses, size_t count);
