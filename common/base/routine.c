#include "common/base/routine.h"
#include "common/base/thread_name.h"
#include "common/base/wait.h"
#include <signal.h>
#include <stdlib.h>

struct routine {
	const char *name;
	routine_work *work;
	void *context;
	pthread_t thread;
	bool has_thread; /* the owner's */
	pthread_mutex_t lock;
	pthread_cond_t changed;
	bool is_stopping, is_awake; /* under the lock */
};

struct routine *routine_create(const char *name, routine_work *work, void *context)
{
	struct routine *routine = calloc(1, sizeof *routine);
	if (!routine)
		return NULL;
	routine->name = name;
	routine->work = work;
	routine->context = context;
	pthread_mutex_init(&routine->lock, NULL);
	pthread_cond_init(&routine->changed, NULL);
	return routine;
}

static void *run(void *context)
{
	struct routine *routine = context;
	thread_set_name(routine->name);
	pthread_mutex_lock(&routine->lock);
	while (!routine->is_stopping) {
		routine->is_awake = false;
		pthread_mutex_unlock(&routine->lock);
		deadline_ms until = deadline_in(routine->work(routine->context));
		pthread_mutex_lock(&routine->lock);
		while (!routine->is_stopping && !routine->is_awake &&
		       wait_until(&routine->changed, &routine->lock, until))
			;
	}
	pthread_mutex_unlock(&routine->lock);
	return NULL;
}

bool routine_start(struct routine *routine)
{
	routine->has_thread = pthread_create(&routine->thread, NULL, run, routine) == 0;
	return routine->has_thread;
}

void routine_wake(struct routine *routine)
{
	pthread_mutex_lock(&routine->lock);
	routine->is_awake = true;
	pthread_cond_signal(&routine->changed);
	pthread_mutex_unlock(&routine->lock);
}

void routine_stop(struct routine *routine)
{
	if (!routine || !routine->has_thread)
		return;
	pthread_mutex_lock(&routine->lock);
	routine->is_stopping = true;
	pthread_cond_signal(&routine->changed);
	pthread_mutex_unlock(&routine->lock);
	pthread_join(routine->thread, NULL);
	routine->has_thread = false;
}

void routine_destroy(struct routine *routine)
{
	if (!routine)
		return;
	pthread_cond_destroy(&routine->changed);
	pthread_mutex_destroy(&routine->lock);
	free(routine);
}

bool quiet_thread_start(pthread_t *thread, void *(*work)(void *), void *argument)
{
	sigset_t all, before;
	sigfillset(&all);
	pthread_sigmask(SIG_BLOCK, &all, &before);
	bool is_started = pthread_create(thread, NULL, work, argument) == 0;
	pthread_sigmask(SIG_SETMASK, &before, NULL);
	return is_started;
}
