/* The operations that change or destroy an object (KMIP 1.4, 4.14 to 4.16 and 4.19 to 4.21; the
 * states are in 3.22). Each decides on a current view, and decides again if another change came
 * first. */
#include "tools/kmip/service/object/object.h"

#define REVOCATION_SIZE_MAX 1024 /* bytes of a Revocation Reason */

/* Changes the object in memory, and writes the rest of the reply. */
typedef enum reason object_edit(struct batch_item *call, struct kmip_object *object);

/* If an earlier attempt turns out to have worked, its reply stands. */
static enum reason change_object(struct batch_item *call, struct kmip_object *object,
                                 object_edit *edit)
{
	enum reason reason = object_load(call, false, object);
	if (reason || object_has_change(call, object))
		return reason;
	ttlv_truncate(call->reply, call->reply_start);
	object_write_id(call, &object->id);
	size_t size = object->attributes.size;
	enum kmip_state state = object->head.state;
	reason = edit(call, object);
	if (!reason && object->head.state != state)
		object_draw_on_reserve(object, size);
	if (!reason && call->reply->size > call->reply_size_max)
		reason = call_fail(call, REASON_RESPONSE_TOO_LARGE, REPLY_TOO_LARGE);
	return reason ? reason : object_save(call, object);
}

/* ---- states */

/* The state is stored, so it also holds for an instance whose clock is behind. */
static enum reason activate_object(struct batch_item *call, struct kmip_object *object)
{
	if (object->head.state != KMIP_PRE_ACTIVE)
		return call_fail(call, REASON_PERMISSION_DENIED,
		                 "only a pre-active object can be activated");
	object->head.state = KMIP_ACTIVE;
	attribute_set_number(&object->attributes, ATTRIBUTE_ACTIVATION_DATE, call->now_s);
	return REASON_NONE;
}

/* Sets *out to the state that the Revocation Reason `why` leads to. A vendor's code deactivates. */
static enum reason read_revocation(struct batch_item *call, struct ttlv why, enum kmip_state *out)
{
	int64_t code = ttlv_find_number(why, TAG_REVOCATION_REASON_CODE, 0);
	bool is_compromise = code == REVOCATION_KEY_COMPROMISE || code == REVOCATION_CA_COMPROMISE;
	*out = is_compromise ? KMIP_COMPROMISED : KMIP_DEACTIVATED;

	if (!code || why.value.size > REVOCATION_SIZE_MAX)
		return call_fail(call, REASON_INVALID_FIELD,
		                 "Revoke needs a Revocation Reason of at most 1024 bytes");
	return REASON_NONE;
}

/* The request's Compromise Occurrence Date is stored with any reason, unless the object has an
 * earlier one. A compromise without that date counts from the object's creation. */
static void record_occurrence(const struct batch_item *call, struct buf *list,
                              bool is_new_compromise)
{
	int64_t default_s = KMIP_NO_DATE;
	if (is_new_compromise)
		default_s = attribute_get_number(list, ATTRIBUTE_INITIAL_DATE, 0);

	int64_t given_s = ttlv_find_number(call->payload, TAG_COMPROMISE_OCCURRENCE_DATE,
	                                   default_s);
	if (given_s <
	    attribute_get_number(list, ATTRIBUTE_COMPROMISE_OCCURRENCE_DATE, KMIP_NO_DATE))
		attribute_set_number(list, ATTRIBUTE_COMPROMISE_OCCURRENCE_DATE, given_s);
}

/* A repeated revocation succeeds, and keeps the first reason and its date. */
static enum reason revoke_object(struct batch_item *call, struct kmip_object *object)
{
	struct buf *list = &object->attributes;
	struct ttlv why = ttlv_find(call->payload, TAG_REVOCATION_REASON);
	enum kmip_state state;
	enum reason reason = read_revocation(call, why, &state);
	if (reason)
		return reason;

	bool is_repeated = object->head.state == state;
	record_occurrence(call, list, state == KMIP_COMPROMISED && !is_repeated);
	if (is_repeated)
		return REASON_NONE;
	if (state == KMIP_DEACTIVATED && object->head.state != KMIP_ACTIVE)
		return call_fail(call, REASON_PERMISSION_DENIED,
		                 "only an active object can be deactivated");

	object->head.state = state;
	attribute_set_value(list, ATTRIBUTE_REVOCATION_REASON, why.value);
	if (state == KMIP_COMPROMISED)
		attribute_set_number(list, ATTRIBUTE_COMPROMISE_DATE, call->now_s);
	else
		attribute_set_number(list, ATTRIBUTE_DEACTIVATION_DATE, call->now_s);
	return REASON_NONE;
}

enum reason operation_activate(struct batch_item *call, struct kmip_object *object)
{
	return change_object(call, object, activate_object);
}

enum reason operation_revoke(struct batch_item *call, struct kmip_object *object)
{
	return change_object(call, object, revoke_object);
}

