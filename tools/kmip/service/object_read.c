/* Finding and reading KMIP objects. */
#include "common/base/array.h"
#include "common/base/log/log.h"
#include "tools/kmip/service/object.h"
#include "common/cryptoki/cryptoki3.h"
#include <stdlib.h>
#include <string.h>

#define HASH_SHA256 6 /* Hashing Algorithm */

void object_init(struct kmip_object *object)
{
	*object = (struct kmip_object){ .handle = CK_INVALID_HANDLE };
	buf_init(&object->attributes, (size_t)2 * KMIP_RECORD_SIZE_MAX);
	buf_init(&object->value, OBJECT_VALUE_SIZE_MAX);
}

void object_finish(struct kmip_object *object)
{
	buf_finish(&object->attributes);
	buf_finish(&object->value);
}

bool object_is_key(const struct kmip_object *object)
{
	return attribute_get_number(&object->attributes, ATTRIBUTE_OBJECT_TYPE, 0) ==
	       OBJECT_SYMMETRIC_KEY;
}

/* No search can ask for the presence of a record. But few other objects forbid copies, so the node
 * leaves most of them out. */
enum reason object_search(struct batch_item *call, const CK_ATTRIBUTE *filter, size_t count,
                          struct key_handles *out)
{
	CK_ATTRIBUTE template[6] = { KEY_ATTRIBUTE_BOOL(CKA_TOKEN, true),
		                     KEY_ATTRIBUTE_BOOL(CKA_PRIVATE, true),
		                     KEY_ATTRIBUTE_BOOL(CKA_COPYABLE, false) };
	memcpy(template + 3, filter, count * sizeof *filter);
	return slot_check_read(call, key_slot_find(&call->session->slot, template, 3 + count, out));
}

static struct known_object *find_known(struct batch_item *call, const struct id *id)
{
	return &call->session->known[(id->bytes[ID_SIZE - 2] << 8 | id->bytes[ID_SIZE - 1]) %
	                             KNOWN_OBJECTS_MAX];
}

static enum reason parse_record(struct batch_item *call, struct bytes record, const char *id,
                                struct kmip_object *out)
{
	struct ttlv list;
	unsigned untold = 0;
	if (record.size == CK_UNAVAILABLE_INFORMATION)
		return REASON_ITEM_NOT_FOUND;
	if (!id_parse(&out->id, id) || !kmip_head_parse(record, &out->head) ||
	    !ttlv_parse((struct bytes){ (const uint8_t *)record.data + KMIP_HEAD_SIZE,
	                                record.size - KMIP_HEAD_SIZE },
	                &list) ||
	    list.type != TTLV_STRUCTURE) {
		if (seldom_may_tell(&call->session->service->record_lines, &untold))
			log_warn("kmip", "object with invalid record ignored object=%s", id);
		return REASON_ITEM_NOT_FOUND;
	}
	*find_known(call, &out->id) = (struct known_object){ out->id, out->handle };
	out->head.state = kmip_head_find_state(&out->head, call->now_s);
	buf_add(&out->attributes, list.value.data, list.value.size);
	return slot_check_read(call, out->attributes.failed ? CKR_HOST_MEMORY : CKR_OK);
}

enum reason object_read(struct batch_item *call, CK_OBJECT_HANDLE handle, bool wants_value,
                        struct kmip_object *out)
{
	uint8_t record[KMIP_RECORD_SIZE_MAX];
	char id[ID_TEXT_SIZE] = "";
	CK_KEY_TYPE type = CKK_GENERIC_SECRET;
	object_finish(out);
	out->handle = handle;
	/* for a data object, which has no such flags */
	out->is_sensitive = out->was_always_sensitive = out->was_never_extractable = CK_FALSE;
	out->is_extractable = CK_TRUE;
	uint8_t *value = wants_value && !call->session->service->settings->closes_keys
	                         ? buf_extend(&out->value, OBJECT_VALUE_SIZE_MAX)
	                         : NULL;
	CK_ATTRIBUTE template[] = {
		/* first, so that the library prefers the members in contact */
		KEY_ATTRIBUTE(CKA_CRATON_KMIP, record),
		{ CKA_UNIQUE_ID, id, sizeof id - 1 },
		KEY_ATTRIBUTE(CKA_KEY_TYPE, type),
		KEY_ATTRIBUTE(CKA_SENSITIVE, out->is_sensitive),
		KEY_ATTRIBUTE(CKA_ALWAYS_SENSITIVE, out->was_always_sensitive),
		KEY_ATTRIBUTE(CKA_EXTRACTABLE, out->is_extractable),
		KEY_ATTRIBUTE(CKA_NEVER_EXTRACTABLE, out->was_never_extractable),
		{ CKA_VALUE, value, OBJECT_VALUE_SIZE_MAX },
	};
	CK_RV rv = out->value.failed ? CKR_HOST_MEMORY
	                             : key_slot_read(&call->session->slot, handle, template,
	                                             COUNT(template) - !value);
	CK_ULONG value_size = template[COUNT(template) - 1].ulValueLen;
	out->value.size = rv == CKR_OK && value && value_size != CK_UNAVAILABLE_INFORMATION
	                          ? value_size
	                          : 0;
	if (rv != CKR_OK)
		return rv == CKR_OBJECT_HANDLE_INVALID ? REASON_ITEM_NOT_FOUND
		                                       : slot_check_read(call, rv);
	if (type != CKK_AES && type != CKK_DES2 && type != CKK_DES3 && type != CKK_GENERIC_SECRET)
		/* earlier releases stored any attribute with a key of a vendor's type */
		return REASON_ITEM_NOT_FOUND;
	return parse_record(call, (struct bytes){ record, template[0].ulValueLen }, id, out);
}

