/* A routine is a background thread that calls one function repeatedly. The function returns how
 * long the thread should sleep before the next call. Another thread can wake it earlier. */
#pragma once
#include <pthread.h>
#include <stdbool.h>
#include <stdint.h>

struct routine;

/* The function that a routine's thread calls repeatedly. It returns the number of milliseconds
 * until its next call. It may block, but routine_stop then waits until it returns. */
typedef int64_t routine_work(void *context);

/* Creates a routine, which is a background thread that calls `work` repeatedly, but does not start
 * the thread yet. `name` becomes the thread's name (common/base/thread_name.h), and must be a
 * string literal because it is not copied. Returns NULL if memory runs out. */
struct routine *routine_create(const char *name, routine_work *work, void *context);

/* Starts the thread, which calls the work function at once. Returns false if the thread cannot be
 * created. */
bool routine_start(struct routine *routine);

/* Makes the thread call the work function without further delay. If that function is running, it is
 * called again after it returns. Any thread may wake a routine, even before routine_start. */
void routine_wake(struct routine *routine);

/* Stops the thread, and waits until it has ended. Does nothing if `routine` is NULL or was not
 * started. */
void routine_stop(struct routine *routine);

/* Frees the routine, which may be NULL. A routine that was started must be stopped first. */
void routine_destroy(struct routine *routine);

/* Starts a thread with all signals blocked, so that no signal is delivered to it. Returns false if
 * the thread cannot be created. */
bool quiet_thread_start(pthread_t *thread, void *(*work)(void *), void *argument);
