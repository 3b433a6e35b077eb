#include "common/base/array.h"
#include <stdlib.h>
#include <string.h>

bool array_reserve(void *address_of_items, size_t count, size_t item_size)
{
	if (count > SIZE_MAX / 2)
		return false;
	size_t capacity = count > 1 ? (SIZE_MAX >> __builtin_clzl(count - 1)) + 1 : 1;
	void *items;
	memcpy(&items, address_of_items, sizeof items);
	items = reallocarray(items, capacity, item_size);
	if (items)
		memcpy(address_of_items, &items, sizeof items);
	return items != NULL;
}

int array_compare_keys(const void *first, const void *second)
{
	uint64_t left = *(const uint64_t *)first, right = *(const uint64_t *)second;
	return left < right ? -1 : left > right;
}

size_t array_find_key(const void *items, size_t count, size_t item_size, uint64_t key)
{
	size_t low = 0, high = count;
	while (low < high) {
		size_t middle = low + (high - low) / 2;
		if (array_compare_keys((const char *)items + middle * item_size, &key) < 0)
			low = middle + 1;
		else
			high = middle;
	}
	return low;
}
