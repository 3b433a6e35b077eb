/* The implementation of struct member that reaches a real node over sockets. It keeps a pool of
 * connections to the node. Each connection is lent to one call at a time, and stays open between
 * calls. */
#pragma once
#include "ha/member.h"
#include "common/wire/client_config.h"

/* Creates a member for the node that `config` names, without opening a connection. The function
 * copies what it needs from `config`. `tls` must outlive the member, and may be NULL for a Unix
 * socket. `connect_ms` limits the time to set up each connection. If `may_start_threads` is true,
 * the host name is resolved in a background thread.
 *
 * Returns NULL if memory runs out. The owner frees the member with member_ops.destroy. */
struct member *node_member_create(const struct client_member *config, struct tls *tls,
                                  int64_t connect_ms, bool may_start_threads);
