/* The part of a node's status that describes the resident keys. These keys stay in the tokens of
 * particular members, their holders. Keys with the same holders are counted together, so the status
 * does not grow with the number of keys. */
#include "common/base/array.h"
#include "common/cryptoki/uri/uri.h"
#include "node/admin/admin_private.h"
#include "node/holders.h"
#include "store/cluster/cluster_setting.h"
#include "store/cluster/members.h"
#include "store/object/resident.h"
#include <stdlib.h>
#include <string.h>

/* The most keys that a group names as examples, and the most bytes of each example's label. */
#define EXAMPLES_MAX 3
#define EXAMPLE_LABEL_SIZE_MAX 64

/* The number of bits in a set of holders, which is more than a cluster has members. */
#define HOLDERS_MAX 64

struct held_key {
	/* The members that hold the key. Bit i stands for members[i] of the holder_view. */
	uint64_t holders;

	const struct resident_entry *entry;
};

/* Orders keys by their set of holders, and keys with the same holders by their place in the
 * directory's list. */
static int compare_held_keys(const void *first, const void *second)
{
	const struct held_key *left = first;
	const struct held_key *right = second;

	int order = array_compare_keys(left, right);
	if (order)
		return order;
	return (left->entry > right->entry) - (left->entry < right->entry);
}

/* Describes one member's token with resident keys. The member's set-up contains paths and labels,
 * so it is included only with `names_keys`, that is, for administrators. */
static bool describe_holdings(const char *node, const Craton__Holdings *holdings, bool names_keys,
                              Craton__MemberHoldings *out)
{
	out->node = strdup(node);
	out->trouble = strdup(holdings->trouble);
	out->has_second_token = holdings->has_second_token;
	out->is_hardware = holdings->is_hardware;
	if (!out->node || !out->trouble)
		return false;

	if (!names_keys || !holdings->setup)
		return true;
	out->setup = wire_copy(&holdings->setup->base);
	return out->setup != NULL;
}

static bool add_members(const struct holder_view *view, bool names_keys,
                        Craton__ResidentStatus *resident)
{
	for (size_t i = 0; i < view->count; i++) {
		const struct holder *from = &view->members[i];
		Craton__MemberHoldings *member = MESSAGE_APPEND(resident, members);
		if (!member || !describe_holdings(from->name, from->holdings, names_keys, member))
			return false;
	}
	return true;
}

/* Finds the members that hold the resident key `entry`, returns them as a bit mask with the key,
 * and increments each one's count of keys. The length of a member's published list of keys cannot
 * serve as that count, because the list may still have keys that were detached from their slot. */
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
	if (!status->resident || !add_members(view, names_keys, status->resident))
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

/* ---- Lost holders */

/* The resident keys and their holders at one moment, and the message that describes them. */
struct resident_report {
	struct directory *directory;
	const struct holder_view *view;
	const struct resident_entry *entries;
	size_t count;
	bool names_keys, is_standalone;
	Craton__ResidentStatus *resident;
};

/* Reads the holdings (the published list of resident keys) of the last removed member called `name`
 * that had any. Sets *out to NULL if there is no such member. */
static enum err read_former(struct directory *directory, const struct members *members,
                            const char *name, Craton__Holdings **out)
{
	struct buf value;
	buf_init(&value, SETTING_SIZE_MAX);
	enum err err = ERR_NOT_FOUND;

	for (size_t i = members->count; err == ERR_NOT_FOUND && i > 0; i--) {
		const Craton__Member *member = members->list[i - 1]->member;
		struct setting_name record = setting_name_member(SETTING_FORMER_HOLDINGS,
		                                                 member->id);
		if (member_is_removed(member) && strcmp(member->name, name) == 0)
			err = directory_setting(directory, record.text, &value);
	}

	*out = err == ERR_OK ? craton__holdings__unpack(NULL, value.size, value.data) : NULL;
	buf_finish(&value);
	return err == ERR_NOT_FOUND ? ERR_OK : err;
}

/* Returns true if the removed member `former` held the resident key `entry`. Its published list of
 * keys decides, unless that list is empty because its token had failed. It is then assumed to have
 * held all keys of the slots to which it offered keys. The directory deletes such a list once the
 * new member with the same name holds any key (store/apply/holdings.h). */
static bool was_holder(struct directory *directory, const struct holder *former,
                       const struct resident_entry *entry)
{
	const Craton__Holdings *holdings = former->holdings;
	if (!*holdings->trouble || holdings->keys.len)
		return holder_has_key(former, &entry->id);

	struct slot_record slot;
	if (directory_slot(directory, entry->slot, &slot) != ERR_OK)
		return false;

	for (size_t i = 0; i < holdings->n_offered_slots; i++)
		if (strcmp(holdings->offered_slots[i], slot.serial) == 0)
			return true;
	return holdings->has_offers && !holdings->n_offered_slots;
}

