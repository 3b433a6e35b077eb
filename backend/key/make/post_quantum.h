/* Handles ML-DSA, ML-KEM and SLH-DSA private keys that are imported or unwrapped. An application
 * may give such a key, and a token may keep it, as a seed, as an expanded value, or as both.
 *
 * No standard attribute of the private key holds the public key. So CKA_PUBLIC_KEY_INFO is computed
 * from the value (backend/key/format/expansion.h) or obtained from the token, and stays absent if
 * neither works. In that case a CKA_PUBLIC_KEY_INFO from the application cannot be checked, and is
 * refused (key_info_set_public_value). Only backend/ includes this file. */
#pragma once
#include "backend/key/physical.h"
#include "backend/token/module.h"
#include "common/base/secret.h"

/* Returns true if `object` is an ML-DSA, ML-KEM or SLH-DSA private key. */
bool post_quantum_is_private_key(const Craton__Object *object);

/* Checks a key before it is imported, and sets CKA_PUBLIC_KEY_INFO in `object` if the public key
 * can be found. `secret` holds the key's CKA_SEED, CKA_VALUE or both. Returns
 * CKR_ATTRIBUTE_VALUE_INVALID if the two do not belong together, and CKR_TEMPLATE_INCOMPLETE if
 * both or the parameter set are missing. No object is left in the session. */
CK_RV post_quantum_check_import(const struct module *module, CK_SESSION_HANDLE session,
                                const struct attribute_list *secret, Craton__Object *object);

/* Sets CKA_PARAMETER_SET and, if possible, CKA_PUBLIC_KEY_INFO in `object`, after C_UnwrapKey has
 * created `key`. Returns CKR_TEMPLATE_INCONSISTENT if `object` names another parameter set than the
 * key has, and CKR_TEMPLATE_INCOMPLETE if neither the token nor `object` names one. The node reads
 * the private value only if the application may read it too. */
CK_RV post_quantum_learn_unwrapped(const struct module *module, CK_SESSION_HANDLE session,
                                   CK_OBJECT_HANDLE key, Craton__Object *object);

/* Reads CKA_SEED or CKA_VALUE of `key` as transfer_read_value does, but with the same result on
 * every token. CKA_SEED is empty if the key has no seed. CKA_VALUE is computed if the token holds
 * only the seed. On success the caller destroys *out. */
CK_RV post_quantum_read_value(const struct module *module, CK_SESSION_HANDLE session,
                              CK_OBJECT_HANDLE key, const Craton__Object *object,
                              CK_ATTRIBUTE_TYPE type, struct secret **out);
