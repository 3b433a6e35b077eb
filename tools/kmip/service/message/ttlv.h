/* Reads and writes TTLV (tag, type, length, value), the encoding of KMIP messages (KMIP 1.4,
 * section 9.1).
 *
 * An item, struct ttlv, is a view into encoded bytes and owns no memory. These bytes must have been
 * checked by ttlv_parse, or written by the functions here. An absent item is all zero: its type is
 * TTLV_NONE, it has no children, and its value is empty.
 *
 * The functions that append to a buffer return no error. They set the buffer's flag `failed`
 * instead. */
#pragma once
#include "common/base/buf.h"
#include "common/base/crypto/digest.h"

/* The number of bytes in an item's tag, type and length, which precede its value. */
#define TTLV_HEAD_SIZE 8

/* The deepest nesting of structures that ttlv_parse accepts. */
#define TTLV_DEPTH_MAX 16

/* The item types, with the numbers that KMIP gives them. TTLV_NONE marks an absent item. */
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

	/* The bytes of the item's value, without the padding that follows them. */
	struct bytes value;
};

/* Decodes the TTLV_HEAD_SIZE bytes at `head` into an item. Nothing is checked, so the item's value
 * may extend beyond the bytes that the caller has. */
struct ttlv ttlv_read_head(const uint8_t *head);

/* Checks that `bytes` are exactly one item, with valid types and lengths at every depth, and sets
 * *out to that item. Returns false otherwise. It takes linear time and allocates no memory. */
bool ttlv_parse(struct bytes bytes, struct ttlv *out);

/* Returns a structure whose children are the items that were written into the buffer `items`. The
 * result is valid until the buffer is next changed. It has no children if the buffer has failed. */
struct ttlv ttlv_view_buffer(const struct buf *items);

/* Returns the child of `parent` that follows `previous`, or the first child if `previous` is NULL.
 * After the last child, the result has the type TTLV_NONE. */
struct ttlv ttlv_find_next(struct ttlv parent, const struct ttlv *previous);

/* Loops over the children of the structure `parent`. It declares the loop variable `child`. */
#define TTLV_FOR_EACH(child, parent) \
	for (struct ttlv child = ttlv_find_next(parent, NULL); (child).type; \
	     (child) = ttlv_find_next(parent, &(child)))

/* Returns the first child of `parent` that has `tag`, or an item of the type TTLV_NONE if there is
 * none. */
struct ttlv ttlv_find(struct ttlv parent, uint32_t tag);

/* Returns the number of children of `parent` that have `tag`. */
size_t ttlv_count(struct ttlv parent, uint32_t tag);

/* Returns the value of an integer, long integer, enumeration, boolean, date or interval. Returns
 * `fallback` if `item` is absent or has another type. */
int64_t ttlv_get_number(struct ttlv item, int64_t fallback);

/* Returns the numeric value of the first child of `parent` that has `tag`. Returns `fallback` if
 * there is no such child, or if it is not numeric. */
int64_t ttlv_find_number(struct ttlv parent, uint32_t tag, int64_t fallback);

/* Returns true if `a` and `b` have the same type and value. Their tags may differ. The comparison
 * does not take constant time, so do not use it for secrets. */
bool ttlv_is_equal(struct ttlv a, struct ttlv b);

/* Appends an item with the encoded `value` to `out`, and pads it to a multiple of 8 bytes. */
void ttlv_add_bytes(struct buf *out, uint32_t tag, enum ttlv_type type, struct bytes value);

/* Appends a Text String item with the C string `text` to `out`. */
void ttlv_add_text(struct buf *out, uint32_t tag, const char *text);

/* Appends a numeric item to `out`. `type` must be one of the types that ttlv_get_number reads. */
void ttlv_add_number(struct buf *out, uint32_t tag, enum ttlv_type type, int64_t number);

/* Appends a copy of `item` to `out`. Does nothing if `item` is absent. */
void ttlv_add_item(struct buf *out, struct ttlv item);

/* Opens a structure in `out`. The items that are appended next become its children. Returns the
 * offset that the caller passes to ttlv_end to close the structure. */
size_t ttlv_begin(struct buf *out, uint32_t tag);

/* Closes the structure for which ttlv_begin returned `start`, by filling in its length. */
void ttlv_end(struct buf *out, size_t start);

/* Shortens `out` to its first `size` bytes, wipes the rest, and clears the buffer's flag
 * `failed`. */
void ttlv_truncate(struct buf *out, size_t size);

/* Removes the item `child` from the buffer `items`. `child` must be a child of
 * ttlv_view_buffer(items). All other views into the buffer become invalid. */
void ttlv_remove(struct buf *items, struct ttlv child);
