/* Get, GetAttributes and GetAttributeList (KMIP 1.4, 4.11 to 4.13). They need no majority. */
#include "tools/kmip/service/object.h"

static void write_key_block(struct buf *out, const struct kmip_object *object, int64_t format)
{
	struct bytes value = { object->value.data, object->value.size };
	struct ttlv algorithm = attribute_get_value(&object->attributes, ATTRIBUTE_ALGORITHM),
		    length = attribute_get_value(&object->attributes, ATTRIBUTE_LENGTH);
	size_t block = ttlv_begin(out, TAG_KEY_BLOCK);
	ttlv_add_number(out, TAG_KEY_FORMAT, TTLV_ENUMERATION, format);
	size_t key_value = ttlv_begin(out, TAG_KEY_VALUE);
	if (format == KEY_FORMAT_TRANSPARENT) {
		size_t material = ttlv_begin(out, TAG_KEY_MATERIAL);
		ttlv_add_bytes(out, TAG_KEY, TTLV_BYTES, value);
		ttlv_end(out, material);
	} else {
		ttlv_add_bytes(out, TAG_KEY_MATERIAL, TTLV_BYTES, value);
	}
	ttlv_end(out, key_value);
	algorithm.tag = TAG_ALGORITHM;
	length.tag = TAG_LENGTH;
	ttlv_add_item(out, algorithm);
	ttlv_add_item(out, length);
	ttlv_end(out, block);
}

enum reason operation_get(struct batch_item *call, struct kmip_object *object)
{
	if (ttlv_find(call->payload, TAG_KEY_WRAPPING_SPECIFICATION).type)
		return call_fail(call, REASON_FEATURE_NOT_SUPPORTED, "this server wraps no keys");
	enum reason reason = object_load(call, true, object);
	if (reason)
		return reason;
	if (!object->value.size)
		return call_fail(call,
		                 call->minor >= 4 && !object->is_extractable
		                         ? REASON_NOT_EXTRACTABLE
		                         : REASON_PERMISSION_DENIED,
		                 "the key or this server is closed, or the server's rights in the "
		                 "slot allow no reading");
	bool is_key = object_is_key(object);
	struct ttlv stored = ttlv_view_buffer(&object->attributes);
	int64_t format = ttlv_find_number(call->payload, TAG_KEY_FORMAT,
	                                  ttlv_find_number(stored, TAG_KEY_FORMAT, KEY_FORMAT_RAW));
	if (format != KEY_FORMAT_RAW &&
	    format != (is_key ? KEY_FORMAT_TRANSPARENT : KEY_FORMAT_OPAQUE))
		return call_fail(call, REASON_KEY_FORMAT_NOT_SUPPORTED, KEY_FORMATS);
	ttlv_add_number(call->reply, TAG_OBJECT_TYPE, TTLV_ENUMERATION,
	                is_key ? OBJECT_SYMMETRIC_KEY : OBJECT_SECRET_DATA);
	object_write_id(call, &object->id);
	size_t start = ttlv_begin(call->reply, is_key ? TAG_SYMMETRIC_KEY : TAG_SECRET_DATA);
	ttlv_add_item(call->reply, ttlv_find(stored, TAG_SECRET_DATA_TYPE));
	write_key_block(call->reply, object, format);
	ttlv_end(call->reply, start);
	return REASON_NONE;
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
	enum reason reason = object_load(call, wants_digest, object);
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
	TTLV_FOR_EACH (name, call->payload)
		if (name.tag == TAG_ATTRIBUTE_NAME)
			write_instances(call, list, name);
	ATTRIBUTE_FOR_EACH (each, list)
		if (!count && is_shown(call, each, RULE_BY_NAME) && !is_old_digest(call, each))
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
