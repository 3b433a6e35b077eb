/* The steps of creation.h, and Create and Register (KMIP 1.4, 4.1 and 4.3). */
#include "common/base/secret.h"
#include "tools/kmip/service/object/managed_type.h"

/* The RNG Algorithm of all generated keys, because PKCS#11 does not report a token's. */
#define RNG_UNSPECIFIED 1

/* The tag of a plain field that replaces a secret Digest. Its value is the SHA-256 of that. */
#define HASHED_DIGEST_TAG 0x540020

#define NO_OBJECT "the request has no complete object of its Object Type"

enum reason creation_begin(struct batch_item *call, int64_t type, struct kmip_object *object,
                           struct kmip_draft *out)
{
	*out = (struct kmip_draft){ .object = object, .type = managed_type_find(type) };
	if (!type)
		return call_fail(call, REASON_INVALID_FIELD, NO_OBJECT);
	if (!out->type)
		return call_fail(call, REASON_FEATURE_NOT_SUPPORTED,
		                 "this server does not store that Object Type; Query lists "
		                 "those that it stores");

	object->head.state = KMIP_PRE_ACTIVE;
	object->head.is_extended = type != OBJECT_SYMMETRIC_KEY && type != OBJECT_SECRET_DATA;
	attribute_set_number(&object->attributes, ATTRIBUTE_OBJECT_TYPE, type);
	attribute_set_number(&object->attributes, ATTRIBUTE_INITIAL_DATE, call->now_s);

	return REASON_NONE;
}

/* ---- attributes */

enum reason creation_take_attribute(struct batch_item *call, struct attribute attribute,
                                    struct buf *list)
{
	const struct kmip_attribute_rule *rule = NULL;
	enum reason reason = admission_check(call, attribute, &rule);
	if (reason)
		return reason;

	/* Some clients repeat the type of their certificate as an attribute. */
	struct ttlv certificate = ttlv_find(call->payload, TAG_CERTIFICATE);
	if (attribute_get_kind(rule) == ATTRIBUTE_CERTIFICATE_TYPE &&
	    ttlv_is_equal(attribute.value, ttlv_find(certificate, TAG_CERTIFICATE_TYPE)))
		return REASON_NONE;

	if (!(rule->flags & RULE_INITIAL))
		return call_fail(call, REASON_INVALID_FIELD,
		                 "the request has an attribute that only the server sets");

	struct attribute first = attribute_find(list, attribute.name, ATTRIBUTE_ANY_INDEX);
	if (ttlv_is_equal(first.value, attribute.value))
		return REASON_NONE;

	attribute.index = ATTRIBUTE_ANY_INDEX;

	return admission_add(call, list, &attribute, REASON_INVALID_FIELD);
}

enum reason creation_take_template(struct batch_item *call, struct ttlv template, struct buf *list)
{
	if (ttlv_find(template, TAG_NAME).type)
		return call_fail(call, REASON_ITEM_NOT_FOUND,
		                 "this server has no templates; give the name as an attribute");

	ATTRIBUTE_FOR_EACH (each, template) {
		enum reason reason = creation_take_attribute(call, each, list);
		if (reason)
			return reason;
	}

	return REASON_NONE;
}

static enum reason start_usage_limits(struct batch_item *call, struct kmip_draft *draft)
{
	struct buf *list = &draft->object->attributes;
	struct ttlv limits = attribute_get_value(list, ATTRIBUTE_USAGE_LIMITS);
	if (!limits.type)
		return REASON_NONE;

	int64_t total = ttlv_find_number(limits, TAG_USAGE_LIMITS_TOTAL, -1);
	int64_t count = ttlv_find_number(limits, TAG_USAGE_LIMITS_COUNT, total);
	int64_t unit = ttlv_find_number(limits, TAG_USAGE_LIMITS_UNIT, 0);
	if (total < 0 || (unit != LIMIT_UNIT_BYTE && unit != LIMIT_UNIT_OBJECT))
		return call_fail(call, REASON_INVALID_FIELD,
		                 "Usage Limits need a total and a unit");
	if (count < 0 || count > total)
		return call_fail(call, REASON_INVALID_FIELD,
		                 "the Usage Limits Count must be between 0 and the total");

	TTLV_FOR_EACH (field, limits)
		if (field.tag < TAG_USAGE_LIMITS_COUNT || field.tag > TAG_USAGE_LIMITS_UNIT ||
		    !ttlv_is_equal(field, ttlv_find(limits, field.tag)))
			return call_fail(call, REASON_INVALID_FIELD,
			                 "Usage Limits have one total, one count and one unit");

	/* Only an imported key can be used up from the start. For any other, 0 means unset. */
	if (!count && !draft->is_imported)
		count = total;

	attribute_set_limits(list, total, count, unit);

	return REASON_NONE;
}

/* ---- the plan */

