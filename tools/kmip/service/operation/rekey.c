/* ReKey (KMIP 1.4, 4.4). It takes two mutations:
 *
 *   1. The successor is created with the old key's name. Its CKA_ID names the old key, so a
 *      repetition finds it. The nodes let these two keys share the name, but refuse a third.
 *   2. The old key loses the name, and gets its link to the successor.
 *
 * So the name is never free. Between the two, Locate returns the old key, and any further ReKey of
 * that key makes the second mutation. */
#include "common/base/array.h"
#include "common/messages/bytes.h"
#include "tools/kmip/service/object/managed_type.h"
#include <stdio.h>
#include <string.h>

struct rekey {
	struct kmip_object *old;
	struct kmip_object successor;

	/* The two fields of the request that describe the successor. */
	struct ttlv offset, template;

	/* The hash of those fields and `mark`, by which a repetition recognises its successor. */
	uint8_t request_hash[SHA256_SIZE];

	/* The successor's CKA_ID. */
	char mark[1 + ID_TEXT_SIZE];
};

static const enum attribute_kind life_dates[] = {
	ATTRIBUTE_ACTIVATION_DATE,
	ATTRIBUTE_PROCESS_START_DATE,
	ATTRIBUTE_PROTECT_STOP_DATE,
	ATTRIBUTE_DEACTIVATION_DATE,
};

static struct bytes view_string(const char *text)
{
	return (struct bytes){ text, strlen(text) };
}

/* ---- the successor's attributes */

static bool is_in_template(const struct rekey *rekey, enum attribute_kind kind)
{
	ATTRIBUTE_FOR_EACH (each, rekey->template)
		if (attribute_has_kind(each, kind))
			return true;

	return false;
}

/* Revoke sets the Deactivation Date to its own time, so that date is not a planned one. */
static bool has_ended_by_revocation(const struct kmip_object *key, int64_t now_s)
{
	bool has_ended = key->head.state == KMIP_DEACTIVATED || key->head.deactivation_s <= now_s;

	return has_ended && attribute_get_value(&key->attributes, ATTRIBUTE_REVOCATION_REASON).type;
}

/* Returns false for the attributes that describe the old key's own history. */
static bool is_inherited(struct attribute attribute, bool is_revoked)
{
	const struct kmip_attribute_rule *rule = attribute_find_rule(attribute.name);
	enum attribute_kind kind = attribute_get_kind(rule);
	if (kind == ATTRIBUTE_DEACTIVATION_DATE)
		return !is_revoked;

	return rule && (rule->flags & RULE_INITIAL) && kind != ATTRIBUTE_LINK &&
	       kind != ATTRIBUTE_ORIGINAL_CREATION_DATE &&
	       kind != ATTRIBUTE_RANDOM_NUMBER_GENERATOR;
}

/* An attribute in the template replaces all instances of the old key's. But the standard adds a
 * Name to those that move, so another one is refused: an object has only one here. If the old name
 * stayed behind, Locate would return the replaced key. */
static enum reason inherit_attributes(struct batch_item *call, struct rekey *rekey)
{
	struct ttlv old = ttlv_view_buffer(&rekey->old->attributes);
	struct buf *list = &rekey->successor.attributes;
	bool is_revoked = has_ended_by_revocation(rekey->old, call->now_s);

	ATTRIBUTE_FOR_EACH (each, old)
		if (attribute_has_kind(each, ATTRIBUTE_NAME))
			ttlv_add_item(list, each.item);

	enum reason reason = creation_take_template(call, rekey->template, list);
	if (reason)
		return reason;

	struct buf inherited;
	buf_init(&inherited, KMIP_RECORD_SIZE_MAX);
	ATTRIBUTE_FOR_EACH (each, old)
		if (is_inherited(each, is_revoked) &&
		    !attribute_find(list, each.name, ATTRIBUTE_ANY_INDEX).item.type)
			ttlv_add_item(&inherited, each.item);

	buf_add(list, inherited.data, inherited.size);
	list->failed |= inherited.failed;
	buf_finish(&inherited);

	return REASON_NONE;
}

static void renew_usage_limits(struct rekey *rekey)
{
	struct ttlv limits = attribute_get_value(&rekey->old->attributes, ATTRIBUTE_USAGE_LIMITS);
	int64_t total = ttlv_find_number(limits, TAG_USAGE_LIMITS_TOTAL, 0);
	int64_t unit = ttlv_find_number(limits, TAG_USAGE_LIMITS_UNIT, 0);

	if (limits.type && !is_in_template(rekey, ATTRIBUTE_USAGE_LIMITS))
		attribute_set_limits(&rekey->successor.attributes, total, total, unit);
}

