/* craton dev add: one more node, by the same commands as on hosts of their own: `cratond join` and
 * `craton member add`. */
#include "common/base/clock.h"
#include "common/base/text/shell_word.h"
#include "tools/cli/command.h"
#include "tools/cli/dev/control.h"
#include "tools/cli/dev/dev_resident.h"
#include "tools/cli/dev/dev_run.h"
#include "tools/cli/dev/dev_tool.h"
#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#define LOOK_EVERY_MS 50

/* A `dev add` that was ended is gone on with. */
static enum err prepare(struct dev *dev, const struct options *options, struct complaint *complaint)
{
	if (dev->nodes[dev->node_count - 1].origin == DEV_JOINING)
		return ERR_OK;
	enum err err = dev_plan_node(dev, options, complaint);
	if (err == ERR_OK)
		err = dev_make_node(dev, &dev->nodes[dev->node_count - 1], complaint);
	return err == ERR_OK ? dev_save(dev, complaint) : err;
}

/* The first node that serves gives its token's keys. */
static enum err find_running(const struct dev *dev, const struct dev_node **out,
                             struct complaint *complaint)
{
	struct member_status statuses[MEMBERS_MAX] = { 0 };
	struct admin admin;
	enum err err = admin_conf_open(dev_path(dev, NULL, "admin.conf"), IDENTITY_ADMIN, &admin,
	                               complaint);
	if (err != ERR_OK)
		return err;
	member_status_fetch(&admin, statuses);
	*out = NULL;
	for (size_t i = 0; i < admin.config.member_count && i < dev->node_count && !*out; i++)
		if (member_is_serving(&statuses[i]) && !dev->nodes[i].is_witness)
			*out = &dev->nodes[i];
	member_status_release(statuses, admin.config.member_count);
	admin_close(&admin);
	if (*out)
		return ERR_OK;
	complaint_set(complaint,
	              "no node serves; start the cluster first: craton dev start --dir %s",
	              shell_word_quote(dev->dir).text);
	return ERR_BUSY;
}

static bool has_failed(pid_t pid)
{
	struct child_end end;
	return child_has_ended(pid, &end) && end.status != 0;
}

/* Runs `craton member add` with the code from `code_fd`. It would wait for ever for a `cratond
 * join` that has failed, so it is ended then. */
static enum err add_member(const struct dev *dev, const struct dev_programs *programs,
                           const struct dev_node *node, int code_fd, pid_t joiner,
                           struct complaint *complaint)
{
	char address[32], conf[DEV_PATH_MAX + 64], pin[DEV_PATH_MAX + 64],
		so_pin[DEV_PATH_MAX + 64], log[DEV_PATH_MAX + 64];
	const struct dev_node *running;
	enum err err = find_running(dev, &running, complaint);
	if (err != ERR_OK)
		return err;
	snprintf(address, sizeof address, "127.0.0.1:%d", (int)node->peer_port);
	snprintf(conf, sizeof conf, "%s", dev_path(dev, NULL, "admin.conf"));
	snprintf(pin, sizeof pin, "%s", dev_path(dev, running, "token.pin"));
	snprintf(so_pin, sizeof so_pin, "%s", dev_path(dev, running, "token.so-pin"));
	snprintf(log, sizeof log, "%s", dev_path(dev, node, "add.log"));
	const char *argv[] = {
		programs->craton, "-c",          conf,        "member",      "add",
		node->name,       "--address",   address,     "--pin-file",  pin,
		"--so-pin-file",  so_pin,        "--through", running->name, "--accept-level",
		"user",           "--code-file", "-",         NULL
	};
	struct child child = {
		.argv = argv, CHILD_FDS(code_fd), .log = log, .orphan_signal = SIGTERM
	};
	pid_t pid = child_start(&child);
	if (pid < 0)
		return complain(complaint, ERR_IO, "node %s: %s", node->name, strerror(errno));
	while (!child_has_ended(pid, NULL) && !has_failed(joiner))
		poll(NULL, 0, LOOK_EVERY_MS);
	kill(pid, SIGTERM);
	return dev_tool_wait(&child, pid, "adding the node to the cluster", complaint);
}

