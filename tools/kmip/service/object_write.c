/* Storing KMIP objects. The record, the label and the uses of a key always change in one call. */
#include "common/base/array.h"
#include "tools/kmip/service/object.h"
#include "common/cryptoki/cryptoki3.h"
#include <stdlib.h>
#include <string.h>

#define BYTES_ATTRIBUTE(type, bytes) ((CK_ATTRIBUTE){ (type), (void *)(bytes).data, (bytes).size })

/* The template of an object's next revision. It points into itself and into the object. */
struct revision {
	CK_ATTRIBUTE template[24];
	size_t count;
	struct buf record;
	CK_BBOOL encrypts, decrypts;
};

static void add_attributes(struct revision *revision, const CK_ATTRIBUTE *attributes, size_t count)
{
	memcpy(revision->template + revision->count, attributes, count * sizeof *attributes);
	revision->count += count;
}

static void encode_record(const struct kmip_object *object, struct buf *out)
{
	kmip_head_encode(&object->head, out);
	size_t start = ttlv_begin(out, TAG_TEMPLATE_ATTRIBUTE);
	TTLV_FOR_EACH (item, ttlv_view_buffer(&object->attributes)) {
		const struct kmip_attribute_rule *rule =
			attribute_find_rule(ttlv_find(item, TAG_ATTRIBUTE_NAME));
		if (!rule || !(rule->flags & RULE_COMPUTED))
			ttlv_add_item(out, item);
	}
	ttlv_end(out, start);
}

/* A date passes without a write. So a key with an Activation Date has its uses already, and until
 * then only the service refuses them. */
static void add_uses(const struct kmip_object *object, struct revision *out)
{
	int64_t mask = attribute_get_number(&object->attributes, ATTRIBUTE_USAGE_MASK, 0);
	bool has_begun = object->head.state != KMIP_PRE_ACTIVE ||
	                 object->head.activation_s != KMIP_NO_DATE;
	out->encrypts = has_begun && (mask & USAGE_BIT_ENCRYPT) &&
	                object->head.state <= KMIP_ACTIVE;
	out->decrypts = has_begun && (mask & USAGE_BIT_DECRYPT);
	CK_ATTRIBUTE uses[] = { KEY_ATTRIBUTE(CKA_ENCRYPT, out->encrypts),
		                KEY_ATTRIBUTE(CKA_DECRYPT, out->decrypts) };
	add_attributes(out, KEY_TEMPLATE(uses));
}

/* Finish `out->record` after an error, too. */
static enum reason prepare_revision(struct batch_item *call, struct kmip_object *object,
                                    struct revision *out)
{
	struct kmip_head *head = &object->head;
	head->revision++;
	head->change = call->change;
	head->activation_s = attribute_get_number(&object->attributes, ATTRIBUTE_ACTIVATION_DATE,
	                                          KMIP_NO_DATE);
	head->deactivation_s = attribute_get_number(&object->attributes,
	                                            ATTRIBUTE_DEACTIVATION_DATE, KMIP_NO_DATE);
	head->state = kmip_head_find_state(head, call->now_s);
	attribute_set_number(&object->attributes, ATTRIBUTE_LAST_CHANGE_DATE, call->now_s);

	out->count = 0;
	buf_init(&out->record, KMIP_RECORD_SIZE_MAX);
	encode_record(object, &out->record);
	if (out->record.failed || object->attributes.failed)
		return call_fail(call, REASON_INVALID_FIELD, ATTRIBUTES_TOO_LARGE);
	struct bytes name = attribute_find_unique_name(ttlv_view_buffer(&object->attributes));
	CK_ATTRIBUTE always[] = { BYTES_ATTRIBUTE(CKA_CRATON_KMIP, out->record),
		                  BYTES_ATTRIBUTE(CKA_LABEL, name) };
	add_attributes(out, KEY_TEMPLATE(always));
	if (object_is_key(object))
		add_uses(object, out);
	return REASON_NONE;
}

static enum reason check_mutation(struct batch_item *call, CK_RV rv)
{
	call->may_have_acted = true;
	return rv == CKR_CRATON_NAME_TAKEN
	               ? call_fail(call, REASON_ILLEGAL_OPERATION, "another object has this name")
	               : slot_check_result(call, rv);
}

enum reason object_save(struct batch_item *call, struct kmip_object *object)
{
	const struct key_slot *slot = &call->session->slot;
	struct revision revision;
	enum reason reason = prepare_revision(call, object, &revision);
	if (!reason) {
		CK_RV rv = slot->p11->C_SetAttributeValue(slot->session, object->handle,
		                                          revision.template, revision.count);
		/* the revision is taken */
		reason = rv == CKR_ATTRIBUTE_VALUE_INVALID ? REASON_RETRY
		                                           : check_mutation(call, rv);
	}
	buf_finish(&revision.record);
	return reason;
}

