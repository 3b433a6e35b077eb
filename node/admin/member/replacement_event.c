/* Builds and commits the event that replaces a member. All facts about the new host come from this
 * node's own call to it, and none from the command. */
#include "common/pki/issuers.h"
#include "node/admin/member/member_replace.h"
#include "node/request/change.h"
#include "node/request/contact.h"
#include "store/approval/member_keys.h"
#include "store/approvals.h"
#include "store/cluster/certificates.h"
#include "store/cluster/replacement.h"
#include <openssl/ssl.h>
#include <string.h>

#define CODE_HASH_CONTEXT "craton replacement 1"
#define SPARED_SIZE_MAX (64u << 10)

/* A replacement revokes the name, and the old key in two encodings: the certificate's and the
 * canonical one. */
#define TARGETS_MAX 3

/* ---- The host */

void replacement_hash_code(const struct secret *code, uint8_t hash[SHA256_SIZE])
{
	const struct bytes parts[] = { { CODE_HASH_CONTEXT, sizeof CODE_HASH_CONTEXT },
		                       { code->data, code->size } };
	sha256(parts, 2, hash);
}

void replacing_host_init(struct replacing_host *host, const struct sponsor_call *call)
{
	Craton__Replacement *message = &host->message;
	craton__replacement__init(message);
	message->address = call->member->address;
	message->is_witness = call->is_witness;

	memcpy(host->tls_key, call->introduction.key.hashes[0], SHA256_SIZE);
	message->tls_key = (ProtobufCBinaryData){ SHA256_SIZE, host->tls_key };

	if (call->code) {
		replacement_hash_code(call->code, host->code_hash);
		message->code_hash = (ProtobufCBinaryData){ SHA256_SIZE, host->code_hash };
	}

	if (!call->is_running && !call->reply.is_enrolled) {
		memcpy(host->transport_key, call->request.fingerprint, SHA256_SIZE);
		message->transport_key = (ProtobufCBinaryData){ SHA256_SIZE, host->transport_key };
		message->level = wire_text(enrol_request_name_level(&call->request));
	}
}

bool replacement_covers_call(struct context *context, const struct sponsor_call *call)
{
	struct replacing_host host;
	struct members members;
	if (call->member->stage != CRATON__MEMBER_STAGE__MEMBER_INVITED)
		return false;
	if (!contact_catch_up(context) ||
	    members_read(context->node->directory, &members) != ERR_OK)
		return false;

	replacing_host_init(&host, call);
	const Craton__MemberRecord *record = members_find_id(&members, call->member->id);
	bool is_covered = record &&
	                  replacement_approves_host(record->member, &host.message, clock_wall_ms());

	members_finish(&members);
	return is_covered;
}

/* ---- The certificates */

/* The certificates of the event, with the memory that its messages borrow. */
struct replaced_certificates {
	struct certificate_summary fresh, old;
	struct issuer_marks issuers;
	Craton__CertificateInfo entries[TARGETS_MAX], *targets[TARGETS_MAX];
	Craton__CertificatesRevoked revoked;
	struct buf spared;
};

static enum err summarise_chain(const pki_certificates *chain, struct replaced_certificates *out)
{
	if (!chain || !certificate_summarise(sk_X509_value(chain, 0), &out->fresh))
		return ERR_NO_MEMORY;

	out->issuers = issuers_mark_chain(chain);
	return ERR_OK;
}

/* Reads the new host's certificate into `out`. A host without a join code has shown it in the TLS
 * handshake. For a host with a code, it is the `given` certificate, or else the one that the host
 * has sent. */
static enum err read_new_certificate(const struct sponsor_call *call, ProtobufCBinaryData given,
                                     struct replaced_certificates *out, struct complaint *complaint)
{
	if (!call->code)
		return summarise_chain(SSL_get_peer_cert_chain(call->introduction.stream.ssl), out);

	struct bytes text = call->reply.certificate;
	if (given.len)
		text = (struct bytes){ given.data, given.len };

