/* Finds the nodes and the state folders on this host. It knows the nodes whose settings are in
 * /etc/craton/NAME, or in a folder beside that of the command's own settings. */
#pragma once
#include "node/config/config.h"

/* Calls `visit` with the path of each such settings file, which may be that of `own` or of a spare
 * token. The first error ends the search, and is returned. */
enum err host_visit_settings(const struct node_config *own,
                             enum err (*visit)(void *context, const char *file), void *context);

struct host_state {
	const char *folder;

	/* The node whose settings name this folder, or NULL for a state that was set aside. */
	const char *node;
};

struct host_visitor {
	/* It is called once for each state, except the present state of the command's own node. */
	void (*visit_state)(void *context, const struct host_state *state);

	/* It is called for each settings file or folder that cannot be read. */
	void (*visit_unreadable)(void *context, const char *path);

	void *context;
};

/* Visits the state folder of each node, and then all states that lie beside those folders. */
void host_visit_states(const struct node_config *own, const struct host_visitor *visitor);
