/* Storing KMIP objects. The record, the label and the uses of a key always change in one call. */
#include "common/base/array.h"
#include "tools/kmip/service/object/object.h"
#include "common/cryptoki/cryptoki3.h"
#include <assert.h>
#include <string.h>

#define BYTES_ATTRIBUTE(type, bytes) ((CK_ATTRIBUTE){ (type), (void *)(bytes).data, (bytes).size })

/* The template of an object's next revision. It points into itself and into the object. */
struct revision {
	CK_ATTRIBUTE template[24 + OBJECT_EXTRA_ATTRIBUTES_MAX];
	size_t count;
	struct buf record;
};

static void add_entry(struct revision *revision, CK_ATTRIBUTE entry)
{
	assert(revision->count < COUNT(revision->template));
	revision->template[revision->count++] = entry;
}

static void add_flag(struct revision *revision, CK_ATTRIBUTE_TYPE type, bool is_set)
{
	static const CK_BBOOL values[] = { CK_FALSE, CK_TRUE };

	add_entry(revision, (CK_ATTRIBUTE)KEY_ATTRIBUTE(type, values[is_set]));
}

static void encode_record(const struct kmip_object *object, struct buf *out)
{
	kmip_head_encode(&object->head, out);
	size_t start = ttlv_begin(out, TAG_TEMPLATE_ATTRIBUTE);
	if (*object->owner)
		ttlv_add_text(out, KMIP_OWNER_TAG, object->owner);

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
	bool protects = has_begun && object->head.state <= KMIP_ACTIVE;
	if (object->key_type == CKK_EC)
		mask &= USAGE_BIT_SIGN | USAGE_BIT_VERIFY;

	int64_t type = object_get_type(object);
	if (type == OBJECT_SYMMETRIC_KEY || type == OBJECT_PUBLIC_KEY)
		add_flag(out, CKA_ENCRYPT, protects && (mask & USAGE_BIT_ENCRYPT));
	if (type == OBJECT_SYMMETRIC_KEY || type == OBJECT_PRIVATE_KEY)
		add_flag(out, CKA_DECRYPT, has_begun && (mask & USAGE_BIT_DECRYPT));
	if (type == OBJECT_PRIVATE_KEY)
		add_flag(out, CKA_SIGN, protects && (mask & USAGE_BIT_SIGN));
	if (type == OBJECT_PUBLIC_KEY)
		add_flag(out, CKA_VERIFY, has_begun && (mask & USAGE_BIT_VERIFY));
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

	/* An imported object arrives with its Last Change Date. */
	bool has_date = attribute_get_value(&object->attributes, ATTRIBUTE_LAST_CHANGE_DATE).type;
	if (head->revision > 1 || !has_date)
		attribute_set_number(&object->attributes, ATTRIBUTE_LAST_CHANGE_DATE, call->now_s);

	out->count = 0;
	buf_init(&out->record, KMIP_RECORD_SIZE_MAX);
	encode_record(object, &out->record);
	if (out->record.failed || object->attributes.failed)
		return call_fail(call, REASON_INVALID_FIELD, ATTRIBUTES_TOO_LARGE);

	struct bytes name = attribute_find_unique_name(ttlv_view_buffer(&object->attributes));
	add_entry(out, BYTES_ATTRIBUTE(CKA_CRATON_KMIP, out->record));
	add_entry(out, BYTES_ATTRIBUTE(CKA_LABEL, name));
	add_uses(object, out);
	return REASON_NONE;
}

static enum reason check_mutation(struct batch_item *call, CK_RV rv)
{
	call->may_have_acted = true;
	if (rv == CKR_CRATON_NAME_TAKEN)
		return call_fail(call, REASON_ILLEGAL_OPERATION, "another object has this name");
	if (rv == CKR_CRATON_ID_TAKEN)
		return call_fail(call, REASON_OBJECT_ALREADY_EXISTS,
		                 "another object has this identifier");

	return slot_check_result(call, rv);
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

void object_draw_on_reserve(struct kmip_object *object, size_t size)
{
	size_t reserve = ttlv_find(ttlv_view_buffer(&object->attributes), TAG_DATA).value.size;
	size_t needed = object->attributes.size - reserve;

	object_set_reserve(object, size > needed ? size - needed : 0);
}

bool object_has_change(const struct batch_item *call, const struct kmip_object *object)
{
	return id_equal(&object->head.change, &call->change);
}

/* ---- new objects */

/* An object that is being created. A key pair is an array of two, with the private key first. */
struct pending_object {
	struct kmip_object *object;
	const struct object_plan *plan;
	struct revision revision;

