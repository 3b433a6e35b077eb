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

/* Returns how often the thread has slept, or -1 if the kernel does not tell. That is its count of
 * voluntary context switches, which leaves out preemptions. */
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

	/* Drop the sample if the count of sleeps is unknown or 0. The thread has certainly slept
	 * while it waited for earlier requests, so 0 means that the kernel does not count
	 * sleeps. */
	if (!reply || pace->sleeps <= 0)
		return;

	reply->processors = pace->processors;
	reply->has_slept = count_sleeps() != pace->sleeps;
}
