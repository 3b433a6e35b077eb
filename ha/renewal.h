/* Renewed certificates. Before each new connection the library looks whether its TLS files have changed, and loads them if they pass the
 * checks of C_Initialize. Open connections go on. During the last day of the certificate in use, it also looks whether craton.conf names other files.
 *
 * Safe from many threads. */
#pragma once
#include "wire/client_config.h"

struct renewal;

/* `config` has a [tls] section, from which `tls` was made. `tls` must outlive the result. NULL without memory. */
struct renewal *renewal_create(const struct client_config *config, struct tls *tls);
/* While no connection is being made. Accepts NULL. */
void renewal_destroy(struct renewal *renewal);
/* Uses the files that this [tls] section names from the next connection on. */
void renewal_set_files(struct renewal *renewal, const struct client_config *config);