enum reason operation_destroy(struct batch_item *call, struct kmip_object *object)
{
	const struct key_slot *slot = &call->session->slot;
	enum reason reason = object_load(call, false, object);
	if (reason)
		return reason == REASON_ITEM_NOT_FOUND && call->may_have_acted ? REASON_NONE
		                                                               : reason;
	if (object->head.state == KMIP_ACTIVE)
		return call_fail(call, REASON_PERMISSION_DENIED,
		                 "an active object must be revoked before it is destroyed");
	ttlv_truncate(call->reply, call->reply_start);
	object_write_id(call, &object->id);
	if (call->reply->size > call->reply_size_max)
		return call_fail(call, REASON_RESPONSE_TOO_LARGE, REPLY_TOO_LARGE);

	CK_RV rv = slot->craton->destroy_kmip_object(slot->session, object->handle,
	                                             (CK_ULONG)object->head.revision);
	/* another change came first */
	if (rv == CKR_OBJECT_HANDLE_INVALID || rv == CKR_ATTRIBUTE_VALUE_INVALID)
		return REASON_RETRY;
	call->may_have_acted = true;
	return slot_check_result(call, rv);
}

/* ---- attributes */

/* A date cannot change once it has taken effect. */
static bool is_date_fixed(const struct batch_item *call, const struct kmip_object *object,
                          enum attribute_kind kind)
{
	if (kind == ATTRIBUTE_ACTIVATION_DATE)
		return object->head.state != KMIP_PRE_ACTIVE;
	if (kind != ATTRIBUTE_DEACTIVATION_DATE && kind != ATTRIBUTE_PROCESS_START_DATE &&
	    kind != ATTRIBUTE_PROTECT_STOP_DATE)
		return false;
	bool has_passed = kind != ATTRIBUTE_DEACTIVATION_DATE &&
	                  attribute_get_number(&object->attributes, kind, KMIP_NO_DATE) <=
	                          call->now_s;
	return object->head.state > KMIP_ACTIVE || has_passed;
}

static enum reason read_attribute(struct batch_item *call, const struct kmip_object *object,
                                  struct attribute *out)
{
	const struct kmip_attribute_rule *rule = NULL;
	*out = attribute_find_next(call->payload, NULL);
	enum reason reason = admission_check(call, *out, &rule);
	if (reason)
		return reason;
	if (!(rule->flags & RULE_CHANGES) || is_date_fixed(call, object, attribute_get_kind(rule)))
		return call_fail(
			call, REASON_PERMISSION_DENIED,
			"a client cannot change this attribute, or not in the object's state");
	return REASON_NONE;
}

static enum reason insert_attribute(struct batch_item *call, struct kmip_object *object,
                                    struct attribute *attribute)
{
	enum reason reason = admission_add(call, &object->attributes, attribute,
	                                   REASON_ILLEGAL_OPERATION);
	if (!reason && object->attributes.size > OBJECT_ATTRIBUTES_SIZE_MAX)
		reason = call_fail(call, REASON_INVALID_FIELD, ATTRIBUTES_TOO_LARGE);
	attribute_add(call->reply, attribute->name, attribute->index, attribute->value);
	return reason;
}

/* The server chooses the index, and the reply names it. */
static enum reason add_attribute(struct batch_item *call, struct kmip_object *object)
{
	struct attribute attribute;
	enum reason reason = read_attribute(call, object, &attribute);
	if (reason)
		return reason;

	attribute.index = ATTRIBUTE_ANY_INDEX;
	return insert_attribute(call, object, &attribute);
}

static enum reason modify_attribute(struct batch_item *call, struct kmip_object *object)
{
	struct attribute attribute;
	enum reason reason = read_attribute(call, object, &attribute);
	if (reason)
		return reason;
	struct attribute old = attribute_find(&object->attributes, attribute.name, attribute.index);
	if (!old.item.type &&
	    attribute_find(&object->attributes, attribute.name, ATTRIBUTE_ANY_INDEX).item.type)
		return call_fail(call, REASON_ITEM_NOT_FOUND,
		                 "the attribute has no instance with this index");
	if (!old.item.type)
		return call_fail(call, REASON_INVALID_FIELD,
		                 "the object does not have this attribute; use AddAttribute");
	ttlv_remove(&object->attributes, old.item);
	return insert_attribute(call, object, &attribute);
}

static enum reason delete_attribute(struct batch_item *call, struct kmip_object *object)
{
	struct ttlv name = ttlv_find(call->payload, TAG_ATTRIBUTE_NAME);
	const struct kmip_attribute_rule *rule = attribute_find_rule(name);
	if (rule && !(rule->flags & RULE_DELETES))
		return call_fail(call, REASON_PERMISSION_DENIED,
		                 "a client cannot delete this attribute");
	struct attribute old = attribute_find(
		&object->attributes, name, ttlv_find_number(call->payload, TAG_ATTRIBUTE_INDEX, 0));
	if (!rule || !old.item.type)
		return call_fail(call, REASON_ITEM_NOT_FOUND,
		                 "the object has no attribute with this name and index");
	ttlv_add_item(call->reply, old.item);
	ttlv_remove(&object->attributes, old.item);
	return REASON_NONE;
}

enum reason operation_add_attribute(struct batch_item *call, struct kmip_object *object)
{
	return change_object(call, object, add_attribute);
}

enum reason operation_modify_attribute(struct batch_item *call, struct kmip_object *object)
{
	return change_object(call, object, modify_attribute);
}

enum reason operation_delete_attribute(struct batch_item *call, struct kmip_object *object)
{
	return change_object(call, object, delete_attribute);
}
