#include "common/base/child.h"
#include "common/base/path.h"
#include "tests/check.h"
#include <fcntl.h>
#include <signal.h>
#include <sys/mman.h>
#include <sys/time.h>
#include <sys/wait.h>
#include <unistd.h>

#define SHELL(script) \
	.argv = (const char *[]) \
	{ \
		"sh", "-c", script, NULL \
	}

static int create_file(void)
{
	return memfd_create("output", MFD_CLOEXEC);
}

/* Closes `fd`. */
static struct path take_text(int fd)
{
	struct path text = { "" };
	CU_ASSERT(pread(fd, text.text, sizeof text.text - 1, 0) >= 0);
	close(fd);
	return text;
}

static void end_has_the_status_or_the_signal(void)
{
	struct child_end end = child_wait(child_start(&(struct child){ SHELL("exit 3") }));
	CHECK_EQUAL(end.status, 3);
	CU_ASSERT_STRING_EQUAL(end.text, "exited with 3");

	end = child_wait(child_start(&(struct child){ SHELL("kill -9 $$") }));
	CHECK_EQUAL(end.status, -1);
	CHECK_EQUAL(end.signal, SIGKILL);
}

static void missing_program_is_reported(void)
{
	int errors = create_file();
	const struct child child = { .argv = (const char *[]){ "/dev/null/program", NULL },
		                     CHILD_FDS(-1, -1, errors) };
	CHECK_EQUAL(child_run(&child), CHILD_NOT_STARTED);
	CU_ASSERT_PTR_NOT_NULL(
		strstr(take_text(errors).text, "program cannot be started: Not a directory\n"));
	CHECK_EQUAL(child_wait(-1).status, CHILD_NOT_STARTED);
}

static void status_is_known_although_sigchld_was_ignored(void)
{
	signal(SIGCHLD, SIG_IGN);
	CHECK_EQUAL(child_run(&(struct child){ SHELL("exit 3") }), 3);
}

static void lost_status_is_no_success(void)
{
	pid_t pid = child_start(&(struct child){ SHELL("exit 3") });
	CHECK_EQUAL(waitpid(pid, NULL, 0), pid);
	CHECK_EQUAL(child_wait(pid).status, -1);
}

static int signal_ignoring_program(int number)
{
	struct path script = path_format("ulimit -c 0; kill -%d $$", number);
	sighandler_t before = signal(number, SIG_IGN);
	pid_t pid = child_start(&(struct child){ SHELL(script.text) });
	signal(number, before);
	return child_wait(pid).signal;
}

static void program_ignores_only_the_signals_of_its_user(void)
{
	CHECK_EQUAL(signal_ignoring_program(SIGPIPE), SIGPIPE);
	CHECK_EQUAL(signal_ignoring_program(SIGXFSZ), SIGXFSZ);
	CHECK_EQUAL(signal_ignoring_program(SIGHUP), 0);
}

static void child_has_no_blocked_signals(void)
{
	const char *argv[] = { "grep", "-q", "^SigBlk:.0*$", "/proc/self/status", NULL };
	sigset_t all, before;
	sigfillset(&all);
	sigprocmask(SIG_SETMASK, &all, &before);
	CHECK_EQUAL(child_run(&(struct child){ .argv = argv }), 0);
	sigprocmask(SIG_SETMASK, &before, NULL);
}

static int input[2];

static void send_line(int number)
{
	(void)number;
	if (write(input[1], "\n", 1) != 1)
		abort();
}

static void wait_continues_after_a_signal(void)
{
	CHECK_EQUAL(pipe2(input, O_CLOEXEC), 0);
	pid_t pid = child_start(
		&(struct child){ SHELL("read a; read b; read c; exit 3"), CHILD_FDS(input[0]) });
	CU_ASSERT_FALSE(child_has_ended(pid, NULL));

	sigaction(SIGALRM, &(struct sigaction){ .sa_handler = send_line }, NULL);
	setitimer(ITIMER_REAL, &(struct itimerval){ { 0, 10000 }, { 0, 10000 } }, NULL);
	CHECK_EQUAL(child_wait(pid).status, 3);
	alarm(0);
}

