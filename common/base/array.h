/* Helpers for C arrays: counting the items of a fixed array, growing an allocated array, and
 * searching a sorted array. */
#pragma once
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#define COUNT(array) (sizeof(array) / sizeof *(array))

/* Marks an array of bytes that a string literal fills completely, with no room for the final NUL.
 * The compiler warns of such an array unless it has this mark. */
#if __has_attribute(nonstring)
#define UNTERMINATED __attribute__((nonstring))
#else
#define UNTERMINATED
#endif

/* Reallocates `items` so that it can hold `count` items. `items` must be NULL or come from malloc.
 * The capacity is rounded up to a power of two, so repeated appending takes linear time, and the
 * caller need not store the capacity.
 *
 * Yields false if memory runs out, and `items` is then unchanged. Do not use this macro for
 * secrets, because the old block is not wiped. */
#define ARRAY_RESERVE(items, count) array_reserve(&(items), (count), sizeof(__typeof__(*(items))))

/* Appends the last argument to the array `items`, and increments `count`. Yields false if memory
 * runs out. Nothing has changed then, and the new item has not been evaluated. */
#define ARRAY_APPEND(items, count, ...) \
	(ARRAY_RESERVE(items, (count) + 1) && ((items)[count] = (__VA_ARGS__), ++(count)))

/* Implements ARRAY_RESERVE. `address_of_items` is the address of the pointer to the array. */
bool array_reserve(void *address_of_items, size_t count, size_t item_size);

/* Compares two items that each begin with a uint64_t key. Pass it to qsort or bsearch for ascending
 * order. */
int array_compare_keys(const void *first, const void *second);

/* Returns the index of the first item whose key is at least `key`, or `count` if there is none.
 * Each item must begin with a uint64_t key, and the array must be sorted by that key. */
size_t array_find_key(const void *items, size_t count, size_t item_size, uint64_t key);
