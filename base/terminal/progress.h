/* A line on the terminal that says how far a command is, once it has taken longer than a second. Nothing where stderr is no terminal. */
#pragma once
#include "base/clock.h"

struct progress {
	int64_t next_ms;         /* when the line may change */
	bool is_terminal, is_shown;
};
void progress_begin(struct progress *progress);
void progress_show(struct progress *progress, const char *format, ...) __attribute__((format(printf, 2, 3)));
void progress_end(struct progress *progress); /* the line goes */
