/* Keeps the directory's record of this node's TLS keys up to date (store/approval/member_keys.h).
 * Only the reconciler writes the record, so an earlier state cannot overtake a later one. */
#pragma once
#include "node/node.h"

/* Publishes the keys if the record differs. The reconciler calls this. Returns the number of
 * milliseconds until it should be called again. */
int64_t own_keys_take_turn(struct node *node);

/* Waits until the reconciler has published the keys as they are now. Gives up at the deadline, and
 * as soon as the node has no majority. Returns at once below ROUTINE_RENEWAL_LEVEL. */
void own_keys_await_record(struct node *node, deadline_ms deadline);

/* Deletes the key that waits for a certificate if it is revoked, because every renewal would fail
 * with it. The next signing request is then for a new key. */
void own_keys_drop_revoked(struct node *node);
