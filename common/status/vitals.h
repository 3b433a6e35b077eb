/* A node's vitals are a few numbers and texts that describe its state, its load and its resources.
 * Each node measures its own vitals and reports them to the other nodes. A node's Status reply
 * contains its own vitals and those of its peers, so one node can show the whole cluster. The
 * findings about a member (common/status/findings.h) are based on its vitals. */
#pragma once
#include "common/wire/levels.h"
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

/* Tells whether a node serves applications, and if not, why. The numeric values are sent between
 * nodes, so add a new state only at the end, before NODE_STATE_COUNT. */
enum node_state {
	NODE_STARTING,
	NODE_SERVING,
	NODE_STOPPING,

	/* The token has failed or cannot be opened. The node keeps trying to reopen it. */
	NODE_TOKEN_OUT,

	/* A call into the token has exceeded its time limit and has not returned. */
	NODE_TOKEN_HANGS,

	/* The node finds no usable token with the domain keys (the keys that all tokens share to
	 * protect stored keys), for example because the token was wiped or replaced. */
	NODE_NEEDS_ENROLMENT,

	NODE_STATE_COUNT
};

/* Returns the name of `state`, such as "token out". Returns "unknown" for NODE_STATE_COUNT. */
const char *node_state_name(enum node_state state);

/* Returns the state that is called `name`. Returns NODE_STATE_COUNT for an unknown name, such as a
 * state of a later release. */
enum node_state node_state_parse(const char *name);

/* The indexes into vitals.numbers. The numbers are sent between nodes in this order, so add a new
 * one only at the end. vitals_unpack sets a number to -1 if the sender's release does not report
 * it. A yes-or-no value is 1 or 0. */
enum vital {
	/* The node's state, as an enum node_state. */
	VITAL_STATE,

	/* 1 if the node is in contact with a leader that has a majority. */
	VITAL_HAS_MAJORITY,

	/* 1 if the node does not vote yet, because its state folder is not the one that it last ran
	 * with and it may have forgotten its earlier votes. */
	VITAL_ABSTAINS,

	/* The index of the last log entry that the node has applied. */
	VITAL_APPLIED,

	/* The number of log entries that the node knows to be committed but has not applied yet. */
	VITAL_LAG,

	/* The seconds since the node started. */
	VITAL_UPTIME_S,

	/* The node's requests per second, multiplied by 1000, over the last measuring interval of
	 * about two seconds. */
	VITAL_REQUESTS_MILLI,

	/* The 99th percentile of the time that a request took, in microseconds, over the last
	 * measuring interval of about two seconds. 0 if that interval had no request. */
	VITAL_LATENCY_US,

	/* The share of time for which the token's sessions were in use, in thousandths, over the
	 * last measuring interval of about two seconds. */
	VITAL_TOKEN_PERMILLE,

	/* The seconds since an application's request last ended with a token or device error
	 * (STATS_FAILED). -1 if no request has ended that way. */
	VITAL_FAILED_AGO_S,

	/* The number of client connections that are open. */
	VITAL_CONNECTIONS,

	/* The configured limit on client connections (`[limits] connections`). */
	VITAL_CONNECTIONS_MAX,

	/* The seconds until the node's certificate expires. The value is negative if the
	 * certificate has expired, and 0 if this is not known. */
	VITAL_CERTIFICATE_S,

	/* The seconds until the certificate of the node's certificate authority expires, or an
	 * intermediate certificate if that is earlier. Negative after the expiry, and 0 if not
	 * known. */
	VITAL_AUTHORITY_S,

	/* The free bytes on the file system that holds the node's state folder. */
	VITAL_DISK_FREE,

	/* The size in bytes of the file system that holds the node's state folder. 0 means that
	 * neither the size nor VITAL_DISK_FREE is known. */
	VITAL_DISK_SIZE,

	/* The size in bytes up to which the node's disk lets the directory (the replicated
	 * database) grow (common/base/state/disk_budget.h). -1 if the disk cannot be measured. */
	VITAL_DIRECTORY_MAX,

	/* 1 if the node is not in the cluster's Raft configuration. */
	VITAL_IS_OUTSIDE,

	/* 1 if the node is a learner and is connected to the leader. */
	VITAL_FOLLOWS_LEADER,

	/* The id of a peer that runs, but that this node cannot reach at the address which the
	 * cluster has recorded for the peer. 0 if there is no such peer. */
	VITAL_MISADDRESSED,

	/* A TokenPinState (common/messages/craton.proto), which tells whether the node could log in
	 * to its token at its next start. */
	VITAL_PIN_STATE,

	/* How the node is run, for example by systemd, as an enum node_runner
	 * (common/base/terminal/advice.h). */
	VITAL_RUNNER,

	/* The length of the whole validity period of the node's certificate, in seconds. */
	VITAL_LIFETIME_S,

	/* The id of a peer that answers this node's probe, but does not itself connect to this
	 * node. Only the leader reports such a peer. 0 if there is none. */
	VITAL_UNHEARD,

	/* 1 if the RSA key pair that Craton keeps in the node's token for wrapping keys can be
	 * misused to export the domain keys, which all tokens share to protect stored keys
	 * (backend/domain/exposure.h). */
	VITAL_PAIR_EXPOSES,

