#include "node/usage/notes.h"
#include <string.h>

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

void usage_object_init(struct usage_object *out, const ProtobufCBinaryData *id, const struct attribute_list *attributes)
{
	out->label_size = out->key_id_size = 0;
	out->is_token = id_from_bytes(&out->id, id->data, id->len) && attribute_list_bool(attributes, CKA_TOKEN, false);
	if (!out->is_token)
		return;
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
		if (memcmp(notes->objects[i].id.bytes, object->id.data, ID_SIZE) == 0)
			return;
	usage_object_init(&notes->objects[notes->count++], &object->id, &(struct attribute_list){ object->attributes, object->n_attributes });
}