static Craton__LostHolder *append_lost(const struct resident_report *report, const char *node,
                                       const Craton__Holdings *holdings)
{
	Craton__LostHolder *lost = MESSAGE_APPEND(report->resident, lost);
	if (!lost)
		return NULL;

	lost->former = message_create(&craton__member_holdings__descriptor);
	lost->keys = message_create(&craton__holder_group__descriptor);
	bool is_complete = lost->former && lost->keys &&
	                   describe_holdings(node, holdings, report->names_keys, lost->former);
	return is_complete ? lost : NULL;
}

/* Counts the key `entry` in `group`, and names it if it is among the first. */
static bool count_key(const struct resident_report *report, const struct resident_entry *entry,
                      Craton__HolderGroup *group)
{
	group->keys++;
	if (!report->names_keys || group->keys > EXAMPLES_MAX)
		return true;
	return add_example(report->directory, entry, group);
}

/* Returns true if the replacement is not the reason why `successor` lacks keys. That is so if its
 * token is out of service, which is a finding of its own, or if it has a second token and an offer
 * already. */
static bool has_other_cause(const struct holder *successor)
{
	const Craton__Holdings *holdings = successor->holdings;
	return *holdings->trouble || (holdings->has_second_token && holdings->has_offers);
}

/* Reports the keys that the removed member `former` held, and that its successor `member` has never
 * held. */
static bool add_lost_keys(const struct resident_report *report, const Craton__Member *member,
                          const struct holder *former)
{
	const struct holder *successor = holder_view_find(report->view, member->id);
	Craton__LostHolder *lost = NULL;
	if (successor && has_other_cause(successor))
		return true;

	for (size_t i = 0; i < report->count; i++) {
		const struct resident_entry *entry = &report->entries[i];
		if ((successor && holder_has_key(successor, &entry->id)) ||
		    !was_holder(report->directory, former, entry))
			continue;

		if (!lost)
			lost = append_lost(report, member->name, former->holdings);
		if (!lost || !count_key(report, entry, lost->keys))
			return false;
	}
	return true;
}

static bool add_lost_holders(const struct resident_report *report)
{
	struct members members;
	if (members_read(report->directory, &members) != ERR_OK)
		return false;

	bool is_done = true;
	for (size_t i = 0; is_done && i < members.count; i++) {
		const Craton__Member *member = members.list[i]->member;
		struct holder former = { .holdings = NULL };
		if (member->stage != CRATON__MEMBER_STAGE__MEMBER_ADMITTED)
			continue;

		is_done = read_former(report->directory, &members, member->name,
		                      &former.holdings) == ERR_OK;
		if (former.holdings) {
			is_done = add_lost_keys(report, member, &former);
			craton__holdings__free_unpacked(former.holdings, NULL);
		}
	}
	members_finish(&members);
	return is_done;
}

/* ---- Missing keys */

/* Returns true if the URI of `offer` names the key by its label or id. An offer of all keys does
 * not tell which of them the member's token is meant to have. */
static bool is_named_by(const Craton__OfferState *offer, const struct attribute_list *key)
{
	struct uri uri;
	if (uri_parse(offer->uri, URI_SYNTAX_SETTING, &uri, NULL) != ERR_OK)
		return false;
	if (!uri.values[URI_OBJECT].is_set && !uri.values[URI_ID].is_set)
		return false;
	if (uri.class != URI_CLASS_ANY &&
	    uri.class != attribute_list_ulong(key, CKA_CLASS, CKO_DATA))
		return false;

	struct bytes label = attribute_list_bytes(key, CKA_LABEL);
	struct bytes id = attribute_list_bytes(key, CKA_ID);
	return uri_value_matches(&uri.values[URI_OBJECT], label.data, label.size) &&
	       uri_value_matches(&uri.values[URI_ID], id.data, id.size);
}

static bool is_offered_by_name(struct directory *directory, const Craton__ResidentSetup *setup,
                               const struct resident_entry *entry)
{
	struct slot_record slot;
	Craton__Object *object = NULL;
	uint64_t version;
	if (!setup || !setup->n_offers || directory_slot(directory, entry->slot, &slot) != ERR_OK ||
	    directory_object(directory, entry->slot, &entry->id, &object, &version) != ERR_OK)
		return false;

	const struct attribute_list key = { object->attributes, object->n_attributes };
	bool is_offered = false;
	for (size_t i = 0; !is_offered && i < setup->n_offers; i++)
		is_offered = strcmp(setup->offers[i]->slot_serial, slot.serial) == 0 &&
		             is_named_by(setup->offers[i], &key);

	craton__object__free_unpacked(object, NULL);
	return is_offered;
}

/* Reports the keys that `member` lacks although it should hold them. On a standalone server those
 * are all attached keys, and in a cluster those that its offers name. A token that is out of
 * service is a finding of its own. */
