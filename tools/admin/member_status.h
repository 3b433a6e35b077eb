/* The status of all members, requested in parallel. */
#pragma once
#include "tools/admin/admin.h"

struct member_status {
	const char *name;
	bool is_learned;   /* the file does not list it */
	struct id cluster; /* what it said it belongs to; zero: not said (yet) */
	/* of another cluster than the others, or of an earlier era: nothing that it says is of the
	 * cluster */
	bool is_excluded;
	/* the second of these: the cluster was restored or recovered without it */
	bool is_left_behind;
	bool is_revoked;            /* it refused the certificate of this command as revoked */
	Craton__Reply *reply;       /* NULL if it did not answer */
	struct complaint complaint; /* why not */
};
/* `out` has room for config.member_count. Repeats the requests if a member has just lost contact,
 * so that what is shown lasts. */
void member_status_fetch(struct admin *admin, struct member_status *out);
void member_status_release(struct member_status *statuses, size_t count);
/* NULL if it did not answer. */
const Craton__Status *member_status(const struct member_status *status);
/* It is of the cluster, runs, and is in contact with a majority. */
bool member_is_serving(const struct member_status *status);
/* It has said that it will not serve by waiting alone: its token hangs, or is not (any more) the
 * cluster's. */
bool member_is_stuck(const struct member_status *status);
/* Sets is_excluded and is_left_behind. */
void member_status_mark_excluded(struct member_status *statuses, size_t count);
