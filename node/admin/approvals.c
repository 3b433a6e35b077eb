/* Handlers that list the requests for approval (called acts in the code), vote on them, and change
 * the approvers (store/approvals.h). */
#include "store/approvals.h"
#include "node/admin/admin_private.h"
#include "node/admin/approver_state.h"
#include "node/request/audit.h"
#include "node/request/change.h"
#include "common/cryptoki/key/key_forms.h"

#define REFUSE(context, ...) context_fail(context, CRATON__FAULT__FAULT_REFUSED, __VA_ARGS__)
#define NO_APPROVER "the key of this certificate is not an approver's; see `craton approver list`"

CK_RV answer_approval_list(struct context *context)
{
	Craton__Approvals *approvals;
	enum err err = approvers_read_state(context->node, &approvals);
	if (err != ERR_OK)
		return context_fail_err(context, err, "reading the approvals");

	approvers_note_caller(context, approvals);
	context->reply->body_case = CRATON__REPLY__BODY_APPROVALS;
	context->reply->approvals = approvals;
	return CKR_OK;
}

CK_RV answer_approval_vote(struct context *context)
{
	Craton__ApprovalVote *vote = context->request->approval_vote;
	Craton__Event event = EVENT_OF(APPROVAL_VOTED, approval_voted, vote);
	struct request_record record;
	CK_RV rv = change_once(context, &event, CKR_FUNCTION_FAILED, &record);
	if (record.outcome == OUTCOME_NOT_FOUND)
		return REFUSE(context,
		              "act %u does not wait: it was done or withdrawn, or has expired; "
		              "`craton approve` lists the acts that wait",
		              vote->id);
	return record.outcome == OUTCOME_LOCKED ? REFUSE(context, NO_APPROVER) : rv;
}

void audit_approval_vote(struct audit *audit)
{
	const Craton__ApprovalVote *vote = audit->request->approval_vote;
	log_audit(audit, "vote on act id=%u vote=%s", vote->id,
	          vote->is_withdrawn ? "withdrawn" : "yes");
}

/* Sets the fault that explains why the directory refused a change of the approvers. Returns CKR_OK
 * if `outcome` is no such refusal. */
static CK_RV explain_refusal(struct context *context, const Craton__ApproverSet *set,
                             enum outcome outcome)
{
	if (outcome == OUTCOME_NOT_FOUND && set->change == CRATON__APPROVER_CHANGE__APPROVER_RENEW)
		return REFUSE(context, NO_APPROVER);
	if (outcome == OUTCOME_NOT_FOUND)
		return REFUSE(context, "no approver is called %s; see `craton approver list`",
		              set->approver->name);
	if (outcome == OUTCOME_CONFLICT)
		return REFUSE(context, "an approver has this name, identity or key already; see "
		                       "`craton approver list`");
	if (outcome == OUTCOME_LOCKED)
		return REFUSE(context, "this certificate is revoked; make a new key, and record "
		                       "its certificate if the name is revoked");
	return outcome == OUTCOME_OVER_QUOTA
	               ? REFUSE(context, "a cluster has at most %d approvers; remove one first",
	                        APPROVERS_MAX)
	               : CKR_OK;
}

/* Describes an approver's public key in `out`. The node hashes the key itself, in all its
 * encodings, so that one key cannot be registered as two approvers. `out` points into `given` and
 * `forms`, and stays empty if the key cannot be parsed. */
static void describe_key(const Craton__CertificateInfo *given, struct key_forms *forms,
                         Craton__CertificateInfo *out)
{
	uint8_t written[SHA256_SIZE];
	if (!given || !key_forms_parse((struct bytes){ given->key_info.data, given->key_info.len },
	                               written, forms))
		return;

	out->identity = given->identity;
	out->key = (ProtobufCBinaryData){ SHA256_SIZE, forms->hashes[0] };
	out->forms = (ProtobufCBinaryData){ forms->count * SHA256_SIZE, (uint8_t *)forms->hashes };
}

CK_RV answer_approver_set(struct context *context)
{
	const Craton__Approver *given = context->request->approver_set->approver;
	Craton__CertificateInfo certificate = CRATON__CERTIFICATE_INFO__INIT;
	Craton__Approver approver = CRATON__APPROVER__INIT;
	Craton__ApproverSet set = CRATON__APPROVER_SET__INIT;
	Craton__Event event = EVENT_OF(APPROVER_SET, approver_set, &set);
	struct key_forms forms;
	struct request_record record;

	describe_key(given ? given->certificate : NULL, &forms, &certificate);
	approver.name = given ? given->name : approver.name;
	approver.certificate = &certificate;
	set.approver = &approver;
	set.change = context->request->approver_set->change;

	if (!approver_set_is_well_formed(&set))
		return context_fail(context, CRATON__FAULT__FAULT_MALFORMED,
		                    "an approver needs a name of 1 to %d letters, digits, '-', '_' "
		                    "or '.', and the "
		                    "certificate of an administrator",
		                    APPROVER_NAME_MAX);

	if (given && given->certificate) {
		certificate.expires_ms = given->certificate->expires_ms;
		if (given->certificate->issuers.len <= ISSUER_MARKS_SIZE_MAX)
			certificate.issuers = given->certificate->issuers;
	}

	CK_RV rv = change_once(context, &event, CKR_FUNCTION_FAILED, &record);
	return explain_refusal(context, &set, record.outcome) == CKR_OK ? rv : CKR_FUNCTION_FAILED;
}

void audit_approver_set(struct audit *audit)
{
	const Craton__ApproverSet *set = audit->request->approver_set;
	const char *change = set->change == CRATON__APPROVER_CHANGE__APPROVER_REMOVE ? "remove"
	                     : set->change                                           ? "renew"
	                                                                             : "add";
	log_audit(audit, "change approvers change=%s name=%s", change,
	          set->approver ? set->approver->name : "");
}
