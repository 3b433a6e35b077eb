/* Settings that come from a pipe, as in `-c <(COMMAND)`. A pipe can be read only once, but programs
 * look at their settings several times. So its text is kept until the process ends. */
#pragma once
#include "common/base/buf.h"
#include "common/base/err.h"

/* Returns true if `path` leads to a pipe, with or without a name. */
bool config_is_pipe(const char *path);

/* Works like file_read, but waits until the writer of a pipe has closed it. Returns ERR_CLOSED if
 * the pipe was closed without a text, or has had no writer for a minute. */
enum err config_read_text(const char *path, struct buf *out);