	/* 1 if the node's token may allow the export of the domain keys, which all tokens share to
	 * protect stored keys (backend/domain/exposure.h). An export through Craton's own RSA key
	 * pair is reported by VITAL_PAIR_EXPOSES instead. */
	VITAL_TOKEN_EXPOSES,

	/* A number that identifies the RSA key pair that Craton keeps in the node's token for
	 * wrapping keys (backend/domain/domain.h). Nodes compare it to see whether their tokens
	 * have the same pair. 0 if the token has no such pair, or has not been opened yet. */
	VITAL_PAIR_ID,

	/* The ways in which the node's token reveals closed keys, as flags of enum disclosure_flag
	 * (common/cryptoki/mechanism/disclosure.h). */
	VITAL_DISCLOSURE,

	/* The number of repairs of the node's state folder in the last 30 days. */
	VITAL_REPAIRS,

	/* The seconds since the last of those repairs. This and the next two ages are at least 1,
	 * and 0 if there was no such event. */
	VITAL_REPAIRED_AGO_S,

	/* The seconds since the last check of the whole state folder that found no damage. */
	VITAL_CHECKED_AGO_S,

	/* The seconds since the node last discarded a wrong result of its token. */
	VITAL_WRONG_RESULT_AGO_S,

	/* The number of wrong results that the node has discarded since it started. */
	VITAL_WRONG_RESULTS,

	/* The number of stored objects whose seals the node has failed to open. */
	VITAL_KEYS_UNOPENED,

	/* The milliseconds for which a write to the node's disk has been hanging. 0 unless that is
	 * an election timeout or more. */
	VITAL_DISK_STALL_MS,

	/* The number of old states on the node's host that may have keys which the replacement of
	 * the domain keys did not convert (common/base/state/unconverted.h). */
	VITAL_UNCONVERTED_STATES,

	/* The following are marks (common/status/marks.h), which tell what fails together. Each is
	 * 0 if the node has no such thing. First come those of its host and of its running
	 * kernel. */
	VITAL_MACHINE,
	VITAL_KERNEL,

	/* The mark of the node's second token, once that has been opened. */
	VITAL_SECOND_TOKEN,

	/* The marks of `[node] host`, `[token] device` and `[resident] device`. */
	VITAL_DECLARED_HOST,
	VITAL_DECLARED_TOKEN,
	VITAL_DECLARED_SECOND_TOKEN,

	VITAL_COUNT
};

/* The count of numeric values in the report that a node of the previous release sends.
 * vitals_unpack rejects a report with fewer. */
#define VITAL_COUNT_MIN (VITAL_DECLARED_SECOND_TOKEN + 1)

/* The indexes into vitals.texts. A text is empty if the sender's release does not report it. */
enum vital_text {
	/* The label from the token's CK_TOKEN_INFO, without padding. */
	VITAL_TOKEN_LABEL,

	/* The model from the token's CK_TOKEN_INFO, without padding. */
	VITAL_TOKEN_MODEL,

	/* The serial number from the token's CK_TOKEN_INFO, without padding. */
	VITAL_TOKEN_SERIAL,

	/* The reason why the node cannot use its token, if there is one. */
	VITAL_TOKEN_TROUBLE,

	/* The disk error that made the node suspend consensus. Empty unless the node is
	 * suspended. */
	VITAL_WRITE_FAILURE,

	/* The reason why the node could not load its TLS files after they changed. Empty if there
	 * is no such failure. */
	VITAL_RELOAD_FAILURE,

	/* The damage in the node's state folder that is not repaired, and what to do about it. */
	VITAL_STATE_DAMAGE,

	/* The algorithms for which the token fails the node's own tests. This text is cut at 256
	 * bytes. */
	VITAL_FAILING_ALGORITHMS,

	VITAL_TEXT_COUNT
};

/* The count of texts in the report that a node of the previous release sends.
 * vitals_unpack rejects a report with fewer. */
#define VITAL_TEXT_COUNT_MIN (VITAL_FAILING_ALGORITHMS + 1)

/* The size in bytes of the buffer for one text, including the terminating NUL. */
#define VITAL_TEXT_SIZE 768

/* The maximum size in bytes of the output of vitals_pack. */
#define VITALS_SIZE_MAX 4096

struct vitals {
	/* The measured numbers, indexed by enum vital. */
	int64_t numbers[VITAL_COUNT];

	/* The texts, indexed by enum vital_text. Each is UTF-8 without control characters. */
	char texts[VITAL_TEXT_COUNT][VITAL_TEXT_SIZE];
};

/* Sets the text `which` from `size` arbitrary bytes. Control characters are escaped. The text ends
 * at the first zero byte, and is truncated if it does not fit. */
void vitals_set_text(struct vitals *vitals, enum vital_text which, const void *text, size_t size);

/* Serialises `vitals`, a node's report of its state and load, into `out` and returns the size, or 0
 * if memory runs out. The integers of the format are big endian:
 *
 *   u8 count ‖ count × i64 number ‖ u8 count ‖ count × (u32 size ‖ text)
 */
size_t vitals_pack(const struct vitals *vitals, uint8_t out[VITALS_SIZE_MAX]);

/* Parses the output of another node's vitals_pack into `out`. Fields that a later release has added
 * are skipped, and numbers are clamped to ±2^60. Returns false if the data is truncated, has fewer
 * fields than the previous release sends, or names an unknown state. */
bool vitals_unpack(const uint8_t *data, size_t size, struct vitals *out);
