/* Edits single lines of a settings file. The file is replaced atomically, and keeps its other
 * lines, its owner and its mode.
 *
 * `section` is the text between the brackets of a section header, such as "member a". Both
 * functions can fail with ERR_IO or ERR_NO_MEMORY, and then write the reason to `complaint`. */
#pragma once
#include "common/base/err.h"

/* Sets `key` to `value` in a section of the settings file at `path`. An existing line for `key` is
 * replaced. Otherwise the new line goes below the line of the key `neighbour`. If that key is
 * missing too, a new section is added at the end of the file. Returns ERR_CONFIG if `value`
 * contains a control character. */
enum err config_set(const char *path, const char *section, const char *key, const char *value,
                    const char *neighbour, struct complaint *complaint);

/* Removes the line of `key`, and the section header above it, from the settings file at `path`. The
 * caller must know that `key` is the section's only setting. Returns ERR_OK also if the file has no
 * such setting. */
enum err config_remove_section(const char *path, const char *section, const char *key,
                               struct complaint *complaint);
