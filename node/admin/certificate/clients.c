/* The requests of `craton client`. */
#include "node/admin/admin_private.h"
#include "node/admin/certificate/upkeep.h"
#include "node/client_table.h"
#include "node/request/audit.h"
#include "node/request/change.h"
#include "common/wire/access_list.h"

CK_RV answer_client_list(struct context *context)
{
	Craton__ClientListReply *body = REPLY_BODY(context->reply, CLIENT_LIST, client_list);
	if (!body || !local_users_list(&context->node->local_users, body))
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
	if (!slot_access_edit_is_valid(event.slot_access_edited))
		return context_fail(context, CRATON__FAULT__FAULT_MALFORMED,
		                    "invalid name for an access list: write client:NAME or "
		                    "user:NAME, each once and optionally with =all, =use or =sign");

	struct own_users users;
	access_add_own_users(&event, &users);
	CK_RV rv = change_once(context, &event, CKR_SLOT_ID_INVALID, &record);
	if (record.outcome == OUTCOME_OVER_QUOTA)
		return context_fail(context, CRATON__FAULT__FAULT_REFUSED,
		                    "the slot's access list is full with %d names; remove one, or "
		                    "let hosts share a name",
		                    SLOT_ACCESS_MAX);
	if (record.outcome == OUTCOME_CONFLICT)
		return context_fail(context, CRATON__FAULT__FAULT_REFUSED,
		                    "the slot is open to every client, with all rights; first give "
		                    "it an access list with `craton slot access SLOT --allow WHO`");
	return rv;
}

static void log_entries(struct audit *audit, char *const *entries, size_t count,
                        const char *allowed)
{
	for (size_t i = 0; i < count && i < SLOT_ACCESS_MAX; i++)
		log_audit(audit, "edit slot access slot=%u label=\"%s\" name=%s allowed=%s",
		          audit->target->slot, audit->target->slot_label, entries[i], allowed);
}

void audit_slot_access_edit(struct audit *audit)
{
	struct edit_lists lists = slot_access_edit_get_lists(audit->request->slot_access_edit);
	log_entries(audit, lists.added, lists.added_count, "yes");
	log_entries(audit, lists.removed, lists.removed_count, "no");
}
