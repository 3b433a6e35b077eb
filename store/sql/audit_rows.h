/* The rows of the audit trail, and the writer's state of it.
 *
 * Each chain has a table of consecutive numbers. Once a record has been pruned, the first row is
 * the chain's *anchor*: the last pruned record's row without the record. Each complete block of
 * AUDIT_BLOCK_SIZE numbers has an index row (audit_block.h). Rows are only appended and removed
 * from the start, so a new record costs no random write. */
#pragma once
#include "store/audit.h"
#include "store/sql/rows.h"

/* body = hash (32) ‖ u64 clock_ms ‖ u64 end ‖ AuditRecord without chain, number, previous and
 * hash */
struct audit_row {
	uint64_t number;
	uint8_t hash[SHA256_SIZE];
	int64_t clock_ms; /* when it was appended, on the clock of retention */
	uint64_t end; /* the bytes of the chain's records up to this one, pruned ones included */
	struct bytes record; /* empty in an anchor */
};

struct audit_chain {
	struct audit_extent extent;
	uint64_t end;           /* the last row's `end` */
	int64_t first_clock_ms; /* when record extent.first was appended, if it is kept */
	uint64_t appended;      /* bytes, by the entry being applied */
};

struct audit_bounds {
	uint64_t size; /* bytes of both chains */
	uint64_t retention_ms;
};

struct audit_trail {
	struct audit_chain chains[AUDIT_CHAIN_COUNT];
	struct audit_bounds bounds; /* the settings */
	/* higher bounds from before a lowering, which apply until held_until_ms on the clock of
	 * retention */
	struct audit_bounds held;
	int64_t held_until_ms;
	uint64_t index;   /* the entry being applied */
	int64_t clock_ms; /* its time on the clock of retention; negative until it is read */
};

/* ---- any connection. A row is valid until its statement is stepped or reset. */

/* A statement for the rows from one number to another, ends included; NULL if it cannot be
 * prepared. The caller resets it. */
sqlite3_stmt *audit_rows_select(struct database *database, Craton__AuditChain chain, uint64_t from,
                                uint64_t to);
/* ERR_NOT_FOUND after the last row. */
enum err audit_rows_step(struct database *database, sqlite3_stmt *statement, struct audit_row *row);
/* The row's record, without `previous` and `hash`; NULL without memory.
 * craton__audit_record__free_unpacked. */
Craton__AuditRecord *audit_row_unpack(const struct audit_row *row, Craton__AuditChain chain);
enum err audit_chain_read(struct database *database, Craton__AuditChain chain,
                          struct audit_chain *out);
/* Adds the hashes of all rows to `sum`. Returns NULL, or the end of a sentence that says what is
 * wrong. */
const char *audit_rows_check(struct database *database, const struct row_key *key,
                             struct hash *sum);

/* ---- the writer's thread. The digest and directory->audit are kept in step. */

/* The record is within its bounds. Its number, previous and hash are set here. */
enum err table_audit_add(struct directory *directory, const Craton__AuditRecord *record,
                         int64_t clock_ms);
/* Lets an empty chain go on from a head. */
enum err table_audit_anchor(struct directory *directory, const Craton__AuditHead *head);

/* Records are pruned from the oldest on, while they have expired or fewer than size_wanted bytes
 * were freed, and until size_max bytes were freed. */
struct audit_pruning {
	int64_t expired_ms; /* the latest clock_ms that has expired */
	uint64_t size_wanted, size_max;
};
enum err table_audit_prune(struct directory *directory, Craton__AuditChain chain,
                           const struct audit_pruning *pruning);