static enum err join(const struct dev *dev, const struct dev_programs *programs,
                     const struct dev_node *node, struct complaint *complaint)
{
	char conf[DEV_PATH_MAX + 64], so_pin[DEV_PATH_MAX + 64], log[DEV_PATH_MAX + 64];
	int code[2];
	snprintf(conf, sizeof conf, "%s", dev_path(dev, node, "cratond.conf"));
	snprintf(so_pin, sizeof so_pin, "%s", dev_path(dev, node, "token.so-pin"));
	snprintf(log, sizeof log, "%s", dev_path(dev, node, "join.log"));
	if (pipe2(code, O_CLOEXEC) != 0)
		return complain(complaint, ERR_IO, "node %s: %s", node->name, strerror(errno));
	const char *argv[] = { programs->cratond,
		               "-c",
		               conf,
		               "join",
		               node->is_witness ? NULL : "--so-pin-file",
		               so_pin,
		               dev_has_nss(node) ? "--level" : NULL,
		               "user",
		               NULL };
	struct child child = {
		.argv = argv, CHILD_FDS(-1, code[1]), .log = log, .orphan_signal = SIGTERM
	};
	unlink(log);
	pid_t pid = child_start(&child);
	enum err err = pid < 0 ? complain(complaint, ERR_IO, "node %s: %s", node->name,
	                                  strerror(errno))
	                       : add_member(dev, programs, node, code[0], pid, complaint);
	close(code[0]);
	close(code[1]);
	if (pid < 0)
		return err;
	bool is_cause = has_failed(pid);
	if (err != ERR_OK)
		kill(pid, SIGTERM);
	enum err joined = dev_tool_wait(&child, pid, "joining the cluster",
	                                err == ERR_OK || is_cause ? complaint : NULL);
	return err == ERR_OK ? joined : err;
}

/* Until the process that `cratond join` left behind has given way to the supervisor's. */
static enum err await_successor(const struct dev *dev, const struct dev_node *node,
                                int64_t since_ms, struct complaint *complaint)
{
	struct member_status statuses[MEMBERS_MAX];
	struct admin admin;
	bool is_there = false;
	enum err err = admin_conf_open(dev_path(dev, NULL, "admin.conf"), IDENTITY_ADMIN, &admin,
	                               complaint);
	for (deadline_ms deadline = deadline_in(dev_patience_ms(dev));
	     err == ERR_OK && !is_there && !deadline_passed(deadline);
	     poll(NULL, 0, LOOK_EVERY_MS)) {
		member_status_fetch(&admin, statuses);
		const Craton__Status *body = member_status(&statuses[node - dev->nodes]);
		is_there = body && body->started_ms_ago < clock_ms() - since_ms;
		member_status_release(statuses, admin.config.member_count);
	}
	if (err == ERR_OK)
		admin_close(&admin);
	return err;
}

/* From now on the supervisor keeps the node running. */
static enum err hand_over(struct dev *dev, struct dev_node *node, struct complaint *complaint)
{
	int64_t since_ms = clock_ms();
	node->origin = DEV_JOINED;
	enum err err = dev_write_clients(dev, complaint);
	if (err == ERR_OK)
		err = dev_save(dev, complaint);
	if (err == ERR_OK)
		err = control_ask(dev, "start", node, complaint);
	return err == ERR_OK ? await_successor(dev, node, since_ms, complaint) : err;
}

enum err dev_add(struct dev *dev, const struct options *options,
                 const struct dev_programs *programs, struct complaint *complaint)
{
	if (!control_is_answered(dev))
		return complain(
			complaint, ERR_CLOSED,
			"the cluster in %s is not running; `craton dev start --dir %s` starts it",
			dev->dir, shell_word_quote(dev->dir).text);
	enum err err = prepare(dev, options, complaint);
	struct dev_node *node = &dev->nodes[dev->node_count - 1];
	if (err == ERR_OK)
		err = dev_resident_start(dev, node, complaint);
	if (err == ERR_OK)
		err = join(dev, programs, node, complaint);
	if (err == ERR_OK)
		err = hand_over(dev, node, complaint);
	if (err == ERR_OK)
		err = dev_wait(dev, node, complaint);
	return err == ERR_OK ? dev_resident_offer(dev, node, programs, complaint) : err;
}
