#include "tools/cli/key/wrapped/locked_file.h"
#include "common/base/file.h"
#include "tools/keys/wrapped_file.h"
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/file.h>
#include <sys/xattr.h>
#include <unistd.h>

/* the lock makes one name enough, and the next run removes what a killed one has left */
#define DRAFT_NAME ".craton-rewrap"
#define ACL_ATTRIBUTE "system.posix_acl_access"
#define READ_FLAGS (O_RDONLY | O_CLOEXEC | O_NOCTTY | O_NONBLOCK | O_NOFOLLOW)

/* ---- the old file */

static bool lock_folder(const struct locked_file *file)
{
	if (flock(file->folder, LOCK_EX | LOCK_NB) == 0)
		return true;
	if (errno == EWOULDBLOCK)
		fprintf(stderr,
		        "craton: waiting for another process, which has locked the folder %s/\n",
		        file->folder_path);
	return flock(file->folder, LOCK_EX) == 0;
}

enum err locked_file_open(const char *path, struct locked_file *file, struct complaint *complaint)
{
	*file = (struct locked_file){ .folder = -1, .fd = -1 };
	if (!realpath(path, file->folder_path))
		return complain(complaint, ERR_IO, "%s", strerror(errno));
	char *slash = strrchr(file->folder_path, '/');
	*slash = '\0';
	file->name = slash + 1;
	file->folder = open(*file->folder_path ? file->folder_path : "/",
	                    O_RDONLY | O_DIRECTORY | O_CLOEXEC);
	if (file->folder < 0 || !lock_folder(file))
		return complain(complaint, ERR_IO, "its folder cannot be locked: %s",
		                strerror(errno));
	file->fd = openat(file->folder, file->name, READ_FLAGS);
	if (file->fd < 0 || fstat(file->fd, &file->status) != 0)
		return complain(complaint, ERR_IO, "%s", strerror(errno));
	if (!S_ISREG(file->status.st_mode) || file->status.st_size > WRAPPED_TEXT_SIZE_MAX)
		return complain(complaint, ERR_CONFIG,
		                "it is not a file that `craton key wrap` has written");
	return ERR_OK;
}

void locked_file_close(struct locked_file *file)
{
	if (file->fd >= 0)
		close(file->fd);
	if (file->folder >= 0)
		close(file->folder);
}

enum err locked_file_read(const struct locked_file *file, const char *name, struct buf *out,
                          struct complaint *complaint)
{
	uint8_t piece[4096];
	ssize_t got = -1;
	int fd = openat(file->folder, name, READ_FLAGS);
	while (fd >= 0 && !out->failed && (got = read(fd, piece, sizeof piece)) > 0)
		buf_add(out, piece, (size_t)got);
	int error = out->failed ? EFBIG : got < 0 ? errno : 0;
	if (fd >= 0)
		close(fd);
	return error ? complain(complaint, error == ENOENT ? ERR_NOT_FOUND : ERR_IO, "%s",
	                        strerror(error))
	             : ERR_OK;
}

/* ---- the new file */

/* An access control list must be copied: without it the same mode would grant other rights. Other
 * attributes, such as a label of SELinux, are copied where this user may. */
static bool copy_extended_attributes(int from, int to)
{
	static char names[XATTR_LIST_MAX], value[XATTR_SIZE_MAX];
	ssize_t names_size = flistxattr(from, names, sizeof names);
	fremovexattr(to, ACL_ATTRIBUTE); /* the folder's default */
	for (const char *name = names; names_size > 0 && name < names + names_size;
	     name += strlen(name) + 1) {
		ssize_t size = fgetxattr(from, name, value, sizeof value);
		if ((size < 0 || fsetxattr(to, name, value, (size_t)size, 0) != 0) &&
		    strcmp(name, ACL_ATTRIBUTE) == 0)
			return false;
	}
	return true;
}

static enum err fill_draft(const struct locked_file *file, int draft, const char *name,
                           struct bytes text, struct complaint *complaint)
{
	if (fchown(draft, file->status.st_uid, file->status.st_gid) != 0)
		return complain(
			complaint, ERR_IO,
			"its owner and group cannot be kept: %s; run this as its owner or as root",
			strerror(errno));
	if (!copy_extended_attributes(file->fd, draft) ||
	    !file_fill(draft, text.data, text.size, file->status.st_mode & ALLPERMS, (uid_t)-1,
	               (gid_t)-1) ||
	    renameat(file->folder, DRAFT_NAME, file->folder, name) != 0)
		return complain(complaint, ERR_IO,
		                "it is unchanged, because the new file cannot be written: %s",
		                strerror(errno));
	return ERR_OK;
}

enum err locked_file_write(const struct locked_file *file, const char *name, struct bytes text,
                           struct complaint *complaint)
{
	unlinkat(file->folder, DRAFT_NAME, 0);
	int draft = openat(file->folder, DRAFT_NAME, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
	if (draft < 0)
		return complain(complaint, ERR_IO,
		                "it is unchanged, because no file can be created in its folder: %s",
		                strerror(errno));
	enum err err = fill_draft(file, draft, name, text, complaint);
	close(draft);
	if (err != ERR_OK)
		unlinkat(file->folder, DRAFT_NAME, 0);
	return err;
}