static bool add_missing_keys(const struct resident_report *report, const struct holder *member,
                             Craton__MemberHoldings *out)
{
	if (*member->holdings->trouble)
		return true;

	for (size_t i = 0; i < report->count; i++) {
		const struct resident_entry *entry = &report->entries[i];
		if (holder_has_key(member, &entry->id))
			continue;
		if (!report->is_standalone &&
		    !is_offered_by_name(report->directory, member->holdings->setup, entry))
			continue;

		if (!out->missing)
			out->missing = message_create(&craton__holder_group__descriptor);
		if (!out->missing || !count_key(report, entry, out->missing))
			return false;
	}
	return true;
}

/* ---- The objects of a standalone server */

struct copy_list {
	struct resident_entry *items;
	size_t count;
};

/* Appends to `copies` the ids of the public key and certificates that were copied into the slot
 * when `key` was attached. */
static bool list_copies(struct directory *directory, const struct resident_entry *key,
                        struct copy_list *copies)
{
	Craton__Object *object = NULL;
	uint64_t version;
	enum err err = directory_object(directory, key->slot, &key->id, &object, &version);
	if (err != ERR_OK)
		return err == ERR_NOT_FOUND;

	Craton__ResidentRecord *record = resident_record_unpack(object);
	craton__object__free_unpacked(object, NULL);
	if (!record)
		return false;

	bool is_listed = true;
	for (size_t i = 0; is_listed && i < record->n_copies; i++) {
		struct resident_entry copy = { .slot = key->slot };
		if (record->copies[i].len != ID_SIZE)
			continue;

		memcpy(copy.id.bytes, record->copies[i].data, ID_SIZE);
		is_listed = ARRAY_APPEND(copies->items, copies->count, copy);
	}
	craton__resident_record__free_unpacked(record, NULL);
	return is_listed;
}

static int compare_copies(const void *first, const void *second)
{
	const struct resident_entry *left = first;
	const struct resident_entry *right = second;

	if (left->slot != right->slot)
		return left->slot < right->slot ? -1 : 1;
	return memcmp(left->id.bytes, right->id.bytes, ID_SIZE);
}

/* Returns the number of different objects in `copies` that still exist. Several keys may share the
 * certificates of a chain, and an application may have destroyed a copy. */
static uint64_t count_copies(struct directory *directory, struct copy_list *copies)
{
	uint64_t count = 0, version;
	if (copies->count)
		qsort(copies->items, copies->count, sizeof *copies->items, compare_copies);

	for (size_t i = 0; i < copies->count; i++) {
		const struct resident_entry *copy = &copies->items[i];
		Craton__Object *object = NULL;
		if (i > 0 && compare_copies(copy - 1, copy) == 0)
			continue;

		if (directory_object(directory, copy->slot, &copy->id, &object, &version) ==
		    ERR_OK) {
			craton__object__free_unpacked(object, NULL);
			count++;
		}
	}
	return count;
}

/* Counts the resident keys together with the copies of their public keys and certificates. This
 * reads every key, so it is done only on a standalone server. A cluster has no use for the number.
 */
static bool add_object_count(const struct resident_report *report)
{
	if (!report->is_standalone)
		return true;

	struct copy_list copies = { .items = NULL };
	bool is_listed = true;
	for (size_t i = 0; is_listed && i < report->count; i++)
		is_listed = list_copies(report->directory, &report->entries[i], &copies);

	report->resident->objects = report->count + count_copies(report->directory, &copies);
	free(copies.items);
	return is_listed;
}

/* Adds the facts that exist only with attached keys. It sets `is_standalone`. */
static bool add_key_facts(struct resident_report *report)
{
	uint64_t layout;
	if (directory_cluster_setting(report->directory, SETTING_LAYOUT, &layout) != ERR_OK)
		return false;
	report->is_standalone = layout == LAYOUT_STANDALONE;

	for (size_t i = 0; i < report->view->count; i++)
		if (!add_missing_keys(report, &report->view->members[i],
		                      report->resident->members[i]))
			return false;
	return add_object_count(report) && add_lost_holders(report);
}

bool resident_keys_describe(struct node *node, bool names_keys, Craton__Status *status)
{
	struct resident_entry *entries = NULL;
	size_t count = 0;
	if (directory_resident_keys(node->directory, &entries, &count) != ERR_OK)
		return false;

	bool is_done = true;
	const struct holder_view *view = holders_borrow(node->holders);
	if (count || view->count)
		is_done = add_resident(node->directory, view, entries, count, names_keys, status);

	struct resident_report report = {
		.directory = node->directory,
		.view = view,
		.entries = entries,
		.count = count,
		.names_keys = names_keys,
		.resident = status->resident,
	};
	if (is_done && count)
		is_done = add_key_facts(&report);
	holders_return(node->holders, view);

	free(entries);
	return is_done;
}
