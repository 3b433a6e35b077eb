/* The backups that this node writes for its clients.
 *
 * One thread writes them, one after the other. Each shows the directory as of one moment. It goes
 * into an unlinked file in the state folder, so it disappears with the process at the latest. The
 * client then fetches the file piece by piece, and can resume after an interruption. */
#pragma once
#include "common/base/clock.h"
#include "common/base/err.h"
#include "common/base/id.h"
#include <stdbool.h>
#include <stdint.h>

struct backups;
struct node;

/* Returns the wall clock time at which the cluster's last recorded backup was taken. Returns 0 if
 * none is recorded, or if the recorded time lies too far in the future. */
int64_t backup_last_ms(struct node *node);

/* The largest number of backups that a node holds at once, whether they are queued, being written
 * or waiting to be fetched. */
#define BACKUPS_MAX 4

/* The node discards a backup when no request has named it for this long. */
#define BACKUP_KEPT_MS (30 * 60 * 1000ll)

/* The node discards a backup for `craton backup follow` when no request has named it for this long.
 * The time is short because that command never resumes a download. */
#define BACKUP_FOLLOWED_KEPT_MS 10000ll

/* The largest number of bytes of a backup that one reply carries. */
#define BACKUP_PIECE_MAX (1u << 20)

/* The number of bytes that must stay free on the disk while a backup is written. On a small disk an
 * eighth of the space is enough. The node needs this room because its log grows during a backup,
 * and a full disk suspends the node. The value exceeds DISK_SPACE_LOW (raft/log/disk_space.h). */
#define BACKUP_ROOM_LEFT (128ull << 20)

/* The progress of one backup. All fields are 0 until the thread begins to write it. */
struct backup_state {
	/* The number of objects in the backup, and how many of them have been written so far. */
	uint64_t objects, objects_written;

	/* The size of the finished file in bytes, or 0 while it is still being written. */
	uint64_t size;

	/* The log index as of which the backup shows the directory. */
	uint64_t index;

	/* The wall clock time at which the backup was taken. */
	int64_t taken_ms;
};

/* Creates an empty list of backups. Returns NULL if memory runs out. */
struct backups *backups_create(struct node *node);

/* Starts the thread that writes backups. Returns false if the thread cannot be started. */
bool backups_start(struct backups *backups);

/* Tells the thread to give up its work. Does not wait for the thread, which may be stuck in a call
 * to the token. Call this before consensus stops. Accepts NULL. */
void backups_stop(struct backups *backups);

/* Waits for the thread to end, discards all backups and frees the list. Accepts NULL. */
void backups_destroy(struct backups *backups);

/* ---- Any thread may call the functions below. None of them waits for a backup to be written. */

/* Queues a new backup under `id`, unless a backup with this id exists already.  `is_followed` marks
 * a backup for `craton backup follow`. Returns ERR_BUSY if the node holds BACKUPS_MAX backups
 * already. */
enum err backups_add(struct backups *backups, const struct id *id, bool is_followed);

/* Stores the progress of the backup `id` in `out`. Returns ERR_NOT_FOUND if there is no such
 * backup. If writing the backup has failed, returns that error with its complaint and discards the
 * backup, so the error is reported only once. */
enum err backups_look(struct backups *backups, const struct id *id, struct backup_state *out,
                      struct complaint *complaint);

/* Reads up to `size` bytes of the backup `id` at `offset`, and sets *got to the number read. *got
 * is 0 at the end of the file, and while the backup is not finished. Returns ERR_NOT_FOUND if the
 * backup is unknown or has failed, and ERR_IO if the read fails. */
enum err backups_read(struct backups *backups, const struct id *id, uint64_t offset, void *data,
                      size_t size, size_t *got);

/* Discards the backup `id`, if there is one. A backup that is being written is cancelled. */
void backups_remove(struct backups *backups, const struct id *id);

/* Discards the backups that no request has named for BACKUP_KEPT_MS or BACKUP_FOLLOWED_KEPT_MS. The
 * module calls this itself. It is public so that tests can pass their own `now_ms` in place of
 * clock_ms(). */
void backups_expire(struct backups *backups, int64_t now_ms);
