#include "common/base/signal_delay.h"
#include "common/base/array.h"
#include "common/base/child.h"
#include "tests/check.h"
#include <signal.h>
#include <sys/mman.h>
#include <sys/resource.h>
#include <unistd.h>

/* The test and its child share this memory. */
struct trial {
	void (*run)(struct trial *trial);
	int signal;

	/* The number of the last step that the child has reached. */
	int step;
};

static int run_child(void *context)
{
	struct trial *trial = context;
	setrlimit(RLIMIT_CORE, &(struct rlimit){ 0, 0 });
	signal(trial->signal, SIG_DFL);
	trial->run(trial);
	return 0;
}

/* Checks that the child reaches `step`, and ends by `ending_signal`, or by itself if that is 0. */
static void check_child(struct trial given, int step, int ending_signal)
{
	struct trial *trial = mmap(NULL, sizeof *trial, PROT_READ | PROT_WRITE,
	                           MAP_SHARED | MAP_ANONYMOUS, -1, 0);
	CU_ASSERT_FATAL(trial != MAP_FAILED);
	*trial = given;

	const struct child child = { .run = run_child, .context = trial };
	struct child_end end = child_wait(child_start(&child));
	CHECK_EQUAL(end.signal, ending_signal);
	CHECK_EQUAL(trial->step, step);
	munmap(trial, sizeof *trial);
}

static void raise_in_two_delays(struct trial *trial)
{
	signal_delay_begin();
	signal_delay_begin();
	raise(trial->signal);
	raise(trial->signal);
	signal_delay_end();
	trial->step = 1;
	signal_delay_end();
	trial->step = 2;
}

static void repeated_signal_waits_for_the_last_delay(void)
{
	static const int signals[] = { SIGINT, SIGQUIT, SIGTERM, SIGHUP };
	for (size_t i = 0; i < COUNT(signals); i++)
		check_child((struct trial){ raise_in_two_delays, signals[i], 0 }, 1, signals[i]);
}

static void raise_and_hang(struct trial *trial)
{
	signal_delay_begin();
	raise(trial->signal);
	trial->step = 1;
	for (;;)
		pause();
}

static void signal_ends_a_call_that_hangs(void)
{
	check_child((struct trial){ raise_and_hang, SIGTERM, 0 }, 1, SIGTERM);
}

static void raise_after_delay(struct trial *trial)
{
	signal_delay_begin();
	signal_delay_end();
	trial->step = 1;
	raise(trial->signal);
	trial->step = 2;
}

static void signal_after_the_delay_acts_at_once(void)
{
	check_child((struct trial){ raise_after_delay, SIGINT, 0 }, 1, SIGINT);
}

static void raise_while_ignored(struct trial *trial)
{
	signal(trial->signal, SIG_IGN);
	raise_in_two_delays(trial);
	raise(trial->signal);
}

static void ignored_signal_stays_ignored(void)
{
	check_child((struct trial){ raise_while_ignored, SIGHUP, 0 }, 2, 0);
}

TESTS("signal_delay", SAY(repeated_signal_waits_for_the_last_delay),
      SAY(signal_ends_a_call_that_hangs), SAY(signal_after_the_delay_acts_at_once),
      SAY(ignored_signal_stays_ignored))
