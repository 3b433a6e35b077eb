/* Tag, type, length, value: the encoding of KMIP messages (KMIP 1.4, 9.1). An item is a view into
 * bytes that ttlv_parse has checked, or that this file has written. An absent item is all zero; it
 * has no children, and an empty value. */
#pragma once
#include "common/base/buf.h"
#include "common/base/crypto/digest.h"

#define TTLV_HEAD_SIZE 8  /* bytes */
#define TTLV_DEPTH_MAX 16 /* structures within each other */

enum ttlv_type {
	TTLV_NONE,
	TTLV_STRUCTURE,
	TTLV_INTEGER,
	TTLV_LONG_INTEGER,
	TTLV_BIG_INTEGER,
	TTLV_ENUMERATION,
	TTLV_BOOLEAN,
	TTLV_TEXT,
	TTLV_BYTES,
	TTLV_DATE,
	TTLV_INTERVAL,
};

struct ttlv {
	uint32_t tag;
	enum ttlv_type type;
	struct bytes value; /* without the padding */
};

/* Decodes TTLV_HEAD_SIZE bytes, and checks nothing. */
struct ttlv ttlv_read_head(const uint8_t *head);
/* False unless `bytes` are exactly one item, with valid types and lengths throughout. It takes
 * linear time and no memory. */
bool ttlv_parse(struct bytes bytes, struct ttlv *out);
/* The items that were written into a buffer, as the children of a structure. The view ends with the
 * next write. */
struct ttlv ttlv_view_buffer(const struct buf *items);

/* The child after `previous`, or the first if that is NULL. */
struct ttlv ttlv_find_next(struct ttlv parent, const struct ttlv *previous);
#define TTLV_FOR_EACH(child, parent) \
	for (struct ttlv child = ttlv_find_next(parent, NULL); (child).type; \
	     (child) = ttlv_find_next(parent, &(child)))
/* The first child with this tag. */
struct ttlv ttlv_find(struct ttlv parent, uint32_t tag);
size_t ttlv_count(struct ttlv parent, uint32_t tag);
/* The value of an integer, enumeration, boolean, date or interval; `fallback` for any other
 * item. */
int64_t ttlv_get_number(struct ttlv item, int64_t fallback);
int64_t ttlv_find_number(struct ttlv parent, uint32_t tag, int64_t fallback);
/* Compares types and values, but not the tags of the two items. Not for secrets. */
bool ttlv_is_equal(struct ttlv a, struct ttlv b);

/* These append to `out`, whose `failed` tells of an error. */
void ttlv_add_bytes(struct buf *out, uint32_t tag, enum ttlv_type type, struct bytes value);
void ttlv_add_text(struct buf *out, uint32_t tag, const char *text);
void ttlv_add_number(struct buf *out, uint32_t tag, enum ttlv_type type, int64_t number);
/* A copy. An absent item adds nothing. */
void ttlv_add_item(struct buf *out, struct ttlv item);
/* Opens a structure. ttlv_end takes the result, and closes it. */
size_t ttlv_begin(struct buf *out, uint32_t tag);
void ttlv_end(struct buf *out, size_t start);
/* Wipes and drops all after the first `size` bytes, and clears `failed`. */
void ttlv_truncate(struct buf *out, size_t size);
/* Removes a child of ttlv_view_buffer(items). */
void ttlv_remove(struct buf *items, struct ttlv child);
