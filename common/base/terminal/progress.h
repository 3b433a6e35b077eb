/* A line on the terminal that says how far a command is, once it has taken longer than a second.
 * Nothing where stderr is no terminal. */
#pragma once
#include "common/base/clock.h"

struct progress {
	int64_t next_ms; /* when the line may change */
	bool is_terminal, is_shown;
};
void progress_begin(struct progress *progress);
void progress_show(struct progress *progress, const char *format, ...)
	__attribute__((format(printf, 2, 3)));
void progress_end(struct progress *progress); /* the line goes */

/* For a long wait in steps, each of which gets a line of its own, also in a log or a pipe. All zero
 * at first. */
struct progress_lines {
	deadline_ms next;
	char last[512];
};
/* True if `text` gets a line now: it differs from the last one, and two seconds have passed since
 * that line or the first call. */
bool progress_take_line(struct progress_lines *lines, const char *text);
