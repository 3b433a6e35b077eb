#include "node/daemon/daemon.h"
#include "common/base/clock.h"
#include "common/base/log/log.h"
#include "common/base/path.h"
#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <string.h>
#include <sys/syscall.h>
#include <unistd.h>

#define OFFER_FILE "background"
#define ENDING_MS 5000 /* the wait for the node's exit, besides its calls in progress */

static int open_offer(const struct node_config *config, int flags)
{
	return open(path_format("%s/" OFFER_FILE, config->state_folder).text,
	            O_RDWR | O_CLOEXEC | flags, 0600);
}

bool takeover_redirect_output(const struct node_config *config)
{
	int log = open(path_format("%s/" BACKGROUND_LOG_FILE, config->state_folder).text,
	               O_WRONLY | O_APPEND | O_CREAT | O_CLOEXEC | O_NOFOLLOW, 0600);
	int nothing = open("/dev/null", O_RDONLY | O_CLOEXEC);
	bool is_done = log >= 0 && nothing >= 0 && dup2(nothing, STDIN_FILENO) >= 0 &&
	               dup2(log, STDOUT_FILENO) >= 0 && dup2(log, STDERR_FILENO) >= 0;

	if (log >= 0)
		close(log);
	if (nothing >= 0)
		close(nothing);
	return is_done;
}

/* Marks this process as a background node that a later start may stop, by locking OFFER_FILE. The
 * descriptor is deliberately left open. A POSIX lock ends when the process closes any descriptor of
 * the file, and this lock must last until the process exits. */
enum err takeover_offer(const struct node_config *config, struct complaint *complaint)
{
	struct flock lock = { .l_type = F_WRLCK, .l_whence = SEEK_SET };
	int fd = open_offer(config, O_CREAT);
	if (fd >= 0 && fcntl(fd, F_SETLK, &lock) == 0)
		return ERR_OK;
	return complain(complaint, ERR_IO, "%s: " OFFER_FILE ": cannot be locked: %s",
	                config->state_folder, strerror(errno));
}

/* Returns the pid of the node that runs in the background on this state folder, or 0 if there is
 * none. That node holds the lock on OFFER_FILE. */
pid_t takeover_find(const struct node_config *config)
{
	struct flock lock = { .l_type = F_WRLCK, .l_whence = SEEK_SET };
	int offer = open_offer(config, 0);
	if (offer < 0)
		return 0;

	bool is_held = fcntl(offer, F_GETLK, &lock) == 0 && lock.l_type != F_UNLCK &&
	               lock.l_pid > 0;
	close(offer);
	return is_held ? lock.l_pid : 0;
}

/* Stops the node that runs in the background on this state folder, if there is one, and waits for
 * its exit. The node might exit at any time, and its pid be reused. So this opens a pidfd, checks
 * that the same pid still holds the lock, and sends SIGTERM through the pidfd. */
void takeover_take(const struct node_config *config)
{
	pid_t pid = takeover_find(config);
	int process = pid ? (int)syscall(SYS_pidfd_open, pid, 0) : -1;
	struct pollfd end = { .fd = process, .events = POLLIN };
	if (process < 0)
		return;

	log_info("node", "stopping background node pid=%ld", (long)pid);
	if (takeover_find(config) == pid &&
	    syscall(SYS_pidfd_send_signal, process, SIGTERM, NULL, 0) == 0)
		while (poll(&end, 1, (int)(2 * config->stop_ms + ENDING_MS)) < 0 && errno == EINTR)
			;
	close(process);
}
