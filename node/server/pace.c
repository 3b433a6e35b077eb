#include "node/server/pace.h"
#include <sched.h>
#include <sys/resource.h>

struct pace pace_make(bool is_local)
{
	cpu_set_t allowed;
	if (!is_local || sched_getaffinity(0, sizeof allowed, &allowed) != 0)
		return (struct pace){ .processors = 0 };
	return (struct pace){ .processors = (unsigned)CPU_COUNT(&allowed) };
}

/* A thread that is only preempted makes no voluntary context switch. -1 if the kernel does not
 * tell. */
static long count_sleeps(void)
{
	struct rusage usage;
	return getrusage(RUSAGE_THREAD, &usage) == 0 ? usage.ru_nvcsw : -1;
}

void pace_begin(struct pace *pace)
{
	if (!pace->processors)
		return;

	pace->requests++;
	if (pace->requests == PACE_PERIOD)
		pace->sleeps = count_sleeps();
}

void pace_end(struct pace *pace, Craton__Reply *reply)
{
	if (pace->requests < PACE_PERIOD)
		return;
	pace->requests = 0;

	/* a thread that has waited for requests has slept, unless the kernel does not count */
	if (!reply || pace->sleeps <= 0)
		return;

	reply->processors = pace->processors;
	reply->has_slept = count_sleeps() != pace->sleeps;
}
