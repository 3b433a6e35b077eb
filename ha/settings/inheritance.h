/* The settings and credentials that the library loaded last. They outlast C_Finalize and fork, for
 * the workers of a server that starts as root: a worker runs as another user or in a chroot, and
 * may have lost its environment.
 *
 * An heir is a process that was forked, or changed its user, since the last load. It reads the same
 * craton.conf again, unless its environment selects another one. It uses the inherited copy of each
 * file that it cannot use. An heir stays one, and so do its children.
 *
 * One thread at a time. Another thread may fork at any moment. */
#pragma once
#include "common/wire/client_config.h"

/* For C_Initialize. *config is borrowed: it is valid until the next call, and must not be released.
 * *tls is the caller's; NULL without a [tls] section. */
enum err inheritance_load(struct client_config *config, struct tls **tls,
                          struct complaint *complaint);
/* Reads the TLS files that `config` names, and reloads `tls` if they differ from those loaded last
 * (*is_reloaded). On an error nothing changes. */
enum err inheritance_reload_tls(const struct client_config *config, struct tls *tls,
                                bool *is_reloaded, struct complaint *complaint);
