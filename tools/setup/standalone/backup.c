/* The folder of the backups, and the process that writes them: `craton backup follow`, here called
 * the follower. */
#include "common/backup/file.h"
#include "common/base/array.h"
#include "common/base/child.h"
#include "common/base/clock.h"
#include "common/base/file.h"
#include "common/base/id.h"
#include "tools/loader/installation.h"
#include "tools/setup/standalone/standalone_private.h"
#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <fnmatch.h>
#include <grp.h>
#include <linux/magic.h>
#include <poll.h>
#include <signal.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/vfs.h>
#include <unistd.h>

#define BACKUP_PATTERN "craton-*.backup"
#define KEPT_DAYS "14"

#define FOLLOWER_UNIT "craton-backup-follow.service"
#define DROP_IN_FOLDER "/etc/systemd/system/" FOLLOWER_UNIT ".d"

/* Without systemd, the follower holds a lock on the first file, and logs to the second. */
#define FOLLOWER_LOCK "backup-follow.lock"
#define FOLLOWER_LOG "backup-follow.log"

#define FIRST_BACKUP_MS 120000
#define STOP_MS 30000
#define POLL_MS 50

/* ---- The backups in the folder */

struct backup_survey {
	/* The number of backups, and of other entries besides lost+found. */
	size_t count, other_count;

	/* The time at which the latest backup was written. */
	struct timespec written;
};

typedef enum err backup_visitor(void *context, const char *file);

static bool is_later(struct timespec time, struct timespec other)
{
	return time.tv_sec != other.tv_sec ? time.tv_sec > other.tv_sec
	                                   : time.tv_nsec > other.tv_nsec;
}

/* Fills `out`, and calls `visit` for each backup unless that is NULL. A missing folder is empty. */
static enum err survey_folder(const char *folder, struct backup_survey *out, backup_visitor *visit,
                              void *context)
{
	DIR *entries = opendir(folder);
	enum err err = ERR_OK;
	*out = (struct backup_survey){ .count = 0 };

	for (const struct dirent *entry; err == ERR_OK && entries && (entry = readdir(entries));) {
		struct path file = path_join(folder, entry->d_name);
		struct stat facts;

		if (fnmatch(BACKUP_PATTERN, entry->d_name, 0) != 0 ||
		    stat(file.text, &facts) != 0) {
			out->other_count += !command_lists(". .. lost+found", entry->d_name);
			continue;
		}

		out->count++;
		if (is_later(facts.st_mtim, out->written))
			out->written = facts.st_mtim;
		if (visit)
			err = visit(context, file.text);
	}

	if (entries)
		closedir(entries);
	return err;
}

/* A folder whose disk is not mounted is missing or empty. */
static bool has_backup(const char *folder)
{
	struct backup_survey survey;
	survey_folder(folder, &survey, NULL, NULL);
	return survey.count > 0;
}

struct latest_backup {
	struct standalone *server;
	struct id cluster;
	uint64_t era, index;
};

/* The log's position decides, because a wrong clock may have named the files. A file that cannot be
 * read may be the latest, so it is not passed over in silence. */
static enum err compare_backup(void *context, const char *file)
{
	struct latest_backup *latest = context;
	struct standalone *server = latest->server;
	struct backup_reader *reader = NULL;
	struct complaint why = { "" };

	enum err err = backup_reader_open(file, &reader, &why);
	if (err != ERR_OK)
		return complain(
			&server->complaint, err,
			"%s. To restore the latest of the other backups, move this file away",
			why.text);

	const Craton__BackupHead *head = backup_reader_head(reader);
	bool is_first = !*server->restored_file.text;
	struct id cluster = { { 0 } };
	id_from_bytes(&cluster, head->cluster.data, head->cluster.len);

	if (!is_first && memcmp(&cluster, &latest->cluster, sizeof cluster) != 0) {
		err = complain(
			&server->complaint, ERR_CONFIG,
			"%s and %s are backups of different servers; move the other server's "
			"files away",
			server->restored_file.text, file);
	} else if (is_first || head->era > latest->era ||
	           (head->era == latest->era && head->index > latest->index)) {
		*latest = (struct latest_backup){ server, cluster, head->era, head->index };
		server->restored_file = path_format("%s", file);
	}

	backup_reader_close(reader);
	return err;
}

static enum err check_contents(struct standalone *server, const char *folder)
{
	struct latest_backup latest = { .server = server };
	struct backup_survey survey;
	bool is_restore = server->record.is_restored;

	enum err err = survey_folder(folder, &survey, is_restore ? compare_backup : NULL, &latest);
	if (err != ERR_OK)
		return err;

