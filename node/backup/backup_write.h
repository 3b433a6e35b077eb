/* One backup, from the directory into a file. */
#pragma once
#include "backup/backup.pb-c.h"
#include "base/err.h"
#include "wire/craton.pb-c.h"
#include <stdbool.h>
#include <stdint.h>

struct node;

/* The node's log grows while a backup is written, and a full disk stops the node: so much stays free, or an eighth of a small disk. */
#define BACKUP_ROOM_LEFT (128ull << 20) /* bytes: more than DISK_SPACE_LOW (raft/log/disk_space.h) */

/* The nodes of the cluster as consensus has them. ERR_NO_MEMORY, ERR_IO. craton__member_list_reply__free_unpacked, in any case. */
enum err backup_list_nodes(struct node *node, Craton__MemberListReply **out);

/* Called now and then; false ends it with ERR_CLOSED. */
typedef bool backup_progress(void *context, const Craton__BackupHead *head, uint64_t objects_written);

/* ERR_BUSY: the disk is nearly full; ERR_NOT_YET: the token does not authenticate it; ERR_CLOSED, ERR_NO_MEMORY, ERR_IO. `fd` stays the caller's.
 * `nodes` are for a cluster that has no records of its members yet: a restore must know their ids and names, too. */
enum err backup_write(struct node *node, int fd, uint32_t format_max, const Craton__MemberListReply *nodes, backup_progress *progress, void *context,
                      struct complaint *complaint);
