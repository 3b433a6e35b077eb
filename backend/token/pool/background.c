#include "backend/token/pool/background.h"
#include "backend/token/module.h"
#include "backend/token/pool/share.h"
#include "common/base/thread_name.h"
#include <assert.h>
#include <stddef.h>
#include <stdlib.h>
#include <string.h>

#define THREADS_MAX 64

/* A job's score rises by one with each slow run, and falls by one with each fast run. The job
 * counts as slow from SCORE_SLOW on. This is more than 1, because a single run may be slow merely
 * because its thread was preempted. */
#define SCORE_SLOW 3
#define SCORE_MAX 6

#define MADE_MAX 2

struct job {
	void (*run)(void *argument); /* NULL if there is no job */
	struct job_timer *timer;     /* NULL if the job records its time itself */
	_Alignas(max_align_t) char argument[JOB_ARGUMENT_SIZE_MAX];
};

struct job_thread {
	struct background *background;
	pthread_t id;
	pthread_cond_t woken;
	pthread_cond_t overlap_ended;
	struct job job; /* While job.run is set, only this thread uses `job`. */
};

struct background {
	struct token *token;
	pthread_mutex_t lock; /* The lock guards the following fields, and overlap.state. */
	size_t count, count_max;
	struct job_thread threads[THREADS_MAX];
};

static _Thread_local struct job_thread *current;

/* ---- timers */

static bool is_slow(const struct job_timer *timer)
{
	return atomic_load_explicit(&timer->score, memory_order_relaxed) >= SCORE_SLOW;
}

/* Raises the timer's score after a slow run, and lowers it after a fast one. The score is only an
 * estimate, so relaxed accesses are enough, and one of two concurrent updates may be lost. */
static void record_time(struct job_timer *timer, int64_t begun_us)
{
	int score = atomic_load_explicit(&timer->score, memory_order_relaxed);
	score += clock_us() - begun_us > JOB_SLOW_US ? 1 : -1;
	if (score >= 0 && score <= SCORE_MAX)
		atomic_store_explicit(&timer->score, score, memory_order_relaxed);
}

/* ---- threads */

static void run_job(struct job *job)
{
	int64_t begun_us = clock_us();
	job->run(job->argument);
	if (job->timer)
		record_time(job->timer, begun_us);
}

static void *run_thread(void *context)
{
	thread_set_name("background");
	struct job_thread *thread = context;
	current = thread;
	struct background *background = thread->background;

	pthread_mutex_lock(&background->lock);
	while (thread->job.run || background->count_max) {
		if (!thread->job.run) {
			pthread_cond_wait(&thread->woken, &background->lock);
			continue;
		}

		pthread_mutex_unlock(&background->lock);
		run_job(&thread->job);
		pthread_mutex_lock(&background->lock);
		thread->job.run = NULL;
	}
	pthread_mutex_unlock(&background->lock);
	return NULL;
}

static struct job_thread *find_thread_locked(struct background *background)
{
	for (size_t i = 0; i < background->count && i < background->count_max; i++)
		if (!background->threads[i].job.run)
			return &background->threads[i];

	if (background->count >= background->count_max)
		return NULL;

	struct job_thread *thread = &background->threads[background->count];
	if (pthread_create(&thread->id, NULL, run_thread, thread) != 0)
		return NULL;
	background->count++;
	return thread;
}

/* Returns true if the job may go to a background thread. The job must be slow, and a request must
 * wait for the caller: that is its own thread, or one that runs a job which borrows itself. The
 * token's sessions must also share their objects. Any other token is used through a single session,
 * so nothing could run in parallel. */
static bool may_hand_over(struct background *background, const struct job_timer *timer)
{
	bool is_awaited = !current || share_wants_spare_sessions();
	return background && is_slow(timer) && is_awaited &&
	       token_traits(background->token).shares_objects;
}

/* Gives `job` to a background thread, and returns that thread. Returns NULL if no thread is free.
 */