	pki_certificates *chain = NULL;
	struct buf checked;
	buf_init(&checked, ENROL_TEXT_SIZE_MAX);

	enum err err = sponsor_call_check_certificate(call, &text, &checked, complaint);
	if (err == ERR_OK)
		err = pki_certificates_parse(checked.data, checked.size, "the new certificate",
		                             &chain, complaint);
	if (err == ERR_OK)
		err = summarise_chain(chain, out);

	pki_certificates_free(chain);
	buf_finish(&checked);
	return err;
}

static void spare_key(struct buf *spared, const struct key_forms *key)
{
	buf_add(spared, key->hashes, key->count * SHA256_SIZE);
}

/* Lists in out->spared the keys that must stay valid when the old member's name is revoked: those
 * of the new host, the other members and the approvers. Revoking a name also revokes each key that
 * was recorded under it. That could hit these keys, although the approvers have agreed only to
 * replacing the old member. Also stores the old member's certificate in out->old. */
static enum err spare_other_keys(struct node *node, const struct consensus_status *status,
                                 uint64_t old_id, struct replaced_certificates *out)
{
	struct certificate_summary own;
	if (!certificate_summarise_own(node->tls, &own))
		return ERR_NO_MEMORY;

	spare_key(&out->spared, &out->fresh.forms);
	spare_key(&out->spared, &own.forms);
	for (size_t i = 0; i < status->peer_count; i++) {
		const struct consensus_peer *peer = &status->peers[i];
		if (peer->node.id == old_id)
			out->old = peer->certificate;
		else
			spare_key(&out->spared, &peer->certificate.forms);
	}

	Craton__Approvals *approvals = NULL;
	enum err err = approvals_read(node->directory, clock_wall_ms(), &approvals);
	for (size_t i = 0; err == ERR_OK && i < approvals->n_approvers; i++) {
		struct key_forms key = certificate_get_forms(approvals->approvers[i]->certificate);
		spare_key(&out->spared, &key);
	}

	craton__approvals__free_unpacked(approvals, NULL);
	return out->spared.failed ? ERR_NO_MEMORY : err;
}

/* Adds to out->spared, the keys that stay valid, the TLS keys that the other members have published
 * in the directory. That covers keys which this node has not seen: a member's next key, and the key
 * of a member that is down. A key that the old member has used on its connection is left out,
 * because any member could publish it to shield it from the revocation. */
static enum err spare_published_keys(struct node *node, const struct members *members,
                                     uint64_t old_id, struct replaced_certificates *out)
{
	for (size_t i = 0; i < members->count; i++) {
		const Craton__Member *member = members->list[i]->member;
		if (member->id == old_id || member_is_removed(member))
			continue;

		struct member_keys keys;
		enum err err = member_keys_read(node->directory, member->id, &keys);
		if (err != ERR_OK)
			return err;

		if (!key_forms_match(&keys.present, &out->old.forms))
			spare_key(&out->spared, &keys.present);
		if (!key_forms_match(&keys.next, &out->old.forms))
			spare_key(&out->spared, &keys.next);
	}
	return out->spared.failed ? ERR_NO_MEMORY : ERR_OK;
}

/* Reads into out->old the TLS key that the old member has published in the directory. This is for a
 * node that has had no connection with that member since it started. Call it only after
 * spare_published_keys, which does not protect the key in out->old. The old member may have
 * published another member's key as its own. */
static enum err read_old_key(struct node *node, uint64_t old_id, struct replaced_certificates *out)
{
	struct member_keys keys;
	enum err err = member_keys_read(node->directory, old_id, &keys);
	if (err != ERR_OK || !keys.present.count)
		return err;

	out->old.forms = keys.present;
	memcpy(out->old.key, keys.present.hashes[0], SHA256_SIZE);
	return ERR_OK;
}

static void add_revoked_entry(struct replaced_certificates *out, Craton__CertificateInfo entry)
{
	size_t index = out->revoked.n_targets++;
	entry.identity = out->fresh.identity;
	entry.forms.len = 0;
	out->entries[index] = entry;
	out->targets[index] = &out->entries[index];
}

