/* An audit trail in memory, for up to two fake nodes. */
#pragma once
#include "common/audit/record.h"
#include "tests/support/fake_node.h"

#define CHANGES CRATON__AUDIT_CHAIN__AUDIT_CHANGES
#define USES CRATON__AUDIT_CHAIN__AUDIT_USES
#define RECORDS_MAX 16
#define START_MS INT64_C(1772442847512) /* 2026-03-02T09:14:07.512Z */

/* Only one command runs at a time, and it waits for each reply. */
struct fake_trail {
	Craton__AuditRecord records[AUDIT_CHAIN_COUNT][RECORDS_MAX]; /* by number */
	uint8_t hashes[AUDIT_CHAIN_COUNT][RECORDS_MAX][SHA256_SIZE];
	uint64_t pruned[AUDIT_CHAIN_COUNT], last[AUDIT_CHAIN_COUNT], index, era;
	unsigned pages_of_a_max; /* then a breaks every connection; 0: never */
	unsigned pages[2], cuts;
};

extern struct fake_trail trail;

/* Computes the hash again, after a change of the record. */
void hash_record(Craton__AuditChain chain, uint64_t number);
Craton__AuditRecord *append_record(Craton__AuditChain chain, char *label);
/* Changes, each followed by a use. */
void append_pairs(unsigned count);
/* Its context is the node's counter in trail.pages. */
fake_answer answer_from_trail;
