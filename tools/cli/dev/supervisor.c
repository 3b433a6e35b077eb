/* craton dev supervise: the process that keeps a dev cluster's nodes running. It has one thread,
 * and everything it does begins with a signal or a line on its control socket, which it was
 * given as its standard input. */
#include "common/base/child.h"
#include "common/base/clock.h"
#include "common/base/log/log.h"
#include "tools/cli/dev/control.h"
#include "tools/cli/dev/dev.h"
#include "tools/cli/dev/dev_tpm.h"
#include "common/base/write/overwrite.h"
#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <string.h>
#include <sys/file.h>
#include <sys/signalfd.h>
#include <sys/socket.h>
#include <sysexits.h>
#include <unistd.h>

#define RESTART_FIRST_MS 100     /* after a node that ended at once; twice as long each time */
#define RESTART_LAST_MS 5000
#define STEADY_MS 5000           /* a node that ran this long is restarted at once */
#define STOP_MS 20000            /* for a node to end after SIGTERM */
#define LOOK_EVERY_MS 20
#define LINE_PATIENCE_MS 2000

/* The table of processes has the nodes, the KMIP server, and the parts of each node's TPM. They are stopped in this order. */
#define KMIP_PLACE DEV_NODES_MAX
#define FIRST_TPM_PLACE (KMIP_PLACE + 1)
#define PLACES (FIRST_TPM_PLACE + DEV_NODES_MAX * DEV_TPM_PARTS)

struct process {
	char name[16];           /* the parts of a TPM share their name */
	const struct dev_node *node;
	enum dev_tpm_part part;  /* only for a process of a TPM */
	pid_t pid;               /* 0: not running */
	bool is_wanted;
	bool is_restart;         /* the next start was not asked for, and counts in `restarts` */
	int64_t started_ms;
	int64_t restart_at_ms;   /* if wanted and not running */
	int64_t delay_ms;
	unsigned restarts, failures; /* as in struct process_status */
	char ending[64];
};

struct supervisor {
	struct dev dev;
	struct dev_programs programs;
	struct process processes[PLACES];
	int signals;             /* a signalfd */
	bool is_over;
};

/* Starts a node or the KMIP server. Returns its pid, or -1 after a failure. */
static pid_t spawn_server(const struct supervisor *supervisor, const struct process *process)
{
	const struct dev *dev = &supervisor->dev;
	bool is_kmip = process == &supervisor->processes[KMIP_PLACE];
	const char *argv[] = { is_kmip ? supervisor->programs.kmip : supervisor->programs.cratond, "-c",
	                       dev_path(dev, process->node, is_kmip ? "kmip.conf" : "cratond.conf"), NULL };
	struct child child = { .argv = argv, .log = dev_path(dev, process->node, "log"),
	                       .orphan_signal = SIGTERM };
	if (!process->started_ms)
		dev_reserve_ports(process->node);
	return child_start(&child);
}

/* Returns the pid, 0 if the process must wait, or -1 after a failure. */
static pid_t spawn_process(const struct supervisor *supervisor, const struct process *process)
{
	if (process < &supervisor->processes[FIRST_TPM_PLACE])
		return spawn_server(supervisor, process);
	if (process->part == DEV_TPM_MANAGER && !dev_tpm_may_start_manager(&supervisor->dev, process->node))
		return 0;
	return dev_tpm_spawn(&supervisor->dev, process->node, process->part);
}

static void process_start(struct supervisor *supervisor, struct process *process)
{
	process->pid = spawn_process(supervisor, process);
	if (!process->pid) {
		process->restart_at_ms = clock_ms() + LOOK_EVERY_MS;
		return;
	}
	process->restarts += process->is_restart;
	process->started_ms = clock_ms();
	if (process->pid > 0) {
		log_info("dev", "dev node started name=%s pid=%d", process->name, (int)process->pid);
		return;
	}
	process->pid = 0;
	process->restart_at_ms = clock_ms() + RESTART_LAST_MS;
	log_error("dev", "dev node not started name=%s reason=\"%s\"", process->name, strerror(errno));
}

static void process_ended(struct process *process)
{
	struct child_end end = child_wait(process->pid);
	int64_t now = clock_ms();
	bool was_steady = now - process->started_ms >= STEADY_MS;
	snprintf(process->ending, sizeof process->ending, "%s", end.text);
	log_info("dev", "dev node ended name=%s pid=%d how=\"%s\"", process->name, (int)process->pid, process->ending);
	process->pid = 0;
	process->is_wanted &= end.status != EX_CONFIG; /* its operator has to do something first */
	process->is_restart = true;
	process->restart_at_ms = was_steady ? now : now + process->delay_ms;
	process->failures += !was_steady;
	process->delay_ms = was_steady ? RESTART_FIRST_MS : process->delay_ms * 2;
	if (process->delay_ms > RESTART_LAST_MS)
		process->delay_ms = RESTART_LAST_MS;
}

static void reap(struct supervisor *supervisor)
{
	for (size_t i = 0; i < PLACES; i++) {
		struct process *process = &supervisor->processes[i];
		if (process->pid && child_has_ended(process->pid, NULL))
			process_ended(process);
	}
}

