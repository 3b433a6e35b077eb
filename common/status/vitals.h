/* A node's vitals: its state, load and resources in a few numbers. Each node measures its own,
 * reports them to the other nodes, and puts them and its peers' into its Status. So one node can
 * show the whole cluster. Every finding about a member is made from them. */
#pragma once
#include "common/wire/levels.h"
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

/* The numbers travel between nodes: add to the end. */
enum node_state {
	NODE_STARTING,
	NODE_SERVING,
	NODE_STOPPING,
	NODE_TOKEN_OUT,
	NODE_TOKEN_HANGS,
	NODE_NEEDS_ENROLMENT,
	NODE_STATE_COUNT
};
const char *node_state_name(enum node_state state);
/* NODE_STATE_COUNT for a state of a later release. */
enum node_state node_state_parse(const char *name);

/* In the order in which they travel. Later versions add to the end. A number that the node's
 * release does not report is -1. */
enum vital {
	VITAL_STATE, /* an enum node_state */
	VITAL_HAS_MAJORITY,
	VITAL_ABSTAINS,
	VITAL_APPLIED, /* log index */
	VITAL_LAG,     /* entries that the node knows to be committed and has not applied */
	VITAL_UPTIME_S,
	/* thousandths of a request a second; this and the next two are of the monitor's last
	 * sample */
	VITAL_REQUESTS_MILLI,
	VITAL_LATENCY_US,     /* 99th percentile; 0: no request */
	VITAL_TOKEN_PERMILLE, /* how much of the time the token's sessions were in use */
	/* since the last request with the result STATS_FAILED; -1: there was none */
	VITAL_FAILED_AGO_S,
	VITAL_CONNECTIONS,
	VITAL_CONNECTIONS_MAX,
	VITAL_CERTIFICATE_S, /* until it expires; negative: it has; 0: not known */
	VITAL_AUTHORITY_S,
	VITAL_DISK_FREE, /* bytes, of the state folder's file system */
	VITAL_DISK_SIZE, /* 0: neither is known */
	/* bytes that its disk allows the directory (common/base/state/disk_budget.h) */
	VITAL_DIRECTORY_MAX,
	VITAL_IS_OUTSIDE,     /* the cluster's configuration does not have the node */
	VITAL_FOLLOWS_LEADER, /* it is a learner, and connected to the leader */
	/* id of a running peer that does not answer this node at its recorded address; 0: none */
	VITAL_MISADDRESSED,
	VITAL_PIN_STATE,  /* a TokenPinState */
	VITAL_RUNNER,     /* an enum node_runner (common/base/terminal/advice.h) */
	VITAL_LIFETIME_S, /* the whole validity of its certificate */
	/* only from a leader: the id of a peer that answers its probe, but does not connect to it;
	 * 0: none */
	VITAL_UNHEARD,
	/* the domain's RSA pair in its token exposes keys (backend/domain/exposure.h) */
	VITAL_PAIR_EXPOSES,
	VITAL_TOKEN_EXPOSES, /* something else in its token exposes keys */
	/* the id of the RSA pair in its token (backend/domain/domain.h); 0: it has none, or its
	 * token was not open yet */
	VITAL_PAIR_ID,
	VITAL_COUNT
};
#define VITAL_COUNT_MIN VITAL_DIRECTORY_MAX /* release 0.2.0 sends so many */

/* A text that the node's release does not report is empty. */
enum vital_text {
	VITAL_TOKEN_LABEL,
	VITAL_TOKEN_MODEL,
	VITAL_TOKEN_SERIAL,
	VITAL_TOKEN_TROUBLE,
	VITAL_WRITE_FAILURE,  /* the reason of a suspension */
	VITAL_RELOAD_FAILURE, /* the fault in its changed TLS files */
	VITAL_TEXT_COUNT
};
#define VITAL_TEXT_COUNT_MIN VITAL_WRITE_FAILURE /* release 0.2.0 sends so many */
#define VITAL_TEXT_SIZE 768
#define VITALS_SIZE_MAX 4096 /* bytes, packed */

struct vitals {
	int64_t numbers[VITAL_COUNT];
	char texts[VITAL_TEXT_COUNT][VITAL_TEXT_SIZE]; /* UTF-8 without control characters */
};

/* Takes any bytes; cuts them at the first zero, and where they don't fit. */
void vitals_set_text(struct vitals *vitals, enum vital_text which, const void *text, size_t size);
/* u8 count ‖ count × i64 ‖ u8 count ‖ count × (u32 size ‖ text), big endian. Release 0.2.0 reads
 * the first 2048 bytes, which hold all that it knows. Returns the size; 0 without memory. */
size_t vitals_pack(const struct vitals *vitals, uint8_t out[VITALS_SIZE_MAX]);
/* False if fields are missing or out of range. Further fields are skipped. */
bool vitals_unpack(const uint8_t *data, size_t size, struct vitals *out);
