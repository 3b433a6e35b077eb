#include "tools/kmip/service/message/key_block.h"

/* Takes a field that is also an attribute. Returns false if the two differ. */
static bool take_field(struct ttlv field, enum attribute_kind kind, struct buf *list)
{
	if (!field.type)
		return true;

	struct ttlv present = attribute_get_value(list, kind);
	if (present.type)
		return ttlv_is_equal(field, present);

	attribute_set_value(list, kind, field.value);

	return true;
}

enum reason key_block_take(struct batch_item *call, struct ttlv given, struct buf *list,
                           struct key_block *out)
{
	struct ttlv block = ttlv_find(given, TAG_KEY_BLOCK);
	struct ttlv key_value = ttlv_find(block, TAG_KEY_VALUE);

	out->format = ttlv_find_number(block, TAG_KEY_FORMAT, 0);
	out->material = ttlv_find(key_value, TAG_KEY_MATERIAL);

	if (!block.type)
		return call_fail(call, REASON_INVALID_FIELD, "the object has no Key Block");
	if (ttlv_find(block, TAG_KEY_WRAPPING_DATA).type)
		return call_fail(call, REASON_FEATURE_NOT_SUPPORTED,
		                 "this server takes no wrapped keys");

	if (!take_field(ttlv_find(block, TAG_ALGORITHM), ATTRIBUTE_ALGORITHM, list) ||
	    !take_field(ttlv_find(block, TAG_LENGTH), ATTRIBUTE_LENGTH, list))
		return call_fail(call, REASON_INVALID_FIELD,
		                 "an attribute contradicts the Key Block's algorithm or length");

	return REASON_NONE;
}

int64_t key_block_choose_format(const struct batch_item *call, const struct kmip_object *object)
{
	struct ttlv record = ttlv_view_buffer(&object->attributes);
	int64_t stored = ttlv_find_number(record, TAG_KEY_FORMAT, KEY_FORMAT_RAW);

	return ttlv_find_number(call->payload, TAG_KEY_FORMAT, stored);
}

struct key_block key_block_view_value(const struct batch_item *call,
                                      const struct kmip_object *object)
{
	struct bytes value = { object->value.data, object->value.size };

	return (struct key_block){ key_block_choose_format(call, object),
		                   { TAG_KEY_MATERIAL, TTLV_BYTES, value } };
}

static void write_key_value(struct buf *out, struct key_block block)
{
	size_t start = ttlv_begin(out, TAG_KEY_VALUE);

	if (block.format == KEY_FORMAT_TRANSPARENT) {
		size_t material = ttlv_begin(out, TAG_KEY_MATERIAL);
		ttlv_add_bytes(out, TAG_KEY, TTLV_BYTES, block.material.value);
		ttlv_end(out, material);
	} else {
		ttlv_add_bytes(out, TAG_KEY_MATERIAL, block.material.type, block.material.value);
	}

	ttlv_end(out, start);
}

void key_block_write(struct buf *out, const struct kmip_object *object, struct key_block block)
{
	struct ttlv algorithm = attribute_get_value(&object->attributes, ATTRIBUTE_ALGORITHM);
	struct ttlv length = attribute_get_value(&object->attributes, ATTRIBUTE_LENGTH);
	algorithm.tag = TAG_ALGORITHM;
	length.tag = TAG_LENGTH;

	size_t start = ttlv_begin(out, TAG_KEY_BLOCK);
	ttlv_add_number(out, TAG_KEY_FORMAT, TTLV_ENUMERATION, block.format);
	write_key_value(out, block);
	ttlv_add_item(out, algorithm);
	ttlv_add_item(out, length);
	ttlv_end(out, start);
}
