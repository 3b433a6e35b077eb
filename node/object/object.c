#include "node/object/object.h"
#include "backend/key/physical.h"
#include "common/cryptoki/key/key_period.h"
#include "common/cryptoki/key/kmip_head.h"
#include "node/holders.h"
#include "node/object/session_copy.h"
#include "node/rules/derivation.h"
#include <stdlib.h>
#include <string.h>

Craton__Object *object_create(uint32_t slot, const struct id *id, struct attribute_list *attributes)
{
	Craton__Object *object = message_create(&craton__object__descriptor);
	if (!object || !wire_set_bytes(&object->id, id->bytes, ID_SIZE)) {
		free(object);
		attribute_list_finish(attributes);
		return NULL;
	}

	object->slot = slot;
	object->attributes = attributes->items;
	object->n_attributes = attributes->count;
	*attributes = (struct attribute_list){ NULL, 0 };
	return object;
}

void object_destroy(Craton__Object *object)
{
	craton__object__free_unpacked(object, NULL);
}

CK_RV object_template(struct attribute_list *out, Craton__Attribute *const *items, size_t count)
{
	switch (attribute_list_copy(out, items, count)) {
	case ERR_OK:
		return CKR_OK;
	case ERR_NO_MEMORY:
		return CKR_HOST_MEMORY;
	case ERR_BUSY:
		return CKR_TEMPLATE_INCONSISTENT;
	default:
		return CKR_ATTRIBUTE_VALUE_INVALID;
	}
}

/* ---- Session objects */

#define SESSION_OBJECT_PURPOSE "carried"

/* Packs the object without its seal. */
static bool pack_body(const Craton__Object *object, ProtobufCBinaryData *out)
{
	Craton__Object body = *object;
	body.sealed = NULL;
	return wire_pack(&body.base, out);
}

static CK_RV add_mac(Craton__Object *object, const uint8_t mac[SHA256_SIZE])
{
	object->sealed = message_create(&craton__sealed__descriptor);
	if (!object->sealed)
		return CKR_HOST_MEMORY;

	object->sealed->kind = SEALED_NO_KEY;
	return wire_set_bytes(&object->sealed->mac, mac, SHA256_SIZE) ? CKR_OK : CKR_HOST_MEMORY;
}

CK_RV session_object_seal(struct node *node, Craton__Object *object)
{
	uint8_t mac[SHA256_SIZE];
	ProtobufCBinaryData body;
	if (object->sealed)
		return CKR_OK;

	if (!pack_body(object, &body))
		return CKR_HOST_MEMORY;
	CK_RV rv = domain_mac(node->domain, SESSION_OBJECT_PURPOSE,
	                      &(struct bytes){ body.data, body.len }, 1, mac);
	free(body.data);
	return rv == CKR_OK ? add_mac(object, mac) : rv;
}

static CK_RV check_mac(struct node *node, const Craton__Object *object)
{
	ProtobufCBinaryData body;
	if (object->sealed->mac.len != SHA256_SIZE || object->sealed->wrapped.len != 0)
		return CKR_SIGNATURE_INVALID;

	if (!pack_body(object, &body))
		return CKR_HOST_MEMORY;
	CK_RV rv = domain_mac_check(node->domain, SESSION_OBJECT_PURPOSE,
	                            &(struct bytes){ body.data, body.len }, 1,
	                            object->sealed->mac.data);
	free(body.data);
	return rv;
}

static bool is_session_object_of(const Craton__Object *object, const struct context *context,
                                 const Craton__ObjectRef *ref)
{
	struct attribute_list view = object_list(object);
	return object->slot == context->request->slot && object->sealed &&
	       object->id.len == ID_SIZE && ref->id.len == ID_SIZE &&
	       memcmp(object->id.data, ref->id.data, ID_SIZE) == 0 &&
	       !attribute_list_bool(&view, CKA_TOKEN, true);
}

