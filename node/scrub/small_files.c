#include "node/scrub/small_files.h"
#include "common/base/array.h"
#include "common/base/file.h"
#include "common/base/path.h"
#include "common/base/secret.h"
#include "node/tls/tls_files.h"
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#define FILE_SIZE_MAX (1 << 20)

static const struct {
	const char *name;

	/* True if the node's owner may overwrite the file in place. A change then counts as an edit
	 * instead of damage, if the file has a new modification time and the node can use its
	 * content. */
	bool may_be_edited;
} kinds[] = {
	{ "node", false },          { "member", false },           { "state", false },
	{ "acquaintances", false }, { "last-run", false },         { "repairs", false },
	{ "tls/node.pem", true },   { "tls/authority.pem", true },
};

struct file_copy {
	/* The file's bytes, which may hold a private key. NULL if there is no copy. */
	struct secret *content;

	/* An open descriptor of the file. Keeping it open prevents any other file from getting the
	 * same inode number. A repair writes through this descriptor and not by path, so it cannot
	 * overwrite a newer file that has just been renamed to that path. */
	int fd;

	struct stat about;
};

struct small_files {
	const struct node_config *config;
	const char *folder;
	struct file_copy copies[COUNT(kinds)];
};

struct small_files *small_files_create(const struct node_config *config)
{
	struct small_files *files = calloc(1, sizeof *files);
	if (files)
		*files = (struct small_files){ .config = config, .folder = config->state_folder };
	return files;
}

static void forget_copy(struct file_copy *copy)
{
	if (!copy->content)
		return;

	close(copy->fd);
	secret_destroy(copy->content);
	copy->content = NULL;
}

void small_files_destroy(struct small_files *files)
{
	for (size_t i = 0; files && i < COUNT(kinds); i++)
		forget_copy(&files->copies[i]);
	free(files);
}

/* Returns NULL if the file is empty, too large or unreadable. */
static struct secret *read_content(int fd, struct stat *about)
{
	if (fstat(fd, about) != 0 || about->st_size == 0 || about->st_size > FILE_SIZE_MAX)
		return NULL;

	struct secret *content = secret_create(NULL, (size_t)about->st_size);
	if (content && pread(fd, content->data, content->size, 0) == about->st_size)
		return content;

	secret_destroy(content);
	return NULL;
}

static bool is_usable_for_tls(const struct small_files *files, const char *path)
{
	const char *setting;
	struct complaint why = { "" };
	return tls_files_check(files->config, &setting, &why) != ERR_CONFIG ||
	       !strstr(why.text, path);
}

/* Returns true if the copy still says what the file should contain, that is, if the file was
 * neither replaced nor validly edited since the copy was made. */
static bool is_copy_current(const struct small_files *files, size_t kind, const char *path)
{
	const struct file_copy *copy = &files->copies[kind];
	struct stat now;
	if (!copy->content || stat(path, &now) != 0)
		return false;
	if (now.st_dev != copy->about.st_dev || now.st_ino != copy->about.st_ino)
		return false;

	bool has_same_time = now.st_mtim.tv_sec == copy->about.st_mtim.tv_sec &&
	                     now.st_mtim.tv_nsec == copy->about.st_mtim.tv_nsec;
	return !kinds[kind].may_be_edited || has_same_time || !is_usable_for_tls(files, path);
}

/* Returns true if the file was deleted, and must be restored from its copy. That does not apply to
 * the files in tls/, which the owner may delete. Nor does it apply if log.db is missing too, as
 * when the owner empties the state folder. */
static bool is_lost(const struct small_files *files, size_t kind)
{
	return files->copies[kind].content && !kinds[kind].may_be_edited &&
	       file_is_missing(path_join(files->folder, kinds[kind].name).text) &&
	       !file_is_missing(path_join(files->folder, "log.db").text);
}

void small_files_learn(struct small_files *files)
{
	for (size_t i = 0; i < COUNT(kinds); i++) {
		struct file_copy *copy = &files->copies[i];
		struct path path = path_join(files->folder, kinds[i].name);
		if (is_copy_current(files, i, path.text) || is_lost(files, i))
			continue;

		forget_copy(copy);
		copy->fd = open(path.text, O_RDWR | O_NOFOLLOW | O_CLOEXEC);
		if (copy->fd < 0)
			continue;

		copy->content = read_content(copy->fd, &copy->about);
		if (!copy->content)
			close(copy->fd);
	}
}

/* Returns true if the file's content equals the copy. The kernel's cache of the file is dropped
 * first, so that the bytes come from the disk. */
static bool compare_with_disk(const struct file_copy *copy)
{
	struct stat about;
	posix_fadvise(copy->fd, 0, 0, POSIX_FADV_DONTNEED);

	struct secret *found = read_content(copy->fd, &about);
	bool is_equal = found && secret_equal(found->data, found->size, copy->content->data,
	                                      copy->content->size);
	secret_destroy(found);
	return is_equal;
}

static bool write_back(struct file_copy *copy)
{
	off_t size = (off_t)copy->content->size;
	bool is_written = pwrite(copy->fd, copy->content->data, copy->content->size, 0) == size &&
	                  ftruncate(copy->fd, size) == 0 && fsync(copy->fd) == 0;

	fstat(copy->fd, &copy->about);
	return is_written && compare_with_disk(copy);
}

/* Creates a deleted file again from its copy. It uses O_EXCL instead of a temporary file and a
 * rename, so that it cannot replace a newer file that the node has just written. */
static bool create_again(const struct file_copy *copy, struct path path)
{
	int fd = open(path.text, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
	if (fd < 0)
		return false;

	bool is_written = file_write_all(fd, copy->content->data, copy->content->size) &&
	                  fsync(fd) == 0;
	close(fd);
	if (!is_written)
		unlink(path.text);
	return is_written && file_sync_folder_of(path.text);
}

enum err small_files_repair(struct small_files *files, struct complaint *complaint)
{
	enum err err = ERR_OK;
	small_files_learn(files);

	for (size_t i = 0; i < COUNT(kinds) && err != ERR_IO; i++) {
		struct file_copy *copy = &files->copies[i];
		struct path path = path_join(files->folder, kinds[i].name);

		if (is_lost(files, i)) {
			err = create_again(copy, path) ? ERR_DAMAGED : ERR_IO;
			complaint_set(complaint, "%s is missing", path.text);
		} else if (copy->content && !compare_with_disk(copy)) {
			err = write_back(copy) ? ERR_DAMAGED : ERR_IO;
			complaint_set(complaint, "%s is altered or unreadable", path.text);
		}
	}
	return err;
}
