/* Helpers for the handlers of all requests that name a mechanism. They check the mechanism, borrow
 * keys, build the reply and end multi-part operations.
 *
 * Some functions set a fault in the reply (context_fail). A fault says that this node cannot serve
 * the request. After FAULT_UNABLE the library tries another member. */
#pragma once
#include "backend/key/use/key_cache.h"
#include "node/request/context.h"

/* Checks that this node offers the mechanism `wire` for `use`, which is one CKF_ flag, and sets
 * context->mechanism. Sets FAULT_UNABLE if only other members' tokens offer it, and FAULT_MALFORMED
 * if `wire` is NULL. Returns CKR_MECHANISM_INVALID if no member offers it. */
CK_RV mechanism_offered(struct context *context, const Craton__Mechanism *wire, CK_FLAGS use);

/* Converts the request's mechanism `wire` to a CK_MECHANISM for the token. The caller must have set
 * context->mechanism, and frees *out with free(). `keys` holds the token's handles for wire->keys
 * in the same order, or is NULL if the parameter names no keys. Does not check that the token
 * offers the mechanism. */
CK_RV mechanism_take(struct context *context, const Craton__Mechanism *wire,
                     const CK_OBJECT_HANDLE *keys, CK_MECHANISM **out);

/* Checks the size of a key or of domain parameters before the token generates them, because a token
 * may work for hours on an extreme size. `bits` names the attribute of the template `wanted` that
 * holds the size.
 *
 * Returns CKR_ATTRIBUTE_VALUE_INVALID if the size exceeds [token] rsa_bits, dsa_bits or dh_bits, or
 * if it is outside both the token's listed range and the range that applications use. */
CK_RV mechanism_check_size(struct context *context, CK_MECHANISM_TYPE type,
                           const struct attribute_list *wanted, CK_ATTRIBUTE_TYPE bits);

/* Checks the templates of a key pair for numbers with which the token's generation might never end.
 * Returns CKR_ATTRIBUTE_VALUE_INVALID if CKA_PUBLIC_EXPONENT is even or longer than the modulus, or
 * if CKA_VALUE_BITS exceeds the length of CKA_PRIME. */
CK_RV mechanism_check_pair(const struct attribute_list *public_wanted,
                           const struct attribute_list *private_wanted);

/* Improves the result `rv` of a generation, which has passed context_check_rv. Some tokens, such as
 * SoftHSM, refuse a size outside their listed range with CKR_GENERAL_ERROR or CKR_FUNCTION_FAILED.
 * If the attribute `bits` of `wanted` has such a size, these two codes become
 * CKR_ATTRIBUTE_VALUE_INVALID. In all other cases `rv` is returned unchanged. */
CK_RV mechanism_rv_of_size(struct context *context, CK_MECHANISM_TYPE type,
                           const struct attribute_list *wanted, CK_ATTRIBUTE_TYPE bits, CK_RV rv);

/* Borrows the key `ref` from the key cache, and loads it into the token first if necessary. The
 * caller gives it back with key_cache_return. Returns CKR_KEY_HANDLE_INVALID if the object is not a
 * key or is an invalid session object. Sets FAULT_UNKNOWN_OBJECT if the request's slot has no such
 * object on this node. */
CK_RV key_borrow(struct context *context, const Craton__ObjectRef *ref, struct loaded_key **out);

/* Sets FAULT_UNABLE if the token has kept padding bytes in the loaded `key`, and these would change
 * the result of the request's mechanism. Otherwise returns CKR_OK. */
CK_RV key_check_length(struct context *context, const struct loaded_key *key);

/* Turns CKR_KEY_HANDLE_INVALID and CKR_KEY_TYPE_INCONSISTENT into the CKR_UNWRAPPING_KEY_ codes of
 * the same name. Returns other codes unchanged. */
CK_RV key_name_unwrapping_error(CK_RV rv);

/* Gives `count` borrowed keys back to the key cache. Entries of `keys` may be NULL. */
void keys_return(struct context *context, struct loaded_key *const *keys, size_t count);

/* Makes the operation's result in `out` the body of the reply. The reply takes the bytes without a
 * copy, and `out` is left empty. `used` is the mechanism from mechanism_take. If the token has
 * replaced the IV in it, the reply carries the new IV too. Returns CKR_DEVICE_MEMORY if `out` has
 * failed to hold the result, or CKR_HOST_MEMORY. */
CK_RV cipher_body(struct context *context, const CK_MECHANISM *used, struct buf *out);

/* Checks that the client may use `key` for the operation `crypt`, which must name a mechanism.
 * Applies rules_use_data and key_check_length.
 *
 * A signature or decryption with a key that has CKA_ALWAYS_AUTHENTICATE must also carry the user's
 * PIN. Returns CKR_USER_NOT_LOGGED_IN if the PIN is missing. A wrong PIN is counted as in a login,
 * and gives CKR_PIN_INCORRECT or CKR_PIN_LOCKED. */
CK_RV key_may(struct context *context, const struct loaded_key *key, const Craton__Crypt *crypt);

/* Returns true if `request` begins a multi-part operation. */
static inline bool crypt_is_first(const Craton__Request *request)
{
	return request->body_case == CRATON__REQUEST__BODY_CRYPT &&
	       request->crypt->stage == CRATON__CRYPT_STAGE__FIRST;
}

/* Returns true if `request` continues the multi-part operation that is open on its connection,
 * which means that its stage is PART or LAST. */
bool crypt_is_part(const Craton__Request *request);

/* Ends the multi-part operation that is open on the client's connection, if there is one. */
void crypt_give_up(struct node *node, struct client *client);
