/*
 * Copies objects in a few threads, so that the next key is proved while the slot commits the last.
 *
 * A thread holds `work_lock` except while it creates and reads a copy in its own session of the
 * slot. So the source's module never gets two calls at once. Programs often take the first match of
 * a search, so the threads store their objects in the source's order, by tickets.
 */
#include "tools/cli/key/move/move_private.h"
#include <pthread.h>

#define THREADS_MAX 3

struct move_pipeline {
	struct move *move;
	bool takes_keys;

	/* The lock guards `move`, the index of the next object, and the counts for the progress. */
	pthread_mutex_t work_lock;
	size_t next, next_ticket, done, total;

	/* The lock guards the ticket whose object may be stored. Setting `err` needs both locks. */
	pthread_mutex_t turn_lock;
	pthread_cond_t turn_passed;
	size_t turn;
	enum err err;
};

void move_thread_unlock(struct move_thread *thread)
{
	if (thread->pipeline)
		pthread_mutex_unlock(&thread->pipeline->work_lock);
}

void move_thread_lock(struct move_thread *thread)
{
	if (thread->pipeline)
		pthread_mutex_lock(&thread->pipeline->work_lock);
}

enum err move_thread_await_turn(struct move_thread *thread)
{
	struct move_pipeline *pipeline = thread->pipeline;

	pthread_mutex_lock(&pipeline->turn_lock);
	while (pipeline->turn < thread->ticket)
		pthread_cond_wait(&pipeline->turn_passed, &pipeline->turn_lock);
	enum err err = pipeline->err;
	pthread_mutex_unlock(&pipeline->turn_lock);
	return err;
}

void move_thread_pass_turn(struct move_thread *thread)
{
	struct move_pipeline *pipeline = thread->pipeline;

	pthread_mutex_lock(&pipeline->turn_lock);
	if (pipeline->turn == thread->ticket)
		pipeline->turn++;
	pthread_cond_broadcast(&pipeline->turn_passed);
	pthread_mutex_unlock(&pipeline->turn_lock);
}

static void copy_next_locked(struct move_thread *thread)
{
	struct move_pipeline *pipeline = thread->pipeline;
	struct move *move = pipeline->move;
	struct move_object *object = &move->objects.list[pipeline->next++];
	if (object->outcome != MOVE_PENDING ||
	    portable_is_wrapped(&object->attributes) != pipeline->takes_keys)
		return;

	thread->ticket = pipeline->next_ticket++;
	move_show_progress(move, move->is_dry_run ? "trying" : "moving", pipeline->done++,
	                   pipeline->total);
	enum err err = move_copy_object(move, thread, object);

	if (err != ERR_OK) {
		pthread_mutex_lock(&pipeline->turn_lock);
		pipeline->err = err;
		pthread_mutex_unlock(&pipeline->turn_lock);
	}

	/* An object that was not stored has not used its ticket. */
	move_thread_unlock(thread);
	(void)move_thread_await_turn(thread); /* the turn is only passed on */
	move_thread_pass_turn(thread);
	move_thread_lock(thread);
}

static void *run_thread(void *argument)
{
	struct move_thread *thread = argument;
	const struct move_pipeline *pipeline = thread->pipeline;

	move_thread_lock(thread);
	while (pipeline->err == ERR_OK && pipeline->next < pipeline->move->objects.count)
		copy_next_locked(thread);
	move_thread_unlock(thread);
	return NULL;
}

static bool start_thread(struct move_thread *thread, struct key_session *session, pthread_t *id)
{
	const struct key_session *target = thread->pipeline->move->target;
	*session = (struct key_session){ .p11 = target->p11,
		                         .craton = target->craton,
		                         .slot = target->slot };
	if (target->p11->C_OpenSession(target->slot, CKF_SERIAL_SESSION | CKF_RW_SESSION, NULL,
	                               NULL, &session->handle) != CKR_OK)
		return false;

	thread->session = session;
	if (pthread_create(id, NULL, run_thread, thread) == 0)
		return true;
	target->p11->C_CloseSession(session->handle);
	return false;
}

/* The calling thread does the work for a single key, or if no other thread has started. */
static void run_threads(struct move_pipeline *pipeline, bool takes_keys)
{
	const struct move *move = pipeline->move;
	struct move_thread threads[THREADS_MAX];
	struct key_session sessions[THREADS_MAX];
	pthread_t ids[THREADS_MAX];
	size_t count = 0;

	pipeline->takes_keys = takes_keys;
	pipeline->next = 0;
	for (; move->target->craton && !move->key && count < THREADS_MAX; count++) {
		threads[count] = (struct move_thread){ .pipeline = pipeline };
		if (!start_thread(&threads[count], &sessions[count], &ids[count]))
			break;
	}

	for (size_t i = 0; i < count; i++) {
		pthread_join(ids[i], NULL);
		move->target->p11->C_CloseSession(sessions[i].handle);
	}
	run_thread(&(struct move_thread){ .pipeline = pipeline, .session = move->target });
}

enum err move_copy_pending(struct move *move, size_t count)
{
	struct move_pipeline pipeline = {
		.move = move,
		.total = count,
		.work_lock = PTHREAD_MUTEX_INITIALIZER,
		.turn_lock = PTHREAD_MUTEX_INITIALIZER,
		.turn_passed = PTHREAD_COND_INITIALIZER,
	};

	/* The keys come first, so that a target which refuses keys is left unchanged. */
	run_threads(&pipeline, true);
	if (pipeline.err == ERR_OK && (!move->key || move_object_has_arrived(move->key)))
		run_threads(&pipeline, false);
	return pipeline.err;
}
