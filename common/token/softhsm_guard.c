#include "common/token/softhsm_guard.h"
#include "common/base/path.h"
#include "common/base/write/draft.h"
#include "common/base/write/overwrite.h"
#include <dlfcn.h>
#include <errno.h>
#include <fcntl.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <unistd.h>

#define TOKEN_FILE "token.object"

/* Each file begins with a count of its changes. Any value there is valid. */
#define GENERATION_SIZE 8

/* One rewrite of a file by SoftHSM, from fdopen to fclose. */
struct rewrite {
	struct path path;
	bool is_token_file;

	/* SoftHSM's descriptor. It stays open, because closing it would release the lock. */
	int given;

	/* The locked file, with its mode and content. */
	int file;
	unsigned mode;
	struct buf old;

	/* The file that SoftHSM reads, empties and writes instead. */
	int copy;
	bool is_written, has_failed;
};

static _Atomic int last_failure;

void softhsm_guard_reset(void)
{
	last_failure = 0;
}

int softhsm_guard_take_failure(void)
{
	return atomic_exchange(&last_failure, 0);
}

/* ---- storing the result */

/* Returns true if the object's file has the attribute CKA_TOKEN with the value true. SoftHSM writes
 * a new object once for each default value, some 30 times, before it sets that attribute. */
static bool is_finished(const struct buf *object)
{
	static const uint8_t attribute[] = { [7] = 1, [15] = 1, [16] = 0xff };
	return object->size && memmem(object->data, object->size, attribute, sizeof attribute);
}

static bool overwrite_sector(const struct rewrite *rewrite, const struct buf *content)
{
	/* A login with the right PIN changes only the generation. It neither waits for a sync, nor
	 * fails on a file system that needs free space for an overwrite. */
	if (memcmp(content->data + GENERATION_SIZE, rewrite->old.data + GENERATION_SIZE,
	           content->size - GENERATION_SIZE) == 0) {
		file_overwrite(rewrite->file, content->data, GENERATION_SIZE);
		return true;
	}

	return file_overwrite(rewrite->file, content->data, content->size) &&
	       fdatasync(rewrite->file) == 0;
}

static bool store_content(const struct rewrite *rewrite, const struct buf *content)
{
	size_t size = content->size;
	if (!rewrite->is_token_file && !is_finished(content) && !is_finished(&rewrite->old))
		return file_overwrite(rewrite->file, content->data, size) &&
		       ftruncate(rewrite->file, (off_t)size) == 0;

	if (size == rewrite->old.size && size >= GENERATION_SIZE && size <= FILE_SECTOR_SIZE)
		return overwrite_sector(rewrite, content);

	const struct file_options options = { .access = FILE_ACCESS(rewrite->mode,
		                                                    FILE_TRUST_OWNER) };
	return file_save(rewrite->path.text, (struct bytes){ content->data, size }, &options,
	                 NULL) == ERR_OK;
}

static bool store_copy(struct rewrite *rewrite)
{
	struct buf content = { .size_max = SIZE_MAX };
	bool is_read = lseek(rewrite->copy, 0, SEEK_SET) == 0 &&
	               file_read_all(rewrite->copy, &content) == ERR_OK;

	/* This frees the space that the result needs. */
	close(rewrite->copy);
	rewrite->copy = -1;

	bool is_stored = is_read && store_content(rewrite, &content);
	buf_finish(&content);
	return is_stored;
}

/* ---- the beginning and end of a rewrite */

/* Opens the file, and takes SoftHSM's lock on it. Another process may replace the file while this
 * one waits for the lock, and the new file is then opened. */
static bool lock_file(struct rewrite *rewrite)
{
	const struct flock lock = { .l_type = F_WRLCK, .l_whence = SEEK_SET };
	struct stat locked, named;

	for (;;) {
		rewrite->file = open(rewrite->path.text, O_RDWR | O_CLOEXEC | O_NOFOLLOW);
		if (rewrite->file < 0)
			return false;

		/* SoftHSM too goes on if the file system has no locks. */
		while (fcntl(rewrite->file, F_SETLKW, &lock) != 0 && errno == EINTR)
			continue;
		if (fstat(rewrite->file, &locked) != 0 || lstat(rewrite->path.text, &named) != 0)
			return false;

		rewrite->mode = locked.st_mode & ACCESSPERMS;
		if (locked.st_ino == named.st_ino)
			return true;
		close(rewrite->file);
	}
}

/* An object's copy lies on the token's disk, so that SoftHSM notices when that is full. The copy of
 * the token's own file lies in memory, so that a login works even then. */
static int create_copy(const struct rewrite *rewrite)
{
	if (!rewrite->is_token_file) {
		int copy = open(path_parent(rewrite->path.text).text,
		                O_TMPFILE | O_RDWR | O_CLOEXEC, 0600);
		if (copy >= 0 || errno != EOPNOTSUPP)
			return copy;
	}
	return memfd_create("softhsm", MFD_CLOEXEC);
}

