#include "raft/peer/confirmation.h"
#include <string.h>

static void add_place(const struct snapshot_place *place, struct buf *out)
{
	buf_add_u64(out, place->index);
	buf_add_u64(out, place->term);
	buf_add_u64(out, place->size);
	buf_add_u64(out, place->offset);
}

static struct snapshot_place read_place(struct cursor *cursor)
{
	struct snapshot_place place = { .index = cursor_u64(cursor) };
	place.term = cursor_u64(cursor);
	place.size = cursor_u64(cursor);
	place.offset = cursor_u64(cursor);
	return place;
}

static void add_address(const struct address *address, struct buf *out)
{
	buf_add_u32(out, address->port);
	buf_add_block(out, address->host, strlen(address->host));
}

/* `out` is zeroed. */
static bool read_address(struct cursor *cursor, struct address *out)
{
	uint32_t port = cursor_u32(cursor);
	size_t size = 0;
	const uint8_t *host = cursor_block(cursor, &size);
	if (cursor->failed || port > UINT16_MAX || size >= sizeof out->host)
		return false;
	memcpy(out->host, host, size);
	out->port = (uint16_t)port;
	return true;
}

void confirmation_pack(const struct confirmation *confirmation, struct buf *out)
{
	buf_add_u8(out, confirmation->verdict);
	buf_add(out, confirmation->incarnation.bytes, ID_SIZE);
	add_address(&confirmation->address, out);
	buf_add_u32(out, confirmation->level);
	buf_add_u64(out, confirmation->era);
	add_place(&confirmation->received, out);
	buf_add(out, confirmation->copy.bytes, ID_SIZE);
	buf_add(out, confirmation->instance.bytes, ID_SIZE);
	add_address(&confirmation->listen, out);
}

enum err confirmation_parse(const struct link_frame *frame, struct confirmation *out)
{
	struct cursor cursor = cursor_over(frame->payload, frame->size);
	*out = (struct confirmation){ .verdict = cursor_u8(&cursor) };
	const uint8_t *incarnation = cursor_bytes(&cursor, ID_SIZE);
	if (frame->kind != LINK_CONFIRM || !read_address(&cursor, &out->address))
		return ERR_MALFORMED;

	out->level = cursor_u32(&cursor);
	out->era = cursor_u64(&cursor);
	out->received = read_place(&cursor);
	const uint8_t *copy = cursor_bytes(&cursor, ID_SIZE);
	const uint8_t *instance = cursor_bytes(&cursor, ID_SIZE);
	if (cursor.failed) {
		*out = (struct confirmation){ .era = ERA_UNKNOWN };
		return ERR_OK;
	}

	memcpy(out->incarnation.bytes, incarnation, ID_SIZE);
	memcpy(out->copy.bytes, copy, ID_SIZE);
	memcpy(out->instance.bytes, instance, ID_SIZE);
	return read_address(&cursor, &out->listen) ? ERR_OK : ERR_MALFORMED;
}
