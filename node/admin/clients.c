/* The requests of `craton client`. */
#include "node/admin/admin_private.h"
#include "node/client_table.h"
#include "node/request/audit.h"
#include "node/request/change.h"

CK_RV answer_client_list(struct context *context)
{
	Craton__ClientListReply *body = REPLY_BODY(context->reply, CLIENT_LIST, client_list);
	if (!body)
		return CKR_HOST_MEMORY;
	return client_table_list(context->node->clients, body) ? CKR_OK : CKR_HOST_MEMORY;
}

CK_RV answer_slot_access_edit(struct context *context)
{
	Craton__Event event = EVENT_OF(SLOT_ACCESS_EDITED, slot_access_edited, context->request->slot_access_edit);
	struct request_record record;
	if (!slot_access_name_ok(context->request->slot_access_edit->name))
		return context_fail(context, CRATON__FAULT__FAULT_MALFORMED, "invalid name for an access list: write client:NAME or user:NAME");
	CK_RV rv = gate_require(context, ACCESS_EDIT_LEVEL);
	if (rv != CKR_OK)
		return rv;
	event.level = ACCESS_EDIT_LEVEL;
	rv = change_once(context, &event, CKR_SLOT_ID_INVALID, &record);
	if (record.outcome == OUTCOME_OVER_QUOTA)
		return context_fail(context, CRATON__FAULT__FAULT_REFUSED, "the slot's access list is full with %d names; remove one, or let hosts share a name",
		                    SLOT_ACCESS_MAX);
	return rv;
}

void audit_slot_access_edit(struct audit *audit)
{
	const Craton__SlotAccessEdit *body = audit->request->slot_access_edit;
	log_audit(audit, "edit slot access slot=%u label=\"%s\" name=%s allowed=%s", audit->target->slot, audit->target->slot_label, body->name,
	          body->is_removed ? "no" : "yes");
}