	/* The storage for the value of make_mark. */
	struct id mark;
	char mark_text[ID_TEXT_SIZE];
};

/* Returns an indexed attribute by which a later attempt finds the object of this call. */
static CK_ATTRIBUTE make_mark(const struct batch_item *call, struct pending_object *pending)
{
	if (pending->plan->mark.size)
		return BYTES_ATTRIBUTE(CKA_ID, pending->plan->mark);

	pending->mark = call->change;
	pending->mark.bytes[0] = 'k'; /* the id of a master key's version begins with 'c' */
	if (pending->plan->class != CKO_DATA)
		return (CK_ATTRIBUTE)KEY_ATTRIBUTE(CKA_ID, pending->mark.bytes);

	id_text(&pending->mark, pending->mark_text);
	return (CK_ATTRIBUTE)KEY_ATTRIBUTE_TEXT(CKA_APPLICATION, pending->mark_text);
}

/* The key gets no use beyond those of add_uses. */
static void describe_key(const struct object_plan *plan, struct revision *out)
{
	add_entry(out, (CK_ATTRIBUTE)KEY_ATTRIBUTE(CKA_KEY_TYPE, plan->key_type));
	if (plan->class != CKO_PRIVATE_KEY)
		add_flag(out, CKA_WRAP, false);
	if (plan->class != CKO_PUBLIC_KEY) {
		add_flag(out, CKA_SENSITIVE, plan->is_closed);
		add_flag(out, CKA_EXTRACTABLE, !plan->is_closed);
		add_flag(out, CKA_UNWRAP, false);
	}

	if (plan->class == CKO_SECRET_KEY) {
		add_flag(out, CKA_SIGN, false);
		add_flag(out, CKA_VERIFY, false);
	} else {
		add_flag(out, CKA_DERIVE, false);
		add_flag(out,
		         plan->class == CKO_PRIVATE_KEY ? CKA_SIGN_RECOVER : CKA_VERIFY_RECOVER,
		         false);
	}
}

static bool is_generated_secret(const struct object_plan *plan)
{
	return plan->class == CKO_SECRET_KEY && !plan->value.size;
}

static void describe_plan(const struct object_plan *plan, struct revision *out)
{
	add_entry(out, (CK_ATTRIBUTE)KEY_ATTRIBUTE(CKA_CLASS, plan->class));
	add_flag(out, CKA_TOKEN, true);
	add_flag(out, CKA_PRIVATE, true);
	add_flag(out, CKA_COPYABLE, false);
	if (plan->class != CKO_DATA)
		describe_key(plan, out);

	if (*plan->id.text)
		add_entry(out, (CK_ATTRIBUTE)KEY_ATTRIBUTE_TEXT(CKA_CRATON_KMIP_ID, plan->id.text));
	if (plan->value.size && (plan->class == CKO_DATA || plan->class == CKO_SECRET_KEY))
		add_entry(out, BYTES_ATTRIBUTE(CKA_VALUE, plan->value));
	if (is_generated_secret(plan) && plan->size)
		add_entry(out, (CK_ATTRIBUTE)KEY_ATTRIBUTE(CKA_VALUE_LEN, plan->size));

	for (size_t i = 0; i < plan->extra_count; i++)
		add_entry(out, plan->extra[i]);
}

static enum reason prepare_creation(struct batch_item *call, struct pending_object *pending)
{
	struct kmip_object *object = pending->object;
	_Static_assert(sizeof object->owner == sizeof call->session->client.group,
	               "a group's name");
	if (!pending->plan->keeps_owner)
		memcpy(object->owner, call->session->client.group, sizeof object->owner);
	object->key_type = pending->plan->class == CKO_DATA ? CKK_GENERIC_SECRET
	                                                    : pending->plan->key_type;

	/* The nodes accept CKA_CRATON_KMIP_ID only with an extended record. */
	if (*pending->plan->id.text)
		object->head.is_extended = true;

	enum reason reason = prepare_revision(call, object, &pending->revision);
	if (reason)
		return reason;

