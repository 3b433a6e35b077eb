#include "node/daemon/daemon.h"
#include "common/base/log/log.h"
#include "common/base/routine.h"
#include "common/base/log/log_history.h"
#include "common/base/log/reminder.h"
#include "common/base/terminal/advice.h"
#include "node/admin/certificate/certificate.h"
#include "node/daemon/lifecycle.h"
#include "node/monitor/monitor.h"
#include "node/node.h"
#include "node/node_secrets.h"
#include "node/pin/pin_watch.h"
#include "node/access.h"
#include "node/scrub/scrub.h"
#include "node/server/server.h"
#include "node/signals.h"
#include "node/tls/tls_files.h"
#include "node/tls/tls_watch.h"
#include <errno.h>
#include <malloc.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <sysexits.h>
#include <systemd/sd-daemon.h>
#include <unistd.h>

#define BETWEEN_LOOKS_MS 60000 /* between lookups of missing [listen] users */
#define PAUSE_FIRST_MS 200     /* the first pause between attempts to start */
#define PAUSE_LAST_MS 5000
#define LOOK_MS 250 /* between checks for signals while the node waits for its token */
/* The time by which systemd is asked to extend the start's timeout. It exceeds one pause plus one
 * attempt. */
#define EXTENSION_US 30000000
#define STOP_MARGIN_US 10000000
#define REQUEST_MARK 0x43524c44 /* marks a SIGHUP from `cratond reload` */
#define REPLY_WAIT_S 5

int exit_status(enum err err)
{
	switch (err) {
	case ERR_OK:
		return EX_OK;
	case ERR_CONFIG:
	case ERR_NOT_YET:
	case ERR_NOT_FOUND:
	case ERR_REFUSED:
		return EX_CONFIG;
	case ERR_BUSY:
		return EX_TEMPFAIL;
	case ERR_CLOSED:
	case ERR_TIMEOUT:
	case ERR_TOKEN:
		return EX_UNAVAILABLE;
	case ERR_DAMAGED:
		return EX_DATAERR;
	default:
		return EX_OSERR;
	}
}

int exit_report(enum err err, const struct complaint *complaint)
{
	if (err != ERR_OK)
		fprintf(stderr, "cratond: %s\n",
		        *complaint->text ? complaint->text : err_name(err));
	return exit_status(err);
}

/* ---- `cratond reload`
 *
 * The command sends SIGHUP with REQUEST_MARK as its value, and the node replies with SIGURG and the
 * result. SIGURG is ignored by default, so it cannot harm a process that expects no reply. systemd
 * before version 253 has no other way to learn that a reload has failed. */

/* Sends the result of a reload to the sender of a SIGHUP, if that signal came from reload_request.
 */
static void reload_reply(const struct signal_sender *sender, bool is_loaded)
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
		return complain(complaint, ERR_CLOSED, "process %ld cannot be signalled: %s",
		                (long)node, strerror(errno));

	if (sigtimedwait(&set, &reply, &(struct timespec){ .tv_sec = REPLY_WAIT_S }) != SIGURG ||
	    reply.si_code != SI_QUEUE || reply.si_pid != node)
		return complain(complaint, ERR_TIMEOUT,
		                "the node has not confirmed the reload; its log has the result");
	return reply.si_value.sival_int
	               ? ERR_OK
	               : complain(complaint, ERR_CONFIG,
	                          "the node keeps its earlier certificates; its log has the cause");
}

/* Asks the running node to reload its TLS files, and waits for the result. The node's reply is only
 * a signal, which cannot say why a reload has failed. So this process finds the cause by loading
 * the same files itself. */
enum err reload_request(const struct node_config *config, pid_t node, struct complaint *complaint)
{
	struct complaint cause = { "" };
	struct tls *tls = NULL;
	enum err err = signal_node(node, complaint);
	if (err == ERR_OK || err == ERR_CLOSED)
		return err;

	enum err own = node_load_tls(config, &tls, &cause);
	tls_destroy(tls);
	return own == ERR_OK ? err
	                     : complain(complaint, own,
	                                "the node keeps its earlier certificates: %s", cause.text);
}

/* ---- The running node */

/* Looks up the missing users of [listen] users again, because the host's user database may become
 * available only after the node has started. */
static void look_for_users(const struct node_config *config)
{
	static struct reminder reminder;
	struct complaint why = { "" };
	if (access_find_users(config, &why) != ERR_OK && reminder_is_due(&reminder, why.text))
		log_warn("node", "local users not found yet reason=\"%s\"", why.text);
}

/* The main thread's loop. It watches the TLS files and handles signals. Returns the number of the
 * signal that ends the node. */
