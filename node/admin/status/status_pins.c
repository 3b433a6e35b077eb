/* The part of a node's status that names the slots with pending PINs (store/slot/pending_pin.h). */
#include "node/admin/admin_private.h"
#include "node/message.h"
#include "store/slot/pending_pin.h"
#include <stdlib.h>

#define NAMED_SLOTS_MAX 4

static bool add_pending_slot(Craton__PendingPins **pending, uint32_t id, const char *label)
{
	if (!*pending)
		*pending = message_create(&craton__pending_pins__descriptor);
	Craton__PendingPins *list = *pending;
	if (!list)
		return false;

	list->count++;
	if (list->n_slots == NAMED_SLOTS_MAX)
		return true;

	Craton__SlotInfo *slot = MESSAGE_APPEND(list, slots);
	if (!slot)
		return false;
	slot->slot = id;
	slot->label = strdup(label);
	return slot->label != NULL;
}

bool pending_pins_describe(struct node *node, bool names_labels, Craton__Status *status)
{
	struct slot_record *slots = NULL;
	size_t count = 0;
	bool ok = directory_slots(node->directory, &slots, &count) == ERR_OK;

	for (size_t i = 0; ok && i < count; i++) {
		const char *label = names_labels ? slots[i].label : "";
		if (pin_is_pending(&slots[i].so))
			ok = add_pending_slot(&status->pending_so_pins, slots[i].slot, label);
		if (ok && pin_is_pending(&slots[i].user))
			ok = add_pending_slot(&status->pending_user_pins, slots[i].slot, label);
	}

	free(slots);
	return ok;
}
