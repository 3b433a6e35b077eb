/* Create and Register (KMIP 1.4, 4.1 and 4.3). */
#include "common/base/secret.h"
#include "tools/kmip/service/object.h"
#include <string.h>

#define RNG_UNSPECIFIED 1 /* RNG Algorithm: the tokens do not tell theirs */
#define HMAC_BITS_MAX 8192

/* ---- attributes */

/* A request may repeat an attribute with the same value, in its template and in its Key Block. */
static enum reason take_attribute(struct batch_item *call, struct attribute attribute,
                                  struct buf *list)
{
	const struct kmip_attribute_rule *rule = NULL;
	enum reason reason = admission_check(call, attribute, &rule);
	if (reason)
		return reason;
	if (!(rule->flags & RULE_INITIAL))
		return call_fail(call, REASON_INVALID_FIELD,
		                 "the request has an attribute that only the server sets");
	if (ttlv_is_equal(attribute_find(list, attribute.name, ATTRIBUTE_ANY_INDEX).value,
	                  attribute.value))
		return REASON_NONE;
	attribute.index = ATTRIBUTE_ANY_INDEX;
	return admission_add(call, list, &attribute, REASON_INVALID_FIELD);
}

static enum reason take_attributes(struct batch_item *call, struct ttlv parent, struct buf *list)
{
	ATTRIBUTE_FOR_EACH (each, parent) {
		enum reason reason = take_attribute(call, each, list);
		if (reason)
			return reason;
	}
	return REASON_NONE;
}

/* A field that is also an attribute. */
static enum reason take_field(struct batch_item *call, struct ttlv field, enum attribute_kind kind,
                              struct buf *list)
{
	struct ttlv present = attribute_get_value(list, kind);
	if (field.type && present.type && !ttlv_is_equal(field, present))
		return call_fail(call, REASON_INVALID_FIELD,
		                 "an attribute contradicts the object's type, algorithm or length");
	if (field.type)
		attribute_set_value(list, kind, field.value);
	return REASON_NONE;
}

static enum reason start_usage_limits(struct batch_item *call, struct buf *list)
{
	struct ttlv limits = attribute_get_value(list, ATTRIBUTE_USAGE_LIMITS);
	int64_t total = ttlv_find_number(limits, TAG_USAGE_LIMITS_TOTAL, -1),
		unit = ttlv_find_number(limits, TAG_USAGE_LIMITS_UNIT, 0);
	if (!limits.type)
		return REASON_NONE;
	if (total < 0 || (unit != LIMIT_UNIT_BYTE && unit != LIMIT_UNIT_OBJECT))
		return call_fail(call, REASON_INVALID_FIELD,
		                 "Usage Limits need a total and a unit");
	attribute_set_limits(list, total, total, unit);
	return REASON_NONE;
}

static enum reason take_template(struct batch_item *call, struct kmip_object *object)
{
	struct ttlv template = ttlv_find(call->payload, TAG_TEMPLATE_ATTRIBUTE);
	if (ttlv_find(template, TAG_NAME).type)
		return call_fail(call, REASON_ITEM_NOT_FOUND,
		                 "this server has no templates; give the name as an attribute");
	enum reason reason = take_attributes(call, template, &object->attributes);
	return reason ? reason
	              : take_field(call, ttlv_find(call->payload, TAG_OBJECT_TYPE),
	                           ATTRIBUTE_OBJECT_TYPE, &object->attributes);
}

/* ---- the object */

/* A length of 3DES may count the parity bits or not. */
static enum reason plan_key(struct batch_item *call, const struct buf *list,
                            struct object_plan *plan)
{
	int64_t algorithm = attribute_get_number(list, ATTRIBUTE_ALGORITHM, 0),
		bits = attribute_get_number(list, ATTRIBUTE_LENGTH, 0);
	struct object_plan key = { .class = CKO_SECRET_KEY,
		                   .key_type = CKK_AES,
		                   .generation = CKM_AES_KEY_GEN,
		                   .size = (CK_ULONG)bits / 8,
		                   .value = plan->value,
		                   .is_closed = plan->is_closed };
	bool fits = bits == 128 || bits == 192 || bits == 256;
	size_t size = key.size;
	if (!algorithm || !bits)
		return call_fail(
			call, REASON_INVALID_FIELD,
			"a key needs a Cryptographic Algorithm and a Cryptographic Length");
	if (algorithm == ALGORITHM_DES3) {
		fits = bits == 112 || bits == 128 || bits == 168 || bits == 192;
		size = bits > 128 ? 24 : 16;
		key.key_type = bits > 128 ? CKK_DES3 : CKK_DES2;
		key.generation = bits > 128 ? CKM_DES3_KEY_GEN : CKM_DES2_KEY_GEN;
		key.size = 0;
	} else if (algorithm >= ALGORITHM_HMAC_SHA1 && algorithm <= ALGORITHM_HMAC_SHA512) {
		fits = bits > 0 && bits <= HMAC_BITS_MAX && bits % 8 == 0;
		key.key_type = CKK_GENERIC_SECRET;
		key.generation = CKM_GENERIC_SECRET_KEY_GEN;
	} else if (algorithm != ALGORITHM_AES) {
		return call_fail(call, REASON_FEATURE_NOT_SUPPORTED,
		                 "this server has keys for AES, 3DES and HMAC");
	}
	if (!fits || (plan->value.size && plan->value.size != size))
		return call_fail(
			call, REASON_INVALID_FIELD,
			"the Cryptographic Length does not fit the algorithm or the Key Material");
	*plan = key;
	return REASON_NONE;
}

