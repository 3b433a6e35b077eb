#include "node/signals.h"
#include <errno.h>
#include <poll.h>
#include <pthread.h>
#include <signal.h>
#include <sys/signalfd.h>

static int fd = -1;
static pthread_mutex_t taking = PTHREAD_MUTEX_INITIALIZER; /* whoever has it may take one; kept for good by whoever makes us begin again */
static bool is_ending;                                     /* under `taking` */

bool signals_hold(void)
{
	sigset_t set;
	sigemptyset(&set);
	sigaddset(&set, SIGTERM);
	sigaddset(&set, SIGINT);
	sigaddset(&set, SIGHUP);
	sigaddset(&set, SIGUSR2);
	pthread_sigmask(SIG_BLOCK, &set, NULL);
	signal(SIGPIPE, SIG_IGN);
	fd = signalfd(fd, &set, SFD_CLOEXEC | SFD_NONBLOCK);
	return fd >= 0;
}

bool signals_is_end(int which)
{
	return which == SIGTERM || which == SIGINT;
}

/* poll() only looks: the signal stays the kernel's until it is read. */
int signals_take_from(int64_t patience_ms, struct signal_sender *sender)
{
	struct pollfd wait = { .fd = fd, .events = POLLIN };
	struct signalfd_siginfo info;
	*sender = (struct signal_sender){ 0, 0 };
	if (poll(&wait, 1, (int)patience_ms) <= 0)
		return 0;
	pthread_mutex_lock(&taking);
	int which = read(fd, &info, sizeof info) == sizeof info ? (int)info.ssi_signo : 0;
	is_ending |= signals_is_end(which);
	pthread_mutex_unlock(&taking);
	if (which && info.ssi_code == SI_QUEUE)
		*sender = (struct signal_sender){ (pid_t)info.ssi_pid, info.ssi_int };
	return which;
}

int signals_take(int64_t patience_ms)
{
	struct signal_sender sender;
	return signals_take_from(patience_ms, &sender);
}

bool signals_end_waits(void)
{
	sigset_t waiting;
	sigpending(&waiting);
	return sigismember(&waiting, SIGTERM) == 1 || sigismember(&waiting, SIGINT) == 1;
}

bool signals_leave(void)
{
	pthread_mutex_lock(&taking);
	if (!is_ending)
		return true;
	pthread_mutex_unlock(&taking);
	return false;
}
