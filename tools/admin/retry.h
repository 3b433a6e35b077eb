/* The retry loop of the `craton` command. A round makes one attempt at each member, and ends early
 * when an attempt has a final result. Further rounds follow while the error is transient and the
 * deadline has not passed. */
#pragma once
#include "common/base/clock.h"
#include "common/base/err.h"

/* The pause between two rounds of attempts. */
#define RETRY_PAUSE_MS 200

/* The result of one attempt at one member. */
struct retry_result {
	enum err err;

	/* True if every other member would give the same error, so that retrying is useless. ERR_OK
	 * ends the loop whatever this flag says. */
	bool is_final;
};

/* The state of a retry loop. The caller sets `count`, `first` and `deadline`, and zeroes the
 * rest. */
struct retry {
	/* The number of members to try in each round. It must be at least 1. */
	size_t count;

	/* The index of the member with which each round begins, modulo `count`. */
	size_t first;

	/* No further round follows a round that ends after this time. 0 allows only one round. */
	deadline_ms deadline;

	/* The number of attempts made in the current round. */
	size_t attempts;

	/* The time when the last attempt ended (clock_ms). */
	int64_t attempted_ms;

	/* The most informative result of the current round, as retry_note_result chooses it. */
	struct retry_result result;
};

/* The next action of a retry loop: make an attempt, wait, or end with retry->result. */
struct retry_step {
	enum { RETRY_ATTEMPT, RETRY_WAIT, RETRY_END } action;

	/* The index of the member to try, if the action is RETRY_ATTEMPT. */
	size_t member;

	/* The time until which to wait, if the action is RETRY_WAIT. */
	deadline_ms until;
};

/* Returns the next action of the retry loop. The function is pure: it changes nothing, and uses no
 * clock or socket. */
struct retry_step retry_next(const struct retry *retry, int64_t now_ms);

/* Records the result of the attempt that retry_next has asked for. Returns true if this result has
 * become retry->result, the one to report. Of a round's results, one that ends the loop (ERR_OK or
 * `is_final`) is preferred, then ERR_BUSY, then an error that is not transient, and last a failure
 * to reach the member. */
bool retry_note_result(struct retry *retry, struct retry_result result, int64_t now_ms);

/* Returns true if the same request may succeed later after this error. Those errors are ERR_BUSY,
 * ERR_CLOSED, ERR_TIMEOUT and ERR_IO. */
bool retry_is_transient(enum err err);

/* A callback that makes one attempt at the member with the index `member`. On failure it writes the
 * reason to `complaint`. */
typedef struct retry_result retry_attempt(void *data, size_t member, struct complaint *complaint);

/* Runs the whole retry loop: calls `attempt` with `data` for each member in turn, and sleeps
 * between rounds. Returns retry->result.err. On failure, `complaint` has the message of the attempt
 * that gave this error. */
enum err retry_run(struct retry *retry, retry_attempt *attempt, void *data,
                   struct complaint *complaint);
