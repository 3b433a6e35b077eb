#include "node/usage/notes.h"
#include "wire/encoding/key_state.h"
#include <string.h>

#define SOURCE_HEAD_SIZE (ID_SIZE + 1)

/* Escaping waits until a sum is created, unless the label does not fit. */
static void copy_label(struct usage_object *out, const ProtobufCBinaryData *label)
{
	if (label->len > sizeof out->label) {
		audit_escape_text(out->label, sizeof out->label, label->data, label->len);
		out->label_size = strlen(out->label);
	} else if (label->len) {
		memcpy(out->label, label->data, label->len);
		out->label_size = label->len;
	}
}

static void read_copy_source(struct usage_object *out, const Craton__Attribute *source)
{
	const ProtobufCBinaryData *value = source ? &source->value : NULL;
	if (!value || value->len < SOURCE_HEAD_SIZE)
		return;
	size_t key_id_size = value->data[ID_SIZE], label_at = SOURCE_HEAD_SIZE + key_id_size;
	if (key_id_size > sizeof out->key_id || label_at > value->len)
		return;
	out->is_token = out->is_copy = true;
	memcpy(out->id.bytes, value->data, ID_SIZE);
	memcpy(out->key_id, value->data + SOURCE_HEAD_SIZE, key_id_size);
	out->key_id_size = key_id_size;
	copy_label(out, &(ProtobufCBinaryData){ value->len - label_at, value->data + label_at });
}

void usage_object_init(struct usage_object *out, const ProtobufCBinaryData *id, const struct attribute_list *attributes)
{
	out->label_size = out->key_id_size = 0;
	out->is_token = id_from_bytes(&out->id, id->data, id->len) && attribute_list_bool(attributes, CKA_TOKEN, false);
	out->own_id = out->id;
	out->is_copy = false;
	if (!out->is_token) {
		read_copy_source(out, attribute_list_get(attributes, CKA_CRATON_COPY_SOURCE));
		return;
	}
	const Craton__Attribute *label = attribute_list_get(attributes, CKA_LABEL), *key_id = attribute_list_get(attributes, CKA_ID);
	if (label)
		copy_label(out, &label->value);
	if (key_id)
		out->key_id_size = audit_bound_key_id(out->key_id, key_id->value.data, key_id->value.len);
}

void usage_note_object(struct usage_notes *notes, const Craton__Object *object)
{
	if (notes->count == USAGE_OBJECTS_MAX || object->id.len != ID_SIZE)
		return;
	for (size_t i = 0; i < notes->count; i++)
		if (memcmp(notes->objects[i].own_id.bytes, object->id.data, ID_SIZE) == 0)
			return;
	usage_object_init(&notes->objects[notes->count++], &object->id, &(struct attribute_list){ object->attributes, object->n_attributes });
}

enum err usage_set_copy_source(struct attribute_list *copy, const Craton__Object *original)
{
	struct attribute_list attributes = object_list(original);
	struct usage_object source = { .is_token = false };
	uint8_t value[SOURCE_HEAD_SIZE + sizeof source.key_id + sizeof source.label];
	if (attribute_list_bool(copy, CKA_TOKEN, false)) {
		attribute_list_remove(copy, CKA_CRATON_COPY_SOURCE);
		return ERR_OK;
	}
	usage_object_init(&source, &original->id, &attributes);
	if (!source.is_token || source.is_copy)
		return ERR_OK;
	memcpy(value, source.id.bytes, ID_SIZE);
	value[ID_SIZE] = (uint8_t)source.key_id_size;
	memcpy(value + SOURCE_HEAD_SIZE, source.key_id, source.key_id_size);
	memcpy(value + SOURCE_HEAD_SIZE + source.key_id_size, source.label, source.label_size);
	return attribute_list_set(copy, CKA_CRATON_COPY_SOURCE, value, SOURCE_HEAD_SIZE + source.key_id_size + source.label_size);
}
