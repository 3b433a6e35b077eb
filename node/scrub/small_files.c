#include "node/scrub/small_files.h"
#include "common/base/array.h"
#include "common/base/path.h"
#include "common/base/secret.h"
#include <fcntl.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

#define FILE_SIZE_MAX (1 << 20)

static const struct {
	const char *name;

	/* An owner may overwrite the file in place. A new modification time then tells that from
	 * damage, and the node checks the new content when it reloads its TLS files. */
	bool may_be_edited;
} kinds[] = {
	{ "node", false },          { "member", false },           { "state", false },
	{ "acquaintances", false }, { "last-run", false },         { "repairs", false },
	{ "tls/node.pem", true },   { "tls/authority.pem", true },
};

struct file_copy {
	/* The file's bytes, which may hold a private key. NULL if there is no copy. */
	struct secret *content;

	/* The file stays open, so that no other file gets its inode's number. A repair writes
	 * through this descriptor, so it cannot undo a rename that happens at the same time. */
	int fd;

	struct stat about;
};

struct small_files {
	const char *folder;
	struct file_copy copies[COUNT(kinds)];
};

struct small_files *small_files_create(const char *folder)
{
	struct small_files *files = calloc(1, sizeof *files);
	if (files)
		files->folder = folder;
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

static bool is_copy_of(const struct file_copy *copy, const char *path, bool may_be_edited)
{
	struct stat now;
	if (!copy->content || stat(path, &now) != 0)
		return false;
	if (now.st_dev != copy->about.st_dev || now.st_ino != copy->about.st_ino)
		return false;

	return !may_be_edited || (now.st_mtim.tv_sec == copy->about.st_mtim.tv_sec &&
	                          now.st_mtim.tv_nsec == copy->about.st_mtim.tv_nsec);
}

void small_files_learn(struct small_files *files)
{
	for (size_t i = 0; i < COUNT(kinds); i++) {
		struct file_copy *copy = &files->copies[i];
		struct path path = path_join(files->folder, kinds[i].name);
		if (is_copy_of(copy, path.text, kinds[i].may_be_edited))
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

/* The kernel's cache is dropped first, so that the bytes come from the disk. */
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

enum err small_files_repair(struct small_files *files, struct complaint *complaint)
{
	enum err err = ERR_OK;
	small_files_learn(files);

	for (size_t i = 0; i < COUNT(kinds) && err != ERR_IO; i++) {
		struct file_copy *copy = &files->copies[i];
		if (!copy->content || compare_with_disk(copy))
			continue;

		err = write_back(copy) ? ERR_DAMAGED : ERR_IO;
		complain(complaint, err, "%s/%s is altered or unreadable", files->folder,
		         kinds[i].name);
	}
	return err;
}