	if (is_restore && !survey.count)
		return complain(
			&server->complaint, ERR_CONFIG,
			"%s has no backup; mount the lost server's folder, and name it with "
			"--backup",
			folder);
	if (!is_restore && survey.count)
		return complain(
			&server->complaint, ERR_CONFIG,
			"%s has the backups of another server, and nothing was changed. If that "
			"server is lost, add --restore; otherwise name another folder",
			folder);
	return ERR_OK;
}

/* ---- The place of the folder */

static struct path find_existing_parent(struct path path)
{
	while (!path_exists(path) && strcmp(path.text, "/") != 0)
		path = path_parent(path.text);
	return path;
}

static enum err check_file_system(struct standalone *server, struct path folder)
{
	struct path place = find_existing_parent(folder);
	struct path state = find_existing_parent(server->nodes[0].setup.state);
	struct stat of_place, of_state;
	struct statfs system;

	if (stat(place.text, &of_place) != 0 || stat(state.text, &of_state) != 0 ||
	    statfs(place.text, &system) != 0)
		return complain(&server->complaint, ERR_CONFIG, "--backup %s: %s", folder.text,
		                strerror(errno));
	if (!S_ISDIR(of_place.st_mode))
		return complain(&server->complaint, ERR_CONFIG, "--backup %s: %s is not a folder",
		                folder.text, place.text);

	const char *danger = NULL;
	if (of_place.st_dev == of_state.st_dev)
		danger = "is on the same file system as the keys, so one failure would lose both";
	else if (system.f_type == TMPFS_MAGIC || system.f_type == RAMFS_MAGIC)
		danger = "is in memory, so a reboot would lose the backups";

	if (!danger)
		return ERR_OK;
	if (!server->options->is_force && !server->record.is_softhsm)
		return complain(
			&server->complaint, ERR_CONFIG,
			"--backup %s %s. Mount its disk, or name a folder on another disk or "
			"host. If you copy this one away by other means, add --force",
			folder.text, danger);

	fprintf(stderr, "cratond: warning: %s %s\n", folder.text, danger);
	return ERR_OK;
}

static enum err check_name(struct standalone *server, const char *folder)
{
	static const char *const hidden[] = { "/boot/",     "/etc/", "/home/", "/root/",
		                              "/run/user/", "/tmp/", "/usr/",  "/var/tmp/" };
	bool is_plain = folder[strlen(folder) - 1] != ' ';

	for (const char *at = folder; *at; at++)
		is_plain &= (unsigned char)*at >= ' ' && !strchr("\"'\\%$;", *at);
	if (!is_plain)
		return complain(
			&server->complaint, ERR_CONFIG,
			"--backup %s: choose a path without quotes, backslashes, %%, $ and ;",
			folder);

	for (size_t i = 0; server->has_systemd && i < COUNT(hidden); i++)
		if (strncmp(path_format("%s/", folder).text, hidden[i], strlen(hidden[i])) == 0)
			return complain(
				&server->complaint, ERR_CONFIG,
				"--backup %s: the service cannot write below %s; mount the disk "
				"below /mnt or /srv",
				folder, hidden[i]);
	return ERR_OK;
}

/* ---- Access to the folder */

static bool become_node_user(const struct standalone *server)
{
	const struct setup *setup = &server->nodes[0].setup;
	if (setup->uid == geteuid())
		return true;

	const struct passwd *user = getpwuid(setup->uid);
	return user && initgroups(user->pw_name, setup->gid) == 0 && setgid(setup->gid) == 0 &&
	       setuid(setup->uid) == 0;
}

static int test_access(void *context)
{
	const struct standalone *server = context;
	return !become_node_user(server) ||
	       access(server->record.backup.text, R_OK | W_OK | X_OK) != 0;
}

static bool is_writable(struct standalone *server)
{
	return child_run(&(struct child){ .run = test_access, .context = server }) == 0;
}

/* A file system that refuses this may still let the user in. test_access decides. */
static enum err give_to_node_user(void *context, const char *file)
{
	const struct setup *setup = &((const struct standalone *)context)->nodes[0].setup;
	int ignored = lchown(file, setup->uid, setup->gid);
	(void)ignored;
	return ERR_OK;
}

/* The user craton has another uid on a new server, so it also gets the lost server's backups. A
 * folder with other files keeps its owner. */
static enum err open_folder(struct standalone *server)
{
	const char *folder = server->record.backup.text;
	struct backup_survey survey;

	if (file_make_folder(path_parent(folder).text, 0755) != ERR_OK ||
	    file_make_folder(folder, 0700) != ERR_OK)
		return complain(&server->complaint, ERR_CONFIG,
		                "--backup %s: cannot be created: %s", folder, file_strerror(errno));

	if (server->is_system) {
		survey_folder(folder, &survey, give_to_node_user, server);
		if (!survey.other_count || (survey.count && server->record.is_restored))
			give_to_node_user(server, path_join(folder, ".").text);
	}

