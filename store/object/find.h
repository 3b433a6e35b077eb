/* A search of a slot's objects in which the caller compares the attributes. Otherwise it works like
 * directory_find and directory_find_in_order (store/directory.h), which are its short forms. */
#pragma once
#include "common/cryptoki/attribute/attribute_match.h"
#include "store/directory.h"
#include "store/sql/search.h"

/* A replacement for attributes_match. It may differ only for flags, because the candidates come
 * from an index of the other attributes. */
typedef bool find_matcher(const void *context, const struct attribute_list *object,
                          const struct attribute_list *wanted, struct match_cache *cache);

struct find_query {
	uint32_t slot;
	const struct attribute_list *wanted;
	bool with_private;
	uint32_t count_max;

	/* The search goes in the order of creation after `place`, or else by id. */
	bool is_in_order;
	uint64_t place;

	/* NULL stands for attributes_match. */
	find_matcher *matcher;
	const void *context;
};

enum err directory_find_page(struct directory *directory, const struct find_query *query,
                             Craton__FindReply *out);

/* Counts the objects in `slot` for which `is_counted` returns true. It examines only the candidates
 * that the index lists under `key` (store/sql/search.h). */
enum err directory_count_objects(struct directory *directory, uint32_t slot, struct search_key key,
                                 bool (*is_counted)(const Craton__Object *object), uint64_t *out);
