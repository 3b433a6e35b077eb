#include "tools/cli/backup/backup_file.h"
#include "common/base/write/draft.h"
#include "common/base/text/format.h"
#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <unistd.h>

#define SUFFIX ".part"
#define SUFFIX_SIZE (1 + 2 * ID_SIZE + sizeof SUFFIX - 1) /* .ID.part */

static enum err fail(const struct backup_file *file, const char *doing, struct complaint *complaint)
{
	bool is_full = errno == ENOSPC || errno == EDQUOT || errno == EFBIG;
	return complain(complaint, is_full ? ERR_TOO_BIG : ERR_CONFIG, "%s: cannot %s: %s",
	                file->path, doing, file_strerror(errno));
}

bool backup_file_parse(const char *name, size_t *size, struct id *id)
{
	size_t all = strlen(name);
	if (all <= SUFFIX_SIZE || name[all - SUFFIX_SIZE] != '.' ||
	    strcmp(name + all - strlen(SUFFIX), SUFFIX) != 0)
		return false;
	*size = all - SUFFIX_SIZE;
	return hex_parse(id->bytes, ID_SIZE, name + *size + 1);
}

bool backup_file_can_resume(const char *folder, const char *name)
{
	struct stat status;
	struct path part = path_join(folder, name);
	return lstat(part.text, &status) == 0 && status.st_nlink == 1 &&
	       !file_is_other_user(status.st_uid);
}

static enum err name_part(struct backup_file *file, const struct id *id,
                          struct complaint *complaint)
{
	file->id = *id;
	if (snprintf(file->part, sizeof file->part, "%s.%s" SUFFIX, file->target.text,
	             hex_format(id->bytes, ID_SIZE).text) >= (int)sizeof file->part)
		return complain(complaint, ERR_CONFIG, "%.200s…: the path is too long", file->path);
	return ERR_OK;
}

static bool find_unfinished(const struct backup_file *file, struct id *id)
{
	const char *name = basename(file->target.text);
	size_t size, expected = strlen(name);
	bool found = false;
	struct path parent = path_parent(file->target.text);
	DIR *folder = opendir(parent.text);
	for (struct dirent *entry; folder && !found && (entry = readdir(folder));)
		found = strncmp(entry->d_name, name, expected) == 0 &&
		        backup_file_parse(entry->d_name, &size, id) && size == expected &&
		        backup_file_can_resume(parent.text, entry->d_name);
	if (folder)
		closedir(folder);
	return found;
}

static enum err check_target(const struct backup_file *file, struct complaint *complaint)
{
	struct stat about;
	if (stat(file->path, &about) != 0)
		return ERR_OK;
	if (S_ISDIR(about.st_mode))
		return complain(complaint, ERR_CONFIG,
		                "%s is a folder; name a file in it, or use --folder %s", file->path,
		                file->path);
	if (!S_ISREG(about.st_mode))
		return complain(complaint, ERR_CONFIG,
		                "%s is not a regular file; choose another name", file->path);
	return file->may_replace ? ERR_OK
	                         : complain(complaint, ERR_CONFIG, "%s exists; --force replaces it",
	                                    file->path);
}

static enum err take(struct backup_file *file, struct complaint *complaint)
{
	struct stat about;
	file->fd = file_open(file->part, O_RDWR | O_CREAT | O_NOFOLLOW, 0600);
	if (file->fd < 0)
		return fail(file, "create it", complaint);
	if (flock(file->fd, LOCK_EX | LOCK_NB) != 0)
		return complain(
			complaint, ERR_BUSY,
			"%s: another `craton backup save` is writing this file; wait until it ends",
			file->path);
	if (fstat(file->fd, &about) != 0 || lseek(file->fd, 0, SEEK_END) < 0)
		return fail(file, "read the partial backup", complaint);

	/* Close a resumed file to other users. A failure is ignored, because FAT has one mode for
	 * all files. */
	if (about.st_mode & S_IRWXO)
		(void)fchmod(file->fd, 0600);

