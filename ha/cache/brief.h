/* A brief is the set of attributes that the library caches for an object, so that calls such as
 * C_SignInit need no request. For a token object these are the few attributes that the node sent
 * in an ObjectBrief. For a session object they are all of its attributes.
 *
 * Thousands of keys of one kind have equal briefs, so token objects share them. A brief never
 * changes once it is in the cache. It is reference-counted, and many threads may use it at once. */
#pragma once
#include "ha/table.h"
#include "common/cryptoki/attribute/attributes.h"
#include <stdatomic.h>

/* The attributes that the library caches for an object. The fields after `attributes` are extracted
 * from that list once, because every use of a key needs them. */
struct brief {
	atomic_uint references;
	struct attribute_list attributes;

	/* The object's CKA_CLASS, or CKO_DATA if the attribute is missing. */
	CK_OBJECT_CLASS class;

	/* The object's CKA_KEY_TYPE, or KEY_TYPE_NONE if the attribute is missing. */
	CK_KEY_TYPE key_type;

	/* `modulus_size` is the length of an RSA key's modulus, and `secret_size` is a secret key's
	 * CKA_VALUE_LEN. Both are in bytes, and 0 if they do not apply or are unknown. */
	size_t modulus_size, secret_size;

	/* The value of CKA_ALLOWED_MECHANISMS. It is NULL if the attribute is missing or empty,
	 * which allows every mechanism. */
	const ProtobufCBinaryData *allowed;

	/* `is_private` is the value of CKA_PRIVATE, and `needs_pin` is the value of
	 * CKA_ALWAYS_AUTHENTICATE. A missing attribute counts as false. */
	bool is_private, needs_pin;

	/* The IV counters of an AES session key, which the object cache sets. The key's copies and
	 * changed versions share them, and so do keys with the same seal. The field is NULL for a
	 * token key and its session copies, because other processes use that key too. */
	struct iv_counters *iv_counters;
};

/* Creates a brief (an object's cached attributes, reference-counted) from a copy of the attributes
 * in `items`. The caller releases it with brief_release. Returns NULL if memory runs out, or if a
 * value is malformed for its attribute type. */
struct brief *brief_create(Craton__Attribute *const *items, size_t count);

/* Drops one reference, and frees the brief with the last reference. `brief` may be NULL. */
void brief_release(struct brief *brief);

/* A table of briefs (sets of cached attributes), through which objects with equal attributes share
 * one brief. It holds one reference to each brief. The table has no lock of its own, so the caller
 * must serialise all access. */
struct briefs {
	struct table by_hash;
};

/* Drops the table's reference to each brief (a shared set of cached attributes), and leaves the
 * table empty. Briefs that objects still use stay valid. */
void briefs_finish(struct briefs *briefs);

/* Returns the hash of the attributes in `items`, for briefs_share. The hash is never 0. */
uint64_t brief_hash(Craton__Attribute *const *items, size_t count);

/* Returns the shared brief (a set of cached attributes) that has exactly the attributes in `items`,
 * and creates it if the table has none. `hash` is the result of brief_hash for these attributes.
 * The caller releases the brief with brief_release. Returns NULL if memory runs out, or if a value
 * is malformed. */
struct brief *briefs_share(struct briefs *briefs, uint64_t hash, Craton__Attribute *const *items,
                           size_t count);
