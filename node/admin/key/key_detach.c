/* Handles the request of `craton key detach`. It changes only the directory, so it works even if no
 * member holds the keys. */
#include "node/request/audit.h"
#include "node/request/change.h"
#include "store/object/resident.h"

CK_RV answer_key_detach(struct context *context)
{
	Craton__Event event = EVENT_OF(KEY_DETACH, key_detach, context->request->key_detach);
	struct request_record record;
	if (!key_detach_is_well_formed(event.key_detach))
		return context_fail(context, CRATON__FAULT__FAULT_MALFORMED,
		                    "detaching takes 1 to %d different object ids of %d bytes",
		                    ATTACH_KEYS_MAX, ID_SIZE);

	CK_RV rv = change_once(context, &event, CKR_FUNCTION_FAILED, &record);
	if (record.outcome == OUTCOME_NOT_FOUND)
		return context_fail(context, CRATON__FAULT__FAULT_REFUSED,
		                    "nothing was detached: slot %u has no such resident key; see "
		                    "`craton key list`",
		                    event.key_detach->slot);
	return rv;
}

void audit_key_detach(struct audit *audit)
{
	log_audit(audit, "detach keys slot=%u label=\"%s\" count=%zu", audit->target->slot,
	          audit->target->slot_label, audit->request->key_detach->n_objects);
}
