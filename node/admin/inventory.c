/* The request of `craton key list`. It is answered without a majority too, whatever the setting `minority` says: it uses no key. */
#include "store/inventory.h"
#include "node/request/contact.h"

CK_RV answer_inventory(struct context *context)
{
	Craton__InventoryPage *page = NULL;
	context->reply->may_be_stale = !consensus_in_contact(context->node->consensus);
	if (!contact_reach(context, context->request->index_min))
		return CKR_FUNCTION_FAILED;
	enum err err = directory_inventory(context->node->directory, context->request->inventory, &page);
	if (err == ERR_MALFORMED)
		return context_fail(context, CRATON__FAULT__FAULT_MALFORMED, "an inventory request may only search by the attributes that it shows");
	if (err != ERR_OK)
		return context_fail_err(context, err, "reading the inventory");
	context->reply->body_case = CRATON__REPLY__BODY_INVENTORY;
	context->reply->inventory = page;
	return CKR_OK;
}
