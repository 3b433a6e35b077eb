/* A worker: a child process that runs a vendor's module, so that a crash or a call that hangs ends
 * only that process. The worker announces each step with a message. Its supervisor gives each step
 * a deadline, and may start another worker that continues after the step that failed.
 *
 * A process without threads forks its worker. A node has threads, so its worker is a new instance
 * of the same program. */
#pragma once
#include "backend/token/token.h"
#include "common/base/buf.h"

/* one packet on a Unix socket with the default buffer */
#define WORKER_MESSAGE_SIZE_MAX (192u << 10)

enum worker_outcome {
	WORKER_DONE,      /* exit status 0, which a module can also cause in the middle of a step */
	WORKER_FAILED,    /* another exit status, or a signal that a process brings on itself */
	WORKER_KILLED,    /* from outside, which says nothing about the module */
	WORKER_HUNG,      /* killed at the deadline of a step */
	WORKER_CANCELLED, /* by is_wanted */
};

struct worker_end {
	enum worker_outcome outcome;
	int signal, status; /* signal 0: it exited with this status */
	char text[24];      /* "signal 11", "status 3" */
};

/* Either `run` or `arguments` is set. The other functions may be NULL, and run in the supervisor's
 * thread. */
struct worker_job {
	/* Runs in a fork, whose stdout goes to stderr. If the supervisor is interrupted, it has 10
	 * s to finish its step. */
	void (*run)(void *context);
	/* Of this program, which is killed when the supervisor's thread ends. Its stdout goes to
	 * stderr, too. */
	char *const *arguments;
	void (*write_request)(void *context, struct buf *out); /* for worker_attach */

	/* of one step; the start counts as long work; 0: no limit */
	int64_t limits_ms[TOKEN_WORK_COUNT];
	void (*receive)(void *context, struct cursor message);
	bool (*is_wanted)(void *context); /* called several times a second */
	/* after each worker; true starts another */
	bool (*resume)(void *context, const struct worker_end *end);
	void *context;
};

/* Runs workers until `resume` declines. *end is that of the last one. ERR_IO: no process could be
 * started. */
enum err worker_run(const struct worker_job *job, struct worker_end *end,
                    struct complaint *complaint);

/* In a worker that was started with `arguments`: connects to the supervisor, and adds its request
 * to `request`. ERR_CLOSED, ERR_IO. */
enum err worker_attach(struct buf *request);
/* In a worker: begins a step, with a message for `receive` that may be empty. Ends the process if
 * the supervisor no longer listens. Does nothing in any other process. */
void worker_send(enum token_work work, const void *message, size_t size);
/* The same for a worker that has the token open. After false it closes the token and ends: a
 * network HSM keeps the sessions of a process that just exits, and their objects, for a while. */
bool worker_try_send(enum token_work work, const void *message, size_t size);
/* In a worker that was started with `arguments`: when the supervisor's thread ends, it is not
 * killed, but has 10 s like a fork. */
void worker_outlive_supervisor(void);

/* Parts of a request. A text may be NULL; when it is read, it is a view into the request. */
void worker_write_text(const char *text, struct buf *out);
const char *worker_read_text(struct cursor *cursor);
void worker_write_token(const struct token_config *token, struct buf *out);
/* Returns out->pin, which the caller destroys. */
struct secret *worker_read_token(struct cursor *cursor, struct token_config *out);
