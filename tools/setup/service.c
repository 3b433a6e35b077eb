/* Starts the node, as a service of systemd or else in the background, and waits until it serves. */
#include "common/base/file.h"
#include "common/base/terminal/progress.h"
#include "node/config/service_user.h"
#include "node/daemon/daemon.h"
#include "tools/setup/setup_private.h"
#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/wait.h>
#include <sysexits.h>
#include <unistd.h>

#define START_MS 600000 /* the unit's TimeoutStartSec */
#define POLL_MS 25
#define LOG_TAIL_SIZE 2048

/* ---- systemd */

/* -1 if there is no process. */
static pid_t start_program(const char *const *arguments)
{
	fflush(NULL);
	pid_t pid = fork();
	if (pid != 0)
		return pid;
	dup2(STDERR_FILENO, STDOUT_FILENO);
	execvp(arguments[0], (char *const *)(uintptr_t)arguments);
	_exit(EX_OSERR);
}

static bool await_success(pid_t pid)
{
	int status = 1;
	while (pid > 0 && waitpid(pid, &status, 0) < 0 && errno == EINTR)
		;
	return status == 0;
}

bool setup_run_program(const char *const *arguments)
{
	return await_success(start_program(arguments));
}

static struct path name_unit(const struct setup *setup)
{
	return path_format("cratond@%s.service", setup->name);
}

static pid_t start_systemctl(const struct setup *setup, const char *verb)
{
	struct path unit = name_unit(setup);
	return start_program(
		(const char *[]){ "systemctl", "--quiet", "--no-ask-password", verb,
	                          strcmp(verb, "daemon-reload") == 0 ? NULL : unit.text, NULL });
}

static bool run_systemctl(const struct setup *setup, const char *verb)
{
	return await_success(start_systemctl(setup, verb));
}

/* ---- the background */

static struct path locate_log(const struct setup *setup)
{
	return path_format("%s/" BACKGROUND_LOG_FILE, setup->config.state_folder);
}

__attribute__((noreturn)) static void become_node(struct setup *setup)
{
	struct complaint why = { "" };
	struct so_pin_source no_pin = { .fd = -1 };
	char program[PATH_MAX];
	unsetenv(SO_PIN_VARIABLE);
	unsetenv("CRATON_SO_PIN");
	setsid();
	if (service_user_become(&setup->config, &no_pin, &why) == ERR_OK && chdir("/") == 0 &&
	    file_make_folder(setup->config.state_folder, 0700) == ERR_OK &&
	    takeover_redirect_output(&setup->config)) {
		close_range(STDERR_FILENO + 1, ~0u, 0);
		execv(realpath("/proc/self/exe", program) ? program : "/proc/self/exe",
		      (char *[]){ "cratond", "-c", setup->file.text, "--background", NULL });
	}
	fprintf(stderr, "cratond: %s: the node cannot be started: %s\n", setup->config.state_folder,
	        *why.text ? why.text : strerror(errno));
	_exit(EX_OSERR);
}

static pid_t start_in_background(struct setup *setup)
{
	fflush(NULL);
	pid_t pid = fork();
	if (pid == 0)
		become_node(setup);
	return pid;
}

static void print_log_tail(const struct setup *setup)
{
	char text[LOG_TAIL_SIZE] = "";
	int log = open(locate_log(setup).text, O_RDONLY | O_CLOEXEC | O_NOFOLLOW | O_NONBLOCK);
	if (log < 0)
		return;
	off_t start = lseek(log, 0, SEEK_END) - (off_t)sizeof text + 1;
	ssize_t size = pread(log, text, sizeof text - 1, start > 0 ? start : 0);
	close(log);
	const char *end = size > 1 ? memrchr(text, '\n', (size_t)size - 1) : NULL;
	fputs(end ? end + 1 : text, stderr);
}

/* ---- either */

bool setup_is_running(const struct setup *setup)
{
	return setup_query_node(setup, &(struct complaint){ "" }) != NODE_IS_SILENT ||
	       takeover_find(&setup->config) ||
	       (setup->has_systemd && run_systemctl(setup, "is-active"));
}

void setup_stop_node(struct setup *setup)
{
	if (setup->has_systemd)
		run_systemctl(setup, "stop");
	takeover_take(&setup->config);
}

void setup_end_node(struct setup *setup)
{
	if (setup->has_systemd)
		run_systemctl(setup, "disable");
	setup_stop_node(setup);
}

