#include "node/server/audit.h"
#include "backend/token/answer.h"
#include "base/crypto/digest.h"
#include "base/log/log.h"
#include "base/log/log_text.h"
#include "node/server/audit_target.h"
#include "node/usage/usage.h"
#include "wire/duty.h"
#include "wire/transport/peer_certificate.h"
#include "wire/transport/pem.h"
#include <stdio.h>
#include <string.h>

#define REFUSALS_MAX 20 /* lines a second for one client */
#define QUOTAS 64       /* clients share one if their names have the same hash */

enum audit_result { AUDIT_OK, AUDIT_REFUSED, AUDIT_UNKNOWN };
static const char *const result_names[] = { [AUDIT_OK] = "ok", [AUDIT_REFUSED] = "refused", [AUDIT_UNKNOWN] = "unknown" };

struct audit {
	struct node *node;
	struct client *client;
	const Craton__Request *request;
	const Craton__Reply *reply;
	const struct audit_target *target;
	enum audit_result result;
	bool may_be_done; /* the request failed after its change outside the log */
	const char *reason;
	char request_id[ID_TEXT_SIZE];
	unsigned suppressed;
};

/* Any client can cause refusals at any rate. A quota for each keeps its flood from hiding the refusals of the others. */
static bool claim_refusal_line(struct audit *audit)
{
	static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
	static struct audit_quota {
		int64_t second;
		unsigned logged, suppressed;
	} quotas[QUOTAS];
	size_t hash = 0;
	for (const char *at = audit->client->identity.name; *at; at++)
		hash = (hash * 31 + (uint8_t)*at) % QUOTAS;
	struct audit_quota *quota = &quotas[hash];
	pthread_mutex_lock(&lock);
	int64_t second = clock_ms() / 1000;
	if (quota->second != second)
		*quota = (struct audit_quota){ .second = second, .suppressed = quota->suppressed };
	bool is_due = quota->logged++ < REFUSALS_MAX;
	audit->suppressed = quota->suppressed;
	quota->suppressed = is_due ? 0 : quota->suppressed + 1;
	pthread_mutex_unlock(&lock);
	return is_due;
}

