/* Preinitialised sessions are token sessions on which C_SignInit has been called before the request
 * arrives. C_SignInit costs a round trip to the device, or often as much as C_Sign itself: SoftHSM
 * decrypts and decodes the key each time. When a connection has signed twice with the same key and
 * mechanism, its thread initialises the next signature after sending the reply, while the client is
 * busy. For a resident key, a background thread does that during the signature.
 *
 * Only mechanisms without a parameter are preinitialised. Such a session is tied to the loaded
 * key's serial number, which no other key ever gets, and is closed before the key leaves the token.
 * It never delays other calls, because the pool closes it when it has no other session. */
#pragma once
#include "backend/key/use/key_cache.h"
#include "backend/key/use/operate.h"

/* The set of a token's sessions on which C_SignInit has been called in advance. */
struct preinit;

/* The key and mechanism of the last signature on one connection. The connection's thread owns this
 * structure, and zeroes it at first. */
struct preinit_last {
	/* The object id of the key that made the last signature. */
	struct id key;

	/* The loaded_key.serial of the key that made the last signature, or 0 if there was no
	 * signature yet. */
	uint64_t serial;

	CK_MECHANISM_TYPE mechanism;

	/* True if the last two signatures used the same key and mechanism, and preinit_next has not
	 * yet prepared a session for the next one. */
	bool is_due;

	/* True if the signature is computed twice, so that the next one needs two sessions. The
	 * caller of preinit_operate sets it. */
	bool is_made_twice;
};

/* Creates an empty set of sessions on which C_SignInit is called before a request arrives. The set
 * will use at most a quarter of a pool of `sessions_max` sessions. Destroy it before `key_cache`.
 * Returns NULL if memory runs out. */
struct preinit *preinit_create(struct key_cache *key_cache, size_t sessions_max);

/* Closes the preinitialised sessions, and frees `preinit`. Accepts NULL. */
void preinit_destroy(struct preinit *preinit);

/* Performs a single-part operation as operate does. A signature uses a session on which C_SignInit
 * has already been called for this key and mechanism, if there is one. The signature is noted in
 * `last` for preinit_next, unless that is NULL. */
CK_RV preinit_operate(struct preinit *preinit, struct preinit_last *last, Craton__CryptKind kind,
                      CK_MECHANISM *mechanism, const struct loaded_key *key,
                      const struct bytes *data, const struct bytes *signature, struct buf *out);

/* Calls C_SignInit in advance on an otherwise unused token session, if the connection's last two
 * signatures used the same key and mechanism. Call it after the reply has been sent. */
void preinit_next(struct preinit *preinit, struct preinit_last *last);

/* Returns the number of signatures that have used a session on which C_SignInit had been called in
 * advance. */
uint64_t preinit_hits(struct preinit *preinit);
