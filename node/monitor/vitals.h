/* A node's vitals: its state, load and resources in a few numbers. Each node measures its own and reports them to the others, so that any node's status
 * page shows the whole cluster. Only monitoring, consensus_defers and the directory's limit (peer_disks.h) depend on them. */
#pragma once
#include "raft/types/node.h"

#define VITALS_LEVEL 2 /* nodes report from this level on (store/level.h) */

/* In the order in which they travel. Later versions add to the end. */
enum vital {
	VITAL_STATE,          /* an enum node_state */
	VITAL_HAS_MAJORITY,
	VITAL_ABSTAINS,
	VITAL_APPLIED,        /* log index */
	VITAL_LAG,            /* entries that the node knows to be committed and has not applied */
	VITAL_UPTIME_S,
	VITAL_REQUESTS_MILLI, /* thousandths of a request a second; this and the next two are of the last sample */
	VITAL_LATENCY_US,     /* 99th percentile; 0: no request */
	VITAL_TOKEN_PERMILLE, /* how much of the time the token's sessions were in use */
	VITAL_FAILED_AGO_S,   /* since the last request with the result STATS_FAILED; -1: there was none */
	VITAL_CONNECTIONS,
	VITAL_CONNECTIONS_MAX,
	VITAL_CERTIFICATE_S,  /* until it expires; negative: it has */
	VITAL_AUTHORITY_S,
	VITAL_DISK_FREE,      /* bytes, of the state folder's file system */
	VITAL_DISK_SIZE,      /* 0: neither is known */
	VITAL_DIRECTORY_MAX,  /* bytes that its disk allows the directory (base/state/disk_budget.h); -1: not reported */
	VITAL_COUNT
};
#define VITAL_COUNT_MIN VITAL_DIRECTORY_MAX /* release 0.2.0 sends so many; those after them read as -1 */

enum vital_text { VITAL_TOKEN_LABEL, VITAL_TOKEN_MODEL, VITAL_TOKEN_SERIAL, VITAL_TOKEN_TROUBLE, VITAL_TEXT_COUNT };
#define VITAL_TEXT_SIZE 400

struct vitals {
	int64_t numbers[VITAL_COUNT];
	char texts[VITAL_TEXT_COUNT][VITAL_TEXT_SIZE]; /* UTF-8 without control characters */
};

/* Takes any bytes; cuts them at the first zero, and where they don't fit. */
void vitals_set_text(struct vitals *vitals, enum vital_text which, const void *text, size_t size);
/* u8 count ‖ count × i64 ‖ u8 count ‖ count × (u32 size ‖ text), big endian. False without memory. */
bool vitals_pack(const struct vitals *vitals, struct peer_report *out);
/* False if fields are missing or out of range. Further fields are skipped. */
bool vitals_unpack(const struct peer_report *report, struct vitals *out);
bool vitals_have_majority(const struct peer_report *report);
