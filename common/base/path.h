/* Paths as values, which need no buffer of the caller and no free(). A text of PATH_MAX bytes or
 * more is cut. */
#pragma once
#include <limits.h>
#include <stdbool.h>

struct path {
	char text[PATH_MAX];
};

struct path path_format(const char *format, ...) __attribute__((format(printf, 1, 2)));
/* A file of a folder, which may end with a slash. */
struct path path_join(const char *folder, const char *name);
/* From the current folder, and without slashes at its end. */
struct path path_absolute(const char *path);
/* As dirname(3): "." for NULL or a bare name. */
struct path path_parent(const char *path);
bool path_exists(struct path path);
/* Known not to exist. A file in a folder that cannot be searched neither exists nor is absent. */
bool path_is_absent(const char *path);
