/* Get, GetAttributes and GetAttributeList (KMIP 1.4, 4.11 to 4.13). They need no majority. */
#include "tools/kmip/service/memory.h"
#include "tools/kmip/service/object/managed_type.h"
#include <string.h>

enum key_wrap_type { KEY_WRAP_NOT_WRAPPED = 1, KEY_WRAP_AS_REGISTERED };

/* No object is registered wrapped, so the two Key Wrap Types mean the same. */
static bool is_wrapping_requested(struct ttlv payload)
{
	int64_t type = ttlv_find_number(payload, TAG_KEY_WRAP_TYPE, KEY_WRAP_NOT_WRAPPED);

	return ttlv_find(payload, TAG_KEY_WRAPPING_SPECIFICATION).type ||
	       type > KEY_WRAP_AS_REGISTERED;
}

/* A Key Compression Type concerns only EC public keys, and changes nothing for other objects. */
enum reason operation_get(struct batch_item *call, struct kmip_object *object)
{
	if (is_wrapping_requested(call->payload))
		return call_fail(call, REASON_FEATURE_NOT_SUPPORTED, "this server wraps no keys");

	/* The usual Get takes one read. Another format is checked before the value is read. */
	int64_t format = ttlv_find_number(call->payload, TAG_KEY_FORMAT, KEY_FORMAT_RAW);
	enum reason reason = object_load(call, format == KEY_FORMAT_RAW, object);
	if (reason)
		return reason;

	int64_t number = attribute_get_number(&object->attributes, ATTRIBUTE_OBJECT_TYPE, 0);
	const struct managed_type *type = managed_type_find(number);
	if (!type)
		return call_fail(call, REASON_FEATURE_NOT_SUPPORTED,
		                 "this server cannot return an object of that type");

	ttlv_truncate(call->reply, call->reply_start);
	ttlv_add_number(call->reply, TAG_OBJECT_TYPE, TTLV_ENUMERATION, number);
	object_write_id(call, &object->id);

	size_t start = ttlv_begin(call->reply, type->tag);
	reason = type->write(call, object);
	ttlv_end(call->reply, start);

	return reason;
}

/* ---- attributes */

/* Whether the request's version has the attribute, and its rule has none of the `excluded`
 * flags. */
static bool is_shown(const struct batch_item *call, struct attribute attribute, unsigned excluded)
{
	const struct kmip_attribute_rule *rule = attribute_find_rule(attribute.name);
	return rule && rule->since_minor <= call->minor && !(rule->flags & excluded);
}

/* A Digest has a Key Format Type only from 1.1 on. That is its last field. PyKMIP cannot read a
 * Digest without it, so 1.0 gets one only by name. */
static bool is_old_digest(const struct batch_item *call, struct attribute attribute)
{
	return call->minor == 0 &&
	       attribute_get_kind(attribute_find_rule(attribute.name)) == ATTRIBUTE_DIGEST;
}

/* PyKMIP cannot parse a Link. So the objects of CreateKeyPair and Import, which have a chosen
 * identifier, and the keys of a ReKey return their links only by name. The links of other objects
 * come from clients that can parse them. */
static bool is_server_link(const struct kmip_object *object, struct attribute attribute)
{
	if (!attribute_has_kind(attribute, ATTRIBUTE_LINK))
		return false;

	return strcmp(object->id.text, object->unique_id) != 0 ||
	       ttlv_find(ttlv_view_buffer(&object->attributes), REKEY_TAG).type;
}

static void write_attribute(struct batch_item *call, struct attribute attribute)
{
	struct ttlv format = ttlv_find(attribute.value, TAG_KEY_FORMAT);
	if (is_old_digest(call, attribute) && format.type)
		attribute.value.value.size = (size_t)((const uint8_t *)format.value.data -
		                                      (const uint8_t *)attribute.value.value.data) -
		                             TTLV_HEAD_SIZE;
	attribute_add(call->reply, attribute.name, attribute.index, attribute.value);
}

static enum reason load_attributes(struct batch_item *call, bool wants_digest,
                                   struct kmip_object *object)
{
	enum reason reason = object_load(call, false, object);
	if (!reason && wants_digest)
		reason = object_add_digest(call, object);
	if (!reason)
		reason = object_add_computed(call, object);
	if (!reason)
		object_write_id(call, &object->id);
	return reason;
}

static void write_instances(struct batch_item *call, struct ttlv list, struct ttlv name)
{
	ATTRIBUTE_FOR_EACH (each, list)
		if (ttlv_is_equal(each.name, name) && is_shown(call, each, 0))
			write_attribute(call, each);
}

enum reason operation_get_attributes(struct batch_item *call, struct kmip_object *object)
{
	size_t count = ttlv_count(call->payload, TAG_ATTRIBUTE_NAME);
	bool wants_digest = count == 0;
	if (count > REQUEST_ATTRIBUTES_MAX)
		return call_fail(call, REASON_INVALID_FIELD, TOO_MANY_ATTRIBUTES);
	TTLV_FOR_EACH (name, call->payload)
		wants_digest |= name.tag == TAG_ATTRIBUTE_NAME &&
		                attribute_get_kind(attribute_find_rule(name)) == ATTRIBUTE_DIGEST;
	enum reason reason = load_attributes(call, wants_digest, object);
	if (reason)
		return reason;
	struct ttlv list = ttlv_view_buffer(&object->attributes);
	TTLV_FOR_EACH (name, call->payload) {
		if (memory_expect_reply(call, 0))
			return REASON_RETRY;
		if (name.tag == TAG_ATTRIBUTE_NAME)
			write_instances(call, list, name);
	}

	ATTRIBUTE_FOR_EACH (each, list)
		if (!count && is_shown(call, each, RULE_BY_NAME) && !is_old_digest(call, each) &&
		    !is_server_link(object, each))
			write_attribute(call, each);
	return REASON_NONE;
}

enum reason operation_get_attribute_list(struct batch_item *call, struct kmip_object *object)
{
	enum reason reason = load_attributes(call, true, object);
	if (reason)
		return reason;
	ATTRIBUTE_FOR_EACH (each, ttlv_view_buffer(&object->attributes))
		if (is_shown(call, each, 0) &&
		    attribute_find(&object->attributes, each.name, ATTRIBUTE_ANY_INDEX).index ==
		            each.index)
			ttlv_add_item(call->reply, each.name);
	return REASON_NONE;
}
