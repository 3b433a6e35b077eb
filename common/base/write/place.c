#include "common/base/write/place.h"
#include "common/base/file.h"
#include "common/base/text/shell_word.h"
#include <errno.h>
#include <fcntl.h>
#include <linux/magic.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>
#include <sys/vfs.h>
#include <unistd.h>

/* The kernel's limit for the links in one path. */
#define LINKS_MAX 40

/* ---- reasons */

/* The reason for this thread's latest refusal. file_place_open clears it. */
static _Thread_local char refusal[512];

bool file_refuse(const char *format, ...)
{
	va_list arguments;
	va_start(arguments, format);
	vsnprintf(refusal, sizeof refusal, format, arguments);
	va_end(arguments);

	errno = EPERM;
	return false;
}

const char *file_strerror(int number)
{
	return number == EPERM && *refusal ? refusal : strerror(number);
}

static bool fail_with(int number)
{
	errno = number;
	return false;
}

/* ---- walking a path */

bool file_is_other_user(uid_t user)
{
	return user != 0 && user != geteuid();
}

bool file_place_is_planted(const struct file_place *place)
{
	const mode_t shared = S_ISVTX | S_IWOTH;
	struct stat folder;
	return file_is_other_user(place->status.st_uid) && fstat(place->folder, &folder) == 0 &&
	       (folder.st_mode & shared) == shared && folder.st_uid != place->status.st_uid;
}

/* The kernel makes the links in /proc, and their text need not be a path. */
static bool is_in_proc(const struct file_place *place)
{
	struct statfs system;
	return fstatfs(place->folder, &system) == 0 && system.f_type == PROC_SUPER_MAGIC;
}

/* Opens the file that the walk has found. Behind a link, it must still have the owner that was
 * checked. */
static int open_found(const struct file_place *place, int flags, unsigned mode)
{
	if (!is_in_proc(place))
		flags |= O_NOFOLLOW;

	struct stat status;
	int fd = openat(place->folder, place->name, flags | O_CLOEXEC, mode);
	if (fd < 0 || !place->exists || !place->is_behind_link)
		return fd;
	if (fstat(fd, &status) == 0 && status.st_uid == place->status.st_uid)
		return fd;

	close(fd);
	errno = EAGAIN;
	return -1;
}

static bool set_folder(struct file_place *place, int folder)
{
	file_place_close(place);
	place->folder = folder;
	return folder >= 0;
}

/* A file that is missing counts as belonging to the owner of its folder. */
static bool belongs_to(const struct file_place *place, uid_t user)
{
	struct stat folder;
	if (place->exists)
		return place->status.st_uid == user;
	return fstat(place->folder, &folder) == 0 && folder.st_uid == user;
}

static bool walk_path(struct file_place *place, const char *path, unsigned *link_count);

/* `place` is a link, which is open as `fd`. It becomes the link's target. */
static bool follow_link(struct file_place *place, int fd, unsigned *link_count)
{
	struct path link = place->path;
	struct path target = { "" };
	uid_t owner = place->status.st_uid;

	if (++*link_count > LINKS_MAX)
		return fail_with(ELOOP);
	if (file_place_is_planted(place))
		return file_refuse("%s is another user's link in a folder that all may write",
		                   link.text);
	if (readlinkat(fd, "", target.text, sizeof target.text - 1) < 0)
		return false;

	place->path = path_parent(link.text);
	if (!walk_path(place, target.text, link_count))
		return false;

	place->is_behind_link = true;
	if (geteuid() != 0 || owner == 0 || belongs_to(place, owner))
		return true;
	return file_refuse("a link is not root's, and its target has another owner; if the target "
	                   "is right, run `chown -h root %s`",
	                   shell_word_quote(link.text).text);
}

/* Finds out what place->name is in place->folder, and follows it if it is a link. */
static bool examine_name(struct file_place *place, unsigned *link_count)
{
	int fd = openat(place->folder, place->name, O_PATH | O_NOFOLLOW | O_CLOEXEC);
	place->exists = fd >= 0;
	place->is_behind_link = false;
	if (fd < 0)
		return errno == ENOENT;

	bool is_found = fstat(fd, &place->status) == 0;
	bool is_link = is_found && S_ISLNK(place->status.st_mode);

	/* In /proc, only a link to a regular file that still has a name is read as a path. */
	if (is_link && is_in_proc(place)) {
		is_found = fstatat(place->folder, place->name, &place->status, 0) == 0;
		is_link = is_found && S_ISREG(place->status.st_mode) && place->status.st_nlink;
	}
	if (is_link)
		is_found = follow_link(place, fd, link_count);

	close(fd);
	return is_found;
}

/* Sets the name to the first `size` bytes of `part`, and appends it to place->path. */
static bool set_name(struct file_place *place, const char *part, size_t size)
{
	if (size > NAME_MAX || strlen(place->path.text) + 1 + size >= PATH_MAX)
		return fail_with(ENAMETOOLONG);

	snprintf(place->name, sizeof place->name, "%.*s", (int)size, part);
	if (!size)
		snprintf(place->name, sizeof place->name, ".");

	if (strcmp(place->name, "..") == 0)
		place->path = path_parent(place->path.text);
	else if (strcmp(place->name, ".") != 0)
		place->path = path_join(place->path.text, place->name);
	return true;
}

