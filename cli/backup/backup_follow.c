#include "cli/backup/backup_follow.h"
#include "base/log/reminder.h"
#include "cli/backup/backup_contents.h"
#include "cli/backup/backup_fetch.h"
#include "cli/backup/backup_folder.h"
#include "wire/levels.h"
#include <poll.h>
#include <signal.h>
#include <string.h>
#include <unistd.h>

#define UNFINISHED_NAME "craton-follow"
#define POLL_MS 500
#define RECONNECT_MS 1000
#define SESSION_MS 60000 /* then the settings, the certificate and the list of members are read again */
#define PATIENCE_MS 3000 /* for a silent member, in place of a longer [timeouts] command */
#define OVERHEAD_MS 250  /* of an attempt, beside its transfer; any more time was spent waiting for a failover */
#define LINES_MAX 10     /* about backups, in each period */
#define LINES_PERIOD_MS (INT64_C(10) * 60 * 1000)

struct follower {
	const char *folder;
	uint64_t days;
	struct admin admin;
	struct backup_members members;
	size_t first; /* in members.list: the member for the next backup */
	struct backup_plan plan;
	struct backup_file file;
	char newest[PATH_MAX]; /* the path of the last backup */
	bool is_gate_closed;
	unsigned lines; /* backups in the period that ends at lines_until */
	deadline_ms lines_until;
	struct reminder reminder;
	bool has_reported_error;
};

/* ---- output */

static void report_backup(struct follower *follower, const struct backup_contents *contents)
{
	if (deadline_passed(follower->lines_until)) {
		follower->lines_until = deadline_in(LINES_PERIOD_MS);
		follower->lines = 0;
	}
	if (follower->lines < LINES_MAX)
		backup_contents_print_line(stdout, follower->newest, contents);
	if (follower->lines++ == LINES_MAX)
		printf("%s: the backups of the next %d min are not listed\n", follower->folder, deadline_left(follower->lines_until) / 60000 + 1);
	fflush(stdout);
}

static void report_error(struct follower *follower, const struct complaint *complaint)
{
	if (!reminder_is_due(&follower->reminder, complaint->text))
		return;
	fprintf(stderr, "craton: %s; still following\n", complaint->text);
	follower->has_reported_error = true;
}

static void report_recovery(struct follower *follower)
{
	if (follower->has_reported_error)
		fprintf(stderr, "craton: %s has all changes\n", follower->folder);
	follower->has_reported_error = false;
}

/* ---- one backup */

/* The unfinished file has one name, so that of a killed process is used again. */
static enum err fetch_backup(struct follower *follower, struct backup_fetch *fetch, struct backup_contents *contents, struct complaint *complaint)
{
	struct backup_file *file = &follower->file;
	char path[PATH_MAX];
	snprintf(path, sizeof path, "%s/" UNFINISHED_NAME, follower->folder);
	enum err err = backup_file_open(path, false, file, complaint);
	if (err != ERR_OK)
		return err;
	file->is_begun = false; /* its contents are outdated */
	err = backup_fetch_run(fetch, complaint);
	if (err == ERR_OK)
		err = backup_contents_read(file->part, fetch->progress, contents, complaint);
	if (err == ERR_OK)
		err = backup_folder_name_followed(follower->folder, &follower->members.cluster, contents->head->taken_ms, file->path, complaint);
	if (err == ERR_OK)
		err = backup_file_complete(file, complaint);
	if (err != ERR_OK)
		backup_file_discard(file);
	return err;
}

/* A backup counts once the cluster has recorded it: applications may be waiting for that. */
static enum err finish_backup(struct follower *follower, struct backup_fetch *fetch, const struct backup_contents *contents, struct complaint *complaint)
{
	memcpy(follower->newest, follower->file.path, sizeof follower->newest);
	report_backup(follower, contents);
	return backup_fetch_end(fetch, contents->head, complaint);
}

/* The folder is thinned after a failure too, because that may free the space for the next attempt. */
static enum err attempt_backup(struct follower *follower, struct complaint *complaint)
{
	struct progress silent = { .is_terminal = false };
	struct backup_fetch fetch = { .admin = &follower->admin, .members = &follower->members, .file = &follower->file, .progress = &silent,
	                              .first = follower->first, .is_follower = true };
	struct backup_contents contents = { .reader = NULL };
	struct complaint why = { "" };
	int64_t begun_ms = clock_ms();
	enum err err = fetch_backup(follower, &fetch, &contents, complaint);
	int64_t work_max_ms = OVERHEAD_MS + (fetch.begun_ms && err != ERR_TIMEOUT ? clock_ms() - fetch.begun_ms : 0);
	if (err == ERR_OK)
		err = finish_backup(follower, &fetch, &contents, complaint);
	else if (fetch.begun_ms && !retry_is_transient(err))
		backup_fetch_end(&fetch, NULL, &why);
	if (backup_folder_thin(follower->folder, &follower->members.cluster, follower->days, &why) != ERR_OK)
		report_error(follower, &why);
	int64_t now_ms = clock_ms(), work_ms = now_ms - begun_ms < work_max_ms ? now_ms - begun_ms : work_max_ms;
	struct backup_entry saved = err == ERR_OK ? backup_folder_describe(contents.head) : (struct backup_entry){ .index = 0 };
	backup_plan_note_attempt(&follower->plan, err == ERR_OK ? &saved : NULL, work_ms, now_ms);
	follower->first = fetch.first + (err != ERR_OK);
	backup_contents_release(&contents);
	return err;
}

