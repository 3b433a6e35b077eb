/* The table of key types (PKCS#11 3.2, chapter 6). Each type has one row, with everything that the
 * library and the node know about it. A private or secret key whose type has no row cannot be
 * created, because it would be unknown which of its attributes are secret.
 *
 * To add a type, add its row, its mechanisms (common/cryptoki/mechanism/mechanism_table.c), and
 * attribute rules for its layout (node/rules/rules_tables.c). */
#pragma once
#include "common/base/crypto/digest.h"
#include "common/cryptoki/cryptoki.h"
#include "common/cryptoki/attribute/attributes.h"
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

/* A layout is a group of key types that have the same attributes. */
enum key_layout {
	KEY_LAYOUT_RSA = 1,
	KEY_LAYOUT_CURVE,
	KEY_LAYOUT_DSA,
	KEY_LAYOUT_DH,
	KEY_LAYOUT_X9_42,

	/* The layout of ML-DSA, ML-KEM and SLH-DSA keys, which have a CKA_PARAMETER_SET
	 * (common/cryptoki/key/parameter_set.h). */
	KEY_LAYOUT_PARAMETER_SET,

	/* The layout of secret keys whose length the template chooses, such as AES keys. */
	KEY_LAYOUT_SIZED_SECRET,

	/* The layout of secret keys whose type fixes their length, such as DES3 keys. */
	KEY_LAYOUT_FIXED_SECRET,

	/* The layout of key types whose attributes only the token knows, such as vendor-defined
	 * types. */
	KEY_LAYOUT_OPAQUE,
};

/* This value says whether objects of a class never have, may have or must have an attribute. */
enum part_need { PART_ABSENT, PART_OPTIONAL, PART_REQUIRED };

/* A part of a key is an attribute that is not secret, and that the node reads from the token after
 * creating the key. CKA_MODULUS is an example. */
struct key_part {
	CK_ATTRIBUTE_TYPE type;

	/* OpenSSL's parameter name for the attribute if it is a big integer of the public key, and
	 * otherwise NULL. */
	const char *number;

	/* These four fields say whether a public key, a private key, a secret key and a domain
	 * parameters object have the attribute. If both keys of a pair have it, its value is the
	 * same in both. */
	enum part_need in_public, in_private, in_secret, in_parameters;
};
#define KEY_PARTS_MAX 4

/* The description of a test key that a node generates to find out whether its token supports the
 * key type. */
struct key_example {
	/* The name that operators see, also in `craton status --json`, such as "EC P-256". */
	const char *name;

	/* The key's size, in bits for a key pair and in bytes for a secret key. It is 0 if the key
	 * type or the parameter set fixes the size. */
	CK_ULONG size;

	/* The key's CKA_EC_PARAMS. It is empty if the key type has no curve. */
	struct bytes curve;

	/* The key's CKA_PARAMETER_SET, or 0 if the key type has no parameter sets. */
	CK_ULONG parameter_set;
};
#define KEY_EXAMPLES_MAX 4

#define KEY_SIZES_MAX 3

/* One row of the table of key types. */
struct key_type {
	CK_KEY_TYPE type;
	enum key_layout layout;

	/* The flags, such as CKF_SIGN, of all operations that the type's mechanisms perform. Strict
	 * tokens refuse a template that has the attribute of any other use, even if it is false. */
	CK_FLAGS uses;

	/* The attributes that the node reads from the token for a new key. The array has
	 * KEY_PARTS_MAX elements, and unused elements are all zero. */
	const struct key_part *parts;

	/* OpenSSL's name of the algorithm, such as "RSA", if the public key consists of big
	 * integers. Otherwise it is NULL. */
	const char *algorithm;

	/* The valid lengths of a secret key, in bytes. If all are zero, any length is valid. */
	uint8_t sizes[KEY_SIZES_MAX];

	/* The mechanism that computes CKA_CHECK_VALUE by encrypting a block of zeros, or 0 if there
	 * is none. */
	CK_MECHANISM_TYPE check;

	/* The keys with which a node tests whether its token supports this type. Elements without a
	 * name are unused. If the type has no such test key, the fields `generation`, `main_uses`
	 * and `repeatable` are unused too. */
	struct key_example examples[KEY_EXAMPLES_MAX];

	/* The mechanism that generates a key or a key pair of this type. */
	CK_MECHANISM_TYPE generation;

	/* The uses, as CKF_ flags, that a node permits for a key of this type which it generates to
	 * test its token. */
	CK_FLAGS main_uses;

	/* A mechanism with which a node can test a key of this type, or 0 if there is none. It
	 * performs one of the operations in `main_uses`, takes no parameter, and always gives the
	 * same result for the same input. */
	CK_MECHANISM_TYPE repeatable;
};

/* Returns the table's row for `type`, or NULL if there is none. All vendor-defined types share one
 * row. */
const struct key_type *key_type_find(CK_KEY_TYPE type);

/* Returns the table's row for the CKA_KEY_TYPE of `object`, and never NULL. Earlier releases stored
 * keys of types that have no row. Such keys get the row of the vendor-defined types. */
const struct key_type *key_type_of(const struct attribute_list *object);

/* Returns the table as an array of `*count` rows. The row of the vendor-defined types is not
 * included. */
const struct key_type *key_types_all(size_t *count);

/* Returns true if keys of this type come as a public and a private key. Returns false for secret
 * key types, and for types that only the token knows (KEY_LAYOUT_OPAQUE), whose keys may be of any
 * class. */
bool key_type_is_pair(const struct key_type *type);

/* Returns true if a secret key of this type may be `size` bytes long. A size of 0 is never
 * valid. */
bool key_type_takes_size(const struct key_type *type, uint64_t size);

/* Returns the description of `attribute` if it is a non-secret attribute that the node reads from
 * the token after creating an object of this `type` and `class`, such as CKA_MODULUS. Otherwise
 * returns NULL. A type that only the token knows (KEY_LAYOUT_OPAQUE) may have such attributes of
 * any other type, except for CKA_PARAMETER_SET. */
const struct key_part *key_type_find_part(const struct key_type *type, CK_OBJECT_CLASS class,
                                          CK_ATTRIBUTE_TYPE attribute);

/* Returns whether objects of this `class` never have, may have or must have the attribute
 * `part`. */
enum part_need key_part_need(const struct key_part *part, CK_OBJECT_CLASS class);
