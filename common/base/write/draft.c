#include "common/base/write/draft.h"
#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <fnmatch.h>
#include <stdio.h>
#include <string.h>
#include <sys/file.h>
#include <unistd.h>

#define DRAFT_FORMAT ".%.200s.craton-draft-%u"
#define DRAFT_PATTERN ".*.craton-draft-+([0-9])"
#define DRAFTS_MAX 1000
#define OLD_SIZE_MAX (16 << 20)

/* ---- the draft's name */

static bool has_name(int fd, int folder, const char *name)
{
	struct stat open_file, named;
	return fstat(fd, &open_file) == 0 &&
	       fstatat(folder, name, &named, AT_SYMLINK_NOFOLLOW) == 0 &&
	       open_file.st_ino == named.st_ino;
}

static void remove_if_abandoned(int folder, const char *name)
{
	/* NFS locks only a file that is open for writing, but a draft may be read-only. */
	const int flags = O_NOFOLLOW | O_NONBLOCK | O_NOCTTY | O_CLOEXEC;
	int fd = openat(folder, name, flags | O_WRONLY);
	if (fd < 0 && errno == EACCES)
		fd = openat(folder, name, flags | O_RDONLY);
	if (fd < 0)
		return;

	if (flock(fd, LOCK_EX | LOCK_NB) == 0 && has_name(fd, folder, name))
		unlinkat(folder, name, 0);
	close(fd);
}

void file_sweep(const char *folder)
{
	DIR *entries = opendir(folder);
	if (!entries)
		return;

	for (const struct dirent *entry = readdir(entries); entry; entry = readdir(entries))
		if (fnmatch(DRAFT_PATTERN, entry->d_name, FNM_EXTMATCH) == 0)
			remove_if_abandoned(dirfd(entries), entry->d_name);
	closedir(entries);
}

