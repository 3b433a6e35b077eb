/* A worker is a child process that runs a vendor's PKCS#11 module, so that a crash or a hanging
 * call ends only that process. Its parent is called the supervisor. The worker announces each step
 * of its work with a message. The supervisor gives each step a deadline, and may start another
 * worker that continues after a step that failed.
 *
 * A process without threads simply forks its worker. A node has threads, so its worker executes a
 * new instance of the same program. */
#pragma once
#include "backend/token/token.h"
#include "common/base/buf.h"

/* The maximum size in bytes of a message between a worker process and its parent. Such a message
 * fits into one packet on a Unix socket with the default buffer. */
#define WORKER_MESSAGE_SIZE_MAX (192u << 10)

/* The number that the first of worker_job.fds has in the worker, and their maximum count. */
#define WORKER_FIRST_FD 4
#define WORKER_FDS_MAX 64

/* The way in which a worker process has ended. */
enum worker_outcome {
	/* The worker exited with status 0. Its work may still be unfinished, because a module can
	 * call exit in the middle of a step. */
	WORKER_DONE,

	/* The worker exited with a nonzero status, or crashed with a signal such as SIGSEGV or
	 * SIGABRT. */
	WORKER_FAILED,

	/* The worker was killed from outside, which says nothing about the module. */
	WORKER_KILLED,

	/* The parent process killed the worker because one step of its work had exceeded the time
	 * limit. */
	WORKER_HUNG,

	/* The parent process stopped the worker because the callback worker_job.is_wanted returned
	 * false. */
	WORKER_CANCELLED,
};

struct child_end;

/* Classifies the end of a child that has run a module, by its signal or exit status. Returns
 * WORKER_DONE, WORKER_FAILED or WORKER_KILLED. */
enum worker_outcome worker_classify_exit(const struct child_end *ended);

/* The description of how a worker process has ended. */
struct worker_end {
	enum worker_outcome outcome;

	/* `signal` is the signal that ended the worker. If it is 0, the worker exited, and `status`
	 * is its exit status. */
	int signal, status;

	/* The signal or exit status for messages, such as "signal 11" or "status 3". */
	char text[24];
};

/* The description of a worker (a child process that runs a vendor's PKCS#11 module) for worker_run.
 * Exactly one of `run` and `arguments` is set. The other callbacks may be NULL, and run in the
 * parent's thread that calls worker_run. */
struct worker_job {
	/* The function that a forked worker runs, with its stdout redirected to stderr. If the
	 * parent process ends first, the worker has 10 s to finish its current work. */
	void (*run)(void *context);

	/* The argv with which the worker executes this same program, with its stdout redirected to
	 * stderr. Such a worker is killed when the parent's thread that started it ends, unless it
	 * calls worker_outlive_supervisor. */
	char *const *arguments;

	/* The whole environment of a worker with `arguments`, or NULL for that of this process. */
	char *const *environment;

	/* The descriptors that a worker with `arguments` gets, from WORKER_FIRST_FD on. */
	const int *fds;
	int fd_count;

	/* The callback that writes the request which the worker receives from worker_attach. */
	void (*write_request)(void *context, struct buf *out);

	/* The time limits for one step of the worker, indexed by the kind of work (short or long).
	 * A step lasts from one message of the worker to the next. The worker's startup counts as
	 * TOKEN_WORK_LONG. A value of 0 means no limit. */
	int64_t limits_ms[TOKEN_WORK_COUNT];

	/* The callback that gets each message from the worker. `message` is valid only during the
	 * call. */
	void (*receive)(void *context, struct cursor message);

	/* The callback that returns false to cancel the worker. It is called several times a
	 * second. */
	bool (*is_wanted)(void *context);

	/* The callback that is called after each worker has ended. It returns true to start another
	 * worker. */
	bool (*resume)(void *context, const struct worker_end *end);

	/* The first argument of all callbacks. */
	void *context;
};

/* Starts a worker (a child process that runs a vendor's PKCS#11 module) and waits for its end.
 * Repeats that for as long as `job->resume` returns true. `*end` describes how the last worker
 * ended. Returns ERR_IO if a process could not be started, and otherwise ERR_OK, even after a
 * crash. */
enum err worker_run(const struct worker_job *job, struct worker_end *end,
                    struct complaint *complaint);

/* Connects a worker that was started with worker_job.arguments to its parent process, and appends
 * the parent's request to `request`. The worker calls this function. Returns ERR_CLOSED if the
 * parent has ended, or ERR_IO. */
enum err worker_attach(struct buf *request);

/* Tells the parent process that this worker process begins the next step of its work. The parent
 * kills the worker if the step exceeds the time limit that `work` selects. `message` goes to the
 * job's `receive` callback, and may be empty. The worker exits if the parent has stopped listening.
 * The call does nothing in a process that is not a worker. */
void worker_send(enum token_work work, const void *message, size_t size);

/* Tells the parent process that this worker process begins the next step of its work, as
 * worker_send does. Returns false, instead of exiting, if the parent has stopped listening. The
 * worker must then close its token and exit. Closing matters because a network HSM keeps the
 * sessions and objects of a vanished process for a while. */
bool worker_try_send(enum token_work work, const void *message, size_t size);

/* Gives this worker process 10 s to finish when the parent's thread that started it ends. Without
 * this call, the worker is killed at once. A worker that was started with worker_job.arguments may
 * call this. A forked worker has that time anyway. */
void worker_outlive_supervisor(void);

/* Appends `text`, which may be NULL, to a request for a worker. */
void worker_write_text(const char *text, struct buf *out);

/* Reads a text that worker_write_text has written. The result points into the request, or is NULL
 * if NULL was written. */
const char *worker_read_text(struct cursor *cursor);

/* Appends the settings of a token, including its PIN, to a request for a worker. */
void worker_write_token(const struct token_config *token, struct buf *out);

/* Reads the settings that worker_write_token has written into `*out`, whose strings point into the
 * request. The call always sets `out->has_worked` to true, so that a failure to load the module
 * counts as transient. Returns `out->pin`, which may be NULL, and which the caller frees with
 * secret_destroy. */
struct secret *worker_read_token(struct cursor *cursor, struct token_config *out);
