/* Handlers that record, forget and list certificates (store/cluster/certificates.h). */
#include "node/access.h"
#include "node/admin/approver_state.h"
#include "node/request/audit.h"
#include "node/request/change.h"
#include "common/pki/issuers.h"
#include "common/pki/renewal_request.h"
#include "store/cluster/certificates.h"
#include "store/cluster/renewals.h"
#include <openssl/x509.h>
#include <string.h>

#define SUBJECT_SIZE 256
#define REQUESTS_SIZE_MAX (8u << 20) /* bytes of renewal requests in one reply */

/* Computes in `out` the hashes of all encodings (forms) of the certificate's public key. Returns
 * false if the key in entry->key_info does not match its hash in entry->key. An older `craton`
 * sends only that hash, which is then the only result. The client's own list in entry->forms is
 * ignored: it could name other keys, which would later be revoked together with this one. */
static bool read_forms(const Craton__CertificateInfo *entry, struct key_forms *out)
{
	uint8_t written[SHA256_SIZE];
	*out = (struct key_forms){ .count = 0 };
	key_forms_add(out, entry->key.data);

	return !entry->key_info.len ||
	       (key_forms_parse((struct bytes){ entry->key_info.data, entry->key_info.len },
	                        written, out) &&
	        memcmp(written, entry->key.data, SHA256_SIZE) == 0);
}

/* Commits the record of a certificate, unless its key is revoked. */
static CK_RV commit_record(struct context *context, struct key_forms *forms,
                           struct request_record *record)
{
	struct directory *directory = context->node->directory;
	Craton__CertificateInfo entry = *context->request->certificate_record;
	Craton__Event event = EVENT_OF(CERTIFICATE_RECORDED, certificate_recorded, &entry);
	Craton__Revocation revocation;

	enum err err = certificates_judge(directory, entry.identity, forms, &revocation);
	record->outcome = revocation == CRATON__REVOCATION__REVOKED_KEY ? OUTCOME_CONFLICT
	                                                                : OUTCOME_MALFORMED;
	if (err != ERR_OK || record->outcome == OUTCOME_CONFLICT)
		return context_fail_err(context, err, "reading the certificates");

	entry.forms = (ProtobufCBinaryData){ forms->count * SHA256_SIZE, (uint8_t *)forms->hashes };
	entry.key_info.len = 0;

	return change_once(context, &event, CKR_FUNCTION_FAILED, record);
}

CK_RV answer_certificate_record(struct context *context)
{
	const Craton__CertificateInfo *entry = context->request->certificate_record;
	struct request_record record;
	struct key_forms forms;

	if (!certificate_entry_is_well_formed(entry) || !entry->key.len)
		return context_fail(context, CRATON__FAULT__FAULT_MALFORMED,
		                    "the certificate must have exactly one subjectAltName "
		                    "URI:craton:KIND:NAME");
	if (!read_forms(entry, &forms))
		return context_fail(context, CRATON__FAULT__FAULT_MALFORMED,
		                    "the key hash is not that of the certificate's key");

	CK_RV rv = commit_record(context, &forms, &record);
	if (record.outcome == OUTCOME_CONFLICT)
		return context_fail(context, CRATON__FAULT__FAULT_REFUSED,
		                    "the key of this certificate for %s is revoked; make a new key",
		                    entry->identity);
	if (record.outcome == OUTCOME_OVER_QUOTA)
		return context_fail(context, CRATON__FAULT__FAULT_REFUSED,
		                    "the cluster's list of certificates is full (%d entries); "
		                    "records leave it when they expire, so renew with the same key "
		                    "or let hosts share a certificate. " CERTIFICATES_FULL_ADVICE,
		                    CERTIFICATES_RECORDED_MAX);
	return rv;
}

void audit_certificate_record(struct audit *audit)
{
	const Craton__CertificateInfo *body = audit->request->certificate_record;
	struct certificate_facts facts = audit_format_certificate(body);
	log_audit(audit, "record certificate identity=%s serial=%s key_hash=%s", body->identity,
	          facts.serial, facts.key);
}

CK_RV answer_certificate_forget(struct context *context)
{
	Craton__Event event = EVENT_OF(CERTIFICATE_FORGET, certificate_forget,
	                               context->request->certificate_forget);
	const Craton__CertificateInfo *author = event.certificate_forget->author;

	if (!access_is_root(&context->client->identity)) {
		credentials_refused(context, "may not forget certificates");
		return context_fail(
			context, CRATON__FAULT__FAULT_REFUSED,
			"only root on a node's Unix socket may forget records and revocations");
	}
	if (author && !(certificate_entry_is_well_formed(author) && author->key.len))
		return context_fail(context, CRATON__FAULT__FAULT_MALFORMED,
		                    "the author needs an identity and a key hash");

	return change_once(context, &event, CKR_FUNCTION_FAILED, NULL);
}

void audit_certificate_forget(struct audit *audit)
{
	const Craton__CertificateForget *body = audit->request->certificate_forget;
	log_audit(audit, "forget certificates author=%s since_ms=%lld until_ms=%lld",
	          body->author ? body->author->identity : "all", (long long)body->since_ms,
	          (long long)body->until_ms);
}

