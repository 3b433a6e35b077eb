/* Reads the audit trail from the members, page by page, and goes on at another member if one fails.
 * It needs no majority.
 *
 * Reading is done in passes. A pass ends both chains at the same log entry, and the next pass
 * continues after it. */
#pragma once
#include "common/audit/record.h"
#include "tools/cli/command.h"

struct reader_chain {
	uint64_t after;            /* the number up to which records were taken, or did not match */
	uint64_t first, last;      /* the chain's extent in this pass (AuditExtent) */
	uint8_t hash[SHA256_SIZE]; /* the hash of record `last` */
	int64_t first_ms;
	/* records that were pruned before they could be read; the caller may reset it */
	uint64_t overtaken;
	Craton__AuditFilter filter; /* its texts and lists are the caller's */
	Craton__Reply *page;        /* or NULL */
	size_t next;                /* in the page */
};

struct audit_reader {
	struct admin *admin;
	struct admin_connection connection; /* the connection to the member that replied last */
	struct reader_chain chains[AUDIT_CHAIN_COUNT];
	uint64_t index; /* the log entry at which the pass ends */
	uint64_t era;   /* the index of the cluster's last restore or recovery; 0: there was none */
	uint64_t members; /* Reply.members */
	bool has_replied;
};

/* Both chains are read from their start, without a filter. */
void audit_reader_init(struct audit_reader *reader, struct admin *admin);
void audit_reader_finish(struct audit_reader *reader);
/* Fetches the extents. If a new era has begun since `index`, `after` goes back to the last record
 * that the old and the new chain share. */
enum err audit_reader_begin_pass(struct audit_reader *reader, struct complaint *complaint);
/* Reads the chain again from its start, in the same pass. */
void audit_reader_restart(struct audit_reader *reader, Craton__AuditChain chain,
                          const Craton__AuditFilter *filter);

/* The chain's next record, whose hash has been checked; NULL at the end of the pass. After an error
 * that retry_is_transient accepts, a new pass goes on without a loss. */
enum err audit_reader_peek(struct audit_reader *reader, Craton__AuditChain chain,
                           const Craton__AuditRecord **out, struct complaint *complaint);
/* Hands over the record that audit_reader_peek has shown: craton__audit_record__free_unpacked. */
Craton__AuditRecord *audit_reader_take(struct audit_reader *reader, Craton__AuditChain chain);

/* ---- session.c: the common part of the audit commands that ask the cluster: settings, the reader,
 * and --follow. */

/* Begins a pass and reads it. An error of the output is ERR_CONFIG. */
typedef enum err audit_pass(struct audit_reader *reader, void *data, struct complaint *complaint);
/* Connects, and runs one pass. With --follow it repeats that, also while no member answers, until
 * an error is permanent or the reader of `output_fd` closes it (-1: there is none). An
 * administrator has the members propose their counts first; a member that does not is named on
 * stderr. */
enum err audit_session_run(const struct options *options, int output_fd, audit_pass *read_pass,
                           void *data, struct complaint *complaint);
