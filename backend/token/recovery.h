/* Decides when a node tests a token, and what it does while the token fails. The node's own token
 * and a second token each have such a state. The functions read no clock and call no token.
 *
 * A healthy token may answer a client's input with any code. So a failure of a client's call only
 * makes the token suspect, which brings the node's own test forward. Only failures of that test, or
 * of opening the token, advance the recovery. It never gives up, and only a passed test ends it. */
#pragma once
#include "common/base/clock.h"

/* The least time between two tests of a suspect token. Clients can cause such tests at will. */
#define RECOVERY_TEST_PAUSE_MS 100

/* The longest time between two attempts to reopen a token. */
#define RECOVERY_PAUSE_MAX_MS 5000

/* The steps, from the mildest on. Each includes those before it. */
enum recovery_step {
	RECOVERY_TEST,
	RECOVERY_NEW_SESSION,
	RECOVERY_NEW_LOGIN,
	RECOVERY_NEW_INITIALIZE,
	RECOVERY_NEW_PROCESS,
};

enum recovery_event {
	/* A call that the node did not choose has failed. */
	RECOVERY_SUSPECTED,

	/* The device has answered a test. */
	RECOVERY_PASSED,

	/* A test or a step has failed, or the token had to be closed. */
	RECOVERY_FAILED,

	/* A step has opened the token. That does not show yet that its keys work. */
	RECOVERY_OPENED,
};

/* The owner sets the first two fields, and zeroes the rest. */
struct token_recovery {
	/* The mildest step that is worth taking with this token. */
	enum recovery_step first_step;

	/* The time between two tests of a token that is not suspect, or 0 for no such tests. */
	int64_t interval_ms;

	/* The number of failures since the last passed test, counted up to the last step, and the
	 * time of the first. */
	unsigned failures;
	int64_t failing_since_ms;

	/* The time of the last test or step. */
	int64_t acted_ms;

	bool is_suspect, needs_step;
};

struct recovery_plan {
	enum recovery_step step;

	/* The time from which the step is due. It is DEADLINE_NEVER if there is nothing to do. */
	deadline_ms at_ms;
};

void token_recovery_note(struct token_recovery *recovery, enum recovery_event event,
                         int64_t now_ms);

struct recovery_plan token_recovery_plan(const struct token_recovery *recovery);
