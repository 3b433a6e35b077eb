#include "tools/cli/key/wrapped/locked_file.h"
#include "common/base/write/draft.h"
#include "tools/keys/wrapped_file.h"
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/file.h>
#include <unistd.h>

/* A killed command of release 0.5.0 or earlier has left its draft under this name. */
#define FORMER_DRAFT_NAME ".craton-rewrap"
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
	struct file_place place;
	*file = (struct locked_file){ .folder = -1, .fd = -1 };
	if (!file_place_open(path, &place))
		return complain(complaint, ERR_IO, "%s", file_strerror(errno));

	file_place_close(&place);
	snprintf(file->folder_path, sizeof file->folder_path, "%s", place.path.text);
	char *slash = strrchr(file->folder_path, '/');
	*slash = '\0';
	file->name = slash + 1;
	file->folder = file_open(*file->folder_path ? file->folder_path : "/",
	                         O_RDONLY | O_DIRECTORY, 0);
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

static enum err report_unsynced(struct complaint *complaint)
{
	return complain(complaint, ERR_IO,
	                "its folder cannot be synced: %s; keep the earlier version of the key, and "
	                "repeat the command",
	                strerror(errno));
}

enum err locked_file_sync(const struct locked_file *file, struct complaint *complaint)
{
	return fsync(file->folder) == 0 ? ERR_OK : report_unsynced(complaint);
}

enum err locked_file_write(const struct locked_file *file, const char *name, struct bytes text,
                           struct complaint *complaint)
{
	/* The secret in the file is encrypted, so a file that all may read stays so. */
	struct path model = path_format("%s/%s", file->folder_path, file->name);
	const struct file_options options = { FILE_ACCESS(file->status.st_mode & ACCESSPERMS,
		                                          FILE_KEEP_OWNER),
		                              .model = model.text, .refuses_link = true };
	unlinkat(file->folder, FORMER_DRAFT_NAME, 0);

	struct file_draft draft;
	struct path path = path_format("%s/%s", file->folder_path, name);
	bool is_written = file_draft_write(path.text, text, &options, &draft) &&
	                  file_draft_commit(&draft);
	file_draft_close(&draft);
	if (is_written)
		return ERR_OK;

	if (draft.is_committed)
		return report_unsynced(complaint);
	return complain(complaint, ERR_IO,
	                "it is unchanged, because the new file cannot be written: %s",
	                file_strerror(errno));
}
