#include "common/messages/envelope.h"
#include "common/base/array.h"
#include <assert.h>
#include <pthread.h>
#include <stdbool.h>
#include <string.h>

#define HEAD_FIELDS_MAX 24
#define VARINT_SIZE_MAX 10
#define TAG_SIZE_MAX 2 /* longer tags and lengths are left to protobuf-c */
#define LENGTH_SIZE_MAX 4

/* A type of message without the members of its oneof. */
struct head_type {
	const ProtobufCMessageDescriptor *whole;
	ProtobufCMessageDescriptor descriptor;
	ProtobufCFieldDescriptor fields[HEAD_FIELDS_MAX];
	/* protobuf-c's index of field numbers: one for each field, and the end */
	ProtobufCIntRange ranges[HEAD_FIELDS_MAX + 1];
	const ProtobufCFieldDescriptor *first_body; /* all bodies have its offsets */
};

static struct head_type head_types[] = { { .whole = &craton__request__descriptor },
	                                 { .whole = &craton__reply__descriptor } };

static void describe_head(struct head_type *type)
{
	unsigned count = 0;
	for (const ProtobufCFieldDescriptor *field = type->whole->fields;
	     field < type->whole->fields + type->whole->n_fields; field++) {
		if (field->flags & PROTOBUF_C_FIELD_FLAG_ONEOF) {
			if (!type->first_body)
				type->first_body = field;
			assert(field->type == PROTOBUF_C_TYPE_MESSAGE &&
			       field->offset == type->first_body->offset);
			continue;
		}

		assert(count < HEAD_FIELDS_MAX);
		type->ranges[count] = (ProtobufCIntRange){ (int)field->id, count };
		type->fields[count++] = *field;
	}

	type->ranges[count].orig_index = count;
	type->descriptor = *type->whole;
	type->descriptor.fields = type->fields;
	type->descriptor.field_ranges = type->ranges;
	type->descriptor.n_fields = type->descriptor.n_field_ranges = count;
}

static void describe_heads(void)
{
	for (size_t i = 0; i < COUNT(head_types); i++)
		describe_head(&head_types[i]);
}

/* Returns the head type of a request or a reply, and NULL for other messages. */
static const struct head_type *find_head_type(const ProtobufCMessageDescriptor *descriptor)
{
	static pthread_once_t once = PTHREAD_ONCE_INIT;
	pthread_once(&once, describe_heads);

	for (size_t i = 0; i < COUNT(head_types); i++)
		if (head_types[i].whole == descriptor)
			return &head_types[i];
	return NULL;
}

static ProtobufCMessage *find_body(const struct head_type *type, const ProtobufCMessage *message,
                                   uint32_t *number)
{
	void *body;
	memcpy(number, (const char *)message + type->first_body->quantifier_offset, sizeof *number);
	memcpy(&body, (const char *)message + type->first_body->offset, sizeof body);
	return *number ? body : NULL;
}

/* ---- packing */

static uint8_t *write_varint(uint8_t *out, uint64_t value)
{
	for (; value > 0x7f; value >>= 7)
		*out++ = (uint8_t)(value | 0x80);
	*out = (uint8_t)value;
	return out + 1;
}

static uint8_t *write_body_prefix(const struct message_envelope *envelope, uint8_t *out)
{
	uint32_t tag = envelope->body_number << 3 | PROTOBUF_C_WIRE_TYPE_LENGTH_PREFIXED;
	out = write_varint(out, tag);
	return write_varint(out, envelope->body_size);
}

void envelope_init(struct message_envelope *envelope, const ProtobufCMessage *message)
{
	const struct head_type *type = find_head_type(message->descriptor);
	uint8_t prefix[2 * VARINT_SIZE_MAX];
	envelope->head = message;
	envelope->body = type ? find_body(type, message, &envelope->body_number) : NULL;
	envelope->size = 0;

	if (envelope->body) {
		memcpy(&envelope->copy, message, type->descriptor.sizeof_message);
		envelope->copy.base.descriptor = &type->descriptor;
		envelope->head = &envelope->copy.base;
		envelope->body_size = protobuf_c_message_get_packed_size(envelope->body);
		size_t prefix_size = (size_t)(write_body_prefix(envelope, prefix) - prefix);
		envelope->size = prefix_size + envelope->body_size;
	}

	envelope->size += protobuf_c_message_get_packed_size(envelope->head);
}