static int serve(struct node *node, const struct node_config *config)
{
	struct signal_sender sender;
	deadline_ms users_due = 0;
	int which;

	do {
		tls_watch_look(node->tls_watch, clock_ms());
		if (tls_watch_has_unread_keys(node->tls_watch))
			routine_wake(node->reconciler);
		certificate_look(node);
		if (deadline_passed(users_due)) {
			look_for_users(config);
			users_due = deadline_in(BETWEEN_LOOKS_MS);
		}

		which = signals_take_from(TLS_WATCH_LOOK_MS, &sender);
		if (which == SIGHUP) {
			reload_reply(&sender, tls_watch_reload(node->tls_watch));
			users_due = 0;
		}
		if (which == SIGUSR2)
			scrub_wake(node->scrub);
	} while (!signals_is_end(which));
	return which;
}

static void say_ready(const struct node_config *config)
{
	log_info("node", "ready name=%s id=%lld unix=%s tls=%s", config->name,
	         (long long)config->id, config->unix_path ? config->unix_path : "-",
	         config->tls_listen_text ? config->tls_listen_text : "-");
	sd_notifyf(0, "READY=1\nSTATUS=serving as %s\nMAINPID=%ld", config->name, (long)getpid());
}

/* Waits until the token serves or is known to be unavailable, which can take minutes with a slow
 * token. The node answers requests that need no token during that time. Returns false if a signal
 * tells the node to stop. */
static bool await_token(struct node *node, const struct daemon_events *events)
{
	struct complaint why;
	char text[sizeof why.text + 32];
	while (!node_await_token(node, deadline_in(LOOK_MS))) {
		if (signals_end_waits())
			return false;
		tls_watch_look(node->tls_watch, clock_ms());

		node_token_why(node, &why);
		snprintf(text, sizeof text, "waiting for the token%s%s", *why.text ? ": " : "",
		         why.text);
		sd_notifyf(0, "EXTEND_TIMEOUT_USEC=%d\nSTATUS=%s", EXTENSION_US, text);
		if (events)
			events->waits(events->context, text);
	}
	return true;
}

/* Warns of each peer that this node cannot reach. A new node serves as soon as it reaches the
 * leader, so a wrong address or a blocked port of another peer would otherwise show only at the
 * next election. */
static void try_peers(struct node *node, const struct daemon_events *events)
{
	struct consensus_status status;
	char name[IDENTITY_NAME_MAX + 1], address[ADDRESS_TEXT_SIZE], text[1024];
	consensus_status(node->consensus, &status);

	for (const struct consensus_peer *peer = status.peers;
	     peer < status.peers + status.peer_count; peer++) {
		if (peer->is_reached ||
		    (consensus_probe(node->consensus, &peer->node.address, name) == ERR_OK &&
		     strcmp(name, peer->node.name) == 0))
			continue;

		address_text(&peer->node.address, address);
		snprintf(text, sizeof text,
		         "cratond: warning: %s cannot reach node %s at %s. If that node "
		         "runs, " ADVICE_REACH("%s"),
		         node->config->name, peer->node.name, address, peer->node.name);
		events->fails(events->context, text);
	}
}

static void announce(struct node *node, const struct node_config *config,
                     const struct daemon_events *events)
{
	if (!await_token(node, events))
		return;

	say_ready(config);
	if (events) {
		try_peers(node, events);
		events->serves(events->context);
	}
}

/* Stops the node: waits for the calls in progress, and then hands over leadership. Returns false if
 * a call is stuck in the token. Nothing may be freed then, because its thread still uses the node.
 * The process just exits, which is safe because all committed state is on disk. */
static bool stop(struct server *server, struct monitor *monitor, struct node *node,
                 const struct node_config *config)
{
	node_set_state(node, NODE_STOPPING);
	/* Stopping the server and stopping the node may each take the time [limits] stop. Together
	 * that can exceed the systemd unit's timeout, so ask systemd for more time. */
	long long most_us = (2000LL * config->stop_ms) + STOP_MARGIN_US;
	sd_notifyf(0, "STOPPING=1\nEXTEND_TIMEOUT_USEC=%lld", most_us);

	bool gone = !server || server_stop(server, deadline_in(config->stop_ms));
	monitor_stop(monitor);
	if (gone)
		node_stop(node, deadline_in(config->stop_ms));
	else
		node_hand_over(node, deadline_in(config->stop_ms));
	log_info("node", "stopped name=%s", config->name);
	return gone;
}

/* ---- Starting */

struct beginning {
	const struct node_config *config;
	const struct daemon_events *events; /* may be NULL */
	/* True if the node has run before. It then waits for a temporary obstacle to pass, instead
	 * of failing to start. */
	bool is_member;
	bool is_told; /* true if a signal has told the node to stop */
	struct node *node;
	struct server *server;
	struct monitor *monitor;
	struct complaint complaint;
};

/* Checks that the node could listen at `address`, by binding a socket and closing it again. */
static enum err try_listening(const struct address *address, const char *setting,
                              struct complaint *complaint)
{
	struct complaint why = { "" };
	int fd;
	enum err err = address_bind(address, 0, &fd, &why);
	if (err != ERR_OK)
		return complain(complaint, err, "%s: %s", setting, why.text);

