/* Waiting for a condition until a deadline. */
#pragma once
#include "common/base/clock.h"
#include <pthread.h>

/* pthread_cond_wait until then, of a condition from pthread_cond_init (packaging/portable/glibc.c needs that). False once the deadline has passed;
 * true may be for no reason, as ever. */
bool wait_until(pthread_cond_t *changed, pthread_mutex_t *lock, deadline_ms deadline);