/* Malformed attributes are refused without a token call, because no node would have sealed them. */
CK_RV session_object_check(struct context *context, const Craton__ObjectRef *ref)
{
	const Craton__Object *object = ref->carried;
	struct attribute_list list = { NULL, 0 };
	enum err err = attribute_list_copy(&list, object->attributes, object->n_attributes);
	attribute_list_finish(&list);
	if (err != ERR_OK || !is_session_object_of(object, context, ref))
		return err == ERR_NO_MEMORY ? CKR_HOST_MEMORY : CKR_OBJECT_HANDLE_INVALID;

	CK_RV rv;
	if (object->sealed->kind == SEALED_NO_KEY)
		rv = check_mac(context->node, object);
	else
		rv = seal_check(context->node->domain, object);

	if (rv == CKR_SIGNATURE_INVALID || rv == CKR_ENCRYPTED_DATA_INVALID)
		return CKR_OBJECT_HANDLE_INVALID;
	return context_check_opened(context, rv);
}

/* ---- Finding an object */

static CK_RV find_session_object(struct context *context, const Craton__ObjectRef *ref,
                                 struct found_object *out)
{
	CK_RV rv = session_object_check(context, ref);
	if (rv == CKR_OK)
		rv = session_copy_read_source(context, ref->carried, &out->is_source_retired);
	if (rv != CKR_OK)
		return rv;

	out->is_carried = true;
	out->object = object_copy(ref->carried);
	return out->object ? CKR_OK : CKR_HOST_MEMORY;
}

static CK_RV find_stored(struct context *context, const struct id *id, struct found_object *out)
{
	enum err err = directory_object(context->node->directory, context->request->slot, id,
	                                &out->object, &out->version);
	if (err == ERR_NOT_FOUND)
		return context_fail(context, CRATON__FAULT__FAULT_UNKNOWN_OBJECT,
		                    "this node does not know the object");
	return context_fail_err(context, err, "reading an object");
}

CK_RV object_find(struct context *context, const Craton__ObjectRef *ref, struct found_object *out)
{
	struct id id;
	*out = (struct found_object){ .object = NULL };
	if (!ref || !id_from_bytes(&id, ref->id.data, ref->id.len))
		return context_fail(context, CRATON__FAULT__FAULT_MALFORMED,
		                    "an object id must have %d bytes", ID_SIZE);

	CK_RV rv;
	if (ref->carried)
		rv = find_session_object(context, ref, out);
	else
		rv = find_stored(context, &id, out);
	if (rv != CKR_OK)
		return rv;

	struct attribute_list view = object_list(out->object);
	usage_note_object(&context->client->usage, out->object);
	if (rules_visible(&context->asker, &view))
		rv = context_claim_memory(context, craton__object__get_packed_size(out->object));
	else
		rv = CKR_OBJECT_HANDLE_INVALID;
	if (rv == CKR_OK)
		return CKR_OK;

	object_destroy(out->object);
	out->object = NULL;
	return rv;
}

CK_RV object_bare_brief(const struct id *id, Craton__ObjectBrief **out)
{
	Craton__ObjectBrief *brief = message_create(&craton__object_brief__descriptor);
	if (!brief || !wire_set_bytes(&brief->id, id->bytes, ID_SIZE)) {
		free(brief);
		return CKR_HOST_MEMORY;
	}

	*out = brief;
	return CKR_OK;
}

CK_RV object_name_holders(struct node *node, Craton__ObjectBrief *const *briefs, size_t count)
{
	for (size_t i = 0; i < count; i++) {
		Craton__ObjectBrief *brief = briefs[i];
		struct id id;
		if (!brief->holders || !id_from_bytes(&id, brief->id.data, brief->id.len))
			continue;

		craton__key_holders__free_unpacked(brief->holders, NULL);
		brief->holders = holders_describe(node->holders, &id);
		if (!brief->holders)
			return CKR_HOST_MEMORY;
	}
	return CKR_OK;
}
