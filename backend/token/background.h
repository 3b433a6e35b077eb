/* Token calls that run beside a request, on threads of their own. An HSM is slow for each call and
 * fast in parallel, so a request should not wait for calls that its reply does not need, nor make
 * independent calls in turn.
 *
 * Waking a thread costs more than a call to a software token. So a job is handed over only if its
 * kind has lately been slow, and a thread is free. Otherwise the caller runs it. There is no queue:
 * work cannot pile up, and none is dropped. */
#pragma once
#include "backend/token/token.h"
#include <stdatomic.h>

#define JOB_SLOW_US 150
#define JOB_ARGUMENT_SIZE_MAX 64

struct background;

/* Whether one kind of job is slow. A static variable beside the job's function; all zeros at
 * first. */
struct job_timer {
	_Atomic int score;
};

/* It has no threads until background_set_limit. NULL without memory. */
struct background *background_create(struct token *token);
/* Waits for the running jobs. Accepts NULL. */
void background_destroy(struct background *background);
/* Threads are started when they are needed, up to this number. 0 waits for the running jobs, and
 * ends the threads. */
void background_set_limit(struct background *background, size_t threads_max);
/* Whether the calling thread is one of these threads. */
bool background_is_current(void);

/* Runs a job that the caller does not wait for. `argument` is copied. A thread borrows sessions for
 * the node, not for the caller's client. */
void background_run(struct background *background, struct job_timer *timer,
                    void (*run)(void *argument), const void *argument, size_t size);
/* token_return, after the objects that were made on the session have been destroyed. Handles of 0
 * are ignored; at most two. */
void background_return_session(struct background *background, CK_SESSION_HANDLE session, CK_RV rv,
                               const CK_OBJECT_HANDLE *made, size_t count);

/* Token calls that are independent of the caller's next ones, and whose result it needs. */
struct overlap {
	/* Sets *temporary to an object that is to be destroyed, or 0; the caller does not wait for
	 * that. */
	CK_RV (*run)(void *context, CK_SESSION_HANDLE session, CK_OBJECT_HANDLE *temporary);
	void *context;
	struct job_timer *timer;
	/* the rest is private */
	struct background *background;
	struct job_thread *thread;
	enum { OVERLAP_DUE, OVERLAP_RUNNING, OVERLAP_DONE } state;
};
/* May start the calls on a spare session. The caller holds a session until overlap_end or
 * overlap_cancel, so the token is not restarted in between. It does not touch what `run` writes. */
void overlap_begin(struct background *background, struct overlap *overlap);
/* Waits for the calls, or makes them on the caller's session if they were not started or have
 * failed: so a failure is never that of the spare session. Returns the result of `run`. */
CK_RV overlap_end(struct overlap *overlap, CK_SESSION_HANDLE session);
/* Waits for the calls if they were started. Accepts an overlap that was not begun, or has ended. */
void overlap_cancel(struct overlap *overlap);
