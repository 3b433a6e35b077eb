#include "tests/fault/token/turn.h"
#include <pthread.h>
#include <stdbool.h>
#include <sys/queue.h>
#include <time.h>

#define PLACES 64

/* A call that waits for its turn. Each has its own condition, so that the end of an operation wakes one thread. */
struct waiter {
	TAILQ_ENTRY(waiter) link;
	pthread_cond_t admitted;
	struct turn *turn;
	uint64_t begin_us;
	bool is_admitted;
};

static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
static TAILQ_HEAD(, waiter) waiters = TAILQ_HEAD_INITIALIZER(waiters);
static unsigned long limit, inside;
static struct {
	bool is_busy;
	uint64_t free_us; /* since when */
} places[PLACES];

static uint64_t now_us(void)
{
	struct timespec time;
	clock_gettime(CLOCK_MONOTONIC, &time);
	return (uint64_t)time.tv_sec * 1000000 + (uint64_t)time.tv_nsec / 1000;
}

/* The one that has been free the longest. */
static int place_locked(void)
{
	int best = -1;
	for (int i = 0; i < PLACES && (unsigned long)i < limit; i++)
		if (!places[i].is_busy && (best < 0 || places[i].free_us < places[best].free_us))
			best = i;
	return best;
}

static void admit_locked(void)
{
	for (struct waiter *first; (first = TAILQ_FIRST(&waiters)) && (!limit || inside < limit);) {
		int place = first->turn->place = place_locked();
		TAILQ_REMOVE(&waiters, first, link);
		inside++;
		if (place >= 0) {
			places[place].is_busy = true;
			if (places[place].free_us > first->begin_us)
				first->begin_us = places[place].free_us;
		}
		first->is_admitted = true;
		pthread_cond_signal(&first->admitted);
	}
}

void turn_allow(unsigned long at_once)
{
	pthread_mutex_lock(&lock);
	limit = at_once;
	admit_locked();
	pthread_mutex_unlock(&lock);
}

void turn_take(struct turn *turn, unsigned long at_once, uint64_t latency_us)
{
	struct waiter waiter = { .admitted = PTHREAD_COND_INITIALIZER, .turn = turn, .begin_us = now_us() };
	pthread_mutex_lock(&lock);
	limit = at_once;
	TAILQ_INSERT_TAIL(&waiters, &waiter, link);
	admit_locked();
	while (!waiter.is_admitted)
		pthread_cond_wait(&waiter.admitted, &lock);
	pthread_mutex_unlock(&lock);
	pthread_cond_destroy(&waiter.admitted);
	turn->end_us = waiter.begin_us + latency_us;
}

void turn_end(struct turn *turn)
{
	uint64_t now = now_us();
	if (now > turn->end_us) /* it really took longer */
		turn->end_us = now;
	for (; now < turn->end_us; now = now_us()) { /* not until a point in time: libfaketime, when it is there, refuses that */
		uint64_t left = turn->end_us - now;
		nanosleep(&(struct timespec){ .tv_sec = (time_t)(left / 1000000), .tv_nsec = (long)(left % 1000000) * 1000 }, NULL);
	}
	pthread_mutex_lock(&lock);
	inside--;
	if (turn->place >= 0) {
		places[turn->place].is_busy = false;
		places[turn->place].free_us = turn->end_us;
	}
	admit_locked();
	pthread_mutex_unlock(&lock);
}
