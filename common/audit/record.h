/* A record of the audit trail: the size limits of its fields, and its hash.
 *
 * Records form two hash chains, one for changes and one for uses of keys. Each record contains the
 * hash of the record before it as `previous`. The first record of a chain has 32 zero bytes there.
 *
 *   hash = SHA-256("craton-audit-1" ‖ previous (32) ‖ u32 chain ‖ u64 number ‖ u64 index ‖
 *                  u64 time_ms ‖ u32 slot ‖ u64 count ‖ client ‖ origin ‖ program ‖ node ‖
 *                  action ‖ object ‖ label ‖ key_id ‖ detail ‖ outcome)
 *
 * Integers are big endian. Each field from `client` on is encoded as u32 size ‖ bytes. */
#pragma once
#include "common/base/crypto/digest.h"
#include "common/base/id.h"
#include "common/messages/craton.pb-c.h"

#define AUDIT_CHAIN_COUNT 2
#define AUDIT_OUTCOME_OK "ok"

/* The text of an audit record's `detail` field if the key that was used is a session object that
 * was copied from another key. The record counts such a use as a use of the original key. */
#define AUDIT_DETAIL_COPY "session copy"

/* The size of a record's `program`, `action` and `outcome`, in bytes with the NUL. */
#define AUDIT_WORD_SIZE 64

/* The size of a record's `client`, `origin`, `node` and `label`, in bytes with the NUL. */
#define AUDIT_NAME_SIZE 256

/* The size of a record's `detail`, in bytes with the NUL. */
#define AUDIT_DETAIL_SIZE 1024

/* The most bytes of a CKA_ID that a record holds. */
#define AUDIT_KEY_ID_SIZE_MAX 128

/* Returns the name of one of the audit trail's two hash chains, "changes" or "uses". Returns NULL
 * for an unknown chain. */
const char *audit_chain_name(Craton__AuditChain chain);

/* Writes arbitrary bytes to `out` as printable UTF-8. Control characters and invalid UTF-8 become
 * \xNN, byte by byte (common/base/escape.h). Escaping the result again does not change it.
 *
 * A text that does not fit is cut. It then ends in "..." and 16 hex digits of the SHA-256 of the
 * whole input, so that long texts stay distinct. `out_size` must be at least AUDIT_WORD_SIZE. */
void audit_escape_text(char *out, size_t out_size, const void *data, size_t size);

/* Copies a CKA_ID to `out` in the form that a record stores, and returns the size of the copy. An
 * id that does not fit is cut, and the last 32 bytes of the copy are then the SHA-256 of the whole
 * id. */
size_t audit_bound_key_id(uint8_t out[AUDIT_KEY_ID_SIZE_MAX], const void *data, size_t size);

/* A buffer for building the `detail` field of a record, which consists of NAME=VALUE pairs
 * separated by spaces. Text that does not fit is dropped. */
struct audit_detail {
	size_t size;

	/* The text so far. The buffer is larger than a record's field, so that audit_bound_record
	 * can see that a text is too long, and mark it as cut. */
	char text[2 * AUDIT_DETAIL_SIZE];
};

void audit_detail_begin(struct audit_detail *detail);

/* Appends formatted text to the detail. The caller supplies the separating space. */
void audit_detail_add(struct audit_detail *detail, const char *format, ...)
	__attribute__((format(printf, 2, 3)));

/* Appends `prefix`, and then `data` in lower-case hex digits. */
void audit_detail_add_hex(struct audit_detail *detail, const char *prefix, const uint8_t *data,
                          size_t size);

/* Returns a constant text for a CKA_CLASS, such as "class=private-key". The detail of a record
 * about a new object begins with this text. */
const char *audit_describe_class(uint64_t class);

/* The storage for the fields that audit_bound_record escapes and shortens. */
struct audit_fields {
	char client[AUDIT_NAME_SIZE], origin[AUDIT_NAME_SIZE], node[AUDIT_NAME_SIZE],
		label[AUDIT_NAME_SIZE];
	char program[AUDIT_WORD_SIZE], action[AUDIT_WORD_SIZE], outcome[AUDIT_WORD_SIZE];
	char detail[AUDIT_DETAIL_SIZE];
	uint8_t key_id[AUDIT_KEY_ID_SIZE_MAX];
};

/* Returns a copy of `record` whose fields are escaped and cut to the size limits. Unknown protobuf
 * fields are left out. A NULL text becomes empty, and so does an `object` that does not have the
 * size of an id. The copy points into `fields` and `record`, so both must outlive it. */
Craton__AuditRecord audit_bound_record(const Craton__AuditRecord *record,
                                       struct audit_fields *fields);

/* Computes the record's hash over all its fields except `hash`. Returns false if `previous` does
 * not have 32 bytes, or if the record is larger than the size limits allow. */
bool audit_hash_record(const Craton__AuditRecord *record, uint8_t out[SHA256_SIZE]);
