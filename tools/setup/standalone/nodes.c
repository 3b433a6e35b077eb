/* Starts and stops the server's nodes. */
#include "common/base/array.h"
#include "common/base/clock.h"
#include "tools/setup/standalone/standalone_private.h"
#include <poll.h>

/* The time that a node gets to start, without the test of its token. */
#define START_MS 30000
#define POLL_MS 25

bool standalone_is_serving(const struct standalone_node *node)
{
	return node->is_complete &&
	       setup_query_node(&node->setup, &(struct complaint){ "" }) == NODE_IS_SERVING;
}

/* Returns false, with the reason, if the node does not serve by `deadline`. */
static bool await_node(const struct standalone_node *node, deadline_ms deadline,
                       struct complaint *reason)
{
	for (;; poll(NULL, 0, POLL_MS)) {
		complain(reason, ERR_OK, "it does not run");
		enum node_progress progress = setup_query_node(&node->setup, reason);
		if (progress == NODE_IS_SERVING)
			return true;

		if (progress == NODE_IS_SURVEYING)
			deadline = deadline_in(START_MS);
		if (deadline_passed(deadline))
			return false;
	}
}

static enum err launch_node(struct standalone *server, struct standalone_node *node)
{
	fprintf(stderr, "Starting node %s.\n", node->setup.name);
	server->is_changed = true;

	enum err err = setup_launch_node(&node->setup);
	if (err != ERR_OK)
		server->complaint = node->setup.complaint;
	return err;
}

/* A node that does not come to serve is reported at the end, by the trial. The others may still
 * take the changes of this run. */
enum err standalone_start_nodes(struct standalone *server)
{
	bool is_launched[COUNT(server->nodes)] = { false };
	bool needs_wait = false;

	for (size_t i = 0; i < COUNT(server->nodes); i++) {
		struct standalone_node *node = &server->nodes[i];
		bool is_replaced = node->given && server->options->replace;
		if (!node->is_complete || is_replaced || setup_is_running(&node->setup))
			continue;

		enum err err = launch_node(server, node);
		if (err != ERR_OK)
			return err;
		is_launched[i] = needs_wait = true;
	}

	deadline_ms deadline = deadline_in(START_MS);
	for (size_t i = 0; needs_wait && i < COUNT(server->nodes); i++)
		if (is_launched[i])
			await_node(&server->nodes[i], deadline, &(struct complaint){ "" });
	return ERR_OK;
}

enum err standalone_start_node(struct standalone *server, struct standalone_node *node)
{
	server->is_changed = true;
	enum err err = setup_start_node(&node->setup);
	if (err != ERR_OK)
		server->complaint = node->setup.complaint;
	return err;
}

enum err standalone_stop_nodes(struct standalone *server)
{
	for (size_t i = 0; i < COUNT(server->nodes); i++) {
		struct setup *setup = &server->nodes[i].setup;
		if (!setup->config.file)
			continue;

		server->is_changed |= setup_is_running(setup);
		setup_end_node(setup);
		if (setup_is_running(setup))
			return complain(
				&server->complaint, ERR_BUSY,
				"node %s still runs, because this command did not start it; "
				"end that process",
				setup->name);
	}
	return ERR_OK;
}
