#include "common/wire/client_config_search.h"
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

const char *config_system_file = CONFIG_SYSTEM_FILE;

/* From the environment only what is an absolute path (XDG Base Directory Specification): no other
 * is the same for all of a program's life. */
static bool in_folder(struct config_candidate *place, const char *variable, const char *name)
{
	const char *folder = secure_getenv(variable);
	bool is_absolute = folder && *folder == '/';
	return is_absolute && snprintf(place->path, sizeof place->path, "%s/%s", folder, name) <
	                              (int)sizeof place->path;
}

static bool find_path(size_t number, struct config_candidate *place)
{
	*place = (struct config_candidate){ .is_foreign = false };
	if (number == 0)
		return in_folder(place, "XDG_CONFIG_HOME", "craton/craton.conf");
	if (number == 1)
		return in_folder(place, "HOME", ".config/craton/craton.conf");
	snprintf(place->path, sizeof place->path, "%s", config_system_file);
	return true;
}

/* 0 or an errno. */
static int try_to_read(struct config_candidate *place)
{
	struct stat status;
	char byte;
	int fd = open(place->path, O_RDONLY | O_CLOEXEC | O_NOCTTY | O_NONBLOCK);
	if (fd < 0)
		return errno;
	int trouble = fstat(fd, &status) < 0     ? errno
	              : S_ISDIR(status.st_mode)  ? EISDIR
	              : !S_ISREG(status.st_mode) ? EINVAL
	                                         : 0;
	if (!trouble && read(fd, &byte, 1) < 0)
		trouble = errno;
	place->is_foreign = !trouble && status.st_uid != 0 && status.st_uid != geteuid();
	close(fd);
	return trouble;
}

/* Of this process, and not of the file: the next one would be no better. */
static bool is_passing(int trouble)
{
	return trouble == EMFILE || trouble == ENFILE || trouble == ENOMEM;
}

enum err config_place_look(size_t number, struct config_candidate *place, struct complaint *why)
{
	struct stat status;
	int trouble = find_path(number, place) ? try_to_read(place) : ENOENT;
	if (!trouble)
		return ERR_OK;
	bool is_there = trouble != ENOTDIR && place->path[0] && lstat(place->path, &status) == 0;
	if (is_there || (trouble != ENOENT && trouble != ENOTDIR))
		complain(why, ERR_IO, "%s: cannot be read: %s", place->path,
		         trouble == ENOENT   ? "a link to a file that is not there"
		         : trouble == EINVAL ? "not a file"
		                             : strerror(trouble));
	return is_passing(trouble) ? ERR_IO : is_there ? ERR_REFUSED : ERR_NOT_FOUND;
}
