#include "wire/transport/envelope.h"
#include "base/array.h"
#include <assert.h>
#include <pthread.h>
#include <string.h>

#define HEAD_FIELDS_MAX 24
#define VARINT_SIZE_MAX 10

/* A type of message without the members of its oneof. It serves only for packing and freeing, which look up no field by number. */
struct head_type {
	const ProtobufCMessageDescriptor *whole;
	ProtobufCMessageDescriptor descriptor;
	ProtobufCFieldDescriptor fields[HEAD_FIELDS_MAX];
	unsigned case_offset, body_offset;
};

static struct head_type head_types[] = { { .whole = &craton__request__descriptor }, { .whole = &craton__reply__descriptor } };

static void describe_head(struct head_type *type)
{
	type->descriptor = *type->whole;
	type->descriptor.fields = type->fields;
	type->descriptor.n_fields = 0;
	for (const ProtobufCFieldDescriptor *field = type->whole->fields; field < type->whole->fields + type->whole->n_fields; field++) {
		if (field->flags & PROTOBUF_C_FIELD_FLAG_ONEOF) {
			assert(field->type == PROTOBUF_C_TYPE_MESSAGE && (!type->body_offset || type->body_offset == field->offset));
			type->case_offset = field->quantifier_offset;
			type->body_offset = field->offset;
		} else {
			assert(type->descriptor.n_fields < HEAD_FIELDS_MAX);
			type->fields[type->descriptor.n_fields++] = *field;
		}
	}
}

static void describe_heads(void)
{
	for (size_t i = 0; i < COUNT(head_types); i++)
		describe_head(&head_types[i]);
}

/* NULL for other messages. */
static const struct head_type *find_head_type(const ProtobufCMessage *message)
{
	static pthread_once_t once = PTHREAD_ONCE_INIT;
	pthread_once(&once, describe_heads);
	for (size_t i = 0; i < COUNT(head_types); i++)
		if (head_types[i].whole == message->descriptor)
			return &head_types[i];
	return NULL;
}

static ProtobufCMessage *find_body(const struct head_type *type, const ProtobufCMessage *message, uint32_t *number)
{
	void *body;
	memcpy(number, (const char *)message + type->case_offset, sizeof *number);
	memcpy(&body, (const char *)message + type->body_offset, sizeof body);
	return *number ? body : NULL;
}

static uint8_t *write_varint(uint8_t *out, uint64_t value)
{
	for (; value > 0x7f; value >>= 7)
		*out++ = (uint8_t)(value | 0x80);
	*out = (uint8_t)value;
	return out + 1;
}

static uint8_t *write_body_prefix(const struct envelope *envelope, uint8_t *out)
{
	return write_varint(write_varint(out, envelope->body_number << 3 | PROTOBUF_C_WIRE_TYPE_LENGTH_PREFIXED), envelope->body_size);
}

size_t envelope_measure(struct envelope *envelope, const ProtobufCMessage *message)
{
	const struct head_type *type = find_head_type(message);
	uint8_t prefix[2 * VARINT_SIZE_MAX];
	envelope->head = message;
	envelope->body = type ? find_body(type, message, &envelope->body_number) : NULL;
	if (!envelope->body)
		return protobuf_c_message_get_packed_size(message);
	memcpy(&envelope->copy, message, type->descriptor.sizeof_message);
	envelope->copy.base.descriptor = &type->descriptor;
	envelope->head = &envelope->copy.base;
	envelope->body_size = protobuf_c_message_get_packed_size(envelope->body);
	return protobuf_c_message_get_packed_size(envelope->head) + (size_t)(write_body_prefix(envelope, prefix) - prefix) + envelope->body_size;
}

void envelope_pack(const struct envelope *envelope, uint8_t *out)
{
	out += protobuf_c_message_pack(envelope->head, out);
	if (envelope->body)
		protobuf_c_message_pack(envelope->body, write_body_prefix(envelope, out));
}

void envelope_free(ProtobufCMessage *message, ProtobufCAllocator *allocator)
{
	const struct head_type *type = message ? find_head_type(message) : NULL;
	uint32_t number;
	if (type) {
		protobuf_c_message_free_unpacked(find_body(type, message, &number), allocator);
		message->descriptor = &type->descriptor;
	}
	protobuf_c_message_free_unpacked(message, allocator);
}
