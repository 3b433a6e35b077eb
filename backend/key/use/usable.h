/* A token may take in and seal a key that it can't load again, or can't use. The survey shows that
 * only for its samples, so other new keys are tried before their creation succeeds. */
#pragma once
#include "backend/key/seal.h"

enum key_origin { ORIGIN_GENERATED, ORIGIN_IMPORTED, ORIGIN_UNWRAPPED, ORIGIN_DERIVED };

/* Unseals the new object's key unless it is like a sample, and signs or decapsulates once with an
 * unwrapped private key, which the node has not seen. Returns the token's code, or
 * CKR_KEY_SIZE_RANGE for an unwrapped secret that is no key of its type. CKR_OK for objects without
 * a sealed key. */
CK_RV usable_check(struct domain *domain, const Craton__Object *object, enum key_origin origin);
/* CKR_WRAPPED_KEY_INVALID if the unwrapped private key is not of the object's type: some tokens
 * take the type from the wrapped key, whatever the template says. */
CK_RV usable_check_type(CK_FUNCTION_LIST *p11, CK_SESSION_HANDLE session,
                        const Craton__Object *object, CK_OBJECT_HANDLE key);
