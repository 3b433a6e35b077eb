#include "common/base/path.h"
#include <errno.h>
#include <libgen.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

struct path path_format(const char *format, ...)
{
	struct path path;
	va_list arguments;
	va_start(arguments, format);
	vsnprintf(path.text, sizeof path.text, format, arguments);
	va_end(arguments);
	return path;
}

struct path path_join(const char *folder, const char *name)
{
	return path_format("%s%s%s", folder,
	                   *folder && folder[strlen(folder) - 1] != '/' ? "/" : "", name);
}

struct path path_absolute(const char *path)
{
	char here[PATH_MAX];
	struct path whole = *path == '/' || !getcwd(here, sizeof here)
	                            ? path_format("%s", path)
	                            : path_format("%s/%s", here, path);
	for (size_t size = strlen(whole.text); size > 1 && whole.text[size - 1] == '/'; size--)
		whole.text[size - 1] = '\0';
	return whole;
}

struct path path_parent(const char *path)
{
	struct path copy = path_format("%s", path ? path : "");
	return path_format("%s", dirname(copy.text));
}

bool path_exists(struct path path)
{
	return access(path.text, F_OK) == 0;
}

bool path_is_absent(const char *path)
{
	return access(path, F_OK) != 0 && errno == ENOENT;
}
