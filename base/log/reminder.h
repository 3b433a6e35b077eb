/* When to log a condition that lasts: when it begins, when its reason changes, and every ten minutes from then on. */
#pragma once
#include <stdbool.h>
#include <stdint.h>

struct reminder {
	uint64_t reason;     /* a hash of the text that was logged last */
	int64_t logged_ms;   /* when; 0: never */
};
/* Whether `reason` is due to be logged now; it counts as logged then. A reason that keeps changing is due every ten seconds. One thread at
 * a time. */
bool reminder_is_due(struct reminder *reminder, const char *reason);
/* The condition is over: its next beginning is logged at once. */
void reminder_reset(struct reminder *reminder);
