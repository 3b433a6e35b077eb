/* Switches on the units of systemd that renew an installed certificate, and take the backups. */
#include "common/base/child.h"
#include "common/base/text/shell_word.h"
#include "tools/cli/credentials/issue_output.h"
#include "tools/cli/install/install_private.h"
#include <string.h>
#include <sys/mman.h>
#include <unistd.h>

#define RENEWAL_TIMER "craton-client-renew.timer"
#define RENEWAL_SERVICE "craton-client-renew.service"
#define BACKUP_TIMER "craton-backup.timer"
#define BACKUP_SERVICE "craton-backup.service"
#define FOLLOWER "craton-backup-follow.service"

#define SYSTEMCTL(...) run_systemctl((const char *[]){ "systemctl", __VA_ARGS__, NULL })

static bool run_systemctl(const char *const *argv)
{
	fflush(stdout);
	return child_run(&(struct child){ .argv = argv, CHILD_FDS(-1, STDERR_FILENO) }) == 0;
}

static bool is_switched_on(const char *unit)
{
	return SYSTEMCTL("is-enabled", "--quiet", unit) && SYSTEMCTL("is-active", "--quiet", unit);
}

/* `systemctl is-failed` says no while a service waits for its restart. */
static bool has_last_run_passed(const char *service)
{
	char result[16] = "";
	const char *argv[] = { "systemctl", "show", "--value", "--property=Result", service, NULL };
	int output = memfd_create("result", MFD_CLOEXEC);
	if (output < 0)
		return false;

	bool is_read = child_run(&(struct child){ .argv = argv, CHILD_FDS(-1, output) }) == 0 &&
	               pread(output, result, sizeof result - 1, 0) > 0;
	close(output);
	return is_read && strcmp(result, "success\n") == 0;
}

/* Returns the reason why the timer does not renew this certificate, or NULL. */
static const char *enable_renewal(struct client_install *job)
{
	if (!job->is_in_system || geteuid() != 0)
		return "The renewal timer covers only root's folders in " SYSTEM_FOLDER;
	if (path_is_absent("/run/systemd/system"))
		return "This host does not run systemd, so there is no renewal timer";

	job->has_changed |= !is_switched_on(RENEWAL_TIMER);
	if (!SYSTEMCTL("enable", "--now", "--quiet", RENEWAL_TIMER))
		return "`systemctl enable --now " RENEWAL_TIMER "` has failed";

	/* The timer may have run before this certificate was there. */
	if (job->has_changed && !SYSTEMCTL("start", "--quiet", RENEWAL_SERVICE))
		fprintf(stderr, "craton: warning: the timer's first run has failed; see "
		                "`journalctl -u " RENEWAL_SERVICE "`\n");
	return NULL;
}

void install_arrange_renewal(struct client_install *job)
{
	const char *obstacle = enable_renewal(job);
	json_put_bool(json_result(), "timer", !obstacle);
	if (obstacle)
		printf("%s. To have the certificate renewed, run this every day:\n"
		       "    craton client renew -c %s\n",
		       obstacle, shell_word_quote(job->file.text).text);
	else
		printf("Switched on " RENEWAL_TIMER ", which renews the certificate.\n");
}

/* The units read backup.conf only in the system's folder itself. */
static bool can_run_backups(const struct client_install *job)
{
	return strcmp(job->folder.text, install_locate_system().text) == 0 && geteuid() == 0 &&
	       !path_is_absent("/run/systemd/system");
}

enum err install_arrange_backups(struct client_install *job)
{
	json_put_bool(json_result(), "backups", can_run_backups(job));
	if (!can_run_backups(job)) {
		printf("The backup units need systemd, and root's files in " SYSTEM_FOLDER
		       ", so none was switched on. To take backups, keep this running:\n"
		       "    craton -c %s backup follow FOLDER\n",
		       shell_word_quote(job->file.text).text);
		return ERR_OK;
	}

	/* Reset a failed service. Its start would otherwise wait for the pending restart, or be
	 * refused after too many restarts. */
	if (!has_last_run_passed(BACKUP_SERVICE)) {
		SYSTEMCTL("stop", "--quiet", BACKUP_SERVICE);
		SYSTEMCTL("reset-failed", "--quiet", BACKUP_SERVICE);
		job->has_changed = true;
	}

	/* A repeated installation takes no backup, because each further one would displace an older
	 * one. */
	job->has_changed |= !is_switched_on(BACKUP_TIMER) || !is_switched_on(FOLLOWER);
	if (!job->has_changed) {
		printf(BACKUP_TIMER " and " FOLLOWER " are on already.\n");
		return ERR_OK;
	}

	/* The units are started together, so that the timer's first run and this command share one
	 * backup. */
	if (!SYSTEMCTL("enable", "--quiet", BACKUP_TIMER, FOLLOWER) ||
	    !SYSTEMCTL("start", "--quiet", BACKUP_TIMER, BACKUP_SERVICE, FOLLOWER))
		return complain(
			job->complaint, ERR_IO,
			"the certificate is installed, but the first backup has failed; see "
			"`journalctl -u " BACKUP_SERVICE "`, and repeat this command");

	printf("Took a backup, and switched on " BACKUP_TIMER " for one each night, and " FOLLOWER
	       " for one after each change.\n");
	return ERR_OK;
}
