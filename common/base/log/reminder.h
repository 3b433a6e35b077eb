/* Two rate limits for log lines. `struct reminder` is for a condition that lasts, and
 * `struct seldom` is for an event that may occur very often. Both start as all zero. */
#pragma once
#include <stdbool.h>
#include <stdint.h>

/* Decides when to log a condition that lasts: when the condition begins, when its reason changes,
 * and every ten minutes after that. */
struct reminder {
	/* A hash of the reason that was logged last. */
	uint64_t reason;

	/* The time of the last log line (clock_ms), or 0 if the condition has not been logged. */
	int64_t logged_ms;
};

/* Returns true if the caller should log `reason` now, and then records it as logged. An unchanged
 * reason is due every ten minutes. A changed reason is due ten seconds after the last line. Only
 * one thread at a time may use a reminder. */
bool reminder_is_due(struct reminder *reminder, const char *reason);

/* Records that the condition has ended. If it begins again, it is logged at once. */
void reminder_reset(struct reminder *reminder);

/* Limits one kind of log line to one per second, and counts the lines that were suppressed. Use it
 * for events that an unauthenticated peer can cause, so that the peer cannot flood the log. */
struct seldom {
	/* The time of the last log line (clock_ms), or 0 if there has been none. */
	_Atomic int64_t told_ms;

	/* The number of lines that were suppressed since the last log line. */
	_Atomic unsigned untold;
};

/* Returns true if the caller may log its line now, and sets *untold to the number of lines
 * suppressed since the last one. Otherwise counts the line as suppressed and returns false. Any
 * thread may call it. */
bool seldom_may_tell(struct seldom *seldom, unsigned *untold);