/* A relative `path` starts in place->folder, whose own path is place->path. */
static bool walk_path(struct file_place *place, const char *path, unsigned *link_count)
{
	if (*path == '/') {
		place->path = path_format("/");
		if (!set_folder(place, open("/", O_PATH | O_CLOEXEC)))
			return false;
	}

	for (;;) {
		path += strspn(path, "/");
		size_t size = strcspn(path, "/");
		if (!set_name(place, path, size) || !examine_name(place, link_count))
			return false;

		path += size;
		if (!*path)
			return true;
		if (!set_folder(place, open_found(place, O_PATH | O_DIRECTORY, 0)))
			return false;
	}
}

bool file_place_open(const char *path, struct file_place *out)
{
	unsigned link_count = 0;
	*refusal = '\0';
	*out = (struct file_place){ .folder = -1 };
	if (!*path)
		return fail_with(ENOENT);

	if (*path != '/') {
		out->path = path_absolute("");
		if (!set_folder(out, open(".", O_PATH | O_CLOEXEC)))
			return false;
	}
	if (walk_path(out, path, &link_count))
		return true;

	file_place_close(out);
	return false;
}

void file_place_close(struct file_place *place)
{
	int number = errno;
	if (place->folder >= 0)
		close(place->folder);
	place->folder = -1;
	errno = number;
}

/* ---- using a place */

bool file_place_sync(const struct file_place *place)
{
	int fd = openat(place->folder, ".", O_RDONLY | O_DIRECTORY | O_CLOEXEC);
	if (fd < 0)
		return false;

	bool is_synced = fsync(fd) == 0 || errno == EINVAL;
	close(fd);
	return is_synced;
}

struct path file_resolve(const char *path)
{
	struct file_place place;
	if (!file_place_open(path, &place))
		return path_format("%s", path);

	file_place_close(&place);
	return place.path;
}

bool file_is_same_place(const char *first, const char *second)
{
	struct path resolved = file_resolve(first);
	return strcmp(resolved.text, file_resolve(second).text) == 0;
}

enum err file_check_links(const char *path, struct complaint *complaint)
{
	struct file_place place;
	if (!file_place_open(path, &place) && *refusal)
		return complain(complaint, ERR_REFUSED, "%s: %s", path, refusal);

	file_place_close(&place);
	return ERR_OK;
}

enum err file_check_leftover(const char *path, struct complaint *complaint)
{
	struct file_place place;
	if (!file_place_open(path, &place))
		return file_check_links(path, complaint);

	bool is_planted = place.exists && file_place_is_planted(&place);
	file_place_close(&place);
	if (!is_planted)
		return ERR_OK;
	return complain(complaint, ERR_REFUSED,
	                "%s is another user's file in a folder that all may write; use a folder "
	                "of your own",
	                path);
}

int file_open(const char *path, int flags, unsigned mode)
{
	struct file_place place;
	if (!file_place_open(path, &place))
		return -1;

	int fd = -1;
	if (place.is_behind_link && (flags & O_NOFOLLOW))
		errno = ELOOP;
	else
		fd = open_found(&place, flags, mode);

	file_place_close(&place);
	return fd;
}

int file_chown(const char *path, uid_t user, gid_t group)
{
	int fd = file_open(path, O_PATH, 0);
	if (fd < 0)
		return -1;

	int result = fchownat(fd, "", user, group, AT_EMPTY_PATH);
	close(fd);
	return result;
}

/* ---- folders */

/* A link whose target is missing is an error, because the target's disk may not be mounted. */
static bool provide_folder(const struct file_place *place, unsigned mode)
{
	if (place->exists)
		return S_ISDIR(place->status.st_mode) || fail_with(ENOTDIR);
	if (place->is_behind_link)
		return fail_with(ENOENT);
	return mkdirat(place->folder, place->name, mode) == 0 || errno == EEXIST;
}

/* The name of the last folder is synced even if it exists: its creator may have been killed. */
static bool make_one_folder(const char *path, unsigned mode, bool is_last)
{
	struct file_place place;
	bool is_made = file_place_open(path, &place) && provide_folder(&place, mode);
	if (is_made && (is_last || !place.exists)) {
		/* place.folder is not the parent if the path ends in "/" or ".". */
		struct path parent = path_join(place.name, "..");
		if (set_folder(&place, openat(place.folder, parent.text, O_PATH | O_CLOEXEC)))
			is_made = file_place_sync(&place) || errno == EROFS || errno == EACCES;
		else
			is_made = errno == EACCES;
	}

	file_place_close(&place);
	return is_made;
}

enum err file_make_folder(const char *path, unsigned mode)
{
	if (strlen(path) >= PATH_MAX) {
		errno = ENAMETOOLONG;
		return ERR_IO;
	}

	for (const char *slash = strchr(path, '/'); slash; slash = strchr(slash + 1, '/')) {
		struct path parent = path_format("%.*s", (int)(slash - path), path);
		if (*parent.text && !make_one_folder(parent.text, mode, false))
			return ERR_IO;
	}
	return make_one_folder(path, mode, true) ? ERR_OK : ERR_IO;
}
