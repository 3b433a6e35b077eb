#include "wire/transport/unpacking.h"
#include <stdlib.h>

static void *allocate(void *context, size_t size)
{
	struct unpacking *unpacking = context;
	if (size > unpacking->left)
		return NULL;
	void *memory = malloc(size);
	if (memory)
		unpacking->left -= size;
	else
		unpacking->has_no_memory = true;
	return memory;
}

static void release(void *context, void *memory)
{
	(void)context;
	free(memory);
}

void unpacking_begin(struct unpacking *unpacking, size_t limit)
{
	*unpacking = (struct unpacking){ .allocator = { allocate, release, unpacking },
		                         .left = limit };
}

enum err unpacking_failure(const struct unpacking *unpacking)
{
	return unpacking->has_no_memory ? ERR_NO_MEMORY : ERR_MALFORMED;
}
