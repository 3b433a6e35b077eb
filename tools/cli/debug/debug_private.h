/*
 * Collects the contents of the archive of `craton debug`. If a part is not available, the
 * collection notes that in the archive and continues.
 */
#pragma once
#include "tools/cli/debug/archive.h"
#include "common/wire/client_config.h"

struct debug_collection {
	struct debug_archive archive;

	/*
	 * The stream of not-included.txt, which gets a line for each part that was not available.
	 */
	FILE *missing;

	/*
	 * The nodes on this host, with the addresses of their Unix sockets. The collection owns
	 * their strings.
	 */
	struct client_member local[MEMBERS_MAX];

	size_t local_count;
};

/*
 * Formats a message, removes secrets from it with redact_message, and writes it to `out` as one
 * line.
 */
void debug_print_message(const struct debug_collection *collection, FILE *out, const char *format,
                         ...) __attribute__((format(printf, 3, 4)));

/*
 * Adds this host's system facts, environment, settings, certificates, listings of state folders and
 * logs to the archive. `config` holds the application's settings, as far as they could be read.
 */
void debug_collect_host(struct debug_collection *collection, const struct client_config *config);

/*
 * Adds the cluster's status, events, members and slots to the archive, which needs an
 * administrator's rights. `conf` selects the settings as for admin_conf_open. If they cannot be
 * opened, the Unix sockets that debug_collect_host has found are used.
 */
void debug_collect_cluster(struct debug_collection *collection, const char *conf);
