#include "store/sql/audit_block.h"
#include <endian.h>
#include <string.h>

#define FNV_BASIS UINT64_C(0xcbf29ce484222325)
#define FNV_PRIME UINT64_C(0x100000001b3)
#define GOLDEN_RATIO UINT64_C(0x9e3779b97f4a7c15)

enum block_time { EARLIEST, LATEST };

uint64_t audit_block_of(uint64_t number)
{
	return (number - 1) / AUDIT_BLOCK_SIZE;
}

uint64_t audit_block_get_id(Craton__AuditChain chain, uint64_t block)
{
	return block * AUDIT_CHAIN_COUNT + (uint64_t)chain;
}

/* Hashes an object id, label or CKA_ID with FNV-1a. A weak hash is enough, because a collision only
 * makes a query read a record that does not match. */
static uint64_t hash_key(enum audit_key_kind kind, struct bytes name)
{
	uint64_t hash = (FNV_BASIS ^ (uint64_t)kind) * FNV_PRIME;
	for (size_t i = 0; i < name.size; i++)
		hash = (hash ^ ((const uint8_t *)name.data)[i]) * FNV_PRIME;
	return hash;
}

/* Reduces the hash of an object id, label or CKA_ID to the 16 bits that the search index of a block
 * of audit records stores. The block's number is mixed in, so that two values that collide in one
 * block do not collide in every block. The result is never 0, which means that a record has no such
 * value. */
static uint16_t make_fingerprint(uint64_t key_hash, uint64_t block)
{
	uint64_t mixed = (key_hash + block * FNV_PRIME) * GOLDEN_RATIO;
	uint16_t fingerprint = (uint16_t)((mixed ^ mixed >> 32) * GOLDEN_RATIO >> 48);
	return fingerprint ? fingerprint : 1;
}

static int64_t get_time(const uint8_t *body, enum block_time which)
{
	uint64_t stored;
	memcpy(&stored, body + which * sizeof stored, sizeof stored);
	return (int64_t)be64toh(stored);
}

static void set_time(uint8_t *body, enum block_time which, int64_t time_ms)
{
	uint64_t stored = htobe64((uint64_t)time_ms);
	memcpy(body + which * sizeof stored, &stored, sizeof stored);
}

void audit_block_begin(uint8_t body[AUDIT_BLOCK_BODY_SIZE])
{
	memset(body, 0, AUDIT_BLOCK_BODY_SIZE);
	set_time(body, EARLIEST, INT64_MAX);
	set_time(body, LATEST, INT64_MIN);
}

void audit_block_add(uint8_t body[AUDIT_BLOCK_BODY_SIZE], const Craton__AuditRecord *record)
{
	uint8_t *entry = body + AUDIT_BLOCK_TIMES_SIZE +
	                 (record->number - 1) % AUDIT_BLOCK_SIZE * AUDIT_BLOCK_ENTRY_SIZE;

	if (record->time_ms < get_time(body, EARLIEST))
		set_time(body, EARLIEST, record->time_ms);
	if (record->time_ms > get_time(body, LATEST))
		set_time(body, LATEST, record->time_ms);

	for (enum audit_key_kind kind = 0; kind < AUDIT_KEY_KIND_COUNT; kind++) {
		struct bytes name = audit_get_key(record, kind);
		uint16_t fingerprint = 0;
		if (name.size)
			fingerprint = make_fingerprint(hash_key(kind, name),
			                               audit_block_of(record->number));

		*entry++ = (uint8_t)(fingerprint >> 8);
		*entry++ = (uint8_t)fingerprint;
	}
}

void audit_block_search_init(struct audit_block_search *search, const struct audit_filter *filter)
{
	search->filter = filter;
	memset(search->is_wanted, 0, sizeof search->is_wanted);

	for (size_t i = 0; i < filter->key_count; i++)
		search->key_hashes[i] =
			hash_key(filter->keys[i].kind,
		                 (struct bytes){ filter->keys[i].bytes, filter->keys[i].size });
}

bool audit_block_overlaps(const struct audit_filter *filter,
                          const uint8_t body[AUDIT_BLOCK_BODY_SIZE])
{
	return audit_filter_overlaps(filter, get_time(body, EARLIEST), get_time(body, LATEST));
}

static void mark_keys(struct audit_block_search *search, uint64_t block, bool is_wanted)
{
	for (size_t i = 0; i < search->filter->key_count; i++)
		search->is_wanted[make_fingerprint(search->key_hashes[i], block)] = is_wanted;
}

size_t audit_block_search_keys(struct audit_block_search *search, uint64_t block,
                               const uint8_t body[AUDIT_BLOCK_BODY_SIZE],
                               uint64_t numbers[AUDIT_BLOCK_SIZE])
{
	const uint8_t *entry = body + AUDIT_BLOCK_TIMES_SIZE;
	size_t count = 0;
	mark_keys(search, block, true);

	for (uint64_t i = 1; i <= AUDIT_BLOCK_SIZE; i++) {
		bool is_wanted = false;
		for (int kind = 0; kind < AUDIT_KEY_KIND_COUNT; kind++, entry += 2)
			is_wanted |= search->is_wanted[entry[0] << 8 | entry[1]];
		if (is_wanted)
			numbers[count++] = block * AUDIT_BLOCK_SIZE + i;
	}

	mark_keys(search, block, false);
	return count;
}
