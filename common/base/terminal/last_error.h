/* Remembers the last error that a command has printed on stderr, so that --json can repeat it.
 * Commands print their errors in many places, also in forked children, so the text is taken where
 * it is printed (common/base/terminal/output.h). */
#pragma once
#include "common/base/err.h"

/* Starts to remember the messages that begin with `program` and a colon, except warnings. Call it
 * before any thread is started. The string is not copied. */
void last_error_watch(const char *program);

/* Remembers `message` if it is an error of the watched program. Any thread may call it. */
void last_error_note(const char *message);

/* Returns the first line of the last error, without the program's name. It is empty if there was
 * none. */
struct complaint last_error_get(void);
