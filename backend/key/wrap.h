/* Wrapping, unwrapping, derivation and encapsulation of applications' keys in the token. A key that
 * these calls create is sealed at once: wrapped under a domain key, so that the cluster can store
 * it. The caller must already have checked that the keys' stored attributes allow the operation.
 * The token's own checks are a second line of defence.
 *
 * Each function that takes a loaded key returns CKR_SESSION_CLOSED if the token was restarted after
 * that key was loaded. */
#pragma once
#include "backend/key/use/key_cache.h"

/* Wraps `key` under `wrapping` with C_WrapKey, and appends the result to `out`. The caller must
 * have refused a key that is not extractable according to its stored attributes. Returns the
 * token's code, such as CKR_KEY_NOT_WRAPPABLE, CKR_KEY_UNEXTRACTABLE or CKR_WRAPPING_KEY_*. Returns
 * CKR_SESSION_CLOSED if the token was restarted after either key was loaded. */
CK_RV wrap_key(struct domain *domain, CK_MECHANISM *mechanism, const struct loaded_key *wrapping,
               const struct loaded_key *key, struct buf *out);

/* Unwraps `wrapped` with C_UnwrapKey, and seals the new key (wraps it under a domain key) into
 * `object`. The caller has set the object's id, slot and other attributes. This function adds the
 * attributes that only the token knows, such as the key's length. It may also leave the new key in
 * the token, so that the key's first use need not unwrap it again. */
CK_RV unwrap_key(struct domain *domain, CK_MECHANISM *mechanism,
                 const struct loaded_key *unwrapping, const void *wrapped, size_t size,
                 Craton__Object *object);

/* Derives a key from `base` with C_DeriveKey, wraps it for storage, and puts it into `object` as
 * unwrap_key does. If `mechanism` holds the handle of another key, the token must not have been
 * restarted between loading that key and `base` (loaded_key.generation). */
CK_RV derive_key(struct domain *domain, CK_MECHANISM *mechanism, const struct loaded_key *base,
                 Craton__Object *object);

/* Generates domain parameters with a mechanism such as CKM_DSA_PARAMETER_GEN, and adds them to the
 * attributes of `object`. They are not secret, so they are stored without wrapping. */
CK_RV generate_parameters(struct domain *domain, CK_MECHANISM *mechanism, Craton__Object *object);

/* Copies the wrapped key value from `before` to `after`, which is the same key with other
 * attributes, as after C_CopyObject or C_SetAttributeValue. It verifies the MAC of `before` first.
 * If `after` has become sensitive and unextractable, the value is wrapped again, under the separate
 * wrapping key that the cluster has for such keys. The opposite change returns
 * CKR_ATTRIBUTE_READ_ONLY. */
CK_RV reseal_key(struct domain *domain, const Craton__Object *before, Craton__Object *after);

/* Gives a new, extractable DES key odd parity in each byte (FIPS 46-3), and replaces the wrapped
 * value in `object`. Some tokens generate DES keys without parity, and others set it when they load
 * a key. With the parity set, every member reveals and wraps the same bytes. The call does nothing
 * for other keys, or if the token cannot export or import the value. */
CK_RV parity_set(struct domain *domain, Craton__Object *object);

/* ---- Key encapsulation (PKCS#11 3.2, 5.18)
 *
 * The new secret key is always the whole shared secret, because tokens differ in how they shorten
 * it. A copy of the key may stay in the token for its first use. */

/* Calls C_EncapsulateKey, appends the ciphertext to `ciphertext`, and seals the new secret key
 * (wraps it under a domain key) into `object`. The caller has set the object's id, slot and other
 * attributes, and this function adds CKA_VALUE_LEN. Returns the token's code, or
 * CKR_FUNCTION_NOT_SUPPORTED if its module has no PKCS#11 3.2 interface. */
CK_RV encapsulate_key(struct domain *domain, CK_MECHANISM *mechanism,
                      const struct loaded_key *public_key, Craton__Object *object,
                      struct buf *ciphertext);

/* Calls C_DecapsulateKey on `ciphertext`, wraps the new secret key for storage, and puts it into
 * `object`. The contents of `object` and the errors are as for encapsulate_key. */
CK_RV decapsulate_key(struct domain *domain, CK_MECHANISM *mechanism,
                      const struct loaded_key *private_key, struct bytes ciphertext,
                      Craton__Object *object);

/* ---- The other party's public value in a key agreement (backend/key/make/peer_value.c)
 *
 * Only backend/ uses these declarations. */

/* A key agreement mechanism in which the other party's public value has a form that every token
 * accepts. */
struct peer_value {
	/* The mechanism to pass to the token. Its parameter may point to the following fields. */
	CK_MECHANISM mechanism;

	/* A copy of the caller's ECDH or X9.42 parameter, which points to `value`. */
	CK_ECDH1_DERIVE_PARAMS parameter;

	/* The other party's public value after conversion. */
	struct buf value;
};

/* Copies `mechanism` to `peer`, and converts the other party's public value to a form that every
 * token accepts. An ECDH point becomes a raw, uncompressed octet string. The standard says that "a
 * token MUST be able to accept this value encoded as a raw octet string", and some tokens refuse
 * compressed points. A Diffie-Hellman value loses its leading zeros. Other mechanisms stay
 * unchanged.
 *
 * Returns CKR_MECHANISM_PARAM_INVALID if the value is not valid for the curve or group of the key
 * `base`. The caller calls peer_value_finish even after a failure. */
CK_RV peer_value_init(struct peer_value *peer, const CK_MECHANISM *mechanism,
                      const Craton__Object *base);

/* Frees the memory that peer_value_init has allocated in `peer`. */
void peer_value_finish(struct peer_value *peer);
