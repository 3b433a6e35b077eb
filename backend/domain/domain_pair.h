/* The domain's RSA pair. Some tokens wrap a secret with zeros up to a multiple of eight bytes
 * (traits, keeps_length), so that a closed secret of another length comes back as another key.
 * RSA-OAEP under the pair's public half gives back exactly what it was given.
 *
 * It is made and kept like the domain keys (domain_keys.h): at level trusted by the SO. The public
 * half is trusted, and has the closed key's wrap template. The private half has the closed key's
 * unwrap template, and unwraps by OAEP only. Releases 0.2.0 to 0.4.0 left out the first and the
 * last of these limits; domain_renew.c repairs their tokens.
 *
 * No simpler mechanism under the closed key would do: one without integrity lets a holder of the
 * PIN decrypt what the key wraps.
 *
 * A domain may lack it: those of the first release do, and tokens that can't hold it to its
 * template. */
#pragma once
#include "backend/domain/ceremony.h"
#include "common/base/buf.h"

#define DOMAIN_PAIR_SECRET_MAX 470 /* bytes that OAEP with SHA-1 and 4096 bits takes */

struct domain_pair {
	CK_OBJECT_HANDLE public_half, private_half; /* 0: the token has none */
};

extern CK_MECHANISM domain_pair_mechanism;

const char *domain_pair_label(enum domain_level level);

/* In a user's session. CKR_OK with handles of 0 where there is no complete pair. */
CK_RV domain_pair_find(const struct module *module, CK_SESSION_HANDLE session,
                       enum domain_level level, struct domain_pair *out);

/* A hash of the modulus, between 1 and 2^56. 0 if the token has no pair, or does not tell its
 * modulus. */
int64_t domain_pair_read_id(const struct module *module, CK_SESSION_HANDLE session,
                            const struct domain_pair *pair);

/* Whether half a pair is there at any level: without domain keys, it is what an earlier domain
 * left. In a user's session. */
CK_RV domain_pair_look(const struct module *module, CK_SESSION_HANDLE session,
                       enum domain_level *level, bool *is_there);

/* Makes the pair in a token that holds the domain's other keys. ERR_CONFIG: the token can't hold it
 * to its template; nothing is left then. */
enum err domain_pair_create(struct ceremony *ceremony, struct complaint *complaint);

/* At level trusted: makes the token's pair a second time, with the same value and today's limits.
 * The halves are session objects, for domain_pair_keep. The user is logged in after a success. */
enum err domain_pair_remake(struct ceremony *ceremony, struct domain_pair *made,
                            struct complaint *complaint);

/* The private half is longer than what RSA wraps, so it travels under an AES key made for this one
 * journey. That key is made by the maker of the keys, before the user wraps both: added to `out` as
 * three blocks. */
CK_RV domain_pair_make_courier(struct ceremony *ceremony, CK_OBJECT_HANDLE *courier);
CK_RV domain_pair_wrap(struct ceremony *ceremony, const struct domain_pair *pair,
                       CK_OBJECT_HANDLE courier, CK_OBJECT_HANDLE transport, struct buf *out);
/* The other side: by the maker; the user keeps it. */
CK_RV domain_pair_unwrap(struct ceremony *ceremony, CK_OBJECT_HANDLE transport, struct cursor *in,
                         struct domain_pair *made);
void domain_pair_destroy(struct ceremony *ceremony, struct domain_pair *pair);
enum err domain_pair_keep(struct ceremony *ceremony, struct domain_pair *made,
                          struct complaint *complaint);
