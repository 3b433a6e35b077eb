/* Memory for unpacking a message of unknown origin, up to a limit: two bytes of it can take up a
 * hundred bytes of memory. */
#pragma once
#include "common/base/err.h"
#include "common/messages/craton.pb-c.h"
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

/* Wipe the message before freeing it, because it may contain PINs and plaintext. Accept NULL. */
void request_free(Craton__Request *request);
void reply_free(Craton__Reply *reply);
/* Unpacks a message from another process. NULL if it is malformed, or would need far more memory
 * than its size justifies. The caller frees it with protobuf-c's free_unpacked and unpack_wiping,
 * or NULL instead of unpack_wiping if nothing in the message is secret. */
ProtobufCMessage *unpack(const ProtobufCMessageDescriptor *descriptor, const void *data,
                         size_t size);
extern ProtobufCAllocator unpack_wiping;
/* Unpack the message of a frame, for fuzzers and tests. NULL if it is malformed. */
Craton__Request *request_unpack(const void *data, size_t size);
Craton__Reply *reply_unpack(const void *data, size_t size);
