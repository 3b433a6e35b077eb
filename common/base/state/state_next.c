#include "common/base/state/state_next.h"
#include "common/base/file.h"
#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#define NEXT_FOLDER "next"
#define ADOPTED_FOLDER "adopted"
#define FOLDERS_DEPTH_MAX 4

/* Files of the old contents that the new ones never have. SQLite would take its own beside a new
 * database for that one's. */
static const char *const outdated[] = { "directory.db-wal",    "directory.db-shm", "log.db-wal",
	                                "log.db-shm",          "acquaintances",    "later-era",
	                                STATE_NEXT_DOMAIN_NOTE };

static int open_state_folder(const char *path)
{
	return open(path, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
}

static int open_folder_at(int above, const char *name)
{
	return openat(above, name, O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);
}

static bool is_folder_at(int above, const char *name)
{
	struct stat st;
	return fstatat(above, name, &st, AT_SYMLINK_NOFOLLOW) == 0 && S_ISDIR(st.st_mode);
}

/* Does something with each entry of a folder, until it fails. Takes `fd`. */
static bool visit(int fd, int depth,
                  bool (*entry)(int folder, const char *name, int depth, int context), int context)
{
	DIR *folder = fd >= 0 && depth > 0 ? fdopendir(fd) : NULL;
	bool is_good = folder;
	if (!folder && fd >= 0)
		close(fd);
	for (struct dirent *at; is_good && (at = readdir(folder));)
		if (strcmp(at->d_name, ".") != 0 && strcmp(at->d_name, "..") != 0)
			is_good = entry(dirfd(folder), at->d_name, depth - 1, context);
	int saved = errno;
	if (folder)
		closedir(folder);
	errno = saved;
	return is_good;
}

/* ------------------------------------------------------------------ removing */

static bool remove_entry(int folder, const char *name, int depth, int context)
{
	if (!is_folder_at(folder, name))
		return unlinkat(folder, name, 0) == 0 || errno == ENOENT;
	return visit(open_folder_at(folder, name), depth, remove_entry, context) &&
	       unlinkat(folder, name, AT_REMOVEDIR) == 0;
}

void state_next_drop(const char *folder)
{
	int fd = open_state_folder(folder);
	if (fd < 0)
		return;
	if (is_folder_at(fd, NEXT_FOLDER))
		remove_entry(fd, NEXT_FOLDER, FOLDERS_DEPTH_MAX, 0);
	close(fd);
}

enum err state_next_begin(const char *folder, char **path, struct complaint *complaint)
{
	state_next_drop(folder);
	*path = file_path(folder, NEXT_FOLDER);
	if (!*path)
		return complain(complaint, ERR_NO_MEMORY, "out of memory");
	if (mkdir(*path, 0700) == 0)
		return ERR_OK;
	enum err err = complain(complaint, ERR_IO, "%s: cannot be made: %s", *path,
	                        strerror(errno));
	free(*path);
	*path = NULL;
	return err;
}

/* ------------------------------------------------------------------ adopting */

static bool force_entry(int folder, const char *name, int depth, int context)
{
	bool is_folder = is_folder_at(folder, name);
	int fd = is_folder ? open_folder_at(folder, name)
	                   : openat(folder, name, O_RDONLY | O_NOFOLLOW | O_CLOEXEC);
	bool is_forced = fd >= 0 && fsync(fd) == 0;
	if (is_forced && is_folder)
		return visit(fd, depth, force_entry, context);
	if (fd >= 0)
		close(fd);
	return is_forced;
}

static bool move_entry(int folder, const char *name, int depth, int to);

/* The folder itself stays where there is one: its old files are removed by their owner. */
static bool move_folder(int folder, const char *name, int depth, int to)
{
	if (mkdirat(to, name, 0700) != 0 && errno != EEXIST)
		return false;
	int target = open_folder_at(to, name);
	bool is_moved = target >= 0 &&
	                visit(open_folder_at(folder, name), depth, move_entry, target) &&
	                fsync(target) == 0 && fsync(to) == 0;
	if (target >= 0)
		close(target);
	return is_moved && unlinkat(folder, name, AT_REMOVEDIR) == 0;
}

static bool move_entry(int folder, const char *name, int depth, int to)
{
	if (is_folder_at(folder, name))
		return move_folder(folder, name, depth, to);

	/* A power failure can leave a file with both names, and rename then removes neither. */
	return renameat(folder, name, to, name) == 0 && remove_entry(folder, name, depth, 0);
}

/* The adoption is durable before an outdated file goes, also if its process was killed. The
 * outdated files go for good before a new one comes. */
static bool move_in(int folder)
{
	if (fsync(folder) != 0)
		return false;
	for (size_t i = 0; i < sizeof outdated / sizeof *outdated; i++)
		if (unlinkat(folder, outdated[i], 0) != 0 && errno != ENOENT)
			return false;
	return fsync(folder) == 0 &&
	       visit(open_folder_at(folder, ADOPTED_FOLDER), FOLDERS_DEPTH_MAX, move_entry,
	             folder) &&
	       fsync(folder) == 0 && unlinkat(folder, ADOPTED_FOLDER, AT_REMOVEDIR) == 0;
}

static enum err finish(const char *path, int folder, struct complaint *complaint)
{
	if (!is_folder_at(folder, ADOPTED_FOLDER) || move_in(folder))
		return ERR_OK;
	return complain(complaint, ERR_IO,
	                "%s: its new contents are complete, in %s/" ADOPTED_FOLDER
	                ", but can't be put in place: %s. Correct that "
	                "and start the node, which completes the step",
	                path, path, strerror(errno));
}

/* Their removal is repeated when an adoption is. */
static bool has_outdated(int folder)
{
	for (size_t i = 0; i < sizeof outdated / sizeof *outdated; i++) {
		if (faccessat(folder, outdated[i], F_OK, 0) != 0)
			continue;
		errno = ETXTBSY; /* a database was not closed */
		return true;
	}
	return false;
}

static bool is_complete(int folder)
{
	int next = open_folder_at(folder, NEXT_FOLDER);
	bool is = next >= 0 && !has_outdated(next);
	if (next >= 0)
		close(next);
	return is;
}

enum err state_next_adopt(const char *folder, struct complaint *complaint)
{
	int fd = open_state_folder(folder);
	bool is_adopted = fd >= 0 && is_complete(fd) &&
	                  force_entry(fd, NEXT_FOLDER, FOLDERS_DEPTH_MAX, 0) &&
	                  renameat(fd, NEXT_FOLDER, fd, ADOPTED_FOLDER) == 0;
	enum err err = is_adopted ? ERR_OK
	                          : complain(complaint, ERR_IO,
	                                     "%s/" NEXT_FOLDER ": cannot be adopted: %s", folder,
	                                     strerror(errno));
	if (err == ERR_OK)
		err = finish(folder, fd, complaint);
	if (fd >= 0)
		close(fd);
	return err;
}

enum err state_next_finish(const char *folder, struct complaint *complaint)
{
	int fd = open_state_folder(folder);
	if (fd < 0)
		return complain(complaint, ERR_IO, "%s: cannot be opened: %s", folder,
		                strerror(errno));
	enum err err = finish(folder, fd, complaint);
	if (is_folder_at(fd, NEXT_FOLDER))
		remove_entry(fd, NEXT_FOLDER, FOLDERS_DEPTH_MAX, 0);
	close(fd);
	return err;
}

struct path state_next_find_file(const char *folder, const char *name)
{
	struct path adopted = path_format("%s/" ADOPTED_FOLDER "/%s", folder, name);
	return path_exists(adopted) ? adopted : path_format("%s/%s", folder, name);
}
