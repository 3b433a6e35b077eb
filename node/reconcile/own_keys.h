/* Keeps the directory's record of this node's TLS keys up to date (store/approval/member_keys.h).
 */
#pragma once
#include "node/node.h"

/* Publishes the keys if the record differs. The reconciler calls this. Returns the number of
 * milliseconds until it should be called again. */
int64_t own_keys_take_turn(struct node *node);

/* Publishes the keys now if the record differs. Blocks for a few seconds at most, and leaves a
 * failure to the reconciler. Does nothing below the floor. */
void own_keys_publish(struct node *node);

/* Deletes the key that waits for a certificate if it is revoked, because every renewal would fail
 * with it. The next signing request is then for a new key. */
void own_keys_drop_revoked(struct node *node);
