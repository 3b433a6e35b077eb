/* What `craton debug` collects. A part that is not available leaves a line in `missing`, and the
 * rest goes on. */
#pragma once
#include "tools/cli/debug/archive.h"
#include "common/wire/client_config.h"

struct debug_collection {
	struct debug_archive archive;
	FILE *missing;
	/* the Unix sockets of this host's nodes; owns the texts */
	struct client_member local[MEMBERS_MAX];
	size_t local_count;
};

/* Writes one line that has passed redact_message. */
void debug_print_message(const struct debug_collection *collection, FILE *out, const char *format,
                         ...) __attribute__((format(printf, 3, 4)));
/* System, environment, settings, certificates, state folders and logs of this host. `conf`: the
 * application's craton.conf, or NULL. */
void debug_collect_host(struct debug_collection *collection, const char *conf);
/* Status, events, members and slots, with an administrator's rights. `conf` as for admin_open; the
 * local sockets are used if that fails. */
void debug_collect_cluster(struct debug_collection *collection, const char *conf);
