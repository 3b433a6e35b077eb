/* The list of the keys that this node offers, for `cratond offer` and `craton key offered`. */
#include "node/request/context.h"
#include "node/resident/residents.h"
#include <stdlib.h>
#include <string.h>

static CK_RV add_slot_ids(struct context *context, Craton__OfferList *list)
{
	struct slot_record *slots;
	size_t count;
	enum err err = directory_slots(context->node->directory, &slots, &count);
	if (err != ERR_OK)
		return context_fail_err(context, err, "reading the slots");

	for (size_t i = 0; i < list->n_keys; i++)
		for (size_t n = 0; n < count && !list->keys[i]->slot; n++)
			if (strcmp(list->keys[i]->slot_serial, slots[n].serial) == 0)
				list->keys[i]->slot = slots[n].slot;

	free(slots);
	return CKR_OK;
}

static const char *explain_unfinished(struct node *node)
{
	if (node_token_state(node) != NODE_SERVING)
		return "the node's token does not serve; see `craton status`";
	if (!consensus_has_majority(node->consensus))
		return "the node reaches no majority, so it cannot record which keys it holds";
	return "the node is still searching its token or proving keys";
}

CK_RV answer_offer_list(struct context *context)
{
	struct node *node = context->node;
	bool is_finished = true;

	/* Half of the time is left for the last proof, for publishing and for the reply. */
	if (context->request->offer_list->is_fresh)
		is_finished =
			residents_update(node->residents, true,
		                         context_deadline_in(context, context->patience_ms / 2));

	Craton__OfferList *list = REPLY_BODY(context->reply, OFFER_LIST, offer_list);
	if (!list ||
	    !residents_list(node->residents, context->request->offer_list->planned_uri, list))
		return CKR_HOST_MEMORY;

	if (!is_finished && !list->trouble[0]) {
		char *trouble = strdup(explain_unfinished(node));
		if (!trouble)
			return CKR_HOST_MEMORY;
		list->trouble = trouble;
	}
	return add_slot_ids(context, list);
}