/* Returns when the next node is due. */
static deadline_ms restart_due(struct supervisor *supervisor)
{
	deadline_ms next = DEADLINE_NEVER;
	for (size_t i = 0; i < PLACES; i++) {
		struct process *process = &supervisor->processes[i];
		if (process->is_wanted && !process->pid && clock_ms() >= process->restart_at_ms)
			process_start(supervisor, process);
		if (process->is_wanted && !process->pid && process->restart_at_ms < next)
			next = process->restart_at_ms;
	}
	return next;
}

/* Drains the signalfd; SIGTERM and SIGINT end us. */
static void take_signals(struct supervisor *supervisor)
{
	struct signalfd_siginfo info;
	while (read(supervisor->signals, &info, sizeof info) == sizeof info)
		supervisor->is_over |= info.ssi_signo != SIGCHLD;
	reap(supervisor);
}

/* Until it has ended, or the deadline. */
static bool wait_for_end(struct supervisor *supervisor, const struct process *process, deadline_ms deadline)
{
	for (;;) {
		struct pollfd signals = { .fd = supervisor->signals, .events = POLLIN };
		take_signals(supervisor);
		if (!process->pid || deadline_passed(deadline))
			return !process->pid;
		poll(&signals, 1, deadline_left(deadline));
	}
}

static void process_stop(struct supervisor *supervisor, struct process *process, int signal_number)
{
	process->is_wanted = false;
	if (process->part == DEV_TPM_MANAGER) /* it keeps no state, and may hang without the other parts */
		signal_number = SIGKILL;
	if (process->pid)
		kill(process->pid, signal_number);
	if (wait_for_end(supervisor, process, deadline_in(STOP_MS)))
		return;
	log_warn("dev", "dev node killed after stop timeout name=%s", process->name);
	kill(process->pid, SIGKILL);
	wait_for_end(supervisor, process, DEADLINE_NEVER);
}

/* One after the other, so that each has somebody to hand the leadership over to. */
static void stop_all(struct supervisor *supervisor)
{
	for (size_t i = 0; i < PLACES; i++)
		process_stop(supervisor, &supervisor->processes[i], SIGTERM);
}

static void start_wanted(struct supervisor *supervisor, struct process *process)
{
	process->is_wanted = true;
	process->is_restart = false;
	process->delay_ms = RESTART_FIRST_MS;
	process->failures = 0;
	if (!process->pid)
		process_start(supervisor, process);
}

static void answer_status(const struct supervisor *supervisor, int fd)
{
	dprintf(fd, "ok\n");
	for (size_t i = 0; i < supervisor->dev.node_count; i++) {
		const struct process *process = &supervisor->processes[i];
		enum process_state state = process->pid ? PROCESS_RUNNING : process->is_wanted ? PROCESS_RESTARTING : PROCESS_STOPPED;
		dprintf(fd, "%s %d %d %u %u %s\n", process->name, (int)state, (int)process->pid, process->restarts,
		        process->failures, process->ending);
	}
}

static struct process *find_process(struct supervisor *supervisor, const char *name)
{
	for (size_t i = 0; i < PLACES; i++)
		if (supervisor->processes[i].node && strcmp(supervisor->processes[i].name, name) == 0)
			return &supervisor->processes[i];
	return NULL;
}

static void assign_place(struct process *process, const char *prefix, const struct dev_node *node)
{
	process->node = node;
	snprintf(process->name, sizeof process->name, "%s%s", prefix, node->name);
}

static void assign_places(struct supervisor *supervisor)
{
	const struct dev *dev = &supervisor->dev;

	assign_place(&supervisor->processes[KMIP_PLACE], "", &dev->kmip);
	for (size_t i = 0; i < dev->node_count; i++) {
		assign_place(&supervisor->processes[i], "", &dev->nodes[i]);
		for (enum dev_tpm_part part = 0; dev_has_tpm(dev, &dev->nodes[i]) && part < DEV_TPM_PARTS; part++) {
			struct process *process = &supervisor->processes[FIRST_TPM_PLACE + i * DEV_TPM_PARTS + part];
			assign_place(process, DEV_TPM_PREFIX, &dev->nodes[i]);
			process->part = part;
		}
	}
}

/* A node that `craton dev add` has added since. Nodes keep their places. */
static struct process *find_added(struct supervisor *supervisor, const char *name)
{
	struct complaint complaint = { "" };
	struct dev dev;
	if (dev_load(supervisor->dev.dir, &dev, &complaint) != ERR_OK) {
		log_error("dev", "dev settings not reloaded reason=\"%s\"", complaint.text);
		return NULL;
	}
	dev_release(&supervisor->dev);
	supervisor->dev = dev;
	assign_places(supervisor);
	return find_process(supervisor, name);
}

