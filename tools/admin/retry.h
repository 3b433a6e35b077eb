/* The retry loop of `craton`. A round makes one attempt at each member, until one has a final
 * result. Further rounds follow while the error may pass and the deadline has not. */
#pragma once
#include "common/base/clock.h"
#include "common/base/err.h"

#define RETRY_PAUSE_MS 200 /* between two rounds */

struct retry_result {
	enum err err;
	bool is_final; /* another member would give the same error; ERR_OK is always final */
};

/* The caller sets the first three fields, and zeroes the rest. */
struct retry {
	size_t count;               /* members; at least 1 */
	size_t first;               /* each round begins with this member, modulo `count` */
	deadline_ms deadline;       /* no round is added after it; 0: one round */
	size_t attempts;            /* in the current round */
	int64_t attempted_ms;       /* end of the last attempt */
	struct retry_result result; /* the most informative one of the current round */
};

struct retry_step {
	enum { RETRY_ATTEMPT, RETRY_WAIT, RETRY_END } action;
	size_t member;     /* RETRY_ATTEMPT */
	deadline_ms until; /* RETRY_WAIT */
};

/* Pure: no clock, no socket. */
struct retry_step retry_next(const struct retry *retry, int64_t now_ms);
/* Records the attempt that retry_next asked for. True if its result is now the one to report: a
 * member's reply says more than another's silence. */
bool retry_note_result(struct retry *retry, struct retry_result result, int64_t now_ms);
/* Whether the same request may succeed later after this error. */
bool retry_is_transient(enum err err);

typedef struct retry_result retry_attempt(void *data, size_t member, struct complaint *complaint);
/* Makes the attempts and waits. Returns retry->result.err, with the complaint of that attempt. */
enum err retry_run(struct retry *retry, retry_attempt *attempt, void *data,
                   struct complaint *complaint);
