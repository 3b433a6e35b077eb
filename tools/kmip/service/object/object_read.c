/* Finding and reading KMIP objects. */
#include "common/base/array.h"
#include "common/base/log/log.h"
#include "common/base/secret.h"
#include "tools/kmip/service/object/pair_object.h"
#include "tools/kmip/service/trail.h"
#include "common/cryptoki/cryptoki3.h"
#include <stdlib.h>
#include <string.h>

#define SHA256_BLOCK_BITS 512

#define UNKNOWN_IDENTIFIER "no object has this identifier"

void object_init(struct kmip_object *object)
{
	*object = (struct kmip_object){ .handle = CK_INVALID_HANDLE };
	buf_init(&object->attributes, (size_t)2 * KMIP_RECORD_SIZE_MAX);
	buf_init(&object->value, OBJECT_VALUE_SIZE_MAX);
	buf_init(&object->private_scalar, OBJECT_VALUE_SIZE_MAX);
}

void object_finish(struct kmip_object *object)
{
	buf_finish(&object->attributes);
	buf_finish(&object->value);
	buf_finish(&object->private_scalar);
	pair_parts_finish(&object->parts);
}

int64_t object_get_type(const struct kmip_object *object)
{
	return attribute_get_number(&object->attributes, ATTRIBUTE_OBJECT_TYPE, 0);
}

bool object_is_key(const struct kmip_object *object)
{
	return object_get_type(object) == OBJECT_SYMMETRIC_KEY;
}

bool object_is_half(const struct kmip_object *object)
{
	int64_t type = object_get_type(object);

	return type == OBJECT_PRIVATE_KEY || type == OBJECT_PUBLIC_KEY;
}

CK_OBJECT_CLASS object_class_of_type(int64_t type)
{
	switch (type) {
	case OBJECT_SYMMETRIC_KEY:
		return CKO_SECRET_KEY;
	case OBJECT_PRIVATE_KEY:
		return CKO_PRIVATE_KEY;
	case OBJECT_PUBLIC_KEY:
		return CKO_PUBLIC_KEY;
	default:
		return CKO_DATA;
	}
}

/* Copies `text` to the string `out`, which holds `size_max` bytes and a NUL. */
static bool copy_text(struct bytes text, char *out, size_t size_max)
{
	if (!text.size || text.size > size_max || memchr(text.data, '\0', text.size))
		return false;

	memcpy(out, text.data, text.size);
	out[text.size] = '\0';
	return true;
}

bool object_parse_id(struct bytes text, struct kmip_id *out)
{
	return copy_text(text, out->text, KMIP_ID_SIZE_MAX);
}

static struct bytes view_id(const struct kmip_id *id)
{
	return (struct bytes){ id->text, strlen(id->text) };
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

/* ---- reading one object */

static void clear_object(struct kmip_object *object)
{
	object_finish(object);
	object_init(object);
}

static bool decode_record(struct bytes record, struct kmip_object *out)
{
	struct ttlv list;
	if (!kmip_head_parse(record, &out->head))
		return false;

	struct bytes rest = { (const uint8_t *)record.data + KMIP_HEAD_SIZE,
		              record.size - KMIP_HEAD_SIZE };
	if (!ttlv_parse(rest, &list) || list.type != TTLV_STRUCTURE)
		return false;

	buf_add(&out->attributes, list.value.data, list.value.size);
	struct ttlv first = ttlv_find_next(ttlv_view_buffer(&out->attributes), NULL);
	if (first.tag != KMIP_OWNER_TAG)
		return true;

	ttlv_remove(&out->attributes, first);
	return copy_text(kmip_record_get_owner(record), out->owner, KMIP_OWNER_SIZE_MAX);
}

/* Earlier releases stored any attribute with a key of a vendor's type, so its record is void. */
static bool is_known_key_type(CK_KEY_TYPE type)
{
	return type == CKK_AES || type == CKK_DES2 || type == CKK_DES3 ||
	       type == CKK_GENERIC_SECRET || type == CKK_RSA || type == CKK_EC;
}

static enum reason parse_record(struct batch_item *call, struct bytes record,
                                struct kmip_object *out)
{
	unsigned untold = 0;
	if (record.size == CK_UNAVAILABLE_INFORMATION || !is_known_key_type(out->key_type))
		return REASON_ITEM_NOT_FOUND;

	if (!*out->id.text || !decode_record(record, out)) {
		if (seldom_may_tell(&call->session->service->record_lines, &untold))
			log_warn("kmip", "object with invalid record ignored object=%s",
			         out->id.text);
		return REASON_ITEM_NOT_FOUND;
	}

