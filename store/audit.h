/* The audit trail in the directory: two chains of records (common/audit/record.h), each numbered
 * from 1, hashed, and pruned from its oldest end. Below AUDIT_LEVEL nothing is recorded, and both
 * chains read as empty. */
#pragma once
#include "common/audit/filter.h"
#include "common/base/text/quantity.h"
#include "store/directory.h"

/* A lower audit-size or audit-retention waits this long on the clock of retention, unless its
 * source is local. */
#define AUDIT_HOLD_MS (7 * QUANTITY_DAY_MS)

/* Whether an event of a client leaves records with this outcome. A client without a login leaves
 * none by being refused. `source` may be NULL. */
bool audit_is_recorded(const Craton__EventSource *source, enum outcome outcome);

/* ---- For apply functions. The records commit with the entry. An error is the disk's or the
 * memory's. */

/* Appends to record->chain. Bounds and escapes the fields, and sets number, index, previous and
 * hash. A time_ms of 0 becomes the entry's time, a count of 0 becomes 1, an empty outcome "ok".
 * ERR_MALFORMED: no such chain. */
enum err audit_append(struct directory *directory, const Craton__AuditRecord *record);

struct audit_change {
	const char *action;
	uint32_t slot;
	const Craton__Object *object; /* gives slot, id, label and CKA_ID; or NULL */
	/* without an object: the name of a slot, a member or a setting; or NULL */
	const char *label;
	const char *detail;  /* or NULL */
	const char *outcome; /* NULL: "ok" */
	/* not caused by the entry's client, as an expiry: the record names no client */
	bool is_automatic;
};
/* Appends to the chain of changes, with the source of the event that is being applied. */
enum err audit_append_change(struct directory *directory, const struct audit_change *change);

/* ---- Reading, from any thread. */

struct audit_extent {
	/* the numbers of the oldest and the newest record; first = last + 1 if none is kept */
	uint64_t first, last;
	/* the hash of record `last`, also after it was pruned; zeros if last is 0 */
	uint8_t hash[SHA256_SIZE];
	uint64_t size;    /* bytes, as they count towards the size bound */
	int64_t first_ms; /* the time of record `first`; 0 if none is kept */
};
/* Both chains as of one moment, by Craton__AuditChain. *index is the last applied entry; `index`
 * may be NULL. */
enum err directory_audit_extents(struct directory *directory,
                                 struct audit_extent out[AUDIT_CHAIN_COUNT], uint64_t *index);
/* The time left until a lowered bound takes effect; 0 if none waits. */
enum err directory_audit_hold(struct directory *directory, int64_t *left_ms);

#define AUDIT_PAGE_RECORDS_MAX 1000

struct audit_query {
	Craton__AuditChain chain;
	uint64_t after;                    /* a record's number; 0: from the oldest */
	uint32_t count_max;                /* 0, or more than AUDIT_PAGE_RECORDS_MAX: that many */
	const Craton__AuditFilter *filter; /* NULL: all records */
};
/* The next matching records, oldest first, with `previous` and `hash`. A page is one short read
 * transaction with bounded work, so it may have no records although `more` is set. *out is the
 * caller's: craton__audit_page__free_unpacked, or a field of a reply. ERR_MALFORMED: no such chain.
 * ERR_TOO_BIG: see audit_filter_init. */
enum err directory_audit_query(struct directory *directory, const struct audit_query *query,
                               Craton__AuditPage **out);