enum reason kmip_object_find(struct batch_item *call, CK_ATTRIBUTE filter, bool wants_value,
                             struct kmip_object *out)
{
	struct key_handles found;
	if (object_search(call, &filter, 1, &found))
		return REASON_RETRY;
	enum reason reason = REASON_ITEM_NOT_FOUND;
	for (size_t i = 0; reason == REASON_ITEM_NOT_FOUND && i < found.count; i++)
		reason = object_read(call, found.list[i], wants_value, out);
	free(found.list);
	if (reason != REASON_ITEM_NOT_FOUND)
		return reason;
	return slot_require_complete(call)
	               ? REASON_RETRY
	               : call_fail(call, REASON_ITEM_NOT_FOUND, "no object has this identifier");
}

enum reason object_load(struct batch_item *call, bool wants_value, struct kmip_object *out)
{
	struct ttlv given = ttlv_find(call->payload, TAG_UNIQUE_IDENTIFIER);
	struct id id = *call->placeholder;
	char text[ID_TEXT_SIZE] = "";
	if (!given.type && id_is_zero(&id))
		return call_fail(
			call, REASON_ITEM_NOT_FOUND,
			"the request has no Unique Identifier, and the ID Placeholder is empty");
	if (given.value.size == sizeof text - 1)
		memcpy(text, given.value.data, given.value.size);
	if (given.type && !id_parse(&id, text))
		return call_fail(call, REASON_ITEM_NOT_FOUND,
		                 "the identifiers of this server have 32 hex digits");
	const struct known_object *known = find_known(call, &id);
	enum reason reason = known->handle && id_equal(&known->id, &id)
	                             ? object_read(call, known->handle, wants_value, out)
	                             : REASON_ITEM_NOT_FOUND;
	id_text(&id, text);
	return reason == REASON_ITEM_NOT_FOUND
	               ? kmip_object_find(call,
	                                  (CK_ATTRIBUTE){ CKA_UNIQUE_ID, text, sizeof text - 1 },
	                                  wants_value, out)
	               : reason;
}

void object_set_digest(struct kmip_object *object, struct bytes value)
{
	uint8_t digest[SHA256_SIZE];
	struct buf fields;
	sha256(&value, 1, digest);
	buf_init(&fields, KMIP_RECORD_SIZE_MAX);
	ttlv_add_number(&fields, TAG_HASHING_ALGORITHM, TTLV_ENUMERATION, HASH_SHA256);
	ttlv_add_bytes(&fields, TAG_DIGEST_VALUE, TTLV_BYTES,
	               (struct bytes){ digest, sizeof digest });
	ttlv_add_number(&fields, TAG_KEY_FORMAT, TTLV_ENUMERATION,
	                ttlv_find_number(ttlv_view_buffer(&object->attributes), TAG_KEY_FORMAT,
	                                 KEY_FORMAT_RAW));
	object->attributes.failed |= fields.failed;
	attribute_set_value(&object->attributes, ATTRIBUTE_DIGEST,
	                    (struct bytes){ fields.data, fields.size });
	buf_finish(&fields);
}

/* Get writes nothing, so an object counts as fresh only if it was never readable. The Lease Time 0
 * means that no lease applies. The Digest is not stored, because a stolen disk would allow guessing
 * a password with it. */
enum reason object_add_computed(struct batch_item *call, struct kmip_object *object)
{
	struct buf *list = &object->attributes;
	char id[ID_TEXT_SIZE];
	id_text(&object->id, id);
	attribute_set_value(list, ATTRIBUTE_UNIQUE_IDENTIFIER, (struct bytes){ id, sizeof id - 1 });
	attribute_set_number(list, ATTRIBUTE_STATE, object->head.state);
	attribute_set_number(list, ATTRIBUTE_LEASE_TIME, 0);
	attribute_set_number(list, ATTRIBUTE_FRESH, object->was_never_extractable);
	attribute_set_number(list, ATTRIBUTE_SENSITIVE, object->is_sensitive);
	attribute_set_number(list, ATTRIBUTE_ALWAYS_SENSITIVE, object->was_always_sensitive);
	attribute_set_number(list, ATTRIBUTE_EXTRACTABLE, object->is_extractable);
	attribute_set_number(list, ATTRIBUTE_NEVER_EXTRACTABLE, object->was_never_extractable);
	if (object->value.size)
		object_set_digest(object, (struct bytes){ object->value.data, object->value.size });
	return slot_check_read(call, list->failed ? CKR_HOST_MEMORY : CKR_OK);
}

void object_write_id(struct batch_item *call, const struct id *id)
{
	char text[ID_TEXT_SIZE];
	id_text(id, text);
	ttlv_add_text(call->reply, TAG_UNIQUE_IDENTIFIER, text);
}
