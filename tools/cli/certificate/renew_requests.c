/* Answers the requests that `craton client renew` has left in the cluster. A node may have made one
 * up, so nothing counts but its signed parts. */
#include "common/base/text/format.h"
#include "tools/cli/approval/approval.h"
#include "tools/cli/certificate/renew_private.h"
#include "common/pki/renewal_request.h"
#include "common/wire/transport/identity.h"
#include "common/wire/transport/tls_trust.h"
#include <stdlib.h>
#include <string.h>

/* bytes; a longer list does not fit into an answer, and the holder keeps its own */
#define AUTHORITIES_SIZE_MAX 24576

/* `signer` is the authority of the present certificate; its key is NULL for a company's PKI. */
static enum err send_answer(const struct renew_job *job, struct renewal_claim *claim,
                            const pki_certificates *chain, const struct authority *signer,
                            struct complaint *complaint)
{
	Craton__RenewalAnswer answer = CRATON__RENEWAL_ANSWER__INIT;
	char *list = pki_certificates_format(job->changeover.trusted),
	     *text = pki_certificates_format(chain), name[IDENTITY_TEXT_SIZE];
	struct buf signature;
	buf_init(&signature, AUTHORITY_SIGNATURE_SIZE_MAX);
	identity_format_short(&claim->holder.identity, name);
	answer.holder_key = (ProtobufCBinaryData){ SHA256_SIZE, claim->holder.key.hashes[0] };
	answer.chain = text;
	if (list && signer->key && strlen(list) <= AUTHORITIES_SIZE_MAX)
		answer.authorities = list;
	enum err err = list && text ? ERR_OK : complain(complaint, ERR_NO_MEMORY, "out of memory");
	if (err == ERR_OK && signer->key) {
		struct authority_change change = renewal_describe_answer(name, &answer);
		err = authority_change_sign(&change, signer, &signature, complaint);
	}
	answer.signature = (ProtobufCBinaryData){ signature.size, signature.data };
	if (err == ERR_OK)
		err = admin_mutate_retrying(job->view.admin, REQUEST_FOR(renewal_answer, &answer),
		                            NULL, complaint);
	buf_finish(&signature);
	free(text);
	free(list);
	return err;
}

static enum err issue_successor(struct renew_job *job, struct renewal_claim *claim,
                                struct complaint *complaint)
{
	const char *request = claim->signing_request;
	struct renew_order order = {
		&claim->holder.identity, claim->chain, claim->next_key, { request, strlen(request) }
	};
	pki_certificates *chain = NULL;
	bool is_previous = changeover_judge(&job->changeover, claim->chain) == CHANGEOVER_PLANNED;
	enum err err = is_previous ? renew_open_key(job, true, complaint) : ERR_OK;
	if (err == ERR_OK)
		err = renew_sign(job, &order, &chain, complaint);
	if (err == ERR_OK)
		err = trust_view_check_chain(&job->view, chain, claim->holder.identity.name,
		                             complaint);
	if (err == ERR_OK)
		err = send_answer(job, claim, chain,
		                  is_previous ? &job->changeover.signer : &job->authority,
		                  complaint);
	if (err == ERR_OK)
		renew_print_result(chain);
	pki_certificates_free(chain);
	return err;
}

/* Returns ERR_NOT_YET for the request of an administrator who is not, or no longer, an approver. */
static enum err check_role(const struct renew_job *job, const struct renewal_claim *claim,
                           struct complaint *complaint)
{
	struct key_standing standing;
	if (renewal_has_role(claim->holder.identity.kind))
		return ERR_OK;

	struct admin *admin = job->view.admin;
	enum err err = approver_check_key(admin, claim->next_key, 0, &standing, complaint);
	return err == ERR_OK && !standing.is_approver ? ERR_NOT_YET : err;
}

/* ERR_NOT_YET also for a request that is left over from a withdrawn authority, or one of whose keys
 * is revoked: neither needs the operator. */
static enum err check_request(const struct renew_job *job, const struct trust_member *source,
                              const struct renewal_claim *claim, struct complaint *complaint)
{
	struct certificate_summary holder = { .forms = claim->holder.key };
	identity_format_short(&claim->holder.identity, holder.identity);
	if (!tls_trust_covers(job->changeover.trusted, claim->chain) ||
	    trust_view_is_revoked(&job->view, holder.identity, &holder.forms) ||
	    trust_view_is_revoked(&job->view, "", &claim->next_forms))
		return ERR_NOT_YET;

	enum err err = check_role(job, claim, complaint);
	if (err == ERR_OK)
		err = renew_check_due(job, claim->chain, &claim->holder.identity, complaint);
	if (err == ERR_OK && !trust_view_has_other(&job->view, source))
		return complain(complaint, ERR_REFUSED,
		                "%s: no member but %s confirms that it is not revoked; start one",
		                holder.identity, source->name);
	return err;
}

