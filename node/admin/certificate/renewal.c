/* Handlers that carry a client's request for a new certificate to the certificate authority, and
 * the authority's answer back (store/cluster/renewals.h). */
#include "node/admin/approver_state.h"
#include "node/request/audit.h"
#include "node/request/change.h"
#include "common/pki/issuers.h"
#include "common/pki/renewal_request.h"
#include "store/cluster/certificates.h"
#include "store/cluster/renewals.h"
#include <openssl/x509.h>
#include <string.h>

#define REFUSE(context, ...) context_fail(context, CRATON__FAULT__FAULT_REFUSED, __VA_ARGS__)

/* Commits one step of a certificate renewal, and sets *outcome. The step is first checked locally,
 * and is not proposed if the directory would reject it, so that a client cannot fill the Raft log.
 * A rejected step still returns CKR_OK, unless it is stale or malformed. The caller sets the
 * reply's body. */
static CK_RV commit_change(struct context *context, const Craton__CertificateListReply *list,
                           Craton__Renewal *change, enum outcome *outcome)
{
	Craton__Event event = EVENT_OF(RENEWAL_CHANGED, renewal_changed, change);
	struct id key = change_key(0, &context->request->request_id, change->is_contested ? 1 : 0);
	struct request_record record = { .index = 0 };
	CK_RV rv = CKR_OK;

	if (!change_is_known(context, &key, &record) &&
	    (record.outcome = renewals_judge(list, change, clock_wall_ms())) == OUTCOME_DONE)
		rv = change_commit(context, &key, &event, context->deadline, &record);
	*outcome = record.outcome;

	if (rv == CKR_OK &&
	    (record.outcome == OUTCOME_STALE || record.outcome == OUTCOME_MALFORMED))
		return CKR_FUNCTION_FAILED;
	return rv == CKR_OK && record.outcome == OUTCOME_DONE ? change_settle(context, &record)
	                                                      : rv;
}

/* Returns a message that describes the certificate, and names its key by the hash of the key's
 * canonical encoding. The message points into `summary`. */
static Craton__CertificateInfo describe_key(struct certificate_summary *summary)
{
	Craton__CertificateInfo info = certificate_summary_message(summary);
	info.key.data = summary->forms.hashes[0];
	info.forms.len = 0;
	return info;
}

/* Refuses the request if `renewal` must wait for an administrator. That is so if it is contested,
 * because two different new keys were requested for one certificate, or if it renews the result of
 * a contested renewal. `renewal` is an entry of `list`, or NULL. */
static CK_RV refuse_if_contested(struct context *context, const Craton__CertificateListReply *list,
                                 const Craton__Renewal *renewal)
{
	size_t count = renewal_select_contested(list);
	for (size_t i = 0; renewal && i < count; i++)
		if (list->renewals[i] == renewal)
			return REFUSE(context, RENEWAL_CONTESTED_FORMAT, renewal->holder->identity);
	return CKR_OK;
}

/* ---- Requests of the certificate's holder */

static CK_RV store_request(struct context *context, const Craton__CertificateListReply *list,
                           const struct renewal_claim *claim)
{
	struct certificate_summary own = context->client->certificate->summary,
				   next = { .forms = claim->next_forms };
	memcpy(next.identity, own.identity, sizeof next.identity);
	Craton__CertificateInfo holder = describe_key(&own), successor = describe_key(&next);
	Craton__Renewal change = CRATON__RENEWAL__INIT;
	enum outcome outcome;

	change.holder = &holder;
	change.successor = &successor;
	change.stage = CRATON__RENEWAL_STAGE__RENEWAL_REQUESTED;
	change.request = context->request->renewal_request;

	CK_RV rv = commit_change(context, list, &change, &outcome);
	if (rv == CKR_OK && outcome == OUTCOME_OVER_QUOTA)
		return REFUSE(context,
		              "too many renewals of %s are under way (%d may wait, and %d are "
		              "kept); try again later, or give each host a name of its own",
		              own.identity, RENEWALS_OPEN_MAX, RENEWALS_KEPT_MAX);
	if (rv != CKR_OK || outcome != OUTCOME_CONFLICT)
		return rv;

	/* A different new key has been requested for this certificate before, so the old key may be
	 * stolen. Mark the renewal as contested. */
	change.is_contested = true;
	change.request = NULL;
	rv = commit_change(context, list, &change, &outcome);
	return rv != CKR_OK ? rv : REFUSE(context, RENEWAL_CONTESTED_FORMAT, own.identity);
}

/* Verifies a request for renewal, and stores it. The text of its signing request must be exactly
 * what the node rebuilds from the verified parts, so that nothing else can be hidden in it. */
static CK_RV take_request(struct context *context, const Craton__CertificateListReply *list)
{
	struct complaint complaint = { "" };
	struct renewal_claim claim;
	CK_RV rv;

	if (renewal_request_verify(context->request->renewal_request, &claim, &complaint) != ERR_OK)
		rv = REFUSE(context, "%s", complaint.text);
	else if (X509_cmp(sk_X509_value(claim.chain, 0),
	                  context->client->certificate->certificate) != 0)
		rv = REFUSE(
			context,
			"the request for renewal is not for the certificate of this connection");
	else if (strcmp(claim.signing_request,
	                context->request->renewal_request->signing_request) != 0)
		rv = REFUSE(context, "the request for renewal holds more than its signing request");
	else
		rv = store_request(context, list, &claim);

	renewal_claim_finish(&claim);
	return rv;
}

/* Records that a renewal is complete, if the caller has connected with the certificate that was
 * issued for it. */
