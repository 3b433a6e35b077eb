/* Keys that leave under another key, come back under one, or come out of another one. What the
 * virtual attributes allow has been judged by the caller; the token's own view of it is a second
 * line of defence. */
#pragma once
#include "backend/key/use/key_cache.h"

/* C_WrapKey with two borrowed keys, added to `out`. A closed key does not leave (it is virtually
 * neither extractable nor readable, so the node has refused it before). CKR_SESSION_CLOSED, here
 * and below, if the token was started afresh since a key was loaded. CKR_KEY_NOT_WRAPPABLE,
 * CKR_KEY_UNEXTRACTABLE, CKR_WRAPPING_KEY_*: the token's own. */
CK_RV wrap_key(struct domain *domain, CK_MECHANISM *mechanism, const struct loaded_key *wrapping,
               const struct loaded_key *key, struct buf *out);
/* C_UnwrapKey and C_DeriveKey straight into something sealed: `object` has id, slot and its final
 * other attributes, and gets what only the token knows (learn) and its seal. A copy may stay in the
 * token for its first use. */
CK_RV unwrap_key(struct domain *domain, CK_MECHANISM *mechanism,
                 const struct loaded_key *unwrapping, const void *wrapped, size_t size,
                 Craton__Object *object);
/* Other keys whose handles stand in the mechanism must be of the base key's generation. */
CK_RV derive_key(struct domain *domain, CK_MECHANISM *mechanism, const struct loaded_key *base,
                 Craton__Object *object);
/* CKM_DSA_PARAMETER_GEN and its kin: domain parameters, nothing secret about them. */
CK_RV generate_parameters(struct domain *domain, CK_MECHANISM *mechanism, Craton__Object *object);
/* The same key sealed as `after`, whose attributes may ask for another kind of seal than `before`
 * has (a copy, or a change, that is no longer extractable). `before` is checked first. */
CK_RV reseal_key(struct domain *domain, const Craton__Object *before, Craton__Object *after);

/* DES keys have odd parity in each byte (FIPS 46-3). Some tokens generate them without it, and
 * others set it when they load a key. Seals a new, extractable DES key again with its parity bits
 * set, so that every member reveals and wraps the same bytes. Does nothing to other keys, or if the
 * token gives or takes no value. */
CK_RV parity_set(struct domain *domain, Craton__Object *object);

/* ---- C_EncapsulateKey and C_DecapsulateKey (PKCS#11 3.2, 5.18) straight into a sealed secret key.
 * `object` has id, slot and its other attributes, and gets CKA_VALUE_LEN and its seal. The key is
 * always the whole shared secret, because tokens differ in how they shorten it. A copy may stay in
 * the token for its first use.
 *
 * Errors are the token's; CKR_FUNCTION_NOT_SUPPORTED if its module has no 3.2 interface;
 * CKR_SESSION_CLOSED if it was restarted after the key was loaded. */

/* Adds the ciphertext to `ciphertext`. */
CK_RV encapsulate_key(struct domain *domain, CK_MECHANISM *mechanism,
                      const struct loaded_key *public_key, Craton__Object *object,
                      struct buf *ciphertext);
CK_RV decapsulate_key(struct domain *domain, CK_MECHANISM *mechanism,
                      const struct loaded_key *private_key, struct bytes ciphertext,
                      Craton__Object *object);

/* ---- peer_value.c: the other party's public value in the parameter of a key agreement. Inside
 * backend/ only. */

struct peer_value {
	CK_MECHANISM mechanism; /* for the token */
	CK_ECDH1_DERIVE_PARAMS parameter;
	struct buf value;
};
/* The mechanism with the value in the form that every token takes. ECDH: "a token MUST be able to
 * accept this value encoded as a raw octet string" (CK_ECDH1_DERIVE_PARAMS), and some take no
 * compressed one; Diffie-Hellman: a number without leading zeros. Other mechanisms stay as they
 * are. CKR_MECHANISM_PARAM_INVALID: no point of the base key's curve, no value of its group.
 * peer_value_finish in any case. */
CK_RV peer_value_init(struct peer_value *peer, const CK_MECHANISM *mechanism,
                      const Craton__Object *base);
void peer_value_finish(struct peer_value *peer);