/* Carries out a request for each process with this name. Returns false if the verb is unknown. */
static bool obey_by_name(struct supervisor *supervisor, const char *verb, const char *name, int fd)
{
	for (size_t i = 0; i < PLACES; i++) {
		struct process *process = &supervisor->processes[i];
		if (strcmp(process->name, name) != 0)
			continue;

		if (strcmp(verb, "kill") == 0)
			process_stop(supervisor, process, SIGKILL);
		else if (strcmp(verb, "stop") == 0)
			process_stop(supervisor, process, SIGTERM);
		else if (strcmp(verb, "start") == 0)
			start_wanted(supervisor, process);
		else if (strcmp(verb, "check") == 0)
			dprintf(fd, "%s", process->pid ? "" : "not running\n");
		else
			return false;
	}
	return true;
}

static void obey(struct supervisor *supervisor, char *line, int fd)
{
	char *name = line;
	char *deed = strsep(&name, " ");
	struct process *process = name ? find_process(supervisor, name) : NULL;
	if (name && !process)
		process = find_added(supervisor, name);
	if (strcmp(deed, "status") == 0) {
		answer_status(supervisor, fd);
		return;
	}
	if (strcmp(deed, "quit") == 0) {
		stop_all(supervisor);
		supervisor->is_over = true;
	} else if (!process || !obey_by_name(supervisor, deed, name, fd)) {
		dprintf(fd, "unknown request: %s %s\n", deed, name ? name : "");
		return;
	}
	dprintf(fd, "ok\n");
}

static void take_connection(struct supervisor *supervisor, int listener)
{
	struct timeval patience = { .tv_sec = LINE_PATIENCE_MS / 1000 };
	char line[64] = "";
	int fd = accept4(listener, NULL, NULL, SOCK_CLOEXEC);
	if (fd < 0)
		return;
	setsockopt(fd, SOL_SOCKET, SO_RCVTIMEO, &patience, sizeof patience);
	setsockopt(fd, SOL_SOCKET, SO_SNDTIMEO, &patience, sizeof patience);
	ssize_t size = read(fd, line, sizeof line - 1);
	if (size > 0 && line[size - 1] == '\n') {
		line[size - 1] = '\0';
		obey(supervisor, line, fd);
	}
	close(fd);
}

static void run(struct supervisor *supervisor)
{
	while (!supervisor->is_over) {
		struct pollfd fds[] = { { .fd = supervisor->signals, .events = POLLIN },
		                        { .fd = STDIN_FILENO, .events = POLLIN } };
		deadline_ms next = restart_due(supervisor);
		if (poll(fds, 2, deadline_left(next)) < 0 && errno != EINTR)
			break;
		take_signals(supervisor);
		if (!supervisor->is_over && (fds[1].revents & POLLIN))
			take_connection(supervisor, STDIN_FILENO);
	}
	stop_all(supervisor);
}

/* One supervisor a folder: it holds this file, with its process id in it, as long as it lives. */
static enum err hold_pid_file(const struct dev *dev, struct complaint *complaint)
{
	const char *path = dev_path(dev, NULL, "supervisor.pid");
	int fd = open(path, O_RDWR | O_CREAT | O_CLOEXEC, 0600);
	if (fd < 0 || flock(fd, LOCK_EX | LOCK_NB) != 0)
		return complain(complaint, ERR_BUSY, "%s: %s; another supervisor runs this cluster", path, strerror(errno));
	if (!file_write_pid(fd))
		return complain(complaint, ERR_IO, "%s: %s", path, strerror(errno));
	return ERR_OK; /* the fd stays open on purpose */
}

static enum err catch_signals(int *fd, struct complaint *complaint)
{
	sigset_t set;
	sigemptyset(&set);
	sigaddset(&set, SIGCHLD);
	sigaddset(&set, SIGTERM);
	sigaddset(&set, SIGINT);
	sigprocmask(SIG_BLOCK, &set, NULL);
	*fd = signalfd(-1, &set, SFD_CLOEXEC | SFD_NONBLOCK);
	return *fd >= 0 ? ERR_OK : complain(complaint, ERR_IO, "signalfd: %s", strerror(errno));
}

COMMAND(dev_supervise_run)(const struct options *options, struct complaint *complaint)
{
	static struct supervisor supervisor;
	log_to_stderr(LOG_INFO_LINE);
	log_drop_when_stuck();
	enum err err = dev_open(options, &supervisor.dev, complaint);
	if (err == ERR_OK)
		err = dev_find_programs(&supervisor.programs, complaint);
	if (err == ERR_OK)
		err = hold_pid_file(&supervisor.dev, complaint);
	if (err == ERR_OK)
		err = catch_signals(&supervisor.signals, complaint);
	if (err != ERR_OK)
		return err;

	/* `dev start` starts nodes with second tokens once those are ready, and the KMIP server once the nodes serve. */
	assign_places(&supervisor);
	for (size_t i = 0; supervisor.dev.resident == DEV_RESIDENT_NONE && i < supervisor.dev.node_count; i++)
		start_wanted(&supervisor, &supervisor.processes[i]);
	run(&supervisor);
	unlink(dev_path(&supervisor.dev, NULL, "control"));
	dev_release(&supervisor.dev);
	return ERR_OK;
}
