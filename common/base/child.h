/* Runs a program or a function in a child process. No other code of the product forks.
 *
 *   - Text that the parent has printed appears once, and before the child's.
 *   - No signal is blocked in the child. A program gets the default actions of SIGPIPE and SIGXFSZ,
 *     even if this process ignores them. Other ignored signals stay so, which nohup(1) relies on.
 *   - A program gets only the descriptors that it is given. A function keeps all of them.
 *   - The child's end is reported even if a signal interrupts the wait, or if this process was
 *     started with SIGCHLD ignored.
 *   - A child that cannot be started says why on its stderr, and exits with CHILD_NOT_STARTED.
 *
 * A process with threads may start only programs, and without `variables` or `log`. */
#pragma once
#include <stdbool.h>
#include <sys/types.h>

/* The exit status of a child that could not be started, as in a shell. */
#define CHILD_NOT_STARTED 127

/* The maximum of child.fd_count. */
#define CHILD_FDS_MAX 68

/* Initialises child.fds and child.fd_count, as in CHILD_FDS(input, output). */
#define CHILD_FDS(...) \
	.fds = (const int[]){ __VA_ARGS__ }, \
	.fd_count = (int)(sizeof(const int[]){ __VA_ARGS__ } / sizeof(int))

/* The description of a child. Either `argv` or `run` is set, and all else is optional. */
struct child {
	/* The program's arguments, which end with NULL. */
	const char *const *argv;

	/* The program's file, if that is not argv[0]. A name without a slash is found in $PATH. */
	const char *program;

	/* The function, which returns the exit status. Its output is then flushed, but the handlers
	 * of atexit(3) are not called. */
	int (*run)(void *context);
	void *context;

	/* Changes to our environment, which end with NULL: "NAME=value" sets, and "NAME" removes.
	 */
	const char *const *variables;

	/* The whole environment of a program, in place of ours. */
	char *const *environment;

	/* fds[N] becomes the child's descriptor N, and stays open in the parent. A standard stream
	 * that is not listed, or is -1, is the parent's. */
	const int *fds;
	int fd_count;

	/* With a log, such a stream is not the parent's: stdin is empty, and stdout and stderr are
	 * appended to this file. A new log has mode 0600. */
	const char *log;

	/* True if the program also gets the descriptors that this process has inherited. It needs
	 * them for a user's argument such as /dev/fd/3. */
	bool inherits_fds;

	/* True if the child gets a session of its own, without our terminal. */
	bool is_session;

	/* The signal that the child gets when the thread that started it ends, or 0. */
	int orphan_signal;
};

/* The way in which a child has ended. */
struct child_end {
	/* The exit status. It is -1 after a signal, or if other code has waited for the child. */
	int status;

	/* The signal that killed the child, or 0. */
	int signal;

	/* The words for a message: "exited with 3" or "was killed by signal 9". */
	char text[40];
};

/* Starts the child. Returns its process id, or -1 with errno if no process can be made. */
pid_t child_start(const struct child *child);

/* Waits for the child's end, and releases its process id. For a `pid` of -1 the status is
 * CHILD_NOT_STARTED. */
struct child_end child_wait(pid_t pid);

/* Starts the child, waits for it, and returns child_end.status. */
int child_run(const struct child *child);

/* Returns true if child_wait would return at once, and then fills `end` unless that is NULL. The
 * process id stays the child's until child_wait is called. */
bool child_has_ended(pid_t pid, struct child_end *end);

/* Replaces this process with the program, which starts as a child would. Returns, with errno, only
 * if that fails. The caller must then report the failure and exit. */
void child_exec(const struct child *child);

/* Sets child.orphan_signal in the child itself, which is needed again after a change of its user.
 * Returns false if `parent` has ended already. */
bool child_tie(pid_t parent, int orphan_signal);
