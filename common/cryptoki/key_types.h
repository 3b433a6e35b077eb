/* Key types: one row for each, with all that library and node know of it (PKCS#11 3.2, chapter 6).
 * No private or secret key of a type without a row is created: nothing would say which of its
 * attributes are secret.
 *
 * A new type needs its row, its mechanisms (mechanism_table.c), and attribute rules for its layout
 * (node/rules/rules_tables.c). */
#pragma once
#include "common/base/crypto/digest.h"
#include "common/cryptoki/cryptoki.h"
#include "common/cryptoki/attributes.h"
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

/* Types with the same attributes. */
enum key_layout {
	KEY_LAYOUT_RSA = 1,
	KEY_LAYOUT_CURVE,
	KEY_LAYOUT_DSA,
	KEY_LAYOUT_DH,
	KEY_LAYOUT_X9_42,
	KEY_LAYOUT_PARAMETER_SET, /* ML-DSA, ML-KEM, SLH-DSA (parameter_set.h) */
	KEY_LAYOUT_SIZED_SECRET,  /* the template says its length */
	KEY_LAYOUT_FIXED_SECRET,  /* the type does */
	KEY_LAYOUT_OPAQUE,        /* only the token knows its attributes */
};

enum part_need { PART_ABSENT, PART_OPTIONAL, PART_REQUIRED };

/* An attribute that is no secret, and that the node reads from the token for a new key. */
struct key_part {
	CK_ATTRIBUTE_TYPE type;
	const char *number; /* OpenSSL's name for it, if it is a number of the public key */
	/* a part of both keys of a pair has the same value in each */
	enum part_need in_public, in_private, in_secret, in_parameters;
};
#define KEY_PARTS_MAX 4

/* A key with which the survey tries the type. */
struct key_example {
	const char *name; /* for operators, and in `craton status --json`: "EC P-256" */
	/* bits of a pair, bytes of a secret; 0: the type or the parameter set has one length */
	CK_ULONG size;
	struct bytes curve;     /* CKA_EC_PARAMS */
	CK_ULONG parameter_set; /* CKA_PARAMETER_SET; 0: the type has none */
};
#define KEY_EXAMPLES_MAX 4

#define KEY_SIZES_MAX 3

struct key_type {
	CK_KEY_TYPE type;
	enum key_layout layout;
	/* CKF_SIGN …: all that its mechanisms do. Strict tokens refuse the attribute of another
	 * use, even if false */
	CK_FLAGS uses;
	/* KEY_PARTS_MAX of them; those that are all zero are unused */
	const struct key_part *parts;
	const char *algorithm;        /* OpenSSL's name for a public key that consists of numbers */
	uint8_t sizes[KEY_SIZES_MAX]; /* of a secret, in bytes; all zero: any */
	CK_MECHANISM_TYPE check; /* encrypts a block of zeros to give CKA_CHECK_VALUE; 0: none */

	/* those without a name are unused; with none, the next three are too */
	struct key_example examples[KEY_EXAMPLES_MAX];
	CK_MECHANISM_TYPE generation;
	CK_FLAGS main_uses; /* for which a sample key is made */
	/* does one of them without a parameter, with the same result each time; 0: none */
	CK_MECHANISM_TYPE repeatable;
};

/* NULL if the type has no row. All vendor-defined types share one. */
const struct key_type *key_type_find(CK_KEY_TYPE type);
/* The row of an object's CKA_KEY_TYPE. Earlier releases stored keys of types without a row; these
 * are treated like a vendor's. Never NULL. */
const struct key_type *key_type_of(const struct attribute_list *object);
const struct key_type *key_types_all(size_t *count);

/* False for secret keys, and for the opaque layout, whose keys may be of any class. */
bool key_type_is_pair(const struct key_type *type);
bool key_type_takes_size(const struct key_type *type, uint64_t size);
/* NULL if objects of this type and class have no such part. Opaque types may have those of any
 * other, except for CKA_PARAMETER_SET. */
const struct key_part *key_type_find_part(const struct key_type *type, CK_OBJECT_CLASS class,
                                          CK_ATTRIBUTE_TYPE attribute);
enum part_need key_part_need(const struct key_part *part, CK_OBJECT_CLASS class);
