/* Reads the objects that an owner has in a token: private and secret keys, and their companions. A
 * companion is a public key or certificate that an application finds together with a private key.
 * No secret attribute is ever requested. */
#pragma once
#include "backend/token/key_source.h"
#include "common/cryptoki/key/resident_key.h"

/* The attributes with which an owner locks a companion. Those of a key are not read. */
#define OWNER_LOCK_TYPES CKA_MODIFIABLE, CKA_COPYABLE, CKA_DESTROYABLE

struct owner_object {
	/* The token's handle. It comes first, so that array_compare_keys sorts by it. */
	uint64_t handle;

	struct attribute_list attributes;
};

/* The objects that one search has read. The caller sets `source` and `generation`, and zeroes the
 * rest. */
struct owner_objects {
	struct key_source *source;
	uint64_t generation;

	struct owner_object *list;
	size_t count;

	/* The index by id, label and subject, which owner_objects_load_companions builds. */
	struct owner_link *links;
	size_t link_count;
};

/* Adds the token objects of `class` that have the attributes in `match`, unless the list has them
 * already. Returns the token's code. */
CK_RV owner_objects_load(struct owner_objects *objects, CK_OBJECT_CLASS class,
                         const struct attribute_list *match);

/* Fills the empty list `objects` with at least the companions of all `keys`. */
CK_RV owner_objects_load_companions(struct owner_objects *objects,
                                    const struct owner_objects *keys);

void owner_objects_finish(struct owner_objects *objects);

/* The companions of one key. */
struct companions {
	struct attribute_list list[ATTACH_COPIES_MAX];

	/* The first `named_count` have the key's CKA_ID, or else its label. That is only a claim,
	 * so they may hold another public key. The others are the certificates of their issuers. */
	size_t count, named_count;
};

/* Finds the companions of `key` in the result of owner_objects_load_companions. The lists in `out`
 * point into `objects`. */
void owner_objects_find_companions(const struct owner_objects *objects,
                                   const struct attribute_list *key, struct companions *out);

/* Returns the public key that the `attributes` of a key or certificate state, or NULL if they state
 * none. The caller frees it with EVP_PKEY_free. */
EVP_PKEY *owner_object_make_public_key(const struct attribute_list *attributes);

/* Mixes all `attributes` into the running hash `digest`. */
void owner_object_hash(const struct attribute_list *attributes, uint8_t digest[SHA256_SIZE]);
