#include "tools/cli/dev/dev_run.h"
#include "common/base/clock.h"
#include "common/base/terminal/progress.h"
#include "common/base/text/shell_word.h"
#include "common/base/state/state_folder.h"
#include "common/status/vitals.h"
#include "tools/cli/dev/dev_resident.h"
#include "tools/cli/dev/dev_tool.h"
#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <stdio.h>
#include <string.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

#define WAIT_MS 60000
#define WAIT_MS_PER_MIB 200       /* of a directory: all rows are checked at start */
#define SURVEY_TEXT "the survey " /* in the reason of a node that waits for it */
#define LOOK_EVERY_MS 20
#define FULL_BELOW (1 << 20) /* free bytes */

/* The command stops waiting for a node that has failed this many times. */
#define FAILURES_MAX 3

enum err dev_launch(const struct dev *dev, const struct dev_programs *programs,
                    struct complaint *complaint)
{
	const char *argv[] = { programs->craton, "dev", "supervise", "--dir", dev->dir, NULL };
	int control;
	enum err err = control_listen(dev, &control, complaint);
	if (err != ERR_OK)
		return err;

	pid_t pid = child_start(&(struct child){
		.argv = argv,
		CHILD_FDS(control),
		.log = dev_path(dev, NULL, "supervisor.log"),
		.is_session = true,
	});
	close(control);
	if (pid < 0)
		return complain(complaint, ERR_IO, "the supervisor cannot be started: %s",
		                strerror(errno));

	/* The supervisor starts the nodes by itself only if they have no second tokens. */
	if (dev->resident == DEV_RESIDENT_NONE)
		return ERR_OK;
	return dev_start_nodes(dev, NULL, complaint);
}

enum err dev_start_nodes(const struct dev *dev, const struct dev_node *only,
                         struct complaint *complaint)
{
	enum err err = ERR_OK;

	for (size_t i = 0; err == ERR_OK && !only && i < dev->node_count; i++)
		err = dev_resident_start(dev, &dev->nodes[i], complaint);

	for (size_t i = 0; err == ERR_OK && i < dev->node_count; i++)
		if (!only || only == &dev->nodes[i])
			err = control_ask(dev, "start", &dev->nodes[i], complaint);
	return err;
}

static enum err judge_process(const struct dev *dev, const struct dev_node *node,
                              const struct process_status *process, struct complaint *complaint)
{
	char line[DEV_TOOL_LINE_SIZE];
	if (process->state != PROCESS_STOPPED && process->failures < FAILURES_MAX)
		return ERR_OK;
	dev_tool_read_reason(dev_path(dev, node, "log"), line);
	return complain(complaint, ERR_IO, "node %s %s: %s (log: %s)", node->name, process->ending,
	                line, dev_path(dev, node, "log"));
}

bool dev_has_left(const struct dev *dev, const struct dev_node *node,
                  const struct process_status *process)
{
	return process->state == PROCESS_STOPPED &&
	       access(dev_path(dev, node, "state/" STATE_FOLDER_REMOVED), F_OK) == 0;
}

static bool is_serving_alone(const struct member_status *status)
{
	const Craton__Status *body = member_status(status);
	return body && strcmp(body->state, "serving") == 0 && !body->leader[0];
}

/* Such a node serves its keys, and may have no leader until its disk has space. */
static bool is_serving_on_full_disk(const struct member_status *status)
{
	const Craton__Status *body = member_status(status);
	struct vitals vitals;
	return is_serving_alone(status) &&
	       vitals_unpack(body->vitals.data, body->vitals.len, &vitals) &&
	       vitals.numbers[VITAL_DISK_SIZE] && vitals.numbers[VITAL_DISK_FREE] < FULL_BELOW;
}

/* What is known of a node that does not serve (yet). */
static void say_why_not(const struct dev_node *node, const struct member_status *status,
                        struct complaint *complaint)
{
	const Craton__Status *body = member_status(status);
	const char *what = is_serving_alone(status)
	                           ? "it runs, but the nodes have not elected a leader"
	                   : body ? body->state
	                          : status->complaint.text;
	bool is_surveying = body && strcmp(body->state, "starting") == 0 &&
	                    strstr(body->waits_for, SURVEY_TEXT);
	complaint_set(complaint, "node %s: %s", node->name, is_surveying ? body->waits_for : what);
}

/* How many more nodes have to run before they can elect a leader. */
static size_t count_missing(const struct dev *dev, const struct process_status *processes)
{
	size_t voters = 0, running = 0;
	for (size_t i = 0; i < dev->node_count && voters < DEV_VOTERS_MAX; i++) {
		voters += !dev_has_left(dev, &dev->nodes[i], &processes[i]);
		running += processes[i].state != PROCESS_STOPPED;
	}

	size_t majority = voters / 2 + 1;
	return running < majority ? majority - running : 0;
}