static enum reason plan_object(struct batch_item *call, struct kmip_object *object,
                               struct object_plan *plan)
{
	struct buf *list = &object->attributes;
	plan->is_closed = call->session->service->settings->closes_keys ||
	                  attribute_get_number(list, ATTRIBUTE_SENSITIVE, false) ||
	                  !attribute_get_number(list, ATTRIBUTE_EXTRACTABLE, true);
	if (!object_is_key(object))
		return plan->is_closed ? call_fail(call, REASON_PERMISSION_DENIED,
		                                   "closed Secret Data could never be read; it "
		                                   "needs `keys = readable`")
		                       : REASON_NONE;
	attribute_set_number(list, ATTRIBUTE_USAGE_MASK,
	                     attribute_get_number(list, ATTRIBUTE_USAGE_MASK,
	                                          USAGE_BIT_ENCRYPT | USAGE_BIT_DECRYPT));
	if (plan->is_closed && plan->value.size) /* the only way to recognise a repeated Register */
		object_set_digest(object, plan->value);
	return plan_key(call, list, plan);
}

static bool compare_secrets(struct kmip_object *found, struct kmip_object *object,
                            struct bytes value)
{
	if (found->value.size)
		object_set_digest(found, (struct bytes){ found->value.data, found->value.size });
	object_set_digest(object, value);
	struct bytes a = attribute_get_value(&found->attributes, ATTRIBUTE_DIGEST).value,
		     b = attribute_get_value(&object->attributes, ATTRIBUTE_DIGEST).value;
	return a.size && secret_equal(a.data, a.size, b.data, b.size) &&
	       object_is_key(found) == object_is_key(object) &&
	       attribute_get_number(&found->attributes, ATTRIBUTE_ALGORITHM, 0) ==
	               attribute_get_number(&object->attributes, ATTRIBUTE_ALGORITHM, 0);
}

/* After a refusal. The name may belong to an earlier attempt's object, or to that of a Register
 * whose reply the client has lost. Such an object may also have filled the quota. */
static enum reason adopt_namesake(struct batch_item *call, struct kmip_object *object,
                                  const struct object_plan *plan, enum reason refusal)
{
	struct bytes value = plan->value;
	struct bytes name = attribute_find_unique_name(ttlv_view_buffer(&object->attributes));
	const char *message = call->message;
	struct kmip_object found;
	if (!name.size)
		return refusal;
	object_init(&found);
	enum reason reason = slot_synchronize(call);
	if (!reason)
		reason = kmip_object_find(call,
		                          (CK_ATTRIBUTE){ CKA_LABEL, (void *)name.data, name.size },
		                          value.size > 0, &found);
	bool may_be_repeat = value.size && found.head.state <= KMIP_ACTIVE &&
	                     found.is_sensitive == plan->is_closed;
	if (!reason && (object_has_change(call, &found) ||
	                (may_be_repeat && compare_secrets(&found, object, value))))
		object->id = found.id;
	else if (reason != REASON_RETRY)
		reason = call_fail(
			call, refusal == REASON_ILLEGAL_OPERATION ? REASON_INVALID_FIELD : refusal,
			message);
	object_finish(&found);
	return reason;
}

/* An empty `value` generates a key. */
static enum reason store_object(struct batch_item *call, struct kmip_object *object,
                                struct bytes value)
{
	struct object_plan plan = { .class = CKO_DATA, .value = value };
	object->head.state = KMIP_PRE_ACTIVE;
	object_set_reserve(object, OBJECT_RESERVE_SIZE);
	attribute_set_number(&object->attributes, ATTRIBUTE_INITIAL_DATE, call->now_s);
	enum reason reason = start_usage_limits(call, &object->attributes);
	if (!reason)
		reason = plan_object(call, object, &plan);
	if (!reason && object->attributes.size > OBJECT_ATTRIBUTES_SIZE_MAX)
		reason = call_fail(call, REASON_INVALID_FIELD, ATTRIBUTES_TOO_LARGE);
	if (!reason)
		reason = kmip_object_create(call, object, &plan);
	if (reason == REASON_ILLEGAL_OPERATION || reason == REASON_GENERAL_FAILURE)
		reason = adopt_namesake(call, object, &plan, reason);
	if (!reason)
		*call->placeholder = object->id;
	return reason;
}

