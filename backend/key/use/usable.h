/* Tests a new key before its creation is reported as successful. A token may accept and seal (wrap)
 * a key that it cannot load again, or cannot use. The survey of the token (backend/survey/survey.h)
 * rules that out only for keys like its test keys, so other new keys are tested here. */
#pragma once
#include "backend/key/seal.h"

/* The way in which a new key was created: by generation, C_CreateObject, C_UnwrapKey or
 * C_DeriveKey. */
enum key_origin { ORIGIN_GENERATED, ORIGIN_IMPORTED, ORIGIN_UNWRAPPED, ORIGIN_DERIVED };

/* Tests that the token can load the new key `object` from its sealed (wrapped) form, unless such
 * keys are known to load from the node's general test of the token (backend/survey/survey.h). An
 * unwrapped private key, whose value the node has never seen, must also sign or decapsulate once.
 *
 * Returns the token's return code, or CKR_KEY_SIZE_RANGE for an unwrapped secret key whose length
 * is invalid for its type. Returns CKR_OK for an object that holds no wrapped key, such as a public
 * key. */
CK_RV usable_check(struct domain *domain, const Craton__Object *object, enum key_origin origin);

/* Checks that the unwrapped private key `key` has the CKA_KEY_TYPE of `object`, and returns
 * CKR_WRAPPED_KEY_INVALID if it has another. Some tokens take the type from the wrapped key,
 * whatever the template says. */
CK_RV usable_check_type(CK_FUNCTION_LIST *p11, CK_SESSION_HANDLE session,
                        const Craton__Object *object, CK_OBJECT_HANDLE key);
