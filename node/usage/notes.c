#include "node/usage/notes.h"
#include "common/cryptoki/key/key_state.h"
#include <string.h>

/* Copies `label` into `out`. A label that fits is copied unescaped, because this runs on every call
 * of a client. It is escaped later, once for each audit record. A label that is too long is escaped
 * and shortened here. */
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

void usage_object_init(struct usage_object *out, const ProtobufCBinaryData *id,
                       const struct attribute_list *attributes)
{
	out->label_size = out->key_id_size = 0;
	out->is_token = id_from_bytes(&out->id, id->data, id->len) &&
	                attribute_list_bool(attributes, CKA_TOKEN, false);
	out->own_id = out->id;

	/* A session copy of a token object is counted as that object. */
	const Craton__Attribute *source = NULL;
	if (!out->is_token)
		source = attribute_list_get(attributes, CKA_CRATON_COPY_SOURCE);
	out->is_copy = source && id_from_bytes(&out->id, source->value.data, source->value.len);
	if (out->is_copy)
		out->is_token = true;
	if (!out->is_token)
		return;

	const Craton__Attribute *label =
		attribute_list_get(attributes, out->is_copy ? CKA_CRATON_SOURCE_LABEL : CKA_LABEL);
	const Craton__Attribute *key_id =
		attribute_list_get(attributes, out->is_copy ? CKA_CRATON_SOURCE_ID : CKA_ID);
	if (label)
		copy_label(out, &label->value);
	if (key_id)
		out->key_id_size = audit_bound_key_id(out->key_id, key_id->value.data,
		                                      key_id->value.len);
}

void usage_note_object(struct usage_notes *notes, const Craton__Object *object)
{
	if (notes->count == USAGE_OBJECTS_MAX || object->id.len != ID_SIZE)
		return;
	for (size_t i = 0; i < notes->count; i++)
		if (memcmp(notes->objects[i].own_id.bytes, object->id.data, ID_SIZE) == 0)
			return;

	usage_object_init(&notes->objects[notes->count++], &object->id,
	                  &(struct attribute_list){ object->attributes, object->n_attributes });
}

enum err usage_set_copy_source(struct attribute_list *copy, const Craton__Object *original)
{
	struct attribute_list attributes = object_list(original);
	struct usage_object source = { .is_token = false };
	usage_object_init(&source, &original->id, &attributes);

	/* A released copy has an empty source, which only its session copies inherit. */
	bool is_stored = attribute_list_bool(copy, CKA_TOKEN, false);
	if (source.is_copy || (is_stored && attribute_list_get(copy, CKA_CRATON_COPY_SOURCE))) {
		for (CK_ATTRIBUTE_TYPE type = CKA_CRATON_COPY_SOURCE; type <= CKA_CRATON_SOURCE_ID;
		     type++)
			attribute_list_remove(copy, type);
	}
	if (!source.is_token || is_stored)
		return ERR_OK;

	enum err err = attribute_list_set(copy, CKA_CRATON_COPY_SOURCE, source.id.bytes, ID_SIZE);
	if (err == ERR_OK)
		err = attribute_list_set(copy, CKA_CRATON_SOURCE_LABEL, source.label,
		                         source.label_size);
	if (err == ERR_OK)
		err = attribute_list_set(copy, CKA_CRATON_SOURCE_ID, source.key_id,
		                         source.key_id_size);
	return err;
}
