/* The part of a node's status that describes the cluster's resident keys. Keys with the same
 * holders are counted together, so its size does not grow with the number of keys. */
#include "common/base/array.h"
#include "node/admin/admin_private.h"
#include "node/holders.h"
#include "store/resident.h"
#include <stdlib.h>
#include <string.h>

/* The number of keys that a group names, and the number of bytes of each label. */
#define EXAMPLES_MAX 3
#define EXAMPLE_LABEL_SIZE_MAX 64

/* The number of bits in a set of holders, which is more than a cluster has members. */
#define HOLDERS_MAX 64

struct held_key {
	/* Bit i stands for the member i of the holder view. */
	uint64_t holders;

	const struct resident_entry *entry;
};

static int compare_held_keys(const void *first, const void *second)
{
	const struct held_key *left = first;
	const struct held_key *right = second;

	int order = array_compare_keys(left, right);
	if (order)
		return order;
	return (left->entry > right->entry) - (left->entry < right->entry);
}

static bool add_members(const struct holder_view *view, Craton__ResidentStatus *resident)
{
	for (size_t i = 0; i < view->count; i++) {
		const Craton__Holdings *holdings = view->members[i].holdings;
		Craton__MemberHoldings *member = MESSAGE_APPEND(resident, members);
		if (!member)
			return false;

		member->node = strdup(view->members[i].name);
		member->trouble = strdup(holdings->trouble);
		member->has_second_token = holdings->has_second_token;
		member->is_hardware = holdings->is_hardware;
		if (!member->node || !member->trouble)
			return false;
	}
	return true;
}

/* Also counts the key for its holders, whose own lists may still have keys that were detached. */
static struct held_key count_holders(const struct holder_view *view,
                                     const struct resident_entry *entry,
                                     Craton__ResidentStatus *resident)
{
	struct held_key key = { .entry = entry };
	for (size_t i = 0; i < view->count && i < HOLDERS_MAX; i++) {
		if (holder_has_key(&view->members[i], &entry->id)) {
			key.holders |= UINT64_C(1) << i;
			resident->members[i]->keys++;
		}
	}
	return key;
}

static Craton__HolderGroup *add_group(Craton__ResidentStatus *resident, uint64_t holders)
{
	Craton__HolderGroup *group = MESSAGE_APPEND(resident, groups);
	for (size_t i = 0; group && holders; i++, holders >>= 1)
		if ((holders & 1) && !message_append_text(&group->nodes, &group->n_nodes,
		                                          resident->members[i]->node))
			return NULL;
	return group;
}

static bool add_label(const Craton__Object *object, Craton__InventoryEntry *example)
{
	const struct attribute_list attributes = { object->attributes, object->n_attributes };
	struct bytes label = attribute_list_bytes(&attributes, CKA_LABEL);
	if (label.size > EXAMPLE_LABEL_SIZE_MAX)
		label.size = EXAMPLE_LABEL_SIZE_MAX;

	Craton__Attribute *attribute = MESSAGE_APPEND(example, attributes);
	if (!attribute)
		return false;
	attribute->type = CKA_LABEL;
	return wire_set_bytes(&attribute->value, label.data, label.size);
}

bool status_name_key(struct directory *directory, uint32_t slot, const struct id *id,
                     Craton__InventoryEntry *example)
{
	example->slot = slot;
	if (!wire_set_bytes(&example->id, id->bytes, ID_SIZE))
		return false;

	Craton__Object *object = NULL;
	uint64_t version;
	if (directory_object(directory, slot, id, &object, &version) != ERR_OK)
		return true;

	bool is_added = add_label(object, example);
	craton__object__free_unpacked(object, NULL);
	return is_added;
}

static bool add_example(struct directory *directory, const struct resident_entry *entry,
                        Craton__HolderGroup *group)
{
	Craton__InventoryEntry *example = MESSAGE_APPEND(group, examples);
	return example && status_name_key(directory, entry->slot, &entry->id, example);
}

static bool add_groups(struct directory *directory, struct held_key *keys, size_t count,
                       bool names_keys, Craton__ResidentStatus *resident)
{
	qsort(keys, count, sizeof *keys, compare_held_keys);

	Craton__HolderGroup *group = NULL;
	for (size_t i = 0; i < count; i++) {
		if (i == 0 || keys[i].holders != keys[i - 1].holders)
			group = add_group(resident, keys[i].holders);
		if (!group)
			return false;

		group->keys++;
		if (names_keys && group->keys <= EXAMPLES_MAX &&
		    !add_example(directory, keys[i].entry, group))
			return false;
	}
	return true;
}

static bool add_resident(struct directory *directory, const struct holder_view *view,
                         const struct resident_entry *entries, size_t count, bool names_keys,
                         Craton__Status *status)
{
	status->resident = message_create(&craton__resident_status__descriptor);
	if (!status->resident || !add_members(view, status->resident))
		return false;

	struct held_key *keys = calloc(count + 1, sizeof *keys);
	if (!keys)
		return false;
	for (size_t i = 0; i < count; i++)
		keys[i] = count_holders(view, &entries[i], status->resident);

	bool is_added = add_groups(directory, keys, count, names_keys, status->resident);
	free(keys);
	return is_added;
}

bool resident_keys_describe(struct node *node, bool names_keys, Craton__Status *status)
{
	if (directory_level(node->directory) < RESIDENT_LEVEL)
		return true;

	struct resident_entry *entries = NULL;
	size_t count = 0;
	if (directory_resident_keys(node->directory, &entries, &count) != ERR_OK)
		return false;

	bool is_done = true;
	const struct holder_view *view = holders_borrow(node->holders);
	if (count || view->count)
		is_done = add_resident(node->directory, view, entries, count, names_keys, status);
	holders_return(node->holders, view);

	free(entries);
	return is_done;
}
