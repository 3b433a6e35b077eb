/* Checks the lines of an export against a kept head, one by one and in constant memory. No I/O.
 *
 * A record is proven if its hash leads, record by record, to a hash in the head. A notice proves
 * nothing: it counts only if the head has the same gap or fork. */
#pragma once
#include "tools/cli/audit/head.h"

struct line_place {
	const char *file; /* the caller's */
	uint64_t line;    /* from 1 */
};

struct chain_check {
	struct head_span end;    /* `last` and `hash`: the next record continues here */
	struct line_place place; /* the chain's last line; its file is NULL if there was none */
	bool has_begun;          /* a record or the starting head has fixed `end` */
	size_t span;             /* the head's span that the last notice has begun */
	bool is_reached[HEAD_SPANS_MAX]; /* for each span of the head */
	/* the line that has a span's last number, with another hash */
	struct line_place mismatches[HEAD_SPANS_MAX];
	uint64_t first;   /* the number of the first pending record */
	uint64_t pending; /* records since the last hash of the head, or the last gap */
	uint64_t proven, proven_first, proven_last;
	uint64_t unproven;       /* records that a gap separates from the head */
	uint64_t pruned, forked; /* records in the gaps and forks that the head has */
	uint64_t missing;        /* records in the other gaps */
	uint64_t unconfirmed_forks;
};

struct export_check {
	const struct audit_head *head; /* NULL: nothing is proven */
	/* gaps, forks and a start that the head does not have are counted, and are no error */
	bool allows_gaps;
	struct chain_check chains[AUDIT_CHAIN_COUNT];
	struct line_place place; /* the last record's line */
	uint64_t index;          /* the last record's log index */
	Craton__AuditChain chain;
};

/* `after` is the head at which the lines begin, or NULL. The check keeps `head`. */
void check_begin(struct export_check *check, const struct audit_head *head,
                 const struct audit_head *after, bool allows_gaps);
/* ERR_DAMAGED, with a complaint that begins with the file and the line. */
enum err check_line(struct export_check *check, const struct export_line *line,
                    struct line_place place, struct complaint *complaint);
/* After the last line, which is at `end`. ERR_DAMAGED if the lines have not reached the head. */
enum err check_end(const struct export_check *check, struct line_place end,
                   struct complaint *complaint);