	out->head.state = kmip_head_find_state(&out->head, call->now_s);
	return slot_check_read(call, out->attributes.failed ? CKR_HOST_MEMORY : CKR_OK);
}

/* Reads the object in one round trip, whatever its owner is. */
static enum reason fetch_object(struct batch_item *call, CK_OBJECT_HANDLE handle, bool wants_value,
                                struct kmip_object *out)
{
	uint8_t record[KMIP_RECORD_SIZE_MAX];
	uint8_t value[OBJECT_VALUE_SIZE_MAX];
	struct kmip_id imported = { "" };
	clear_object(out);
	out->handle = handle;

	/* A data object has neither of these attributes. */
	out->key_type = CKK_GENERIC_SECRET;
	out->is_extractable = CK_TRUE;

	CK_ATTRIBUTE template[] = {
		/* The record comes first, so that the library prefers the members in contact. */
		KEY_ATTRIBUTE(CKA_CRATON_KMIP, record),
		{ CKA_UNIQUE_ID, out->id.text, ID_TEXT_SIZE - 1 },
		{ CKA_CRATON_KMIP_ID, imported.text, KMIP_ID_SIZE_MAX },
		KEY_ATTRIBUTE(CKA_KEY_TYPE, out->key_type),
		KEY_ATTRIBUTE(CKA_SENSITIVE, out->is_sensitive),
		KEY_ATTRIBUTE(CKA_EXTRACTABLE, out->is_extractable),
		KEY_ATTRIBUTE(CKA_ALWAYS_SENSITIVE, out->was_always_sensitive),
		KEY_ATTRIBUTE(CKA_NEVER_EXTRACTABLE, out->was_never_extractable),
	};

	/* The value replaces the last two attributes. They are false for any key that can be read.
	 */
	size_t count = COUNT(template) - wants_value;
	CK_ATTRIBUTE *last = &template[count - 1];
	if (wants_value)
		*last = (CK_ATTRIBUTE)KEY_ATTRIBUTE(CKA_VALUE, value);

	CK_RV rv = key_slot_read(&call->session->slot, handle, template, count);
	if (rv != CKR_OK)
		return rv == CKR_OBJECT_HANDLE_INVALID ? REASON_ITEM_NOT_FOUND
		                                       : slot_fail_object(call, handle, rv);

	if (wants_value && last->ulValueLen != CK_UNAVAILABLE_INFORMATION) {
		struct buf *secret = out->key_type == CKK_EC ? &out->private_scalar : &out->value;
		buf_add(secret, value, last->ulValueLen);
		secret_wipe(value, last->ulValueLen);
		if (secret->failed)
			return slot_check_read(call, CKR_HOST_MEMORY);
	}

	enum reason reason = parse_record(call, (struct bytes){ record, template[0].ulValueLen },
	                                  out);
	memcpy(out->unique_id, out->id.text, sizeof out->unique_id);
	if (*imported.text)
		out->id = imported;
	return reason;
}

static bool is_visible(const struct batch_item *call, const struct kmip_object *object)
{
	const char *group = call->session->client.group;

	return !*group || !*object->owner || strcmp(group, object->owner) == 0;
}

static bool is_certificate(const struct kmip_object *object)
{
	return object_get_type(object) == OBJECT_CERTIFICATE;
}

/* Ends the reading of an object, which has had the result `reason`. */
static enum reason accept_object(struct batch_item *call, CK_OBJECT_HANDLE handle,
                                 enum reason reason, struct kmip_object *out)
{
	if (!reason)
		trail_note_object(call, handle, !is_visible(call, out));
	if (!reason && !is_visible(call, out))
		reason = REASON_ITEM_NOT_FOUND;

	if (reason)
		clear_object(out);
	else
		kmip_handles_put(&call->session->service->handles, out->id.text, handle);
	return reason;
}

/* A closed server requests a value only after the record has shown that it is a certificate. */
enum reason object_read(struct batch_item *call, CK_OBJECT_HANDLE handle, bool wants_value,
                        struct kmip_object *out)
{
	bool reads_at_once = wants_value && !call->session->service->settings->closes_keys;
	enum reason reason = fetch_object(call, handle, reads_at_once, out);
	if (!reason && wants_value && !reads_at_once && is_certificate(out) &&
	    is_visible(call, out))
		reason = fetch_object(call, handle, true, out);

