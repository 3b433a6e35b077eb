/* The window: a limit on the calls in flight, for members that only compute, on the application's
 * own host.
 *
 * Such members are saturated by a few calls for each processor. Further threads add no work but
 * cold caches and context switches, so they wait here, and the threads that have a seat make
 * several calls in a row. Waiting threads get a seat in the order of their arrival.
 *
 * There is no limit unless every member reports that its requests do not sleep
 * (node/server/pace.h). A call keeps its seat for WINDOW_SEAT_US at most, so slow calls and silent
 * members hold up no others. A thread needs no seat for its first WINDOW_TURN_CALLS calls after a
 * pause.
 *
 * The group's lock is held in every function but window_wake. */
#pragma once
#include "common/messages/craton.pb-c.h"
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#define WINDOW_SEATS_EACH 4 /* for each processor */
#define WINDOW_SEATS_MAX 64 /* a host with more processors has no limit */
#define WINDOW_CROWD 3      /* threads begin to wait at so many calls in flight for each seat */
#define WINDOW_SEAT_US 2000
#define WINDOW_PAUSE_US 1000 /* between two calls of a thread */
#define WINDOW_TURN_CALLS 16 /* a seat goes to the oldest waiting thread after so many calls, */
#define WINDOW_TURN_US 500   /* or after so long */
#define WINDOW_SCORE_MIN 4   /* from this score on, a member counts as one that only computes */
/* a member's reports are forgotten after so long without another */
#define WINDOW_PACE_US 1000000

struct group;
struct window_waiter;

/* A member's reports of how it serves requests. */
struct member_pace {
	unsigned processors;
	/* rises with each request that did not sleep, and falls faster with each that did */
	unsigned score;
	int64_t until_us;
};

struct window {
	int64_t taken_until_us[WINDOW_SEATS_MAX];
	struct window_waiter *oldest, *newest;
	/* the one waiter with a timeout: it gives out the seats of slow calls */
	struct window_waiter *watcher;
	unsigned turn_calls; /* ended since a waiter last got a seat */
	int64_t turn_until_us;
};

struct window_seat {
	size_t index;
	int64_t until_us; /* 0: the call has no seat */
};

void window_note_reply(struct member_pace *pace, const Craton__Reply *reply, int64_t now_us);
/* Before a call. May wait, without the lock, and then updates *now_us. */
struct window_seat window_enter(struct group *group, int64_t *now_us);
/* After the call, on the same thread. The result must be passed to window_wake. */
struct window_waiter *window_leave(struct group *group, struct window_seat seat, int64_t now_us);
/* With the lock free, for the woken thread needs it. Accepts NULL. */
void window_wake(struct window_waiter *waiter);
