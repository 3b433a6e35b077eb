#include "tools/cli/audit/target.h"
#include "common/base/array.h"
#include "common/base/file.h"
#include "common/base/write/place.h"
#include "common/base/terminal/output.h"
#include <errno.h>
#include <fcntl.h>
#include <libgen.h>
#include <poll.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <sys/file.h>
#include <sys/ioctl.h>
#include <sys/stat.h>
#include <unistd.h>

#define BATCH_SIZE (1 << 20) /* bytes */
#define OUTPUT_MODE 0640
#define DRAIN_POLL_MS 2

static enum err complain_of_file(const char *path, struct complaint *complaint)
{
	return complain(complaint, ERR_CONFIG, "%s: %s", path, file_strerror(errno));
}

/* ---- opening */

/* The head itself is replaced at each commit, so the lock is a file beside it. */
static enum err lock_head(struct export_target *target, struct complaint *complaint)
{
	char path[PATH_MAX];
	struct stat status;
	if (lstat(target->head_path, &status) == 0 && !S_ISREG(status.st_mode))
		return complain(
			complaint, ERR_CONFIG,
			"--head %s: the export replaces this file, so it must be a regular one",
			target->head_path);
	if (snprintf(path, sizeof path, "%s.lock", target->head_path) >= PATH_MAX)
		return complain(complaint, ERR_CONFIG, "--head: the path is too long");
	target->lock_fd = file_open(path, O_RDONLY | O_CREAT | O_NOFOLLOW, OUTPUT_MODE);
	if (target->lock_fd < 0 || access(dirname(path), W_OK) != 0)
		return complain(complaint, ERR_CONFIG, "%s: the head cannot be saved there: %s",
		                target->head_path, file_strerror(errno));
	if (flock(target->lock_fd, LOCK_EX | LOCK_NB) != 0)
		return complain(complaint, ERR_CONFIG, "%s: %s", target->head_path,
		                errno == EWOULDBLOCK ? "another export is using this head"
		                                     : strerror(errno));
	return ERR_OK;
}

static bool has_format(FILE *in, enum line_format format)
{
	char start[64];
	size_t size = fread(start, 1, sizeof start, in);
	return line_can_begin_export(format, start, size);
}

/* The cluster's chain confirms these lines when the export continues it. A last line without its
 * end is removed. */
static enum err adopt_lines(struct export_target *target, FILE *in, struct complaint *complaint)
{
	struct export_line line;
	char text[LINE_SIZE_MAX + 2];
	struct audit_head *head = &target->head;
	if (fseeko(in, (off_t)head->output_size, SEEK_SET) != 0)
		return complain_of_file(target->path, complaint);
	for (size_t size; (size = line_read(in, text)) != 0; head->output_size += size) {
		if (feof(in))
			return truncate(target->path, (off_t)head->output_size) == 0
			               ? ERR_OK
			               : complain_of_file(target->path, complaint);
		if (line_parse(text, size, &line, NULL) != ERR_OK ||
		    (line.type != LINE_NONE &&
		     !head_is_continued_by(head, line.type, &line.record)))
			return complain(complaint, ERR_CONFIG,
			                "%s does not belong to the head %s; export to a new file",
			                target->path, target->head_path);
		if (line.type != LINE_NONE)
			head_advance(head, line.type, &line.record);
	}
	return ferror(in) ? complain_of_file(target->path, complaint) : ERR_OK;
}

/* True also after an error, which opening the file then reports. */
static bool has_content(const char *path)
{
	struct stat status;
	return stat(path, &status) == 0 ? S_ISREG(status.st_mode) && status.st_size > 0
	                                : errno != ENOENT;
}

