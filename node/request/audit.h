/* Writes the lines in the node's log that say who changed or exported what, and with which result
 * (docs/log.md, "Who did it"). Each row of the request table names the `auditor` function that logs
 * such a request, or NOT_AUDITED. These functions never read a PIN or key material. For a change
 * that does not go through the Raft log, they also write the record for the cluster's audit
 * trail. */
#pragma once
#include "common/base/log/log.h"
#include "node/request/context.h"

/* The slot and the object that a request is about, in the terms by which an operator knows them. A
 * text is empty if it does not apply to the request, or if the slot or object does not exist. A
 * text that was cut short ends in "...". */
struct audit_target {
	uint32_t slot;
	char slot_label[SLOT_LABEL_SIZE_MAX + 1];

	/* The object's id in the directory, in hexadecimal. */
	char object[ID_TEXT_SIZE];

	/* The object's CKA_LABEL, and its CKA_ID in hexadecimal. */
	char label[256], id[257];

	/* The name of the object's class, such as "secret-key". */
	const char *class;
};

/* Fills `out` with the slot or the object that the request is about. Call this before the request's
 * handler runs, because the handler may destroy them. */
void audit_target_read(const struct context *context, struct audit_target *out);

/* The result of a request in its log line. AUDIT_UNKNOWN means that the request failed, for example
 * for lack of a majority, but that its change may have been made nevertheless. */
enum audit_result { AUDIT_OK, AUDIT_REFUSED, AUDIT_UNKNOWN };

/* The names of the results in log lines, indexed by enum audit_result. */
extern const char *const audit_result_names[];

/* The facts about an answered request that its `auditor` function gets. */
struct audit {
	struct node *node;
	struct client *client;
	const Craton__Request *request;
	const Craton__Reply *reply;
	const struct audit_target *target;
	enum audit_result result;

	/* The reason for a failure: the complaint of the reply's fault, or the name of its
	 * CK_RV. */
	const char *reason;

	char request_id[ID_TEXT_SIZE];

	/* The number of earlier refusals that the rate limit has kept out of the log.
	 * audit_claim_line sets it. */
	unsigned suppressed;
};

/* AUDIT_FACTS is the format of the fields that every audit line has, and AUDIT_VALUES gives their
 * values. */
#define AUDIT_FACTS " client=%s origin=%s program=%s request=%s result=%s"
#define AUDIT_VALUES(audit) \
	(audit)->client->name, (audit)->client->origin, (audit)->client->program, \
		(audit)->request_id, audit_result_names[(audit)->result]

/* Logs one request. `format` gives the event and its own fields, and the client, request id and
 * result are appended. A failure is logged as a warning with its reason. Lines about refusals are
 * rate-limited for each client. */
#define log_audit(audit, format, ...) \
	do { \
		if ((audit)->result == AUDIT_OK) \
			log_info("audit", format AUDIT_FACTS, ##__VA_ARGS__, AUDIT_VALUES(audit)); \
		else if ((audit)->result == AUDIT_UNKNOWN || audit_claim_line(audit)) \
			log_warn("audit", format AUDIT_FACTS " reason=\"%s\" suppressed=%u", \
			         ##__VA_ARGS__, AUDIT_VALUES(audit), (audit)->reason, \
			         (audit)->suppressed); \
	} while (0)

/* Counts a refused request against the client's limit of 20 log lines a second, and returns true if
 * the line may be logged. Sets audit->suppressed. */
bool audit_claim_line(struct audit *audit);

/* Adds a record to the audit trail for a successful change that did not go through the Raft log,
 * and so has no record yet. Does nothing if the request has failed. Refusals are counted elsewhere
 * (node/server/count.c). */
void audit_note_change(const struct audit *audit, const char *action, const char *label,
                       const char *detail);

/* Writes a record for the audit trail durably to this node's disk, before a handler gives out
 * something sensitive or extends trust. If the write fails, the function sets `fault`, and the
 * handler must not go on. The record stays even if the handler fails afterwards. */
CK_RV audit_record_first(struct context *context, Craton__Fault fault, const char *action,
                         const char *label, const char *detail);

/* Writes `bytes` to `text` in hexadecimal. If they do not fit into `size` characters, the text is
 * cut and ends in "...". `size` must be at least 4. */
void audit_format_hex(char *text, size_t size, const ProtobufCBinaryData *bytes);

/* The hash of a certificate's key and the certificate's serial number, both in hexadecimal. */
struct certificate_facts {
	char key[2 * SHA256_SIZE + 1], serial[2 * CERTIFICATE_SERIAL_MAX + 1];
};

/* Returns the texts by which a log line identifies `certificate`. */
struct certificate_facts audit_format_certificate(const Craton__CertificateInfo *certificate);
