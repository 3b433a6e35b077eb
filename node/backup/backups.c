#include "base/file.h"
#include "base/log/log.h"
#include "base/routine.h"
#include "node/backup/backups.h"
#include "node/backup/backup_write.h"
#include "node/node.h"
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <unistd.h>

#define FILE_NAME "backup.new" /* for the moment between its making and its removal */
#define LOOK_MS 60000
#define NICENESS 10

enum step { BACKUP_NONE, BACKUP_WAITS, BACKUP_IS_WRITTEN, BACKUP_IS_COMPLETE, BACKUP_HAS_FAILED };

struct backup {
	enum step step;
	struct id id;
	uint32_t format_max;        /* that its client reads */
	int fd;                     /* once complete */
	struct backup_state state;
	int64_t asked_ms;           /* when its client was heard last */
	bool is_followed;           /* for `craton backup follow`: too frequent for the log */
	bool is_unwanted;           /* its thread is to end it */
	enum err err;
	struct complaint complaint;
};

struct backups {
	struct node *node;
	struct routine *routine;
	pthread_mutex_t lock;
	bool is_stopping;           /* this and the list: under the lock */
	struct backup list[BACKUPS_MAX];
};

/* ------------------------------------------------------------------ the list; the lock is held */

static struct backup *find_locked(struct backups *backups, const struct id *id)
{
	for (size_t i = 0; i < BACKUPS_MAX; i++) {
		struct backup *backup = &backups->list[i];
		if (backup->step == BACKUP_NONE || backup->is_unwanted || !id_equal(&backup->id, id))
			continue;
		backup->asked_ms = clock_ms();
		return backup;
	}
	return NULL;
}

static struct backup *find_step_locked(struct backups *backups, enum step step)
{
	for (size_t i = 0; i < BACKUPS_MAX; i++)
		if (backups->list[i].step == step)
			return &backups->list[i];
	return NULL;
}

/* One that is being written is its thread's to forget. */
static void forget_locked(struct backup *backup)
{
	if (backup->step == BACKUP_IS_WRITTEN) {
		backup->is_unwanted = true;
		return;
	}
	if (backup->step == BACKUP_IS_COMPLETE)
		close(backup->fd);
	*backup = (struct backup){ .step = BACKUP_NONE };
}

/* ------------------------------------------------------------------ writing */

static int open_file(struct node *node, struct complaint *complaint)
{
	char *path = file_path(node->config->state_folder, FILE_NAME);
	if (path)
		unlink(path); /* of a process that was killed at this point */
	int fd = path ? open(path, O_RDWR | O_CREAT | O_EXCL | O_CLOEXEC, 0600) : -1;
	if (fd < 0)
		complain(complaint, ERR_IO, "%s: cannot create: %s", path ? path : FILE_NAME, strerror(errno));
	else
		unlink(path);
	free(path);
	return fd;
}

static bool note_progress(void *context, const Craton__BackupHead *head, uint64_t objects_written)
{
	struct backups *backups = context;
	pthread_mutex_lock(&backups->lock);
	struct backup *backup = find_step_locked(backups, BACKUP_IS_WRITTEN);
	backup->state = (struct backup_state){ .objects = head->objects, .objects_written = objects_written, .index = head->index, .taken_ms = head->taken_ms };
	bool goes_on = !backup->is_unwanted && !backups->is_stopping;
	pthread_mutex_unlock(&backups->lock);
	return goes_on;
}

/* With the lock, for there is no consensus any more some time after backups_stop. */
static enum err list_nodes(struct backups *backups, Craton__MemberListReply **nodes, struct complaint *complaint)
{
	pthread_mutex_lock(&backups->lock);
	enum err err = backups->is_stopping ? ERR_CLOSED : backup_list_nodes(backups->node, nodes);
	pthread_mutex_unlock(&backups->lock);
	return err == ERR_OK ? err : complain(complaint, err, "the cluster's nodes can't be listed (%s)", err_name(err));
}

static enum err write_file(struct backups *backups, struct backup *backup, uint64_t *size)
{
	Craton__MemberListReply *nodes = NULL;
	struct complaint *complaint = &backup->complaint;
	struct stat about;
	backup->fd = open_file(backups->node, complaint);
	if (backup->fd < 0)
		return ERR_IO;
	enum err err = list_nodes(backups, &nodes, complaint);
	if (err == ERR_OK)
		err = backup_write(backups->node, backup->fd, backup->format_max, nodes, note_progress, backups, complaint);
	craton__member_list_reply__free_unpacked(nodes, NULL);
	if (err == ERR_OK && fstat(backup->fd, &about) != 0)
		err = complain(complaint, ERR_IO, "the backup's file: %s", strerror(errno));
	if (err != ERR_OK) {
		close(backup->fd);
		return err;
	}
	*size = (uint64_t)about.st_size;
	return ERR_OK;
}

/* NULL if none waits. Until end_one it keeps its place, and only this thread uses its fd and complaint. */
static struct backup *begin_next(struct backups *backups)
{
	pthread_mutex_lock(&backups->lock);
	struct backup *next = backups->is_stopping ? NULL : find_step_locked(backups, BACKUP_WAITS);
	if (next)
		next->step = BACKUP_IS_WRITTEN;
	pthread_mutex_unlock(&backups->lock);
	return next;
}

