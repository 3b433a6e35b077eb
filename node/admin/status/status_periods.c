/* The part of a node's status that counts the master keys which are due for rotation. */
#include "node/admin/admin_private.h"
#include "store/object/master_keys.h"

bool periods_describe(struct node *node, bool names_keys, Craton__Status *status)
{
	struct period_summary summary;
	if (directory_summarize_periods(node->directory, clock_wall_ms(), &summary) != ERR_OK)
		return false;
	if (!summary.keys)
		return true;

	status->periods = message_create(&craton__key_periods__descriptor);
	if (!status->periods)
		return false;
	status->periods->keys = summary.keys;
	status->periods->due = summary.due;

	for (size_t i = 0; names_keys && i < summary.due && i < DUE_EXAMPLES_MAX; i++) {
		const struct due_example *key = &summary.examples[i];
		Craton__InventoryEntry *example = MESSAGE_APPEND(status->periods, examples);
		if (!example || !status_name_key(node->directory, key->slot, &key->id, example))
			return false;
	}
	return true;
}
