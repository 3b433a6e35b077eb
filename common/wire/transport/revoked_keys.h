/* A client's list of the keys of revoked node certificates, with which it recognises a revoked
 * node. The client learns the keys from the members' replies (Reply.revoked_keys). All channels
 * that were opened with the same struct tls share one list, which lasts as long as that struct.
 *
 * One node's report is enough. The list also records which nodes have reported each key, so that
 * `craton` can ignore the reports of a captured node. */
#pragma once
#include "common/wire/transport/channel.h"

/* The greatest number of revoked certificate keys that a node reports to a client in one reply. A
 * node sends those that were revoked last. */
#define REVOKED_KEYS_MAX 256

/* Adds the `keys` from a reply on `channel` to the client's list of revoked certificate keys, by
 * which it recognises a revoked node. `keys` is a sequence of SHA-256 hashes of public keys. The
 * function does nothing on a Unix socket, or if the node that sent the reply is itself known to be
 * revoked. */
void revoked_keys_learn(struct channel *channel, const ProtobufCBinaryData *keys);

/* Returns true if the certificate of the node at the other end of `channel` has a key that is known
 * to be revoked. It also returns true if memory runs out during the check. The function is cheap.
 * Only the thread that uses the channel may call it. */
bool revoked_keys_check_peer(struct channel *channel);

/* Returns true if only the node `name` reports the key of another node, which
 * revoked_keys_check_peer has seen running. */
bool revoked_keys_has_lone_report(struct tls *tls, const char *name);

/* Stops believing the past and future reports of the node `name`. */
void revoked_keys_ignore_node(struct tls *tls, const char *name);