/* The service wraps no keys, so either of the two attributes closes an object completely. */
static enum reason decide_closedness(struct batch_item *call, struct kmip_draft *draft)
{
	const struct buf *list = &draft->object->attributes;
	struct ttlv sensitive = attribute_get_value(list, ATTRIBUTE_SENSITIVE);
	struct ttlv extractable = attribute_get_value(list, ATTRIBUTE_EXTRACTABLE);
	bool must_be_closed = ttlv_get_number(sensitive, false) ||
	                      !ttlv_get_number(extractable, true);
	bool must_be_readable = !must_be_closed && (sensitive.type || extractable.type);

	if (draft->type->is_public && must_be_closed)
		return call_fail(call, REASON_INVALID_FIELD,
		                 "a certificate or a public key is never Sensitive, and always "
		                 "Extractable");
	if (draft->type->is_public)
		return REASON_NONE;

	draft->plan.is_closed = must_be_closed || call->session->service->settings->closes_keys;
	if (draft->plan.is_closed && must_be_readable)
		return call_fail(call, REASON_PERMISSION_DENIED,
		                 "this server is closed; an object that is Extractable or not "
		                 "Sensitive needs `keys = readable`");

	return REASON_NONE;
}

static enum reason complete_record(struct batch_item *call, struct kmip_draft *draft)
{
	struct kmip_object *object = draft->object;
	enum reason reason = start_usage_limits(call, draft);
	if (reason)
		return reason;

	object_set_reserve(object, OBJECT_RESERVE_SIZE);
	if (object->attributes.failed || object->attributes.size > OBJECT_ATTRIBUTES_SIZE_MAX)
		return call_fail(call, REASON_INVALID_FIELD, ATTRIBUTES_TOO_LARGE);

	return REASON_NONE;
}

/* Only a hash identifies a closed key when its Register is repeated. */
static void store_hash(struct kmip_draft *draft)
{
	if (!object_has_secret_digest(draft->object)) {
		object_set_digest(draft->object, draft->plan.value);
		return;
	}

	uint8_t digest[SHA256_SIZE];
	struct bytes view = { digest, sizeof digest };
	sha256(&draft->plan.value, 1, digest);
	sha256(&view, 1, digest);
	ttlv_add_bytes(&draft->object->attributes, HASHED_DIGEST_TAG, TTLV_BYTES, view);
}

enum reason creation_take_object(struct batch_item *call, struct ttlv parent,
                                 struct kmip_draft *draft)
{
	struct ttlv given = ttlv_find(parent, draft->type->tag);
	if (!given.type)
		return call_fail(call, REASON_INVALID_FIELD, NO_OBJECT);

	/* The attributes inside a Key Value can close the object, too. */
	struct ttlv key_value = ttlv_find(ttlv_find(given, TAG_KEY_BLOCK), TAG_KEY_VALUE);
	enum reason reason = creation_take_template(call, key_value, &draft->object->attributes);
	if (!reason)
		reason = decide_closedness(call, draft);
	if (!reason)
		reason = draft->type->take(call, given, draft);
	if (reason)
		return reason;

	if (draft->plan.is_closed && draft->plan.value.size)
		store_hash(draft);

	return complete_record(call, draft);
}

static enum reason describe_generation(struct batch_item *call, struct buf *list)
{
	struct ttlv requested = attribute_get_value(list, ATTRIBUTE_RANDOM_NUMBER_GENERATOR);
	TTLV_FOR_EACH (field, requested)
		if (field.tag != TAG_RNG_ALGORITHM || ttlv_get_number(field, 0) != RNG_UNSPECIFIED)
			return call_fail(call, REASON_FEATURE_NOT_SUPPORTED,
			                 "a request cannot choose the Random Number Generator");

	struct attribute_frame frame = attribute_begin(list, ATTRIBUTE_RANDOM_NUMBER_GENERATOR);
	ttlv_add_number(list, TAG_RNG_ALGORITHM, TTLV_ENUMERATION, RNG_UNSPECIFIED);
	attribute_end(list, frame);

	if (!attribute_get_value(list, ATTRIBUTE_ORIGINAL_CREATION_DATE).type)
		attribute_set_number(list, ATTRIBUTE_ORIGINAL_CREATION_DATE, call->now_s);

	return REASON_NONE;
}

enum reason creation_plan_generation(struct batch_item *call, struct kmip_draft *draft)
{
	draft->is_generated = true;

	enum reason reason = describe_generation(call, &draft->object->attributes);
	if (!reason)
		reason = decide_closedness(call, draft);
	if (!reason && draft->type == &managed_symmetric_key)
		reason = symmetric_plan_key(call, draft);
	if (reason)
		return reason;

	return complete_record(call, draft);
}

/* ---- storing */

static bool has_same_kind(const struct buf *a, const struct buf *b)
{
	return ttlv_is_equal(attribute_get_value(a, ATTRIBUTE_OBJECT_TYPE),
	                     attribute_get_value(b, ATTRIBUTE_OBJECT_TYPE)) &&
	       ttlv_is_equal(attribute_get_value(a, ATTRIBUTE_ALGORITHM),
	                     attribute_get_value(b, ATTRIBUTE_ALGORITHM));
}

