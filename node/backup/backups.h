/* Backups on the node that takes them. One thread writes them, one after the other, each as of one
 * moment, into a file of the state folder that has no name: it is gone with the process at the
 * latest. Clients then fetch it piece by piece, also after an interruption. */
#pragma once
#include "common/base/clock.h"
#include "common/base/err.h"
#include "common/base/id.h"
#include <stdbool.h>
#include <stdint.h>

struct backups;
struct node;

int64_t backup_last_ms(struct node *node); /* 0: none is known */

#define BACKUPS_MAX 4                     /* written and not yet fetched */
#define BACKUP_KEPT_MS (30 * 60 * 1000ll) /* without a request for it */
/* the same for `craton backup follow`, which never resumes one */
#define BACKUP_FOLLOWED_KEPT_MS 10000ll
#define BACKUP_PIECE_MAX (1u << 20) /* bytes */

/* The node's log grows while a backup is written, and a full disk stops the node: so much stays
 * free, or an eighth of a small disk. */
/* bytes: more than DISK_SPACE_LOW (raft/log/disk_space.h) */
#define BACKUP_ROOM_LEFT (128ull << 20)

struct backup_state {
	uint64_t objects, objects_written;
	uint64_t size;  /* 0: it is still being written */
	uint64_t index; /* this and the next: of its head; 0 until its writing has begun */
	int64_t taken_ms;
};

struct backups *backups_create(struct node *node); /* NULL without memory */
bool backups_start(struct backups *backups);       /* false: there is no thread */
/* accepts NULL; waits for nothing: the thread may be in the token */
void backups_stop(struct backups *backups);
void backups_destroy(struct backups *backups); /* accepts NULL; waits for the thread */

/* Any thread. None of them waits for a backup. */

/* Has one written, unless there is one of this id. ERR_BUSY: too many wait to be fetched. */
enum err backups_add(struct backups *backups, const struct id *id, uint32_t format_max,
                     bool is_followed);
/* ERR_NOT_FOUND. Any other error is the one that ended its writing: it is forgotten with this
 * call. */
enum err backups_look(struct backups *backups, const struct id *id, struct backup_state *out,
                      struct complaint *complaint);
/* Up to `size` bytes, which go to *got: 0 at the end, and while it is being written. ERR_NOT_FOUND,
 * ERR_IO. */
enum err backups_read(struct backups *backups, const struct id *id, uint64_t offset, void *data,
                      size_t size, size_t *got);
void backups_remove(struct backups *backups, const struct id *id);

/* Forgets what was not asked for since BACKUP_KEPT_MS; for tests with a time of their own. */
void backups_expire(struct backups *backups, int64_t now_ms);
