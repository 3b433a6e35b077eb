/* Secret Data and the Opaque Object (KMIP 1.4, 2.2.7 and 2.2.8). Both are data objects in the slot,
 * and Get is their only use. Their data type is a plain field of the record. */
#include "tools/kmip/service/message/key_block.h"
#include "tools/kmip/service/object/managed_type.h"

static enum reason check_format(struct batch_item *call, int64_t format)
{
	if (format != KEY_FORMAT_RAW && format != KEY_FORMAT_OPAQUE)
		return call_fail(call, REASON_KEY_FORMAT_NOT_SUPPORTED,
		                 "Secret Data and opaque objects are Raw or Opaque");

	return REASON_NONE;
}

static enum reason plan_data(struct batch_item *call, struct ttlv data_type, struct ttlv value,
                             struct kmip_draft *draft)
{
	if (!data_type.type)
		return call_fail(call, REASON_INVALID_FIELD,
		                 "the object lacks its Secret Data Type or Opaque Data Type");
	if (draft->plan.is_closed)
		return call_fail(call, REASON_PERMISSION_DENIED,
		                 "closed Secret Data or opaque data could never be read; it "
		                 "needs `keys = readable`");

	ttlv_add_item(&draft->object->attributes, data_type);
	draft->plan.class = CKO_DATA;

	return managed_type_take_value(call, value, draft);
}

/* Checks that the Get can be answered, and writes the data type, which has `tag`. */
static enum reason begin_data(struct batch_item *call, struct kmip_object *object, uint32_t tag)
{
	enum reason reason = check_format(call, key_block_choose_format(call, object));
	if (!reason)
		reason = managed_type_require_value(call, object);
	if (reason)
		return reason;

	ttlv_add_item(call->reply, ttlv_find(ttlv_view_buffer(&object->attributes), tag));

	return REASON_NONE;
}

/* ---- Secret Data */

static enum reason take_secret_data(struct batch_item *call, struct ttlv given,
                                    struct kmip_draft *draft)
{
	struct buf *list = &draft->object->attributes;
	struct key_block block;

	enum reason reason = key_block_take(call, given, list, &block);
	if (!reason)
		reason = check_format(call, block.format);
	if (reason)
		return reason;

	ttlv_add_number(list, TAG_KEY_FORMAT, TTLV_ENUMERATION, block.format);

	return plan_data(call, ttlv_find(given, TAG_SECRET_DATA_TYPE), block.material, draft);
}

static enum reason write_secret_data(struct batch_item *call, struct kmip_object *object)
{
	enum reason reason = begin_data(call, object, TAG_SECRET_DATA_TYPE);
	if (!reason)
		key_block_write(call->reply, object, key_block_view_value(call, object));

	return reason;
}

const struct managed_type managed_secret_data = {
	.number = OBJECT_SECRET_DATA,
	.tag = TAG_SECRET_DATA,
	.take = take_secret_data,
	.write = write_secret_data,
};

/* ---- the Opaque Object */

static enum reason take_opaque_object(struct batch_item *call, struct ttlv given,
                                      struct kmip_draft *draft)
{
	return plan_data(call, ttlv_find(given, TAG_OPAQUE_DATA_TYPE),
	                 ttlv_find(given, TAG_OPAQUE_DATA_VALUE), draft);
}

static enum reason write_opaque_object(struct batch_item *call, struct kmip_object *object)
{
	enum reason reason = begin_data(call, object, TAG_OPAQUE_DATA_TYPE);
	if (!reason)
		ttlv_add_bytes(call->reply, TAG_OPAQUE_DATA_VALUE, TTLV_BYTES,
		               (struct bytes){ object->value.data, object->value.size });

	return reason;
}

const struct managed_type managed_opaque_object = {
	.number = OBJECT_OPAQUE,
	.tag = TAG_OPAQUE_OBJECT,
	.take = take_opaque_object,
	.write = write_opaque_object,
};