	if (is_writable(server))
		return ERR_OK;
	return complain(&server->complaint, ERR_CONFIG,
	                "--backup %s: %s cannot write there; give --backup a new subfolder of it, "
	                "or change its owner",
	                folder, server->is_system ? "the user craton" : "you");
}

enum err standalone_check_backup(struct standalone *server)
{
	const char *given = server->options->backup;
	if (!given)
		return ERR_OK;
	if (!*given)
		return complain(&server->complaint, ERR_CONFIG, "--backup is empty; name a folder");

	struct path folder = path_absolute(given);
	if (strcmp(folder.text, server->record.backup.text) == 0 && has_backup(folder.text))
		return ERR_OK;

	enum err err = check_name(server, folder.text);
	if (err == ERR_OK)
		err = check_file_system(server, folder);
	if (err == ERR_OK && !standalone_count_tokens(server))
		err = check_contents(server, folder.text);
	if (err != ERR_OK)
		return err;

	server->record.backup = folder;
	server->record.is_backed_up = false;
	return open_folder(server);
}

/* ---- The follower without systemd */

/* Returns the follower's process id, or 0 if none runs. */
static pid_t find_follower(const struct standalone *server)
{
	return standalone_find_lock_holder(standalone_file(server, FOLLOWER_LOCK));
}

/* A record lock ends when its process closes any descriptor of the file. So the program inherits
 * all descriptors as they are, and the others close by themselves. */
static int become_follower(void *context)
{
	const struct standalone *server = context;
	struct flock lock = { .l_type = F_WRLCK, .l_whence = SEEK_SET };
	struct path settings = standalone_file(server, STANDALONE_CLIENT_FILE);
	const char *argv[] = { "craton", "backup",  "follow", server->record.backup.text,
		               "--keep", KEPT_DAYS, "--conf", settings.text,
		               NULL };
	char program[PATH_MAX];

	close(server->lock);
	umask(0077);
	int fd = open(standalone_file(server, FOLLOWER_LOCK).text, O_RDWR | O_CREAT | O_NOFOLLOW,
	              0600);

	if (fd >= 0 && fcntl(fd, F_SETLK, &lock) == 0 &&
	    installation_find_craton(program, sizeof program) && become_node_user(server) &&
	    chdir("/") == 0)
		child_exec(
			&(struct child){ .program = program, .argv = argv, .inherits_fds = true });

	fprintf(stderr, "cratond: the follower cannot be started: %s\n", strerror(errno));
	return CHILD_NOT_STARTED;
}

static enum err stop_process(struct standalone *server)
{
	pid_t pid = find_follower(server);
	if (pid <= 0)
		return ERR_OK;

	server->is_changed = true;
	kill(pid, SIGTERM);
	for (deadline_ms deadline = deadline_in(STOP_MS); find_follower(server) == pid;
	     poll(NULL, 0, POLL_MS))
		if (deadline_passed(deadline))
			return complain(&server->complaint, ERR_TIMEOUT,
			                "`craton backup follow` does not stop; end process %ld",
			                (long)pid);
	return ERR_OK;
}

/* ---- The follower's service */

/* Without RequiresMountsFor, the backups could fill the folder below a missing mount. */
static enum err write_drop_in(struct standalone *server, bool *is_written)
{
	const char *folder = server->record.backup.text;
	struct buf text;

	if (file_make_folder(DROP_IN_FOLDER, 0755) != ERR_OK)
		return complain(&server->complaint, ERR_IO,
		                DROP_IN_FOLDER ": cannot be created: %s", file_strerror(errno));

	buf_init(&text, 4 * PATH_MAX);
	buf_add_format(&text, "# Written by cratond standalone.\n");
	buf_add_format(&text, "[Unit]\nRequiresMountsFor=\"%s\"\n\n", folder);
	buf_add_format(&text, "[Service]\nEnvironment=\"BACKUP_FOLDER=%s\" CRATON_ADMIN_CONF=%s\n",
	               folder, standalone_file(server, STANDALONE_CLIENT_FILE).text);

	enum err err = standalone_write(server, path_format(DROP_IN_FOLDER "/standalone.conf"),
	                                &text, is_written);
	buf_finish(&text);
	return err;
}

static enum err restart_follower(struct standalone *server)
{
	server->is_changed = true;
	if (server->has_systemd) {
		bool is_started = standalone_run_systemctl("daemon-reload") &&
		                  standalone_run_systemctl("enable " FOLLOWER_UNIT) &&
		                  standalone_run_systemctl("restart " FOLLOWER_UNIT);
		return is_started ? ERR_OK
		                  : complain(&server->complaint, ERR_CONFIG,
		                             FOLLOWER_UNIT " does not start; see `journalctl -u "
		                                           "craton-backup-follow`");
	}

