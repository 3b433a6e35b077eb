/* The index by which C_FindObjects finds objects. The table `search` has one row for each
 * searchable attribute of each object, such as CKA_ID or CKA_LABEL. A row consists of the slot, the
 * attribute's type, a hash of its value, and the object's id. Hashes can collide, so the index only
 * yields candidates, which the caller compares with the whole template. */
#pragma once
#include "common/base/crypto/digest.h"
#include "common/cryptoki/attribute/attributes.h"

/* One attribute in the form in which the search index stores it. */
struct search_key {
	CK_ATTRIBUTE_TYPE type;

	/* The hash of the attribute's value (search_hash). Equal values have equal hashes. */
	uint64_t value;
};

/* An upper bound on the number of searchable attributes of one object. */
#define SEARCH_KEYS_MAX 17

/* Fills `keys` with a search key for each attribute in `attributes` that is searchable and not
 * empty, and returns their number. Attributes that tend to identify a single object, such as
 * CKA_ID, come first. */
size_t search_keys(const struct attribute_list *attributes,
                   struct search_key keys[SEARCH_KEYS_MAX]);

/* The key under which the index lists all resident keys of a slot. Its type is that of no
 * searchable attribute, so no template leads to it. */
extern const struct search_key search_resident_key;

/* The key under which the index lists the master keys that have a period and may encrypt. */
extern const struct search_key search_period_key;

/* Fills `keys` with all keys under which the index lists `object`, and returns their number. */
size_t search_object_keys(const Craton__Object *object, struct search_key keys[SEARCH_KEYS_MAX]);

/* Returns the first 8 bytes of the SHA-256 of `value`, as a big-endian number. */
uint64_t search_hash(struct bytes value);

/* Returns the search key of an attribute whose value is a number, such as CKA_CLASS. */
struct search_key search_key_of_number(CK_ATTRIBUTE_TYPE type, CK_ULONG number);

struct database;

/* Sets *count to the number of objects in `slot` that the index lists under `key`, but stops
 * counting at `limit`. */
enum err search_count_rows(struct database *reader, uint32_t slot, const struct search_key *key,
                           uint64_t limit, uint64_t *count);

/* Fills `keys` with the search keys for the template `wanted`, and sets *count to their number.
 * Each key alone leads to all matching objects of `slot`, so the caller can pick the most
 * selective.
 *
 * A big integer or an EC point can be encoded in several ways. Its key is made from the encoding
 * that the slot's objects use. If they use more than one encoding of the value, that attribute gets
 * no key. */
enum err search_find_keys(struct database *reader, uint32_t slot,
                          const struct attribute_list *wanted,
                          struct search_key keys[SEARCH_KEYS_MAX], size_t *count);