static bool answer_request(struct renew_job *job, const struct trust_member *source,
                           const Craton__RenewalRequest *request)
{
	struct complaint complaint = { "" };
	struct renewal_claim claim;
	enum err err = renewal_request_verify(request, &claim, &complaint);
	if (err != ERR_OK)
		complaint_set(&complaint,
		              "%s. Nodes refuse such a request, so a node may be captured; %s has "
		              "passed it on",
		              complaint.text, source->name);
	if (err == ERR_OK && (err = check_request(job, source, &claim, &complaint)) == ERR_NOT_YET)
		err = ERR_OK;
	else if (err == ERR_OK)
		err = issue_successor(job, &claim, &complaint);
	renewal_claim_finish(&claim);
	if (err != ERR_OK)
		command_failed(&complaint);
	return err == ERR_OK;
}

/* No command picks one of the two requests, because the other host would keep the present key. */
static void advise_on_contest(const Craton__CertificateInfo *holder)
{
	struct identity identity;
	if (!identity_parse_short(&identity, holder->identity))
		return;

	struct path command = path_format("certificate issue %s", holder->identity);
	if (identity.kind == IDENTITY_CLIENT)
		command = path_format("client add %s", identity.name);

	fprintf(stderr,
	        "craton: warning: the renewal of %s is contested: two hosts have its key, and "
	        "neither gets a certificate. Choose the rightful hosts, and give each its own new "
	        "files:\n"
	        "  craton %s --output %s.tar --force\n"
	        "When they have installed them, shut out all other copies of the key:\n"
	        "  craton certificate revoke %s/%s\n",
	        holder->identity, command.text, identity.name, holder->identity,
	        hex_format(holder->key.data, SHA256_SIZE).text);
}

static bool has_key_hash(const Craton__CertificateInfo *entry)
{
	return entry && entry->key.len == SHA256_SIZE;
}

static enum err check_renewals(const struct trust_member *source,
                               const Craton__CertificateListReply *list,
                               struct complaint *complaint)
{
	for (size_t i = 0; i < list->n_renewals; i++)
		if (!has_key_hash(list->renewals[i]->holder) ||
		    !has_key_hash(list->renewals[i]->successor))
			return complain(complaint, ERR_MALFORMED,
			                "%s lists a renewal without its keys; check its host",
			                source->name);
	return ERR_OK;
}

/* Returns the number of requests that have failed. */
static size_t answer_requests(struct renew_job *job, const struct trust_member *source,
                              const Craton__CertificateListReply *list)
{
	job->contested_count = renewal_select_contested(list);

	size_t failed = 0;
	for (size_t i = 0; i < list->n_renewals; i++) {
		const Craton__Renewal *renewal = list->renewals[i];
		if (renewal->is_contested)
			advise_on_contest(renewal->holder);
		else if (i >= job->contested_count && renewal->request)
			failed += !answer_request(job, source, renewal->request);
	}
	return failed;
}

enum err renew_requests(struct renew_job *job, struct complaint *complaint)
{
	struct admin *admin = job->view.admin;
	Craton__CertificateListRequest body = CRATON__CERTIFICATE_LIST_REQUEST__INIT;
	Craton__Reply *reply = NULL;
	size_t failed = 0;
	body.with_requests = true;
	body.with_approvers_requests = true;
	enum err err = admin_read_retrying(admin, REQUEST_FOR(certificate_list, &body), &reply,
	                                   complaint);
	const struct trust_member *source = job->view.members;
	while (source + 1 < job->view.members + job->view.count &&
	       source->member != &admin->config.members[admin->member])
		source++;
	if (err == ERR_OK)
		err = check_renewals(source, reply->certificate_list, complaint);
	if (err == ERR_OK)
		failed = answer_requests(job, source, reply->certificate_list);
	reply_free(reply);
	return failed ? complain(complaint, ERR_REFUSED,
	                         "%zu requests for renewal still wait; correct that, then repeat "
	                         "the command",
	                         failed)
	              : err;
}
