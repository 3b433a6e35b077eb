/* Finds a slot by its label or URI among several clients, which may belong to several clusters. */
#pragma once
#include "common/cryptoki/uri/uri.h"
#include "tools/cli/command.h"

/* The caller sets the first three fields, and zeros in the others. */
struct slot_search {
	/* The label to find, or NULL for any. */
	const char *label;

	/* A URI whose token, serial and slot-id must match, or NULL. */
	const struct uri *uri;

	/* The serial of a slot that does not count, or NULL. */
	const char *excluded_serial;

	/* The first slot that was found, and the settings that reach it. `id` is empty before. */
	char id[24], serial[17], file[PATH_MAX];
	struct id cluster;

	bool is_ambiguous, has_met_excluded;

	/* The labels of all slots but the excluded one, as a list for a message. */
	char labels[256];

	/* The failure of a client that could not be asked, or ERR_OK, and its message. A transient
	 * failure takes precedence. */
	enum err unasked_err;
	struct complaint unasked;

	/* True if the settings of a client that could not be asked name the wanted label. */
	bool may_miss_slot;
};

/* Searches the slots that the settings in `file` see. NULL means the application's settings. */
enum err slot_search_add_file(struct slot_search *search, const char *file,
                              struct complaint *complaint);

/*
 * Searches the slots of the client `config` and of the further clients that it lists.
 *
 * A cluster that is down must not stop the slots of another. So the search succeeds
 * if it has found a slot, although some client could not be asked. It fails if that client's
 * settings name the same label, because the PIN would go to the wrong slot. While it has found
 * nothing, it waits for the missing clusters as long as `[timeouts] command` allows.
 */
enum err slot_search_add_clients(struct slot_search *search, const struct client_config *config,
                                 struct complaint *complaint);
