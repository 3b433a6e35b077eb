/* Bytes into a message, and out of it. */
#pragma once
#include "common/base/buf.h"
#include "common/base/crypto/digest.h"
#include <protobuf-c/protobuf-c.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

static inline struct bytes bytes_of_buf(const struct buf *buf)
{
	return (struct bytes){ buf->data, buf->size };
}

static inline struct bytes bytes_of_field(ProtobufCBinaryData field)
{
	return (struct bytes){ field.data, field.len };
}

/* A text as a message's field, which is not const although packing only reads it. NULL gives an
 * empty one. */
static inline char *wire_text(const char *text)
{
	return (char *)(uintptr_t)(text ? text : "");
}

/* Not for secrets: the time depends on the bytes. */
bool bytes_equal(struct bytes a, struct bytes b);
/* A view of a big-endian number without its leading zeros; empty for 0. */
struct bytes bytes_skip_zeros(struct bytes number);
/* A copy, the message's own; never NULL. False without memory: nothing has changed. */
bool wire_set_bytes(ProtobufCBinaryData *to, const void *data, size_t size);
/* Packs the message into a block for free(). False without memory. */
bool wire_pack(const ProtobufCMessage *message, ProtobufCBinaryData *out);
/* Packs it at the end of the buffer. False if that has failed. */
bool wire_pack_into(const ProtobufCMessage *message, struct buf *out);
/* A copy of the message and all its parts, for its free_unpacked. NULL without memory. */
void *wire_copy(const ProtobufCMessage *message);

/* One block of memory for a native structure and all it points to. The same walk lays it out twice:
 * first to count, then to fill, so nothing of it can be forgotten. */
struct block {
	uint8_t *data; /* NULL while counting */
	size_t size;
	bool failed; /* a walk could not go all the way: the two may not have gone the same */
};

/* Room for `size` bytes, aligned for anything; NULL while counting. */
static inline void *block_take(struct block *block, size_t size)
{
	void *at = block->data ? block->data + block->size : NULL;
	size_t align = _Alignof(max_align_t);
	block->size += (size + align - 1) / align * align;
	return at;
}
/* A copy in the block; NULL for none, and while counting. */
void *block_copy(struct block *block, const ProtobufCBinaryData *from);