void envelope_pack(const struct message_envelope *envelope, uint8_t *out)
{
	out += protobuf_c_message_pack(envelope->head, out);
	if (envelope->body)
		protobuf_c_message_pack(envelope->body, write_body_prefix(envelope, out));
}

/* ---- unpacking */

static bool read_varint(const uint8_t **at, const uint8_t *end, unsigned size_max, uint64_t *value)
{
	*value = 0;
	for (unsigned i = 0; i < size_max && *at < end; i++) {
		uint8_t byte = **at;
		(*at)++;
		*value |= (uint64_t)(byte & 0x7f) << 7 * i;
		if (byte <= 0x7f)
			return true;
	}
	return false;
}

/* Returns the body's field if the message has exactly one body, as its last field. `*start` then
 * points to that field, and `*value` to its value. Returns NULL otherwise, and for any unusual or
 * invalid encoding. */
static const ProtobufCFieldDescriptor *locate_body(const struct head_type *type, const uint8_t *end,
                                                   const uint8_t **start, const uint8_t **value)
{
	uint64_t tag;
	uint64_t size;
	for (*value = *start; read_varint(value, end, TAG_SIZE_MAX, &tag); *start = *value) {
		unsigned number = (unsigned)(tag >> 3);
		bool has_length = (tag & 7) == PROTOBUF_C_WIRE_TYPE_LENGTH_PREFIXED;
		if (!has_length && (tag & 7) != PROTOBUF_C_WIRE_TYPE_VARINT)
			return NULL;
		if (!read_varint(value, end, has_length ? LENGTH_SIZE_MAX : VARINT_SIZE_MAX, &size))
			return NULL;

		const ProtobufCFieldDescriptor *field = NULL;
		if (number >= type->first_body->id)
			field = protobuf_c_message_descriptor_get_field(type->whole, number);
		if (field && field->flags & PROTOBUF_C_FIELD_FLAG_ONEOF)
			return has_length && size == (size_t)(end - *value) ? field : NULL;

		/* Skip this field of the head. A varint's value has already been read. */
		if (has_length) {
			if (size > (size_t)(end - *value))
				return NULL;
			*value += size;
		}
	}
	return NULL;
}

ProtobufCMessage *envelope_unpack(const ProtobufCMessageDescriptor *descriptor,
                                  ProtobufCAllocator *allocator, size_t size, const uint8_t *data)
{
	const struct head_type *type = find_head_type(descriptor);
	const uint8_t *start = data;
	const uint8_t *value;
	const ProtobufCFieldDescriptor *field = NULL;
	if (type)
		field = locate_body(type, data + size, &start, &value);
	if (!field)
		return protobuf_c_message_unpack(descriptor, allocator, size, data);

	ProtobufCMessage *message = protobuf_c_message_unpack(&type->descriptor, allocator,
	                                                      (size_t)(start - data), data);
	void *body = NULL;
	if (message)
		body = protobuf_c_message_unpack(field->descriptor, allocator,
		                                 (size_t)(data + size - value), value);
	if (!body) {
		protobuf_c_message_free_unpacked(message, allocator);
		return NULL;
	}

	message->descriptor = descriptor;
	memcpy((char *)message + field->quantifier_offset, &field->id, sizeof field->id);
	memcpy((char *)message + field->offset, &body, sizeof body);
	return message;
}

void envelope_free(ProtobufCMessage *message, ProtobufCAllocator *allocator)
{
	const struct head_type *type = message ? find_head_type(message->descriptor) : NULL;
	uint32_t number;
	if (type) {
		protobuf_c_message_free_unpacked(find_body(type, message, &number), allocator);
		message->descriptor = &type->descriptor;
	}
	protobuf_c_message_free_unpacked(message, allocator);
}
