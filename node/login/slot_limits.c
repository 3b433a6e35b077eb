/* `craton slot set`: a slot's quota, and whether its changes need a login. */
#include "node/request/change.h"

CK_RV answer_slot_set(struct context *context)
{
	Craton__Event event = CRATON__EVENT__INIT;
	if (directory_level(context->node->directory) < QUOTA_LEVEL)
		return context_fail(context, CRATON__FAULT__FAULT_REFUSED, "limits of slots need a cluster upgrade that is not finished: upgrade every node, "
		                    "then run `craton cluster upgrade`");
	event.level = QUOTA_LEVEL;
	event.change_case = CRATON__EVENT__CHANGE_SLOT_SET;
	event.slot_set = context->request->slot_set;
	return change_once(context, &event, CKR_SLOT_ID_INVALID, NULL);
}
