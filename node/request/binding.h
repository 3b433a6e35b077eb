/* Binds the keys of a mutation to its request, so that a recorded outcome answers only the request
 * that made it (store/bound_key.h).
 *
 * A key is bound to the request's slot, body and KMIP claim, and to its client. It does not depend
 * on the fields that change between attempts, such as the ticket, the index and the timeout.
 *
 * A body may hold a PIN or a key's value, and bound keys are stored in the log and the directory.
 * So the digest of a request that needs the token is an HMAC, under a key that only the domain's
 * tokens can derive. The other requests have no secret, and a node serves them without its token.
 * Their digest is a plain hash. */
#pragma once
#include "common/base/crypto/digest.h"
#include "common/base/id.h"

struct context;

/* The binding of one request. It is zero at first, and is filled by the first function that needs
 * it. So a request that changes nothing costs no digest. */
struct binding {
	bool is_filled;

	/* True if the request's id is shared on purpose (common/wire/shared_id.h). Its keys then
	 * depend neither on the rest of its content nor on its client, and `digest` is zero. */
	bool is_shared;

	/* True if the cluster had reached BOUND_KEY_LEVEL before the request first looked for a
	 * record. Every outcome under an unbound key is then in this node's directory already, so
	 * no earlier attempt is overlooked. */
	bool is_in_force;

	uint8_t digest[SHA256_SIZE];
};

/* Returns the bound form of `key`, at any level of the cluster. */
struct id binding_bind(struct context *context, const struct id *key);

/* Returns the bound form of `key` from BOUND_KEY_LEVEL on, and otherwise `key`. The choice stays
 * the same for the whole request. */
struct id binding_apply(struct context *context, const struct id *key);
