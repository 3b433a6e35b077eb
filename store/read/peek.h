/* Reads a setting from a state folder without opening its directory (directory.h). */
#pragma once
#include "common/base/buf.h"
#include "common/base/err.h"

/* Appends the value of the setting `name` to `out`. The folder's node may be running. The row's
 * hash is not verified, so the value may guide a choice but proves nothing. Returns ERR_NOT_FOUND
 * if there is no directory or no such setting, and ERR_IO or ERR_DAMAGED if it cannot be read. */
enum err directory_peek_setting(const char *folder, const char *name, struct buf *out);