static struct job_thread *hand_over(struct background *background, const struct job *job)
{
	pthread_mutex_lock(&background->lock);
	struct job_thread *thread = find_thread_locked(background);
	if (thread)
		thread->job = *job;
	pthread_mutex_unlock(&background->lock);

	if (thread)
		pthread_cond_signal(&thread->woken);
	return thread;
}

static struct job make_job(struct job_timer *timer, void (*run)(void *), const void *argument,
                           size_t size)
{
	struct job job = { .run = run, .timer = timer };
	assert(size <= sizeof job.argument);
	memcpy(job.argument, argument, size);
	return job;
}

void background_run(struct background *background, struct job_timer *timer,
                    void (*run)(void *argument), const void *argument, size_t size)
{
	struct job job = make_job(timer, run, argument, size);
	if (may_hand_over(background, timer) && hand_over(background, &job))
		return;

	run_job(&job);
}

bool background_is_current(void)
{
	return current;
}

struct background *background_create(struct token *token)
{
	struct background *background = calloc(1, sizeof *background);
	if (!background)
		return NULL;

	background->token = token;
	pthread_mutex_init(&background->lock, NULL);
	for (size_t i = 0; i < THREADS_MAX; i++) {
		background->threads[i].background = background;
		pthread_cond_init(&background->threads[i].woken, NULL);
		pthread_cond_init(&background->threads[i].overlap_ended, NULL);
	}
	return background;
}

void background_set_limit(struct background *background, size_t threads_max)
{
	pthread_mutex_lock(&background->lock);
	size_t ending = threads_max ? 0 : background->count;
	background->count -= ending;
	background->count_max = threads_max < THREADS_MAX ? threads_max : THREADS_MAX;
	pthread_mutex_unlock(&background->lock);

	for (size_t i = 0; i < ending; i++) {
		pthread_cond_signal(&background->threads[i].woken);
		pthread_join(background->threads[i].id, NULL);
	}
}

void background_destroy(struct background *background)
{
	if (!background)
		return;

	background_set_limit(background, 0);

	for (size_t i = 0; i < THREADS_MAX; i++) {
		pthread_cond_destroy(&background->threads[i].woken);
		pthread_cond_destroy(&background->threads[i].overlap_ended);
	}
	pthread_mutex_destroy(&background->lock);
	free(background);
}

/* ---- sessions with objects on them */

struct used_session {
	struct token *token;
	CK_SESSION_HANDLE session;
	uint64_t ticket; /* for token_take_up if the session is set aside, otherwise 0 */
	CK_OBJECT_HANDLE made[MADE_MAX];
};

/* Destroys the objects in used->made, and returns the session to the pool. A session that was set
 * aside with a ticket is reclaimed first. If that fails, the session was closed or lost in a
 * restart, and its objects are gone with it. If an object cannot be destroyed, token_return closes
 * the session, which removes the object. */
static void clear_session(struct used_session *used, CK_RV rv)
{
	if (used->ticket && token_take_up(used->token, used->ticket, &used->session) != CKR_OK)
		return;

	for (size_t i = 0; i < MADE_MAX; i++) {
		if (!used->made[i])
			continue;

		CK_FUNCTION_LIST *p11 = token_functions(used->token);
		if (p11->C_DestroyObject(used->session, used->made[i]) != CKR_OK)
			rv = CKR_FUNCTION_FAILED;
	}

	token_return(used->token, used->session, rv);
}

static void run_clearing(void *argument)
{
	clear_session(argument, CKR_OK);
}

