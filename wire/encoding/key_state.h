/* Facts about a key that follow from its attributes, for the directory and for `craton key`. */
#pragma once
#include "wire/encoding/attributes.h"

/* The attributes that allow new ciphertexts, wraps and signatures. Retiring a key turns them off. */
#define KEY_PRODUCING_USES CKA_ENCRYPT, CKA_WRAP, CKA_SIGN, CKA_SIGN_RECOVER

bool key_is_producing(const struct attribute_list *key);
