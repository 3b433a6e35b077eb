/* Starts and stops the server's nodes. */
#include "common/base/array.h"
#include "common/base/child.h"
#include "common/base/clock.h"
#include "common/base/state/state_folder.h"
#include "node/daemon/daemon.h"
#include "node/daemon/node_id.h"
#include "tools/setup/standalone/standalone_private.h"
#include <fcntl.h>
#include <poll.h>
#include <sys/file.h>
#include <unistd.h>

/* The time that a node gets to start. The survey of its token does not count towards it. */
#define START_MS 30000
#define POLL_MS 25

bool standalone_is_serving(const struct standalone_node *node)
{
	return node->is_complete &&
	       setup_query_node(&node->setup, &(struct complaint){ "" }) == NODE_IS_SERVING;
}

static bool has_offered_key(const json_t *offers)
{
	for (size_t i = 0; i < json_array_size(offers); i++)
		if (json_array_size(json_object_get(json_array_get(offers, i), "keys")))
			return true;
	return false;
}

bool standalone_is_working(const struct standalone *server, const struct standalone_node *node)
{
	bool is_serving = standalone_is_serving(node);
	if (!is_serving || server->record.has_new_keys)
		return is_serving;

	struct subcommand offers;
	standalone_init_local(node, &offers, "cratond offers --json");
	bool is_working = subcommand_query(&offers, "offers", &(struct complaint){ "" }) ==
	                          ERR_OK &&
	                  !*subcommand_get_text(offers.result, "trouble") &&
	                  has_offered_key(json_object_get(offers.result, "offers"));
	subcommand_release(&offers);
	return is_working;
}

/* The lack of a leader is not reported as this node's failure, because the other nodes cause it. */
const char *standalone_diagnose_node(const struct standalone *server,
                                     const struct standalone_node *node, const json_t *status)
{
	const json_t *member = standalone_find_member(status, node);
	const char *state = subcommand_get_text(member, "state");

	if (!setup_is_running(&node->setup))
		return "it does not run";
	if (*subcommand_get_text(json_object_get(member, "damage"), "unrepaired"))
		return "its state is damaged";
	if (server->record.has_new_keys || node->setup.is_witness)
		return NULL;

	bool has_answered = json_is_true(json_object_get(member, "reachable"));
	if (has_answered && !command_lists("serving isolated starting", state))
		return "its own SoftHSM token does not work";
	return NULL;
}

static bool is_broken(const struct standalone *server, const struct standalone_node *node)
{
	struct subcommand status;
	standalone_init_admin(server, &status, "craton status");
	/* `result` stays NULL. */
	(void)subcommand_query(&status, "members", &(struct complaint){ "" });

	const char *failure = standalone_diagnose_node(server, node, status.result);
	subcommand_release(&status);
	return failure != NULL;
}

enum node_health standalone_await_health(const struct standalone *server,
                                         const struct standalone_node *node)
{
	deadline_ms deadline = deadline_in(START_MS);

	for (bool is_first = true;; is_first = false, poll(NULL, 0, POLL_MS)) {
		enum node_progress progress = setup_query_node(&node->setup,
		                                               &(struct complaint){ "" });
		if (is_broken(server, node))
			return HEALTH_BROKEN;
		if (progress == NODE_IS_SERVING || progress == NODE_LACKS_TOKEN)
			return HEALTH_SOUND;

		if (progress == NODE_IS_SURVEYING)
			deadline = deadline_in(START_MS);
		if (deadline_passed(deadline))
			return HEALTH_UNKNOWN;
		if (is_first)
			fprintf(stderr, "Waiting for node %s, which does not serve yet.\n",
			        node->setup.name);
	}
}

pid_t standalone_find_lock_holder(struct path file)
{
	struct flock lock = { .l_type = F_WRLCK, .l_whence = SEEK_SET };
	int fd = open(file.text, O_RDONLY | O_CLOEXEC | O_NOFOLLOW);
	if (fd < 0)
		return 0;

	bool is_held = fcntl(fd, F_GETLK, &lock) == 0 && lock.l_type != F_UNLCK;
	close(fd);
	return is_held ? lock.l_pid : 0;
}

static bool is_state_locked(const struct setup *setup)
{
	struct path file = path_join(setup->state.text, "node.lock");
	int fd = open(file.text, O_RDONLY | O_CLOEXEC | O_NOFOLLOW | O_NONBLOCK);
	if (fd < 0)
		return false;

	bool is_locked = flock(fd, LOCK_SH | LOCK_NB) != 0;
	close(fd);
	return is_locked;
}

static bool has_leftover(const struct setup *setup)
{
	if (standalone_find_lock_holder(setup_marker(setup, "init")) ||
	    standalone_find_lock_holder(setup_marker(setup, "join")))
		return true;

	struct path is_active = path_format("is-active cratond@%s", setup->name);
	if (!setup->config.file || (setup->has_systemd && standalone_run_systemctl(is_active.text)))
		return false;
	return is_state_locked(setup);
}

enum err standalone_await_leftovers(struct standalone *server)
{
	deadline_ms deadline = deadline_in(START_MS);
	enum err err = ERR_OK;

