/* What the handlers of requests with a mechanism share: the mechanism, keys in use, results,
 * operations in parts. */
#pragma once
#include "backend/key/use/key_cache.h"
#include "node/request/context.h"

/* May this mechanism be used so (one CKF_ flag) on this node's token? A fault if only other
 * members' tokens have it; CKR_MECHANISM_INVALID if none has. */
CK_RV mechanism_offered(struct context *context, const Craton__Mechanism *wire, CK_FLAGS use);
/* The native form, free(). `keys`: handles for wire->keys, in its order; NULL if it names none. Of
 * any mechanism, offered or not. */
CK_RV mechanism_take(struct context *context, const Craton__Mechanism *wire,
                     const CK_OBJECT_HANDLE *keys, CK_MECHANISM **out);
/* May the token make numbers of so many bits? CKR_ATTRIBUTE_VALUE_INVALID where it might try for
 * hours: beyond its list and what anyone needs, or beyond [token] rsa_bits, dsa_bits or dh_bits. */
CK_RV mechanism_check_size(struct context *context, CK_MECHANISM_TYPE type,
                           const struct attribute_list *wanted, CK_ATTRIBUTE_TYPE bits);
/* The same for the other numbers in the templates of a key pair that decide how long the token
 * works. */
CK_RV mechanism_check_pair(const struct attribute_list *public_wanted,
                           const struct attribute_list *private_wanted);
/* What it then answered, after context_check_rv: a size that is not on its list may be refused in a
 * word that says nothing (SoftHSM: CKR_GENERAL_ERROR). */
CK_RV mechanism_rv_of_size(struct context *context, CK_MECHANISM_TYPE type,
                           const struct attribute_list *wanted, CK_ATTRIBUTE_TYPE bits, CK_RV rv);

/* Keys in use. CKR_KEY_HANDLE_INVALID, FAULT_UNKNOWN_OBJECT. Given back with key_cache_return. */
CK_RV key_borrow(struct context *context, const Craton__ObjectRef *ref, struct loaded_key **out);
/* FAULT_UNABLE if the token holds the key with padding that would change the result of the
 * request's mechanism. */
CK_RV key_check_length(struct context *context, const struct loaded_key *key);
/* The CKR_UNWRAPPING_KEY_ code for an error about a key; other codes are unchanged. */
CK_RV key_name_unwrapping_error(CK_RV rv);
/* accepts NULL among them */
void keys_return(struct context *context, struct loaded_key *const *keys, size_t count);
/* The answer of every use of a key; the buffer's bytes become the reply's, without a copy. With the
 * IV, if the token has replaced the one in `used`, which is mechanism_take's. */
CK_RV cipher_body(struct context *context, const CK_MECHANISM *used, struct buf *out);
/* May this key do what `crypt` (with a mechanism) asks, for whoever asks? As rules_use_data; and a
 * signature or decryption by a key with CKA_ALWAYS_AUTHENTICATE brings the user's PIN:
 * CKR_USER_NOT_LOGGED_IN without one; CKR_PIN_INCORRECT, CKR_PIN_LOCKED as for a login, and counted
 * alike. */
CK_RV key_may(struct context *context, const struct loaded_key *key, const Craton__Crypt *crypt);

/* PART and LAST: they continue the operation that is open on the connection. */
bool crypt_is_part(const Craton__Request *request);
/* Ends the operation in parts that is open on the connection, if any. */
void crypt_give_up(struct node *node, struct client *client);
