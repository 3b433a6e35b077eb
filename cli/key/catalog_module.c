/* The catalog of a client: the objects of its slot, read through the module. */
#include "cli/key/catalog.h"
#include <stdlib.h>
#include <string.h>

static const CK_ATTRIBUTE_TYPE read_types[] = { KEY_INVENTORY_ATTRIBUTES };
#define TYPE_COUNT (sizeof read_types / sizeof *read_types)

/* Leaves the attributes that the object has, each with memory for its value. */
static CK_RV prepare_template(const struct key_session *session, CK_OBJECT_HANDLE handle, CK_ATTRIBUTE template[TYPE_COUNT], size_t *count)
{
	for (size_t i = 0; i < TYPE_COUNT; i++)
		template[i] = (CK_ATTRIBUTE){ read_types[i], NULL, 0 };
	CK_RV rv = key_slot_read(KEY_SLOT(session), handle, template, TYPE_COUNT);
	for (size_t i = 0; rv == CKR_OK && i < TYPE_COUNT; i++) {
		if (template[i].ulValueLen == CK_UNAVAILABLE_INFORMATION)
			continue;
		CK_ATTRIBUTE *kept = &template[(*count)++];
		*kept = template[i];
		kept->pValue = malloc(kept->ulValueLen + 1);
		rv = kept->pValue ? CKR_OK : CKR_HOST_MEMORY;
	}
	return rv;
}

static CK_RV read_attributes(const struct key_session *session, CK_OBJECT_HANDLE handle, struct attribute_list *out)
{
	CK_ATTRIBUTE template[TYPE_COUNT];
	size_t count = 0;
	CK_RV rv = prepare_template(session, handle, template, &count);
	if (rv == CKR_OK)
		rv = session->p11->C_GetAttributeValue(session->handle, handle, template, count);
	if (rv == CKR_OK)
		rv = attributes_from_template(template, count, out);
	for (size_t i = 0; i < count; i++)
		free(template[i].pValue);
	return rv;
}

static CK_RV read_object(const struct key_session *session, struct key_object *object)
{
	char text[ID_TEXT_SIZE] = "";
	CK_RV rv = read_attributes(session, object->handle, &object->attributes);
	struct bytes unique_id = key_object_bytes(object, CKA_UNIQUE_ID);
	if (unique_id.size < sizeof text)
		memcpy(text, unique_id.data, unique_id.size);
	return rv != CKR_OK || id_parse(&object->id, text) ? rv : CKR_ATTRIBUTE_TYPE_INVALID;
}

enum err catalog_walk_module(const struct key_session *session, const struct catalog_query *query, catalog_visitor *visit, void *context,
                             struct complaint *complaint)
{
	struct key_handles handles;
	enum err err = key_explain(key_slot_find(KEY_SLOT(session), (CK_ATTRIBUTE *)query->match, query->match_count, &handles), complaint,
	                           "the slot cannot be searched");
	for (size_t i = 0; err == ERR_OK && i < handles.count && (!query->count_max || i < query->count_max); i++) {
		struct key_object object = { .slot = (uint32_t)session->slot, .place = i, .handle = handles.list[i] };
		CK_RV rv = read_object(session, &object);
		if (rv != CKR_OBJECT_HANDLE_INVALID) /* destroyed since the search */
			err = rv == CKR_OK ? visit(context, &object, complaint) : key_explain(rv, complaint, "a key's attributes cannot be read");
		key_object_finish(&object);
	}
	free(handles.list);
	return err;
}
