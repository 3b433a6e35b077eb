/* The process that writes the backups: `craton backup follow`, here called the follower. */
#include "common/base/child.h"
#include "common/base/clock.h"
#include "common/base/file.h"
#include "tools/loader/installation.h"
#include "tools/setup/standalone/standalone_private.h"
#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#define KEPT_DAYS "14"

#define FOLLOWER_UNIT "craton-backup-follow.service"
#define DROP_IN_FOLDER "/etc/systemd/system/" FOLLOWER_UNIT ".d"

/* Without systemd, the follower holds a lock on the first file, and logs to the second. */
#define FOLLOWER_LOCK "backup-follow.lock"
#define FOLLOWER_LOG "backup-follow.log"

/* This file exists from a --stop that has saved a last backup until the next run. */
#define LAST_BACKUP_FILE "last-backup-saved"

#define FIRST_BACKUP_MS 120000
#define STOP_MS 30000
#define POLL_MS 50

/* ---- The follower without systemd */

/* Returns the follower's process id, or 0 if none runs. */
static pid_t find_follower(const struct standalone *server)
{
	return standalone_find_lock_holder(standalone_file(server, FOLLOWER_LOCK));
}

/* Takes the lock, and executes the follower. A record lock ends when its process closes any
 * descriptor of the file. So no descriptor is moved or closed before the exec, and the unneeded
 * ones rely on close-on-exec. */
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
	    installation_find_craton(program, sizeof program) &&
	    standalone_become_node_user(server) && chdir("/") == 0)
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

/* Without RequiresMountsFor, the backups could go to the disk under the mount point while their own
 * disk is not mounted. */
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
		now = standalone_count_backups(folder);
		if (now.count > before->count || now.written_us > before->written_us)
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

	bool is_unmounted = server->record.is_backed_up && !standalone_has_backup(folder);
	if (is_unmounted || !standalone_can_write_backups(server))
		return complain(&server->complaint, ERR_CONFIG,
		                "no backups can be written to %s. Mount its disk, and repeat this "
		                "command; for a new disk, add --backup FOLDER",
		                folder);

	enum err err = standalone_check_successor(server);
	if (err == ERR_OK && server->has_systemd)
		err = write_drop_in(server, &is_outdated);
	if (err != ERR_OK)
		return err;

	bool is_running = server->has_systemd
	                          ? standalone_run_systemctl("is-active " FOLLOWER_UNIT) &&
	                                    standalone_run_systemctl("is-enabled " FOLLOWER_UNIT)
	                          : find_follower(server) != 0;
	before = standalone_count_backups(folder);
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
	struct subcommand save;

	/* If the disk is not mounted, root could write to the disk under the mount point, where no
	 * restore would look. */
	if (!standalone_has_backup(folder))
		return complain(why, ERR_CONFIG, "%s has no backup; mount its disk", folder);

	standalone_init_admin(server, &save, "craton backup save");
	subcommand_add_option(&save, "--folder", folder);
	enum err err = subcommand_run(&save, why);
	subcommand_release(&save);

	standalone_hand_over_backups(server);
	return err;
}

/* ---- The last backup */

enum err standalone_outdate_last_backup(struct standalone *server)
{
	struct path file = standalone_file(server, LAST_BACKUP_FILE);
	if (!path_exists(file) || file_unlink(file.text) == ERR_OK)
		return ERR_OK;
	return complain(&server->complaint, ERR_IO, "%s: cannot be removed: %s", file.text,
	                file_strerror(errno));
}

static bool has_running_node(const struct standalone *server)
{
	for (size_t i = 0; i < STANDALONE_TOKENS_MAX; i++)
		if (server->nodes[i].is_complete && setup_is_running(&server->nodes[i].setup))
			return true;
	return false;
}

static enum err ensure_backup(struct standalone *server, struct complaint *why)
{
	struct path file = standalone_file(server, LAST_BACKUP_FILE);
	if (!has_running_node(server)) {
		if (!server->record.slot || path_exists(file))
			return ERR_OK;
		return complain(why, ERR_CONFIG, "no node runs; start them with `%s`",
		                standalone_format_command(server).text);
	}

	enum err err = standalone_outdate_last_backup(server);
	if (err != ERR_OK)
		*why = server->complaint;
	else
		err = save_backup(server, why);

	/* Without the file, only a second --stop needs --force. */
	if (err == ERR_OK)
		(void)file_write(file.text, "", 0, 0644);
	return err;
}

/* The follower pauses between backups, so its latest may lack the newest keys. The owner may be
 * about to remove the server. */
static enum err save_last_backup(struct standalone *server)
{
	struct complaint why = { "" };
	enum err err = ensure_backup(server, &why);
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
	if (!*server->record.backup.text)
		return ERR_OK;
	if (save_last_backup(server) != ERR_OK)
		return ERR_CONFIG;

	if (!server->has_systemd)
		return stop_process(server);
	if (!standalone_run_systemctl("disable --now " FOLLOWER_UNIT))
		return complain(&server->complaint, ERR_IO, FOLLOWER_UNIT " cannot be stopped");
	return ERR_OK;
}
