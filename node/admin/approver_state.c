#include "node/admin/approver_state.h"
#include "common/messages/bytes.h"
#include "common/pki/issuers.h"
#include "common/status/approvers.h"
#include "node/propose.h"
#include "node/request/change.h"
#include "store/approvals.h"
#include "store/cluster/certificates.h"
#include "store/cluster/renewals.h"
#include <openssl/x509.h>
#include <string.h>

#define NOTE_MS 1000 /* the longest wait for storing the caller's certificate */

/* ---- The latest certificate of a key */

/* Returns the newest certificate that an approver is known to possess: `stored`, or one from
 * `list`. A renewed certificate that was issued but not yet fetched does not count. The approver
 * needs its old certificate to fetch the new one, so the old one's expiry still matters. */
static const Craton__CertificateInfo *find_latest(const Craton__CertificateInfo *stored,
                                                  const Craton__CertificateListReply *list)
{
	const Craton__CertificateInfo *latest = stored;
	for (size_t i = 0; i < list->n_entries; i++)
		if (list->entries[i]->recorded_ms > latest->recorded_ms)
			latest = list->entries[i];

	const Craton__Renewal *renewal = renewals_find(list, stored->key.data);
	if (!renewal || renewal->stage != CRATON__RENEWAL_STAGE__RENEWAL_ISSUED ||
	    !bytes_equal(bytes_of_field(renewal->successor->serial),
	                 bytes_of_field(latest->serial)))
		return latest;

	/* `stored` and renewal->holder may describe the same certificate. `stored` is then
	 * preferred, because renewal->holder does not name the issuers. */
	return stored->expires_ms == renewal->holder->expires_ms ? stored : renewal->holder;
}

static bool has_valid_issuer(const pki_certificates *authorities, ProtobufCBinaryData issuers)
{
	for (int i = 0; i < sk_X509_num(authorities); i++) {
		X509 *authority = sk_X509_value(authorities, i);
		struct issuer_marks marks = issuers_mark_authority(authority);
		if (issuers_match(issuers, (ProtobufCBinaryData){ marks.size, marks.bytes }) &&
		    ASN1_TIME_cmp_time_t(X509_get0_notAfter(authority), clock_wall_ms() / 1000) > 0)
			return true;
	}
	return false;
}

static enum err fill_state(struct directory *directory, const struct tls_credentials *trusted,
                           Craton__Approver *approver)
{
	Craton__CertificateListReply list = CRATON__CERTIFICATE_LIST_REPLY__INIT;
	enum err err = certificates_read_key(directory, approver->certificate, &list);
	if (err == ERR_OK)
		err = renewals_read(directory, approver->certificate->identity, &list);

	const Craton__CertificateInfo *latest = find_latest(approver->certificate, &list);
	approver->certificate->expires_ms = latest->expires_ms;
	approver->is_expired = latest->expires_ms && latest->expires_ms <= clock_wall_ms();
	approver->is_untrusted = trusted->authorities && latest->issuers.len &&
	                         !has_valid_issuer(trusted->authorities, latest->issuers) &&
	                         !has_valid_issuer(trusted->chain, latest->issuers);

	certificates_release(&list);
	return err;
}

enum err approvers_read_state(struct node *node, Craton__Approvals **out)
{
	struct tls_credentials trusted = { .key = NULL };
	enum err err = approvals_read(node->directory, clock_wall_ms(), out);
	if (err != ERR_OK)
		return err;

	Craton__Approvals *approvals = *out;
	approvals->has_routine_renewal = true;
	if (approvals->n_approvers && node->tls && !tls_get_credentials(node->tls, &trusted))
		err = ERR_NO_MEMORY;
	for (size_t i = 0; err == ERR_OK && i < approvals->n_approvers; i++)
		err = fill_state(node->directory, &trusted, approvals->approvers[i]);
	tls_release_credentials(&trusted);

	if (err != ERR_OK) {
		craton__approvals__free_unpacked(approvals, NULL);
		*out = NULL;
	}
	return err;
}

/* ---- The caller */

