#include "common/base/log/reminder.h"
#include "tools/cli/backup/backup_fetch.h"
#include "tools/cli/backup/backup_folder.h"
#include "tools/cli/backup/backup_watch.h"
#include <fcntl.h>
#include <poll.h>
#include <sys/param.h>
#include <unistd.h>

#define UNFINISHED_NAME "craton-follow"
#define POLL_MS 500
#define RECONNECT_MS 1000
/* then the settings, the certificate and the list of members are read again */
#define SESSION_MS 60000
#define PATIENCE_MS 3000 /* for a silent member, in place of [timeouts] command */
/* of an attempt, beside its transfer; any more time was spent waiting for a failover */
#define OVERHEAD_MS 250
/* The time between two reports of a failure. A report is repeated because it may get lost, and
 * because a restore ends the finding. */
#define REPORT_MS 5000
/* The pause after a search for a sound backup, as a multiple of the search's duration. */
#define SEARCH_REST_FACTOR 9
/* A failure is reported after this many failed attempts in a row. Fewer may come from a
 * failover. */
#define FAILURES_MAX 3

struct follower {
	const char *folder;
	uint64_t days;
	struct admin admin;
	struct backup_members members;
	size_t first; /* in members.list: the member for the next backup */
	struct backup_plan plan;
	struct backup_file file; /* the last backup */
	int held_fd;             /* the last backup, which mark_as_followed has locked, or -1 */
	struct backup_watch watch;
	unsigned failures;        /* attempts in a row */
	struct complaint failure; /* the reason why there is no current backup, or empty */
	deadline_ms report_due;
	/* for the report of a failure: the folder's latest sound backup, and when to look again */
	struct backup_entry kept;
	deadline_ms search_due;
	struct reminder reminder;
	/* a log gets only the first backup after the start or an error; a terminal gets all */
	bool is_quiet;
};

static void print_error(struct follower *follower, const struct complaint *complaint)
{
	fprintf(stderr, "craton: %s; still following\n", complaint->text);
	follower->is_quiet = false;
}

static void report_error(struct follower *follower, const struct complaint *complaint)
{
	if (reminder_is_due(&follower->reminder, complaint->text))
		print_error(follower, complaint);
}

static void tell_cluster(struct follower *follower)
{
	if (!*follower->failure.text || !deadline_passed(follower->report_due))
		return;

	if (deadline_passed(follower->search_due)) {
		int64_t begun_ms = clock_ms();
		follower->kept = backup_folder_find_sound(follower->folder,
		                                          &follower->members.cluster);
		follower->search_due = deadline_in(SEARCH_REST_FACTOR * (clock_ms() - begun_ms));
	}

	backup_report_failure(&follower->admin, true, &follower->kept, &follower->failure);
	follower->report_due = deadline_in(REPORT_MS);
}

static void note_failure(struct follower *follower, const struct complaint *cause)
{
	follower->failure = *cause;
	follower->report_due = 0;
	tell_cluster(follower);
}

/* The cluster ends its record of the failure when it records a backup. */
static void note_attempt(struct follower *follower, enum err err, const struct complaint *complaint)
{
	if (err == ERR_OK) {
		follower->failures = 0;
		follower->search_due = 0;
		*follower->failure.text = '\0';
		return;
	}

	bool is_of_disk = err == ERR_CONFIG || err == ERR_TOO_BIG || err == ERR_DAMAGED;
	if (++follower->failures >= FAILURES_MAX || is_of_disk)
		note_failure(follower, complaint);
}

/* The lock shows `cratond standalone --restore` that this folder's server still runs. The folder's
 * own lock cannot do that, because NFS does not show it to other hosts. A failure is ignored. */
static void mark_as_followed(struct follower *follower)
{
	struct flock lock = { .l_type = F_RDLCK, .l_whence = SEEK_SET };
	int fd = open(follower->file.path, O_RDONLY | O_CLOEXEC);
	if (fd >= 0)
		fcntl(fd, F_OFD_SETLK, &lock);

	if (follower->held_fd >= 0)
		close(follower->held_fd);
	follower->held_fd = fd;
}

/* The unfinished file has one name, so that of a killed process is used again. */
static enum err save_file(struct follower *follower, struct backup_fetch *fetch,
                          struct backup_contents *contents, struct complaint *complaint)
{
	struct backup_file *file = &follower->file;
	char path[PATH_MAX];
	snprintf(path, sizeof path, "%s/" UNFINISHED_NAME, follower->folder);
	enum err err = backup_watch_check_mount(&follower->watch, follower->folder, complaint);
	if (err == ERR_OK)
		err = backup_file_open(path, false, file, complaint);
	if (err != ERR_OK)
		return err;
	file->is_begun = false; /* its contents are outdated */
	err = backup_fetch_read(fetch, contents, complaint);
	if (err == ERR_OK)
		err = backup_folder_name_followed(follower->folder, &follower->members.cluster,
		                                  contents->head->taken_ms, file->path, complaint);
	if (err == ERR_OK)
		err = backup_file_complete(file, complaint);
	if (err != ERR_OK) {
		backup_file_discard(file);
		return err;
	}

	mark_as_followed(follower);
	backup_watch_begin(&follower->watch, file->path, contents->head);
	if (json_result_is_wanted())
		json_print(backup_contents_to_json(file->path, contents));
	else if (!follower->is_quiet)
		backup_contents_print_line(stdout, file->path, contents);
	fflush(stdout);
	follower->is_quiet = !isatty(STDOUT_FILENO);
	return ERR_OK;
}

