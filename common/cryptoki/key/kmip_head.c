#include "common/cryptoki/key/kmip_head.h"
#include "common/cryptoki/key/key_types.h"
#include <string.h>

#define FORMAT_BASIC 1
#define FORMAT_EXTENDED 2

/* A TTLV item begins with a tag of three bytes, a type of one, and a length of four (KMIP 1.4,
 * 9.1.1). */
#define ITEM_HEADER_SIZE 8
#define ITEM_TYPE_TEXT 7
#define ITEM_ALIGNMENT 8

/* The tag and type of the record's structure, which is a Template-Attribute. */
#define STRUCTURE_TAG_AND_TYPE 0x42009101

/* The encoding of the attribute Object Type up to its value: the Attribute's header, the Attribute
 * Name, and the header of the Attribute Value. */
#define TYPE_PREFIX \
	"\x42\x00\x08\x01\0\0\0\x28" \
	"\x42\x00\x0a\x07\0\0\0\x0bObject Type\0\0\0\0\0" \
	"\x42\x00\x0b\x05\0\0\0\x04"
#define TYPE_PREFIX_SIZE (sizeof TYPE_PREFIX - 1)

bool kmip_head_parse(struct bytes record, struct kmip_head *out)
{
	struct cursor cursor = cursor_over(record.data, record.size);
	uint32_t format = cursor_u32(&cursor), state = cursor_u32(&cursor);
	bool is_known_format = format == FORMAT_BASIC || format == FORMAT_EXTENDED;
	if (record.size < KMIP_HEAD_SIZE || !is_known_format || state < KMIP_PRE_ACTIVE ||
	    state > KMIP_COMPROMISED)
		return false;

	out->is_extended = format == FORMAT_EXTENDED;
	out->state = (enum kmip_state)state;
	out->revision = cursor_u64(&cursor);
	out->activation_s = (int64_t)cursor_u64(&cursor);
	out->deactivation_s = (int64_t)cursor_u64(&cursor);
	return id_from_bytes(&out->change, cursor_bytes(&cursor, ID_SIZE), ID_SIZE);
}

static bool is_supported_kind(const struct attribute_list *object, bool is_extended)
{
	const struct key_type *type = key_type_of(object);

	switch (attribute_list_ulong(object, CKA_CLASS, CK_UNAVAILABLE_INFORMATION)) {
	case CKO_DATA:
		return true;
	case CKO_SECRET_KEY:
		return type->layout == KEY_LAYOUT_SIZED_SECRET ||
		       type->layout == KEY_LAYOUT_FIXED_SECRET;
	case CKO_PRIVATE_KEY:
	case CKO_PUBLIC_KEY:
		return is_extended && (type->layout == KEY_LAYOUT_RSA || type->type == CKK_EC);
	default:
		return false;
	}
}

static bool may_have_record(const struct attribute_list *object, bool is_extended)
{
	return is_supported_kind(object, is_extended) &&
	       attribute_list_bool(object, CKA_TOKEN, false) &&
	       attribute_list_bool(object, CKA_PRIVATE, false);
}

bool kmip_head_of_object(const struct attribute_list *object, struct kmip_head *out)
{
	struct kmip_head head;
	struct bytes record = attribute_list_bytes(object, CKA_CRATON_KMIP);
	if (!record.size || record.size > KMIP_RECORD_SIZE_MAX || !kmip_head_parse(record, &head) ||
	    !may_have_record(object, head.is_extended))
		return false;

	if (out)
		*out = head;
	return true;
}

/* Returns a cursor at the first field of the record's structure. */
static struct cursor open_fields(struct bytes record)
{
	struct cursor cursor = cursor_over(record.data, record.size);
	cursor_bytes(&cursor, KMIP_HEAD_SIZE + ITEM_HEADER_SIZE);
	return cursor;
}

/* Returns the next field with its header and padding. The result is empty if no whole field is
 * left. */
