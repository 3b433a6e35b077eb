/*
 * A head is a checkpoint of the audit trail, which a log collector or an auditor keeps outside the
 * cluster. For each hash chain it says which records exist and what the hash of the last record is.
 * It serves to resume an export and to verify one. Its file holds one JSON object (docs/audit.md).
 */
#pragma once
#include "tools/cli/audit/line.h"

/* The most spans that a head keeps for a chain. A further span displaces the oldest. */
#define HEAD_SPANS_MAX 64

/* The largest size of a head's file, in bytes. */
#define HEAD_SIZE_MAX (1 << 16)

/*
 * A run of consecutive audit records. A new span begins after a gap (records were pruned) and after
 * a fork (records were lost in a restore or a recovery).
 */
struct head_span {
	/* The numbers of the first and the last record. In an empty span, `first` is `last` + 1. */
	uint64_t first, last;

	/* The hash of the record with the number `last`. */
	uint8_t hash[SHA256_SIZE];
};

struct head_chain {
	/* The number of entries in `spans`, which is at least 1. */
	size_t count;

	struct head_span spans[HEAD_SPANS_MAX];
};

struct audit_head {
	/* The id of the cluster, or zero if it is not known yet. */
	struct id cluster;

	/* A Raft log index. No record that the head covers comes from a later log entry. */
	uint64_t index;

	/* The size in bytes that the export's --output file had when the head was saved. */
	uint64_t output_size;

	struct head_chain chains[AUDIT_CHAIN_COUNT];
};

/* Initialises `head` to the state before the first record. */
void head_init(struct audit_head *head);

/* Returns the last span of `chain`, which ends with the newest record that the head covers. */
const struct head_span *head_get_end(const struct audit_head *head, Craton__AuditChain chain);

/* Returns true if the last record of `span` has this number and this hash. */
bool head_span_ends_at(const struct head_span *span, uint64_t number,
                       const uint8_t hash[SHA256_SIZE]);

/*
 * Returns true if this record or notice can be the next line of an export that has reached `head`.
 */
bool head_is_continued_by(const struct audit_head *head, enum line_type type,
                          const Craton__AuditRecord *record);

/* Moves `head` past one line of an export. A notice of a gap or a fork begins a new span. */
void head_advance(struct audit_head *head, enum line_type type, const Craton__AuditRecord *record);

/* Returns the head as a new JSON object, which the caller owns. */
json_t *head_to_json(const struct audit_head *head);

/* Parses the JSON text of a head. Returns ERR_CONFIG if the text is not a valid head. */
enum err head_parse(const char *text, size_t size, struct audit_head *out,
                    struct complaint *complaint);

/* Reads a head from `path`, which may be a pipe. Returns ERR_CONFIG on any failure. */
enum err head_load(const char *path, struct audit_head *out, struct complaint *complaint);

/*
 * Writes `head` to `path`, replacing the file atomically and durably. Returns ERR_CONFIG on any
 * failure.
 */
enum err head_save(const char *path, const struct audit_head *head, struct complaint *complaint);
