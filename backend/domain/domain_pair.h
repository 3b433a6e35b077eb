/* The domain's RSA pair, which seals (wraps) secret keys whose length AES key wrap would change.
 * Some tokens pad a secret key with zeros to a multiple of eight bytes when they wrap it
 * (traits.keeps_length), so that it comes back as a different key. The node cannot correct that for
 * a closed key, which is sensitive and not extractable. RSA-OAEP returns exactly the bytes that it
 * was given.
 *
 * The pair is created and stored like the other domain keys (domain_keys.h), so at level trusted
 * the SO creates it. The public key is trusted, and has the same wrap template as the closed domain
 * key. The private key has that key's unwrap template, and unwraps only by OAEP. Releases 0.2.0 to
 * 0.4.0 left out the wrap template and the restriction to OAEP. domain_renew.c repairs their
 * tokens.
 *
 * A simpler mechanism under the closed domain key would not be safe. A mechanism without an
 * integrity check lets a holder of the user PIN decrypt what the key has wrapped.
 *
 * A token may lack the pair, if release 0.1.0 created its domain or if it does not enforce the
 * pair's templates. */
#pragma once
#include "backend/domain/ceremony.h"
#include "common/base/buf.h"

/* The size in bytes of the longest secret key that RSA-OAEP can wrap with SHA-1 and a 4096-bit
 * key. */
#define DOMAIN_PAIR_SECRET_MAX 470

/* The handles of the domain's RSA pair in one token. */
struct domain_pair {
	/* The handles of the public and the private key. Both are 0 if the token has no pair. */
	CK_OBJECT_HANDLE public_half, private_half;
};

/* RSA-OAEP with SHA-1, the mechanism by which the domain's RSA pair wraps and unwraps. Enrolment
 * uses it with the transport key too. */
extern CK_MECHANISM domain_pair_mechanism;

/* Finds the RSA pair of the domain `number` at the protection level `level`. If the token has no
 * complete pair, both handles are 0 and the result is CKR_OK. The user must be logged in. */
CK_RV domain_pair_find(const struct module *module, CK_SESSION_HANDLE session,
                       enum domain_level level, unsigned number, struct domain_pair *out);

/* Returns a number between 1 and 2^56 that identifies the RSA pair: a hash of its modulus. Returns
 * 0 if the token has no pair, or does not report the modulus. */
int64_t domain_pair_read_id(const struct module *module, CK_SESSION_HANDLE session,
                            const struct domain_pair *pair);

/* Sets `*is_there` to whether the token holds either key of the RSA pair of domain 1, at any
 * protection level. If so, `*level` receives that level. In a token without domain keys, such a key
 * is left over from an earlier domain. The user must be logged in. */
CK_RV domain_pair_look(const struct module *module, CK_SESSION_HANDLE session,
                       enum domain_level *level, bool *is_there);

/* Generates, stores and tests the RSA pair in a token that holds the other domain keys. Returns
 * ERR_CONFIG if the token does not enforce the pair's restrictions, and ERR_TOKEN if it cannot
 * generate or use the pair. A pair that fails the test is destroyed. */
enum err domain_pair_create(struct ceremony *ceremony, struct complaint *complaint);

/* Creates a second copy of the token's RSA pair, with the same value and with all restrictions that
 * this release sets. It is only for protection level trusted. `made` receives session objects,
 * which the caller passes to domain_pair_keep. After a success the user is logged in. */
enum err domain_pair_remake(struct ceremony *ceremony, struct domain_pair *made,
                            struct complaint *complaint);

/* Generates the courier: a temporary AES key under which the pair's private key travels to a new
 * token. The private key is too long for RSA to wrap it directly. The SO must be logged in at level
 * trusted, and otherwise the user. */
CK_RV domain_pair_make_courier(struct ceremony *ceremony, CK_OBJECT_HANDLE *courier);

/* Exports the RSA pair for a new token, by appending three blocks to `out`. They are the temporary
 * AES key `courier` wrapped under the new token's RSA key `transport`, the private key wrapped
 * under `courier`, and the modulus. The user must be logged in. */
CK_RV domain_pair_wrap(struct ceremony *ceremony, const struct domain_pair *pair,
                       CK_OBJECT_HANDLE courier, CK_OBJECT_HANDLE transport, struct buf *out);

/* Imports the RSA pair into a new token. It reads the blocks of domain_pair_wrap from `in`, and
 * unwraps them with the private key `transport`. The SO must be logged in at level trusted, and
 * otherwise the user. The caller then passes `made` to domain_pair_keep. After a failure no key is
 * left. */
CK_RV domain_pair_unwrap(struct ceremony *ceremony, CK_OBJECT_HANDLE transport, struct cursor *in,
                         struct domain_pair *made);

/* Destroys both keys of `pair` in the token, ignoring failures, and sets their handles to 0. */
void domain_pair_destroy(struct ceremony *ceremony, struct domain_pair *pair);

/* Makes the newly created RSA pair in `made` permanent, and tests it. At level trusted it replaces
 * the session objects with private token objects. The user must be logged in. Returns ERR_CONFIG if
 * the token does not enforce the pair's restrictions, and ERR_TOKEN if it cannot store or use the
 * pair. After a failure the pair is destroyed. */
enum err domain_pair_keep(struct ceremony *ceremony, struct domain_pair *made,
                          struct complaint *complaint);
