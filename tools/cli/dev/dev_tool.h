/* Explains the failure of a program that `craton dev` has run, by the last line of its log. */
#pragma once
#include "common/base/child.h"
#include "common/base/err.h"

#define DEV_TOOL_LINE_SIZE 400

/* Copies the last line of the log that is not empty, or "" if there is none. */
void dev_tool_read_reason(const char *log, char line[DEV_TOOL_LINE_SIZE]);

/* Waits for `pid`, which child_start has returned for `child`. Unless it exits with 0, returns
 * ERR_IO and a complaint that begins with `what`. */
enum err dev_tool_wait(const struct child *child, pid_t pid, const char *what,
                       struct complaint *complaint);
