/* A thread that does one piece of work again and again: when it is woken, and when the time has
 * come that the work named itself. */
#pragma once
#include <pthread.h>
#include <stdbool.h>
#include <stdint.h>

struct routine;

/* One turn, on the routine's thread. It may wait, but routine_stop waits for it. Returns the ms
 * until the next turn. */
typedef int64_t routine_work(void *context);

/* `name` is a literal, for the thread (common/base/thread_name.h). NULL without memory. */
struct routine *routine_create(const char *name, routine_work *work, void *context);
bool routine_start(struct routine *routine); /* false: there is no thread */
/* from any thread, also before it has started: a turn that runs is followed by another */
void routine_wake(struct routine *routine);
void routine_stop(struct routine *routine);    /* accepts NULL, and one that was not started */
void routine_destroy(struct routine *routine); /* accepts NULL; stopped by now */

/* Starts a thread to which no signal is delivered. False if it cannot be started. */
bool quiet_thread_start(pthread_t *thread, void *(*work)(void *), void *argument);
