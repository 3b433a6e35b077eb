/* Keeps the daemon's latest log lines in memory, so that the status page and a request for
 * diagnosis can show them. All lines except debug lines are kept, whatever the log's level is.
 *
 * Any thread may read the history. Nothing is kept before log_history_start, or in a forked
 * child. */
#pragma once
#include "common/base/log/log.h"
#include "common/base/log/log_text.h"
#include <stddef.h>
#include <stdint.h>

/* The number of lines that are kept. A further line replaces the oldest. */
#define LOG_HISTORY_MAX 200

struct log_event {
	/* The time when the line was logged, in Unix milliseconds. */
	int64_t wall_ms;

	enum log_level level;
	char module[16];

	/* The event's name and its key=value pairs, in UTF-8 without control characters. */
	char text[LOG_TEXT_SIZE];
};

/* Starts to keep log lines, with an empty history. A second call in the same process does
 * nothing. */
void log_history_start(void);

/* Copies up to `count_max` of the newest lines to `out`, oldest first. Returns the number of lines
 * that were copied. */
size_t log_history_read(struct log_event *out, size_t count_max);
