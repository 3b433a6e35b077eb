#include "common/base/log/log_history.h"
#include "common/base/clock.h"
#include <pthread.h>
#include <stdio.h>
#include <unistd.h>

/* a forked child must not take the lock, which it may have inherited held */
static _Atomic pid_t owner;
static pthread_mutex_t lock;
static struct log_event events[LOG_HISTORY_MAX];
static uint64_t added;

static void add_event(enum log_level level, const char *module, const char *text)
{
	if (owner != getpid())
		return;
	pthread_mutex_lock(&lock);
	struct log_event *event = &events[added++ % LOG_HISTORY_MAX];
	event->wall_ms = clock_wall_ms();
	event->level = level;
	snprintf(event->module, sizeof event->module, "%s", module);
	snprintf(event->text, sizeof event->text, "%s", text);
	pthread_mutex_unlock(&lock);
}

void log_history_start(void)
{
	if (owner == getpid())
		return;
	pthread_mutex_init(&lock, NULL);
	added = 0;
	owner = getpid();
	log_set_observer(add_event);
}

size_t log_history_read(struct log_event *out, size_t count_max)
{
	if (owner != getpid())
		return 0;
	pthread_mutex_lock(&lock);
	size_t count = added < LOG_HISTORY_MAX ? (size_t)added : LOG_HISTORY_MAX;
	if (count > count_max)
		count = count_max;
	for (size_t i = 0; i < count; i++)
		out[i] = events[(added - count + i) % LOG_HISTORY_MAX];
	pthread_mutex_unlock(&lock);
	return count;
}
