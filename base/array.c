#include "base/array.h"
#include <stdint.h>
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
