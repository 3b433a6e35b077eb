/* Helpers for byte strings, and for moving bytes into and out of protobuf messages. */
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

/* Returns `text` without its const qualifier, for a string field of a protobuf message. Packing
 * only reads such a field. For NULL, the function returns an empty string. */
static inline char *wire_text(const char *text)
{
	return (char *)(uintptr_t)(text ? text : "");
}

/* Returns true if `a` and `b` have the same size and contents. Do not use it for secrets, because
 * its running time depends on the bytes. */
bool bytes_equal(struct bytes a, struct bytes b);

/* Returns the part of the big-endian `number` that follows its leading zeros, without copying. The
 * result is empty if the number is 0. */
struct bytes bytes_skip_zeros(struct bytes number);

/* Sets the message field `to` to a newly allocated copy of `data`, which the message then owns. The
 * field's pointer is not NULL, even if `size` is 0. Returns false, and changes nothing, if memory
 * runs out. */
bool wire_set_bytes(ProtobufCBinaryData *to, const void *data, size_t size);

/* Serialises `message` into newly allocated memory. The caller frees `out->data` with free().
 * Returns false if memory runs out. */
bool wire_pack(const ProtobufCMessage *message, ProtobufCBinaryData *out);

/* Serialises `message` and appends it to `out`. Returns false if `out` cannot grow. */
bool wire_pack_into(const ProtobufCMessage *message, struct buf *out);

/* Returns a deep copy of `message`, or NULL if memory runs out. The caller frees the copy with the
 * free_unpacked function of the message's type. */
void *wire_copy(const ProtobufCMessage *message);

/* A single allocation for a native PKCS#11 structure and all data that it points to. The same code
 * lays out the structure twice. The first pass only counts the bytes, and the second pass fills the
 * allocated memory. The size therefore cannot miss a part. */
struct block {
	/* The allocated memory, or NULL during the pass that only counts the bytes. */
	uint8_t *data;

	/* The number of bytes that the current pass has reserved so far. */
	size_t size;

	/* True if the pass that counts the bytes, or the pass that fills them, could not lay out
	 * everything. The two passes may then have differed, so the block must not be used. */
	bool failed;
};

/* Reserves `size` bytes in `block`, aligned for any type, and returns their address. A block is
 * laid out twice, and the first pass only counts the bytes to allocate. During that pass, the
 * function returns NULL. */
static inline void *block_take(struct block *block, size_t size)
{
	void *at = block->data ? block->data + block->size : NULL;
	size_t align = _Alignof(max_align_t);
	block->size += (size + align - 1) / align * align;
	return at;
}

/* Copies the bytes of `from` into `block` and returns the address of the copy. Returns NULL if
 * `from` is empty, and during the first pass over a block, which only counts the bytes to
 * allocate. */
void *block_copy(struct block *block, const ProtobufCBinaryData *from);
