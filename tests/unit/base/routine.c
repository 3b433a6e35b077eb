/* A thread that takes turns. */
#include "common/base/routine.h"
#include "common/base/clock.h"
#include "tests/check.h"
#include "tests/support/stepped_clock.h"
#include <stdatomic.h>

#define NEVER_MS (24 * 60 * 60 * 1000)

struct work {
	atomic_uint turns;
	int64_t wait_ms;
};

static int64_t take_turn(void *context)
{
	struct work *work = context;
	atomic_fetch_add(&work->turns, 1);
	return work->wait_ms;
}

static void routine_takes_a_turn_when_woken(void)
{
	struct work work = { .wait_ms = NEVER_MS };
	struct routine *routine = routine_create("test", take_turn, &work);
	CU_ASSERT_PTR_NOT_NULL_FATAL(routine);
	CU_ASSERT_TRUE(routine_start(routine));
	AWAIT("the first turn", work.turns >= 1);
	routine_wake(routine);
	AWAIT("the second turn", work.turns >= 2);
	routine_stop(routine);
	unsigned turns = atomic_load(&work.turns);
	routine_wake(routine);
	CU_ASSERT_EQUAL(atomic_load(&work.turns), turns);
	routine_destroy(routine);
}

static void routine_takes_a_turn_when_its_time_has_come(void)
{
	struct work work = { .wait_ms = 1 };
	struct routine *routine = routine_create("test", take_turn, &work);
	CU_ASSERT_PTR_NOT_NULL_FATAL(routine);
	CU_ASSERT_TRUE(routine_start(routine));
	int64_t start_ms = clock_ms();
	AWAIT_EXPIRING("three turns", work.turns >= 3);
	CU_ASSERT_EQUAL(clock_ms() - start_ms, 2 * work.wait_ms);
	routine_stop(routine);
	routine_destroy(routine);
}

static void routine_that_never_started_is_stopped_and_destroyed(void)
{
	struct work work = { .wait_ms = 1 };
	struct routine *routine = routine_create("test", take_turn, &work);
	routine_wake(routine);
	routine_stop(routine);
	routine_destroy(routine);
	routine_stop(NULL);
	routine_destroy(NULL);
	CU_ASSERT_EQUAL(atomic_load(&work.turns), 0);
}

TESTS("base: routine", SAY(routine_takes_a_turn_when_woken),
      SAY(routine_takes_a_turn_when_its_time_has_come),
      SAY(routine_that_never_started_is_stopped_and_destroyed))