/* Logs an event with its own facts, followed by those that all have. */
#define AUDIT_FACTS " client=%s origin=%s program=%s request=%s result=%s"
#define AUDIT_VALUES(audit) (audit)->client->name, (audit)->client->origin, (audit)->client->program, (audit)->request_id, result_names[(audit)->result]
#define log_audit(audit, format, ...)                                                                                           \
	do {                                                                                                                    \
		if ((audit)->result == AUDIT_OK)                                                                                \
			log_info("audit", format AUDIT_FACTS, ##__VA_ARGS__, AUDIT_VALUES(audit));                              \
		else if ((audit)->result == AUDIT_UNKNOWN || claim_refusal_line(audit))                                         \
			log_warn("audit", format AUDIT_FACTS " reason=\"%s\" suppressed=%u", ##__VA_ARGS__, AUDIT_VALUES(audit), \
			         (audit)->reason, (audit)->suppressed);                                                         \
	} while (0)

/* For a change that does not go through the log, and so has no record in the audit trail yet. Refusals are counted instead (count.h). */
static void record_change(const struct audit *audit, const char *action, const char *label, const char *detail)
{
	const struct client *client = audit->client;
	struct usage_call call = { .client = client->name, .origin = client->origin, .program = client->program, .action = action, .detail = detail };
	call.failure = audit->result == AUDIT_OK ? NULL : result_names[audit->result];
	if (audit->result == AUDIT_OK || audit->may_be_done)
		usage_record_change(audit->node->usage, &call, label);
}

/* A handler that failed for lack of a majority, a token or a peer may have made its change before. */
static enum audit_result classify_reply(const Craton__Reply *reply)
{
	switch (reply->fault) {
	case CRATON__FAULT__FAULT_NONE:
		return reply->rv == CKR_OK ? AUDIT_OK : reply->rv == CKR_HOST_MEMORY ? AUDIT_UNKNOWN : AUDIT_REFUSED;
	case CRATON__FAULT__FAULT_NO_MAJORITY:
	case CRATON__FAULT__FAULT_NOT_SERVING:
		return AUDIT_UNKNOWN;
	default:
		return AUDIT_REFUSED;
	}
}

static void log_result(struct context *context, auditor *log_request, const struct audit_target *target, enum audit_result result)
{
	const Craton__Reply *reply = context->reply;
	struct answer_text rv = answer_name(reply->rv);
	struct audit audit = { .node = context->node, .client = context->client, .request = context->request, .reply = reply, .target = target, .result = result };
	audit.reason = reply->fault == CRATON__FAULT__FAULT_NONE ? rv.text : reply->complaint;
	audit_format_hex(audit.request_id, sizeof audit.request_id, &context->request->request_id);
	log_request(&audit);
}

void audit_answer(struct context *context, request_handler *handler, auditor *log_request)
{
	struct audit_target target;
	if (log_request)
		audit_target_read(context, &target);
	context->reply->rv = token_failure_run(context, handler);
	if (log_request)
		log_result(context, log_request, &target, classify_reply(context->reply));
}

void audit_refusal(struct context *context, auditor *log_request)
{
	struct audit_target target;
	if (!log_request)
		return;
	audit_target_read(context, &target);
	log_result(context, log_request, &target, AUDIT_REFUSED);
}

/* ---- objects and PINs */

void audit_destroy_object(struct audit *audit)
{
	const struct audit_target *target = audit->target;
	log_audit(audit, "destroy object slot=%u label=\"%s\" id=%s class=%s object=%s", target->slot, target->label, target->id, target->class, target->object);
}

/* Only of token objects, and only the types: a value may be secret. */
void audit_set_attributes(struct audit *audit)
{
	const Craton__SetAttributes *body = audit->request->set_attributes;
	const struct audit_target *target = audit->target;
	char types[LOG_TEXT_SIZE] = "";
	if ((body->object && body->object->carried) || audit->reply->fault == CRATON__FAULT__FAULT_UNKNOWN_OBJECT)
		return;
	for (size_t i = 0, used = 0; i < body->n_attributes && used < sizeof types; i++)
		used += (size_t)snprintf(types + used, sizeof types - used, "%s0x%llx", i ? "," : "", (unsigned long long)body->attributes[i]->type);
	log_audit(audit, "change object slot=%u label=\"%s\" id=%s class=%s object=%s attributes=%s", target->slot, target->label, target->id,
	          target->class, target->object, types);
}

void audit_init_token(struct audit *audit)
{
	log_audit(audit, "initialise token slot=%u label=\"%s\" new_label=\"%s\"", audit->target->slot, audit->target->slot_label, audit->request->init_token->label);
}

void audit_init_pin(struct audit *audit)
{
	log_audit(audit, "reset user PIN slot=%u label=\"%s\"", audit->target->slot, audit->target->slot_label);
}

void audit_set_pin(struct audit *audit)
{
	log_audit(audit, "change PIN slot=%u label=\"%s\" role=%s", audit->target->slot, audit->target->slot_label,
	          audit->request->set_pin->role == CRATON__ROLE__ROLE_SO ? "so" : "user");
}

void audit_slot_pin(struct audit *audit)
{
	const Craton__SlotPin *body = audit->request->slot_pin;
	const struct audit_target *target = audit->target;
	const char *role = body->shown_role == CRATON__ROLE__ROLE_SO ? "so" : "user";
	if (!body->new_pin.len)
		log_audit(audit, "verify PIN slot=%u label=\"%s\" role=%s", target->slot, target->slot_label, role);
	else if (body->role != body->shown_role)
		audit_init_pin(audit);
	else
		log_audit(audit, "change PIN slot=%u label=\"%s\" role=%s", target->slot, target->slot_label, role);
}

/* ---- slots */

static const char *format_access(char text[LOG_TEXT_SIZE], char *const *names, size_t count)
{
	for (size_t i = 0, used = 0; i < count && used < LOG_TEXT_SIZE; i++)
		used += (size_t)snprintf(text + used, LOG_TEXT_SIZE - used, "%s%s", i ? "," : "", names[i]);
	return count ? text : "everyone";
}

void audit_slot_create(struct audit *audit)
{
	const Craton__SlotCreate *body = audit->request->slot_create;
	char slot[16] = "", allowed[LOG_TEXT_SIZE];
	if (audit->reply->body_case == CRATON__REPLY__BODY_SLOT_CREATE)
		snprintf(slot, sizeof slot, "%u", audit->reply->slot_create->slot);
	log_audit(audit, "create slot slot=%s label=\"%s\" allow=%s", slot, body->label, format_access(allowed, body->allowed, body->n_allowed));
}

void audit_slot_access(struct audit *audit)
{
	const Craton__SlotAccess *body = audit->request->slot_access;
	char allowed[LOG_TEXT_SIZE];
	log_audit(audit, "change slot access slot=%u label=\"%s\" allow=%s", audit->target->slot, audit->target->slot_label,
	          format_access(allowed, body->allowed, body->n_allowed));
}

void audit_slot_access_edit(struct audit *audit)
{
	const Craton__SlotAccessEdit *body = audit->request->slot_access_edit;
	log_audit(audit, "edit slot access slot=%u label=\"%s\" name=%s allowed=%s", audit->target->slot, audit->target->slot_label, body->name,
	          body->is_removed ? "no" : "yes");
}

static const char *format_limit(char out[24], bool is_set, uint64_t limit)
{
	snprintf(out, 24, "%llu", (unsigned long long)limit);
	return !is_set ? "-" : limit ? out : "none";
}

void audit_slot_set(struct audit *audit)
{
	const Craton__SlotSet *body = audit->request->slot_set;
	char objects[24], bytes[24];
	log_audit(audit, "change slot limits slot=%u label=\"%s\" max_objects=%s max_bytes=%s require_login=%s", audit->target->slot, audit->target->slot_label,
	          format_limit(objects, body->sets_objects_max, body->objects_max), format_limit(bytes, body->sets_bytes_max, body->bytes_max),
	          !body->sets_requires_login ? "-" : body->requires_login ? "yes" : "no");
}

void audit_slot_remove(struct audit *audit)
{
	log_audit(audit, "remove slot slot=%u label=\"%s\"", audit->target->slot, audit->target->slot_label);
}

void audit_undelete(struct audit *audit)
{
	const Craton__Undelete *body = audit->request->undelete;
	log_audit(audit, "undelete slot=%u kind=%s number=%llu count=%zu", body->slot, body->is_slot ? "slot" : "objects",
	          (unsigned long long)(body->n_numbers ? body->numbers[0] : 0), body->n_numbers);
}

void audit_purge(struct audit *audit)
{
	const Craton__Purge *body = audit->request->purge;
	log_audit(audit, "purge destroyed slot=%u first=%llu last=%llu", body->slot, (unsigned long long)body->first, (unsigned long long)body->last);
}

void audit_slot_unlock(struct audit *audit)
{
	log_audit(audit, "unlock slot slot=%u label=\"%s\"", audit->target->slot, audit->target->slot_label);
}

void audit_slot_logout(struct audit *audit)
{
	log_audit(audit, "end slot logins slot=%u label=\"%s\"", audit->target->slot, audit->target->slot_label);
}

/* ---- the cluster and its members */

void audit_snapshot(struct audit *audit)
{
	log_audit(audit, "take snapshot");
	record_change(audit, "node.snapshot", audit->node->config->name, NULL);
}

void audit_transfer(struct audit *audit)
{
	log_audit(audit, "transfer leadership to=%s", audit->request->transfer->node);
	record_change(audit, "leader.transfer", audit->request->transfer->node, NULL);
}

void audit_cluster_set(struct audit *audit)
{
	log_audit(audit, "change cluster setting name=%s value=%s", audit->request->cluster_set->name, audit->request->cluster_set->value);
}

void audit_cluster_upgrade(struct audit *audit)
{
	log_audit(audit, "upgrade cluster");
}

void audit_member_set(struct audit *audit)
{
	const char *duty = duty_name(audit->request->member_set->duty);
	log_audit(audit, "change member duty name=%s duty=%s", audit->request->member_set->node, duty ? duty : "unknown");
}

void audit_member_add(struct audit *audit)
{
	const Craton__MemberAdd *body = audit->request->member_add;
	log_audit(audit, "add member name=%s address=%s learner=%s", body->name, body->address, body->learner ? "yes" : "no");
}

void audit_member_promote(struct audit *audit)
{
	log_audit(audit, "promote member name=%s", audit->request->member_promote->name);
}

void audit_member_move(struct audit *audit)
{
	log_audit(audit, "move member name=%s address=%s", audit->request->member_move->name, audit->request->member_move->address);
}

void audit_member_remove(struct audit *audit)
{
	log_audit(audit, "remove member name=%s", audit->request->member_remove->name);
}

/* The command repeats this request until the new host answers; those attempts are not logged. */
void audit_member_meet(struct audit *audit)
{
	if (audit->result == AUDIT_OK || audit->reply->fault == CRATON__FAULT__FAULT_REFUSED)
		log_audit(audit, "contact joining member name=%s", audit->request->member_meet->name);
}

static void record_admission(const struct audit *audit, const char *action, const char *name, const char *fingerprint)
{
	char detail[LOG_TEXT_SIZE];
	snprintf(detail, sizeof detail, "fingerprint=%s", fingerprint);
	record_change(audit, action, name, detail);
}

/* The token gets the domain keys before the cluster agrees on its member, so they are out even if the majority is missing. */
void audit_member_admit(struct audit *audit)
{
	const Craton__MemberAdmit *body = audit->request->member_admit;
	char fingerprint[2 * SHA256_SIZE + 1];
	audit_format_hex(fingerprint, sizeof fingerprint, &body->transport_key);
	log_audit(audit, "admit member token name=%s fingerprint=%s accept_level=%s", body->name, fingerprint, body->accept_level);
	audit->may_be_done = audit->reply->fault == CRATON__FAULT__FAULT_NO_MAJORITY;
	record_admission(audit, "token.admit", body->name, fingerprint);
}

/* Without a PIN the request only asks for the fingerprint. */
void audit_spare_admit(struct audit *audit)
{
	const Craton__SpareAdmitReply *spare = audit->reply->body_case == CRATON__REPLY__BODY_SPARE_ADMIT ? audit->reply->spare_admit : NULL;
	char fingerprint[2 * SHA256_SIZE + 1] = "";
	if (audit->result == AUDIT_OK && spare && !spare->answer.len)
		return;
	if (spare)
		audit_format_hex(fingerprint, sizeof fingerprint, &spare->transport_key);
	const char *name = spare && spare->token && spare->token->name ? spare->token->name : "";
	log_audit(audit, "admit spare token name=%s fingerprint=%s accept_level=%s", name, fingerprint, audit->request->spare_admit->accept_level);
	record_admission(audit, "spare.admit", name, fingerprint);
}

void audit_spare_set(struct audit *audit)
{
	const Craton__SpareToken *token = audit->request->spare_set->token;
	if (audit->request->spare_set->is_removed)
		log_audit(audit, "remove spare token name=%s", token ? token->name : "");
	else if (token && token->passed_ms)
		log_audit(audit, "record spare token check name=%s serial=%s", token->name, token->serial);
	else
		log_audit(audit, "add spare token name=%s serial=%s", token ? token->name : "", token ? token->serial : "");
}

/* ---- certificates */

struct certificate_facts {
	char key[2 * SHA256_SIZE + 1], serial[2 * CERTIFICATE_SERIAL_MAX + 1];
};

static struct certificate_facts format_certificate(const Craton__CertificateInfo *certificate)
{
	struct certificate_facts facts;
	audit_format_hex(facts.key, sizeof facts.key, &certificate->key);
	audit_format_hex(facts.serial, sizeof facts.serial, &certificate->serial);
	return facts;
}

void audit_certificate_record(struct audit *audit)
{
	const Craton__CertificateInfo *body = audit->request->certificate_record;
	struct certificate_facts facts = format_certificate(body);
	log_audit(audit, "record certificate identity=%s serial=%s key_hash=%s", body->identity, facts.serial, facts.key);
}

void audit_certificate_revoke(struct audit *audit)
{
	const Craton__CertificateInfo *body = audit->request->certificate_revoke;
	struct certificate_facts facts = format_certificate(body);
	log_audit(audit, "revoke certificate identity=%s serial=%s key_hash=%s", body->identity, facts.serial, body->key.len ? facts.key : "all");
}

/* The first certificate of a text in PEM form. */
static void record_certificate(const struct audit *audit, const char *action, const char *change, const char *pem)
{
	STACK_OF(X509) *certificates = NULL;
	struct certificate_summary summary = { .serial_size = 0 };
	struct complaint ignored;
	char detail[LOG_TEXT_SIZE];
	if (audit->result != AUDIT_OK)
		return;
	if (pem_read_certificates((struct bytes){ pem, strlen(pem) }, "", digest_context(), &certificates, &ignored) == ERR_OK)
		certificate_summarise(sk_X509_value(certificates, 0), &summary);
	pem_free_certificates(certificates);
	Craton__CertificateInfo info = certificate_summary_message(&summary);
	struct certificate_facts facts = format_certificate(&info);
	snprintf(detail, sizeof detail, "%sserial=%s key_hash=%s", change, facts.serial, facts.key);
	record_change(audit, action, audit->node->config->name, detail);
}

void audit_tls_request(struct audit *audit)
{
	log_audit(audit, "request node certificate");
	record_change(audit, "tls.request", audit->node->config->name, NULL);
}

void audit_tls_install(struct audit *audit)
{
	log_audit(audit, "install node certificate");
	record_certificate(audit, "tls.install", "", audit->request->tls_install->chain);
}

void audit_tls_trust(struct audit *audit)
{
	const Craton__TlsTrust *body = audit->request->tls_trust;
	log_audit(audit, "change authorities action=%s", *body->added ? "add" : "remove");
	if (*body->added)
		record_certificate(audit, "tls.trust", "add ", body->added);
	if (*body->removed)
		record_certificate(audit, "tls.trust", "remove ", body->removed);
}

/* ---- backups */

/* A backup is polled, and read in pieces. Of the successful requests only the first on a connection is logged; `last` remembers it. */
static bool claim_backup_line(const struct audit *audit, const ProtobufCBinaryData *backup, char id[ID_TEXT_SIZE], char last[ID_TEXT_SIZE])
{
	audit_format_hex(id, ID_TEXT_SIZE, backup);
	if (audit->result != AUDIT_OK)
		return true;
	bool is_first = strcmp(id, last) != 0;
	memcpy(last, id, ID_TEXT_SIZE);
	return is_first;
}

void audit_backup_begin(struct audit *audit)
{
	char id[ID_TEXT_SIZE];
	if (!claim_backup_line(audit, &audit->request->backup_begin->id, id, audit->client->backup_begun))
		return;
	log_audit(audit, "begin backup backup=%s", id);
	record_change(audit, "backup.begin", id, NULL);
}

void audit_backup_read(struct audit *audit)
{
	char id[ID_TEXT_SIZE];
	if (!claim_backup_line(audit, &audit->request->backup_read->id, id, audit->client->backup_read))
		return;
	log_audit(audit, "download backup backup=%s", id);
	record_change(audit, "backup.read", id, NULL);
}

void audit_backup_end(struct audit *audit)
{
	char id[ID_TEXT_SIZE];
	audit_format_hex(id, sizeof id, &audit->request->backup_end->id);
	log_audit(audit, "finish backup backup=%s complete=%s", id, audit->request->backup_end->is_complete ? "yes" : "no");
}
