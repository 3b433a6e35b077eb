/* The single steps of sealing and unsealing keys (seal.h). To seal a key is to wrap it under a
 * domain key and to compute a MAC over it and its attributes. The result, Object.sealed, is called
 * the seal. To unseal a key is to unwrap it into the token again.
 *
 * These functions work on a session that the caller already holds. A key that they return in `*out`
 * is an object of that session, and the caller destroys it. Only backend/ uses this header. */
#pragma once
#include "backend/key/seal.h"
#include "backend/key/use/key_cache.h"
#include "backend/key/make/plan.h"
#include "backend/token/module.h"
#include "common/base/secret.h"

/* The size in bytes of the buffer for the first call of C_WrapKey. It holds any RSA key wrapped by
 * any mechanism. The value of a private data object may be longer, and then needs a second call. */
#define WRAPPED_FIRST_TRY 8192

/* The maximum size in bytes of a wrapped key, and of all attributes of an object together. */
#define SEALED_SIZE_MAX (32u << 20)

/* Returns the facts about the token and its domain keys from which backend/key/make/plan.h chooses
 * templates and wrapping formats. */
struct plan_token seal_token(struct domain *domain);

/* The mechanism and the keys that wrap and unwrap one kind of seal. */
struct sealer {
	CK_MECHANISM mechanism;
	CK_OBJECT_HANDLE wrapping, unwrapping;
};

/* Finds the mechanism and the domain keys for seals that are made as `way` says. Returns
 * CKR_FUNCTION_NOT_SUPPORTED for the format SEAL_OAEP if the token has no RSA pair. */
CK_RV seal_find_sealer(struct domain *domain, CK_SESSION_HANDLE session, struct seal_way way,
                       struct sealer *out);

/* Returns true if the token's work on this seal must be checked. That holds for a token object, and
 * for a generated, extractable session secret with a CKA_ID: a key for escrow begins as one, and
 * the key that is wrapped for the recipient must be the one that is stored afterwards. */
bool seal_is_lasting(const Craton__Object *object);

/* Returns true if a value that is read from this seal, or put into it, must be confirmed. That
 * holds for a token object, and for any other if the domain checks results. */
bool seal_is_checked(const struct domain *domain, const Craton__Object *object);

/* Verifies the MAC over the wrapped key and the attributes of `object`, on the caller's `session`.
 * Returns CKR_ENCRYPTED_DATA_INVALID if the object is damaged or belongs to another domain. Returns
 * CKR_FUNCTION_NOT_SUPPORTED if a later release has written its format. */
CK_RV seal_check_on(struct domain *domain, CK_SESSION_HANDLE session, const Craton__Object *object);

/* Unwraps the private or secret key of `object` into a session object, with the uses that its
 * attributes allow. Unlike unseal_key, it does not verify the object's MAC, so the caller must have
 * done that. */
CK_RV unseal_checked(struct domain *domain, CK_SESSION_HANDLE session, const Craton__Object *object,
                     CK_OBJECT_HANDLE *out);

/* Unwraps the key of `object` as unseal_checked does. It also sets `*is_padded` if the key has
 * extra zeros at its end that the token cannot remove (length.h). */
CK_RV unseal_for_use(struct domain *domain, CK_SESSION_HANDLE session, const Craton__Object *object,
                     CK_OBJECT_HANDLE *out, bool *is_padded);

/* Unwraps the key of `object` as unseal_checked does, but with CKA_ENCRYPT true, whatever the
 * object allows. The key cannot wrap or unwrap. It is only for the node's own computations. */
CK_RV unseal_for_encryption(struct domain *domain, CK_SESSION_HANDLE session,
                            const Craton__Object *object, CK_OBJECT_HANDLE *out);

/* Wraps `key` under a domain key in the way that plan_seal chooses, and sets `object->sealed`. The
 * errors include those of plan_seal and seal_check_curve. No check value is added. */
CK_RV seal_known_key(struct domain *domain, CK_SESSION_HANDLE session, CK_OBJECT_HANDLE key,
                     Craton__Object *object);

/* Wraps `key` under the domain key and in the format that `way` names, and stores the result with
 * its MAC in `object->sealed`. */
CK_RV seal_as(struct domain *domain, CK_SESSION_HANDLE session, struct seal_way way,
              CK_OBJECT_HANDLE key, Craton__Object *object);

/* Wraps `key` under the domain key and in the format that `way` names, and appends the result to
 * `out`. seal_set_wrapped completes the sealing. */
