/* craton dev add: one more node, by the same commands as on hosts of their own: `cratond join` and `craton member add`. */
#include "base/clock.h"
#include "base/fingerprint.h"
#include "base/shell_word.h"
#include "cli/ask.h"
#include "cli/dev/control.h"
#include "cli/dev/dev_run.h"
#include "cli/dev/spawn.h"
#include <errno.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/wait.h>
#include <unistd.h>

#define LOOK_EVERY_MS 50
#define LINE_SIZE 512

/* A `dev add` that was ended is gone on with. */
static enum err prepare(struct dev *dev, const char *token, struct complaint *complaint)
{
	struct dev_node *last = &dev->nodes[dev->node_count - 1];
	if (last->origin == DEV_JOINING)
		return ERR_OK;
	enum err err = dev_plan_node(dev, token, complaint);
	if (err != ERR_OK)
		return err;
	last = &dev->nodes[dev->node_count - 1];
	err = dev_make_node(dev, last, complaint);
	if (err == ERR_OK)
		err = dev_make_token(dev, last, complaint);
	return err == ERR_OK ? dev_save(dev, complaint) : err;
}

/* The first node that serves gives its token's keys. */
static enum err find_running(const struct dev *dev, const struct dev_node **out, struct complaint *complaint)
{
	struct member_status statuses[MEMBERS_MAX] = { 0 };
	struct asker asker;
	enum err err = asker_open(dev_path(dev, NULL, "admin.conf"), &asker, complaint);
	if (err != ERR_OK)
		return err;
	ask_status(&asker, statuses);
	*out = NULL;
	for (size_t i = 0; i < asker.config.member_count && i < dev->node_count && !*out; i++)
		if (member_is_serving(&statuses[i]))
			*out = &dev->nodes[i];
	member_status_release(statuses, asker.config.member_count);
	asker_close(&asker);
	if (*out)
		return ERR_OK;
	complain(complaint, ERR_BUSY, "no node serves; start the cluster first: craton dev start --dir %s", shell_word_quote(dev->dir).text);
	return ERR_BUSY;
}

/* From what the new node shows on its terminal, here its log. `line` is empty if its token needs no keys. False: not yet. */
static bool read_fingerprint(const char *log, char line[LINE_SIZE])
{
	struct fingerprint fingerprint;
	struct complaint unheeded;
	bool is_ready = false;
	FILE *file = fopen(log, "re");
	while (file && !is_ready && fgets(line, LINE_SIZE, file) && strchr(line, '\n')) {
		bool is_waiting = strstr(line, "waiting for a call");
		is_ready = is_waiting || (fingerprint_parse(line, &fingerprint, &unheeded) == ERR_OK && fingerprint.count == FINGERPRINT_DIGITS_MAX);
		line[is_waiting ? 0 : strcspn(line, "\n")] = '\0';
	}
	if (file)
		fclose(file);
	return is_ready;
}

static bool has_ended(pid_t pid)
{
	siginfo_t ended = { 0 };
	return waitid(P_PID, (id_t)pid, &ended, WEXITED | WNOHANG | WNOWAIT) != 0 || ended.si_pid == pid;
}

static enum err add_member(const struct dev *dev, const struct dev_programs *programs, const struct dev_node *node, const char *fingerprint,
                           struct complaint *complaint)
{
	char address[32], conf[DEV_PATH_MAX + 64], pin[DEV_PATH_MAX + 64], so_pin[DEV_PATH_MAX + 64], log[DEV_PATH_MAX + 64];
	const struct dev_node *running;
	enum err err = find_running(dev, &running, complaint);
	if (err != ERR_OK)
		return err;
	snprintf(address, sizeof address, "127.0.0.1:%d", (int)node->peer_port);
	snprintf(conf, sizeof conf, "%s", dev_path(dev, NULL, "admin.conf"));
	snprintf(pin, sizeof pin, "%s", dev_path(dev, running, "token.pin"));
	snprintf(so_pin, sizeof so_pin, "%s", dev_path(dev, running, "token.so-pin"));
	snprintf(log, sizeof log, "%s", dev_path(dev, node, "add.log"));
	const char *argv[] = { programs->craton, "-c", conf, "member", "add", node->name, "--address", address, "--pin-file", pin, "--so-pin-file", so_pin,
	                       "--through", running->name, "--accept-level", "user", *fingerprint ? "--fingerprint" : NULL, fingerprint, NULL };
	struct spawn spawn = { .argv = argv, .in = -1, .out = -1, .log = log, .dies_with_us = true };
	return spawn_run(&spawn, "adding the node to the cluster", complaint);
}

