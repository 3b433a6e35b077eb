/* The attributes that the library keeps of an object: the node's brief of a token object, all of a
 * session object. Thousands of keys of one kind have equal briefs, so objects share them. Immutable
 * once made; references are counted and safe from many threads. */
#pragma once
#include "ha/table.h"
#include "common/cryptoki/attributes.h"
#include <stdatomic.h>

struct brief {
	atomic_uint references;
	struct attribute_list attributes;
	/* Read from them once, because every use of a key needs these. */
	CK_OBJECT_CLASS class;            /* CKO_DATA if there is none */
	CK_KEY_TYPE key_type;             /* or KEY_TYPE_NONE */
	size_t modulus_size, secret_size; /* bytes; 0: the key has none, or it is unknown */
	/* CKA_ALLOWED_MECHANISMS; NULL: every mechanism, as for an empty list */
	const ProtobufCBinaryData *allowed;
	bool is_private, needs_pin; /* CKA_PRIVATE, CKA_ALWAYS_AUTHENTICATE */
};
/* Copies the attributes. NULL without memory, or if a value has not the form of its type. */
struct brief *brief_create(Craton__Attribute *const *items, size_t count);
void brief_release(struct brief *brief); /* accepts NULL */

/* The briefs that new objects can share; holds a reference to each. The caller locks. */
struct briefs {
	struct table by_hash;
};
void briefs_finish(struct briefs *briefs);
uint64_t brief_hash(Craton__Attribute *const *items, size_t count);
/* The brief with these attributes, which is made if there is none yet; the reference is the
 * caller's. NULL as above. */
struct brief *briefs_share(struct briefs *briefs, uint64_t hash, Craton__Attribute *const *items,
                           size_t count);