CK_RV seal_wrap(struct domain *domain, CK_SESSION_HANDLE session, struct seal_way way,
                CK_OBJECT_HANDLE key, struct buf *out);

/* Sets `object->sealed` to a copy of `wrapped`, a key that was wrapped as `way` says, and computes
 * its MAC. */
CK_RV seal_set_wrapped(struct domain *domain, CK_SESSION_HANDLE session, struct seal_way way,
                       struct bytes wrapped, Craton__Object *object);

/* Works like seal_set_wrapped, but leaves the MAC empty. */
CK_RV seal_put_wrapped(struct seal_way way, struct bytes wrapped, Craton__Object *object);

/* Sets `object->sealed` to a copy of the wrapped key in `from`, and computes a new MAC. This stores
 * the same key under other attributes. */
CK_RV seal_set_copy(struct domain *domain, CK_SESSION_HANDLE session, const Craton__Sealed *from,
                    Craton__Object *object);

/* Computes the MAC over the wrapped key, id, slot and attributes of `object`, and stores it in
 * `object->sealed`, which must exist. The MAC of a lasting seal is confirmed
 * (domain_mac_confirmed). */
CK_RV seal_set_mac(struct domain *domain, CK_SESSION_HANDLE session, Craton__Object *object);

/* These are the two halves of seal_set_mac. With `must_confirm`, the token computes the MAC twice.
 */
CK_RV seal_compute_mac(struct domain *domain, CK_SESSION_HANDLE session,
                       const Craton__Object *object, bool must_confirm, uint8_t out[SHA256_SIZE]);
CK_RV seal_put_mac(const uint8_t mac[SHA256_SIZE], Craton__Object *object);

/* Returns true for a key whose curve is not among the test keys of trial.h. Some tokens
 * generate and wrap keys on curves that they cannot unwrap. */
bool seal_has_untried_curve(const Craton__Object *object);

/* Returns CKR_CURVE_NOT_SUPPORTED if the new session key `object` has an untried curve, and the
 * token cannot unwrap it again. */
CK_RV seal_check_curve(struct domain *domain, CK_SESSION_HANDLE session,
                       const Craton__Object *object);

/* Unwraps the key of `object` into a key with the template `physical`. The caller must have
 * verified the object's MAC. */
CK_RV seal_open(struct domain *domain, CK_SESSION_HANDLE session, const Craton__Object *object,
                struct physical *physical, CK_OBJECT_HANDLE *out);

/* Works like seal_open, but gives a secret key its exact length even if that is slow. It sets
 * `*is_padded` as unseal_for_use does. */
CK_RV seal_open_exact(struct domain *domain, CK_SESSION_HANDLE session,
                      const Craton__Object *object, struct physical *physical,
                      CK_OBJECT_HANDLE *out, bool *is_padded);

/* Unwraps the exact or the padded part of a seal with the format SEAL_KEY_WRAP_AND_OAEP. */
CK_RV seal_open_part(struct domain *domain, CK_SESSION_HANDLE session, const Craton__Object *object,
                     bool is_exact, CK_OBJECT_HANDLE *out);

/* Unwraps `sealed`, a value that seal_value has wrapped as a generic secret, into a key with the
 * template `physical`. The caller must have verified the MAC. */
CK_RV seal_unwrap(struct domain *domain, CK_SESSION_HANDLE session, const Craton__Sealed *sealed,
                  struct physical *physical, CK_OBJECT_HANDLE *out);

/* Unwraps `sealed` as it is, without removing any padding. `length` is the size in bytes of a
 * secret key, for a token that needs it, or 0. The caller must have verified the MAC. */
CK_RV seal_unwrap_sized(struct domain *domain, CK_SESSION_HANDLE session,
                        const Craton__Sealed *sealed, size_t length, struct physical *physical,
                        CK_OBJECT_HANDLE *out);

/* Destroys the `count` keys in `made`, at most 2, and gives `session` back to the pool. `rv` is the
 * result of the last call on the session. If a key cannot be destroyed, closing the session
 * destroys it. On a slow token this happens on a background thread. */
void seal_session_return(struct domain *domain, CK_SESSION_HANDLE session, CK_RV rv,
                         const CK_OBJECT_HANDLE *made, size_t count);

