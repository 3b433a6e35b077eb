/* The daemon's latest log lines of level info and above, kept in memory whatever the level of its
 * log is. Any thread. Off until log_history_start(), and off in a forked child. */
#pragma once
#include "common/base/log/log.h"
#include "common/base/log/log_text.h"
#include <stddef.h>
#include <stdint.h>

#define LOG_HISTORY_MAX 200

struct log_event {
	int64_t wall_ms;
	enum log_level level;
	char module[16];
	char text[LOG_TEXT_SIZE]; /* the event and its facts: UTF-8 without control characters */
};

/* Begins with an empty history. Does nothing if this process has called it before. */
void log_history_start(void);
/* Copies the newest `count_max` lines, oldest first, and returns how many there are. */
size_t log_history_read(struct log_event *out, size_t count_max);
