/* The keys of revoked node certificates, as a client learns them from the members' replies
 * (Reply.revoked_keys). They are shared by all channels that were dialled with one struct tls, and
 * last as long as it does. */
#pragma once
#include "common/wire/transport/channel.h"

#define REVOKED_KEYS_MAX 256 /* in one reply: those revoked last */

/* `keys`: SHA-256 hashes, one after the other. Does nothing on a Unix socket, or if the node at the
 * other end is known to be revoked itself. */
void revoked_keys_learn(struct channel *channel, const ProtobufCBinaryData *keys);
/* Whether the node at the other end has shown one of these keys. Cheap. Only for the thread that
 * uses the channel. */
bool revoked_keys_check_peer(struct channel *channel);
