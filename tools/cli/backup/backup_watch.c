#include "tools/cli/backup/backup_watch.h"
#include "tools/cli/backup/backup_contents.h"
#include <errno.h>
#include <string.h>
#include <sys/param.h>
#include <unistd.h>

#define READ_INTERVAL_MS 60000

/* The pauses after a reading, as multiples of its duration: for an unchanged and a changed file. */
#define READ_FACTOR 99
#define REST_FACTOR 9

#define PAUSE_FIRST_MS INT64_C(1000)
#define PAUSE_MS_MAX (INT64_C(60) * 60 * 1000)

/* ---- reading the file */

static enum err read_file(const struct backup_watch *watch, struct complaint *complaint)
{
	struct progress silent = { .is_terminal = false };
	struct backup_contents contents;
	enum err err = backup_contents_read(watch->path.text, &silent, &contents, complaint);

	const Craton__BackupHead *head = contents.head;
	if (err == ERR_OK && (head->era != watch->era || head->index != watch->index ||
	                      head->taken_ms != watch->taken_ms))
		err = complain(complaint, ERR_NOT_FOUND, "%s was replaced by another backup",
		               watch->path.text);

	backup_contents_release(&contents);
	return err;
}

static bool is_same_time(const struct timespec *a, const struct timespec *b)
{
	return a->tv_sec == b->tv_sec && a->tv_nsec == b->tv_nsec;
}

static bool is_rewritten(const struct stat *before, const struct stat *now)
{
	return before->st_ino != now->st_ino || before->st_size != now->st_size ||
	       !is_same_time(&before->st_mtim, &now->st_mtim);
}

static enum err check_file(struct backup_watch *watch, struct complaint *complaint)
{
	const char *path = watch->path.text;
	struct stat status;
	if (stat(path, &status) != 0)
		return complain(complaint, ERR_IO, "%s: %s", path, strerror(errno));

	/* An unreadable but unchanged file is no loss, because a job that collects the backups may
	 * give them to another user. */
	bool is_written = is_rewritten(&watch->status, &status);
	if (!is_written && access(path, R_OK) != 0 && errno == EACCES)
		return ERR_OK;

	bool is_changed = is_written || !is_same_time(&watch->status.st_ctim, &status.st_ctim);
	int64_t begun_ms = clock_ms();
	if (begun_ms < (is_changed ? watch->rest_until : watch->read_due))
		return ERR_OK;

	enum err err = read_file(watch, complaint);
	int64_t work_ms = clock_ms() - begun_ms;
	watch->status = status;
	watch->read_due = deadline_in(MAX(READ_INTERVAL_MS, READ_FACTOR * work_ms));
	watch->rest_until = deadline_in(REST_FACTOR * work_ms);
	return err;
}

enum err backup_watch_check(struct backup_watch *watch, struct complaint *complaint)
{
	struct complaint why = { "" };
	if (!*watch->path.text || watch->is_lost)
		return ERR_OK;

	enum err err = check_file(watch, &why);
	if (err == ERR_OK)
		return ERR_OK;

	/* A job may collect the backups by moving them away, which is no sign of a bad disk. */
	if (path_is_absent(watch->path.text))
		watch->losses = 0;
	else if (clock_ms() - watch->saved_ms > PAUSE_MS_MAX)
		watch->losses = 1;
	else
		watch->losses++;

	watch->is_lost = true;
	return complain(complaint, err, "the latest backup is lost: %s", why.text);
}

/* ---- replacing the file */

int64_t backup_watch_choose_pause_ms(const struct backup_watch *watch)
{
	int64_t pause_ms = 0;
	for (unsigned i = 1; i < watch->losses && pause_ms < PAUSE_MS_MAX; i++)
		pause_ms = MAX(PAUSE_FIRST_MS, 2 * pause_ms);
	return MIN(pause_ms, PAUSE_MS_MAX);
}

enum err backup_watch_check_mount(const struct backup_watch *watch, const char *folder,
                                  struct complaint *complaint)
{
	struct stat status;
	if (!*watch->path.text || stat(folder, &status) != 0 ||
	    status.st_dev == watch->folder_device || path_exists(watch->path))
		return ERR_OK;

	return complain(complaint, ERR_CONFIG,
	                "%s is now on another file system, without the backups; mount its disk, or "
	                "restart the follower for a new disk",
	                folder);
}

/* The file is read again, because it may have been put back. The last backup of an earlier era
 * stays, because no other has its changes. */
static void remove_if_damaged(const struct backup_watch *watch, const Craton__BackupHead *successor)
{
	if (watch->is_lost && watch->era == successor->era &&
	    read_file(watch, &(struct complaint){ "" }) == ERR_DAMAGED)
		unlink(watch->path.text);
}

void backup_watch_begin(struct backup_watch *watch, const char *path,
                        const Craton__BackupHead *head)
{
	remove_if_damaged(watch, head);

	*watch = (struct backup_watch){ .path = path_format("%s", path),
		                        .era = head->era,
		                        .index = head->index,
		                        .taken_ms = head->taken_ms,
		                        .folder_device = watch->folder_device,
		                        .saved_ms = clock_ms(),
		                        .read_due = deadline_in(READ_INTERVAL_MS),
		                        .losses = watch->is_lost ? watch->losses : 0 };

	/* If the file is gone already, the next check finds that. */
	struct stat folder;
	if (stat(path, &watch->status) == 0 && stat(path_parent(path).text, &folder) == 0)
		watch->folder_device = folder.st_dev;
}