static enum err inspect_output(struct export_target *target, struct complaint *complaint)
{
	FILE *in = fopen(target->path, "re");
	enum err err;
	if (!in)
		return complain_of_file(target->path, complaint);
	if (!target->head_path)
		err = complain(complaint, ERR_CONFIG,
		               "%s exists; remove it, or continue it with --head FILE",
		               target->path);
	else if (!has_format(in, target->format))
		err = complain(complaint, ERR_CONFIG,
		               "%s is no export in this format; export to a new file",
		               target->path);
	else
		err = adopt_lines(target, in, complaint);
	fclose(in);
	return err;
}

enum err target_open(struct export_target *target, const char *path, const char *head_path,
                     enum line_format format, struct complaint *complaint)
{
	*target = (struct export_target){ .path = path,
		                          .head_path = head_path,
		                          .format = format,
		                          .fd = path ? -1 : STDOUT_FILENO,
		                          .lock_fd = -1 };
	head_init(&target->head);
	if (path && file_check_links(path, complaint) != ERR_OK)
		return ERR_CONFIG;

	enum err err = head_path ? lock_head(target, complaint) : ERR_OK;
	if (err == ERR_OK && head_path && has_content(head_path))
		err = head_load(head_path, &target->head, complaint);
	if (err == ERR_OK && path && has_content(path))
		err = inspect_output(target, complaint);
	target->saved = target->head;
	return err;
}

static void drop_batch(struct export_target *target)
{
	if (target->batch)
		fclose(target->batch);
	free(target->text);
	target->batch = NULL;
	target->text = NULL;
	target->size = 0;
}

void target_close(struct export_target *target)
{
	drop_batch(target);
	if (target->path && target->fd >= 0)
		close(target->fd);
	if (target->lock_fd >= 0)
		close(target->lock_fd);
}

/* ---- writing; false leaves the reason in errno */

static bool write_all(int fd, const char *text, size_t size)
{
	while (size) {
		ssize_t written = write(fd, text, size);
		if (written < 0 && errno == EAGAIN)
			poll(&(struct pollfd){ .fd = fd, .events = POLLOUT }, 1, -1);
		else if (written < 0 && errno != EINTR)
			return false;
		text += written > 0 ? written : 0;
		size -= written > 0 ? (size_t)written : 0;
	}
	return true;
}

static bool write_titles(int fd)
{
	char text[256];
	FILE *memory = fmemopen(text, sizeof text, "w");
	if (!memory)
		return false;
	line_write_titles(memory);
	return fclose(memory) == 0 && write_all(fd, text, strlen(text));
}

/* A reader that ends loses what the pipe still holds. */
static bool await_reading(int fd)
{
	bool is_closed = false;
	for (int unread = 0; ioctl(fd, FIONREAD, &unread) == 0 && unread > 0;) {
		errno = EPIPE;
		if (is_closed)
			return false;
		is_closed = poll(&(struct pollfd){ .fd = fd }, 1, DRAIN_POLL_MS) > 0;
	}
	return true;
}

/* The name is synced with each batch: an export that was killed may have created the file. */
static bool sync_output(const struct export_target *target, const struct stat *before)
{
	if (!S_ISREG(before->st_mode))
		return !S_ISFIFO(before->st_mode) || !target->head_path ||
		       await_reading(target->fd);
	return output_sync(target->fd, target->path ? target->path : "/dev/stdout");
}

static enum err write_batch(struct export_target *target, const struct stat *before,
                            struct complaint *complaint)
{
	bool is_file = S_ISREG(before->st_mode),
	     needs_titles = target->format == LINE_CSV &&
	                    (is_file ? !before->st_size : !target->has_committed);
	struct stat after;
	if ((needs_titles && !write_titles(target->fd)) ||
	    !write_all(target->fd, target->text, target->size) || !sync_output(target, before) ||
	    fstat(target->fd, &after) != 0)
		return complain(complaint, ERR_CONFIG, "%s: %s; the export is not complete%s",
		                target->path ? target->path : "stdout", strerror(errno),
		                target->head_path ? ", and the next one continues it" : "");
	target->head.output_size = is_file && target->path ? (uint64_t)after.st_size : 0;
	return ERR_OK;
}