	for (size_t i = 0; err == ERR_OK && i < COUNT(server->nodes); i++) {
		struct standalone_node *node = &server->nodes[i];
		if (node->is_complete && !node->is_lost)
			continue;

		/* A node that a killed run has left in the background is stopped too. It may be
		 * stopping already, so it cannot be relied on. */
		for (; has_leftover(&node->setup) && !deadline_passed(deadline);
		     poll(NULL, 0, POLL_MS))
			if (node->setup.config.file)
				takeover_take(&node->setup.config);
		if (path_exists(node->setup.file))
			err = standalone_read_node(server, node);
	}
	return err;
}

/* Returns a node that cannot write to its disk if no node serves, and else NULL. No majority can
 * form then, because all nodes share that disk. */
static const struct standalone_node *find_blocking_node(const struct standalone *server,
                                                        struct complaint *reason)
{
	const struct standalone_node *found = NULL;

	for (size_t i = 0; i < COUNT(server->nodes); i++) {
		const struct standalone_node *node = &server->nodes[i];
		struct complaint said = { "" };
		if (!node->is_complete)
			continue;

		enum node_progress progress = setup_query_node(&node->setup, &said);
		if (progress == NODE_IS_SERVING || progress == NODE_IS_SURVEYING)
			return NULL;
		if (progress == NODE_CANNOT_WRITE) {
			found = node;
			*reason = said;
		}
	}
	return found;
}

/* `child` is the node's process if this command has started it, and otherwise 0. */
static void await_node(const struct standalone *server, const struct standalone_node *node,
                       pid_t child, deadline_ms deadline)
{
	for (;; poll(NULL, 0, POLL_MS)) {
		enum node_progress progress = setup_query_node(&node->setup,
		                                               &(struct complaint){ "" });
		if (progress == NODE_IS_SURVEYING)
			deadline = deadline_in(START_MS);
		if (progress == NODE_IS_SERVING || deadline_passed(deadline))
			return;
		if (child && child_has_ended(child, NULL))
			return;
		if (progress != NODE_IS_SILENT &&
		    find_blocking_node(server, &(struct complaint){ "" }))
			return;

		/* A node that is still to be admitted cannot serve. */
		bool is_up = progress != NODE_IS_SILENT && progress != NODE_IS_SURVEYING;
		if (is_up && (!node->is_complete || node->is_lost))
			return;
	}
}

static enum err launch_node(struct standalone *server, struct standalone_node *node, pid_t *child)
{
	fprintf(stderr, "Starting node %s.\n", node->setup.name);
	server->is_changed = true;

	enum err err = setup_launch_node(&node->setup, child);
	if (err != ERR_OK)
		server->complaint = node->setup.complaint;
	return err;
}

/* A node whose set-up was interrupted is started too, because the others may need its vote
 * already. */
static bool needs_start(const struct standalone_node *node)
{
	const struct node_config *config = &node->setup.config;

	return config->file && state_folder_is_claimed(config->state_folder) &&
	       !node_id_is_removed(config) && !setup_is_running(&node->setup);
}

static bool is_any_node(const struct standalone_node *node)
{
	return node->setup.config.file != NULL;
}

/* A node that does not come to serve is reported at the end, by the trial. The others may still
 * take the changes of this run. */
static enum err start_chosen(struct standalone *server,
                             bool (*is_chosen)(const struct standalone_node *))
{
	pid_t children[COUNT(server->nodes)] = { 0 };
	bool is_launched[COUNT(server->nodes)] = { false };
	bool needs_wait = false;

	for (size_t i = 0; i < COUNT(server->nodes); i++) {
		if (!is_chosen(&server->nodes[i]) || !needs_start(&server->nodes[i]))
			continue;

		enum err err = launch_node(server, &server->nodes[i], &children[i]);
		if (err != ERR_OK)
			return err;
		is_launched[i] = needs_wait = true;
	}

	deadline_ms deadline = deadline_in(START_MS);
	for (size_t i = 0; needs_wait && i < COUNT(server->nodes); i++) {
		const struct standalone_node *node = &server->nodes[i];
		bool is_member = node->is_complete && !node->is_lost && is_chosen(node);

		if (is_launched[i] || (is_member && setup_is_running(&node->setup)))
			await_node(server, node, children[i], deadline);
	}
	return standalone_review_members(server);
}

/* A recovered node starts first, because the nodes that it has removed must never start again. */
enum err standalone_start_nodes(struct standalone *server)
{
	enum err err = start_chosen(server, standalone_is_alone);
	if (err == ERR_OK)
		err = start_chosen(server, is_any_node);
	if (err != ERR_OK)
		return err;

	/* The further steps need a majority. */
	struct complaint reason;
	const struct standalone_node *node = find_blocking_node(server, &reason);
	if (!node)
		return ERR_OK;
	return complain(&server->complaint, ERR_CLOSED,
	                "the nodes are started, but node %s %s. Then repeat this command",
	                node->setup.name, reason.text);
}

enum err standalone_start_node(struct standalone *server, struct standalone_node *node)
{
	server->is_changed = true;
	enum err err = setup_start_node(&node->setup);
	if (err != ERR_OK)
		server->complaint = node->setup.complaint;
	return err;
}

enum err standalone_stop_node(struct standalone *server, struct standalone_node *node)
{
	struct setup *setup = &node->setup;
	if (!setup->config.file)
		return ERR_OK;

	server->is_changed |= setup_is_running(setup);
	setup_end_node(setup);
	if (!setup_is_running(setup))
		return ERR_OK;
	return complain(&server->complaint, ERR_BUSY,
	                "node %s still runs, because it was started by hand; end that process, and "
	                "repeat this command",
	                setup->name);
}