static Craton__Approver *find_caller(const struct context *context,
                                     const Craton__Approvals *approvals)
{
	const struct peer_certificate *caller = context->client->certificate;
	for (size_t i = 0; caller && i < approvals->n_approvers; i++) {
		Craton__Approver *approver = approvals->approvers[i];
		if (!approver->is_revoked &&
		    key_forms_has(&caller->summary.forms, approver->certificate->key.data) &&
		    strcmp(caller->summary.identity, approver->certificate->identity) == 0)
			return approver;
	}
	return NULL;
}

/* Returns short hashes (marks) that identify the issuers of the peer's certificate. If memory runs
 * out the list is empty, which means that the issuers are not known. */
static struct issuer_marks mark_issuers(const struct peer_certificate *peer)
{
	struct issuer_marks marks = { .size = 0 };
	pki_certificates *chain = sk_X509_dup(peer->sent);
	if (chain && peer->certificate && sk_X509_unshift(chain, peer->certificate))
		marks = issuers_mark_chain(chain);

	sk_X509_free(chain);
	return marks;
}

/* Stores the expiry and the issuers of the calling approver's certificate in the directory. It uses
 * a renewal event that leaves the key unchanged. A failure is ignored, because this is tried again
 * when the approver next lists the approvals. */
static void store_callers_certificate(struct context *context, const Craton__Approver *present)
{
	struct issuer_marks marks = mark_issuers(context->client->certificate);
	Craton__CertificateInfo certificate = *present->certificate;
	Craton__Approver approver = CRATON__APPROVER__INIT;
	Craton__ApproverSet set = CRATON__APPROVER_SET__INIT;
	Craton__Event event = EVENT_OF(APPROVER_SET, approver_set, &set);
	struct id key = id_random();
	struct request_record record;

	certificate.issuers = (ProtobufCBinaryData){ marks.size, marks.bytes };
	approver.certificate = &certificate;
	set.approver = &approver;
	set.change = CRATON__APPROVER_CHANGE__APPROVER_RENEW;

	change_commit(context, &key, &event, context_deadline_in(context, NOTE_MS), &record);
	context_clear_fault(context);
}

void approvers_note_caller(struct context *context, Craton__Approvals *approvals)
{
	Craton__Approver *approver = find_caller(context, approvals);
	if (!approver)
		return;

	int64_t known_ms = approver->certificate->expires_ms;
	int64_t shown_ms = context->client->certificate->summary.expires_ms;
	if (shown_ms == known_ms || (shown_ms < known_ms && approver_is_usable(approver)))
		return;

	approver->certificate->expires_ms = shown_ms;
	approver->is_expired = false;
	approver->is_untrusted = false;
	if (consensus_has_majority(context->node->consensus))
		store_callers_certificate(context, approver);
}

/* ---- Renewals */

bool approver_may_request_renewal(struct context *context)
{
	Craton__Approvals *approvals;
	if (approvers_read_state(context->node, &approvals) != ERR_OK)
		return false;

	bool may_request = find_caller(context, approvals);
	craton__approvals__free_unpacked(approvals, NULL);
	return may_request;
}

bool renewal_keeps_key(const Craton__Renewal *renewal)
{
	return bytes_equal(bytes_of_field(renewal->holder->key),
	                   bytes_of_field(renewal->successor->key));
}

/* Returns true if the host that presents the certificate `own` still waits for `renewal`. If the
 * renewal changes the key, that is any host with the old key. If it keeps the key, that is the host
 * whose certificate made the request. Once the new certificate is issued, it is also any other host
 * with a copy of that key and a certificate that expires earlier. */
bool renewal_is_open_for(const Craton__Renewal *renewal, const struct certificate_summary *own)
{
	if (!renewal_keeps_key(renewal))
		return key_forms_has(&own->forms, renewal->holder->key.data);

	bool has_asked = own->expires_ms == renewal->holder->expires_ms &&
	                 bytes_equal(bytes_of_field(renewal->holder->serial),
	                             (struct bytes){ own->serial, own->serial_size });
	if (renewal->stage == CRATON__RENEWAL_STAGE__RENEWAL_ISSUED)
		return has_asked || own->expires_ms < renewal->successor->expires_ms;
	return has_asked && renewal->stage == CRATON__RENEWAL_STAGE__RENEWAL_REQUESTED;
}