static void end_one(struct backups *backups, struct backup *backup, enum err err, uint64_t size)
{
	pthread_mutex_lock(&backups->lock);
	backup->step = err == ERR_OK ? BACKUP_IS_COMPLETE : BACKUP_HAS_FAILED;
	backup->err = err;
	backup->state.size = size;
	backup->state.objects_written = backup->state.objects;
	if (backup->is_unwanted)
		forget_locked(backup);
	pthread_mutex_unlock(&backups->lock);
}

static int64_t take_turn(void *context)
{
	struct backups *backups = context;
	setpriority(PRIO_PROCESS, 0, NICENESS); /* of this thread: calls come first */
	backups_expire(backups, clock_ms());
	for (struct backup *backup; (backup = begin_next(backups));) {
		uint64_t size = 0;
		int64_t begun_ms = clock_ms();
		enum err err = write_file(backups, backup, &size);
		if (err == ERR_OK && !backup->is_followed)
			log_info("node", "backup written size=%" PRIu64 " ms=%" PRId64, size, clock_ms() - begun_ms);
		else if (err != ERR_OK && err != ERR_CLOSED)
			log_warn("node", "backup not written err=%s reason=\"%s\"", err_name(err), backup->complaint.text);
		end_one(backups, backup, err, size);
	}
	return LOOK_MS;
}

/* ------------------------------------------------------------------ for its clients */

enum err backups_add(struct backups *backups, const struct id *id, uint32_t format_max, bool is_followed)
{
	enum err err = ERR_OK;
	backups_expire(backups, clock_ms());
	pthread_mutex_lock(&backups->lock);
	bool is_new = !find_locked(backups, id);
	struct backup *place = is_new ? find_step_locked(backups, BACKUP_NONE) : NULL;
	if (place)
		*place = (struct backup){ .step = BACKUP_WAITS, .id = *id, .format_max = format_max, .asked_ms = clock_ms(), .is_followed = is_followed };
	else if (is_new)
		err = ERR_BUSY;
	pthread_mutex_unlock(&backups->lock);
	if (place)
		routine_wake(backups->routine);
	return err;
}

enum err backups_look(struct backups *backups, const struct id *id, struct backup_state *out, struct complaint *complaint)
{
	pthread_mutex_lock(&backups->lock);
	struct backup *backup = find_locked(backups, id);
	enum err err = !backup ? ERR_NOT_FOUND : backup->step == BACKUP_HAS_FAILED ? backup->err : ERR_OK;
	if (backup)
		*out = backup->state;
	if (backup && err != ERR_OK) {
		*complaint = backup->complaint;
		forget_locked(backup);
	}
	pthread_mutex_unlock(&backups->lock);
	return err;
}

enum err backups_read(struct backups *backups, const struct id *id, uint64_t offset, void *data, size_t size, size_t *got)
{
	*got = 0;
	pthread_mutex_lock(&backups->lock);
	struct backup *backup = find_locked(backups, id);
	bool is_known = backup && backup->step != BACKUP_HAS_FAILED, is_complete = is_known && backup->step == BACKUP_IS_COMPLETE;
	int fd = is_complete ? fcntl(backup->fd, F_DUPFD_CLOEXEC, 0) : -1; /* it may be forgotten while it is read */
	pthread_mutex_unlock(&backups->lock);
	if (!is_complete)
		return is_known ? ERR_OK : ERR_NOT_FOUND;
	ssize_t count = fd >= 0 && offset <= INT64_MAX ? pread(fd, data, size, (off_t)offset) : -1;
	if (fd >= 0)
		close(fd);
	if (count < 0)
		return ERR_IO;
	*got = (size_t)count;
	return ERR_OK;
}

void backups_remove(struct backups *backups, const struct id *id)
{
	pthread_mutex_lock(&backups->lock);
	struct backup *backup = find_locked(backups, id);
	if (backup)
		forget_locked(backup);
	pthread_mutex_unlock(&backups->lock);
}

void backups_expire(struct backups *backups, int64_t now_ms)
{
	pthread_mutex_lock(&backups->lock);
	for (struct backup *backup = backups->list; backup < backups->list + BACKUPS_MAX; backup++)
		if (backup->step != BACKUP_NONE && now_ms - backup->asked_ms > (backup->is_followed ? BACKUP_FOLLOWED_KEPT_MS : BACKUP_KEPT_MS))
			forget_locked(backup);
	pthread_mutex_unlock(&backups->lock);
}

/* ------------------------------------------------------------------ its life */

struct backups *backups_create(struct node *node)
{
	struct backups *backups = calloc(1, sizeof *backups);
	if (!backups)
		return NULL;
	backups->node = node;
	backups->routine = routine_create("backups", take_turn, backups);
	pthread_mutex_init(&backups->lock, NULL);
	if (backups->routine)
		return backups;
	backups_destroy(backups);
	return NULL;
}

bool backups_start(struct backups *backups)
{
	return routine_start(backups->routine);
}

void backups_stop(struct backups *backups)
{
	if (!backups)
		return;
	pthread_mutex_lock(&backups->lock);
	backups->is_stopping = true;
	pthread_mutex_unlock(&backups->lock);
}

void backups_destroy(struct backups *backups)
{
	if (!backups)
		return;
	backups_stop(backups);
	routine_stop(backups->routine);
	for (size_t i = 0; i < BACKUPS_MAX; i++)
		forget_locked(&backups->list[i]);
	routine_destroy(backups->routine);
	pthread_mutex_destroy(&backups->lock);
	free(backups);
}
