/* The search index of the audit trail. Each chain is divided into *blocks* of AUDIT_BLOCK_SIZE
 * records, and each complete block has one index row. The row holds the range of the records'
 * times, and a 16-bit fingerprint of each record's object id, label and CKA_ID.
 *
 * An index row fits into one database page. So a query for a key reads one page for each block, and
 * then only the records whose fingerprint matches. The row's body has this format, in big endian:
 *
 *   u64 earliest time ‖ u64 latest time ‖ one entry for each record
 *
 * An entry has a u16 fingerprint for each enum audit_key_kind. It is 0 if the record lacks that
 * name. */
#pragma once
#include "common/audit/filter.h"

/* The number of audit records in one block. Block n begins with the record number
 * n * AUDIT_BLOCK_SIZE + 1. */
#define AUDIT_BLOCK_SIZE 640

/* The size in bytes of the two times at the start of a block's index. */
#define AUDIT_BLOCK_TIMES_SIZE 16

/* The size in bytes of one record's fingerprints in a block's index. */
#define AUDIT_BLOCK_ENTRY_SIZE ((size_t)2 * AUDIT_KEY_KIND_COUNT)

/* The size in bytes of a block's whole index. */
#define AUDIT_BLOCK_BODY_SIZE (AUDIT_BLOCK_TIMES_SIZE + AUDIT_BLOCK_SIZE * AUDIT_BLOCK_ENTRY_SIZE)

/* Returns the number of the block that contains the audit record `number`. Records count from 1,
 * and blocks from 0. */
uint64_t audit_block_of(uint64_t number);

/* Returns the primary key of the row in the table `audit_blocks` that indexes `block` of
 * `chain`. */
uint64_t audit_block_get_id(Craton__AuditChain chain, uint64_t block);

/* Initialises `body` as the index of a block without records. */
void audit_block_begin(uint8_t body[AUDIT_BLOCK_BODY_SIZE]);

/* Adds the time and the fingerprints of `record` to `body`, the index of the record's block.
 * record->number must be set. */
void audit_block_add(uint8_t body[AUDIT_BLOCK_BODY_SIZE], const Craton__AuditRecord *record);

/* An audit filter that is prepared for searching the indexes of many blocks. */
struct audit_block_search {
	const struct audit_filter *filter;

	/* The hash of each object id, label or CKA_ID that `filter` asks for. */
	uint64_t key_hashes[AUDIT_FILTER_KEYS_MAX];

	/* A scratch table, indexed by fingerprint, that marks the wanted fingerprints while one
	 * block is searched. It is all false between two searches. */
	bool is_wanted[UINT16_MAX + 1];
};

/* Prepares `search` for `filter`. The filter is borrowed, and must outlive the search. */
void audit_block_search_init(struct audit_block_search *search, const struct audit_filter *filter);

/* Returns true if the range of times in the block's index `body` overlaps the range that `filter`
 * asks for. If not, no record of the block can match. */
bool audit_block_overlaps(const struct audit_filter *filter,
                          const uint8_t body[AUDIT_BLOCK_BODY_SIZE]);

/* Finds the records of `block` whose fingerprints in the index `body` match a key that the filter
 * asks for. Stores their numbers in `numbers` in ascending order, and returns how many there are.
 * Fingerprints can collide, so the caller must still test each record against the filter. */
size_t audit_block_search_keys(struct audit_block_search *search, uint64_t block,
                               const uint8_t body[AUDIT_BLOCK_BODY_SIZE],
                               uint64_t numbers[AUDIT_BLOCK_SIZE]);
