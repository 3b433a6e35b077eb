/* Unwraps a key by raw RSA. No padding shows a wrong result, and a client that reads the new key
 * could compute the RSA key from it. The node must not see the new key, so it checks indirectly. */
#pragma once
#include "backend/key/use/key_cache.h"

/* Works like unwrap_key with CKM_RSA_X_509. Returns CKR_WRONG_RESULT if a second unwrap gives
 * another key, or if `key` unwraps a random secret of the node's wrongly. */
CK_RV raw_unwrap_key(struct domain *domain, struct key_cache *cache, const struct loaded_key *key,
                     struct bytes wrapped, Craton__Object *object);
