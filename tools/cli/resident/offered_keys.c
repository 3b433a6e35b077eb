#include "tools/cli/resident/offered_keys.h"
#include "common/base/array.h"
#include "common/messages/bytes.h"
#include <stdlib.h>
#include <string.h>
#include <strings.h>

/* The number of bytes of a member's reference that stand for a key without a known identity. */
#define REFERENCE_SHOWN_SIZE 6

struct hex_text offered_format_identity(const Craton__OfferedKey *facts)
{
	if (facts->identity.len)
		return hex_format(facts->identity.data, facts->identity.len);

	struct hex_text out;
	snprintf(out.text, sizeof out.text, "unproved:%.*s", 2 * REFERENCE_SHOWN_SIZE,
	         hex_format(facts->reference.data, facts->reference.len).text);
	return out;
}

/* ---- Selecting */

static bool fits_name(const struct key_name *name, const Craton__OfferedKey *facts)
{
	if (name->class != KEY_CLASS_ANY && name->class != facts->object_class)
		return false;

	for (size_t i = 0; i < name->filter_count; i++) {
		const struct key_filter *filter = &name->filters[i];
		if (id_is_zero(&filter->object) &&
		    uri_value_matches(&filter->label, facts->label.data, facts->label.len) &&
		    uri_value_matches(&filter->id, facts->key_id.data, facts->key_id.len))
			return true;
	}
	return false;
}

static bool passes_filter(const struct offer_filter *filter, const struct key_instance *instance)
{
	const Craton__OfferedKey *facts = instance->facts;

	if (filter->slot && filter->slot != facts->slot)
		return false;
	if (filter->member && strcmp(filter->member, instance->member->name) != 0)
		return false;
	if (filter->name && !fits_name(filter->name, facts))
		return false;
	if (filter->id && !uri_value_matches(filter->id, facts->key_id.data, facts->key_id.len))
		return false;
	if (!filter->identity)
		return true;

	/* The reference still chooses the key once it is proved, so a command can be repeated. */
	Craton__OfferedKey unproved = *facts;
	unproved.identity.len = 0;
	size_t size = strlen(filter->identity);
	return strncasecmp(filter->identity, offered_format_identity(facts).text, size) == 0 ||
	       strncasecmp(filter->identity, offered_format_identity(&unproved).text, size) == 0;
}

static bool collect_instances(struct merged_keys *keys, const struct member_offers *member,
                              const struct offer_filter *filter)
{
	for (size_t i = 0; member->reply && i < member->reply->offer_list->n_keys; i++) {
		struct key_instance instance = { member, member->reply->offer_list->keys[i], NULL };
		if (passes_filter(filter, &instance) &&
		    !ARRAY_APPEND(keys->instances, keys->instance_count, instance))
			return false;
	}
	return true;
}

/* ---- Orders */

static int compare_numbers(uint64_t left, uint64_t right)
{
	return (left > right) - (left < right);
}

static int compare_fields(ProtobufCBinaryData left, ProtobufCBinaryData right)
{
	size_t shared = left.len < right.len ? left.len : right.len;
	int order = 0;

	if (shared)
		order = memcmp(left.data, right.data, shared);
	if (!order)
		order = compare_numbers(left.len, right.len);
	return order;
}

static int compare_names(const Craton__OfferedKey *left, const Craton__OfferedKey *right)
{
	int order = compare_numbers(left->slot, right->slot);
	if (!order)
		order = compare_fields(left->label, right->label);
	if (!order)
		order = compare_fields(left->key_id, right->key_id);
	if (!order)
		order = compare_numbers(left->object_class, right->object_class);
	return order;
}

static int compare_looks(const Craton__OfferedKey *left, const Craton__OfferedKey *right)
{
	int order = compare_names(left, right);
	if (!order)
		order = compare_numbers(left->key_type, right->key_type);
	if (!order)
		order = compare_numbers(left->bits, right->bits);
	if (!order)
		order = compare_fields(left->curve, right->curve);
	if (!order)
		order = compare_fields(left->check_value, right->check_value);
	return order;
}

/* Returns 0 for two instances of one key. */
static int compare_identities(const Craton__OfferedKey *left, const Craton__OfferedKey *right)
{
	int order = strcmp(left->slot_serial, right->slot_serial);
	if (!order)
		order = compare_fields(left->identity, right->identity);
	if (!order && !left->identity.len)
		order = compare_looks(left, right);
	return order;
}

/* This order does not depend on identities, which become known when keys are attached. */
static int compare_places(const struct key_instance *left, const struct key_instance *right)
{
	int order = compare_names(left->facts, right->facts);
	if (!order)
		order = strcmp(left->member->name, right->member->name);
	if (!order)
		order = compare_fields(left->facts->reference, right->facts->reference);
	return order;
}

static int compare_instances(const void *first, const void *second)
{
	const struct key_instance *left = first;
	const struct key_instance *right = second;

	int order = compare_identities(left->facts, right->facts);
	if (!order)
		order = strcmp(left->member->name, right->member->name);
	if (!order)
		order = compare_places(left, right);
	return order;
}

static int compare_keys(const void *first, const void *second)
{
	const struct merged_key *left = first;
	const struct merged_key *right = second;
	return compare_places(left->instances, right->instances);
}

