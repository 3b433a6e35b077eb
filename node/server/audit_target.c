#include "node/server/audit_target.h"
#include "wire/request_groups.h"
#include <stdio.h>
#include <string.h>

static void mark_cut(char *text, size_t size)
{
	memcpy(text + size - sizeof "...", "...", sizeof "...");
}

void audit_format_hex(char *text, size_t size, const ProtobufCBinaryData *bytes)
{
	*text = '\0';
	for (size_t i = 0; i < bytes->len && 2 * i + 2 < size; i++)
		snprintf(text + 2 * i, 3, "%02x", bytes->data[i]);
	if (2 * bytes->len >= size)
		mark_cut(text, size);
}

/* A NUL byte becomes '?', so that it does not hide the rest. */
static void format_label(char *text, size_t size, const ProtobufCBinaryData *bytes)
{
	size_t used = 0;
	for (; used < bytes->len && used + 1 < size; used++)
		text[used] = (char)(bytes->data[used] ? bytes->data[used] : '?');
	text[used] = '\0';
	if (used < bytes->len)
		mark_cut(text, size);
}

static const char *name_class(uint64_t class)
{
	static const char *const names[] = {
		[CKO_DATA] = "data",               [CKO_CERTIFICATE] = "certificate", [CKO_PUBLIC_KEY] = "public-key",
		[CKO_PRIVATE_KEY] = "private-key", [CKO_SECRET_KEY] = "secret-key",   [CKO_DOMAIN_PARAMETERS] = "domain-parameters",
	};
	return class < sizeof names / sizeof *names && names[class] ? names[class] : "other";
}

static void read_object(struct directory *directory, const ProtobufCBinaryData *object_id, struct audit_target *out)
{
	Craton__Object *object;
	uint64_t version;
	struct id key;
	audit_format_hex(out->object, sizeof out->object, object_id);
	if (!id_from_bytes(&key, object_id->data, object_id->len) || directory_object(directory, out->slot, &key, &object, &version) != ERR_OK)
		return;
	struct attribute_list view = rules_view(object);
	const Craton__Attribute *label = attribute_list_get(&view, CKA_LABEL), *id = attribute_list_get(&view, CKA_ID);
	if (label)
		format_label(out->label, sizeof out->label, &label->value);
	if (id)
		audit_format_hex(out->id, sizeof out->id, &id->value);
	out->class = name_class(attribute_list_ulong(&view, CKA_CLASS, CKO_VENDOR_DEFINED));
	craton__object__free_unpacked(object, NULL);
}

/* Administrators' requests name their slot in the body. */
uint32_t audit_find_slot(const Craton__Request *request)
{
	switch (request->body_case) {
	case CRATON__REQUEST__BODY_SLOT_ACCESS:
		return request->slot_access->slot;
	case CRATON__REQUEST__BODY_SLOT_ACCESS_EDIT:
		return request->slot_access_edit->slot;
	case CRATON__REQUEST__BODY_SLOT_SET:
		return request->slot_set->slot;
	case CRATON__REQUEST__BODY_SLOT_REMOVE:
		return request->slot_remove->slot;
	case CRATON__REQUEST__BODY_SLOT_UNLOCK:
		return request->slot_unlock->slot;
	case CRATON__REQUEST__BODY_SLOT_LOGOUT:
		return request->slot_logout->slot;
	case CRATON__REQUEST__BODY_UNDELETE:
		return request->undelete->slot;
	case CRATON__REQUEST__BODY_PURGE:
		return request->purge->slot;
	case CRATON__REQUEST__BODY_SLOT_PIN:
	case CREATION_REQUESTS:
	case OBJECT_REQUESTS:
	case TOKEN_REQUESTS:
	case CLUSTER_ADMIN_REQUESTS:
	case UNDISPATCHED_REQUESTS:
		break;
	}
	return request->slot;
}

void audit_target_read(const struct context *context, struct audit_target *out)
{
	const Craton__Request *request = context->request;
	struct directory *directory = context->node->directory;
	struct slot_record slot;
	*out = (struct audit_target){ .slot = audit_find_slot(request), .class = "" };
	if (request->body_case == CRATON__REQUEST__BODY_DESTROY_OBJECT)
		read_object(directory, &request->destroy_object->id, out);
	else if (request->body_case == CRATON__REQUEST__BODY_SET_ATTRIBUTES && request->set_attributes->object)
		read_object(directory, &request->set_attributes->object->id, out);
	else if (directory_slot(directory, out->slot, &slot) == ERR_OK)
		snprintf(out->slot_label, sizeof out->slot_label, "%s", slot.label);
}