/* The saved head must say where this batch begins, also in a file that was rotated. */
static enum err save_start(struct export_target *target, const struct stat *before,
                           struct complaint *complaint)
{
	if (!target->path || !target->head_path || !S_ISREG(before->st_mode) ||
	    target->saved.output_size == (uint64_t)before->st_size)
		return ERR_OK;
	target->saved.output_size = (uint64_t)before->st_size;
	return head_save(target->head_path, &target->saved, complaint);
}

/* After a failure a file gets its earlier size again, so that the next export neither repeats a
 * line nor continues half of one. Only --output with a head that could not be saved keeps its
 * lines: the head may have been replaced after all, and target_open adopts them. */
static enum err commit_batch(struct export_target *target, struct complaint *complaint)
{
	struct stat before, head;
	if (target->fd < 0)
		target->fd = file_open(target->path, O_WRONLY | O_APPEND | O_CREAT | O_NOCTTY,
		                       OUTPUT_MODE);
	if (target->fd < 0 || fstat(target->fd, &before) != 0)
		return complain_of_file(target->path ? target->path : "stdout", complaint);
	if (target->head_path && stat(target->head_path, &head) == 0 &&
	    head.st_dev == before.st_dev && head.st_ino == before.st_ino)
		return complain(complaint, ERR_CONFIG,
		                "%s: the output and the head must be different files",
		                target->head_path);
	enum err err = save_start(target, &before, complaint);
	if (err == ERR_OK)
		err = write_batch(target, &before, complaint);
	bool keeps_lines = err == ERR_OK && target->path;
	if (err == ERR_OK && target->head_path)
		err = head_save(target->head_path, &target->head, complaint);
	if (err != ERR_OK && !keeps_lines && S_ISREG(before.st_mode) &&
	    ftruncate(target->fd, before.st_size) == 0)
		lseek(target->fd, 0, SEEK_END);
	if (target->path && S_ISREG(before.st_mode)) {
		close(target->fd);
		target->fd = -1;
	}
	return err;
}

/* ---- signals */

static const int ending_signals[] = { SIGINT, SIGTERM, SIGHUP };
static volatile sig_atomic_t deferred_signal;

static void defer_signal(int number)
{
	deferred_signal = number;
}

static enum err commit_undisturbed(struct export_target *target, struct complaint *complaint)
{
	const struct sigaction deferring = { .sa_handler = defer_signal,
		                             .sa_flags = (int)SA_RESETHAND };
	struct sigaction previous[COUNT(ending_signals)];
	for (size_t i = 0; i < COUNT(ending_signals); i++)
		if (sigaction(ending_signals[i], NULL, &previous[i]) == 0 &&
		    previous[i].sa_handler == SIG_DFL)
			sigaction(ending_signals[i], &deferring, NULL);
	enum err err = commit_batch(target, complaint);
	for (size_t i = 0; i < COUNT(ending_signals); i++)
		sigaction(ending_signals[i], &previous[i], NULL);
	if (deferred_signal)
		raise(deferred_signal);
	return err;
}

/* ---- batches */

enum err target_commit(struct export_target *target, struct complaint *complaint)
{
	if (!target->batch && target->has_committed)
		return ERR_OK;
	if (target->batch && (fflush(target->batch) != 0 || ferror(target->batch)))
		return complain(complaint, ERR_CONFIG, "out of memory");
	enum err err = commit_undisturbed(target, complaint);
	target->saved = target->head;
	target->has_committed = true;
	drop_batch(target);
	return err;
}

enum err target_add(struct export_target *target, enum line_type type,
                    const Craton__AuditRecord *record, struct complaint *complaint)
{
	if (!target->batch)
		target->batch = open_memstream(&target->text, &target->size);
	if (!target->batch || !line_write(target->batch, target->format, type, record))
		return complain(complaint, ERR_CONFIG, "out of memory");
	head_advance(&target->head, type, record);
	return ftello(target->batch) < BATCH_SIZE ? ERR_OK : target_commit(target, complaint);
}
