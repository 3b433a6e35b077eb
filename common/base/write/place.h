/* Finds the place that a path names for writing. This is the one rule for symbolic links, and it
 * applies to each part of a path:
 *
 *   - A link of this process's user, or of root, is followed.
 *   - Root follows another user's link only to a file or folder of that user, or to a free name in
 *     such a folder. Otherwise that user could choose which file root overwrites.
 *   - In a sticky folder that all may write, such as /tmp, no process follows another user's link,
 *     unless that user owns the folder.
 *
 * The place's folder is held open, so a link that appears after the check redirects nothing. */
#pragma once
#include "common/base/err.h"
#include "common/base/path.h"
#include <sys/stat.h>

struct file_place {
	/* The folder, opened with O_PATH, and the file's name in it. */
	int folder;
	char name[NAME_MAX + 1];

	/* The absolute path, without links. */
	struct path path;

	/* `status` is valid if the file exists. */
	bool exists;
	struct stat status;

	/* True if the last part of the given path is a link. */
	bool is_behind_link;
};

/* Only the last part of `path` may be missing. Returns false and sets errno on failure, to EPERM
 * for a link that may not be followed. The place is then closed. */
bool file_place_open(const char *path, struct file_place *out);

/* Closes the folder, unless it is closed already. errno is preserved. */
void file_place_close(struct file_place *place);

/* Returns true if `user` is neither root nor this process's user. */
bool file_is_other_user(uid_t user);

/* Returns true if another user has put the file into a folder like /tmp. */
bool file_place_is_planted(const struct file_place *place);

/* Syncs the folder. It is no error if its file system syncs no folders. Returns false and sets
 * errno on failure, to EACCES if the folder may not be read. */
bool file_place_sync(const struct file_place *place);

/* Returns `path` without links. Use it in place of realpath(3) for a file that will be written. If
 * file_place_open fails, `path` is returned unchanged, so that the write reports the reason. */
struct path file_resolve(const char *path);

/* Returns true if a write to one path replaces the file of the other too. */
bool file_is_same_place(const char *first, const char *second);

/* Returns ERR_REFUSED if `path` has a link that may not be followed. A command calls it to fail
 * before its first change. */
enum err file_check_links(const char *path, struct complaint *complaint);

/* Like file_check_links, but also refuses a file that another user has put into a folder like /tmp.
 * A command calls it before it reuses a file from an earlier run. */
enum err file_check_leftover(const char *path, struct complaint *complaint);

/* These work like open(2) with O_CLOEXEC and like chown(2), under the rule for links. file_open is
 * for output that is appended, or that may go to a pipe. */
int file_open(const char *path, int flags, unsigned mode);
int file_chown(const char *path, uid_t user, gid_t group);

/* Sets errno to EPERM, keeps the reason for file_strerror, and returns false. */
bool file_refuse(const char *format, ...) __attribute__((format(printf, 1, 2)));
