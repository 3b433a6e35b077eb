/* Handlers that record and list certificates (store/certificates.h). */
#include "node/request/audit.h"
#include "node/request/change.h"
#include "store/certificates.h"
#include "wire/encoding/bytes.h"
#include <openssl/x509.h>
#include <stdlib.h>
#include <string.h>

#define SUBJECT_SIZE 256

CK_RV answer_certificate_record(struct context *context)
{
	Craton__CertificateInfo *entry = context->request->certificate_record;
	Craton__Event event = CRATON__EVENT__INIT;
	struct request_record record;
	if (!certificate_entry_is_well_formed(entry) || !entry->key.len)
		return context_fail(context, CRATON__FAULT__FAULT_MALFORMED, "the certificate must have exactly one subjectAltName URI:craton:KIND:NAME");
	if (directory_level(context->node->directory) < CERTIFICATES_LEVEL)
		return context_set_done(context);
	event.level = CERTIFICATES_LEVEL;
	event.change_case = CRATON__EVENT__CHANGE_CERTIFICATE_RECORDED;
	event.certificate_recorded = entry;
	CK_RV rv = change_once(context, &event, CKR_FUNCTION_FAILED, &record);
	if (record.outcome == OUTCOME_CONFLICT)
		return context_fail(context, CRATON__FAULT__FAULT_REFUSED, "the key of this certificate for %s is revoked; make a new key", entry->identity);
	if (record.outcome == OUTCOME_OVER_QUOTA)
		return context_fail(context, CRATON__FAULT__FAULT_REFUSED,
		                    "the cluster's list of certificates is full (%d entries); records leave it when they expire, so renew with the same key "
		                    "or let hosts share a certificate",
		                    CERTIFICATES_RECORDED_MAX);
	return rv;
}

void audit_certificate_record(struct audit *audit)
{
	const Craton__CertificateInfo *body = audit->request->certificate_record;
	struct certificate_facts facts = audit_format_certificate(body);
	log_audit(audit, "record certificate identity=%s serial=%s key_hash=%s", body->identity, facts.serial, facts.key);
}

/* NULL without memory. */
static Craton__CertificateInfo *copy_summary(const struct certificate_summary *summary)
{
	Craton__CertificateInfo *copy = malloc(sizeof *copy);
	if (!copy)
		return NULL;
	craton__certificate_info__init(copy);
	copy->identity = strdup(summary->identity);
	copy->expires_ms = summary->expires_ms;
	if (copy->identity && wire_set_bytes(&copy->key, summary->key, sizeof summary->key) && wire_set_bytes(&copy->serial, summary->serial, summary->serial_size))
		return copy;
	craton__certificate_info__free_unpacked(copy, NULL);
	return NULL;
}

static bool add_node(Craton__CertificateListReply *list, const struct certificate_summary *summary)
{
	if (!summary->identity[0])
		return true;
	list->nodes[list->n_nodes] = copy_summary(summary);
	if (!list->nodes[list->n_nodes])
		return false;
	list->n_nodes++;
	return true;
}

static bool add_nodes(struct node *node, Craton__CertificateListReply *list)
{
	struct certificate_summary own;
	struct consensus_status *status = malloc(sizeof *status);
	list->nodes = calloc(NODES_MAX + 1, sizeof(Craton__CertificateInfo *));
	bool is_done = status && list->nodes && certificate_summarise_own(node->tls, &own) && add_node(list, &own);
	if (is_done)
		consensus_status(node->consensus, status);
	for (size_t i = 0; is_done && i < status->peer_count; i++)
		is_done = add_node(list, &status->peers[i].certificate);
	free(status);
	return is_done;
}

static bool add_authority(Craton__CertificateListReply *list, const X509 *certificate)
{
	struct certificate_summary summary;
	char subject[SUBJECT_SIZE];
	Craton__AuthorityInfo *authority = malloc(sizeof *authority);
	if (!authority)
		return false;
	craton__authority_info__init(authority);
	list->authorities[list->n_authorities++] = authority;
	authority->subject = strdup(X509_NAME_oneline(X509_get_subject_name(certificate), subject, sizeof subject) ? subject : "");
	authority->certificate = certificate_summarise(certificate, &summary) ? copy_summary(&summary) : NULL;
	return authority->subject && authority->certificate;
}

/* Those of the authority's file, and the intermediate ones that only the node's own certificate file has. */
static bool add_authorities(struct node *node, Craton__CertificateListReply *list)
{
	struct tls_credentials own;
	bool is_done = tls_get_credentials(node->tls, &own);
	for (int i = 1; is_done && i < sk_X509_num(own.chain); i++)
		is_done = X509_add_cert(own.authorities, sk_X509_value(own.chain, i), X509_ADD_FLAG_UP_REF | X509_ADD_FLAG_NO_DUP);
	list->authorities = is_done ? calloc((size_t)sk_X509_num(own.authorities), sizeof(Craton__AuthorityInfo *)) : NULL;
	is_done = list->authorities != NULL;
	for (int i = 0; is_done && i < sk_X509_num(own.authorities); i++)
		is_done = add_authority(list, sk_X509_value(own.authorities, i));
	tls_release_credentials(&own);
	return is_done;
}

CK_RV answer_certificate_list(struct context *context)
{
	struct node *node = context->node;
	Craton__CertificateListReply *list = malloc(sizeof *list);
	if (!list)
		return CKR_HOST_MEMORY;
	craton__certificate_list_reply__init(list);
	context->reply->body_case = CRATON__REPLY__BODY_CERTIFICATE_LIST;
	context->reply->certificate_list = list;
	list->keeps_entries = directory_level(node->directory) >= CERTIFICATES_LEVEL;
	if (node->tls && !(add_nodes(node, list) && add_authorities(node, list)))
		return CKR_HOST_MEMORY;
	return context_fail_err(context, certificates_read(node->directory, list), "reading the certificates");
}
