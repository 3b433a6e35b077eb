/* Renewed certificates. Before each new connection, and once a second while calls are made, the library looks whether its TLS files have changed,
 * and loads them if they pass the checks of C_Initialize. Connections made with the earlier files are closed once they are free.
 * During the last day of the certificate in use, it also looks whether craton.conf names other files.
 *
 * Safe from many threads. */
#pragma once
#include "wire/client_config.h"

#define RENEWAL_POLL_MS 1000

struct renewal;

/* `config` has a [tls] section, from which `tls` was made. `tls` must outlive the result. NULL without memory. */
struct renewal *renewal_create(const struct client_config *config, struct tls *tls);
/* While no connection is being made. Accepts NULL. */
void renewal_destroy(struct renewal *renewal);
/* Looks at the files if that is due; otherwise it costs one atomic load. True once for each reload, also one that a new connection has caused. */
bool renewal_poll(struct renewal *renewal, int64_t now_ms);
/* Uses the files that this [tls] section names from the next connection on. */
void renewal_set_files(struct renewal *renewal, const struct client_config *config);