static enum err join(const struct dev *dev, const struct dev_programs *programs, const struct dev_node *node, struct complaint *complaint)
{
	char conf[DEV_PATH_MAX + 64], so_pin[DEV_PATH_MAX + 64], log[DEV_PATH_MAX + 64], fingerprint[LINE_SIZE] = "";
	snprintf(conf, sizeof conf, "%s", dev_path(dev, node, "cratond.conf"));
	snprintf(so_pin, sizeof so_pin, "%s", dev_path(dev, node, "token.so-pin"));
	snprintf(log, sizeof log, "%s", dev_path(dev, node, "join.log"));
	const char *argv[] = { programs->cratond, "-c", conf, "join", "--so-pin-file", so_pin, dev_has_nss(node) ? "--level" : NULL, "user", NULL };
	struct spawn spawn = { .argv = argv, .in = -1, .out = -1, .log = log };
	unlink(log);
	pid_t pid = spawn_start(&spawn);
	if (pid < 0)
		return complain(complaint, ERR_IO, "node %s: %s", node->name, strerror(errno));
	while (!read_fingerprint(log, fingerprint) && !has_ended(pid))
		poll(NULL, 0, LOOK_EVERY_MS);
	enum err err = has_ended(pid) ? ERR_OK : add_member(dev, programs, node, fingerprint, complaint);
	if (err != ERR_OK)
		kill(pid, SIGTERM);
	enum err joined = spawn_wait(&spawn, pid, "joining the cluster", err == ERR_OK ? complaint : NULL);
	return err == ERR_OK ? joined : err;
}

/* Until the process that `cratond join` left behind has given way to the supervisor's. */
static enum err await_successor(const struct dev *dev, const struct dev_node *node, int64_t since_ms, struct complaint *complaint)
{
	struct member_status statuses[MEMBERS_MAX];
	struct asker asker;
	bool is_there = false;
	enum err err = asker_open(dev_path(dev, NULL, "admin.conf"), &asker, complaint);
	for (deadline_ms deadline = deadline_in(dev_patience_ms(dev)); err == ERR_OK && !is_there && !deadline_passed(deadline); poll(NULL, 0, LOOK_EVERY_MS)) {
		ask_status(&asker, statuses);
		const Craton__Status *body = member_status(&statuses[node - dev->nodes]);
		is_there = body && body->started_ms_ago < clock_ms() - since_ms;
		member_status_release(statuses, asker.config.member_count);
	}
	if (err == ERR_OK)
		asker_close(&asker);
	return err;
}

/* From now on the supervisor keeps the node running. */
static enum err hand_over(struct dev *dev, struct dev_node *node, struct complaint *complaint)
{
	char line[32];
	int64_t since_ms = clock_ms();
	node->origin = DEV_JOINED;
	snprintf(line, sizeof line, "start %s", node->name);
	enum err err = dev_write_clients(dev, complaint);
	if (err == ERR_OK)
		err = dev_save(dev, complaint);
	if (err == ERR_OK)
		err = control_ask(dev, line, complaint);
	return err == ERR_OK ? await_successor(dev, node, since_ms, complaint) : err;
}

enum err dev_add(struct dev *dev, const char *token, const struct dev_programs *programs, const struct dev_node **out, struct complaint *complaint)
{
	if (!control_is_answered(dev))
		return complain(complaint, ERR_CLOSED, "the cluster in %s is not running; `craton dev start --dir %s` starts it", dev->dir, shell_word_quote(dev->dir).text);
	enum err err = prepare(dev, token, complaint);
	struct dev_node *node = &dev->nodes[dev->node_count - 1];
	if (err == ERR_OK)
		err = join(dev, programs, node, complaint);
	if (err == ERR_OK)
		err = hand_over(dev, node, complaint);
	*out = node;
	return err;
}
