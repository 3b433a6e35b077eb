/* Held keys (held.h) that have a parameter set. Their sealed value is the seed if there is one, else CKA_VALUE; the size tells which. Inside backend/ only. */
#pragma once
#include "backend/key/physical.h"
#include "backend/key/seal.h"
#include "wire/encoding/parameter_set.h"

/* The value to seal, which the caller destroys, and the public key's CKA_VALUE. CKR_FUNCTION_NOT_SUPPORTED: OpenSSL lacks the algorithm. */
CK_RV held_set_generate(const struct parameter_set *set, struct secret **out, uint8_t public_value[PARAMETER_SET_PUBLIC_SIZE_MAX]);
/* Sets object->sealed, and loads the key once: the survey has not tried every parameter set, nor every form of a key. Fails with the token's refusal. */
CK_RV held_set_seal(struct domain *domain, struct bytes value, Craton__Object *object);
/* Creates the key in the token from its sealed value and the other attributes in `physical`. */
CK_RV held_set_load(struct domain *domain, CK_SESSION_HANDLE session, const Craton__Object *object, const struct secret *value, struct physical *physical,
                    CK_OBJECT_HANDLE *out);
