/* A record of the audit trail: the bounds of its fields, and its hash.
 *
 *   hash = SHA-256("craton-audit-1" ‖ previous (32) ‖ u32 chain ‖ u64 number ‖ u64 index ‖
 *                  u64 time_ms ‖ u32 slot ‖ u64 count ‖ client ‖ origin ‖ program ‖ node ‖
 *                  action ‖ object ‖ label ‖ key_id ‖ detail ‖ outcome)
 *
 * Integers are big endian. Each field from `client` on is u32 size ‖ bytes. The first record of a
 * chain has 32 zeros as `previous`. */
#pragma once
#include "common/base/crypto/digest.h"
#include "common/base/id.h"
#include "common/messages/craton.pb-c.h"

#define AUDIT_CHAIN_COUNT 2
#define AUDIT_OUTCOME_OK "ok"
#define AUDIT_DETAIL_COPY "session copy" /* of a use that is counted under the copy's source */

/* Bytes; those of texts include the NUL. */
#define AUDIT_WORD_SIZE 64  /* program, action, outcome */
#define AUDIT_NAME_SIZE 256 /* client, origin, node, label */
#define AUDIT_DETAIL_SIZE 1024
#define AUDIT_KEY_ID_SIZE_MAX 128

/* "changes" or "uses"; NULL for any other number. */
const char *audit_chain_name(Craton__AuditChain chain);

/* Any bytes as printable UTF-8: each byte of a character that is not plain (common/base/escape.h)
 * becomes
 * \xNN. A text that does not fit is cut, and ends in "..." and 16 hex digits of the SHA-256 of all
 * its bytes, so that long texts stay distinct. Escaping the result again does not change it.
 * out_size is at least AUDIT_WORD_SIZE. */
void audit_escape_text(char *out, size_t out_size, const void *data, size_t size);
/* A CKA_ID as a record has it; returns its size. The last 32 bytes of one that had to be cut are
 * the SHA-256 of the whole. */
size_t audit_bound_key_id(uint8_t out[AUDIT_KEY_ID_SIZE_MAX], const void *data, size_t size);

/* A record's detail while it is put together: NAME=VALUE, separated by blanks. Text beyond its size
 * is dropped. */
struct audit_detail {
	size_t size;
	char text[2 * AUDIT_DETAIL_SIZE]; /* more than a record takes, so that a cut is marked */
};
void audit_detail_begin(struct audit_detail *detail);
void audit_detail_add(struct audit_detail *detail, const char *format, ...)
	__attribute__((format(printf, 2, 3)));
void audit_detail_add_hex(struct audit_detail *detail, const char *prefix, const uint8_t *data,
                          size_t size);
/* The first word in the detail of a creation, by CKA_CLASS: "class=private-key". */
const char *audit_describe_class(uint64_t class);

/* The memory of a record's bounded fields. */
struct audit_fields {
	char client[AUDIT_NAME_SIZE], origin[AUDIT_NAME_SIZE], node[AUDIT_NAME_SIZE],
		label[AUDIT_NAME_SIZE];
	char program[AUDIT_WORD_SIZE], action[AUDIT_WORD_SIZE], outcome[AUDIT_WORD_SIZE];
	char detail[AUDIT_DETAIL_SIZE];
	uint8_t key_id[AUDIT_KEY_ID_SIZE_MAX];
};
/* A copy of the record within the bounds, without unknown fields. It points into `fields` and
 * `record`. A NULL text becomes empty, and so does an `object` that is not an id. */
Craton__AuditRecord audit_bound_record(const Craton__AuditRecord *record,
                                       struct audit_fields *fields);

/* Of all fields but `hash`. false: `previous` is not 32 bytes, or the record is larger than the
 * bounds allow. */
bool audit_hash_record(const Craton__AuditRecord *record, uint8_t out[SHA256_SIZE]);
