/* Memory for unpacking a message of unknown origin, up to a limit: two bytes of it can take up a
 * hundred bytes of memory. */
#pragma once
#include "base/err.h"
#include <protobuf-c/protobuf-c.h>
#include <stdbool.h>

struct unpacking {
	/* for one *__unpack; what that gives is freed without it: *__free_unpacked(message,
	 * NULL) */
	ProtobufCAllocator allocator;
	size_t left; /* bytes */
	bool has_no_memory;
};
void unpacking_begin(struct unpacking *unpacking, size_t limit); /* bytes */
/* Why *__unpack gave NULL: ERR_NO_MEMORY or ERR_MALFORMED. */
enum err unpacking_failure(const struct unpacking *unpacking);
