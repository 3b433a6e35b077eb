/* Selects the records of the audit trail that a query asks for. The query arrives as an AuditFilter
 * message (common/messages/craton.proto). This file converts its values into the form that records
 * use, and compares records with them. */
#pragma once
#include "common/audit/record.h"
#include "common/base/err.h"

/* The most labels, CKA_IDs and object ids that one filter can have, counted together. */
#define AUDIT_FILTER_KEYS_MAX 64

/* The ways in which a record names a key: by its object id, its CKA_LABEL or its CKA_ID. */
enum audit_key_kind { AUDIT_KEY_OBJECT, AUDIT_KEY_LABEL, AUDIT_KEY_ID, AUDIT_KEY_KIND_COUNT };

/* One label, CKA_ID or object id to search for. It is escaped and shortened in the same way as in
 * an audit record, so that the two can be compared. */
struct audit_key {
	enum audit_key_kind kind;
	size_t size;
	uint8_t bytes[AUDIT_NAME_SIZE];
};

/* The conditions of a query. A record must meet all of them. A field that is zero or empty sets no
 * condition. */
struct audit_filter {
	/* The range of the record's time, in Unix milliseconds. `since_ms` is included, and
	 * `until_ms` is excluded. */
	int64_t since_ms, until_ms;

	uint32_t slot;

	/* `client` matches the client's whole name, or its end after a colon. `action` matches the
	 * whole action, or its beginning before a dot. */
	char client[AUDIT_NAME_SIZE], action[AUDIT_WORD_SIZE];

	size_t key_count;

	/* The keys to search for. A record matches if it names any of them. */
	struct audit_key keys[AUDIT_FILTER_KEYS_MAX];
};

/* Fills `filter` from `message`, and keeps no pointer into the message. If `message` is NULL, the
 * filter matches all records. Returns ERR_TOO_BIG if the message has more than
 * AUDIT_FILTER_KEYS_MAX labels and ids. */
enum err audit_filter_init(struct audit_filter *filter, const Craton__AuditFilter *message);

bool audit_filter_matches(const struct audit_filter *filter, const Craton__AuditRecord *record);

/* Returns true if the filter's time range overlaps the range from `first_ms` to `last_ms`, both
 * included. If it does not, no record of that period can match. */
bool audit_filter_overlaps(const struct audit_filter *filter, int64_t first_ms, int64_t last_ms);

/* Returns the record's object id, label or CKA_ID, as `kind` chooses. The result points into
 * `record`, and may be empty. */
struct bytes audit_get_key(const Craton__AuditRecord *record, enum audit_key_kind kind);