static CK_RV note_use(struct context *context, const Craton__CertificateListReply *list)
{
	for (size_t i = 0; i < list->n_renewals; i++) {
		Craton__Renewal change = *list->renewals[i];
		enum outcome outcome;
		if (change.stage != CRATON__RENEWAL_STAGE__RENEWAL_ISSUED ||
		    !key_forms_has(&context->client->certificate->summary.forms,
		                   change.successor->key.data) ||
		    renewal_is_open_for(&change, &context->client->certificate->summary))
			continue;

		change.stage = CRATON__RENEWAL_STAGE__RENEWAL_IN_USE;
		change.answer = NULL;
		change.is_contested = false;
		return commit_change(context, list, &change, &outcome);
	}
	return CKR_OK;
}

static CK_RV reply_with_state(struct context *context, const Craton__Renewal *renewal)
{
	struct tls_credentials own = { .key = NULL };
	Craton__RenewalState *state = REPLY_BODY(context->reply, RENEWAL_STATE, renewal_state);
	bool is_made = state && tls_get_credentials(context->node->tls, &own) &&
	               (state->authorities = pki_certificates_format(own.authorities)) &&
	               (!renewal || (state->renewal = wire_copy(&renewal->base)));
	tls_release_credentials(&own);
	return is_made ? CKR_OK : CKR_HOST_MEMORY;
}

CK_RV answer_renewal_request(struct context *context)
{
	const struct peer_certificate *certificate = context->client->certificate;
	Craton__CertificateListReply list = CRATON__CERTIFICATE_LIST_REPLY__INIT;
	bool has_role = renewal_has_role(context->client->identity.kind) ||
	                approver_may_request_renewal(context);
	if (!certificate || !has_role)
		return REFUSE(context, "only a client, an auditor or a backup renews its "
		                       "certificate this way, over TLS, and an approver once the "
		                       "upgrade is finished");

	CK_RV rv = context_fail_err(
		context,
		renewals_read(context->node->directory, certificate->summary.identity, &list),
		"reading the renewals");
	if (rv == CKR_OK)
		rv = *context->request->renewal_request->chain ? take_request(context, &list)
		                                               : note_use(context, &list);

	const Craton__Renewal *own = renewals_find(&list, certificate->summary.forms.hashes[0]);
	if (own && !renewal_is_open_for(own, &certificate->summary))
		own = NULL;
	if (rv == CKR_OK)
		rv = refuse_if_contested(context, &list, own);
	if (rv == CKR_OK)
		rv = reply_with_state(context, own);

	certificates_release(&list);
	return rv;
}

/* ---- Answers of the authority */

static CK_RV store_answer(struct context *context, const Craton__CertificateListReply *list,
                          const pki_certificates *chain, struct certificate_summary *issued)
{
	Craton__RenewalAnswer *answer = context->request->renewal_answer;
	const Craton__Renewal *present = answer->holder_key.len == SHA256_SIZE
	                                         ? renewals_find(list, answer->holder_key.data)
	                                         : NULL;
	Craton__CertificateInfo successor = describe_key(issued);
	Craton__Renewal change = CRATON__RENEWAL__INIT;
	struct issuer_marks issuers = issuers_mark_chain(chain);
	enum outcome outcome = OUTCOME_NOT_FOUND;

	successor.issuers = (ProtobufCBinaryData){ issuers.size, issuers.bytes };
	change.holder = present ? present->holder : NULL;
	change.successor = &successor;
	change.stage = CRATON__RENEWAL_STAGE__RENEWAL_ISSUED;
	change.answer = answer;

	CK_RV rv = refuse_if_contested(context, list, present);
	if (rv == CKR_OK && present)
		rv = commit_change(context, list, &change, &outcome);
	if (rv != CKR_OK || outcome == OUTCOME_DONE)
		return rv == CKR_OK ? context_set_done(context) : rv;

	if (outcome == OUTCOME_OVER_QUOTA)
		return REFUSE(
			context,
			"the cluster's list of certificates is full. " CERTIFICATES_FULL_ADVICE);
	return REFUSE(context,
	              "no request of %s waits for this key, or one of its keys is revoked; see "
	              "`craton certificate list`",
	              issued->identity);
}

CK_RV answer_renewal_answer(struct context *context)
{
	const Craton__RenewalAnswer *answer = context->request->renewal_answer;
	Craton__CertificateListReply list = CRATON__CERTIFICATE_LIST_REPLY__INIT;
	struct certificate_summary issued;
	pki_certificates *chain = NULL;
	CK_RV rv = CKR_OK;

	if (craton__renewal_answer__get_packed_size(answer) > RENEWAL_ANSWER_SIZE_MAX ||
	    pki_certificates_parse(answer->chain, strlen(answer->chain), "", &chain, NULL) !=
	            ERR_OK ||
	    !certificate_summarise(sk_X509_value(chain, 0), &issued))
		rv = REFUSE(context, "the answer has no certificate, or more than %d bytes",
		            RENEWAL_ANSWER_SIZE_MAX);
	else if ((rv = context_fail_err(
			  context, renewals_read(context->node->directory, issued.identity, &list),
			  "reading the renewals")) == CKR_OK)
		rv = store_answer(context, &list, chain, &issued);

	certificates_release(&list);
	pki_certificates_free(chain);
	return rv;
}

void audit_renewal_request(struct audit *audit)
{
	if (*audit->request->renewal_request->chain)
		log_audit(audit, "request renewal");
}

void audit_renewal_answer(struct audit *audit)
{
	char key[2 * SHA256_SIZE + 1];
	audit_format_hex(key, sizeof key, &audit->request->renewal_answer->holder_key);
	log_audit(audit, "answer renewal key_hash=%s", key);
}
