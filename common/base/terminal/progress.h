/* Shows the progress of a slow command. `struct progress` rewrites one line on a terminal.
 * `struct progress_lines` paces separate lines, which also suit a log file or a pipe. */
#pragma once
#include "common/base/clock.h"

/* A progress line on stderr that is rewritten in place. It appears only after the command has run
 * for a second, and only if stderr is a terminal. */
struct progress {
	/* The earliest time at which the line may be written again (clock_ms). */
	int64_t next_ms;

	bool is_terminal, is_shown;
};

void progress_begin(struct progress *progress);

/* Replaces the text of the progress line. The call is ignored during the first second, and within
 * 200 ms of the last update. */
void progress_show(struct progress *progress, const char *format, ...)
	__attribute__((format(printf, 2, 3)));

/* Erases the progress line, if it was shown. */
void progress_end(struct progress *progress);

/* Limits how often a long wait prints a line about its current step. Each step gets a separate
 * line, so the output also suits a log file or a pipe. The caller starts with a zeroed struct. */
struct progress_lines {
	/* The earliest time for the next line, or 0 before the first call. */
	deadline_ms next;

	/* The text of the line that was printed last. */
	char last[512];
};

/* Returns true if the caller should print `text` now, and then records it as printed. That is the
 * case if `text` differs from the last line, and two seconds have passed since that line or since
 * the first call. */
bool progress_take_line(struct progress_lines *lines, const char *text);
