/* Edits single lines of a settings file. The file is replaced atomically, and keeps its other
 * lines, its line ends, its owner and its mode.
 *
 * `section` is the text between the brackets of a section header, such as "member a". The
 * functions can fail with ERR_IO, ERR_TOO_BIG, ERR_NO_MEMORY, or ERR_CONFIG for a file in UTF-16.
 * They then write the reason to `complaint`. */
#pragma once
#include "common/base/err.h"

/* Sets `key` to `value` in a section of the settings file at `path`. An existing line for `key` is
 * replaced. Otherwise the new line goes below the line of the key `neighbour`. If that key is
 * missing too, a new section is added at the end of the file. Returns ERR_CONFIG if `value`
 * contains a control character. */
enum err config_set(const char *path, const char *section, const char *key, const char *value,
                    const char *neighbour, struct complaint *complaint);

/* Adds `text`, whose lines end with a newline, at the end of the settings file at `path`. */
enum err config_append(const char *path, const char *text, struct complaint *complaint);

/* Removes a section's header and settings from the settings file at `path`. Returns ERR_OK also if
 * the file has no such section. */
enum err config_remove_section(const char *path, const char *section, struct complaint *complaint);
