/* Brings a backup from a node to this disk. Goes on while members fail: where it was if its node still has the backup, otherwise from the start with
 * another node. */
#pragma once
#include "base/terminal/progress.h"
#include "cli/command.h"
#include "cli/backup/backup_file.h"

/* The members, in the order in which they are asked: those that are in contact with a majority first, the leader last of them. */
struct backup_members {
	const struct client_member *list[MEMBERS_MAX];
	size_t count;
	struct id cluster;       /* zero: none has answered */
	bool is_cut_off;         /* none is in contact, or not the one that takes the backup: it may not be the latest */
};
/* As they are now. Those of another cluster are left out. ERR_CLOSED: none answers. */
enum err backup_members_find(struct admin *admin, struct backup_members *out, struct complaint *complaint);

struct backup_fetch {
	struct admin *admin;
	struct backup_members *members;
	struct backup_file *file;
	struct progress *progress;
	struct admin_connection connection; /* to the member that has it */
	struct id id;                       /* of the backup */
	size_t first;                       /* place in members->list of the one that is asked first */
	uint64_t size;                      /* of the backup */
};
/* All of it is in the file then. ERR_TOO_BIG: this disk has no room; ERR_REFUSED; or the error of the last member after [timeouts] command without progress. */
enum err backup_fetch_run(struct backup_fetch *fetch, struct complaint *complaint);
/* The node may forget it; *taken_ms not 0: the cluster notes when its last complete backup was taken. */
enum err backup_fetch_end(struct backup_fetch *fetch, int64_t taken_ms, struct complaint *complaint);
