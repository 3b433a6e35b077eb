/* Renewed certificates. Before each new connection, and once a second while calls are made, the
 * library looks whether its TLS files have changed, and loads them if they pass the checks of
 * C_Initialize. Connections made with the earlier files are closed once they are free. During the
 * last day of the certificate in use, it also looks whether craton.conf names other files.
 *
 * Safe from many threads. */
#pragma once
#include "common/base/file_stamp.h"
#include "common/wire/client_config.h"

#define RENEWAL_POLL_MS 1000
#define STAMPED_FILES 4

/* Tell whether craton.conf or a file of its [tls] has changed. No descriptor is opened, so the
 * application may close all of them at any time. */
struct stamps {
	struct file_stamp of[STAMPED_FILES];
};

/* Paths of `config` may be NULL. */
struct stamps stamps_take(const struct client_config *config);
/* A file that is gone does not count: an application that has given up its rights may not see it
 * any more. */
bool stamps_differ(const struct stamps *before, const struct stamps *now);

struct renewal;

/* `config` has a [tls] section, from which `tls` was made. `tls` must outlive the result. NULL
 * without memory. */
struct renewal *renewal_create(const struct client_config *config, struct tls *tls);
/* While no connection is being made. Accepts NULL. */
void renewal_destroy(struct renewal *renewal);
/* Looks at the files if that is due; otherwise it costs one atomic load. True once for each reload,
 * also one that a new connection has caused. */
bool renewal_poll(struct renewal *renewal, int64_t now_ms);
/* Uses the files that this [tls] section names from the next connection on. */
void renewal_set_files(struct renewal *renewal, const struct client_config *config);