/* The Offset sets the Activation Date, and the other dates keep their distance from it. */
static enum reason shift_dates(struct batch_item *call, struct rekey *rekey)
{
	struct buf *list = &rekey->successor.attributes;
	int64_t start_s = call->now_s + ttlv_get_number(rekey->offset, 0);
	int64_t old_start_s = attribute_get_number(list, ATTRIBUTE_ACTIVATION_DATE, start_s);

	for (size_t i = 0; i < COUNT(life_dates); i++) {
		if (is_in_template(rekey, life_dates[i]))
			return call_fail(call, REASON_INVALID_MESSAGE,
			                 "ReKey takes an Offset or dates, but not both");

		int64_t date_s = attribute_get_number(list, life_dates[i], KMIP_NO_DATE);
		if (date_s == KMIP_NO_DATE)
			continue;
		if (__builtin_sub_overflow(date_s, old_start_s, &date_s) ||
		    __builtin_add_overflow(date_s, start_s, &date_s))
			return call_fail(call, REASON_INVALID_FIELD,
			                 "the Offset moves a date of the key out of range");

		attribute_set_number(list, life_dates[i], date_s);
	}

	attribute_set_number(list, ATTRIBUTE_ACTIVATION_DATE, start_s);

	return REASON_NONE;
}

static enum reason describe_successor(struct batch_item *call, struct rekey *rekey)
{
	struct kmip_object *successor = &rekey->successor;

	enum reason reason = inherit_attributes(call, rekey);
	if (reason)
		return reason;

	renew_usage_limits(rekey);
	attribute_add_link(&successor->attributes, LINK_REPLACED, view_string(rekey->old->id.text));
	ttlv_add_bytes(&successor->attributes, REKEY_TAG, TTLV_BYTES,
	               (struct bytes){ rekey->request_hash, sizeof rekey->request_hash });

	if (rekey->offset.type)
		return shift_dates(call, rekey);

	/* The date alone is not enough: an imported key may have none, and clocks differ. */
	if (rekey->old->head.state == KMIP_ACTIVE &&
	    !is_in_template(rekey, ATTRIBUTE_ACTIVATION_DATE))
		successor->head.state = KMIP_ACTIVE;

	return REASON_NONE;
}

/* The successor keeps the old key's group, and is never more readable. */
static enum reason keep_protection(struct batch_item *call, const struct rekey *rekey,
                                   struct kmip_draft *draft)
{
	bool was_closed = rekey->old->is_sensitive || !rekey->old->is_extractable;
	bool has_choice = is_in_template(rekey, ATTRIBUTE_SENSITIVE) ||
	                  is_in_template(rekey, ATTRIBUTE_EXTRACTABLE);
	if (was_closed && has_choice && !draft->plan.is_closed)
		return call_fail(call, REASON_PERMISSION_DENIED,
		                 "the replacement of a closed key is closed, too");

	draft->plan.is_closed |= was_closed;
	draft->plan.keeps_owner = true;
	memcpy(draft->object->owner, rekey->old->owner, sizeof draft->object->owner);

	return REASON_NONE;
}

/* ---- the first mutation */

/* Returns the identifier in the old key's link to its successor, or an empty text. */
static struct bytes get_linked_id(const struct rekey *rekey)
{
	struct attribute link = attribute_find_link(&rekey->old->attributes, LINK_REPLACEMENT);

	return ttlv_find(link.value, TAG_LINKED_OBJECT_IDENTIFIER).value;
}

/* The link has priority, because two ReKeys of a key without a name can both create a successor. */
static enum reason find_successor(struct batch_item *call, struct rekey *rekey)
{
	enum reason reason = object_find_by_id(call, get_linked_id(rekey), false,
	                                       &rekey->successor);
	if (reason != REASON_ITEM_NOT_FOUND)
		return reason;

	CK_ATTRIBUTE mark = KEY_ATTRIBUTE_TEXT(CKA_ID, rekey->mark);

	return object_find_in_class(call, mark, CKO_SECRET_KEY, &rekey->successor);
}

/* The name may belong to the successor from a concurrent ReKey. */
static enum reason resolve_name_conflict(struct batch_item *call, struct rekey *rekey)
{
	enum reason reason = slot_synchronize(call);
	if (!reason)
		reason = find_successor(call, rekey);
	if (reason != REASON_ITEM_NOT_FOUND)
		return reason;

	return call_fail(call, REASON_ILLEGAL_OPERATION,
	                 "the new key cannot take the name: another object has it");
}

static enum reason create_successor(struct batch_item *call, struct rekey *rekey)
{
	struct kmip_object *successor = &rekey->successor;
	struct kmip_draft draft;

	enum reason reason = creation_begin(call, OBJECT_SYMMETRIC_KEY, successor, &draft);
	if (!reason)
		reason = describe_successor(call, rekey);
	if (!reason)
		reason = creation_plan_generation(call, &draft);
	if (!reason)
		reason = keep_protection(call, rekey, &draft);
	if (reason)
		return reason;

