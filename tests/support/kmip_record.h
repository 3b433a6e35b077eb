/* KMIP records for tests. The head is written here by docs/disk-format.md, not by the product's
 * encoder. */
#pragma once
#include "common/cryptoki/kmip_head.h"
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
