/* The log's record of who changed or exported what, and with which result (docs/log.md, "Who did
 * it"). A request's row names its log function, an `auditor`, or NOT_AUDITED. These functions read
 * no PIN and no key material. For a change that does not go through the Raft log they also write
 * the audit trail's record. */
#pragma once
#include "common/base/log/log.h"
#include "node/request/context.h"

/* The slot and the object that a request is about, in the terms by which an operator knows them.
 * Texts are empty where the slot or the object does not exist, and end in "..." where they were
 * cut. */
struct audit_target {
	uint32_t slot;
	char slot_label[SLOT_LABEL_SIZE_MAX + 1];
	char object[ID_TEXT_SIZE];
	char label[256], id[257]; /* CKA_LABEL; CKA_ID in hexadecimal */
	const char *class;
};

/* To be called before the request's handler, which may destroy the target. */
void audit_target_read(const struct context *context, struct audit_target *out);

enum audit_result { AUDIT_OK, AUDIT_REFUSED, AUDIT_UNKNOWN };
extern const char *const audit_result_names[];

struct audit {
	struct node *node;
	struct client *client;
	const Craton__Request *request;
	const Craton__Reply *reply;
	const struct audit_target *target;
	enum audit_result result;
	const char *reason;
	char request_id[ID_TEXT_SIZE];
	unsigned suppressed;
};

/* Logs an event with its own facts, followed by those that all have. */
#define AUDIT_FACTS " client=%s origin=%s program=%s request=%s result=%s"
#define AUDIT_VALUES(audit) \
	(audit)->client->name, (audit)->client->origin, (audit)->client->program, \
		(audit)->request_id, audit_result_names[(audit)->result]
#define log_audit(audit, format, ...) \
	do { \
		if ((audit)->result == AUDIT_OK) \
			log_info("audit", format AUDIT_FACTS, ##__VA_ARGS__, AUDIT_VALUES(audit)); \
		else if ((audit)->result == AUDIT_UNKNOWN || audit_claim_line(audit)) \
			log_warn("audit", format AUDIT_FACTS " reason=\"%s\" suppressed=%u", \
			         ##__VA_ARGS__, AUDIT_VALUES(audit), (audit)->reason, \
			         (audit)->suppressed); \
	} while (0)

/* Whether the client's quota has room for a line about a refusal. */
bool audit_claim_line(struct audit *audit);
/* For a change that does not go through the log, and so has no record in the audit trail yet.
 * Refusals are counted instead (node/server/count.c). */
void audit_note_change(const struct audit *audit, const char *action, const char *label,
                       const char *detail);
/* For a handler that is about to give something out, or to extend trust: makes the record durable
 * on this node, or sets `fault`. The record stays if the act then fails. */
CK_RV audit_record_first(struct context *context, Craton__Fault fault, const char *action,
                         const char *label, const char *detail);

/* `size` is at least 4. */
void audit_format_hex(char *text, size_t size, const ProtobufCBinaryData *bytes);

struct certificate_facts {
	char key[2 * SHA256_SIZE + 1], serial[2 * CERTIFICATE_SERIAL_MAX + 1];
};
struct certificate_facts audit_format_certificate(const Craton__CertificateInfo *certificate);
