#include "tools/kmip/service/message/ttlv.h"
#include "common/base/secret.h"
#include <endian.h>
#include <string.h>

static size_t pad_size(size_t size)
{
	return (size + 7) & ~(size_t)7;
}

/* 0 for a type whose values vary in size. */
static size_t find_fixed_size(enum ttlv_type type)
{
	if (type == TTLV_INTEGER || type == TTLV_ENUMERATION || type == TTLV_INTERVAL)
		return 4;
	return type == TTLV_LONG_INTEGER || type == TTLV_BOOLEAN || type == TTLV_DATE ? 8 : 0;
}

struct ttlv ttlv_read_head(const uint8_t *head)
{
	uint32_t words[2];
	memcpy(words, head, sizeof words);
	return (struct ttlv){ be32toh(words[0]) >> 8,
		              (enum ttlv_type)head[3],
		              { head + TTLV_HEAD_SIZE, be32toh(words[1]) } };
}

static bool is_valid(struct ttlv item, size_t space)
{
	size_t size = item.value.size, fixed = find_fixed_size(item.type);
	if (item.type < TTLV_STRUCTURE || item.type > TTLV_INTERVAL || size > space ||
	    pad_size(size) > space)
		return false;
	if (item.type == TTLV_STRUCTURE || item.type == TTLV_BIG_INTEGER)
		return size % 8 == 0;
	return !fixed || size == fixed;
}

bool ttlv_parse(struct bytes bytes, struct ttlv *out)
{
	const uint8_t *data = bytes.data;
	/* ends[depth] is the end of the innermost open structure */
	size_t ends[TTLV_DEPTH_MAX + 1] = { bytes.size }, depth = 0, at = 0;
	do {
		if (ends[depth] - at < TTLV_HEAD_SIZE)
			return false;
		struct ttlv item = ttlv_read_head(data + at);
		at += TTLV_HEAD_SIZE;
		if (!is_valid(item, ends[depth] - at) ||
		    (item.type == TTLV_STRUCTURE && depth == TTLV_DEPTH_MAX))
			return false;
		if (item.type == TTLV_STRUCTURE)
			ends[++depth] = at + item.value.size;
		else
			at += pad_size(item.value.size);
		while (depth && at == ends[depth])
			depth--;
	} while (depth);
	if (at != bytes.size)
		return false;
	*out = ttlv_read_head(data);
	return true;
}

struct ttlv ttlv_view_buffer(const struct buf *items)
{
	return (struct ttlv){ 0, TTLV_STRUCTURE, { items->data, items->failed ? 0 : items->size } };
}

struct ttlv ttlv_find_next(struct ttlv parent, const struct ttlv *previous)
{
	const uint8_t *start = parent.value.data;
	size_t at = previous ? (size_t)((const uint8_t *)previous->value.data - start) +
	                               pad_size(previous->value.size)
	                     : 0;
	return parent.type == TTLV_STRUCTURE && at < parent.value.size
	               ? ttlv_read_head(start + at)
	               : (struct ttlv){ .type = TTLV_NONE };
}

struct ttlv ttlv_find(struct ttlv parent, uint32_t tag)
{
	TTLV_FOR_EACH (child, parent)
		if (child.tag == tag)
			return child;
	return (struct ttlv){ .type = TTLV_NONE };
}

size_t ttlv_count(struct ttlv parent, uint32_t tag)
{
	size_t count = 0;
	TTLV_FOR_EACH (child, parent)
		count += child.tag == tag;
	return count;
}

int64_t ttlv_get_number(struct ttlv item, int64_t fallback)
{
	struct cursor cursor = cursor_over(item.value.data, item.value.size);
	size_t size = find_fixed_size(item.type);
	if (size != 4)
		return size ? (int64_t)cursor_u64(&cursor) : fallback;
	uint32_t number = cursor_u32(&cursor);
	return item.type == TTLV_INTEGER ? (int64_t)(int32_t)number : (int64_t)number;
}

int64_t ttlv_find_number(struct ttlv parent, uint32_t tag, int64_t fallback)
{
	return ttlv_get_number(ttlv_find(parent, tag), fallback);
}

bool ttlv_is_equal(struct ttlv a, struct ttlv b)
{
	return a.type == b.type && a.value.size == b.value.size &&
	       (!a.value.size || memcmp(a.value.data, b.value.data, a.value.size) == 0);
}

/* ---- writing */

static void add_head(struct buf *out, uint32_t tag, enum ttlv_type type, size_t size)
{
	buf_add_u32(out, tag << 8 | type);
	buf_add_u32(out, (uint32_t)size);
}

void ttlv_add_bytes(struct buf *out, uint32_t tag, enum ttlv_type type, struct bytes value)
{
	static const uint8_t padding[8];
	add_head(out, tag, type, value.size);
	buf_add(out, value.data, value.size);
	buf_add(out, padding, pad_size(value.size) - value.size);
}

void ttlv_add_text(struct buf *out, uint32_t tag, const char *text)
{
	ttlv_add_bytes(out, tag, TTLV_TEXT, (struct bytes){ text, strlen(text) });
}

void ttlv_add_number(struct buf *out, uint32_t tag, enum ttlv_type type, int64_t number)
{
	size_t size = find_fixed_size(type);
	add_head(out, tag, type, size);
	buf_add_u64(out, size == 4 ? (uint64_t)number << 32 : (uint64_t)number);
}

void ttlv_add_item(struct buf *out, struct ttlv item)
{
	if (item.type)
		ttlv_add_bytes(out, item.tag, item.type, item.value);
}

size_t ttlv_begin(struct buf *out, uint32_t tag)
{
	add_head(out, tag, TTLV_STRUCTURE, 0);
	return out->size;
}

void ttlv_end(struct buf *out, size_t start)
{
	uint32_t size = htobe32((uint32_t)(out->size - start));
	if (!out->failed)
		memcpy(out->data + start - sizeof size, &size, sizeof size);
}

void ttlv_truncate(struct buf *out, size_t size)
{
	if (size < out->size)
		secret_wipe(out->data + size, out->size - size);
	out->size = size;
	out->failed = false;
}

void ttlv_remove(struct buf *items, struct ttlv child)
{
	size_t start = (size_t)((const uint8_t *)child.value.data - items->data) - TTLV_HEAD_SIZE,
	       size = TTLV_HEAD_SIZE + pad_size(child.value.size);
	memmove(items->data + start, items->data + start + size, items->size - start - size);
	ttlv_truncate(items, items->size - size);
}