static int compare_pointers(const void *first, const void *second)
{
	struct key_instance *const *left = first;
	struct key_instance *const *right = second;
	return compare_places(*left, *right);
}

/* ---- Merging */

static void group_instances(struct merged_keys *keys)
{
	qsort(keys->instances, keys->instance_count, sizeof *keys->instances, compare_instances);

	struct merged_key *key = NULL;
	for (size_t i = 0; i < keys->instance_count; i++) {
		struct key_instance *instance = &keys->instances[i];
		if (!key || compare_identities(key->instances->facts, instance->facts) != 0) {
			key = &keys->list[keys->count++];
			key->instances = instance;
		}
		key->count++;
		key->is_attached |= instance->facts->object.len > 0;
	}

	qsort(keys->list, keys->count, sizeof *keys->list, compare_keys);
}

static void index_names(struct merged_keys *keys)
{
	size_t count = 0;
	for (struct merged_key *key = keys->list; key < keys->list + keys->count; key++) {
		for (size_t i = 0; i < key->count; i++) {
			key->instances[i].key = key;
			keys->by_name[count++] = &key->instances[i];
		}
	}

	qsort(keys->by_name, count, sizeof(struct key_instance *), compare_pointers);
}

/* Returns the place of the first instance whose comparison with `wanted` gives at least `order`. */
static size_t find_place(const struct merged_keys *keys, const Craton__OfferedKey *wanted,
                         int order)
{
	size_t low = 0;
	size_t high = keys->instance_count;

	while (low < high) {
		size_t middle = low + (high - low) / 2;
		if (compare_names(keys->by_name[middle]->facts, wanted) < order)
			low = middle + 1;
		else
			high = middle;
	}
	return low;
}

struct key_instance **merged_keys_find_name(const struct merged_keys *keys,
                                            const Craton__OfferedKey *wanted, size_t *count)
{
	*count = 0;
	if (!keys->instance_count || (!wanted->label.len && !wanted->key_id.len))
		return keys->by_name;

	size_t first = find_place(keys, wanted, 0);
	*count = find_place(keys, wanted, 1) - first;
	return keys->by_name + first;
}

/* ---- Namesakes */

/* Tokens differ in the attributes that they tell, and in how they write a curve. */
static bool may_be_equal(const Craton__OfferedKey *left, const Craton__OfferedKey *right)
{
	if (left->key_type != right->key_type)
		return false;
	if (left->bits && right->bits && left->bits != right->bits)
		return false;
	return !left->check_value.len || !right->check_value.len ||
	       compare_fields(left->check_value, right->check_value) == 0;
}

/* The key of `other` has no identity. Between equals, the order of the keys decides. */
static bool is_better_known(const struct key_instance *instance, const struct key_instance *other)
{
	if (instance->facts->identity.len || *other->facts->refusal)
		return true;
	if (instance->facts->check_value.len != other->facts->check_value.len)
		return instance->facts->check_value.len > other->facts->check_value.len;
	return instance->key < other->key;
}

static bool is_offered_by(const struct merged_key *key, const struct member_offers *member)
{
	for (size_t i = 0; i < key->count; i++)
		if (key->instances[i].member == member)
			return true;
	return false;
}

static void mark_lookalike(const struct merged_keys *keys, struct merged_key *key)
{
	const struct key_instance *own = key->instances;
	if (own->facts->identity.len)
		return;

	size_t count;
	struct key_instance **named = merged_keys_find_name(keys, own->facts, &count);
	for (size_t i = 0; i < count && !key->is_lookalike; i++) {
		const struct key_instance *other = named[i];
		if (other->key->is_lookalike || *other->facts->refusal ||
		    is_offered_by(other->key, own->member))
			continue;
		key->is_lookalike = is_better_known(other, own) &&
		                    may_be_equal(other->facts, own->facts);
	}
}

static void mark_namesake(const struct merged_keys *keys, const struct key_instance *own)
{
	size_t count;
	struct key_instance **named = merged_keys_find_name(keys, own->facts, &count);
	for (size_t i = 0; i < count && !own->key->has_namesake; i++)
		own->key->has_namesake = named[i]->key != own->key && !named[i]->key->is_lookalike;
}

enum err merged_keys_init(struct merged_keys *keys, const struct offer_lists *lists,
                          const struct offer_filter *filter, struct complaint *complaint)
{
	*keys = (struct merged_keys){ .count = 0 };
	for (size_t i = 0; i < lists->count; i++)
		if (!collect_instances(keys, &lists->members[i], filter))
			return complain(complaint, ERR_NO_MEMORY, "out of memory");
	if (!keys->instance_count)
		return ERR_OK;

	keys->list = calloc(keys->instance_count, sizeof *keys->list);
	keys->by_name = calloc(keys->instance_count, sizeof(struct key_instance *));
	if (!keys->list || !keys->by_name)
		return complain(complaint, ERR_NO_MEMORY, "out of memory");

	group_instances(keys);
	index_names(keys);
	for (size_t i = 0; i < keys->count; i++)
		mark_lookalike(keys, &keys->list[i]);
	for (size_t i = 0; i < keys->instance_count; i++)
		mark_namesake(keys, &keys->instances[i]);
	return ERR_OK;
}

void merged_keys_finish(struct merged_keys *keys)
{
	free(keys->list);
	free(keys->instances);
	free(keys->by_name);
	*keys = (struct merged_keys){ .count = 0 };
}
