/* A member across sockets: connections to one node, each lent to one call at a time and kept open
 * between calls. */
#pragma once
#include "ha/member.h"
#include "common/wire/client_config.h"

/* Copies what it needs; `tls` (NULL for a Unix socket) must outlive the member. Opens no connection
 * yet. Threads: to look up the host's name. NULL without memory. */
struct member *node_member_create(const struct client_member *config, struct tls *tls,
                                  int64_t connect_ms, bool may_start_threads);