	add_entry(&pending->revision, make_mark(call, pending));
	describe_plan(pending->plan, &pending->revision);
	return REASON_NONE;
}

static CK_RV send_creation(const struct key_slot *slot, struct pending_object *list, size_t count)
{
	CK_MECHANISM mechanism = { .mechanism = list[0].plan->generation };
	struct revision *first = &list[0].revision;
	CK_OBJECT_HANDLE *handle = &list[0].object->handle;

	if (count == 2)
		return slot->p11->C_GenerateKeyPair(slot->session, &mechanism,
		                                    list[1].revision.template,
		                                    list[1].revision.count, first->template,
		                                    first->count, &list[1].object->handle, handle);
	if (is_generated_secret(list[0].plan))
		return slot->p11->C_GenerateKey(slot->session, &mechanism, first->template,
		                                first->count, handle);

	return slot->p11->C_CreateObject(slot->session, first->template, first->count, handle);
}

static enum reason read_id(struct batch_item *call, struct pending_object *pending)
{
	struct kmip_object *object = pending->object;
	object->id = pending->plan->id;
	if (*object->id.text)
		return REASON_NONE;

	const struct key_slot *slot = &call->session->slot;
	CK_RV rv = slot->craton->get_unique_id(slot->session, object->handle, object->id.text);
	return slot_check_read(call, rv);
}

static enum reason store_new_objects(struct batch_item *call, struct pending_object *list,
                                     size_t count)
{
	CK_RV rv = send_creation(&call->session->slot, list, count);
	enum reason reason = check_mutation(call, rv);
	for (size_t i = 0; !reason && i < count; i++)
		reason = read_id(call, &list[i]);
	return reason;
}

/* Takes over the objects of an earlier attempt. Returns REASON_ITEM_NOT_FOUND if it made none. */
static enum reason adopt_earlier(struct batch_item *call, struct pending_object *list, size_t count)
{
	enum reason reason = REASON_NONE;
	struct kmip_object earlier;
	object_init(&earlier);

	for (struct pending_object *pending = list; !reason && pending < list + count; pending++) {
		reason = object_find_in_class(call, make_mark(call, pending), pending->plan->class,
		                              &earlier);
		pending->object->id = earlier.id;
		pending->object->handle = earlier.handle;
	}

	object_finish(&earlier);
	return reason;
}

/* An earlier attempt's mutation may be applied after the search for its objects. The name or the
 * identifier is then taken by this call's own object. */
static enum reason repeat_creation(struct batch_item *call, struct pending_object *list,
                                   size_t count)
{
	enum reason reason = adopt_earlier(call, list, count);
	if (reason != REASON_ITEM_NOT_FOUND)
		return reason;

	enum reason result = store_new_objects(call, list, count);
	if (result != REASON_ILLEGAL_OPERATION && result != REASON_OBJECT_ALREADY_EXISTS)
		return result;

	const char *message = call->message;
	reason = slot_synchronize(call);
	if (!reason)
		reason = adopt_earlier(call, list, count);
	return reason == REASON_ITEM_NOT_FOUND ? call_fail(call, result, message) : reason;
}

static enum reason create_objects(struct batch_item *call, struct pending_object *list,
                                  size_t count)
{
	enum reason reason = REASON_NONE;
	for (size_t i = 0; !reason && i < count; i++)
		reason = prepare_creation(call, &list[i]);

	if (!reason)
		reason = call->may_have_acted ? repeat_creation(call, list, count)
		                              : store_new_objects(call, list, count);

	for (size_t i = 0; i < count; i++)
		buf_finish(&list[i].revision.record);
	return reason;
}

enum reason kmip_object_create(struct batch_item *call, struct kmip_object *object,
                               const struct object_plan *plan)
{
	struct pending_object pending = { .object = object, .plan = plan };

	return create_objects(call, &pending, 1);
}

enum reason object_create_pair(struct batch_item *call, struct kmip_object *private_key,
                               const struct object_plan *private_plan,
                               struct kmip_object *public_key,
                               const struct object_plan *public_plan)
{
	struct pending_object halves[] = { { .object = private_key, .plan = private_plan },
		                           { .object = public_key, .plan = public_plan } };

	return create_objects(call, halves, COUNT(halves));
}
