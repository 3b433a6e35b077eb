/* File paths that are passed and returned by value, so the caller needs no buffer and frees
 * nothing. A path of PATH_MAX bytes or more is silently truncated. */
#pragma once
#include <limits.h>
#include <stdbool.h>

struct path {
	char text[PATH_MAX];
};

struct path path_format(const char *format, ...) __attribute__((format(printf, 1, 2)));

/* Returns the path of `name` in `folder`. A slash is added between them, unless `folder` is empty
 * or already ends with one. */
struct path path_join(const char *folder, const char *name);

/* Returns `path` as an absolute path without trailing slashes. A relative path starts from the
 * current folder. Symbolic links and ".." are not resolved. */
struct path path_absolute(const char *path);

/* Returns the folder that contains `path`, as dirname(3) does. The result is "." if `path` is NULL
 * or has no slash. */
struct path path_parent(const char *path);

bool path_exists(struct path path);

/* Returns true only if the file is known not to exist (ENOENT). For a file in a folder that this
 * process may not search, both path_exists and path_is_absent return false. */
bool path_is_absent(const char *path);
