#include "node/message.h"
#include "common/base/array.h"
#include "common/messages/unpacking.h"
#include <stdlib.h>
#include <string.h>

void *message_create(const ProtobufCMessageDescriptor *descriptor)
{
	ProtobufCMessage *message = malloc(descriptor->sizeof_message);
	if (message)
		protobuf_c_message_init(descriptor, message);
	return message;
}

void *message_append(ProtobufCMessage *parent, size_t field_offset)
{
	const ProtobufCFieldDescriptor *field = parent->descriptor->fields;
	while (field->offset != field_offset)
		field++;

	void ***items = (void *)((char *)parent + field->offset);
	size_t *count = (void *)((char *)parent + field->quantifier_offset);
	if (!ARRAY_RESERVE(*items, *count + 1))
		return NULL;

	void *item = message_create(field->descriptor);
	if (item)
		(*items)[(*count)++] = item;
	return item;
}

bool message_append_text(char ***list, size_t *count, const char *text)
{
	if (!ARRAY_APPEND(*list, *count, strdup(text)))
		return false;
	return (*list)[*count - 1] != NULL;
}

/* Gives the reply an empty body of the type `body_case`, and returns that body. All bodies share
 * one union of pointers, so assigning to the member `done` works for every type. */
void *reply_create_body(Craton__Reply *reply, Craton__Reply__BodyCase body_case)
{
	const ProtobufCFieldDescriptor *field =
		protobuf_c_message_descriptor_get_field(&craton__reply__descriptor, body_case);
	reply->done = message_create(field->descriptor);
	reply->body_case = reply->done ? body_case : CRATON__REPLY__BODY__NOT_SET;
	return reply->done;
}

void reply_drop_body(Craton__Reply *reply)
{
	const ProtobufCFieldDescriptor *field = protobuf_c_message_descriptor_get_field(
		&craton__reply__descriptor, reply->body_case);
	if (!field)
		return;

	ProtobufCMessage **body = (ProtobufCMessage **)((char *)reply + field->offset);
	protobuf_c_message_free_unpacked(*body, &unpack_wiping);
	*body = NULL;
	reply->body_case = CRATON__REPLY__BODY__NOT_SET;
}
