#include "node/backup/backups.h"
#include "backend/token/answer.h"
#include "common/backup/file.h"
#include "common/base/log/log.h"
#include "common/base/path.h"
#include "common/base/routine.h"
#include "common/base/state/disk_budget.h"
#include "node/health/health.h"
#include "node/message.h"
#include "node/node.h"
#include "node/reconcile/member.h"
#include "store/transfer/transfer.h"
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <unistd.h>

#define FILE_NAME "backup.new" /* the file is unlinked as soon as it is created */
#define LOOK_MS 60000
/* The number of records between two checks of free space and cancellation. A record has at most
 * BACKUP_RECORD_MAX bytes. */
#define LOOK_EVERY 4
#define NICENESS 10

enum backup_step {
	BACKUP_NONE,
	BACKUP_WAITS,
	BACKUP_IS_WRITTEN,
	BACKUP_IS_COMPLETE,
	BACKUP_HAS_FAILED
};

struct backup {
	enum backup_step step;
	struct id id;
	/* The backup's unlinked file. Only the writing thread uses it until the backup is
	 * complete. */
	int fd;
	struct backup_state state;
	int64_t asked_ms; /* the time of the last request for this backup */
	/* True if the backup is for `craton backup follow`. Those are too frequent to log. */
	bool is_followed;
	bool is_unwanted; /* cancelled while the thread is writing it */
	enum err err;
	struct complaint complaint;
};

struct backups {
	struct node *node;
	struct routine *routine;
	pthread_mutex_t lock;
	bool is_stopping; /* `lock` guards this field and `list` */
	struct backup list[BACKUPS_MAX];
};

/* ---- The list of backups. The caller holds the lock. */

static struct backup *find_locked(struct backups *backups, const struct id *id)
{
	for (size_t i = 0; i < BACKUPS_MAX; i++) {
		struct backup *backup = &backups->list[i];
		if (backup->step == BACKUP_NONE || backup->is_unwanted ||
		    !id_equal(&backup->id, id))
			continue;

		backup->asked_ms = clock_ms();
		return backup;
	}
	return NULL;
}

static struct backup *find_step_locked(struct backups *backups, enum backup_step step)
{
	for (size_t i = 0; i < BACKUPS_MAX; i++)
		if (backups->list[i].step == step)
			return &backups->list[i];
	return NULL;
}

/* Discards a backup. If the thread is writing it, it is only marked, and the thread discards it. */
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

/* ---- Writing a backup */

