/* The rules of C_EncapsulateKey and C_DecapsulateKey (PKCS#11 3.2, 5.18). Pure. `use` is CKF_ENCAPSULATE or CKF_DECAPSULATE. */
#pragma once
#include "node/rules/rules.h"

/* CKA_ENCAPSULATE_TEMPLATE or CKA_DECAPSULATE_TEMPLATE. */
CK_ATTRIBUTE_TYPE rules_get_kem_template(CK_FLAGS use);

/* As rules_use. A key with CKA_ALWAYS_AUTHENTICATE gives CKR_USER_NOT_LOGGED_IN: these calls have no step for a PIN, and the key has no other use that
 * the attribute could guard. */
CK_RV rules_use_kem(const struct asker *asker, const struct attribute_list *key, CK_FLAGS use, struct mechanism_row mechanism);

/* The attributes of the new key, which are those of an unwrapped one, from `wanted` and the template of `key`. It is a generic secret unless a template
 * names another type. Errors as rules_create; CKR_TEMPLATE_INCONSISTENT if the templates conflict, or ask for anything but a secret key of the shared
 * secret's length. */
CK_RV rules_make_shared_secret(const struct asker *asker, const struct attribute_list *key, CK_FLAGS use, const struct attribute_list *wanted,
                               const struct id *id, struct attribute_list *out);
