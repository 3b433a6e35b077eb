#include "common/messages/bytes.h"
#include <stdlib.h>
#include <string.h>

bool bytes_equal(struct bytes a, struct bytes b)
{
	return a.size == b.size && (!a.size || memcmp(a.data, b.data, a.size) == 0);
}

struct bytes bytes_skip_zeros(struct bytes number)
{
	while (number.size && *(const uint8_t *)number.data == 0)
		number = (struct bytes){ (const uint8_t *)number.data + 1, number.size - 1 };
	return number;
}

bool wire_set_bytes(ProtobufCBinaryData *to, const void *data, size_t size)
{
	uint8_t *copy = malloc(size ? size : 1);
	if (!copy)
		return false;

	if (size)
		memcpy(copy, data, size);
	*to = (ProtobufCBinaryData){ size, copy };
	return true;
}

void *block_copy(struct block *block, const ProtobufCBinaryData *from)
{
	void *at = from->len ? block_take(block, from->len) : NULL;
	if (at)
		memcpy(at, from->data, from->len);
	return at;
}

bool wire_pack(const ProtobufCMessage *message, ProtobufCBinaryData *out)
{
	out->data = malloc(protobuf_c_message_get_packed_size(message) + 1);
	out->len = 0;
	if (!out->data)
		return false;

	out->len = protobuf_c_message_pack(message, out->data);
	return true;
}

bool wire_pack_into(const ProtobufCMessage *message, struct buf *out)
{
	uint8_t *at = buf_extend(out, protobuf_c_message_get_packed_size(message));
	if (at)
		protobuf_c_message_pack(message, at);
	return at != NULL;
}

void *wire_copy(const ProtobufCMessage *message)
{
	ProtobufCBinaryData packed;
	void *copy = NULL;
	if (wire_pack(message, &packed))
		copy = protobuf_c_message_unpack(message->descriptor, NULL, packed.len,
		                                 packed.data);

	free(packed.data);
	return copy;
}
