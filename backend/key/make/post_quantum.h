/* ML-DSA, ML-KEM and SLH-DSA private keys that come from outside. A key may be given, and a token
 * may keep it, as its seed, its value or both. Its public key is in none of its attributes, so
 * CKA_PUBLIC_KEY_INFO is computed from the value (expansion.h) or asked of the token, and stays
 * absent if neither works. A given one must then be refused: see key_info_set_public_value. Inside
 * backend/ only. */
#pragma once
#include "backend/key/physical.h"
#include "backend/token/module.h"
#include "common/base/secret.h"

bool post_quantum_is_private_key(const Craton__Object *object);

/* Before an import, with the CKA_SEED and CKA_VALUE in `secret`: CKR_ATTRIBUTE_VALUE_INVALID if
 * they do not belong together. Sets CKA_PUBLIC_KEY_INFO. Nothing is left in the session. */
CK_RV post_quantum_check_import(const struct module *module, CK_SESSION_HANDLE session,
                                const struct attribute_list *secret, Craton__Object *object);

/* After C_UnwrapKey has made `key`: sets CKA_PARAMETER_SET and CKA_PUBLIC_KEY_INFO.
 * CKR_TEMPLATE_INCONSISTENT if the object names another set. The node reads the private value only
 * if the application may. */
CK_RV post_quantum_learn_unwrapped(const struct module *module, CK_SESSION_HANDLE session,
                                   CK_OBJECT_HANDLE key, Craton__Object *object);

/* transfer_read_value, with the same result on every token: CKA_SEED is empty if the key has none,
 * and CKA_VALUE is computed if the token has only the seed. */
CK_RV post_quantum_read_value(const struct module *module, CK_SESSION_HANDLE session,
                              CK_OBJECT_HANDLE key, const Craton__Object *object,
                              CK_ATTRIBUTE_TYPE type, struct secret **out);
