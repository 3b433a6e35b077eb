/* Runs a multi-part operation a second time, on another session, and compares the output of each
 * part before it leaves the node. So neither input nor output has to be kept for the check.
 *
 * The second session counts against the client's quota for long uses, so the pool is doubled when
 * that is full. If the token or the node's settings forbid that, the operation goes on alone, and
 * the second one catches up later from its copy of the input. */
#pragma once
#include "backend/key/use/parts.h"
#include "node/crypt/result.h"

/* A structure of zeros has no second operation yet. */
struct lockstep {
	struct parts parts;
	CK_MECHANISM *mechanism;

	/* True if the second operation could not be started, although there was a session. */
	bool has_failed;
};

/* One request's part of an operation. */
struct operation_part {
	struct bytes data, signature;
	bool is_last;
};

/* Passes `part` to `parts`, and finishes the operation if it is the last. The output replaces the
 * contents of `out`. */
CK_RV lockstep_feed_one(struct parts *parts, const struct operation_part *part, struct buf *out);

/* Does the same for the operation `parts` of `call` and for its second one, which it starts if
 * necessary. Returns CKR_WRONG_RESULT if their outputs differ. Any failure ends the second
 * operation. */
CK_RV lockstep_feed(struct lockstep *lockstep, struct background *background,
                    const struct key_call *call, struct parts *parts,
                    const struct operation_part *part, struct buf *out);

/* Returns true if there is a second operation. It has then confirmed all output so far. */
bool lockstep_is_open(const struct lockstep *lockstep);

/* Ends the second operation, if there is one. `is_done` says that it has had its last part. */
void lockstep_end(struct lockstep *lockstep, bool is_done);