	enum err err = stop_process(server);
	struct path log = standalone_file(server, FOLLOWER_LOG);
	const struct child follower = {
		.run = become_follower, .context = server, .log = log.text, .is_session = true
	};

	if (err == ERR_OK && child_start(&follower) < 0)
		return complain(&server->complaint, ERR_IO,
		                "`craton backup follow` cannot be started: %s", strerror(errno));
	return err;
}

static enum err await_backup(struct standalone *server, const struct backup_survey *before)
{
	const char *folder = server->record.backup.text;
	struct backup_survey now;

	for (deadline_ms deadline = deadline_in(FIRST_BACKUP_MS); !deadline_passed(deadline);
	     poll(NULL, 0, POLL_MS)) {
		survey_folder(folder, &now, NULL, NULL);
		if (now.count > before->count || is_later(now.written, before->written))
			return ERR_OK;
	}

	struct path log = path_format("`journalctl -u craton-backup-follow`");
	if (!server->has_systemd)
		log = standalone_file(server, FOLLOWER_LOG);
	return complain(&server->complaint, ERR_TIMEOUT,
	                "no backup has appeared in %s within %d s; see %s, and then repeat this "
	                "command",
	                folder, FIRST_BACKUP_MS / 1000, log.text);
}

enum err standalone_start_follower(struct standalone *server)
{
	const char *folder = server->record.backup.text;
	struct backup_survey before;
	bool is_outdated = !server->record.is_backed_up;

	if (!*folder)
		return ERR_OK;
	if (!is_writable(server))
		return complain(&server->complaint, ERR_CONFIG,
		                "no backups can be written to %s. Mount its disk, and repeat this "
		                "command; for a new disk, add --backup FOLDER",
		                folder);

	enum err err = server->has_systemd ? write_drop_in(server, &is_outdated) : ERR_OK;
	if (err != ERR_OK)
		return err;

	bool is_running = server->has_systemd
	                          ? standalone_run_systemctl("is-active " FOLLOWER_UNIT) &&
	                                    standalone_run_systemctl("is-enabled " FOLLOWER_UNIT)
	                          : find_follower(server) != 0;
	survey_folder(folder, &before, NULL, NULL);
	if (is_running && !is_outdated && before.count)
		return ERR_OK;

	fprintf(stderr, "Starting the backups to %s.\n", folder);
	err = restart_follower(server);
	if (err == ERR_OK)
		err = await_backup(server, &before);
	if (err != ERR_OK)
		return err;

	server->record.is_backed_up = true;
	return standalone_save(server);
}

static enum err save_backup(struct standalone *server, struct complaint *why)
{
	const char *folder = server->record.backup.text;
	struct backup_survey survey;
	struct subcommand save;

	/* Root could write below a missing mount, where no restore would look. */
	if (!has_backup(folder))
		return complain(why, ERR_CONFIG, "%s has no backup; mount its disk", folder);

	standalone_init_admin(server, &save, "craton backup save");
	subcommand_add_option(&save, "--folder", folder);
	enum err err = subcommand_run(&save, why);
	subcommand_release(&save);

	if (server->is_system)
		survey_folder(folder, &survey, give_to_node_user, server);
	return err;
}

/* The follower pauses between backups, and the owner may be about to remove the server. */
static enum err save_last_backup(struct standalone *server)
{
	struct complaint why = { "" };
	enum err err = save_backup(server, &why);
	if (err == ERR_OK)
		return ERR_OK;
	if (!server->options->is_force)
		return complain(&server->complaint, err,
		                "%s. The latest keys may be in no backup, so nothing was stopped; "
		                "--force stops the server all the same",
		                why.text);

	fprintf(stderr, "cratond: warning: the latest keys may be in no backup: %s\n", why.text);
	return ERR_OK;
}

enum err standalone_stop_follower(struct standalone *server)
{
	bool is_running = false;
	if (!*server->record.backup.text)
		return ERR_OK;

	for (size_t i = 0; i < STANDALONE_TOKENS_MAX; i++)
		is_running |= server->nodes[i].is_complete &&
		              setup_is_running(&server->nodes[i].setup);

	if (!is_running)
		fprintf(stderr, "cratond: warning: no node runs, so no last backup was saved\n");
	else if (save_last_backup(server) != ERR_OK)
		return ERR_CONFIG;

	if (!server->has_systemd)
		return stop_process(server);
	if (!standalone_run_systemctl("disable --now " FOLLOWER_UNIT))
		return complain(&server->complaint, ERR_IO, FOLLOWER_UNIT " cannot be stopped");
	return ERR_OK;
}