static void ended_child_can_still_be_waited_for(void)
{
	struct child_end end = { .status = 0 };
	pid_t pid = child_start(&(struct child){ SHELL("exit 3") });
	AWAIT("the child to end", child_has_ended(pid, &end));
	CHECK_EQUAL(end.status, 3);
	CHECK_EQUAL(child_wait(pid).status, 3);
}

static void program_inherits_descriptors_only_on_request(void)
{
	int fd = open("/dev/null", O_RDONLY);
	struct path script = path_format("test -e /proc/self/fd/%d", fd);
	CHECK_EQUAL(child_run(&(struct child){ SHELL(script.text) }), 1);
	CHECK_EQUAL(child_run(&(struct child){ SHELL(script.text), .inherits_fds = true }), 0);
	close(fd);
}

static int exchange_streams(void *context)
{
	(void)context;
	close(STDIN_FILENO);
	printf("first ");
	return child_run(&(struct child){ SHELL("echo out; echo error >&2"), CHILD_FDS(0, 2, 1) });
}

static void streams_may_be_exchanged_or_closed(void)
{
	int out = create_file();
	int errors = create_file();
	const struct child child = { .run = exchange_streams, CHILD_FDS(-1, out, errors) };
	CHECK_EQUAL(child_run(&child), 0);
	CU_ASSERT_STRING_EQUAL(take_text(out).text, "first error\n");
	CU_ASSERT_STRING_EQUAL(take_text(errors).text, "out\n");
}

static int print_word(void *stream)
{
	fputs("child", stream);
	return 3;
}

static void buffered_text_is_written_once(void)
{
	int fd = create_file();
	FILE *stream = fopen(path_format("/proc/self/fd/%d", fd).text, "we");
	CU_ASSERT_PTR_NOT_NULL_FATAL(stream);
	fputs("parent ", stream);
	CHECK_EQUAL(child_run(&(struct child){ .run = print_word, .context = stream }), 3);
	fclose(stream);
	CU_ASSERT_STRING_EQUAL(take_text(fd).text, "parent child");
}

static void log_shows_the_changed_environment(void)
{
	int fd = create_file();
	struct path log = path_format("/proc/self/fd/%d", fd);
	setenv("CHILD_REMOVED", "ours", true);
	const struct child child = {
		SHELL("cat; echo $CHILD_ADDED; echo ${CHILD_REMOVED-none} >&2"),
		.variables = (const char *[]){ "CHILD_ADDED=new", "CHILD_REMOVED", NULL },
		.log = log.text,
	};
	CHECK_EQUAL(child_run(&child), 0);
	CU_ASSERT_STRING_EQUAL(take_text(fd).text, "new\nnone\n");
	CU_ASSERT_STRING_EQUAL(getenv("CHILD_REMOVED"), "ours");
}

/* The program kills its parent, and then reads an input that does not end. */
static int start_orphan(void *context)
{
	(void)context;
	return child_run(
		&(struct child){ SHELL("kill -9 $PPID; read a"), .orphan_signal = SIGKILL });
}

static void orphan_gets_its_signal(void)
{
	int in[2], out[2];
	char byte;
	CHECK_EQUAL(pipe2(in, O_CLOEXEC), 0);
	CHECK_EQUAL(pipe2(out, O_CLOEXEC | O_NONBLOCK), 0);
	CHECK_EQUAL(child_run(&(struct child){ .run = start_orphan, CHILD_FDS(in[0], out[1]) }),
	            -1);

	close(out[1]);
	AWAIT("the orphan to end", read(out[0], &byte, 1) == 0);
	close(out[0]);
	close(in[0]);
	close(in[1]);
}

TESTS("child", SAY(end_has_the_status_or_the_signal), SAY(missing_program_is_reported),
      SAY(status_is_known_although_sigchld_was_ignored), SAY(lost_status_is_no_success),
      SAY(program_ignores_only_the_signals_of_its_user), SAY(child_has_no_blocked_signals),
      SAY(wait_continues_after_a_signal), SAY(ended_child_can_still_be_waited_for),
      SAY(program_inherits_descriptors_only_on_request), SAY(streams_may_be_exchanged_or_closed),
      SAY(buffered_text_is_written_once), SAY(log_shows_the_changed_environment),
      SAY(orphan_gets_its_signal))
