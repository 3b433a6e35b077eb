/*
 * Reads the audit trail from the cluster, page by page. If a member fails, the reader continues
 * with another. It needs no majority.
 *
 * The trail has two hash chains, one of changes and one of key uses. They are read in passes. A
 * pass reads both chains up to the same Raft log entry, and the next pass continues from there.
 */
#pragma once
#include "common/audit/record.h"
#include "tools/cli/command.h"

/* The reader's position in one hash chain. */
struct reader_chain {
	/* The record number up to which all records were taken, or were excluded by the filter. */
	uint64_t after;

	/* The numbers of the chain's first and last record in this pass (AuditExtent). */
	uint64_t first, last;

	/* The hash of the record with the number `last`. */
	uint8_t hash[SHA256_SIZE];

	/* The time of the record with the number `first`, in milliseconds since 1970. */
	int64_t first_ms;

	/*
	 * The number of records that were pruned before the reader got to them. The caller may
	 * reset it.
	 */
	uint64_t overtaken;

	/* The filter that the node applies. The caller owns its strings and lists. */
	Craton__AuditFilter filter;

	/* The reply with the current page of records, or NULL if no page is loaded. */
	Craton__Reply *page;

	/* The index in `page` of the next record to return. */
	size_t next;
};

struct audit_reader {
	struct admin *admin;

	/* The connection to the member that replied last. */
	struct admin_connection connection;

	struct reader_chain chains[AUDIT_CHAIN_COUNT];

	/* The Raft log index at which the current pass ends. */
	uint64_t index;

	/* The log index of the cluster's last restore or recovery, or 0 if there was none. */
	uint64_t era;

	/* The version of the cluster's list of members when the pass began (Reply.members). */
	uint64_t members;

	/* True once any member has replied to this reader. */
	bool has_replied;
};

/* Prepares `reader` to read both chains from their start, without a filter. */
void audit_reader_init(struct audit_reader *reader, struct admin *admin);

void audit_reader_finish(struct audit_reader *reader);

/*
 * Begins a pass by fetching the first and last record numbers of both chains. If the cluster was
 * restored or recovered since the previous pass, each chain's position goes back to the last record
 * that the old and the new chain share.
 */
enum err audit_reader_begin_pass(struct audit_reader *reader, struct complaint *complaint);

/*
 * Goes back to the start of `chain` within the current pass, and reads it with `filter` from there.
 * The strings and lists of `filter` must stay valid while the chain is read.
 */
void audit_reader_restart(struct audit_reader *reader, Craton__AuditChain chain,
                          const Craton__AuditFilter *filter);

/*
 * Sets `*out` to the next record of `chain` without consuming it, or to NULL at the end of the
 * pass. The record's hash has been verified, and the reader still owns the record. After a
 * transient error (retry_is_transient), a new pass continues without losing a record.
 */
enum err audit_reader_peek(struct audit_reader *reader, Craton__AuditChain chain,
                           const Craton__AuditRecord **out, struct complaint *complaint);

/*
 * Consumes and returns the record that audit_reader_peek has just shown. The caller frees it with
 * craton__audit_record__free_unpacked.
 */
Craton__AuditRecord *audit_reader_take(struct audit_reader *reader, Craton__AuditChain chain);

/*
 * session.c has the part that is common to the audit commands that contact the cluster. It opens
 * the settings and the reader, and implements --follow.
 */

/*
 * A callback that begins one pass of `reader` and processes its records. It returns ERR_CONFIG if
 * its output cannot be written, so that --follow does not retry.
 */
typedef enum err audit_pass(struct audit_reader *reader, void *data, struct complaint *complaint);

/*
 * Connects to the cluster and calls `read_pass` once. An administrator first has the members write
 * their counts of key uses to the trail. Members that do not are named on stderr.
 *
 * With --follow it calls `read_pass` again and again, also during an outage of all members. It
 * stops at a permanent error, or when the reading end of `output_fd` is closed. Pass -1 if there is
 * no descriptor to watch.
 */
enum err audit_session_run(const struct options *options, int output_fd, audit_pass *read_pass,
                           void *data, struct complaint *complaint);
