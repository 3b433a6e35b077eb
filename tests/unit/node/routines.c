/* Linked with --wrap=routine_create, --wrap=routine_start and --wrap=routine_destroy. */
#include "tests/unit/node/routines.h"
#include "common/base/routine.h"
#include <stdlib.h>

#define ROUTINES_MAX 32

struct routine *__real_routine_create(const char *name, routine_work *work, void *context);
bool __real_routine_start(struct routine *routine);
void __real_routine_destroy(struct routine *routine);
struct routine *__wrap_routine_create(const char *name, routine_work *work, void *context);
bool __wrap_routine_start(struct routine *routine);
void __wrap_routine_destroy(struct routine *routine);

static struct known_routine {
	struct routine *routine; /* NULL: the entry is free */
	routine_work *work;
	void *context;
} routines[ROUTINES_MAX];

/* A part is the routine itself, or its context. NULL finds a free entry. */
static struct known_routine *find_routine(const void *part)
{
	for (size_t i = 0; i < ROUTINES_MAX; i++)
		if (routines[i].routine == part || routines[i].context == part)
			return &routines[i];
	abort();
}

struct routine *__wrap_routine_create(const char *name, routine_work *work, void *context)
{
	struct routine *routine = __real_routine_create(name, work, context);
	if (routine)
		*find_routine(NULL) = (struct known_routine){ routine, work, context };
	return routine;
}

bool __wrap_routine_start(struct routine *routine)
{
	(void)routine;
	return true;
}

void __wrap_routine_destroy(struct routine *routine)
{
	*find_routine(routine) = (struct known_routine){ 0 };
	__real_routine_destroy(routine);
}

int64_t routines_run_turn(const void *part)
{
	const struct known_routine *known = find_routine(part);
	return known->work(known->context);
}

void routines_start_thread(const void *part)
{
	if (!__real_routine_start(find_routine(part)->routine))
		abort();
}