/* ---- watching the cluster */

static enum err act_on_status(struct follower *follower, const Craton__Status *status, struct complaint *complaint)
{
	struct backup_plan *plan = &follower->plan;
	if (!status->in_contact)
		return complain(complaint, ERR_BUSY, "%s has lost contact with the majority", status->node);
	follower->is_gate_closed = status->level < BACKUP_MARK_LEVEL;
	if (follower->is_gate_closed)
		return complain(complaint, ERR_REFUSED, "the cluster does not report its changes yet: upgrade every node, then run `craton cluster upgrade`. "
		                "Until then, use `craton backup save`");
	if (access(follower->newest, F_OK) != 0)
		plan->due = 0;
	if (backup_plan_is_due(plan, status->era, status->change_index, clock_ms()))
		return attempt_backup(follower, complaint);
	if (!backup_plan_is_due(plan, status->era, status->change_index, plan->rest_until))
		report_recovery(follower);
	return ERR_OK;
}

/* The first member that accepts a connection reports the changes. */
static enum err watch_cluster(struct follower *follower, struct complaint *complaint)
{
	struct admin_connection connection = { .channel = NULL };
	enum err err = ERR_CLOSED;
	for (size_t i = 0; err != ERR_OK && i < follower->members.count; i++)
		err = admin_connect(&follower->admin, follower->members.list[i], &connection, complaint);
	for (deadline_ms end = deadline_in(SESSION_MS); err == ERR_OK && !deadline_passed(end);) {
		Craton__Reply *reply = NULL;
		err = admin_exchange(&connection, REQUEST_FOR(status, NULL), PATIENCE_MS, &reply, complaint);
		if (err == ERR_OK)
			err = act_on_status(follower, reply->status, complaint);
		reply_free(reply);
		if (err == ERR_OK)
			poll(NULL, 0, POLL_MS);
	}
	admin_disconnect(&connection);
	return err;
}

/* Closes follower->admin. */
static enum err run_session(struct follower *follower, struct complaint *complaint)
{
	struct admin *admin = &follower->admin;
	struct id cluster = follower->members.cluster;
	if (admin->config.command_ms > PATIENCE_MS)
		admin->config.command_ms = PATIENCE_MS;
	admin_learn_members(admin, NULL, &(struct complaint){ "" });
	enum err err = backup_members_find(admin, &follower->members, complaint);
	if (id_is_zero(&follower->members.cluster))
		follower->members.cluster = cluster;
	if (!id_equal(&follower->members.cluster, &cluster))
		follower->plan.due = 0;
	if (err == ERR_OK && follower->members.is_cut_off)
		err = complain(complaint, ERR_BUSY, "no member serves in contact with a majority, so no backup would be current; see `craton status`");
	if (err == ERR_OK)
		err = watch_cluster(follower, complaint);
	admin_close(admin);
	return err;
}

/* ---- the process */

static struct follower running;

/* A backup is either complete or has this name, so the process may end at any point. */
static void stop_at_signal(int number)
{
	(void)number;
	unlink(running.file.part);
	_exit(COMMAND_OK);
}

enum err backup_follow(const char *conf, const char *folder, uint64_t days, struct complaint *complaint)
{
	int lock = -1;
	running = (struct follower){ .folder = folder, .days = days };
	enum err err = backup_folder_lock(folder, &lock, complaint);
	if (err != ERR_OK)
		return err;
	signal(SIGTERM, stop_at_signal);
	signal(SIGINT, stop_at_signal);
	for (bool is_first = true;; is_first = false) {
		err = admin_conf_open(conf, IDENTITY_BACKUP, &running.admin, complaint);
		if (err != ERR_OK && is_first)
			break;
		if (err == ERR_OK && (err = run_session(&running, complaint)) == ERR_OK)
			continue;
		if (running.is_gate_closed || (is_first && err == ERR_CONFIG))
			break;
		report_error(&running, complaint);
		poll(NULL, 0, RECONNECT_MS);
	}
	close(lock);
	return err;
}
