/* C_EncapsulateKey and C_DecapsulateKey (PKCS#11 3.2, 5.18) straight into a sealed secret key. `object` has id, slot and its other attributes, and gets
 * CKA_VALUE_LEN and its seal. The key is always the whole shared secret, because tokens differ in how they shorten it. A copy may stay in the token for
 * its first use.
 *
 * Errors are the token's; CKR_FUNCTION_NOT_SUPPORTED if its module has no 3.2 interface; CKR_SESSION_CLOSED if it was restarted after the key was loaded. */
#pragma once
#include "backend/key/use/key_cache.h"

/* Adds the ciphertext to `ciphertext`. */
CK_RV encapsulate_key(struct domain *domain, CK_MECHANISM *mechanism, const struct loaded_key *public_key, Craton__Object *object, struct buf *ciphertext);
CK_RV decapsulate_key(struct domain *domain, CK_MECHANISM *mechanism, const struct loaded_key *private_key, struct bytes ciphertext, Craton__Object *object);