	return accept_object(call, handle, reason, out);
}

enum reason object_read_any(struct batch_item *call, CK_OBJECT_HANDLE handle,
                            struct kmip_object *out, bool *is_foreign)
{
	enum reason reason = fetch_object(call, handle, false, out);
	*is_foreign = !reason && !is_visible(call, out);
	return *is_foreign ? REASON_NONE : accept_object(call, handle, reason, out);
}

/* ---- finding one object */

/* The result REASON_ITEM_NOT_FOUND is not certain before confirm_absence has passed it. */
static enum reason read_first_match(struct batch_item *call, const CK_ATTRIBUTE *filter,
                                    size_t count, bool wants_value, struct kmip_object *out)
{
	struct key_handles found;
	enum reason reason = object_search(call, filter, count, &found);
	if (reason)
		return reason;

	reason = REASON_ITEM_NOT_FOUND;
	for (size_t i = 0; reason == REASON_ITEM_NOT_FOUND && i < found.count; i++)
		reason = object_read(call, found.list[i], wants_value, out);

	free(found.list);
	return reason;
}

static enum reason confirm_absence(struct batch_item *call, enum reason reason)
{
	if (reason != REASON_ITEM_NOT_FOUND)
		return reason;

	reason = slot_require_complete(call);
	return reason ? reason : call_fail(call, REASON_ITEM_NOT_FOUND, UNKNOWN_IDENTIFIER);
}

enum reason object_find_in_class(struct batch_item *call, CK_ATTRIBUTE filter,
                                 CK_OBJECT_CLASS class, struct kmip_object *out)
{
	CK_ATTRIBUTE filters[] = { filter, KEY_ATTRIBUTE(CKA_CLASS, class) };

	return confirm_absence(call, read_first_match(call, KEY_TEMPLATE(filters), false, out));
}

enum reason object_find_namesake(struct batch_item *call, const struct kmip_object *object,
                                 struct kmip_object *out)
{
	struct bytes name = attribute_find_unique_name(ttlv_view_buffer(&object->attributes));
	CK_ATTRIBUTE label = { CKA_LABEL, (void *)name.data, name.size };
	CK_OBJECT_CLASS class = object_class_of_type(object_get_type(object));

	return object_find_in_class(call, label, class, out);
}

/* Searches for `id` in the attribute `type`. An object with an imported identifier does not answer
 * to its CKA_UNIQUE_ID. */
static enum reason search_id(struct batch_item *call, CK_ATTRIBUTE_TYPE type, const char *id,
                             bool wants_value, struct kmip_object *out)
{
	CK_ATTRIBUTE filter = KEY_ATTRIBUTE_TEXT(type, id);
	enum reason reason = read_first_match(call, &filter, 1, wants_value, out);
	if (reason || strcmp(out->id.text, id) == 0)
		return reason;

	clear_object(out);
	return REASON_ITEM_NOT_FOUND;
}

/* An identifier that the nodes have chosen costs one search. It may also be written in capitals,
 * unless an imported identifier has exactly that spelling. */
static enum reason search_both_ids(struct batch_item *call, const char *id, bool wants_value,
                                   struct kmip_object *out)
{
	struct id parsed;
	char native[ID_TEXT_SIZE] = "";
	if (id_parse(&parsed, id))
		id_text(&parsed, native);
	bool has_native_form = strcmp(native, id) == 0;

	enum reason reason = REASON_ITEM_NOT_FOUND;
	if (has_native_form)
		reason = search_id(call, CKA_UNIQUE_ID, id, wants_value, out);
	if (reason == REASON_ITEM_NOT_FOUND)
		reason = search_id(call, CKA_CRATON_KMIP_ID, id, wants_value, out);
	if (reason == REASON_ITEM_NOT_FOUND && *native && !has_native_form)
		reason = search_id(call, CKA_UNIQUE_ID, native, wants_value, out);

	return reason;
}

enum reason object_find_by_id(struct batch_item *call, struct bytes text, bool wants_value,
                              struct kmip_object *out)
{
	struct kmip_id id;
	if (!object_parse_id(text, &id))
		return call_fail(call, REASON_ITEM_NOT_FOUND,
		                 "an identifier has 1 to 255 bytes, and no NUL");

	CK_OBJECT_HANDLE cached = kmip_handles_get(&call->session->service->handles, id.text);
	enum reason reason = REASON_ITEM_NOT_FOUND;
	if (cached != CK_INVALID_HANDLE)
		reason = object_read(call, cached, wants_value, out);
	if (reason == REASON_ITEM_NOT_FOUND)
		reason = search_both_ids(call, id.text, wants_value, out);

	return confirm_absence(call, reason);
}

static enum reason find_requested(struct batch_item *call, bool wants_value,
                                  struct kmip_object *out)
{
	struct ttlv given = ttlv_find(call->payload, TAG_UNIQUE_IDENTIFIER);
	if (given.type)
		return object_find_by_id(call, given.value, wants_value, out);

