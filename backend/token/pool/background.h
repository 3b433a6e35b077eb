/* Background threads that make token calls in parallel with a request. An HSM is slow for each
 * call, but works on many calls at once. So a request should not wait for calls that its reply does
 * not need, and should not make independent calls in sequence.
 *
 * Waking a thread costs more than a call to a software token. So a job goes to a background thread
 * only if jobs of its kind have recently been slow, and a thread is free. Otherwise the caller runs
 * the job itself. There is no queue, so work cannot pile up, and no job is dropped. */
#pragma once
#include "backend/queue/progress.h"
#include "backend/token/token.h"
#include <stdatomic.h>

/* A run of a job counts as slow if it takes more than this many microseconds. */
#define JOB_SLOW_US 150

/* A job with more bytes of input than this may be slow even on a software token. It needs a timer
 * apart from the jobs with little input. */
#define JOB_LARGE_INPUT_SIZE 16384

/* The maximum size in bytes of the argument that background_run copies for a job. */
#define JOB_ARGUMENT_SIZE_MAX 64

/* The background threads of one token. */
struct background;

/* Records whether one kind of job has recently been slow. Each kind of job has one timer: a static
 * variable, initially zero, beside the job's function. */
struct job_timer {
	/* A score that rises with each slow run of the job and falls with each fast run. */
	_Atomic int score;
};

/* Creates an empty set of background threads for `token`. No thread starts until
 * background_set_limit allows it. Returns NULL if memory runs out. */
struct background *background_create(struct token *token);

/* Waits for the running jobs, ends the threads and frees `background`. Accepts NULL. */
void background_destroy(struct background *background);

/* Sets the maximum number of background threads, which are started on demand. With a `threads_max`
 * of 0, the call waits for the running jobs and ends all threads. */
void background_set_limit(struct background *background, size_t threads_max);

/* Returns true if the calling thread is a background thread. */
bool background_is_current(void);

/* Calls `run` with a copy of the `size` bytes at `argument`. The job runs on a background thread if
 * `timer` shows it to be slow and a thread is free, and otherwise in the calling thread. Token
 * sessions that a background thread borrows do not count against the session quota of the client
 * that the caller serves (share.h). */
void background_run(struct background *background, struct job_timer *timer,
                    void (*run)(void *argument), const void *argument, size_t size);

/* Destroys the `count` objects in `made`, and then returns `session` to the pool as token_return
 * does. On a slow token this happens on a background thread. `count` is at most 2, and handles of 0
 * are ignored. */
void background_return_session(struct background *background, CK_SESSION_HANDLE session, CK_RV rv,
                               const CK_OBJECT_HANDLE *made, size_t count);

/* Token calls that may run on a background thread while the caller makes other, independent calls.
 * The caller sets `run`, `context` and `timer`, calls overlap_begin, and collects the result with
 * overlap_end. */
struct overlap {
	/* The function that makes the token calls on `session`. It may set `*temporary` to an
	 * object that is to be destroyed afterwards. The caller does not wait for a background
	 * thread to destroy that object. */
	CK_RV (*run)(void *context, CK_SESSION_HANDLE session, CK_OBJECT_HANDLE *temporary);

	/* The first argument of `run`. */
	void *context;

	/* The record of whether this kind of job is slow enough for a background thread. */
	struct job_timer *timer;

	/* True if `run` gets no session, and borrows what it needs. On a background thread it then
	 * gets only spare sessions. The caller must hold none when it calls overlap_end. */
	bool borrows_itself;

	/* The queue in which `run` waits, or NULL for that of the node's own token. */
	const struct queue_progress *queue;

	/* The set of threads given to overlap_begin. Only background.c uses this field and the
	 * following ones. */
	struct background *background;

	/* The background thread that has taken the job, or NULL. */
	struct job_thread *thread;

	/* The progress of the calls. OVERLAP_DUE means that overlap_end still has to make them. */
	enum { OVERLAP_DUE, OVERLAP_RUNNING, OVERLAP_DONE } state;
};

/* Starts `overlap->run` on a background thread with a free token session of its own, if the job is
 * slow and both are available. Unless the job borrows itself, the caller must hold a session until
 * overlap_end or overlap_cancel, so that the token is not restarted in between. Until then the
 * caller must not touch the data that `run` writes. With a `background` of NULL, a job that borrows
 * itself is left to overlap_end. */
void overlap_begin(struct background *background, struct overlap *overlap);

/* Waits for `overlap->run`, and returns its result. If `run` was not started or has failed, this
 * function calls it on the caller's `session`. So a returned failure is never caused by the
 * background thread's session. */
CK_RV overlap_end(struct overlap *overlap, CK_SESSION_HANDLE session);

/* Waits for `overlap->run` if a background thread has started it, and never calls `run` itself.
 * Accepts an overlap that was not begun, or that has ended already. */
void overlap_cancel(struct overlap *overlap);
