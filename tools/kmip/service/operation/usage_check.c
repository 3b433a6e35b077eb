/* Check (KMIP 1.4, 4.10) reports whether a client may use an object as it intends to. It changes
 * nothing. No lease applies to any object, so every Lease Time is granted. */
#include "tools/kmip/service/object/object.h"

/* The bits of a Cryptographic Usage Mask for work on protected data: Verify, Decrypt, Unwrap Key,
 * MAC Verify, Validate Cryptogram, Translate Decrypt and Translate Unwrap. */
#define PROCESSING_USES 0xa812a

/* The bit Export, which is allowed in every state. All remaining bits protect new data. */
#define EXPORT_USE 0x40

static enum reason deny_field(struct batch_item *call, uint32_t tag, const char *message)
{
	call->denied_field = ttlv_find(call->payload, tag);

	return call_fail(call, REASON_PERMISSION_DENIED, message);
}

static enum reason check_usage(struct batch_item *call, const struct kmip_object *object)
{
	const struct buf *list = &object->attributes;
	int64_t uses = ttlv_find_number(call->payload, TAG_USAGE_MASK, 0);
	int64_t count = ttlv_find_number(call->payload, TAG_USAGE_LIMITS_COUNT, 0);

	if (uses & ~attribute_get_number(list, ATTRIBUTE_USAGE_MASK, 0))
		return deny_field(call, TAG_USAGE_MASK,
		                  "the object's Cryptographic Usage Mask does not allow that use");

	struct ttlv limits = attribute_get_value(list, ATTRIBUTE_USAGE_LIMITS);
	int64_t left = ttlv_find_number(limits, TAG_USAGE_LIMITS_COUNT, INT64_MAX);
	bool protects = count || (uses & ~(PROCESSING_USES | EXPORT_USE));
	uint32_t protecting_tag = count ? TAG_USAGE_LIMITS_COUNT : TAG_USAGE_MASK;
	if (count > left || (protects && !left))
		return deny_field(call, protecting_tag,
		                  "the object's Usage Limits Count is too low");

	int64_t stop_s = attribute_get_number(list, ATTRIBUTE_PROTECT_STOP_DATE, KMIP_NO_DATE);
	if (protects && (object->head.state != KMIP_ACTIVE || stop_s <= call->now_s))
		return deny_field(call, protecting_tag,
		                  "the object is not active, or its Protect Stop Date has passed");

	int64_t start_s = attribute_get_number(list, ATTRIBUTE_PROCESS_START_DATE, 0);
	bool processes = uses & PROCESSING_USES;
	if (processes && (object->head.state == KMIP_PRE_ACTIVE || start_s > call->now_s))
		return deny_field(
			call, TAG_USAGE_MASK,
			"the object is pre-active, or its Process Start Date has not come");

	return REASON_NONE;
}

enum reason operation_check(struct batch_item *call, struct kmip_object *object)
{
	if (ttlv_find_number(call->payload, TAG_USAGE_LIMITS_COUNT, 0) < 0)
		return call_fail(call, REASON_INVALID_FIELD,
		                 "a Usage Limits Count cannot be negative");

	enum reason reason = object_load(call, false, object);
	if (reason)
		return reason;

	reason = check_usage(call, object);
	if (!reason) {
		object_write_id(call, &object->id);
		return REASON_NONE;
	}

	/* The majority may have activated the object. */
	if (object->head.state == KMIP_PRE_ACTIVE && slot_require_current(call))
		return REASON_RETRY;

	return reason;
}
