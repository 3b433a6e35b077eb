/* Handlers that undelete or purge destroyed objects and slots (store/object/destroyed.h). */
#include "node/admin/admin_private.h"
#include "node/request/audit.h"
#include "node/request/change.h"
#include "store/object/destroyed.h"

/* Returns the reason that the directory refused to undelete, or NULL if `outcome` is no such
 * refusal. */
static const char *explain_refusal(const Craton__Undelete *body, enum outcome outcome)
{
	if (outcome == OUTCOME_NOT_FOUND)
		return "it is not kept any more: it was undeleted or purged, or its grace period "
		       "has ended";
	if (outcome == OUTCOME_CONFLICT)
		return body->is_slot ? "another slot has its label; choose a new one with --label"
		                     : "an object with the same id exists";
	if (outcome == OUTCOME_NAME_TAKEN)
		return "two KMIP objects would have the same name; first rename the other one with "
		       "a KMIP client, or destroy it with `craton-kmip destroy`";
	if (outcome == OUTCOME_ID_TAKEN)
		return "two objects would have the same KMIP identifier; undelete only one of "
		       "them, or first destroy the one that exists";
	if (outcome == OUTCOME_NEEDS_ROOT)
		return "it would bring back the PINs from before C_InitToken, and resident keys "
		       "are offered to this slot; run the command as root on a node's Unix socket";
	if (outcome != OUTCOME_STALE)
		return NULL;
	return body->is_slot ? "its id is in use; `craton slot list` shows by which slot"
	                     : "its slot was removed or initialised since; see `craton slot list`";
}

CK_RV answer_undelete(struct context *context)
{
	Craton__Event event = EVENT_OF(UNDELETE, undelete, context->request->undelete);
	struct request_record record;
	if (!undelete_is_well_formed(event.undelete))
		return context_fail(context, CRATON__FAULT__FAULT_MALFORMED,
		                    "undelete takes one slot or 1 to %d objects, and a label of at "
		                    "most %d bytes without "
		                    "control characters",
		                    UNDELETE_NUMBERS_MAX, SLOT_LABEL_SIZE_MAX);

	CK_RV rv = change_once(context, &event, CKR_FUNCTION_FAILED, &record);
	const char *reason = explain_refusal(event.undelete, record.outcome);
	return reason ? context_fail(context, CRATON__FAULT__FAULT_REFUSED,
	                             "nothing was undeleted: %s", reason)
	              : rv;
}

void audit_undelete(struct audit *audit)
{
	const Craton__Undelete *body = audit->request->undelete;
	log_audit(audit, "undelete slot=%u kind=%s number=%llu count=%zu", body->slot,
	          body->is_slot ? "slot" : "objects",
	          (unsigned long long)(body->n_numbers ? body->numbers[0] : 0), body->n_numbers);
}

static CK_RV reply_purged(struct context *context)
{
	bool has_more;
	enum err err = directory_has_destroyed(context->node->directory, context->request->purge,
	                                       &has_more);
	if (err != ERR_OK)
		return context_fail_err(context, err, "reading the destroyed objects");

	Craton__PurgeReply *body = REPLY_BODY(context->reply, PURGE, purge);
	if (!body)
		return CKR_HOST_MEMORY;
	body->more = has_more;
	return CKR_OK;
}

/* Erases destroyed objects for good, before the grace period in which they can be undeleted has
 * ended. Only root may do that, because the grace period is meant to protect against a stolen
 * administrator's certificate. The handler does not wait for the other nodes to apply the purge,
 * because the objects are unusable already. */
CK_RV answer_purge(struct context *context)
{
	Craton__Event event = EVENT_OF(PURGE, purge, context->request->purge);
	struct id key = change_key(0, &context->request->request_id, 0);
	struct request_record record;

	if (!access_is_root(&context->client->identity)) {
		credentials_refused(context, "may not purge");
		return context_fail(
			context, CRATON__FAULT__FAULT_REFUSED,
			"only root on a node's Unix socket may purge before the grace period ends");
	}

	CK_RV rv = CKR_OK;
	if (!change_is_known(context, &key, &record))
		rv = change_commit(context, &key, &event, context->deadline, &record);
	if (rv == CKR_OK)
		rv = change_rv(&record, CKR_FUNCTION_FAILED);
	return rv == CKR_OK ? reply_purged(context) : rv;
}

void audit_purge(struct audit *audit)
{
	const Craton__Purge *body = audit->request->purge;
	log_audit(audit, "purge destroyed slot=%u first=%llu last=%llu", body->slot,
	          (unsigned long long)body->first, (unsigned long long)body->last);
}
