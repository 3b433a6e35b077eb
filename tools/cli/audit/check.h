/*
 * Verifies an export of the audit trail, line by line, in constant memory and without I/O. The
 * lines are compared with a head (head.h), which holds trusted hashes from outside the cluster.
 *
 * A record is proven if the chain of hashes leads from it to a hash in the head. A notice is a line
 * that reports a gap (pruned records) or a fork (records lost in a restore). It proves nothing by
 * itself, and is confirmed only if the head has the same gap or fork.
 */
#pragma once
#include "tools/cli/audit/head.h"

/* The position of a line in the input, for error messages. */
struct line_place {
	/* The file's name. The caller owns the string and keeps it until the check ends. */
	const char *file;

	/* The line number, counted from 1. */
	uint64_t line;
};

/* The progress of the check in one hash chain of the audit trail. */
struct chain_check {
	/* The number (`last`) and the hash of the record that the next record must follow. */
	struct head_span end;

	/* The position of the chain's latest line. Its `file` is NULL before the first line. */
	struct line_place place;

	/* True once a record, or the head at which the lines begin, has set `end`. */
	bool has_begun;

	/* The index of the head's span that the latest confirmed notice has begun. */
	size_t span;

	/* For each span of the head, true once the lines have reached its last record. */
	bool is_reached[HEAD_SPANS_MAX];

	/*
	 * For each span of the head, the line that has the span's last record number but a
	 * different hash. Its `file` is NULL if there is no such line.
	 */
	struct line_place mismatches[HEAD_SPANS_MAX];

	/* The record number of the first of the `pending` records. */
	uint64_t first;

	/* The number of records since the last notice or the last hash that matched the head. */
	uint64_t pending;

	/*
	 * The number of proven records, and the record numbers of the first and the last of them.
	 */
	uint64_t proven, proven_first, proven_last;

	/* The number of records that cannot be proven, because a gap or a fork follows them. */
	uint64_t unproven;

	/*
	 * The numbers of records in the gaps (`pruned`) and forks (`forked`) that the head
	 * confirms.
	 */
	uint64_t pruned, forked;

	/* The number of records in gaps that the head does not confirm. */
	uint64_t missing;

	/* The number of fork notices that the head does not confirm. */
	uint64_t unconfirmed_forks;
};

struct export_check {
	/* The trusted head. If it is NULL, the hashes are checked but no record is proven. */
	const struct audit_head *head;

	/*
	 * If true, gaps, forks and missing first records that the head does not confirm are only
	 * counted. Otherwise they are errors.
	 */
	bool allows_gaps;

	struct chain_check chains[AUDIT_CHAIN_COUNT];

	/* The position of the latest record, for checking the order between the chains. */
	struct line_place place;

	/* The Raft log index of the latest record. */
	uint64_t index;

	/* The chain of the latest record. */
	Craton__AuditChain chain;
};

/*
 * Initialises `check`. `head` is the trusted head, or NULL, and must stay valid until the check
 * ends. `after` is the head at which the lines begin, or NULL if they begin with the first record.
 */
void check_begin(struct export_check *check, const struct audit_head *head,
                 const struct audit_head *after, bool allows_gaps);

/*
 * Checks the next line of the export. Returns ERR_DAMAGED if the line was changed or does not
 * continue its chain. The complaint then begins with the file name and line number of `place`.
 */
enum err check_line(struct export_check *check, const struct export_line *line,
                    struct line_place place, struct complaint *complaint);

/*
 * Completes the check after the last line, whose position is `end`. Returns ERR_DAMAGED if the
 * lines have not reached the hashes in the head.
 */
enum err check_end(const struct export_check *check, struct line_place end,
                   struct complaint *complaint);
