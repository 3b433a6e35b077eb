/*
 * Has a node write a backup, and copies it to the local disk. After a failure the transfer resumes
 * where it stopped, if the node still has the backup. Otherwise it starts again with another node.
 */
#pragma once
#include "common/base/terminal/progress.h"
#include "tools/cli/command.h"
#include "tools/cli/backup/backup_contents.h"
#include "tools/cli/backup/backup_file.h"
#include "tools/cli/backup/backup_plan.h"

/*
 * The members to ask for a backup, in order of preference. Members that are in contact with a
 * majority come first. Among them, followers precede the leader.
 */
struct backup_members {
	const struct client_member *list[MEMBERS_MAX];

	size_t count;

	/* The id of the cluster, or zero if no member has replied. */
	struct id cluster;

	/*
	 * True if the backup may lack the latest changes, because no member is in contact with a
	 * majority, or the member that writes the backup is not.
	 */
	bool is_cut_off;
};

/*
 * Fetches the status of all members, and sorts them into `out`. Witnesses and nodes of another
 * cluster are left out. Returns ERR_CLOSED if no member replies, and ERR_CONFIG if the settings
 * list none.
 */
enum err backup_members_find(struct admin *admin, struct backup_members *out,
                             struct complaint *complaint);

/* The state of one transfer of a backup from a node. */
struct backup_fetch {
	struct admin *admin;

	struct backup_members *members;
	struct backup_file *file;
	struct progress *progress;

	/* The connection to the member that holds the backup. */
	struct admin_connection connection;

	/* The id by which the member knows the backup. */
	struct id id;

	/* The index in members->list of the member to ask first. */
	size_t first;

	/* True after backup_fetch_leave_member. The next member then gets unlimited time. */
	bool has_left_member;

	/* The reason of the last member that gave up a backup which it had begun, or empty. */
	struct complaint setback;

	/* The size of the complete backup in bytes, or 0 until the member has written it. */
	uint64_t size;

	/* The time (clock_ms) at which a member began the backup, or 0 if none has. */
	int64_t begun_ms;

	/* True for `craton backup follow`. It retries by itself, so backup_fetch_read does not. */
	bool is_follower;

	/* BackupEnd.replaced_index. The caller sets it before backup_fetch_end. */
	uint64_t replaced_index;
};

/*
 * Fetches the whole backup into fetch->file, and checks it with backup_contents_read, which fills
 * `contents`.
 *
 * Returns ERR_TOO_BIG if the local disk is full, and ERR_REFUSED if the nodes refuse. After
 * transient errors it retries until `[timeouts] command` has passed without progress, and then
 * returns the last member's error.
 */
enum err backup_fetch_read(struct backup_fetch *fetch, struct backup_contents *contents,
                           struct complaint *complaint);

/*
 * Tells the node that it may delete its copy of the backup. If `head` is not NULL, the cluster also
 * records that the backup with this header was completed.
 */
enum err backup_fetch_end(struct backup_fetch *fetch, const Craton__BackupHead *head,
                          struct complaint *complaint);

/*
 * Tells the cluster why a backup job has no current backup. `craton status` shows that until the
 * same job saves one. `kept` is the result of backup_folder_find_sound for the job's folder. Each
 * member is tried once, and a failure is ignored.
 */
void backup_report_failure(struct admin *admin, bool is_follower, const struct backup_entry *kept,
                           const struct complaint *cause);

/*
 * backup_follow.c implements `craton backup follow`, which saves a backup after each change to a
 * key, a slot or a PIN.
 */

/*
 * Saves backups to `folder` until the time `end`. A signal may end the process at any point.
 * `conf` is the settings file as for admin_conf_open, and `days` is the retention as for
 * backup_plan_thinning.
 *
 * The function fails only if the settings or the folder are unusable at the start. It prints any
 * other error and retries. While it has no current backup, it tells the cluster why.
 */
enum err backup_follow(const char *conf, const char *folder, uint64_t days, deadline_ms end,
                       struct complaint *complaint);

/*
 * Takes the member that holds the backup off the list, if it may have caused the error `err` of
 * backup_fetch_read and another member is left. Returns true then,
 * and the next backup_fetch_read begins a new backup.
 */
bool backup_fetch_leave_member(struct backup_fetch *fetch, enum err err);
