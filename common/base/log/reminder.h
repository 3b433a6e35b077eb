/* Limits on how often an event is logged. */
#pragma once
#include <stdbool.h>
#include <stdint.h>

/* When to log a condition that lasts: when it begins, when its reason changes, and every ten
 * minutes from then on. */
struct reminder {
	uint64_t reason;   /* a hash of the text that was logged last */
	int64_t logged_ms; /* when; 0: never */
};
/* Whether `reason` is due to be logged now; it counts as logged then. A reason that keeps changing
 * is due every ten seconds. One thread at a time. */
bool reminder_is_due(struct reminder *reminder, const char *reason);
/* The condition is over: its next beginning is logged at once. */
void reminder_reset(struct reminder *reminder);

/* Log lines that strangers can bring about: at most one a second of a kind, with how many were left
 * out. */
struct seldom {
	_Atomic int64_t told_ms;
	_Atomic unsigned untold;
};
/* false: not now, and it is counted. true: *untold were left out since the last line. Any
 * thread. */
bool seldom_may_tell(struct seldom *seldom, unsigned *untold);