	if (!*call->placeholder->text)
		return call_fail(
			call, REASON_ITEM_NOT_FOUND,
			"the request has no Unique Identifier, and the ID Placeholder is empty");

	return object_find_by_id(call, view_id(call->placeholder), wants_value, out);
}

enum reason object_load(struct batch_item *call, bool wants_value, struct kmip_object *out)
{
	/* If the request has an Object Type, do not read the value yet. The audit trail would count
	 * that read even if the type is then refused. */
	struct ttlv type = ttlv_find(call->payload, TAG_OBJECT_TYPE);
	enum reason reason = find_requested(call, wants_value && !type.type, out);
	if (reason)
		return reason;

	if (type.type && ttlv_get_number(type, 0) != object_get_type(out))
		return call_fail(call, REASON_INVALID_FIELD,
		                 "the object does not have the request's Object Type");

	return REASON_NONE;
}

/* ---- computed attributes */

static void write_digest(struct kmip_object *object, const uint8_t digest[SHA256_SIZE])
{
	struct buf fields;
	buf_init(&fields, KMIP_RECORD_SIZE_MAX);
	ttlv_add_number(&fields, TAG_HASHING_ALGORITHM, TTLV_ENUMERATION, HASHING_SHA256);
	ttlv_add_bytes(&fields, TAG_DIGEST_VALUE, TTLV_BYTES,
	               (struct bytes){ digest, SHA256_SIZE });
	ttlv_add_number(&fields, TAG_KEY_FORMAT, TTLV_ENUMERATION,
	                ttlv_find_number(ttlv_view_buffer(&object->attributes), TAG_KEY_FORMAT,
	                                 KEY_FORMAT_RAW));
	object->attributes.failed |= fields.failed;
	attribute_set_value(&object->attributes, ATTRIBUTE_DIGEST,
	                    (struct bytes){ fields.data, fields.size });
	buf_finish(&fields);
}

bool object_has_secret_digest(const struct kmip_object *object)
{
	return object_is_key(object) &&
	       attribute_get_number(&object->attributes, ATTRIBUTE_LENGTH, 0) > SHA256_BLOCK_BITS;
}

void object_set_digest(struct kmip_object *object, struct bytes value)
{
	uint8_t digest[SHA256_SIZE];
	sha256(&value, 1, digest);
	write_digest(object, digest);
}

/* The Digest is not stored, because a stolen disk would allow guessing a password with it. */
enum reason object_add_digest(struct batch_item *call, struct kmip_object *object)
{
	if (object_get_type(object) == OBJECT_PUBLIC_KEY)
		return pair_add_public_digest(call, object);

	bool is_withheld = call->session->service->settings->closes_keys && !is_certificate(object);
	if (is_withheld || object->is_sensitive ||
	    attribute_get_value(&object->attributes, ATTRIBUTE_DIGEST).type)
		return REASON_NONE;

	uint8_t digest[SHA256_SIZE];
	bool has_digest = false;
	enum reason reason = trail_read_digest(call, object->handle, digest, &has_digest);
	if (reason || !has_digest)
		return reason;

	write_digest(object, digest);
	return slot_check_read(call, object->attributes.failed ? CKR_HOST_MEMORY : CKR_OK);
}

/* Get writes nothing, so an object counts as fresh only if it was never readable. The Lease Time 0
 * means that no lease applies. */
enum reason object_add_computed(struct batch_item *call, struct kmip_object *object)
{
	struct buf *list = &object->attributes;

	/* Release 0.4.0 stored such a Digest. */
	if (object->is_sensitive && object_has_secret_digest(object))
		attribute_remove_all(list, ATTRIBUTE_DIGEST);

	attribute_set_value(list, ATTRIBUTE_UNIQUE_IDENTIFIER, view_id(&object->id));
	attribute_set_number(list, ATTRIBUTE_STATE, object->head.state);
	attribute_set_number(list, ATTRIBUTE_LEASE_TIME, 0);
	attribute_set_number(list, ATTRIBUTE_FRESH, object->was_never_extractable);
	attribute_set_number(list, ATTRIBUTE_SENSITIVE, object->is_sensitive);
	attribute_set_number(list, ATTRIBUTE_ALWAYS_SENSITIVE, object->was_always_sensitive);
	attribute_set_number(list, ATTRIBUTE_EXTRACTABLE, object->is_extractable);
	attribute_set_number(list, ATTRIBUTE_NEVER_EXTRACTABLE, object->was_never_extractable);
	return slot_check_read(call, list->failed ? CKR_HOST_MEMORY : CKR_OK);
}

void object_write_id(struct batch_item *call, const struct kmip_id *id)
{
	ttlv_add_text(call->reply, TAG_UNIQUE_IDENTIFIER, id->text);
}