/* ---- Create */

static void describe_generation(struct batch_item *call, struct buf *list)
{
	struct buf generator;
	buf_init(&generator, KMIP_RECORD_SIZE_MAX);
	ttlv_add_number(&generator, TAG_RNG_ALGORITHM, TTLV_ENUMERATION, RNG_UNSPECIFIED);
	list->failed |= generator.failed;
	attribute_set_value(list, ATTRIBUTE_RANDOM_NUMBER_GENERATOR,
	                    (struct bytes){ generator.data, generator.size });
	attribute_set_number(list, ATTRIBUTE_ORIGINAL_CREATION_DATE, call->now_s);
	buf_finish(&generator);
}

enum reason operation_create(struct batch_item *call, struct kmip_object *object)
{
	if (ttlv_find_number(call->payload, TAG_OBJECT_TYPE, 0) != OBJECT_SYMMETRIC_KEY)
		return call_fail(call, REASON_INVALID_FIELD, "Create makes only symmetric keys");
	enum reason reason = take_template(call, object);
	if (reason)
		return reason;
	describe_generation(call, &object->attributes);
	reason = store_object(call, object, (struct bytes){ NULL, 0 });
	if (reason)
		return reason;
	ttlv_add_number(call->reply, TAG_OBJECT_TYPE, TTLV_ENUMERATION, OBJECT_SYMMETRIC_KEY);
	object_write_id(call, &object->id);
	return REASON_NONE;
}

/* ---- Register */

static enum reason read_material(struct batch_item *call, struct ttlv block, bool is_key,
                                 struct bytes *out)
{
	struct ttlv material = ttlv_find(ttlv_find(block, TAG_KEY_VALUE), TAG_KEY_MATERIAL);
	int64_t format = ttlv_find_number(block, TAG_KEY_FORMAT, 0);
	if (ttlv_find(block, TAG_KEY_WRAPPING_DATA).type)
		return call_fail(call, REASON_FEATURE_NOT_SUPPORTED,
		                 "this server takes no wrapped keys");
	if (format != KEY_FORMAT_RAW &&
	    format != (is_key ? KEY_FORMAT_TRANSPARENT : KEY_FORMAT_OPAQUE))
		return call_fail(call, REASON_KEY_FORMAT_NOT_SUPPORTED, KEY_FORMATS);
	if (format == KEY_FORMAT_TRANSPARENT)
		material = ttlv_find(material, TAG_KEY);
	if (material.type != TTLV_BYTES || !material.value.size ||
	    material.value.size > OBJECT_VALUE_SIZE_MAX)
		return call_fail(call, REASON_INVALID_FIELD,
		                 "the Key Material must have 1 to 65536 bytes");
	*out = material.value;
	return REASON_NONE;
}

static enum reason take_key_block(struct batch_item *call, struct ttlv block, struct buf *list)
{
	enum reason reason = take_attributes(call, ttlv_find(block, TAG_KEY_VALUE), list);
	if (!reason)
		reason = take_field(call, ttlv_find(block, TAG_ALGORITHM), ATTRIBUTE_ALGORITHM,
		                    list);
	return reason ? reason
	              : take_field(call, ttlv_find(block, TAG_LENGTH), ATTRIBUTE_LENGTH, list);
}

enum reason operation_register(struct batch_item *call, struct kmip_object *object)
{
	int64_t type = ttlv_find_number(call->payload, TAG_OBJECT_TYPE, 0);
	bool is_key = type == OBJECT_SYMMETRIC_KEY;
	struct ttlv given = ttlv_find(call->payload, is_key ? TAG_SYMMETRIC_KEY : TAG_SECRET_DATA),
		    block = ttlv_find(given, TAG_KEY_BLOCK);
	struct bytes value = { NULL, 0 };
	if (type && !is_key && type != OBJECT_SECRET_DATA)
		return call_fail(call, REASON_FEATURE_NOT_SUPPORTED,
		                 "this server stores only symmetric keys and secret data");
	if (!type || !block.type || (!is_key && !ttlv_find(given, TAG_SECRET_DATA_TYPE).type))
		return call_fail(call, REASON_INVALID_FIELD,
		                 "the request has no complete object of its Object Type");
	if (!is_key) {
		ttlv_add_item(&object->attributes, ttlv_find(given, TAG_SECRET_DATA_TYPE));
		ttlv_add_item(&object->attributes, ttlv_find(block, TAG_KEY_FORMAT));
	}
	enum reason reason = read_material(call, block, is_key, &value);
	if (!reason)
		reason = take_template(call, object);
	if (!reason)
		reason = take_key_block(call, block, &object->attributes);
	if (!reason)
		reason = store_object(call, object, value);
	if (!reason)
		object_write_id(call, &object->id);
	return reason;
}
