/* Arrays: the length of a fixed one, and room in one that grows. */
#pragma once
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#define COUNT(array) (sizeof(array) / sizeof *(array))

/* Makes room for `count` items in `items`, which is NULL or from malloc. The room doubles, so
 * appending takes linear time without a field for the capacity. False without memory: `items` is
 * unchanged. Not for secrets, because the old block is not wiped. */
#define ARRAY_RESERVE(items, count) array_reserve(&(items), (count), sizeof(__typeof__(*(items))))
/* Appends an item, and counts it. False without memory: nothing has changed, and the item has not
 * been evaluated. */
#define ARRAY_APPEND(items, count, ...) \
	(ARRAY_RESERVE(items, (count) + 1) && ((items)[count] = (__VA_ARGS__), ++(count)))

bool array_reserve(void *address_of_items, size_t count, size_t item_size);

/* For items that begin with a uint64_t key, and are sorted by it: the order for qsort and bsearch,
 * and the index of the first whose key is not below `key`. */
int array_compare_keys(const void *first, const void *second);
size_t array_find_key(const void *items, size_t count, size_t item_size, uint64_t key);
