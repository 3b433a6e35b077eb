/* The SQL rows of the audit trail, and the state of the trail that the writer keeps in memory.
 *
 * Each of the two hash chains has a table whose rows have consecutive numbers. Once records have
 * been pruned, the first row is the chain's *anchor*. That is the row of the last pruned record,
 * without the record itself but with its hash, so the rest of the chain can still be verified.
 *
 * Each complete block of AUDIT_BLOCK_SIZE records also has an index row (store/sql/audit_block.h).
 * Rows are only appended at the end and removed from the start, so a new record causes no random
 * write. */
#pragma once
#include "store/audit.h"
#include "store/sql/database.h"
#include "store/sql/rows.h"

/* One row of an audit chain's table. The column `body` has this format:
 *
 *   hash (32 bytes) ‖ u64 clock_ms ‖ u64 end ‖ packed AuditRecord
 *
 * The stored AuditRecord lacks the fields chain, number, previous and hash. */
struct audit_row {
	/* The record's position in its chain, counted from 1. */
	uint64_t number;

	/* The record's hash, which also covers the hash of the record before it. */
	uint8_t hash[SHA256_SIZE];

	/* The time at which the record was appended, on the retention clock
	 * (store/object/retention.h). */
	int64_t clock_ms;

	/* The total size in bytes of the chain's records up to and including this one. Pruned
	 * records count too. */
	uint64_t end;

	/* The packed AuditRecord. It is empty in the row that stands for the last pruned record
	 * (the anchor). */
	struct bytes record;
};

/* The state of one chain of the audit trail. */
struct audit_chain {
	/* The range of records that the chain holds. */
	struct audit_extent extent;

	/* The total size in bytes of all records ever appended, which is the last row's `end`. */
	uint64_t end;

	/* The time on the retention clock at which the oldest kept record was appended. 0 if the
	 * chain holds no record. */
	int64_t first_clock_ms;

	/* The bytes that the log entry being applied has appended to this chain. */
	uint64_t appended;
};

/* The limits beyond which old audit records are pruned. */
struct audit_bounds {
	/* The maximum size in bytes of both chains together (audit-size). Each chain gets half. */
	uint64_t size;

	/* The age at which a record is pruned (audit-retention). */
	uint64_t retention_ms;
};

/* The state of the audit trail that the directory's writer keeps in memory. */
struct audit_trail {
	/* The state of each chain, indexed by Craton__AuditChain. */
	struct audit_chain chains[AUDIT_CHAIN_COUNT];

	/* The current values of the settings audit-size and audit-retention. */
	struct audit_bounds bounds;

	/* The higher limits from before a setting was lowered. They apply until `held_until_ms`. */
	struct audit_bounds held;

	/* The time on the retention clock at which the lowered limits take effect, or 0 if none
	 * wait. */
	int64_t held_until_ms;

	/* The index of the log entry that is being applied. */
	uint64_t index;

	/* The time of the log entry that is being applied, on the retention clock. It is read when
	 * first needed, and is negative until then. */
	int64_t clock_ms;
};

/* ---- Reading, through any connection */

/* Returns a statement that selects the rows of `chain` with the numbers `from` to `to`, inclusive.
 * The caller reads them with audit_rows_step, and then resets the statement. Returns NULL if the
 * statement cannot be prepared. */
sqlite3_stmt *audit_rows_select(struct database *database, Craton__AuditChain chain, uint64_t from,
                                uint64_t to);

/* Reads the next row of `statement` into `row`. row->record is valid until the statement is stepped
 * again or reset. Returns ERR_NOT_FOUND after the last row, and ERR_DAMAGED if a row is too
 * short. */
enum err audit_rows_step(struct database *database, sqlite3_stmt *statement, struct audit_row *row);

/* Unpacks the audit record in `row`, and sets its chain and number. `previous` and `hash` stay
 * empty. The caller frees the result with craton__audit_record__free_unpacked. Returns NULL if
 * memory runs out. */
Craton__AuditRecord *audit_row_unpack(const struct audit_row *row, Craton__AuditChain chain);

/* Reads the state of `chain` from its first and last rows. The chain reads as empty if the audit
 * tables do not exist yet. */
enum err audit_chain_read(struct database *database, Craton__AuditChain chain,
                          struct audit_chain *out);

/* Verifies the keyed hash of every row of the audit tables, and adds the hashes to `sum`. Returns
 * NULL if all rows are intact. Otherwise returns a static text that continues a sentence about the
 * file, such as "has an audit record that was altered". */
const char *audit_rows_check(struct database *database, const struct row_key *key,
                             struct hash *sum);

/* ---- Writing, only on the thread that writes the directory. These functions keep the directory's
 * digest and directory->audit up to date. */

/* Appends `record` to its chain. The stored record gets its number, previous and hash here. The
 * caller must have cut its fields to their limits (audit_bound_record). `clock_ms` is the current
 * time on the retention clock. */
enum err table_audit_add(struct directory *directory, const Craton__AuditRecord *record,
                         int64_t clock_ms);

/* Makes an empty chain continue after `head`, the number and hash of the chain's last record in a
 * backup. The next record then links to that hash. */
enum err table_audit_anchor(struct directory *directory, const Craton__AuditHead *head);

/* Tells table_audit_prune how much to prune. Records are pruned from the oldest on, for as long as
 * the next record has expired or fewer than `size_wanted` bytes have been freed. */
struct audit_pruning {
	/* A record has expired if it was appended at or before this time on the retention clock. */
	int64_t expired_ms;

	/* `size_wanted` is the number of bytes to free even if the records have not expired.
	 * Pruning stops in any case once `size_max` bytes have been freed. */
	uint64_t size_wanted, size_max;
};

/* Deletes the oldest records of `chain` as `pruning` demands, and the index rows of blocks that
 * become empty. The hash of the last deleted record stays, as the chain's first row. */
enum err table_audit_prune(struct directory *directory, Craton__AuditChain chain,
                           const struct audit_pruning *pruning);
