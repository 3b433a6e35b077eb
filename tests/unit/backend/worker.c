/* The supervisor, with workers that are functions of this test, or this program with an
 * argument. */
#include "backend/worker/worker.h"
#include "tests/check.h"
#include "tests/support/stepped_clock.h"
#include <fcntl.h>
#include <pthread.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <sys/wait.h>
#include <unistd.h>

#define STEP_COUNT 4

/* Sends its request back, followed by its process id, and then waits for ever. */
__attribute__((constructor)) static void become_worker(int argc, char **argv)
{
	struct buf request;
	if (argc != 2 || strcmp(argv[1], "echo") != 0)
		return;
	buf_init(&request, 64);
	if (worker_attach(&request) != ERR_OK)
		_exit(1);
	buf_add_u32(&request, (uint32_t)getpid());
	worker_send(TOKEN_WORK_LONG, request.data, request.size);
	for (;;)
		pause();
}

struct steps {
	void (*fail)(void); /* in the second step */
	uint8_t next;
	unsigned failures;
	struct worker_end failure;
};

static void take_steps(void *context)
{
	const struct steps *steps = context;
	for (uint8_t step = steps->next; step < STEP_COUNT; step++) {
		worker_send(step == 1 ? TOKEN_WORK_SHORT : TOKEN_WORK_LONG, &step, 1);
		if (step == 1)
			steps->fail();
	}
}

static void hang(void)
{
	for (;;)
		pause();
}

static void crash(void)
{
	signal(SIGSEGV, SIG_DFL); /* sanitizers make a report of it */
	raise(SIGSEGV);
}

static void get_killed(void)
{
	raise(SIGKILL);
}

static int lifeline[2];

/* As a module's helper process, which inherits the link and lives until the test closes the
 * lifeline. */
static void fork_and_exit(void)
{
	char byte;
	close(lifeline[1]);
	_exit(fork() == 0 ? (int)read(lifeline[0], &byte, 1) : 3);
}

static void receive_step(void *context, struct cursor message)
{
	struct steps *steps = context;
	steps->next = (uint8_t)(cursor_u8(&message) + 1);
	stepped_clock_expire_waits(steps->next == 2 &&
	                           (steps->fail == hang || steps->fail == fork_and_exit));
}

static bool resume_steps(void *context, const struct worker_end *end)
{
	struct steps *steps = context;
	stepped_clock_expire_waits(false);
	if (steps->next == STEP_COUNT)
		return false;
	steps->failures++;
	steps->failure = *end;
	return true;
}

static void check_resumption(void (*fail)(void), enum worker_outcome outcome, const char *text)
{
	struct steps steps = { .fail = fail };
	const struct worker_job job = {
		.run = take_steps,
		.limits_ms[TOKEN_WORK_SHORT] = fail == hang ? 3000 : 0,
		.receive = receive_step,
		.resume = resume_steps,
		.context = &steps,
	};
	struct worker_end end;
	struct complaint why;
	CU_ASSERT_EQUAL_FATAL(worker_run(&job, &end, &why), ERR_OK);
	CU_ASSERT_EQUAL(end.outcome, WORKER_DONE);
	CU_ASSERT_EQUAL(steps.failures, 1);
	CU_ASSERT_EQUAL(steps.failure.outcome, outcome);
	CU_ASSERT_STRING_EQUAL(steps.failure.text, text);
}

static void next_worker_continues_after_a_crash(void)
{
	check_resumption(crash, WORKER_FAILED, "signal 11");
}

static void worker_is_killed_at_the_deadline_of_its_step(void)
{
	check_resumption(hang, WORKER_HUNG, "signal 9");
}

static void kill_from_outside_is_no_crash(void)
{
	check_resumption(get_killed, WORKER_KILLED, "signal 9");
}

static void end_is_noticed_while_a_fork_of_the_worker_lives(void)
{
	CU_ASSERT_EQUAL_FATAL(pipe2(lifeline, O_CLOEXEC), 0);
	check_resumption(fork_and_exit, WORKER_FAILED, "status 3");
	close(lifeline[0]);
	close(lifeline[1]);
}

static void write_number(void *context, struct buf *out)
{
	(void)context;
	buf_add_u32(out, 77);
}

static void receive_pid(void *context, struct cursor message)
{
	CU_ASSERT_EQUAL(cursor_u32(&message), 77);
	*(pid_t *)context = (pid_t)cursor_u32(&message);
}

static bool exit_when_started(void *context)
{
	if (*(pid_t *)context)
		pthread_exit(NULL);
	return true;
}

static void *start_program(void *context)
{
	char *arguments[] = { "worker", "echo", NULL };
	const struct worker_job job = { .arguments = arguments,
		                        .write_request = write_number,
		                        .receive = receive_pid,
		                        .is_wanted = exit_when_started,
		                        .context = context };
	struct worker_end end;
	struct complaint why;
	(void)worker_run(&job, &end, &why);
	return NULL;
}

static void program_ends_with_the_thread_that_started_it(void)
{
	pthread_t thread;
	pid_t pid = 0;
	int status = 0;
	CU_ASSERT_EQUAL_FATAL(pthread_create(&thread, NULL, start_program, &pid), 0);
	AWAIT_THREAD(thread, NULL);
	CU_ASSERT_FATAL(pid > 0);
	AWAIT("the worker to end", waitpid(pid, &status, WNOHANG) == pid);
	CU_ASSERT_TRUE(WIFSIGNALED(status));
	CU_ASSERT_EQUAL(WTERMSIG(status), SIGKILL);
}

TESTS("backend: worker", SAY(next_worker_continues_after_a_crash),
      SAY(worker_is_killed_at_the_deadline_of_its_step), SAY(kill_from_outside_is_no_crash),
      SAY(end_is_noticed_while_a_fork_of_the_worker_lives),
      SAY(program_ends_with_the_thread_that_started_it))
