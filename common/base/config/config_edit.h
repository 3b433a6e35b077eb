/* Changes of single lines in a settings file. All other lines, the file's owner and its mode stay,
 * and the file is replaced atomically. `section` is written as in the file: "member a". Errors:
 * ERR_IO, ERR_NO_MEMORY, with a complaint that names the file. */
#pragma once
#include "common/base/err.h"

/* Replaces the line of `key`. A new line goes below that of `neighbour`, or if that is missing too,
 * into a new section at the end. ERR_CONFIG if `value` has a control character. */
enum err config_set(const char *path, const char *section, const char *key, const char *value,
                    const char *neighbour, struct complaint *complaint);
/* Removes a section whose only setting is `key`. ERR_OK if there is none. */
enum err config_remove_section(const char *path, const char *section, const char *key,
                               struct complaint *complaint);