/* A backup counts once the cluster has recorded it: applications may wait for that. */
static enum err attempt_backup(struct follower *follower, struct complaint *complaint)
{
	struct progress silent = { .is_terminal = false };
	struct backup_fetch fetch = { .admin = &follower->admin,
		                      .members = &follower->members,
		                      .file = &follower->file,
		                      .progress = &silent,
		                      .first = follower->first,
		                      .is_follower = true };
	struct backup_contents contents = { .reader = NULL };
	struct complaint why = { "" };
	int64_t begun_ms = clock_ms();
	enum err err = save_file(follower, &fetch, &contents, complaint);
	int64_t work_max_ms = OVERHEAD_MS + (fetch.begun_ms && err != ERR_TIMEOUT
	                                             ? clock_ms() - fetch.begun_ms
	                                             : 0);

	bool may_thin = err == ERR_OK || err == ERR_TOO_BIG;
	if (err == ERR_OK)
		err = backup_fetch_end(&fetch, contents.head, complaint);
	if (may_thin && backup_folder_thin(follower->folder, &follower->members.cluster,
	                                   follower->days, &why) != ERR_OK)
		report_error(follower, &why);

	int64_t now_ms = clock_ms(),
		work_ms = now_ms - begun_ms < work_max_ms ? now_ms - begun_ms : work_max_ms;
	follower->plan = backup_plan_next(err == ERR_OK ? contents.head : NULL, work_ms, now_ms);
	follower->first = fetch.first + (err != ERR_OK);

	note_attempt(follower, err, complaint);
	backup_contents_release(&contents);
	return err;
}

static void check_latest_backup(struct follower *follower)
{
	struct complaint why = { "" };
	if (backup_watch_check(&follower->watch, &why) == ERR_OK)
		return;

	print_error(follower, &why);
	follower->search_due = 0;
	if (follower->watch.losses)
		note_failure(follower, &why);

	deadline_ms due = deadline_in(backup_watch_choose_pause_ms(&follower->watch));
	follower->plan.due = MIN(follower->plan.due, due);
}

static enum err act_on_status(struct follower *follower, const Craton__Status *status,
                              struct complaint *complaint)
{
	if (!status->in_contact)
		return complain(complaint, ERR_BUSY,
		                "%s has no contact with a majority, so no backup would be current; "
		                "see `craton status`",
		                status->node);

	check_latest_backup(follower);
	tell_cluster(follower);

	/* A follower that works makes up for the backup that another job has lost. */
	if (status->is_backup_lost && !*follower->failure.text)
		follower->plan.due = 0;

	return backup_plan_is_due(&follower->plan, status->era, status->change_index, clock_ms())
	               ? attempt_backup(follower, complaint)
	               : ERR_OK;
}

/* The first member that accepts a connection reports the changes. */
static enum err watch_cluster(struct follower *follower, deadline_ms end,
                              struct complaint *complaint)
{
	struct admin_connection connection = { .channel = NULL };
	follower->admin.config.command_ms = PATIENCE_MS;
	/* The members of the file have to do. */
	(void)admin_learn_members(&follower->admin, NULL, &(struct complaint){ "" });
	enum err err = backup_members_find(&follower->admin, &follower->members, complaint);
	for (size_t i = 0; !connection.channel && i < follower->members.count &&
	                   !id_is_zero(&follower->members.cluster);
	     i++)
		err = admin_connect(&follower->admin, follower->members.list[i], &connection,
		                    complaint);

	if (deadline_in(SESSION_MS) < end)
		end = deadline_in(SESSION_MS);
	for (; err == ERR_OK && !deadline_passed(end); poll(NULL, 0, POLL_MS)) {
		Craton__Reply *reply = NULL;
		err = admin_exchange(&connection, REQUEST_FOR(status, NULL), PATIENCE_MS, &reply,
		                     complaint);
		if (err == ERR_OK)
			err = act_on_status(follower, reply->status, complaint);
		reply_free(reply);

		/* A connection with the earlier certificate would hold up a change of authority. */
		if (admin_reload_tls(&follower->admin))
			break;
	}
	admin_disconnect(&connection);
	return err;
}

enum err backup_follow(const char *conf, const char *folder, uint64_t days, deadline_ms end,
                       struct complaint *complaint)
{
	struct follower follower = { .folder = folder,
		                     .days = days,
		                     .held_fd = -1,
		                     .plan.rest_until = deadline_in(BACKUP_REST_MIN_MS) };
	int lock = -1;
	enum err err = backup_folder_lock(folder, &lock, complaint);
	if (err != ERR_OK)
		return err;
	bool has_started = false;
	while (!deadline_passed(end)) {
		err = admin_conf_open(conf, IDENTITY_BACKUP, &follower.admin, complaint);
		if (err != ERR_OK && !has_started)
			break;

		has_started = true;
		if (err == ERR_OK)
			err = watch_cluster(&follower, end, complaint);
		admin_close(&follower.admin);
		if (err == ERR_OK)
			continue;
		report_error(&follower, complaint);
		follower.plan.due = 0; /* another cluster may answer next */
		poll(NULL, 0, RECONNECT_MS);
	}

	if (follower.held_fd >= 0)
		close(follower.held_fd);
	close(lock);
	return has_started ? ERR_OK : err;
}
