/* Packing, unpacking and freeing a Request or a Reply without a walk over all the bodies that it
 * might have.
 *
 * protobuf-c visits every member of a oneof, at a cost that grows with each new kind of request.
 * Here it handles the head, which is all other fields, and the one body apart. The body's field
 * comes last, which any parser of protobuf accepts. Other messages are all head. For any thread. */
#pragma once
#include "common/messages/craton.pb-c.h"

struct envelope {
	const ProtobufCMessage *head; /* in `copy`, or the message itself */
	const ProtobufCMessage *body; /* NULL: none */
	uint32_t body_number;         /* of its field */
	size_t body_size, size;       /* packed */
	union {
		ProtobufCMessage base;
		Craton__Request request;
		Craton__Reply reply;
	} copy;
};

/* Measures the message, which must not change until the envelope is packed. */
void envelope_init(struct envelope *envelope, const ProtobufCMessage *message);
void envelope_pack(const struct envelope *envelope, uint8_t *out);
/* The same as protobuf_c_message_unpack, for any bytes. It is quick if they end with their only
 * body. */
ProtobufCMessage *envelope_unpack(const ProtobufCMessageDescriptor *descriptor,
                                  ProtobufCAllocator *allocator, size_t size, const uint8_t *data);
/* The same as protobuf_c_message_free_unpacked. Accepts NULL. */
void envelope_free(ProtobufCMessage *message, ProtobufCAllocator *allocator);