/* Copies `summary` into the message `info`. Returns false if memory runs out, or if `info` is NULL
 * because its allocation has failed. */
static bool copy_summary(Craton__CertificateInfo *info, const struct certificate_summary *summary)
{
	if (!info)
		return false;

	info->identity = strdup(summary->identity);
	info->expires_ms = summary->expires_ms;
	return info->identity && wire_set_bytes(&info->key, summary->key, sizeof summary->key) &&
	       wire_set_bytes(&info->forms, summary->forms.hashes,
	                      summary->forms.count * SHA256_SIZE) &&
	       wire_set_bytes(&info->serial, summary->serial, summary->serial_size);
}

static bool add_node(Craton__CertificateListReply *list, const struct certificate_summary *summary)
{
	return !summary->identity[0] || copy_summary(MESSAGE_APPEND(list, nodes), summary);
}

static bool add_nodes(struct node *node, Craton__CertificateListReply *list)
{
	struct certificate_summary own;
	struct consensus_status status;
	bool is_done = certificate_summarise_own(node->tls, &own) && add_node(list, &own);
	consensus_status(node->consensus, &status);
	for (size_t i = 0; is_done && i < status.peer_count; i++)
		is_done = add_node(list, &status.peers[i].certificate);
	return is_done;
}

static bool add_authority(Craton__CertificateListReply *list, X509 *certificate)
{
	struct certificate_summary summary;
	struct issuer_marks marks = issuers_mark_authority(certificate);
	struct tm begin;
	char subject[SUBJECT_SIZE];
	Craton__AuthorityInfo *authority = MESSAGE_APPEND(list, authorities);
	if (!authority)
		return false;

	authority->subject = strdup(
		X509_NAME_oneline(X509_get_subject_name(certificate), subject, sizeof subject)
			? subject
			: "");
	authority->certificate = message_create(&craton__certificate_info__descriptor);
	authority->begins_ms = ASN1_TIME_to_tm(X509_get0_notBefore(certificate), &begin)
	                               ? (int64_t)timegm(&begin) * 1000
	                               : 0;

	return authority->subject && certificate_summarise(certificate, &summary) &&
	       copy_summary(authority->certificate, &summary) &&
	       wire_set_bytes(&authority->certificate->issuers, marks.bytes, marks.size);
}

/* Lists the authorities that this node trusts, and the intermediate authorities that appear only in
 * its own certificate file. */
static bool add_authorities(struct node *node, Craton__CertificateListReply *list)
{
	struct tls_credentials own;
	bool is_done = tls_get_credentials(node->tls, &own);

	for (int i = 1; is_done && i < sk_X509_num(own.chain); i++)
		is_done = X509_add_cert(own.authorities, sk_X509_value(own.chain, i),
		                        X509_ADD_FLAG_UP_REF | X509_ADD_FLAG_NO_DUP);
	for (int i = 0; is_done && i < sk_X509_num(own.authorities); i++)
		is_done = add_authority(list, sk_X509_value(own.authorities, i));

	tls_release_credentials(&own);
	return is_done;
}

/* Adds the certificate renewals to `list`. The signing requests of approvers, which keep their key,
 * are included only if `request` asks for them. */
static enum err add_renewals(struct directory *directory,
                             const Craton__CertificateListRequest *request,
                             Craton__CertificateListReply *list)
{
	enum err err = renewals_read(directory, NULL, list);

	/* A renewal is contested if two different new keys were requested for one certificate,
	 * which suggests a stolen key. This call moves such renewals to the front of the list.
	 * Their signing requests are left out, so that they cannot be signed. */
	size_t contested_count = renewal_select_contested(list), size = 0;
	for (size_t i = 0; i < list->n_renewals; i++) {
		Craton__Renewal *renewal = list->renewals[i];
		craton__renewal_answer__free_unpacked(renewal->answer, NULL);
		renewal->answer = NULL;

		bool is_wanted = renewal_keeps_key(renewal) ? request->with_approvers_requests
		                                            : request->with_requests;
		if (is_wanted && i >= contested_count &&
		    renewal->holder->expires_ms > clock_wall_ms() &&
		    (size += craton__renewal__get_packed_size(renewal)) <= REQUESTS_SIZE_MAX)
			continue;

		craton__renewal_request__free_unpacked(renewal->request, NULL);
		renewal->request = NULL;
	}
	return err;
}

CK_RV answer_certificate_list(struct context *context)
{
	struct node *node = context->node;
	Craton__CertificateListReply *list = REPLY_BODY(context->reply, CERTIFICATE_LIST,
	                                                certificate_list);
	if (!list)
		return CKR_HOST_MEMORY;

	list->keeps_entries = true;
	if (node->tls && !(add_nodes(node, list) && add_authorities(node, list)))
		return CKR_HOST_MEMORY;

	enum err err = certificates_read(node->directory, list);
	if (err == ERR_OK)
		err = add_renewals(node->directory, context->request->certificate_list, list);
	return context_fail_err(context, err, "reading the certificates");
}
