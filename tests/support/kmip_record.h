/* KMIP records for tests. The head is written here by docs/disk-format.md, not by the product's
 * encoder. */
#pragma once
#include "common/cryptoki/key/kmip_head.h"
#include <string.h>

#define RECORD_TAIL "x-client-attribute"

struct test_record {
	uint8_t bytes[KMIP_HEAD_SIZE + sizeof RECORD_TAIL];
};

static inline void record_put_number(uint8_t *out, uint64_t value)
{
	for (int i = 0; i < 8; i++)
		out[i] = (uint8_t)(value >> (56 - 8 * i));
}

static inline struct test_record record_with_dates(uint32_t state, uint64_t revision,
                                                   int64_t activation_s, int64_t deactivation_s)
{
	struct test_record record = { { 0, 0, 0, 1, 0, 0, 0, (uint8_t)state } };
	record_put_number(record.bytes + 8, revision);
	record_put_number(record.bytes + 16, (uint64_t)activation_s);
	record_put_number(record.bytes + 24, (uint64_t)deactivation_s);
	memcpy(record.bytes + KMIP_HEAD_SIZE, RECORD_TAIL, sizeof RECORD_TAIL);
	return record;
}

static inline struct test_record record_of(uint32_t state, uint64_t revision)
{
	return record_with_dates(state, revision, KMIP_NO_DATE, KMIP_NO_DATE);
}

/* Two arguments: the bytes and their number. The bytes last until the end of the block. */
#define RECORD(state, revision) \
	(struct test_record[]){ record_of(state, revision) }, sizeof(struct test_record)

/* Appends a record with an owner, unless that is "", a client's attribute, and an Object Type. */
static inline void record_build(struct buf *out, uint8_t format, const char *owner, uint32_t type)
{
	static const char zeros[8];
	struct test_record head = record_of(KMIP_ACTIVE, 1);
	size_t padding = (8 - strlen(owner) % 8) % 8;
	size_t owner_size = *owner ? 8 + strlen(owner) + padding : 0;

	head.bytes[3] = format;
	buf_add(out, head.bytes, KMIP_HEAD_SIZE);
	buf_add_u32(out, 0x42009101);
	buf_add_u32(out, (uint32_t)owner_size + 2 * 48);
	if (*owner) {
		buf_add_u32(out, 0x54000107);
		buf_add_block(out, owner, strlen(owner));
		buf_add(out, zeros, padding);
	}

	for (int is_type = 0; is_type < 2; is_type++) {
		buf_add_u64(out, 0x4200080100000028);
		buf_add_u32(out, 0x42000a07);
		buf_add_block(out, is_type ? "Object Type" : "x-of-client", 11);
		buf_add(out, zeros, 5);
		buf_add_u64(out, 0x42000b0500000004);
		buf_add_u32(out, is_type ? type : 99);
		buf_add_u32(out, 0);
	}
}

static inline struct test_record record_extend(struct test_record record)
{
	record.bytes[3] = 2;
	return record;
}

/* As RECORD, in format 2. */
#define EXTENDED_RECORD(state, revision) \
	(struct test_record[]){ record_extend(record_of(state, revision)) }, \
		sizeof(struct test_record)
