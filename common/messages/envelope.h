/* Fast packing, unpacking and freeing of a Request or a Reply. Each of these messages has a oneof,
 * the body, with one member for each kind of request. protobuf-c visits every member of a oneof, so
 * its cost grows with each new kind.
 *
 * These functions avoid that cost. They pass two parts to protobuf-c separately: the one body that
 * is set, and the head, which consists of all other fields. The body is packed last, which any
 * protobuf parser accepts. A message of another type is treated as a head without a body. Any
 * thread may call these functions. */
#pragma once
#include "common/messages/craton.pb-c.h"

/* A protobuf message that envelope_init has split and measured for packing. The body is the member
 * that is set in the oneof of a Request or a Reply, and the head is all other fields. */
struct message_envelope {
	/* The fields outside the body. This points to `copy`, or to the message itself if that has
	 * no body. */
	const ProtobufCMessage *head;

	/* The message's body (the member of its oneof that is set), or NULL if it has none. */
	const ProtobufCMessage *body;

	/* The protobuf field number of the body. */
	uint32_t body_number;

	/* The packed sizes of the body and of the whole message, in bytes. */
	size_t body_size, size;

	/* A shallow copy of the message, with a descriptor that leaves out the body. */
	union {
		ProtobufCMessage base;
		Craton__Request request;
		Craton__Reply reply;
	} copy;
};

/* Prepares `envelope` for packing `message`, and computes `envelope->size`. The message must not
 * change until it has been packed. */
void envelope_init(struct message_envelope *envelope, const ProtobufCMessage *message);

/* Writes the packed message to `out`, which must have room for `envelope->size` bytes. */
void envelope_pack(const struct message_envelope *envelope, uint8_t *out);

/* Gives the same result as protobuf_c_message_unpack for any input. It is faster if `data` is a
 * Request or a Reply that has exactly one member of its oneof, as its last field. */
ProtobufCMessage *envelope_unpack(const ProtobufCMessageDescriptor *descriptor,
                                  ProtobufCAllocator *allocator, size_t size, const uint8_t *data);

/* Frees `message` as protobuf_c_message_free_unpacked does, but faster. Accepts NULL. */
void envelope_free(ProtobufCMessage *message, ProtobufCAllocator *allocator);
