/* Starts the node, as a service of systemd or else in the background, and waits until it serves. */
#include "common/base/child.h"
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
#include <sysexits.h>
#include <unistd.h>

#define START_MS 600000 /* the unit's TimeoutStartSec */
#define POLL_MS 25
#define LOG_TAIL_SIZE 2048

/* ---- systemd */

static struct path name_unit(const struct setup *setup)
{
	return path_format("cratond@%s.service", setup->name);
}

static pid_t start_systemctl(const struct setup *setup, const char *verb)
{
	struct path unit = name_unit(setup);
	const char *operand = strcmp(verb, "daemon-reload") == 0 ? NULL : unit.text;
	const char *argv[] = { "systemctl", "--quiet", "--no-ask-password", verb, operand, NULL };
	return child_start(&(struct child){ .argv = argv, CHILD_FDS(-1, STDERR_FILENO) });
}

static bool run_systemctl(const struct setup *setup, const char *verb)
{
	return child_wait(start_systemctl(setup, verb)).status == 0;
}

enum err setup_reload_units(struct setup *setup)
{
	if (run_systemctl(setup, "daemon-reload"))
		return ERR_OK;
	return complain(&setup->complaint, ERR_IO,
	                "`systemctl daemon-reload` failed; correct the cause, and run this "
	                "command again");
}

/* ---- the background */

static struct path locate_log(const struct setup *setup)
{
	return path_format("%s/" BACKGROUND_LOG_FILE, setup->config.state_folder);
}

static int become_node(void *context)
{
	struct setup *setup = context;
	struct complaint why = { "" };
	struct so_pin_source no_pin = { .fd = -1 };
	char program[PATH_MAX];
	const struct child node = {
		.program = realpath("/proc/self/exe", program) ? program : "/proc/self/exe",
		.argv = (const char *[]){ "cratond", "-c", setup->file.text, "--background", NULL },
	};

	if (service_user_become(&setup->config, &no_pin, &why) == ERR_OK && chdir("/") == 0 &&
	    file_make_folder(setup->config.state_folder, 0700) == ERR_OK &&
	    takeover_redirect_output(&setup->config))
		child_exec(&node);

	fprintf(stderr, "cratond: %s: the node cannot be started: %s\n", setup->config.state_folder,
	        *why.text ? why.text : strerror(errno));
	return EX_OSERR;
}

static pid_t start_in_background(struct setup *setup)
{
	return child_start(&(struct child){
		.run = become_node,
		.context = setup,
		.variables = (const char *[]){ SO_PIN_VARIABLE, "CRATON_SO_PIN", NULL },
		.is_session = true,
	});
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
	const char *argv[] = { "journalctl", "--quiet", "--no-pager", "--output=cat",
		               "--lines=8",  "--unit",  unit.text,    NULL };
	child_run(&(struct child){ .argv = argv, CHILD_FDS(-1, STDERR_FILENO) });
	return complain(&setup->complaint, ERR_CONFIG,
	                "%s did not start; correct the cause, and run this command again. The "
	                "service sees no devices and "
	                "writes only to its own folders: if the token's module needs more, add "
	                "--allow DEVICE or --allow FOLDER, or --allow-usb VENDOR:PRODUCT",
	                unit.text);
}

struct start {
	pid_t child; /* systemctl, or the node itself; 0: none, or it has ended */
	struct complaint reason;
	struct progress_lines lines;
};

static bool has_failed(const struct setup *setup, struct start *start, enum node_progress progress)
{
	if (!start->child)
		return progress == NODE_IS_SILENT && !setup_is_running(setup);
	if (!child_has_ended(start->child, NULL))
		return false;
	bool is_started = child_wait(start->child).status == 0 && setup->has_systemd;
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
		if (progress != NODE_IS_SILENT && progress != NODE_IS_SERVING &&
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
	enum err err = setup_reload_units(setup);
	if (err == ERR_OK)
		err = await_serving(setup, start_systemctl(setup, "restart"));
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

enum err setup_launch_node(struct setup *setup, pid_t *child)
{
	struct path unit = name_unit(setup);
	const char *argv[] = { "systemctl", "--quiet",    "--no-ask-password", "enable",
		               "--now",     "--no-block", unit.text,           NULL };
	const struct child systemctl = { .argv = argv, CHILD_FDS(-1, STDERR_FILENO) };

	*child = setup->has_systemd ? 0 : start_in_background(setup);
	if (setup->has_systemd ? child_run(&systemctl) == 0 : *child > 0)
		return ERR_OK;
	return complain(&setup->complaint, ERR_IO, "%s cannot be started; try `%s`", setup->name,
	                setup_format_start(setup).text);
}

struct path setup_format_start(const struct setup *setup)
{
	if (setup->has_systemd)
		return path_format("systemctl start cratond@%s", setup->name);
	return path_format("%scratond -c %s", setup->is_system ? "runuser -u craton -- " : "",
	                   shell_word_quote(setup->file.text).text);
}
