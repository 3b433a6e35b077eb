/* The audit trail as the directory stores it. The trail consists of two hash chains of records
 * (common/audit/record.h): one for changes, and one for uses of keys. The records of each chain are
 * numbered from 1, and the oldest records are pruned first. While the cluster's level (the version
 * of its formats) is below AUDIT_LEVEL, nothing is recorded and both chains read as empty. */
#pragma once
#include "common/audit/filter.h"
#include "common/base/text/quantity.h"
#include "store/directory.h"

/* The delay before a lower value of the setting audit-size or audit-retention takes effect. It
 * keeps a stolen administrator's certificate from wiping the trail. Only time during which the
 * cluster runs counts towards the delay (store/object/retention.h). A change made on a node's Unix
 * socket is not delayed. */
#define AUDIT_HOLD_MS (7 * QUANTITY_DAY_MS)

/* Returns true if an event from `source` that ends with `outcome` is written to the audit trail. A
 * successful event always is. A refusal (not found, locked, name taken, over quota) is recorded
 * only if the client is an administrator or is logged in. `source` may be NULL. */
bool audit_is_recorded(const Craton__EventSource *source, enum outcome outcome);

/* ---- Appending, for the functions that apply events. The records are committed in the same
 * transaction as the log entry. Unless stated otherwise, an error means that the disk or the memory
 * has failed. */

/* Appends a copy of `record` to the audit trail's hash chain record->chain, which is either that of
 * changes or that of key uses. The copy's fields are escaped and cut to their limits, and its
 * `number`, `index`, `previous` and `hash` are set here. A time_ms of 0 becomes the time of the log
 * entry, a count of 0 becomes 1, and an empty outcome becomes "ok". Returns ERR_MALFORMED if the
 * chain does not exist. */
enum err audit_append(struct directory *directory, const Craton__AuditRecord *record);

/* The contents of one record for the audit trail's chain of changes (audit_append_change). */
struct audit_change {
	/* The name of the change, such as "object.destroy". */
	const char *action;

	/* The id of the slot that the change concerns, or 0. It is ignored if `object` is set. */
	uint32_t slot;

	/* The object that was changed, or NULL. It supplies the record's slot, object id, label and
	 * CKA_ID. */
	const Craton__Object *object;

	/* The name of the slot, member or setting that was changed, or NULL. It is ignored if
	 * `object` is set. */
	const char *label;

	/* Further facts about the change, such as "objects=3", or NULL. */
	const char *detail;

	/* The word for a refusal, such as "not-found". NULL is recorded as "ok". */
	const char *outcome;

	/* True if the client of the current event did not cause the change, as when a destroyed
	 * object expires. The record then names no client. */
	bool is_automatic;
};

/* Appends a record to the audit trail's hash chain of changes. The record's client, origin, program
 * and node are taken from the event that is being applied. */
enum err audit_append_change(struct directory *directory, const struct audit_change *change);

/* ---- Reading. Any thread may call these functions. */

/* The range of records that one chain of the audit trail currently holds. */
struct audit_extent {
	/* The numbers of the oldest and the newest record. If the chain holds no record, `first` is
	 * `last` + 1. */
	uint64_t first, last;

	/* The hash of the record `last`, which stays known after that record is pruned. All zero if
	 * `last` is 0. */
	uint8_t hash[SHA256_SIZE];

	/* The bytes that the chain's records count towards the setting audit-size. */
	uint64_t size;

	/* The wall clock time of the oldest record, or 0 if the chain holds no record. */
	int64_t first_ms;
};

/* Reads which records the audit trail's two hash chains (of changes and of key uses) hold, in one
 * transaction. `out` is indexed by Craton__AuditChain. Unless `index` is NULL, *index gets the
 * index of the last log entry applied at that moment. */
enum err directory_audit_extents(struct directory *directory,
                                 struct audit_extent out[AUDIT_CHAIN_COUNT], uint64_t *index);

/* Sets *left_ms to the time until a lowered audit-size or audit-retention takes effect
 * (AUDIT_HOLD_MS). Sets it to 0 if no such change is waiting. */
enum err directory_audit_hold(struct directory *directory, int64_t *left_ms);

/* The maximum number of records that one call of directory_audit_query returns. */
#define AUDIT_PAGE_RECORDS_MAX 1000

/* Selects one page of records from one chain of the audit trail. */
struct audit_query {
	Craton__AuditChain chain;

	/* The page begins after the record with this number. 0 begins at the oldest record. */
	uint64_t after;

	/* The maximum number of records to return. 0, and any value above AUDIT_PAGE_RECORDS_MAX,
	 * mean AUDIT_PAGE_RECORDS_MAX. */
	uint32_t count_max;

	/* The conditions that a record must meet, or NULL for all records. */
	const Craton__AuditFilter *filter;
};

/* Reads the next page of records that match `query`, oldest first. Each record has its `previous`
 * and `hash` set. A page is one short read transaction that looks at a limited number of rows, so
 * it can be empty although its field `more` is set.
 *
 * The caller frees *out with craton__audit_page__free_unpacked, or makes it a field of a reply.
 * Returns ERR_MALFORMED if the chain does not exist, and ERR_TOO_BIG if the filter names more than
 * AUDIT_FILTER_KEYS_MAX keys. */
enum err directory_audit_query(struct directory *directory, const struct audit_query *query,
                               Craton__AuditPage **out);
