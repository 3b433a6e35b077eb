/* The window limits the number of calls in flight when all members run on the application's own
 * host and their tokens compute in software.
 *
 * A few calls for each processor saturate such members. More threads get no more work done, and
 * only add context switches and cache misses. So the window has a fixed number of "seats", each of
 * which admits one call. Threads without a seat wait, and get seats in the order of their arrival.
 * A thread that has a seat can make several calls in a row.
 *
 * The limit applies only while every reachable member reports that its requests do not sleep, that
 * is, do not wait for a device (node/server/pace.h). A call keeps its seat for WINDOW_SEAT_US at
 * most, so slow calls and silent members do not hold up other calls. After a pause, a thread makes
 * its first WINDOW_TURN_CALLS calls without waiting for a seat. A call with a resident key takes no
 * seat and reports no pace, because its token may be another one.
 *
 * The caller holds the group's lock for every function except window_wake. */
#pragma once
#include "common/messages/craton.pb-c.h"
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

/* The number of seats (calls that may be in flight at once) for each processor of the host. */
#define WINDOW_SEATS_EACH 4

/* The largest number of seats (calls that may be in flight at once). On a host whose processors
 * would need more seats, calls are not limited at all. */
#define WINDOW_SEATS_MAX 64

/* Threads begin to wait only when the number of calls in flight reaches this multiple of the
 * window's size, which is the number of calls that are meant to be in flight at once. With fewer
 * calls, making threads take turns would cost more than it saves. */
#define WINDOW_CROWD 3

/* The longest time for which one call counts against the limit on calls in flight. After this time
 * another call may take its place, even if the first call is still running. */
#define WINDOW_SEAT_US 2000

/* A gap of this length between two calls of a thread counts as a pause. After a pause, the thread
 * makes its next WINDOW_TURN_CALLS calls without waiting, even if the limit on calls in flight is
 * reached. */
#define WINDOW_PAUSE_US 1000

/* Threads take turns while the number of calls in flight is limited. After this many calls have
 * ended, the thread that has waited longest is admitted. */
#define WINDOW_TURN_CALLS 16

/* Threads take turns while the number of calls in flight is limited. Once a turn has lasted this
 * long, the next call that ends admits the thread that has waited longest. */
#define WINDOW_TURN_US 500

/* A member counts as limited by the processors, and not by a device, once its member_pace.score has
 * reached this value. The score rises with each request that the member reports to have served
 * without sleeping. */
#define WINDOW_SCORE_MIN 4

/* A member reports whether it serves requests with the processor alone or waits for a device. The
 * summary of these reports (struct member_pace) expires after this long without a new report. */
#define WINDOW_PACE_US 1000000

struct group;

/* A thread that waits to make its call, because too many calls are in flight. */
struct window_waiter;

/* A summary of a member's reports of whether it serves requests with the processor alone, as with a
 * software token, or sleeps while it waits for a device. */
struct member_pace {
	/* The number of processors that the node may use. */
	unsigned processors;

	/* A measure of how consistently the member's requests only use the processor. It rises by 1
	 * for each reported request that did not sleep, and falls by 2 for each that did. */
	unsigned score;

	/* The time at which this summary expires, unless another report arrives. */
	int64_t until_us;
};

/* The state that limits a group's calls in flight. It has a fixed number of seats, each of which
 * admits one call, and a queue of the threads that wait for a seat. */
struct window {
	/* The time until which each seat (a place for one call in flight) is occupied. A seat is
	 * free if its time has passed. */
	int64_t taken_until_us[WINDOW_SEATS_MAX];

	/* The head and the tail of the queue of waiting threads. */
	struct window_waiter *oldest, *newest;

	/* The only waiting thread that waits with a timeout. When the timeout expires, this thread
	 * admits waiting threads in place of the slow calls that have counted against the limit on
	 * calls in flight for too long. */
	struct window_waiter *watcher;

	/* The number of calls that have ended since a waiting thread was last allowed to make its
	 * call. */
	unsigned turn_calls;

	/* The time after which the next call that ends lets the thread that has waited longest make
	 * its call. */
	int64_t turn_until_us;
};

/* The seat (one of the limited places for calls in flight) that one call occupies, from
 * window_enter until window_leave. */
struct window_seat {
	/* The number of the seat (the place for one call in flight), as an index into
	 * window.taken_until_us. */
	size_t index;

	/* The time at which the call stops counting against the limit on calls in flight. It is 0
	 * if the call was admitted without being counted. */
	int64_t until_us;
};

/* Updates `pace` if `reply` reports whether the node's thread slept during the request. Only some
 * replies on a Unix socket carry such a report. */
void window_note_reply(struct member_pace *pace, const Craton__Reply *reply, int64_t now_us);

/* Admits a call under the limit on calls in flight, and returns the call's seat (its place among
 * these calls), which the caller later passes to window_leave. If too many calls are in flight, the
 * function waits for a free seat. It releases the group's lock during the wait, and updates
 * `*now_us` afterwards. */
struct window_seat window_enter(struct group *group, int64_t *now_us);

/* Frees the seat (the place among the calls in flight) of a call that has ended. It must run on the
 * thread that called window_enter. Returns a waiting thread that has to be woken, or NULL. The
 * caller must pass the result to window_wake. */
struct window_waiter *window_leave(struct group *group, struct window_seat seat, int64_t now_us);

/* Wakes the thread that window_leave returned. `waiter` may be NULL. The caller releases the
 * group's lock first, because the woken thread needs it. */
void window_wake(struct window_waiter *waiter);