static int open_file(struct node *node, struct complaint *complaint)
{
	struct path path = path_join(node->config->state_folder, FILE_NAME);
	unlink(path.text); /* a killed process may have left the file behind */

	int fd = open(path.text, O_RDWR | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
	if (fd < 0)
		complaint_set(complaint, "%s: cannot create: %s", path.text, strerror(errno));
	else
		unlink(path.text);
	return fd;
}

/* Returns the number of bytes that must stay free for the node's logs while a backup is written. A
 * small disk needs fewer, because the logs have lower limits there. */
static uint64_t measure_room_left(const struct node *node)
{
	uint64_t bytes = 4 * disk_budget_measure_unit(node->config->state_folder);
	return bytes < BACKUP_ROOM_LEFT ? bytes : BACKUP_ROOM_LEFT;
}

static enum err check_room(int fd, uint64_t needed, struct complaint *complaint)
{
	struct statvfs about;
	if (fstatvfs(fd, &about) != 0)
		return complain(complaint, ERR_IO, "the state folder's disk: %s", strerror(errno));

	uint64_t room = (uint64_t)about.f_bavail * about.f_frsize;
	if (room >= needed)
		return ERR_OK;
	return complain(complaint, ERR_BUSY,
	                "its disk is nearly full: %llu MiB are free, and the node needs %llu MiB "
	                "for itself",
	                (unsigned long long)(room >> 20), (unsigned long long)(needed >> 20));
}

/* Publishes the backup's progress for its client. Returns false if the writing should end, because
 * the backup was cancelled or the node stops. */
static bool note_progress(struct backups *backups, struct backup *backup,
                          const Craton__BackupHead *head, uint64_t objects_written)
{
	pthread_mutex_lock(&backups->lock);
	backup->state = (struct backup_state){ .objects = head->objects,
		                               .objects_written = objects_written,
		                               .index = head->index,
		                               .taken_ms = head->taken_ms };
	bool goes_on = !backup->is_unwanted && !backups->is_stopping;
	pthread_mutex_unlock(&backups->lock);
	return goes_on;
}

static enum err add_records(struct backups *backups, struct backup *backup,
                            struct directory_export *export, const Craton__BackupHead *head,
                            struct backup_writer *writer)
{
	const Craton__BackupRecord *record;
	uint64_t written = 0, room_left = measure_room_left(backups->node);

	for (unsigned count = 0;; count++) {
		enum err err = count % LOOK_EVERY
		                       ? ERR_OK
		                       : check_room(backup->fd, room_left, &backup->complaint);
		if (err == ERR_OK && count % LOOK_EVERY == 0 &&
		    !note_progress(backups, backup, head, written))
			err = ERR_CLOSED;
		if (err == ERR_OK)
			err = directory_export_next(export, &record, &backup->complaint);
		if (err != ERR_OK || !record)
			return err;

		err = backup_writer_add(writer, record, &backup->complaint);
		if (err != ERR_OK)
			return err;
		written += record->content_case == CRATON__BACKUP_RECORD__CONTENT_OBJECT;
	}
}

/* Lists the nodes of the Raft configuration. The caller frees *out. */
static enum err describe_nodes(struct node *node, Craton__MemberListReply **out)
{
	struct membership_state state;
	enum err err = membership_look(node, &state);
	if (err != ERR_OK)
		return err;

	Craton__MemberListReply *list = *out =
		message_create(&craton__member_list_reply__descriptor);
	bool ok = list != NULL;
	for (size_t i = 0; ok && i < state.view.count; i++)
		ok = member_append(node, &state, state.view.nodes[i].id, list);

	membership_state_release(&state);
	return ok ? ERR_OK : ERR_NO_MEMORY;
}

/* Lists the cluster's nodes, or returns ERR_CLOSED if this node is stopping. The listing uses the
 * Raft module, which is destroyed soon after backups_stop. Holding the lock makes backups_stop wait
 * until the listing has ended. */
static enum err list_nodes(struct backups *backups, Craton__MemberListReply **nodes,
                           struct complaint *complaint)
{
	pthread_mutex_lock(&backups->lock);
	enum err err = backups->is_stopping ? ERR_CLOSED : describe_nodes(backups->node, nodes);
	pthread_mutex_unlock(&backups->lock);
	if (err != ERR_OK)
		complaint_set(complaint, "the cluster's nodes can't be listed (%s)", err_name(err));
	return err;
}

/* Writes the backup's head and all records from one snapshot of the directory. The snapshot is
 * released as early as possible, because SQLite's write-ahead log keeps all changes while it is
 * open. */
static enum err write_records(struct backups *backups, struct backup *backup,
                              const Craton__MemberListReply *nodes, struct backup_writer **writer)
{
	struct node *node = backups->node;
	struct directory_export *export = NULL;
	int64_t taken_ms = clock_wall_ms();
	enum err err = directory_export_begin(node->directory, &export, &backup->complaint);
	if (err != ERR_OK)
		return err;

	Craton__BackupHead head = *directory_export_head(export);
	/* protobuf-c's strings are not const; packing only reads them */
	head.version = (char *)(uintptr_t)CRATON_VERSION;
	head.node = (char *)(uintptr_t)node->config->name;
	head.taken_ms = taken_ms;
	head.is_checked = true;
	head.time_ms = backup_head_changed_ms(&head);

	/* A cluster that has only just reached the floor may have no records of its members yet. A
	 * restore needs their ids and names, so they are taken from the Raft configuration. */
	if (!head.n_members) {
		head.members = nodes->members;
		head.n_members = nodes->n_members;
	}

	err = backup_writer_begin(backup->fd, "the backup", &head, writer, &backup->complaint);
	if (err == ERR_OK)
		err = add_records(backups, backup, export, &head, *writer);

	directory_export_end(export);
	return err;
}

/* Has the token compute the HMAC of the backup's hash under the domain key. */
static enum err authenticate(struct node *node, const uint8_t hash[SHA256_SIZE],
                             uint8_t mac[SHA256_SIZE], struct complaint *complaint)
{
	token_begin_use(node->token, TOKEN_USE_SHORT, 0);
	CK_RV rv = domain_mac_confirmed(node->domain, BACKUP_PURPOSE,
	                                &(struct bytes){ hash, SHA256_SIZE }, 1, mac);
	token_end_use(node->token, TOKEN_USE_SHORT);
	if (rv == CKR_OK)
		return ERR_OK;

	if (rv == CKR_WRONG_RESULT)
		health_ask_for_self_test(node->health);
	health_tell(node->health);
	return complain(complaint, ERR_NOT_YET, "its token failed to authenticate the backup: %s",
	                answer_describe(rv).text);
}

/* Writes and authenticates the backup. Returns ERR_BUSY if the disk is nearly full, ERR_NOT_YET if
 * the token fails to compute the HMAC, and ERR_CLOSED if the backup was cancelled. Other errors are
 * ERR_DAMAGED, ERR_NO_MEMORY and ERR_IO. */
static enum err write_contents(struct backups *backups, struct backup *backup)
{
	Craton__MemberListReply *nodes = NULL;
	struct complaint *complaint = &backup->complaint;
	struct backup_writer *writer = NULL;
	uint8_t hash[SHA256_SIZE], mac[SHA256_SIZE];

	enum err err = list_nodes(backups, &nodes, complaint);
	if (err == ERR_OK)
		err = write_records(backups, backup, nodes, &writer);
	if (err == ERR_OK)
		err = backup_writer_close(writer, hash, complaint);
	if (err == ERR_OK)
		err = authenticate(backups->node, hash, mac, complaint);
	if (err == ERR_OK)
		err = backup_writer_seal(writer, mac, complaint);

	backup_writer_destroy(writer);
	craton__member_list_reply__free_unpacked(nodes, NULL);
	return err;
}

static enum err write_file(struct backups *backups, struct backup *backup, uint64_t *size)
{
	struct stat about;
	backup->fd = open_file(backups->node, &backup->complaint);
	if (backup->fd < 0)
		return ERR_IO;

	enum err err = write_contents(backups, backup);
	if (err == ERR_OK && fstat(backup->fd, &about) != 0)
		err = complain(&backup->complaint, ERR_IO, "the backup's file: %s",
		               strerror(errno));
	if (err != ERR_OK) {
		close(backup->fd);
		return err;
	}

	*size = (uint64_t)about.st_size;
	return ERR_OK;
}

/* Takes the next queued backup, or returns NULL if there is none. Until end_one, its entry is not
 * reused, and only this thread uses its `fd` and `complaint`. */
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
	setpriority(PRIO_PROCESS, 0, NICENESS); /* on Linux, lowers only this thread's priority */
	backups_expire(backups, clock_ms());

	for (struct backup *backup; (backup = begin_next(backups));) {
		uint64_t size = 0;
		int64_t begun_ms = clock_ms();
		enum err err = write_file(backups, backup, &size);
		if (err == ERR_OK && !backup->is_followed)
			log_info("node", "backup written size=%" PRIu64 " ms=%" PRId64, size,
			         clock_ms() - begun_ms);
		else if (err != ERR_OK && err != ERR_CLOSED)
			log_warn("node", "backup not written err=%s reason=\"%s\"", err_name(err),
			         backup->complaint.text);

		end_one(backups, backup, err, size);
	}
	return LOOK_MS;
}

