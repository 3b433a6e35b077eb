#include "backend/token/recovery.h"
#include "common/base/array.h"

/* Row n gives the recovery step after the nth failure in a row, and the pause before that step. The
 * last row applies to all further failures. Restarting the process is the last resort, because the
 * cluster may lose the node's Raft vote during the restart. */
static const struct {
	enum recovery_step step;
	int64_t pause_ms;
} ladder[] = {
	{ RECOVERY_NEW_SESSION, 0 },
	{ RECOVERY_NEW_LOGIN, 0 },
	{ RECOVERY_NEW_INITIALIZE, 0 },
	{ RECOVERY_NEW_INITIALIZE, 200 },
	{ RECOVERY_NEW_INITIALIZE, 400 },
	{ RECOVERY_NEW_INITIALIZE, 800 },
	{ RECOVERY_NEW_INITIALIZE, 1600 },
	{ RECOVERY_NEW_PROCESS, 3200 },
	{ RECOVERY_NEW_PROCESS, RECOVERY_PAUSE_MAX_MS },
};

void token_recovery_note(struct token_recovery *recovery, enum recovery_event event, int64_t now_ms)
{
	if (event == RECOVERY_SUSPECTED) {
		recovery->is_suspect = true;
		return;
	}

	recovery->acted_ms = now_ms;
	recovery->is_suspect = false;
	recovery->needs_step = event == RECOVERY_FAILED;
	if (event == RECOVERY_PASSED)
		recovery->failures = 0;
	if (event != RECOVERY_FAILED)
		return;

	if (!recovery->failures)
		recovery->failing_since_ms = now_ms;
	if (recovery->failures < COUNT(ladder))
		recovery->failures++;
}

static struct recovery_plan plan_step(const struct token_recovery *recovery)
{
	struct recovery_plan plan = {
		.step = ladder[recovery->failures - 1].step,
		.at_ms = recovery->acted_ms + ladder[recovery->failures - 1].pause_ms,
	};
	if (plan.step < recovery->first_step)
		plan.step = recovery->first_step;
	return plan;
}

struct recovery_plan token_recovery_plan(const struct token_recovery *recovery)
{
	if (recovery->needs_step)
		return plan_step(recovery);

	struct recovery_plan test = { RECOVERY_TEST, DEADLINE_NEVER };
	if (recovery->failures)
		test.at_ms = recovery->acted_ms;
	else if (recovery->is_suspect)
		test.at_ms = recovery->acted_ms + RECOVERY_TEST_PAUSE_MS;
	else if (recovery->interval_ms)
		test.at_ms = recovery->acted_ms + recovery->interval_ms;
	return test;
}