enum reason creation_compare_value(struct batch_item *call, const struct kmip_draft *draft,
                                   struct kmip_object *found, bool *is_same)
{
	*is_same = false;
	if (!has_same_kind(&found->attributes, &draft->object->attributes))
		return REASON_NONE;
	if (draft->type->compare)
		return draft->type->compare(call, draft, found, is_same);

	enum reason reason = object_add_digest(call, found);
	if (reason)
		return reason;

	uint8_t digest[SHA256_SIZE];
	struct ttlv fields = attribute_get_value(&found->attributes, ATTRIBUTE_DIGEST);
	struct bytes stored = ttlv_find(fields, TAG_DIGEST_VALUE).value;

	sha256(&draft->plan.value, 1, digest);
	struct ttlv hashed = ttlv_find(ttlv_view_buffer(&found->attributes), HASHED_DIGEST_TAG);
	if (hashed.type) {
		stored = hashed.value;
		sha256(&(struct bytes){ digest, sizeof digest }, 1, digest);
	}

	*is_same = secret_equal(stored.data, stored.size, digest, sizeof digest);

	return REASON_NONE;
}

/* Takes the identifier of the object with the draft's name if an earlier attempt has created it, or
 * a Register whose reply the client has lost. Returns REASON_ITEM_NOT_FOUND otherwise. */
static enum reason adopt_namesake(struct batch_item *call, struct kmip_draft *draft)
{
	struct kmip_object found;
	object_init(&found);

	enum reason reason = slot_synchronize(call);
	if (!reason)
		reason = object_find_namesake(call, draft->object, &found);

	bool is_same = !reason && object_has_change(call, &found);
	bool may_be_repeat = !draft->is_generated && found.head.state <= KMIP_ACTIVE &&
	                     found.is_sensitive == draft->plan.is_closed;
	if (!reason && !is_same && may_be_repeat)
		reason = creation_compare_value(call, draft, &found, &is_same);

	if (is_same)
		draft->object->id = found.id;
	else if (!reason)
		reason = REASON_ITEM_NOT_FOUND;

	object_finish(&found);

	return reason;
}

/* The first object of a repeated request holds the name, and may also have filled the quota. */
static enum reason review_refusal(struct batch_item *call, struct kmip_draft *draft,
                                  enum reason refusal)
{
	const char *message = call->message;
	if (!attribute_find_unique_name(ttlv_view_buffer(&draft->object->attributes)).size)
		return refusal;

	enum reason reason = adopt_namesake(call, draft);
	if (reason != REASON_ITEM_NOT_FOUND)
		return reason;
	if (refusal == REASON_ILLEGAL_OPERATION)
		refusal = REASON_INVALID_FIELD;

	return call_fail(call, refusal, message);
}

enum reason creation_store(struct batch_item *call, struct kmip_draft *draft)
{
	enum reason reason = kmip_object_create(call, draft->object, &draft->plan);
	if (reason == REASON_ILLEGAL_OPERATION || reason == REASON_GENERAL_FAILURE)
		reason = review_refusal(call, draft, reason);
	if (!reason)
		*call->placeholder = draft->object->id;

	return reason;
}

/* ---- the operations */

static enum reason begin_from_request(struct batch_item *call, struct kmip_object *object,
                                      struct kmip_draft *out)
{
	int64_t type = ttlv_find_number(call->payload, TAG_OBJECT_TYPE, 0);
	enum reason reason = creation_begin(call, type, object, out);
	if (reason)
		return reason;

	return creation_take_template(call, ttlv_find(call->payload, TAG_TEMPLATE_ATTRIBUTE),
	                              &object->attributes);
}

enum reason operation_create(struct batch_item *call, struct kmip_object *object)
{
	if (ttlv_find_number(call->payload, TAG_OBJECT_TYPE, 0) != OBJECT_SYMMETRIC_KEY)
		return call_fail(call, REASON_INVALID_FIELD, "Create makes only symmetric keys");

	struct kmip_draft draft;
	enum reason reason = begin_from_request(call, object, &draft);
	if (!reason)
		reason = creation_plan_generation(call, &draft);
	if (!reason)
		reason = creation_store(call, &draft);
	if (reason)
		return reason;

	ttlv_add_number(call->reply, TAG_OBJECT_TYPE, TTLV_ENUMERATION, OBJECT_SYMMETRIC_KEY);
	object_write_id(call, &object->id);

	return REASON_NONE;
}

enum reason operation_register(struct batch_item *call, struct kmip_object *object)
{
	struct kmip_draft draft;

	enum reason reason = begin_from_request(call, object, &draft);
	if (!reason)
		reason = creation_take_object(call, call->payload, &draft);
	if (!reason)
		reason = creation_store(call, &draft);
	if (!reason)
		object_write_id(call, &object->id);

	return reason;
}