	file->size = (uint64_t)about.st_size;
	return ERR_OK;
}

enum err backup_file_open(const char *path, bool may_replace, struct backup_file *out,
                          struct complaint *complaint)
{
	struct id id;
	*out = (struct backup_file){ .fd = -1, .may_replace = may_replace };
	if (snprintf(out->path, sizeof out->path, "%s", path) >= (int)sizeof out->path)
		return complain(complaint, ERR_CONFIG, "%.200s…: the path is too long", path);
	enum err err = check_target(out, complaint);
	if (err != ERR_OK)
		return err;

	struct file_place place;
	if (!file_place_open(path, &place))
		return fail(out, "create it", complaint);
	out->target = place.is_behind_link ? place.path : path_format("%s", path);
	file_place_close(&place);

	out->is_begun = find_unfinished(out, &id);
	if (!out->is_begun)
		id = id_random();
	err = name_part(out, &id, complaint);
	if (err == ERR_OK)
		err = take(out, complaint);
	if (err != ERR_OK)
		backup_file_close(out);
	return err;
}

void backup_file_close(struct backup_file *file)
{
	if (file->fd >= 0)
		close(file->fd);
	file->fd = -1;
}

enum err backup_file_restart(struct backup_file *file, const struct id *id,
                             struct complaint *complaint)
{
	struct id old_id = file->id;
	char before[PATH_MAX];
	memcpy(before, file->part, sizeof before);
	if (ftruncate(file->fd, 0) != 0 || lseek(file->fd, 0, SEEK_SET) != 0)
		return fail(file, "truncate the partial backup", complaint);
	file->size = 0;

	enum err err = name_part(file, id, complaint);

	/* The new name need not survive a power failure, so a failed sync is no error. */
	if (err == ERR_OK && file_rename(before, file->part) != ERR_OK && access(before, F_OK) == 0)
		err = fail(file, "rename the partial backup", complaint);

	/* The next attempt and backup_file_discard need the name that the file still has. */
	if (err != ERR_OK)
		(void)name_part(file, &old_id, NULL); /* this name has been made before */
	return err;
}

enum err backup_file_reserve(struct backup_file *file, uint64_t size, struct complaint *complaint)
{
	struct statvfs about;
	if (size <= file->size || size > INT64_MAX)
		return ERR_OK;
	if (fallocate(file->fd, FALLOC_FL_KEEP_SIZE, (off_t)file->size,
	              (off_t)(size - file->size)) == 0 ||
	    (errno != ENOSPC && errno != EDQUOT))
		return ERR_OK; /* or a file system that can't: then writing tells */
	uint64_t room = fstatvfs(file->fd, &about) == 0 ? (uint64_t)about.f_bavail * about.f_frsize
	                                                : 0;
	return complain(complaint, ERR_TOO_BIG,
	                "%s: the backup needs %llu KiB of disk, and %llu KiB are free", file->path,
	                (unsigned long long)((size - file->size) >> 10) + 1,
	                (unsigned long long)(room >> 10));
}

enum err backup_file_add(struct backup_file *file, const void *data, size_t size,
                         struct complaint *complaint)
{
	if (!file_write_all(file->fd, data, size))
		return fail(file, "write", complaint);
	file->size += size;
	return ERR_OK;
}

enum err backup_file_flush(struct backup_file *file, struct complaint *complaint)
{
	return fdatasync(file->fd) == 0 ? ERR_OK : fail(file, "write", complaint);
}

enum err backup_file_complete(struct backup_file *file, struct complaint *complaint)
{
	const struct file_options options = { FILE_ACCESS(0600, FILE_TRY_OWNER),
		                              .must_be_new = !file->may_replace };
	if (!file_commit_own(file->fd, basename(file->part), file->path, &options))
		return fail(file, "complete it", complaint);
	backup_file_close(file);
	return ERR_OK;
}

void backup_file_discard(struct backup_file *file)
{
	unlink(file->part);
	backup_file_close(file);
}
