/* Attributes of PKCS#11 3.2 that a key has without storing them, so that the keys of earlier releases have them too: CKA_ENCAPSULATE and CKA_DECAPSULATE
 * are true if the key's type has that use, and CKA_OBJECT_VALIDATION_FLAGS is 0. Keys of opaque types have only the attributes that they store. */
#pragma once
#include "wire/encoding/attributes.h"

/* The stored attribute, or else the implied one, which is static. NULL if there is neither. */
const Craton__Attribute *attribute_get_or_implied(const struct attribute_list *object, CK_ATTRIBUTE_TYPE type);
/* A flag's value, stored or implied. */
bool attribute_is_true(const struct attribute_list *object, CK_ATTRIBUTE_TYPE type);
