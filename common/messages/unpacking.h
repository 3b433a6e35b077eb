/* Unpacking and freeing messages from an untrusted source. The memory for a message is limited,
 * because two bytes of a message can take up a hundred bytes of memory. */
#pragma once
#include "common/base/err.h"
#include "common/messages/craton.pb-c.h"
#include <stdbool.h>

/* A protobuf-c allocator with a memory limit. */
struct unpacking {
	/* The allocator to pass to one call of a protobuf-c unpack function. The unpacked message
	 * is freed without it, by passing NULL as the allocator to free_unpacked. */
	ProtobufCAllocator allocator;

	/* The number of bytes that may still be allocated. */
	size_t left;

	/* True if malloc has failed. It stays false if only the limit was reached. */
	bool has_no_memory;
};

/* Prepares `unpacking` for one message, which may allocate at most `limit` bytes in total. */
void unpacking_begin(struct unpacking *unpacking, size_t limit);

/* Returns the reason why the unpack function returned NULL. That is ERR_NO_MEMORY if malloc failed,
 * and ERR_MALFORMED if the message was invalid or exceeded the limit. */
enum err unpacking_failure(const struct unpacking *unpacking);

/* Wipes and frees `request`, which may contain PINs and plaintext. Accepts NULL. */
void request_free(Craton__Request *request);

/* Wipes and frees `reply`, which may contain plaintext. Accepts NULL. */
void reply_free(Craton__Reply *reply);

/* Unpacks a protobuf message that came from another process. Returns NULL if the message is
 * malformed, or would need far more memory than its size justifies. The caller frees the result
 * with protobuf-c's free_unpacked and the allocator `unpack_wiping`. The allocator may be NULL if
 * nothing in the message is secret. */
ProtobufCMessage *unpack(const ProtobufCMessageDescriptor *descriptor, const void *data,
                         size_t size);

/* An allocator for protobuf-c that wipes memory before it frees it. */
extern ProtobufCAllocator unpack_wiping;

/* Unpacks a request from the message bytes of a frame, or returns NULL if they are malformed. The
 * function is public for fuzzers and tests. */
Craton__Request *request_unpack(const void *data, size_t size);

/* Unpacks a reply from the message bytes of a frame, or returns NULL if they are malformed. The
 * function is public for fuzzers and tests. */
Craton__Reply *reply_unpack(const void *data, size_t size);