static bool begin_rewrite(struct rewrite *rewrite)
{
	if (!lock_file(rewrite) || file_read_all(rewrite->file, &rewrite->old) != ERR_OK)
		return false;

	rewrite->copy = create_copy(rewrite);
	return rewrite->copy >= 0 &&
	       file_overwrite(rewrite->copy, rewrite->old.data, rewrite->old.size);
}

/* Frees the rewrite, and preserves errno. */
static void end_rewrite(struct rewrite *rewrite)
{
	int number = errno;
	struct stat file;

	/* SoftHSM would leave the empty file of an object that it has failed to create. */
	if (rewrite->has_failed && !rewrite->is_token_file && fstat(rewrite->file, &file) == 0 &&
	    file.st_size == 0)
		unlink(rewrite->path.text);

	if (rewrite->copy >= 0)
		close(rewrite->copy);
	if (rewrite->file >= 0)
		close(rewrite->file);

	/* SoftHSM does not close its descriptor even after a failure of fdopen. */
	close(rewrite->given);
	buf_finish(&rewrite->old);
	free(rewrite);
	errno = number;
}

/* ---- the stream that SoftHSM gets */

static ssize_t read_copy(void *cookie, char *data, size_t size)
{
	const struct rewrite *rewrite = cookie;
	return read(rewrite->copy, data, size);
}

static ssize_t write_copy(void *cookie, const char *data, size_t size)
{
	struct rewrite *rewrite = cookie;
	rewrite->is_written = true;
	rewrite->has_failed |= !file_write_all(rewrite->copy, (const uint8_t *)data, size);
	return rewrite->has_failed ? 0 : (ssize_t)size;
}

static int seek_copy(void *cookie, off64_t *offset, int whence)
{
	const struct rewrite *rewrite = cookie;
	*offset = lseek(rewrite->copy, *offset, whence);
	return *offset < 0 ? -1 : 0;
}

static int close_copy(void *cookie)
{
	struct rewrite *rewrite = cookie;
	if (rewrite->is_written && !rewrite->has_failed && !store_copy(rewrite)) {
		last_failure = errno ? errno : EIO;
		rewrite->has_failed = true;
	}

	int result = rewrite->has_failed ? EOF : 0;
	end_rewrite(rewrite);
	return result;
}

static FILE *open_rewrite(int fd, const struct path *path, bool is_token_file)
{
	static const cookie_io_functions_t functions = { read_copy, write_copy, seek_copy,
		                                         close_copy };
	struct rewrite *rewrite = malloc(sizeof *rewrite);
	if (!rewrite)
		return NULL;

	*rewrite = (struct rewrite){ .path = *path,
		                     .is_token_file = is_token_file,
		                     .given = fd,
		                     .file = -1,
		                     .old = { .size_max = SIZE_MAX },
		                     .copy = -1 };
	FILE *stream = begin_rewrite(rewrite) ? fopencookie(rewrite, "r+", functions) : NULL;
	if (!stream) {
		rewrite->has_failed = true;
		end_rewrite(rewrite);
		return NULL;
	}

	/* SoftHSM checks each fwrite, but no flush. It locks and empties fileno(stream). */
	setvbuf(stream, NULL, _IONBF, 0);
	stream->_fileno = rewrite->copy;
	return stream;
}

/* ---- recognising SoftHSM's files */

static bool has_ending(const char *text, const char *ending)
{
	size_t size = strlen(text), ending_size = strlen(ending);
	return size >= ending_size && strcmp(text + size - ending_size, ending) == 0;
}

/* Returns the path of `fd` if it lies in a token's folder, and else an empty path. */
static struct path find_in_token(int fd)
{
	static const char deleted[] = " (deleted)";
	struct path path = { "" };
	if (readlink(path_format("/proc/self/fd/%d", fd).text, path.text, sizeof path.text - 1) < 0)
		return path;

	/* Another process may just have replaced the file. */
	if (has_ending(path.text, deleted))
		path.text[strlen(path.text) - strlen(deleted)] = '\0';

	bool is_in_token = path_exists(path_join(path_parent(path.text).text, TOKEN_FILE));
	return is_in_token ? path : (struct path){ "" };
}

/* The names of glibc's parameters are reserved identifiers. */
/* NOLINTNEXTLINE(readability-inconsistent-declaration-parameter-name) */
__attribute__((visibility("default"))) FILE *fdopen(int fd, const char *mode)
{
	static __typeof__(fdopen) *_Atomic next;

	if (strcmp(mode, "w+") == 0) {
		struct path path = find_in_token(fd);
		if (has_ending(path.text, ".object"))
			return open_rewrite(fd, &path, has_ending(path.text, "/" TOKEN_FILE));

		/* SoftHSM overwrites this counter when it starts, and after it has created or
		 * destroyed an object. So no draft from a killed process outlasts its key. */
		if (has_ending(path.text, "/generation"))
			file_sweep(path_parent(path.text).text);
	}

	if (!next)
		next = (__typeof__(fdopen) *)dlsym(RTLD_NEXT, "fdopen");
	return next(fd, mode);
}
