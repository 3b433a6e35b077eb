/* What objects are found by: for each searchable attribute a row (slot, type, hash of the value,
 * id). */
#pragma once
#include "common/base/crypto/digest.h"
#include "common/cryptoki/attributes.h"

struct search_key {
	CK_ATTRIBUTE_TYPE type;
	uint64_t value; /* the first bytes of the value's SHA-256; equal values, equal hashes */
};
#define SEARCH_KEYS_MAX 16

/* The keys of the searchable, non-empty attributes in a list, those first that tend to single out
 * one object. */
size_t search_keys(const struct attribute_list *attributes,
                   struct search_key keys[SEARCH_KEYS_MAX]);
uint64_t search_hash(struct bytes value);

struct database;
struct id;
/* Counts the key's rows after the id `after` (NULL: all), up to `limit`. */
enum err search_count_rows(struct database *reader, uint32_t slot, const struct search_key *key,
                           const struct id *after, uint64_t limit, uint64_t *count);
/* The keys for a search, each of which leads to all objects that match the template: a number or
 * point has the key of the form in which the slot stores it, and no key if the slot has several
 * forms of it. */
enum err search_find_keys(struct database *reader, uint32_t slot,
                          const struct attribute_list *wanted,
                          struct search_key keys[SEARCH_KEYS_MAX], size_t *count);
