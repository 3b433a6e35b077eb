/* protobuf-c's own packing and unpacking are the reference. */
#include "common/messages/envelope.h"
#include "tests/check.h"
#include <stdlib.h>
#include <string.h>

#define PACKED_SIZE_MAX 40000

static size_t live_blocks;

static void *allocate_counted(void *context, size_t size)
{
	(void)context;
	live_blocks++;
	return malloc(size);
}

static void free_counted(void *context, void *block)
{
	(void)context;
	live_blocks--;
	free(block);
}

static ProtobufCAllocator counting = { allocate_counted, free_counted, NULL };

static void check_round_trip(const ProtobufCMessage *message)
{
	static uint8_t expected[PACKED_SIZE_MAX];
	static uint8_t packed[PACKED_SIZE_MAX];
	struct message_envelope envelope;
	size_t size = protobuf_c_message_pack(message, expected);
	envelope_init(&envelope, message);
	CHECK_EQUAL(envelope.size, size);
	packed[size] = 0xee;
	envelope_pack(&envelope, packed);
	CHECK_EQUAL(packed[size], 0xee);
	ProtobufCMessage *unpacked = envelope_unpack(message->descriptor, &counting, size, packed);
	CU_ASSERT_PTR_NOT_NULL_FATAL(unpacked);
	CHECK_EQUAL(protobuf_c_message_pack(unpacked, packed), size);
	CHECK_EQUAL(memcmp(packed, expected, size), 0);
	envelope_free(unpacked, &counting);
	CHECK_EQUAL(live_blocks, 0);
}

/* Each field gets the number 1, or bytes that are also a message with an unknown field. */
static size_t write_field(uint8_t *out, const ProtobufCFieldDescriptor *field)
{
	bool is_number = field->type != PROTOBUF_C_TYPE_MESSAGE &&
	                 field->type != PROTOBUF_C_TYPE_BYTES &&
	                 field->type != PROTOBUF_C_TYPE_STRING;
	uint32_t tag = field->id << 3 | (is_number ? PROTOBUF_C_WIRE_TYPE_VARINT
	                                           : PROTOBUF_C_WIRE_TYPE_LENGTH_PREFIXED);
	const uint8_t bytes[] = {
		(uint8_t)(tag | 0x80), (uint8_t)(tag >> 7), is_number ? 1 : 3, 0xf8, 0x7f, 1
	};
	size_t size = is_number ? 3 : sizeof bytes;
	memcpy(out, bytes, size);
	return size;
}

static void check_each_body(const ProtobufCMessageDescriptor *type)
{
	uint8_t bytes[1000] = { 0xf8, 0x7f, 1 }; /* an unknown field */
	size_t head_size = 3;
	for (unsigned i = 0; i < type->n_fields; i++)
		if (!(type->fields[i].flags & PROTOBUF_C_FIELD_FLAG_ONEOF))
			head_size += write_field(bytes + head_size, &type->fields[i]);
	for (unsigned i = 0; i < type->n_fields; i++) {
		ProtobufCMessage *message = protobuf_c_message_unpack(
			type, NULL, head_size + write_field(bytes + head_size, &type->fields[i]),
			bytes);
		CU_ASSERT_PTR_NOT_NULL_FATAL(message);
		check_round_trip(message);
		protobuf_c_message_free_unpacked(message, NULL);
	}
}

static void every_field_of_a_request_survives(void)
{
	check_each_body(&craton__request__descriptor);
}

static void every_field_of_a_reply_survives(void)
{
	check_each_body(&craton__reply__descriptor);
}

static void body_survives_at_each_width_of_its_length(void)
{
	static uint8_t data[20000];
	static const size_t sizes[] = { 0, 125, 126, 16380, 16381, sizeof data };
	Craton__RandomReply body = CRATON__RANDOM_REPLY__INIT;
	Craton__Reply reply = CRATON__REPLY__INIT;
	reply.body_case = CRATON__REPLY__BODY_RANDOM;
	check_round_trip(&reply.base);
	reply.random = &body;
	for (size_t i = 0; i < sizeof sizes / sizeof *sizes; i++) {
		body.data = (ProtobufCBinaryData){ sizes[i], data };
		check_round_trip(&reply.base);
		check_round_trip(&body.base);
	}
}

static void check_same_verdict(const uint8_t *bytes, size_t size)
{
	uint8_t expected[100];
	uint8_t packed[sizeof expected];
	ProtobufCMessage *reference = protobuf_c_message_unpack(&craton__request__descriptor, NULL,
	                                                        size, bytes);
	ProtobufCMessage *message = envelope_unpack(&craton__request__descriptor, &counting, size,
	                                            bytes);
	CHECK_EQUAL(message != NULL, reference != NULL);
	if (message && reference) {
		size_t packed_size = protobuf_c_message_pack(reference, expected);
		CHECK_EQUAL(protobuf_c_message_pack(message, packed), packed_size);
		CHECK_EQUAL(memcmp(packed, expected, packed_size), 0);
	}
	protobuf_c_message_free_unpacked(reference, NULL);
	envelope_free(message, &counting);
	CHECK_EQUAL(live_blocks, 0);
}

static void changed_or_cut_request_is_read_as_by_protobuf_c(void)
{
	/* A slot, a ticket, a Random, and then a Hello as a second body. */
	static const uint8_t request[] = { 0x18, 0x81, 0x01, 0x22, 0x02, 't',  't',  0xca,
		                           0x02, 0x02, 0x08, 0x20, 0x52, 0x02, 0x08, 0x01 };
	uint8_t bytes[sizeof request];
	for (size_t size = 1; size <= sizeof bytes; size++)
		for (size_t change = 0; change < 256 * size; change++) {
			memcpy(bytes, request, sizeof bytes);
			bytes[change / 256] = (uint8_t)change;
			check_same_verdict(bytes, size);
		}
}

TESTS("wire: envelope", SAY(every_field_of_a_request_survives),
      SAY(every_field_of_a_reply_survives), SAY(body_survives_at_each_width_of_its_length),
      SAY(changed_or_cut_request_is_read_as_by_protobuf_c))