/* Lists the entries to revoke: the member's name, and its old key unless the new host uses that key
 * too. The key gets entries of its own, with its hash. The name alone would cover it only if its
 * certificate was recorded, and clients need the hash to refuse the key. */
static void list_revoked_entries(struct replaced_certificates *out)
{
	craton__certificates_revoked__init(&out->revoked);
	out->revoked.targets = out->targets;
	out->revoked.spared = (ProtobufCBinaryData){ out->spared.size, out->spared.data };

	add_revoked_entry(out, (Craton__CertificateInfo)CRATON__CERTIFICATE_INFO__INIT);
	if (!out->old.forms.count || key_forms_match(&out->old.forms, &out->fresh.forms))
		return;

	Craton__CertificateInfo entry = certificate_summary_message(&out->old);
	add_revoked_entry(out, entry);

	entry.key.data = out->old.forms.hashes[0];
	if (memcmp(entry.key.data, out->old.key, SHA256_SIZE) != 0)
		add_revoked_entry(out, entry);
}

/* ---- The event */

/* Commits the event under a random request key, so a retry is not recognised as such. That is
 * harmless: the event names the version of the old member's record, and so takes effect only once.
 */
static CK_RV commit_change(struct context *context, Craton__MemberReplaced *change)
{
	Craton__Event event = EVENT_OF(MEMBER_REPLACED, member_replaced, change);
	struct id key = id_random();
	struct request_record record;

	CK_RV rv = change_commit(context, &key, &event, context->deadline, &record);
	if (rv != CKR_OK)
		return rv;

	if (record.outcome == OUTCOME_CONFLICT)
		return context_fail(
			context, CRATON__FAULT__FAULT_BUSY,
			"another command is changing the members or their certificates");
	if (record.outcome == OUTCOME_OVER_QUOTA)
		return context_fail(
			context, CRATON__FAULT__FAULT_REFUSED,
			"the cluster's list of certificates is full. " CERTIFICATES_FULL_ADVICE);

	rv = change_rv(&record, CKR_FUNCTION_FAILED);
	return rv == CKR_OK ? change_settle(context, &record) : rv;
}

static CK_RV commit_with_certificates(struct context *context, const Craton__MemberRecord *old,
                                      const struct sponsor_call *call,
                                      struct replaced_certificates *certificates)
{
	struct replacing_host host;
	replacing_host_init(&host, call);
	host.message.old_id = old->member->id;

	Craton__CertificateInfo entry = certificate_summary_message(&certificates->fresh);
	entry.issuers = (ProtobufCBinaryData){ certificates->issuers.size,
		                               certificates->issuers.bytes };
	list_revoked_entries(certificates);

	Craton__MemberReplaced change = CRATON__MEMBER_REPLACED__INIT;
	change.host = &host.message;
	change.version = old->version;
	change.learner = old->member->learner || context->request->member_replace->learner;
	change.certificate = &entry;
	change.revoked = &certificates->revoked;
	return commit_change(context, &change);
}

CK_RV replacement_commit(struct context *context, const struct membership_state *state,
                         const Craton__MemberRecord *old, const struct sponsor_call *call)
{
	struct replaced_certificates certificates = { .old.identity = "" };
	struct complaint why = { "" };
	buf_init(&certificates.spared, SPARED_SIZE_MAX);

	enum err err = read_new_certificate(call, context->request->member_replace->certificate,
	                                    &certificates, &why);
	if (err == ERR_OK)
		err = spare_other_keys(context->node, &state->status, old->member->id,
		                       &certificates);
	if (err == ERR_OK)
		err = spare_published_keys(context->node, &state->records, old->member->id,
		                           &certificates);
	if (err == ERR_OK && !certificates.old.forms.count)
		err = read_old_key(context->node, old->member->id, &certificates);

	CK_RV rv;
	if (err == ERR_OK)
		rv = commit_with_certificates(context, old, call, &certificates);
	else
		rv = admission_fail(context, err, &why);

	buf_finish(&certificates.spared);
	return rv;
}
