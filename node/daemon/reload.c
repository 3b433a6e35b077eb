#include "node/daemon/reload.h"
#include "node/tls/tls_files.h"
#include <errno.h>
#include <signal.h>
#include <string.h>

#define REQUEST_MARK 0x43524c44
#define REPLY_WAIT_S 5

void reload_reply(const struct signal_sender *sender, bool is_loaded)
{
	if (sender->pid > 0 && sender->value == REQUEST_MARK)
		sigqueue(sender->pid, SIGURG, (union sigval){ .sival_int = is_loaded });
}

static enum err signal_node(pid_t node, struct complaint *complaint)
{
	sigset_t set;
	siginfo_t reply;
	sigemptyset(&set);
	sigaddset(&set, SIGURG);
	pthread_sigmask(SIG_BLOCK, &set, NULL);
	if (sigqueue(node, SIGHUP, (union sigval){ .sival_int = REQUEST_MARK }) != 0)
		return complain(complaint, ERR_CLOSED, "process %ld cannot be signalled: %s", (long)node, strerror(errno));
	if (sigtimedwait(&set, &reply, &(struct timespec){ .tv_sec = REPLY_WAIT_S }) != SIGURG || reply.si_code != SI_QUEUE || reply.si_pid != node)
		return complain(complaint, ERR_TIMEOUT, "the node has not confirmed the reload; its log has the result");
	return reply.si_value.sival_int ? ERR_OK : complain(complaint, ERR_CONFIG, "the node keeps its earlier certificates; its log has the cause");
}

/* A signal has no room for the cause, so this process finds it by loading the same files. */
enum err reload_request(const struct node_config *config, pid_t node, struct complaint *complaint)
{
	struct complaint cause = { "" };
	struct tls *tls = NULL;
	enum err err = signal_node(node, complaint);
	if (err == ERR_OK || err == ERR_CLOSED)
		return err;
	enum err own = node_load_tls(config, &tls, &cause);
	tls_destroy(tls);
	return own == ERR_OK ? err : complain(complaint, own, "the node keeps its earlier certificates: %s", cause.text);
}
