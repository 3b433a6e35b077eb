/* Preinitialised sessions: token sessions on which C_SignInit has been done before the request
 * comes. C_SignInit often costs as much as C_Sign itself (SoftHSM decrypts and decodes the key each
 * time), or a round trip to the device. When a connection has signed twice with the same key and
 * mechanism, its thread prepares the next signature after it has sent the reply, while the client
 * is at work.
 *
 * Only signatures whose mechanism has no parameter are prepared. A prepared session is tied to the
 * loaded key's serial, which no other key ever has, and is closed before the key leaves the token.
 * It takes nothing from other calls: the pool ends it when it has no other session. */
#pragma once
#include "backend/key/use/key_cache.h"
#include "backend/key/use/operate.h"

struct preinit;

/* The last signature on a connection, whose thread owns this. All zeros at first. */
struct preinit_last {
	struct id key;
	uint64_t serial; /* of the loaded key; 0: none */
	CK_MECHANISM_TYPE mechanism;
	/* the one before had the same key and mechanism, and preinit_next has not run since */
	bool is_due;
};

/* Keeps at most a quarter of the pool's sessions prepared. Destroy it before the key cache. NULL
 * without memory. */
struct preinit *preinit_create(struct key_cache *key_cache, size_t sessions_max);
void preinit_destroy(struct preinit *preinit); /* accepts NULL */

/* As operate(), on a prepared session where there is one. */
CK_RV preinit_operate(struct preinit *preinit, struct preinit_last *last, Craton__CryptKind kind,
                      CK_MECHANISM *mechanism, const struct loaded_key *key,
                      const struct bytes *data, const struct bytes *signature, struct buf *out);
/* Prepares the next signature, if one like the last is likely. Call it after the reply has been
 * sent. */
void preinit_next(struct preinit *preinit, struct preinit_last *last);
/* How many signatures found a prepared session. */
uint64_t preinit_hits(struct preinit *preinit);
