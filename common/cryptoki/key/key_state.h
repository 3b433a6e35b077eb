/* Facts about a key that follow from its attributes. The directory, the node's attribute rules and
 * `craton key` share these definitions. */
#pragma once
#include "common/cryptoki/attribute/attributes.h"

#define KEY_USE_FLAG_COUNT 11

/* A table that pairs each use of a key, such as CKF_SIGN, with the attribute that permits it, such
 * as CKA_SIGN. Templates for a token list the attributes in this order. */
extern const struct key_use_flag {
	CK_FLAGS use;
	CK_ATTRIBUTE_TYPE type;
} key_use_flags[KEY_USE_FLAG_COUNT];

/* The vendor attribute of a session object that holds the object id of the token object from which
 * it was copied. Only a node sets this attribute, CKA_CRATON_SOURCE_LABEL and CKA_CRATON_SOURCE_ID.
 * A client cannot change them, because an HMAC covers the wrapped key and these attributes. */
#define CKA_CRATON_COPY_SOURCE (CKA_VENDOR_DEFINED | 0x03720001UL)

/* The most session copies that outlive their source when their own process destroys it. Their
 * CKA_CRATON_COPY_SOURCE is then empty (node/object/session_copy.h). */
#define COPIES_RELEASED_MAX 64

/* The CKA_LABEL of the token object from which a session object was copied. */
#define CKA_CRATON_SOURCE_LABEL (CKA_VENDOR_DEFINED | 0x03720002UL)

/* The CKA_ID of the token object from which a session object was copied. */
#define CKA_CRATON_SOURCE_ID (CKA_VENDOR_DEFINED | 0x03720003UL)

/* The attributes that allow a key to produce new ciphertexts, wrapped keys and signatures. Retiring
 * a key sets them to false. */
#define KEY_PRODUCING_USES CKA_ENCRYPT, CKA_WRAP, CKA_SIGN, CKA_SIGN_RECOVER, CKA_ENCAPSULATE

/* The attributes that the inventory (the list of objects for administrators and auditors) shows and
 * can be searched by. None of them holds a secret or the contents of an object. None allows a guess
 * at a secret to be tested, as CKA_CHECK_VALUE would. */
#define KEY_INVENTORY_ATTRIBUTES \
	KEY_PRODUCING_USES, CKA_DECRYPT, CKA_UNWRAP, CKA_VERIFY, CKA_VERIFY_RECOVER, CKA_DERIVE, \
		CKA_CLASS, CKA_UNIQUE_ID, CKA_LABEL, CKA_ID, CKA_KEY_TYPE, CKA_VALUE_LEN, \
		CKA_MODULUS, CKA_PUBLIC_EXPONENT, CKA_EC_PARAMS, CKA_EC_POINT, \
		CKA_PUBLIC_KEY_INFO, CKA_START_DATE, CKA_END_DATE, CKA_PRIVATE, CKA_MODIFIABLE, \
		CKA_DESTROYABLE, CKA_COPYABLE, CKA_SENSITIVE, CKA_ALWAYS_SENSITIVE, \
		CKA_EXTRACTABLE, CKA_NEVER_EXTRACTABLE, CKA_LOCAL, CKA_TRUSTED, \
		CKA_WRAP_WITH_TRUSTED, CKA_ALWAYS_AUTHENTICATE, CKA_PARAMETER_SET, CKA_DECAPSULATE

/* Returns true if `key` may still encrypt, wrap, sign or encapsulate, which means that one of
 * KEY_PRODUCING_USES is true. */
bool key_is_producing(const struct attribute_list *key);

/* Returns true if `key` is a token object, or a session copy of one. */
bool key_is_stored_or_copy(const struct attribute_list *key);

/* Returns true if the CKA_ALLOWED_MECHANISMS of `key` has `mechanism`, or is empty or missing. */
bool key_allows_mechanism(const struct attribute_list *key, CK_MECHANISM_TYPE mechanism);

/* Returns the attribute that links `key` to related keys. For a half of a key pair this is CKA_ID,
 * or CKA_LABEL if the id is missing or empty. For a secret key it is CKA_LABEL, which all versions
 * of the key share. Returns NULL if that attribute is missing or empty. */
const Craton__Attribute *key_find_link(const struct attribute_list *key);

/* ---- Implied attributes
 *
 * A key has some attributes of PKCS#11 3.2 without storing them, so that keys from earlier releases
 * have them too. CKA_ENCAPSULATE of a public key and CKA_DECAPSULATE of a private key are true if
 * the key type has that use. CKA_OBJECT_VALIDATION_FLAGS is 0. A key of a type whose attributes
 * only the token knows (KEY_LAYOUT_OPAQUE) has only the attributes that it stores. */

/* Returns the attribute `type` that `object` stores. If it stores none, the function returns the
 * value that the key type implies, in static memory, such as CKA_ENCAPSULATE true for an ML-KEM
 * public key. Returns NULL if there is neither. */
const Craton__Attribute *attribute_get_or_implied(const struct attribute_list *object,
                                                  CK_ATTRIBUTE_TYPE type);

/* Returns true if the boolean attribute `type` of `object` is true, whether it is stored or implied
 * by the key type. A missing attribute counts as false. */
bool attribute_is_true(const struct attribute_list *object, CK_ATTRIBUTE_TYPE type);