	close(fd);
	return ERR_OK;
}

/* Checks all settings, including that the node can listen on its addresses. This is done only
 * before the node's first start. At later starts, a missing file or an unavailable address counts
 * as temporary, and the node waits for it. So a mistake in the settings must be found now. */
static enum err try_settings(const struct node_config *config, struct complaint *complaint)
{
	enum err err = node_config_try(config, complaint);
	if (err == ERR_OK)
		err = try_listening(&config->raft_listen, "[raft] listen", complaint);
	return err == ERR_OK && config->listens_tls
	               ? try_listening(&config->tls_listen, "[listen] tls", complaint)
	               : err;
}

/* Reports `why` the node cannot start yet, and pauses. Returns false if a signal tells the node to
 * stop. */
static bool wait_for_condition(const char *why, int64_t pause_ms)
{
	static struct reminder reminder;
	if (reminder_is_due(&reminder, why))
		log_warn("node", "cannot start yet reason=\"%s\"", why);
	sd_notifyf(0, "EXTEND_TIMEOUT_USEC=%d\nSTATUS=waiting: %s", EXTENSION_US, why);
	return !signals_is_end(signals_take(pause_ms));
}

/* Opens the node. If a node that has run before lacks a secret or a certificate, it retries with
 * growing pauses, because the file's mount may still be missing. */
static enum err open_node(struct beginning *beginning)
{
	int64_t pause_ms = PAUSE_FIRST_MS;
	enum err err;
	while ((err = node_open(beginning->config, &beginning->node, &beginning->complaint)) ==
	               ERR_NOT_YET &&
	       beginning->is_member) {
		node_close(beginning->node);
		beginning->node = NULL;
		if (!wait_for_condition(beginning->complaint.text, pause_ms)) {
			beginning->is_told = true;
			return ERR_CLOSED;
		}
		pause_ms = pause_ms * 2 < PAUSE_LAST_MS ? pause_ms * 2 : PAUSE_LAST_MS;
	}
	return err;
}

static enum err start(struct beginning *beginning)
{
	const struct node_config *config = beginning->config;
	struct complaint *complaint = &beginning->complaint;

	enum err err = signals_hold()
	                       ? ERR_OK
	                       : complain(complaint, ERR_IO, "signalfd: %s", strerror(errno));
	if (err == ERR_OK && !beginning->is_member)
		err = try_settings(config, complaint);
	if (err == ERR_OK)
		err = open_node(beginning);
	if (err == ERR_OK)
		err = server_open(config, beginning->is_member, &beginning->server, complaint);

	if (err == ERR_OK) {
		beginning->node->events = beginning->events;
		err = node_start(beginning->node, complaint);
	}

	if (err == ERR_OK)
		err = server_start(beginning->server, beginning->node, complaint);
	if (err == ERR_OK)
		beginning->monitor = monitor_start(beginning->node);
	return err;
}

/* Keeps the C library from returning large blocks of memory to the kernel after each request. A
 * request with 1 MiB of data takes up to 8 MiB, in blocks of up to 4 MiB. Without this, the page
 * faults of the next request would cost more time than the token's work. */
static void keep_memory(void)
{
	mallopt(M_MMAP_THRESHOLD, 4 << 20);
	mallopt(M_TRIM_THRESHOLD, 8 << 20);
}

int daemon_run(const struct node_config *config, const struct daemon_events *events)
{
	struct beginning beginning = { .config = config,
		                       .events = events,
		                       .is_member = state_folder_is_claimed(config->state_folder) };

	log_to_stderr((enum log_level)config->log_level);
	log_drop_when_stuck();
	log_history_start();
	keep_memory();
	umask(0077); /* keeps private the files that libraries or the token's module create */

	enum err err = start(&beginning);
	struct node *node = beginning.node;
	if (err == ERR_OK) {
		pin_watch_start(node->pin_watch);
		announce(node, config, events);
		log_info("node", "stopping signal=%d", serve(node, config));
	}

	/* True if a signal has told the node to stop, either while it served or during its start.
	 */
	bool is_told = err == ERR_OK || beginning.is_told ||
	               (node && node_state(node) == NODE_STOPPING);
	bool is_quiet = !is_told || !node ||
	                stop(beginning.server, beginning.monitor, node, config);
	if (is_told)
		err = node ? node_check_removed(node, &beginning.complaint) : ERR_OK;

	if (is_quiet)
		server_close(beginning.server);
	bool is_closed = is_quiet && node_close(node);

	int status = exit_report(err, &beginning.complaint);
	if (err != ERR_OK && events)
		events->fails(events->context,
		              *beginning.complaint.text ? beginning.complaint.text : err_name(err));
	if (!is_closed)
		_exit(status);
	return status;
}