	draft.plan.mark = view_string(rekey->mark);
	reason = kmip_object_create(call, successor, &draft.plan);
	if (reason == REASON_ILLEGAL_OPERATION)
		return resolve_name_conflict(call, rekey);
	if (reason)
		return reason;

	/* A repeated attempt may have adopted the key of another request. */
	reason = object_read(call, successor->handle, false, successor);

	return reason == REASON_ITEM_NOT_FOUND ? REASON_RETRY : reason;
}

/* ---- the second mutation */

static enum reason retire_old_key(struct batch_item *call, struct rekey *rekey)
{
	struct buf *list = &rekey->old->attributes;
	size_t size = list->size;
	struct bytes name = attribute_find_unique_name(ttlv_view_buffer(list));
	struct bytes moved =
		attribute_find_unique_name(ttlv_view_buffer(&rekey->successor.attributes));

	/* The old key keeps a name that the successor has not taken. */
	if (!name.size || bytes_equal(name, moved))
		attribute_remove_all(list, ATTRIBUTE_NAME);

	/* An existing link leads to a destroyed key. */
	struct attribute link = attribute_find_link(list, LINK_REPLACEMENT);
	while (link.item.type) {
		ttlv_remove(list, link.item);
		link = attribute_find_link(list, LINK_REPLACEMENT);
	}

	attribute_add_link(list, LINK_REPLACEMENT, view_string(rekey->successor.id.text));
	if (!ttlv_find(ttlv_view_buffer(list), REKEY_TAG).type)
		ttlv_add_text(list, REKEY_TAG, "");

	/* The successor may have filled the slot's quota. */
	object_draw_on_reserve(rekey->old, size);

	return object_save(call, rekey->old);
}

/* A repetition after a lost reply gets the same successor, as long as that is the current key. */
static bool is_successor_suitable(const struct batch_item *call, const struct rekey *rekey)
{
	const struct kmip_object *successor = &rekey->successor;
	struct bytes hash = ttlv_find(ttlv_view_buffer(&successor->attributes), REKEY_TAG).value;

	if (!bytes_equal(hash, (struct bytes){ rekey->request_hash, sizeof rekey->request_hash }))
		return false;
	if (call->may_have_acted || successor->head.revision == 1)
		return true;

	return successor->head.state <= KMIP_ACTIVE &&
	       !attribute_find_link(&successor->attributes, LINK_REPLACEMENT).item.type;
}

static enum reason replace_key(struct batch_item *call, struct rekey *rekey)
{
	const struct kmip_id *id = &rekey->successor.id;

	enum reason reason = find_successor(call, rekey);
	if (reason == REASON_ITEM_NOT_FOUND)
		reason = create_successor(call, rekey);
	if (!reason && !bytes_equal(get_linked_id(rekey), view_string(id->text)))
		reason = retire_old_key(call, rekey);
	if (reason)
		return reason;

	if (!is_successor_suitable(call, rekey))
		return call_fail(
			call, REASON_ILLEGAL_OPERATION,
			"the key has been replaced already; its Link names the replacement");

	*call->placeholder = *id;
	object_write_id(call, id);

	return REASON_NONE;
}

/* A generated key could not replace an inert one, whose value has a meaning for its client. */
static bool may_be_replaced(const struct kmip_object *key)
{
	int64_t algorithm = attribute_get_number(&key->attributes, ATTRIBUTE_ALGORITHM, 0);
	bool is_hmac = algorithm_is_hmac(algorithm);

	return object_is_key(key) && (key->key_type != CKK_GENERIC_SECRET || is_hmac);
}

enum reason operation_rekey(struct batch_item *call, struct kmip_object *object)
{
	enum reason reason = object_load(call, false, object);
	if (reason)
		return reason;
	if (!may_be_replaced(object))
		return call_fail(call, REASON_PERMISSION_DENIED,
		                 "ReKey replaces only the symmetric keys that Create can make");

	struct rekey rekey = { .old = object,
		               .offset = ttlv_find(call->payload, TAG_OFFSET),
		               .template = ttlv_find(call->payload, TAG_TEMPLATE_ATTRIBUTE) };
	snprintf(rekey.mark, sizeof rekey.mark, "%c%s", KMIP_SUCCESSOR_PREFIX, object->unique_id);

	struct bytes fields[] = { view_string(rekey.mark), rekey.offset.value,
		                  rekey.template.value };
	sha256(fields, COUNT(fields), rekey.request_hash);

	object_init(&rekey.successor);
	reason = replace_key(call, &rekey);
	object_finish(&rekey.successor);

	return reason;
}
