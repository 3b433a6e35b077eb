/* The head that a collector or an auditor keeps outside the cluster: for each chain, which records
 * exist and the hash of the last one. It is one JSON object (docs/audit.md). */
#pragma once
#include "tools/cli/audit/line.h"

#define HEAD_SPANS_MAX 64       /* beyond that the oldest span is forgotten */
#define HEAD_SIZE_MAX (1 << 16) /* bytes of the file */

/* Records without a gap or a fork between them. */
struct head_span {
	uint64_t first, last;      /* first = last + 1: none */
	uint8_t hash[SHA256_SIZE]; /* the hash of record `last` */
};

struct head_chain {
	size_t count; /* at least 1 */
	struct head_span spans[HEAD_SPANS_MAX];
};

struct audit_head {
	struct id cluster;    /* zero: not known yet */
	uint64_t index;       /* no record of the head is from a later log entry */
	uint64_t output_size; /* bytes of the export's --output file when the head was saved */
	struct head_chain chains[AUDIT_CHAIN_COUNT];
};

/* The head before the first record. */
void head_init(struct audit_head *head);
const struct head_span *head_get_end(const struct audit_head *head, Craton__AuditChain chain);
bool head_span_ends_at(const struct head_span *span, uint64_t number,
                       const uint8_t hash[SHA256_SIZE]);
/* Whether an export that continues after the head could have this line next. */
bool head_is_continued_by(const struct audit_head *head, enum line_type type,
                          const Craton__AuditRecord *record);
void head_advance(struct audit_head *head, enum line_type type, const Craton__AuditRecord *record);

json_t *head_to_json(const struct audit_head *head);
/* ERR_CONFIG. */
enum err head_parse(const char *text, size_t size, struct audit_head *out,
                    struct complaint *complaint);
/* ERR_CONFIG. The file may be a pipe. */
enum err head_load(const char *path, struct audit_head *out, struct complaint *complaint);
/* Replaces the file atomically and durably. ERR_CONFIG. */
enum err head_save(const char *path, const struct audit_head *head, struct complaint *complaint);
