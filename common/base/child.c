#include "common/base/child.h"
#include "common/base/array.h"
#include "common/base/write/place.h"
#include <errno.h>
#include <fcntl.h>
#include <linux/close_range.h>
#include <signal.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/resource.h>
#include <sys/wait.h>
#include <unistd.h>

#define STREAM_COUNT 3

/* ---- in the child
 * Another thread of the parent may have held a lock. So only `variables`, `log` and `run` may
 * allocate memory or use stdio. */

bool child_tie(pid_t parent, int orphan_signal)
{
	prctl(PR_SET_PDEATHSIG, orphan_signal);
	return getppid() == parent;
}

static bool is_given(const struct child *child, int fd)
{
	return fd < child->fd_count && child->fds[fd] >= 0;
}

static bool move_fd(int from, int to)
{
	if (from == to)
		return fcntl(to, F_SETFD, 0) == 0;
	return from >= 0 && dup2(from, to) == to && close(from) == 0;
}

/* All are first copied out of the way, because one may have the number that another is to get. Our
 * own streams may be closed, and are then left out. */
static bool place_fds(const struct child *child)
{
	int copies[CHILD_FDS_MAX];
	int count = child->fd_count;
	for (int fd = 0; fd < count; fd++) {
		copies[fd] = fcntl(child->fds[fd], F_DUPFD, count + STREAM_COUNT);
		if (copies[fd] < 0 && (errno != EBADF || child->fds[fd] >= STREAM_COUNT))
			return false;
	}

	for (int fd = 0; fd < count; fd++)
		if (copies[fd] >= 0 && !move_fd(copies[fd], fd))
			return false;
	return true;
}

static bool open_log(const struct child *child)
{
	if (!is_given(child, STDIN_FILENO) && !move_fd(open("/dev/null", O_RDONLY), STDIN_FILENO))
		return false;

	for (int fd = STDOUT_FILENO; fd <= STDERR_FILENO; fd++)
		if (!is_given(child, fd) &&
		    !move_fd(file_open(child->log, O_WRONLY | O_CREAT | O_APPEND, 0600), fd))
			return false;
	return true;
}

static bool prepare_process(const struct child *child)
{
	if (!place_fds(child) || (child->log && !open_log(child)))
		return false;

	/* putenv is declared for a writable string, but does not change it. */
	for (const char *const *variable = child->variables; variable && *variable; variable++)
		if (putenv((char *)(uintptr_t)*variable) != 0)
			return false;

	if (child->is_session)
		setsid();

	sigset_t none;
	sigemptyset(&none);
	return sigprocmask(SIG_SETMASK, &none, NULL) == 0;
}

/* Linux before 5.11, and the filters of some containers, refuse this use of close_range. */
static void close_at_exec(int first)
{
	struct rlimit limit;
	if (close_range((unsigned)first, ~0u, CLOSE_RANGE_CLOEXEC) == 0 ||
	    getrlimit(RLIMIT_NOFILE, &limit) != 0)
		return;

	for (int fd = first; (rlim_t)fd < limit.rlim_cur && fd <= UINT16_MAX; fd++)
		fcntl(fd, F_SETFD, FD_CLOEXEC);
}

static void execute_program(const struct child *child)
{
	const char *program = child->program ? child->program : child->argv[0];
	char *const *environment = child->environment ? child->environment : environ;
	char *const *argv = (char *const *)(uintptr_t)child->argv;

	if (!child->inherits_fds)
		close_at_exec(child->fd_count > STREAM_COUNT ? child->fd_count : STREAM_COUNT);
	signal(SIGPIPE, SIG_DFL);
	signal(SIGXFSZ, SIG_DFL);

	if (strchr(program, '/'))
		execve(program, argv, environment);
	else
		execvpe(program, argv, environment);
}

static int report_failed_start(const struct child *child)
{
	const char *words[] = {
		program_invocation_short_name,
		": ",
		child->argv ? child->argv[0] : "a process",
		" cannot be started: ",
		strerrordesc_np(errno),
		"\n",
	};
	for (size_t i = 0; i < COUNT(words); i++)
		if (words[i] && write(STDERR_FILENO, words[i], strlen(words[i])) < 0)
			break;
	return CHILD_NOT_STARTED;
}

static int become_child(const struct child *child, pid_t parent)
{
	if (child->orphan_signal && !child_tie(parent, child->orphan_signal))
		return CHILD_NOT_STARTED;
	if (!prepare_process(child))
		return report_failed_start(child);

	if (!child->run) {
		execute_program(child);
		return report_failed_start(child);
	}

	int status = child->run(child->context);
	fflush(NULL);
	return status;
}

void child_exec(const struct child *child)
{
	fflush(NULL);
	if (prepare_process(child))
		execute_program(child);
}

/* ---- in the parent */

pid_t child_start(const struct child *child)
{
	/* The kernel discards a child's exit status while SIGCHLD is ignored. */
	struct sigaction action;
	if (sigaction(SIGCHLD, NULL, &action) == 0 && action.sa_handler == SIG_IGN)
		signal(SIGCHLD, SIG_DFL);

	/* A program drops our buffers, so its start need not wait for other threads' streams. */
	fflush(child->run ? NULL : stdout);

	pid_t parent = getpid();
	pid_t pid = fork();
	if (pid == 0)
		_exit(become_child(child, parent));
	return pid;
}

/* `options` are those of waitid. Returns false if the child still runs. */
static bool read_end(pid_t pid, int options, struct child_end *end)
{
	*end = (struct child_end){ .status = CHILD_NOT_STARTED, .text = "could not be started" };
	if (pid <= 0)
		return true;

	siginfo_t info = { .si_pid = 0 };
	*end = (struct child_end){ .status = -1, .text = "has ended" };
	if (TEMP_FAILURE_RETRY(waitid(P_PID, (id_t)pid, &info, WEXITED | options)) != 0)
		return true;
	if (info.si_pid == 0)
		return false;

	if (info.si_code == CLD_EXITED) {
		end->status = info.si_status;
		snprintf(end->text, sizeof end->text, "exited with %d", end->status);
	} else {
		end->signal = info.si_status;
		snprintf(end->text, sizeof end->text, "was killed by signal %d", end->signal);
	}
	return true;
}

struct child_end child_wait(pid_t pid)
{
	struct child_end end;
	read_end(pid, 0, &end);
	return end;
}

int child_run(const struct child *child)
{
	return child_wait(child_start(child)).status;
}

bool child_has_ended(pid_t pid, struct child_end *end)
{
	struct child_end unused;
	return read_end(pid, WNOHANG | WNOWAIT, end ? end : &unused);
}