/* ---- starting */

/* The unit would repeat a start that cannot succeed. */
static enum err report_failure(struct setup *setup)
{
	struct path unit = name_unit(setup);
	if (!setup->has_systemd) {
		print_log_tail(setup);
		return complain(&setup->complaint, ERR_CONFIG,
		                "%s did not start; see %s, and then run this command again",
		                setup->name, locate_log(setup).text);
	}
	run_systemctl(setup, "stop");
	setup_run_program((const char *[]){ "journalctl", "--quiet", "--no-pager", "--output=cat",
	                                    "--lines=8", "--unit", unit.text, NULL });
	return complain(&setup->complaint, ERR_CONFIG,
	                "%s did not start; correct the cause, and run this command again. The "
	                "service sees no devices and "
	                "writes only to its own folders: if the token's module needs more, add "
	                "--allow DEVICE or --allow FOLDER",
	                unit.text);
}

struct start {
	pid_t child; /* systemctl, or the node itself; 0: none, or it has ended */
	struct complaint reason;
	struct progress_lines lines;
};

static bool has_failed(const struct setup *setup, struct start *start, enum node_progress progress)
{
	int status = 0;
	if (!start->child)
		return progress == NODE_IS_SILENT && !setup_is_running(setup);
	if (start->child > 0 && waitpid(start->child, &status, WNOHANG) == 0)
		return false;
	bool is_started = start->child > 0 && setup->has_systemd && status == 0;
	start->child = 0;
	return !is_started;
}

/* While systemctl runs, the reply may still come from the process that the service replaces. A
 * survey may take any time, because the node limits each of its steps. */
static enum err await_serving(struct setup *setup, pid_t child)
{
	struct start start = { .child = child };
	for (deadline_ms deadline = deadline_in(START_MS); !deadline_passed(deadline);
	     poll(NULL, 0, POLL_MS)) {
		enum node_progress progress = setup_query_node(setup, &start.reason);
		if (progress == NODE_IS_SERVING && !(setup->has_systemd && start.child))
			return ERR_OK;
		if (has_failed(setup, &start, progress))
			return report_failure(setup);
		if (progress == NODE_IS_SURVEYING)
			deadline = deadline_in(START_MS);
		if ((progress == NODE_IS_STARTING || progress == NODE_IS_SURVEYING) &&
		    *start.reason.text && progress_take_line(&start.lines, start.reason.text))
			fprintf(stderr, "%s does not serve yet: %s\n", setup->name,
			        start.reason.text);
	}
	return complain(&setup->complaint, ERR_TIMEOUT,
	                "%s runs, but does not serve after %d minutes: %s. Run this command again "
	                "to wait longer",
	                setup->name, START_MS / 60000, start.reason.text);
}

/* The unit is enabled last, so that a node that has never started is not tried at each boot. */
static enum err start_service(struct setup *setup)
{
	struct path unit = name_unit(setup);
	fprintf(stderr, "Starting %s.\n", unit.text);
	if (!run_systemctl(setup, "daemon-reload"))
		return complain(&setup->complaint, ERR_IO,
		                "`systemctl daemon-reload` failed; correct the cause, and run this "
		                "command again");
	enum err err = await_serving(setup, start_systemctl(setup, "restart"));
	if (err == ERR_OK && !run_systemctl(setup, "enable"))
		return complain(&setup->complaint, ERR_IO,
		                "`systemctl enable %s` failed; correct the cause, and run this "
		                "command again",
		                unit.text);
	return err;
}

enum err setup_start_node(struct setup *setup)
{
	if (!setup->config.listens_unix)
		return complain(&setup->complaint, ERR_CONFIG,
		                "%s has no [listen] unix, which this command needs to see the node "
		                "serve; add it",
		                setup->file.text);
	if (setup->has_systemd)
		return start_service(setup);
	if (setup_is_running(setup))
		return await_serving(setup, 0);
	fprintf(stderr, "Starting %s.\n", setup->name);
	return await_serving(setup, start_in_background(setup));
}

struct path setup_format_start(const struct setup *setup)
{
	if (setup->has_systemd)
		return path_format("systemctl start cratond@%s", setup->name);
	return path_format("%scratond -c %s", setup->is_system ? "runuser -u craton -- " : "",
	                   shell_word_quote(setup->file.text).text);
}
