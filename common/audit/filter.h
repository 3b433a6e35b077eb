/* The records that a query selects: an AuditFilter (common/messages/craton.proto), prepared for
 * comparing. */
#pragma once
#include "common/audit/record.h"
#include "common/base/err.h"

#define AUDIT_FILTER_KEYS_MAX 64 /* labels, CKA_IDs and object ids together */

enum audit_key_kind { AUDIT_KEY_OBJECT, AUDIT_KEY_LABEL, AUDIT_KEY_ID, AUDIT_KEY_KIND_COUNT };

/* One name of a key, as records have it. */
struct audit_key {
	enum audit_key_kind kind;
	size_t size;
	uint8_t bytes[AUDIT_NAME_SIZE];
};

struct audit_filter {
	int64_t since_ms, until_ms;
	uint32_t slot;
	char client[AUDIT_NAME_SIZE], action[AUDIT_WORD_SIZE];
	size_t key_count;
	struct audit_key keys[AUDIT_FILTER_KEYS_MAX];
};

/* `message` NULL: all records. ERR_TOO_BIG: more than AUDIT_FILTER_KEYS_MAX names of keys. */
enum err audit_filter_init(struct audit_filter *filter, const Craton__AuditFilter *message);
bool audit_filter_matches(const struct audit_filter *filter, const Craton__AuditRecord *record);
/* Whether a record with a time in this range, ends included, can match. */
bool audit_filter_overlaps(const struct audit_filter *filter, int64_t first_ms, int64_t last_ms);
/* The record's name of this kind; it may be empty. */
struct bytes audit_get_key(const Craton__AuditRecord *record, enum audit_key_kind kind);