/* The node that was started does what it can: the rest is up to the next command. */
static enum err say_no_majority(const struct dev *dev, const struct dev_node *node,
                                const struct process_status *processes, size_t missing,
                                struct complaint *complaint)
{
	char text[512] = "";
	size_t size = 0, named = 0;
	for (size_t i = 0; i < dev->node_count && named < missing && size < sizeof text; i++) {
		if (processes[i].state != PROCESS_STOPPED ||
		    dev_has_left(dev, &dev->nodes[i], &processes[i]))
			continue;
		size += (size_t)snprintf(text + size, sizeof text - size,
		                         "%scraton dev start %s --dir %s", named ? "; " : "",
		                         dev->nodes[i].name, shell_word_quote(dev->dir).text);
		named++;
	}
	return complain(
		complaint, ERR_REFUSED,
		"node %s is started, but has no majority until %zu more of the %zu nodes run%s: %s",
		node->name, missing, dev_count_members(dev, false) + dev_count_members(dev, true),
		missing == 1 ? "s" : "", text);
}

/* *done once all that are waited for serve; ERR_REFUSED once all do but those for which waiting is
 * no use. */
static enum err look(const struct dev *dev, struct admin *admin, const struct dev_node *only,
                     bool *done, struct complaint *complaint)
{
	struct process_status processes[DEV_NODES_MAX];
	struct member_status statuses[MEMBERS_MAX] = { 0 };
	bool is_stuck = false, is_disk_full = false;
	enum err err = control_status(dev, processes, complaint);
	if (err != ERR_OK)
		return err;
	member_status_fetch(admin, statuses);
	*done = true;
	for (size_t i = 0; i < dev->node_count && err == ERR_OK; i++) {
		bool is_awaited = only ? only == &dev->nodes[i]
		                       : !dev_has_left(dev, &dev->nodes[i], &processes[i]);
		if (!is_awaited || member_is_serving(&statuses[i]))
			continue;
		if (is_serving_on_full_disk(&statuses[i])) {
			is_disk_full = true;
			continue;
		}
		err = judge_process(dev, &dev->nodes[i], &processes[i], complaint);
		if (err == ERR_OK)
			say_why_not(&dev->nodes[i], &statuses[i], complaint);
		is_stuck |= member_is_stuck(&statuses[i]);
		*done &= member_is_stuck(&statuses[i]);
		size_t missing = only && is_serving_alone(&statuses[i])
		                         ? count_missing(dev, processes)
		                         : 0;
		if (err == ERR_OK && missing)
			err = say_no_majority(dev, only, processes, missing, complaint);
	}
	member_status_release(statuses, admin->config.member_count);
	if (err == ERR_OK && *done && is_disk_full)
		fprintf(stderr,
		        "craton: warning: the disk is full, so keys can be used but not changed\n");
	return err == ERR_OK && *done && is_stuck ? ERR_REFUSED : err;
}

size_t dev_count_members(const struct dev *dev, bool are_witnesses)
{
	struct process_status processes[DEV_NODES_MAX];
	struct complaint unheeded;
	size_t count = 0;
	bool is_known = control_status(dev, processes, &unheeded) == ERR_OK;
	for (size_t i = 0; i < dev->node_count; i++)
		count += dev->nodes[i].is_witness == are_witnesses &&
		         !(is_known && dev_has_left(dev, &dev->nodes[i], &processes[i]));
	return count;
}

int64_t dev_patience_ms(const struct dev *dev)
{
	struct stat about;
	int64_t mib = 0;
	for (size_t i = 0; i < dev->node_count; i++)
		if (stat(dev_path(dev, &dev->nodes[i], "state/directory.db"), &about) == 0)
			mib += about.st_size >> 20;
	return WAIT_MS + mib * WAIT_MS_PER_MIB;
}

enum err dev_wait(const struct dev *dev, const struct dev_node *only, struct complaint *complaint)
{
	deadline_ms deadline = deadline_in(dev_patience_ms(dev));
	struct admin admin;
	struct progress progress;
	bool done = false;
	enum err err = admin_conf_open(dev_path(dev, NULL, "admin.conf"), IDENTITY_ADMIN, &admin,
	                               complaint);
	if (err != ERR_OK)
		return err;
	progress_begin(&progress);
	while (err == ERR_OK && !done) {
		err = look(dev, &admin, only, &done, complaint);
		/* the node limits each step of it */
		if (err == ERR_OK && !done && strstr(complaint->text, SURVEY_TEXT)) {
			progress_show(&progress, "%s", complaint->text);
			deadline = deadline_in(dev_patience_ms(dev));
		}
		if (err == ERR_OK && !done && deadline_passed(deadline))
			err = ERR_TIMEOUT; /* the complaint has the last that was seen */
		if (err == ERR_OK && !done)
			poll(NULL, 0, LOOK_EVERY_MS);
	}
	progress_end(&progress);
	admin_close(&admin);
	return err;
}

/* The supervisor holds supervisor.pid until its process is gone. */
static void wait_for_supervisor(const struct dev *dev)
{
	int fd = open(dev_path(dev, NULL, "supervisor.pid"), O_RDWR | O_CLOEXEC);
	if (fd < 0)
		return;
	while (flock(fd, LOCK_EX) != 0 && errno == EINTR)
		;
	close(fd);
}

enum err dev_halt(const struct dev *dev, struct complaint *complaint)
{
	if (!control_is_answered(dev))
		return ERR_OK;
	enum err err = control_ask(dev, "quit", NULL, complaint);
	if (err == ERR_OK)
		wait_for_supervisor(dev);
	return err;
}
