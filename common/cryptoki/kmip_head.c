#include "common/cryptoki/kmip_head.h"
#include "common/cryptoki/key_types.h"

#define FORMAT 1

bool kmip_head_parse(struct bytes record, struct kmip_head *out)
{
	struct cursor cursor = cursor_over(record.data, record.size);
	uint32_t format = cursor_u32(&cursor), state = cursor_u32(&cursor);
	if (record.size < KMIP_HEAD_SIZE || format != FORMAT || state < KMIP_PRE_ACTIVE ||
	    state > KMIP_COMPROMISED)
		return false;
	out->state = (enum kmip_state)state;
	out->revision = cursor_u64(&cursor);
	out->activation_s = (int64_t)cursor_u64(&cursor);
	out->deactivation_s = (int64_t)cursor_u64(&cursor);
	return id_from_bytes(&out->change, cursor_bytes(&cursor, ID_SIZE), ID_SIZE);
}

static bool may_have_record(const struct attribute_list *object)
{
	CK_OBJECT_CLASS class = attribute_list_ulong(object, CKA_CLASS, CK_UNAVAILABLE_INFORMATION);
	enum key_layout layout = key_type_of(object)->layout;
	bool is_known_secret = class == CKO_SECRET_KEY && (layout == KEY_LAYOUT_SIZED_SECRET ||
	                                                   layout == KEY_LAYOUT_FIXED_SECRET);
	return (class == CKO_DATA || is_known_secret) &&
	       attribute_list_bool(object, CKA_TOKEN, false) &&
	       attribute_list_bool(object, CKA_PRIVATE, false);
}

bool kmip_head_of_object(const struct attribute_list *object, struct kmip_head *out)
{
	struct kmip_head unused;
	struct bytes record = attribute_list_bytes(object, CKA_CRATON_KMIP);
	return record.size && record.size <= KMIP_RECORD_SIZE_MAX && may_have_record(object) &&
	       kmip_head_parse(record, out ? out : &unused);
}

void kmip_head_encode(const struct kmip_head *head, struct buf *out)
{
	buf_add_u32(out, FORMAT);
	buf_add_u32(out, head->state);
	buf_add_u64(out, head->revision);
	buf_add_u64(out, (uint64_t)head->activation_s);
	buf_add_u64(out, (uint64_t)head->deactivation_s);
	buf_add(out, head->change.bytes, ID_SIZE);
}

enum kmip_state kmip_head_find_state(const struct kmip_head *head, int64_t now_s)
{
	enum kmip_state state = head->state == KMIP_PRE_ACTIVE && head->activation_s <= now_s
	                                ? KMIP_ACTIVE
	                                : head->state;
	return state == KMIP_ACTIVE && head->deactivation_s <= now_s ? KMIP_DEACTIVATED : state;
}

const char *kmip_state_name(enum kmip_state state)
{
	static const char *const names[] = { "pre-active", "active", "deactivated", "compromised" };
	return names[state - KMIP_PRE_ACTIVE];
}
