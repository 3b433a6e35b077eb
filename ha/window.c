#include "ha/group_private.h"
#include "common/base/wait.h"
#include <semaphore.h>

#define SCORE_MAX 16
/* A third of the requests may sleep, because a node's threads also wait for locks. */
#define SCORE_OF_SLEEP 2

struct window_waiter {
	/* This is posted once, when the waiter is admitted or becomes the watcher. Unlike a
	 * condition variable, it can wake the thread without the lock. */
	sem_t posted;
	pthread_cond_t signalled; /* signalled when the watcher is admitted */
	bool is_admitted;
	struct window_seat seat;
	struct window_waiter *next;
};

/* The calls that this thread has made without a pause. */
static _Thread_local struct {
	unsigned calls;   /* counted up to WINDOW_TURN_CALLS */
	int64_t until_us; /* a later call follows a pause */
} series;

/* ---- the size */

void window_note_reply(struct member_pace *pace, const Craton__Reply *reply, int64_t now_us)
{
	if (!reply->processors)
		return;

	unsigned score = now_us < pace->until_us ? pace->score : 0;
	if (reply->has_slept)
		score = score > SCORE_OF_SLEEP ? score - SCORE_OF_SLEEP : 0;
	else if (score < SCORE_MAX)
		score++;

	*pace = (struct member_pace){ reply->processors, score, now_us + WINDOW_PACE_US };
}

/* Returns the number of seats, or 0 if calls are not limited. */
static size_t count_seats(const struct group *group, int64_t now_us)
{
	size_t processors = 0;
	for (size_t i = 0; i < group->count && !group->is_stopping; i++) {
		const struct member *member = group->members[i];
		const struct member_pace *pace = &member->pace;
		if (member->is_lost)
			continue;

		if (pace->score < WINDOW_SCORE_MIN || now_us >= pace->until_us ||
		    pace->processors > WINDOW_SEATS_MAX / WINDOW_SEATS_EACH)
			return 0;
		if (pace->processors > processors)
			processors = pace->processors;
	}
	return processors * WINDOW_SEATS_EACH;
}

/* ---- seats */

static size_t count_taken(const struct window *window, size_t seats, int64_t now_us)
{
	size_t taken = 0;
	for (size_t i = 0; i < seats; i++)
		taken += window->taken_until_us[i] > now_us;
	return taken;
}

/* Returns false if all seats are taken. Without a limit, it returns true and takes no seat. */
static bool take_seat(struct window *window, size_t seats, int64_t now_us, struct window_seat *out)
{
	for (size_t i = 0; i < seats; i++) {
		if (window->taken_until_us[i] > now_us)
			continue;

		window->taken_until_us[i] = now_us + WINDOW_SEAT_US;
		*out = (struct window_seat){ i, window->taken_until_us[i] };
		return true;
	}
	return !seats;
}

/* ---- the queue */

void window_wake(struct window_waiter *waiter)
{
	if (waiter)
		sem_post(&waiter->posted);
}

/* Gives a seat to the thread that has waited longest. Returns false if no thread waits or no seat
 * is free. Otherwise the caller passes *to_wake to window_wake. */
static bool admit_oldest(struct window *window, size_t seats, int64_t now_us,
                         struct window_waiter **to_wake)
{
	struct window_waiter *waiter = window->oldest;
	if (!waiter)
		return false;
	if (!take_seat(window, seats, now_us, &waiter->seat))
		return false;

	window->oldest = waiter->next;
	if (!window->oldest)
		window->newest = NULL;
	window->turn_calls = 0;
	window->turn_until_us = now_us + WINDOW_TURN_US;

	waiter->is_admitted = true;
	*to_wake = waiter;
	if (waiter == window->watcher) {
		pthread_cond_signal(&waiter->signalled);
		window->watcher = window->newest;
		*to_wake = window->watcher;
	}
	return true;
}

static void add_waiter(struct window *window, struct window_waiter *waiter)
{
	if (window->newest)
		window->newest->next = waiter;
	else
		window->oldest = waiter;
	window->newest = waiter;

	if (!window->watcher)
		window->watcher = waiter;
}

static void await_post(struct group *group, struct window_waiter *waiter)
{
	pthread_mutex_unlock(&group->lock);
	while (sem_wait(&waiter->posted) != 0)
		; /* a signal interrupted the wait */
	pthread_mutex_lock(&group->lock);
}

static void watch_seats(struct group *group, struct window_waiter *waiter)
{
	if (wait_until(&waiter->signalled, &group->lock, deadline_in(WINDOW_SEAT_US / 1000)))
		return;

	int64_t now_us = clock_us();
	size_t seats = count_seats(group, now_us);
	struct window_waiter *to_wake;
	while (admit_oldest(&group->window, seats, now_us, &to_wake))
		window_wake(to_wake);
}

static struct window_seat await_seat(struct group *group)
{
	struct window_waiter waiter = { 0 };
	pthread_cond_init(&waiter.signalled, NULL);
	sem_init(&waiter.posted, 0, 0);

	add_waiter(&group->window, &waiter);
	if (group->window.watcher != &waiter)
		await_post(group, &waiter);
	while (!waiter.is_admitted)
		watch_seats(group, &waiter);

	sem_destroy(&waiter.posted);
	pthread_cond_destroy(&waiter.signalled);
	return waiter.seat;
}

/* ---- calls */

/* Handing over seats has a cost too, which pays off only when many calls are in flight. */
static bool is_crowded(const struct group *group, size_t seats)
{
	return group->window.oldest ||
	       group->running[0] + group->running[1] >= WINDOW_CROWD * seats;
}

struct window_seat window_enter(struct group *group, int64_t *now_us)
{
	struct window_seat seat = { 0, 0 };
	size_t seats = count_seats(group, *now_us);
	if (*now_us >= series.until_us)
		series.calls = 0;

	if (take_seat(&group->window, seats, *now_us, &seat))
		return seat;
	if (series.calls < WINDOW_TURN_CALLS || !is_crowded(group, seats))
		return seat;

	seat = await_seat(group);
	*now_us = clock_us();
	return seat;
}

/* The seat usually stays free, because this thread is about to take it again. */
struct window_waiter *window_leave(struct group *group, struct window_seat seat, int64_t now_us)
{
	struct window *window = &group->window;
	struct window_waiter *to_wake = NULL;

	if (series.calls < WINDOW_TURN_CALLS)
		series.calls++;
	series.until_us = now_us + WINDOW_PAUSE_US;

	if (seat.until_us && window->taken_until_us[seat.index] == seat.until_us)
		window->taken_until_us[seat.index] = 0;
	if (!window->oldest)
		return NULL;

	size_t seats = count_seats(group, now_us);
	window->turn_calls++;
	bool is_turn_over = window->turn_calls >= WINDOW_TURN_CALLS ||
	                    now_us >= window->turn_until_us;
	if (is_turn_over || !seats || count_taken(window, seats, now_us) < seats / 2)
		admit_oldest(window, seats, now_us, &to_wake);
	return to_wake;
}