/* ---- Functions for request handlers */

enum err backups_add(struct backups *backups, const struct id *id, bool is_followed)
{
	enum err err = ERR_OK;
	backups_expire(backups, clock_ms());

	pthread_mutex_lock(&backups->lock);
	bool is_new = !find_locked(backups, id);
	struct backup *place = is_new ? find_step_locked(backups, BACKUP_NONE) : NULL;
	if (place)
		*place = (struct backup){ .step = BACKUP_WAITS,
			                  .id = *id,
			                  .asked_ms = clock_ms(),
			                  .is_followed = is_followed };
	else if (is_new)
		err = ERR_BUSY;
	pthread_mutex_unlock(&backups->lock);

	if (place)
		routine_wake(backups->routine);
	return err;
}

enum err backups_look(struct backups *backups, const struct id *id, struct backup_state *out,
                      struct complaint *complaint)
{
	pthread_mutex_lock(&backups->lock);
	struct backup *backup = find_locked(backups, id);
	enum err err = !backup                             ? ERR_NOT_FOUND
	               : backup->step == BACKUP_HAS_FAILED ? backup->err
	                                                   : ERR_OK;
	if (backup)
		*out = backup->state;

	if (backup && err != ERR_OK) {
		*complaint = backup->complaint;
		forget_locked(backup);
	}
	pthread_mutex_unlock(&backups->lock);
	return err;
}

enum err backups_read(struct backups *backups, const struct id *id, uint64_t offset, void *data,
                      size_t size, size_t *got)
{
	*got = 0;
	pthread_mutex_lock(&backups->lock);
	struct backup *backup = find_locked(backups, id);
	bool is_known = backup && backup->step != BACKUP_HAS_FAILED,
	     is_complete = is_known && backup->step == BACKUP_IS_COMPLETE;

	/* Read from a duplicate, because another thread may discard the backup and close its
	 * descriptor. */
	int fd = is_complete ? fcntl(backup->fd, F_DUPFD_CLOEXEC, 0) : -1;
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
		if (backup->step != BACKUP_NONE &&
		    now_ms - backup->asked_ms >
		            (backup->is_followed ? BACKUP_FOLLOWED_KEPT_MS : BACKUP_KEPT_MS))
			forget_locked(backup);
	pthread_mutex_unlock(&backups->lock);
}

/* ---- Starting and stopping */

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
