#include "tests/support/kill_at.h"
#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/ptrace.h>
#include <sys/syscall.h>
#include <sys/wait.h>
#include <unistd.h>

#define OPTIONS \
	(PTRACE_O_EXITKILL | PTRACE_O_TRACESYSGOOD | PTRACE_O_TRACECLONE | PTRACE_O_TRACEFORK | \
	 PTRACE_O_TRACEVFORK | PTRACE_O_TRACEEXEC)
#define SYSCALL_STOP (SIGTRAP | 0x80)

static bool changes_files(uint64_t call, const uint64_t arguments[6])
{
	switch (call) {
#ifdef SYS_rename
	case SYS_rename:
	case SYS_unlink:
	case SYS_rmdir:
	case SYS_mkdir:
#endif
	case SYS_renameat2:
	case SYS_unlinkat:
	case SYS_mkdirat:
	case SYS_ftruncate:
	case SYS_pwrite64:
	case SYS_fsync:
	case SYS_fdatasync:
		return true;
	case SYS_openat:
		return arguments[2] & O_CREAT;
	default:
#ifdef SYS_renameat
		return call == SYS_renameat;
#else
		return false;
#endif
	}
}

/* At the entry of such a call? */
static bool is_at_change(pid_t thread)
{
	struct __ptrace_syscall_info info = { 0 };
	return ptrace(PTRACE_GET_SYSCALL_INFO, thread, sizeof info, &info) > 0 &&
	       info.op == PTRACE_SYSCALL_INFO_ENTRY &&
	       changes_files(info.entry.nr, (const uint64_t *)info.entry.args);
}

/* The signal that the thread gets as it goes on. */
static int signal_of(int status)
{
	int stopped_by = WSTOPSIG(status);
	return stopped_by == SYSCALL_STOP || stopped_by == SIGTRAP || stopped_by == SIGSTOP
	               ? 0
	               : stopped_by;
}

static int follow(pid_t child, unsigned call)
{
	unsigned calls = 0;
	int status = 0;
	for (pid_t thread; (thread = waitpid(-1, &status, __WALL)) > 0 || errno == EINTR;) {
		if (thread < 0 || !WIFSTOPPED(status)) {
			if (thread == child)
				return status;
			continue;
		}
		if (WSTOPSIG(status) == SYSCALL_STOP && is_at_change(thread) && ++calls == call) {
			/* The thread may be in a process that the child has started, which would
			 * otherwise still make the change. */
			kill(child, SIGKILL);
			kill(thread, SIGKILL);
		}
		ptrace(PTRACE_SYSCALL, thread, 0, signal_of(status));
	}
	return status;
}

bool kill_at(unsigned call, void (*work)(void *context), void *context, int *status)
{
	fflush(NULL);
	pid_t child = fork();
	if (child == 0) {
		if (ptrace(PTRACE_TRACEME, 0, 0, 0) != 0)
			_exit(127);
		raise(SIGSTOP);
		work(context);
		_exit(0);
	}
	if (child < 0 || waitpid(child, status, 0) != child || !WIFSTOPPED(*status) ||
	    ptrace(PTRACE_SETOPTIONS, child, 0, OPTIONS) != 0)
		return false;
	ptrace(PTRACE_SYSCALL, child, 0, 0);
	*status = follow(child, call);
	return true;
}
