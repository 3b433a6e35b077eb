/* The catalog of a client: the objects of its slot, read through the module. */
#include "cli/key/catalog.h"
#include <stdlib.h>
#include <string.h>

static CK_RV read_object(const struct key_session *session, struct key_object *object)
{
	static const CK_ATTRIBUTE_TYPE types[] = { KEY_INVENTORY_ATTRIBUTES };
	char text[ID_TEXT_SIZE] = "";
	CK_RV rv = key_session_read(session, object->handle, KEY_TEMPLATE(types), &object->attributes);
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
