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

	bool is_ambiguous, has_met_excluded;

	/* The labels of all slots but the excluded one, as a list for a message. */
	char labels[256];
};

/* Searches the slots that the settings in `file` see. NULL means the application's settings. */
enum err slot_search_add_file(struct slot_search *search, const char *file,
                              struct complaint *complaint);

/* Searches the slots of the further clients that `config` lists. A client whose cluster does not
 * answer is an error, because it may have a slot with the same label. */
enum err slot_search_add_listed(struct slot_search *search, const struct client_config *config,
                                struct complaint *complaint);
