/* The index of one complete block of a chain: the range of its times, and a 16-bit fingerprint of
 * each record's object id, label and CKA_ID. It fits one page, so a query for a key reads one page
 * for each block, and then only the records whose fingerprint fits.
 *
 *   body = u64 earliest time ‖ u64 latest time ‖ for each record and each enum audit_key_kind: u16
 *     fingerprint, 0 for an empty name */
#pragma once
#include "common/audit/filter.h"

#define AUDIT_BLOCK_SIZE 640 /* records; block n begins at number n * AUDIT_BLOCK_SIZE + 1 */
#define AUDIT_BLOCK_TIMES_SIZE 16
#define AUDIT_BLOCK_ENTRY_SIZE ((size_t)2 * AUDIT_KEY_KIND_COUNT)
#define AUDIT_BLOCK_BODY_SIZE (AUDIT_BLOCK_TIMES_SIZE + AUDIT_BLOCK_SIZE * AUDIT_BLOCK_ENTRY_SIZE)

uint64_t audit_block_of(uint64_t number);
/* The key of the block's row. */
uint64_t audit_block_get_id(Craton__AuditChain chain, uint64_t block);

void audit_block_begin(uint8_t body[AUDIT_BLOCK_BODY_SIZE]);
void audit_block_add(uint8_t body[AUDIT_BLOCK_BODY_SIZE], const Craton__AuditRecord *record);

/* A filter, prepared for looking through many blocks. */
struct audit_block_search {
	const struct audit_filter *filter;
	uint64_t key_hashes[AUDIT_FILTER_KEYS_MAX];
	bool is_wanted[UINT16_MAX + 1]; /* by fingerprint; all false between two searches */
};
void audit_block_search_init(struct audit_block_search *search, const struct audit_filter *filter);
/* Whether any record of the block has a time that can match. */
bool audit_block_overlaps(const struct audit_filter *filter,
                          const uint8_t body[AUDIT_BLOCK_BODY_SIZE]);
/* The numbers of the block's records that may have one of the filter's keys, in order. Returns how
 * many there are. */
size_t audit_block_search_keys(struct audit_block_search *search, uint64_t block,
                               const uint8_t body[AUDIT_BLOCK_BODY_SIZE],
                               uint64_t numbers[AUDIT_BLOCK_SIZE]);