static struct bytes read_field(struct cursor *cursor)
{
	const struct cursor start = *cursor;
	size_t size = 0;

	cursor_u32(cursor);
	cursor_block(cursor, &size);
	cursor_bytes(cursor, (ITEM_ALIGNMENT - size % ITEM_ALIGNMENT) % ITEM_ALIGNMENT);
	if (cursor->failed)
		return (struct bytes){ "", 0 };

	return (struct bytes){ start.data, start.size - cursor->size };
}

static struct bytes read_first_field(struct bytes record)
{
	struct cursor cursor = open_fields(record);
	return read_field(&cursor);
}

static struct bytes find_type_field(struct bytes record)
{
	struct cursor cursor = open_fields(record);

	for (;;) {
		struct bytes field = read_field(&cursor);
		bool is_type = field.size > TYPE_PREFIX_SIZE &&
		               memcmp(field.data, TYPE_PREFIX, TYPE_PREFIX_SIZE) == 0;
		if (is_type || !field.size)
			return field;
	}
}

struct bytes kmip_record_get_owner(struct bytes record)
{
	struct bytes field = read_first_field(record);
	struct cursor cursor = cursor_over(field.data, field.size);

	size_t size = 0;
	uint32_t tag_and_type = cursor_u32(&cursor);
	const uint8_t *name = cursor_block(&cursor, &size);
	if (cursor.failed || tag_and_type != (KMIP_OWNER_TAG << 8 | ITEM_TYPE_TEXT) ||
	    size > KMIP_OWNER_SIZE_MAX)
		return (struct bytes){ NULL, 0 };

	return (struct bytes){ name, size };
}

uint32_t kmip_record_get_type(struct bytes record)
{
	struct bytes field = find_type_field(record);
	struct cursor cursor = cursor_over(field.data, field.size);

	cursor_bytes(&cursor, TYPE_PREFIX_SIZE);
	return cursor_u32(&cursor);
}

void kmip_record_summarize(struct bytes record, const struct kmip_head *head, struct buf *out)
{
	struct bytes type = find_type_field(record);
	struct bytes owner = read_first_field(record);
	if (!kmip_record_get_owner(record).size)
		owner.size = 0;

	kmip_head_encode(head, out);
	if (!owner.size && !type.size)
		return;

	buf_add_u32(out, STRUCTURE_TAG_AND_TYPE);
	buf_add_u32(out, (uint32_t)(owner.size + type.size));
	buf_add(out, owner.data, owner.size);
	buf_add(out, type.data, type.size);
}

bool kmip_needs_revision_to_destroy(const struct attribute_list *object)
{
	struct kmip_head head;
	return kmip_head_of_object(object, &head) && head.is_extended &&
	       key_type_of(object)->type == CKK_AES && attribute_list_bytes(object, CKA_LABEL).size;
}

struct bytes kmip_owner_of_object(const struct attribute_list *object)
{
	if (!kmip_head_of_object(object, NULL))
		return (struct bytes){ NULL, 0 };

	return kmip_record_get_owner(attribute_list_bytes(object, CKA_CRATON_KMIP));
}

struct bytes kmip_id_of_object(const struct attribute_list *object)
{
	struct kmip_head head;
	if (!kmip_head_of_object(object, &head) || !head.is_extended)
		return (struct bytes){ NULL, 0 };

	return attribute_list_bytes(object, CKA_CRATON_KMIP_ID);
}

struct bytes kmip_predecessor_of_object(const struct attribute_list *object)
{
	struct bytes id = attribute_list_bytes(object, CKA_ID);
	const char *text = id.data;
	if (!id.size || *text != KMIP_SUCCESSOR_PREFIX)
		return (struct bytes){ NULL, 0 };

	return (struct bytes){ text + 1, id.size - 1 };
}

void kmip_head_encode(const struct kmip_head *head, struct buf *out)
{
	buf_add_u32(out, head->is_extended ? FORMAT_EXTENDED : FORMAT_BASIC);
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
