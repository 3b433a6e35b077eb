/* The requests of `craton client`. */
#include "node/admin/admin_private.h"
#include "node/admin/upkeep.h"
#include "node/client_table.h"
#include "node/request/audit.h"
#include "node/request/change.h"
#include "common/wire/access_list.h"

CK_RV answer_client_list(struct context *context)
{
	Craton__ClientListReply *body = REPLY_BODY(context->reply, CLIENT_LIST, client_list);
	if (!body)
		return CKR_HOST_MEMORY;
	if (context->request->client_list->wants_upkeep)
		return upkeep_describe(context->node, body) ? CKR_OK : CKR_HOST_MEMORY;
	return client_table_list(context->node->clients, body) ? CKR_OK : CKR_HOST_MEMORY;
}

CK_RV answer_slot_access_edit(struct context *context)
{
	Craton__Event event = EVENT_OF(SLOT_ACCESS_EDITED, slot_access_edited,
	                               context->request->slot_access_edit);
	struct request_record record;
	if (!slot_access_name_ok(context->request->slot_access_edit->name))
		return context_fail(context, CRATON__FAULT__FAULT_MALFORMED,
		                    "invalid name for an access list: write client:NAME or "
		                    "user:NAME, optionally with =all, =use or =sign");
	event.level = access_list_names_rights(&event.slot_access_edited->name, 1)
	                      ? RIGHTS_LEVEL
	                      : ACCESS_EDIT_LEVEL;
	CK_RV rv = gate_require(context, event.level);
	if (rv != CKR_OK)
		return rv;
	rv = change_once(context, &event, CKR_SLOT_ID_INVALID, &record);
	if (record.outcome == OUTCOME_OVER_QUOTA)
		return context_fail(context, CRATON__FAULT__FAULT_REFUSED,
		                    "the slot's access list is full with %d names; remove one, or "
		                    "let hosts share a name",
		                    SLOT_ACCESS_MAX);
	if (record.outcome == OUTCOME_CONFLICT)
		return context_fail(context, CRATON__FAULT__FAULT_REFUSED,
		                    "the slot is open to every client, with all rights; first give "
		                    "it an access list with `craton slot access`");
	return rv;
}

void audit_slot_access_edit(struct audit *audit)
{
	const Craton__SlotAccessEdit *body = audit->request->slot_access_edit;
	log_audit(audit, "edit slot access slot=%u label=\"%s\" name=%s allowed=%s",
	          audit->target->slot, audit->target->slot_label, body->name,
	          body->is_removed ? "no" : "yes");
}