/* Returns the new, locked file, or -1. errno is EEXIST if another writer has the name. */
static int claim_name(int folder, const char *name)
{
	remove_if_abandoned(folder, name);
	int fd = openat(folder, name, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
	if (fd < 0)
		return -1;

	/* Until the file is locked, another writer may take it for an abandoned draft. */
	bool is_contested = flock(fd, LOCK_EX | LOCK_NB) != 0 && errno == EWOULDBLOCK;
	if (!is_contested && has_name(fd, folder, name))
		return fd;

	close(fd);
	errno = EEXIST;
	return -1;
}

static bool create_draft(struct file_draft *draft, const char *first_name)
{
	char name[sizeof draft->name];
	for (unsigned number = 0; number < DRAFTS_MAX; number++) {
		if (first_name && number == 0)
			snprintf(name, sizeof name, "%s", first_name);
		else
			snprintf(name, sizeof name, DRAFT_FORMAT, draft->place.name, number);

		draft->fd = claim_name(draft->place.folder, name);
		if (draft->fd >= 0) {
			memcpy(draft->name, name, sizeof name);
			return true;
		}
		if (errno != EEXIST)
			return false;
	}
	return file_refuse("its folder has too many files like %s; remove them", name);
}

/* ---- the two steps */

static bool open_target(const char *path, const struct file_options *options,
                        struct file_place *place)
{
	if (!file_place_open(path, place))
		return false;
	if (place->is_behind_link && options->refuses_link)
		return file_refuse("it is a link, and not a regular file");
	if (!place->exists || S_ISREG(place->status.st_mode))
		return true;
	if (!S_ISDIR(place->status.st_mode))
		return file_refuse("it is not a regular file");

	errno = EISDIR;
	return false;
}

static bool set_access(const struct file_draft *draft, const struct file_options *options)
{
	if (!options->model)
		return file_access_apply(draft->fd, options->access, &draft->place);

	struct file_place model;
	bool is_set = file_place_open(options->model, &model) &&
	              file_access_apply(draft->fd, options->access, &model);
	file_place_close(&model);
	return is_set;
}

bool file_draft_write(const char *path, struct bytes content, const struct file_options *options,
                      struct file_draft *out)
{
	*out = (struct file_draft){ .must_be_new = options->must_be_new };
	if (!open_target(path, options, &out->place) || !create_draft(out, options->draft_name)) {
		file_place_close(&out->place);
		return false;
	}

	if (set_access(out, options) && file_write_all(out->fd, content.data, content.size) &&
	    fsync(out->fd) == 0)
		return true;

	file_draft_close(out);
	return false;
}

/* NFS lacks RENAME_NOREPLACE, and some file systems lack hard links as well. */
static bool rename_to_new(int folder, const char *from, const char *to)
{
	if (renameat2(folder, from, folder, to, RENAME_NOREPLACE) == 0)
		return true;
	if (errno != EINVAL)
		return false;

	if (linkat(folder, from, folder, to, 0) == 0)
		return unlinkat(folder, from, 0) == 0;
	return errno != EEXIST && renameat(folder, from, folder, to) == 0;
}

bool file_draft_commit(struct file_draft *draft)
{
	int folder = draft->place.folder;
	if (!*draft->name)
		return true;

	/* A writer on another host of a network file system may not have seen the lock. */
	if (!has_name(draft->fd, folder, draft->name))
		return file_refuse("another process has removed its draft; repeat the command");

	if (draft->must_be_new)
		draft->is_committed = rename_to_new(folder, draft->name, draft->place.name);
	else
		draft->is_committed = renameat(folder, draft->name, folder, draft->place.name) == 0;
	if (!draft->is_committed)
		return false;

	/* A folder without read permission cannot be opened for fsync, so its whole file system is
	 * synced. */
	return file_place_sync(&draft->place) || (errno == EACCES && syncfs(draft->fd) == 0);
}

void file_draft_close(struct file_draft *draft)
{
	int number = errno;
	if (!*draft->name)
		return;

	if (!draft->is_committed && has_name(draft->fd, draft->place.folder, draft->name))
		unlinkat(draft->place.folder, draft->name, 0);
	close(draft->fd);
	file_place_close(&draft->place);

	*draft->name = '\0';
	errno = number;
}

bool file_commit_own(int fd, const char *name, const char *path, const struct file_options *options)
{
	struct file_draft draft = { .fd = fd, .must_be_new = options->must_be_new };
	snprintf(draft.name, sizeof draft.name, "%s", name);

	bool is_ready = open_target(path, options, &draft.place);
	if (is_ready && draft.place.exists && !options->must_be_new)
		is_ready = set_access(&draft, options);

	bool is_done = is_ready && fsync(fd) == 0 && file_draft_commit(&draft);
	file_place_close(&draft.place);
	return is_done;
}

/* ---- writing in one step */

enum err file_report(const char *path, struct complaint *complaint)
{
	int number = errno;
	complaint_set(complaint, "%s: cannot be written: %s", path, file_strerror(number));
	errno = number;
	return ERR_IO;
}

enum err file_save(const char *path, struct bytes content, const struct file_options *options,
                   struct complaint *complaint)
{
	struct file_draft draft;
	bool is_saved = file_draft_write(path, content, options, &draft) &&
	                file_draft_commit(&draft);
	file_draft_close(&draft);
	return is_saved ? ERR_OK : file_report(path, complaint);
}

enum err file_write(const char *path, const void *data, size_t size, unsigned mode)
{
	const struct file_options options = { .access = FILE_ACCESS(mode, FILE_TRY_OWNER) };
	return file_save(path, (struct bytes){ data, size }, &options, NULL);
}

enum err file_replace(const char *path, const void *data, size_t size)
{
	const struct file_options options = { .access = FILE_ACCESS(0644, FILE_KEEP_READERS) };
	return file_save(path, (struct bytes){ data, size }, &options, NULL);
}

/* ---- copies */

enum err file_link(const char *from, const char *to)
{
	return link(from, to) == 0 ? ERR_OK : ERR_IO;
}

static enum err read_present(const char *path, struct buf *out)
{
	int fd = file_open(path, O_RDONLY | O_NONBLOCK | O_NOCTTY, 0);
	if (fd < 0)
		return errno == ENOENT ? ERR_NOT_FOUND : ERR_IO;

	enum err err = file_read_all(fd, out);
	close(fd);
	if (err == ERR_TOO_BIG)
		errno = EFBIG;
	return err;
}

enum err file_keep_old(const char *path, struct complaint *complaint)
{
	struct stat status;
	bool is_public = stat(path, &status) == 0 && (status.st_mode & S_IROTH);
	const struct file_options options = {
		FILE_ACCESS(is_public ? 0644 : 0600, FILE_TRUST_OWNER), .model = path
	};

	struct path old = path_format("%s.old", path);
	struct buf text = { .size_max = OLD_SIZE_MAX };
	enum err err = read_present(path, &text);

	/* Earlier releases kept a link as a link, so PATH.old may lead to the present file. */
	if (err == ERR_OK && lstat(old.text, &status) == 0 && S_ISLNK(status.st_mode))
		err = file_unlink(old.text);

	if (err == ERR_OK)
		err = file_save(old.text, (struct bytes){ text.data, text.size }, &options,
		                complaint);
	else if (err != ERR_NOT_FOUND)
		err = file_report(old.text, complaint);

	buf_finish(&text);
	return err == ERR_NOT_FOUND ? ERR_OK : err;
}
