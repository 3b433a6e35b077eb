/* Facts about a key that follow from its attributes, for the directory, the rules and `craton
 * key`. */
#pragma once
#include "common/cryptoki/attributes.h"

/* The flag that allows each use. Templates for a token have them in this order. */
#define KEY_USE_FLAG_COUNT 11
extern const struct key_use_flag {
	CK_FLAGS use;
	CK_ATTRIBUTE_TYPE type;
} key_use_flags[KEY_USE_FLAG_COUNT];

/* Of a session copy, from COPY_SOURCE_LEVEL on: the id, label and CKA_ID of the token object that
 * it comes from. Only a node sets them, under the seal. */
#define CKA_CRATON_COPY_SOURCE (CKA_VENDOR_DEFINED | 0x03720001UL)
#define CKA_CRATON_SOURCE_LABEL (CKA_VENDOR_DEFINED | 0x03720002UL)
#define CKA_CRATON_SOURCE_ID (CKA_VENDOR_DEFINED | 0x03720003UL)

/* The attributes that allow new ciphertexts, wraps and signatures. Retiring a key turns them
 * off. */
#define KEY_PRODUCING_USES CKA_ENCRYPT, CKA_WRAP, CKA_SIGN, CKA_SIGN_RECOVER, CKA_ENCAPSULATE

/* The attributes that an inventory shows, and by which it may be searched. None has a secret or the
 * contents of an object, or depends on one in a way that allows guessing, as CKA_CHECK_VALUE
 * does. */
#define KEY_INVENTORY_ATTRIBUTES \
	KEY_PRODUCING_USES, CKA_DECRYPT, CKA_UNWRAP, CKA_VERIFY, CKA_VERIFY_RECOVER, CKA_DERIVE, \
		CKA_CLASS, CKA_UNIQUE_ID, CKA_LABEL, CKA_ID, CKA_KEY_TYPE, CKA_VALUE_LEN, \
		CKA_MODULUS, CKA_PUBLIC_EXPONENT, CKA_EC_PARAMS, CKA_EC_POINT, \
		CKA_PUBLIC_KEY_INFO, CKA_START_DATE, CKA_END_DATE, CKA_PRIVATE, CKA_MODIFIABLE, \
		CKA_DESTROYABLE, CKA_COPYABLE, CKA_SENSITIVE, CKA_ALWAYS_SENSITIVE, \
		CKA_EXTRACTABLE, CKA_NEVER_EXTRACTABLE, CKA_LOCAL, CKA_TRUSTED, \
		CKA_WRAP_WITH_TRUSTED, CKA_ALWAYS_AUTHENTICATE, CKA_PARAMETER_SET, CKA_DECAPSULATE

bool key_is_producing(const struct attribute_list *key);
/* The attribute that a key shares with the other half of its pair: CKA_ID, or else CKA_LABEL. For a
 * secret key it is CKA_LABEL, which its versions share. NULL if that is empty. */
const Craton__Attribute *key_find_link(const struct attribute_list *key);

/* Attributes of PKCS#11 3.2 that a key has without storing them, so that the keys of earlier
 * releases have them too: CKA_ENCAPSULATE and CKA_DECAPSULATE are true if the key's type has that
 * use, and CKA_OBJECT_VALIDATION_FLAGS is 0. Keys of opaque types have only the attributes that
 * they store. */

/* The stored attribute, or else the implied one, which is static. NULL if there is neither. */
const Craton__Attribute *attribute_get_or_implied(const struct attribute_list *object,
                                                  CK_ATTRIBUTE_TYPE type);
/* A flag's value, stored or implied. */
bool attribute_is_true(const struct attribute_list *object, CK_ATTRIBUTE_TYPE type);
