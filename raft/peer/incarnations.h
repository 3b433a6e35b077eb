/* The incarnation of each node that this one has been connected to, on disk. A state folder gets a
 * random incarnation when it is created. So a node that returns with a new folder is recognised and
 * refused: it has lost its votes, and entries that it said it had.
 *
 * The file has u64 node id ‖ incarnation (16) for each node, then an HMAC-SHA256 under the cluster
 * secret. */
#pragma once
#include "common/base/err.h"
#include "common/base/id.h"
#include "common/base/secret.h"
#include <stdbool.h>
#include <stdint.h>

struct incarnations;

/* Reads the file `acquaintances` in `folder`; empty if there is none. ERR_DAMAGED, ERR_IO,
 * ERR_NO_MEMORY with a complaint. */
enum err incarnations_open(const char *folder, const struct secret *secret,
                           struct incarnations **out, struct complaint *complaint);
void incarnations_close(struct incarnations *known); /* accepts NULL */
/* True if the node has the incarnation that it had. The first one is recorded, durably; false if
 * that fails. From any thread. */
bool incarnations_confirm(struct incarnations *known, uint64_t id, const struct id *incarnation);
