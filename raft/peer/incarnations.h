/* A file that records the incarnation of each node to which this node has been connected. An
 * incarnation is a random id that a node's state folder gets when it is created. A node that
 * returns with a new, empty folder is therefore recognised and refused. Such a node would endanger
 * Raft, because it has lost its votes and the log entries that it had acknowledged.
 *
 * For each node the file holds the node id (u64) and the incarnation (16 bytes). An HMAC-SHA256
 * under the cluster secret follows at the end. */
#pragma once
#include "common/base/err.h"
#include "common/base/id.h"
#include "common/base/secret.h"
#include <stdbool.h>
#include <stdint.h>

struct incarnations;

/* Reads the recorded incarnations from the file `acquaintances` in `folder`. If the file does not
 * exist, the list starts empty. `secret` is the cluster secret, and is copied. Returns ERR_DAMAGED,
 * ERR_IO or ERR_NO_MEMORY, and then fills in `complaint`. */
enum err incarnations_open(const char *folder, const struct secret *secret,
                           struct incarnations **out, struct complaint *complaint);

/* Frees the list in memory. Accepts NULL. */
void incarnations_close(struct incarnations *known);

/* Returns true if `incarnation` (the id of a state folder) equals the one recorded for the node
 * `id`. For a node without a record, the function writes `incarnation` durably to disk, and returns
 * false only if it cannot record it. Any thread may call it. */
bool incarnations_confirm(struct incarnations *known, uint64_t id, const struct id *incarnation);