void background_return_session(struct background *background, CK_SESSION_HANDLE session, CK_RV rv,
                               const CK_OBJECT_HANDLE *made, size_t count)
{
	static struct job_timer timer;
	struct used_session used = { .token = background->token, .session = session };
	assert(count <= MADE_MAX);
	memcpy(used.made, made, count * sizeof *made);

	if (rv != CKR_OK || (!used.made[0] && !used.made[1])) {
		clear_session(&used, rv);
		return;
	}

	if (may_hand_over(background, &timer))
		used.ticket = token_lay_ready(used.token, session);

	struct job job = make_job(&timer, run_clearing, &used, sizeof used);
	if (!used.ticket || !hand_over(background, &job))
		run_job(&job);
}

/* ---- overlaps: token calls that run in parallel with the caller's own */

static CK_RV run_overlap(const struct overlap *overlap, CK_SESSION_HANDLE session,
                         CK_OBJECT_HANDLE *temporary)
{
	int64_t begun_us = clock_us();
	CK_RV rv = overlap->run(overlap->context, session, temporary);

	/* A job that found no spare session has not shown how long it takes. */
	if (rv != CKR_SESSION_COUNT)
		record_time(overlap->timer, begun_us);
	return rv;
}

/* Runs on a background thread. It makes the token calls of `overlap` if the pool can spare a
 * session. Otherwise, or if they fail, it leaves them to overlap_end. `overlap` is not touched
 * after its state is set, because its owner may then free it. */
static void run_on_spare_session(void *argument)
{
	struct overlap *overlap = *(struct overlap **)argument;
	struct background *background = overlap->background;
	struct used_session used = { .token = background->token };

	struct token_need need = { .is_spare = true };
	bool has_session = !overlap->borrows_itself &&
	                   token_borrow_for(used.token, &need, &used.session) == CKR_OK;
	CK_RV rv = CKR_SESSION_COUNT;
	if (has_session) {
		rv = run_overlap(overlap, used.session, &used.made[0]);
	} else if (overlap->borrows_itself) {
		share_want_spare_sessions(true);
		rv = run_overlap(overlap, CK_INVALID_HANDLE, &used.made[0]);
		share_want_spare_sessions(false);
	}

	pthread_mutex_lock(&background->lock);
	overlap->state = rv == CKR_OK ? OVERLAP_DONE : OVERLAP_DUE;
	pthread_mutex_unlock(&background->lock);
	pthread_cond_broadcast(&current->overlap_ended);

	if (has_session)
		clear_session(&used, rv);
}

void overlap_begin(struct background *background, struct overlap *overlap)
{
	struct job job = make_job(NULL, run_on_spare_session, &overlap, sizeof(struct overlap *));
	overlap->background = background;
	overlap->state = OVERLAP_RUNNING;

	if (may_hand_over(background, overlap->timer))
		overlap->thread = hand_over(background, &job);
	else
		overlap->thread = NULL;
	if (!overlap->thread)
		overlap->state = OVERLAP_DUE;
}

void overlap_cancel(struct overlap *overlap)
{
	if (!overlap->thread)
		return;

	const struct queue_progress *queue = overlap->queue;
	if (!queue)
		queue = token_get_progress(overlap->background->token);

	pthread_mutex_lock(&overlap->background->lock);
	while (overlap->state == OVERLAP_RUNNING) {
		int64_t begun_ms = share_begin_wait(queue);
		pthread_cond_wait(&overlap->thread->overlap_ended, &overlap->background->lock);
		share_end_wait(begun_ms);
		token_note_step();
	}
	pthread_mutex_unlock(&overlap->background->lock);

	overlap->thread = NULL;
}

CK_RV overlap_end(struct overlap *overlap, CK_SESSION_HANDLE session)
{
	CK_OBJECT_HANDLE temporary = 0;
	overlap_cancel(overlap);
	if (overlap->state == OVERLAP_DONE)
		return CKR_OK;

	CK_RV rv = run_overlap(overlap, session, &temporary);
	if (!temporary)
		return rv;

	CK_FUNCTION_LIST *p11 = token_functions(overlap->background->token);
	CK_RV destroyed = p11->C_DestroyObject(session, temporary);
	return rv == CKR_OK ? destroyed : rv;
}
