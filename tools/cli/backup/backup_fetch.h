/* Brings a backup from a node to this disk. Goes on while members fail: where it was if its node
 * still has the backup, otherwise from the start with another node. */
#pragma once
#include "common/base/terminal/progress.h"
#include "tools/cli/command.h"
#include "tools/cli/backup/backup_contents.h"
#include "tools/cli/backup/backup_file.h"

/* The members, in the order in which they are asked: those that are in contact with a majority
 * first, the leader last of them. */
struct backup_members {
	const struct client_member *list[MEMBERS_MAX];
	size_t count;
	struct id cluster; /* zero: none has answered */
	/* none is in contact, or not the one that takes the backup: it may not be the latest */
	bool is_cut_off;
};
/* As they are now. Those of another cluster are left out. ERR_CLOSED: none answers. */
enum err backup_members_find(struct admin *admin, struct backup_members *out,
                             struct complaint *complaint);

struct backup_fetch {
	struct admin *admin;
	struct backup_members *members;
	struct backup_file *file;
	struct progress *progress;
	struct admin_connection connection; /* to the member that has it */
	struct id id;                       /* of the backup */
	size_t first;     /* place in members->list of the one that is asked first */
	uint64_t size;    /* of the backup */
	int64_t begun_ms; /* when a member has begun it; 0: none has */
	bool is_follower; /* for `craton backup follow`, which also retries by itself */
};
/* All of it is in the file then, and checked as by backup_contents_read. ERR_TOO_BIG: this disk has
 * no room; ERR_REFUSED; or the error of the last member after [timeouts] command without
 * progress. */
enum err backup_fetch_read(struct backup_fetch *fetch, struct backup_contents *contents,
                           struct complaint *complaint);
/* The node may forget it; with a `head`, the cluster records it as a complete backup. */
enum err backup_fetch_end(struct backup_fetch *fetch, const Craton__BackupHead *head,
                          struct complaint *complaint);

/* ---- backup_follow.c: `craton backup follow` saves a backup after each change to a key, a slot or
 * a PIN. */

/* `conf`: as for admin_conf_open. `days`: as for backup_plan_thinning. A signal may end the process
 * at any point. It returns only for unusable settings or folder at its start, or if the cluster's
 * version gate is closed. Any other error is printed, and retried. */
enum err backup_follow(const char *conf, const char *folder, uint64_t days,
                       struct complaint *complaint);