void object_set_reserve(struct kmip_object *object, size_t size)
{
	static const uint8_t zeros[OBJECT_RESERVE_SIZE];
	struct ttlv old = ttlv_find(ttlv_view_buffer(&object->attributes), TAG_DATA);
	if (old.type)
		ttlv_remove(&object->attributes, old);
	ttlv_add_bytes(&object->attributes, TAG_DATA, TTLV_BYTES,
	               (struct bytes){ zeros, size < sizeof zeros ? size : sizeof zeros });
}

bool object_has_change(const struct batch_item *call, const struct kmip_object *object)
{
	return id_equal(&object->head.change, &call->change);
}

/* ---- new objects */

/* An indexed attribute by which a later attempt finds the object of this call. It points into
 * `text`. */
static CK_ATTRIBUTE make_mark(struct batch_item *call, const struct object_plan *plan,
                              char text[ID_TEXT_SIZE])
{
	call->change.bytes[0] = 'k'; /* the id of a master key's version begins with 'c' */
	id_text(&call->change, text);
	if (plan->class == CKO_DATA)
		return (CK_ATTRIBUTE)KEY_ATTRIBUTE_TEXT(CKA_APPLICATION, text);
	return (CK_ATTRIBUTE)KEY_ATTRIBUTE(CKA_ID, call->change.bytes);
}

static CK_RV send_creation(const struct key_slot *slot, const struct object_plan *plan,
                           CK_ATTRIBUTE mark, struct revision revision, CK_OBJECT_HANDLE *out)
{
	CK_ATTRIBUTE common[] = {
		mark,
		KEY_ATTRIBUTE(CKA_CLASS, plan->class),
		KEY_ATTRIBUTE_BOOL(CKA_TOKEN, true),
		KEY_ATTRIBUTE_BOOL(CKA_PRIVATE, true),
		KEY_ATTRIBUTE_BOOL(CKA_COPYABLE, false),
	};
	CK_ATTRIBUTE key[] = {
		KEY_ATTRIBUTE(CKA_KEY_TYPE, plan->key_type),
		KEY_ATTRIBUTE_BOOL(CKA_SENSITIVE, plan->is_closed),
		KEY_ATTRIBUTE_BOOL(CKA_EXTRACTABLE, !plan->is_closed),
		KEY_ATTRIBUTE_BOOL(CKA_SIGN, false),
		KEY_ATTRIBUTE_BOOL(CKA_VERIFY, false),
		KEY_ATTRIBUTE_BOOL(CKA_WRAP, false),
		KEY_ATTRIBUTE_BOOL(CKA_UNWRAP, false),
	};
	add_attributes(&revision, KEY_TEMPLATE(common));
	if (plan->class == CKO_SECRET_KEY)
		add_attributes(&revision, KEY_TEMPLATE(key));
	if (plan->value.size) {
		add_attributes(&revision, &BYTES_ATTRIBUTE(CKA_VALUE, plan->value), 1);
		return slot->p11->C_CreateObject(slot->session, revision.template, revision.count,
		                                 out);
	}
	if (plan->size)
		add_attributes(&revision, &(CK_ATTRIBUTE)KEY_ATTRIBUTE(CKA_VALUE_LEN, plan->size),
		               1);
	return slot->p11->C_GenerateKey(slot->session,
	                                &(CK_MECHANISM){ .mechanism = plan->generation },
	                                revision.template, revision.count, out);
}

static enum reason read_id(struct batch_item *call, struct kmip_object *object)
{
	char text[ID_TEXT_SIZE] = "";
	CK_RV rv = key_slot_read(&call->session->slot, object->handle,
	                         &(CK_ATTRIBUTE){ CKA_UNIQUE_ID, text, sizeof text - 1 }, 1);
	return slot_check_read(
		call, rv == CKR_OK && !id_parse(&object->id, text) ? CKR_GENERAL_ERROR : rv);
}

enum reason kmip_object_create(struct batch_item *call, struct kmip_object *object,
                               const struct object_plan *plan)
{
	char text[ID_TEXT_SIZE];
	CK_ATTRIBUTE mark = make_mark(call, plan, text);
	struct revision revision;
	struct kmip_object earlier;
	object_init(&earlier);
	enum reason reason = call->may_have_acted ? kmip_object_find(call, mark, false, &earlier)
	                                          : REASON_ITEM_NOT_FOUND;
	object->id = earlier.id;
	object_finish(&earlier);
	if (reason != REASON_ITEM_NOT_FOUND)
		return reason;
	reason = prepare_revision(call, object, &revision);
	if (!reason)
		reason = check_mutation(call, send_creation(&call->session->slot, plan, mark,
		                                            revision, &object->handle));
	buf_finish(&revision.record);
	return reason ? reason : read_id(call, object);
}