/* ---- Sealing plain values (value.c)
 *
 * Some values pass through the node's memory, because the token cannot wrap them unchanged. These
 * are keys of the kind SEAL_VALUE, and the values of private data objects. The new seal of a
 * stored object is opened again, and CKR_WRONG_RESULT means that it has another value. */

/* Seals the bytes of `value` and sets `object->sealed`, with this `kind`. The bytes and their
 * length are imported as a generic secret, which the token wraps under the domain key for
 * extractable keys (DOMAIN_OPEN). Returns CKR_FUNCTION_NOT_SUPPORTED if the token refuses the
 * value. */
CK_RV seal_value(struct domain *domain, CK_SESSION_HANDLE session, enum seal_kind kind,
                 const struct bytes *value, Craton__Object *object);

/* Reads the value of the secret key `key` from the token, and seals its first CKA_VALUE_LEN bytes
 * into `object` with seal_value. The key must be an open one: extractable, or not sensitive. */
CK_RV seal_value_of(struct domain *domain, CK_SESSION_HANDLE session, CK_OBJECT_HANDLE key,
                    Craton__Object *object);

/* Recovers the bytes that seal_value has sealed in `sealed`. The caller must have verified the MAC,
 * and frees `*out` with secret_destroy. Returns CKR_FUNCTION_NOT_SUPPORTED if the token refuses to
 * unwrap or reveal the value. */
CK_RV unseal_bare(struct domain *domain, CK_SESSION_HANDLE session, const Craton__Sealed *sealed,
                  struct secret **out);

/* Recovers the plaintext value of `object`, a key that was sealed as SEAL_VALUE, and imports it
 * into the token with the template `physical`. Returns CKR_KEY_FUNCTION_NOT_PERMITTED for a kind of
 * private key that the operator does not allow in this node's memory (held.h). */
CK_RV value_import(struct domain *domain, CK_SESSION_HANDLE session, const Craton__Object *object,
                   struct physical *physical, CK_OBJECT_HANDLE *out);

/* Encrypts `value` under the domain keys, and sets `object->sealed`. The value is that of a private
 * data object, or of a key that the node handles in place of the token (held.h). */
CK_RV seal_data(struct domain *domain, CK_SESSION_HANDLE session, const struct bytes *value,
                Craton__Object *object);

/* Decrypts the value that seal_data or seal_value has sealed in `sealed`. The caller must have
 * verified the MAC, and frees `*out` with secret_destroy. */
CK_RV unseal_data(struct domain *domain, CK_SESSION_HANDLE session, const Craton__Sealed *sealed,
                  struct secret **out);

/* Works like unseal_data. For a stored object, a wrong result of the token changes neither the
 * value nor the return code, or else gives CKR_WRONG_RESULT. */
CK_RV unseal_data_confirmed(struct domain *domain, CK_SESSION_HANDLE session,
                            const Craton__Object *object, struct secret **out);

/* ---- Wrapping (wrap.c and wrap_exact.c) and public keys (public_key.c) */

/* Calls C_WrapKey with a buffer of `*size` bytes, and appends the result to `out`. `*size` receives
 * the length that the token reports. Returns CKR_DEVICE_ERROR if the token claims to have written
 * more than the buffer holds. */
CK_RV wrap_into(CK_FUNCTION_LIST *p11, CK_SESSION_HANDLE session, CK_MECHANISM *mechanism,
                CK_OBJECT_HANDLE wrapping, CK_OBJECT_HANDLE key, CK_ULONG *size, struct buf *out);

/* Corrects `wrapped` in place, if the token has appended zeros to the secret key `key` before
 * wrapping it under `wrapping` by RFC 5649. The corrected bytes unwrap to a key of the right
 * length. If the token refuses a step of the correction, the bytes stay unchanged and the result is
 * CKR_OK. */
CK_RV wrap_make_exact(struct domain *domain, CK_SESSION_HANDLE session,
                      const CK_MECHANISM *mechanism, const struct loaded_key *wrapping,
                      const struct loaded_key *key, uint8_t *wrapped, size_t size);

/* Creates a public key as a session object from the attributes of `object`. */
CK_RV load_public_key(const struct module *module, CK_SESSION_HANDLE session,
                      const Craton__Object *object, CK_OBJECT_HANDLE *out);

/* Creates a public key from `template_` and the numbers, curve or value of `object`. */
CK_RV load_public_key_as(const struct module *module, CK_SESSION_HANDLE session,
                         const Craton__Object *object, const struct physical *template_,
                         CK_OBJECT_HANDLE *out);
