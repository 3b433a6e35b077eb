#include "node/proof/proof_view.h"
#include "backend/domain/domain.h"
#include <stdlib.h>
#include <string.h>

/* ---- Records */

void proof_member_set(struct proof_member *member, Craton__TokenRecord *record)
{
	craton__token_record__free_unpacked(member->record, NULL);
	member->record = record;

	memset(member->samples, 0, sizeof member->samples);
	member->open_kind = 0;
	for (size_t i = 0; record && i < record->n_samples; i++) {
		const Craton__KeySample *sample = record->samples[i];
		if (!sample->object || !sample->object->sealed)
			continue;
		size_t kind = sample_kind(sample->object);
		if (kind == SAMPLE_KIND_NONE)
			continue;

		member->samples[kind][sample_way(sample->object)] = sample;
		if (sample_way(sample->object) == SAMPLE_OPEN)
			member->open_kind = kind;
	}
}

struct proof_member *proof_view_find(struct proof_view *view, uint64_t id)
{
	for (size_t i = 0; i < view->count; i++)
		if (view->members[i].id == id)
			return &view->members[i];
	return NULL;
}

void proof_view_free(struct proof_view *view)
{
	for (size_t i = 0; view && i < view->count; i++)
		proof_member_set(&view->members[i], NULL);
	free(view);
}

struct reading {
	struct proof_view *view;
	const uint8_t *domain;
};

static enum err take_record(void *context, const char *key, void *message)
{
	const struct reading *reading = context;
	struct proof_view *view = reading->view;
	Craton__TokenRecord *record = message;
	uint64_t id = strtoull(key, NULL, 10);
	struct proof_member *member = proof_view_find(view, id);
	if (!member && view->gone_count < NODES_MAX)
		view->gone[view->gone_count++] = id;

	if (member && record->domain.len == DOMAIN_ID_SIZE &&
	    memcmp(record->domain.data, reading->domain, DOMAIN_ID_SIZE) == 0)
		proof_member_set(member, record);
	else
		craton__token_record__free_unpacked(record, NULL);
	return ERR_OK;
}

static void add_member(struct proof_view *view, const Craton__Member *member)
{
	if (!member_has_token(member) || view->count == NODES_MAX ||
	    strlen(member->name) > IDENTITY_NAME_MAX)
		return;

	struct proof_member *at = &view->members[view->count++];
	at->id = member->id;
	memcpy(at->name, member->name, strlen(member->name) + 1);
}

enum err proof_view_read(struct directory *directory, const uint8_t domain[DOMAIN_ID_SIZE],
                         struct proof_view **out)
{
	struct members members;
	struct proof_view *view = calloc(1, sizeof *view);
	struct reading reading = { view, domain };
	*out = NULL;

	enum err err = ERR_NO_MEMORY;
	if (view)
		err = members_read(directory, &members);
	if (err != ERR_OK) {
		free(view);
		return err;
	}

	for (size_t i = 0; i < members.count; i++)
		add_member(view, members.list[i]->member);
	members_finish(&members);

	err = ERR_NOT_FOUND;
	if (view->count)
		err = directory_records(directory, SETTING_TOKEN, take_record, &reading);
	if (err == ERR_OK)
		*out = view;
	else
		proof_view_free(view);
	return err;
}

/* ---- Deciding which members create a kind of key */

CK_RV proof_refusal(const struct proof_member *member, const Craton__KeySample *sample)
{
	const Craton__TokenRecord *record = member->record;
	const ProtobufCBinaryData *mac = &sample->object->sealed->mac;
	for (size_t i = 0; record && i < record->n_refusals; i++)
		if (record->refusals[i]->sample.len == mac->len &&
		    memcmp(record->refusals[i]->sample.data, mac->data, mac->len) == 0)
			return (CK_RV)record->refusals[i]->rv;
	return CKR_OK;
}

static bool opens(const struct proof_member *member, const struct proof_member *maker, size_t kind,
                  enum sample_way way)
{
	const Craton__KeySample *sample = maker->samples[kind][way];
	return member == maker || !sample || proof_refusal(member, sample) == CKR_OK;
}

/* Returns true if the tokens of `member` and `maker` have the same two domain keys, the AES keys
 * that wrap all stored keys. Otherwise they cannot unwrap each other's keys. The test is whether
 * `member` unwraps one sample AES key that `maker` has wrapped under each domain key. */
static bool shares_domain_keys(const struct proof_member *member, const struct proof_member *maker)
{
	size_t kind = maker->open_kind;
	return opens(member, maker, kind, SAMPLE_OPEN) && opens(member, maker, kind, SAMPLE_CLOSED);
}

static bool agree(const struct proof_member *a, const struct proof_member *b, size_t kind,
                  enum sample_way way)
{
	return opens(a, b, kind, way) && opens(b, a, kind, way) && shares_domain_keys(a, b) &&
	       shares_domain_keys(b, a);
}

/* Returns a group of members, as a bit mask, that starts with the member `first`. Each further
 * member with a sample key of this `kind` and `way` joins if it and every member already in the
 * group can unwrap each other's samples. */
static uint32_t gather(const struct proof_view *view, size_t first, size_t kind,
                       enum sample_way way)
{
	uint32_t group = 1u << first;
	for (size_t i = 0; i < view->count; i++) {
		bool fits = i != first && view->members[i].samples[kind][way];
		for (size_t j = 0; fits && j < view->count; j++)
			fits = !(group & 1u << j) ||
			       agree(&view->members[i], &view->members[j], kind, way);
		if (fits)
			group |= 1u << i;
	}
	return group;
}

static int size_of(uint32_t group)
{
	return __builtin_popcount(group);
}

/* Returns the largest group of members that can unseal each other's samples of this kind. Of two
 * equal groups, the one with the oldest member wins, because keys made by that group exist already.
 */
static uint32_t find_group(const struct proof_view *view, size_t kind, enum sample_way way)
{
	uint32_t best = 0;
	for (size_t i = 0; i < view->count; i++) {
		bool is_first = view->members[i].samples[kind][way] && !(best & 1u << i);
		uint32_t group = is_first ? gather(view, i, kind, way) : 0;
		if (size_of(group) > size_of(best))
			best = group;
	}
	return best;
}

struct proof_kind proof_judge(const struct proof_view *view, size_t kind)
{
	uint32_t closed = find_group(view, kind, SAMPLE_CLOSED);
	uint32_t held = find_group(view, kind, SAMPLE_HELD);
	struct proof_kind out = { .way = SAMPLE_CLOSED, .makers = closed };
	if (size_of(held) > size_of(closed)) {
		out.way = SAMPLE_HELD;
		out.makers = held;
	}

	int silent = 0; /* members without a record */
	for (size_t i = 0; i < view->count; i++) {
		const struct proof_member *member = &view->members[i];
		bool has_kind = member->samples[kind][SAMPLE_CLOSED] ||
		                member->samples[kind][SAMPLE_HELD];
		if (!member->record)
			silent++;
		else if (!has_kind)
			out.lacking |= 1u << i;
		else if (!(out.makers & 1u << i))
			out.others |= 1u << i;
	}

	out.is_made = out.makers && (view->count == 1 || size_of(out.makers) + silent >= 2);
	return out;
}

/* ---- Mechanisms */

/* Sorts the list by type, and merges the entries of each type into one that has all their uses and
 * key sizes. Returns the new count. */
static size_t merge_mechanisms(Craton__MechanismInfo *list, size_t count)
{
	size_t kept = 0;
	qsort(list, count, sizeof *list, capabilities_compare_types);

	for (size_t i = 0; i < count; i++) {
		Craton__MechanismInfo *last = kept ? &list[kept - 1] : NULL;
		if (!last || last->type != list[i].type) {
			list[kept++] = list[i];
			continue;
		}

		last->flags |= list[i].flags;
		last->takes_bytes |= list[i].takes_bytes;
		if (list[i].key_size_min < last->key_size_min)
			last->key_size_min = list[i].key_size_min;
		if (list[i].key_size_max > last->key_size_max)
			last->key_size_max = list[i].key_size_max;
	}

	return kept;
}

/* Removes the generation flags from a mechanism if every kind of key (type and size) that it
 * generates is in `unmade`. That is the bit mask of the kinds that no member creates, because no
 * second member could unwrap them. */
static void drop_generation(uint64_t unmade, Craton__MechanismInfo *info)
{
	uint64_t kinds = 0;
	for (size_t kind = 0; kind < SAMPLE_KINDS_MAX; kind++)
		if (sample_kind_generation(kind) == info->type)
			kinds |= 1ull << kind;

	if (kinds & unmade && !(kinds & ~unmade))
		info->flags &= ~(uint64_t)(CKF_GENERATE | CKF_GENERATE_KEY_PAIR);
}

/* Copies only the known fields, and so drops any that a later release has added to the message. */
static Craton__MechanismInfo copy_mechanism(const Craton__MechanismInfo *from)
{
	Craton__MechanismInfo info = CRATON__MECHANISM_INFO__INIT;
	info.type = from->type;
	info.flags = from->flags;
	info.key_size_min = from->key_size_min;
	info.key_size_max = from->key_size_max;
	info.takes_bytes = from->takes_bytes;
	return info;
}

static size_t count_mechanisms(const struct proof_member *member, uint64_t self)
{
	return member->record && member->id != self ? member->record->n_mechanisms : 0;
}

Craton__MechanismInfo *proof_list_mechanisms(const struct proof_view *view, uint64_t self,
                                             const struct capabilities *own, uint64_t unmade,
                                             size_t *count)
{
	size_t members = view ? view->count : 0, total = own->count, filled = 0;
	for (size_t i = 0; i < members; i++)
		total += count_mechanisms(&view->members[i], self);
	Craton__MechanismInfo *list = calloc(total + 1, sizeof *list);
	if (!list)
		return NULL;

	for (size_t i = 0; i < own->count; i++)
		list[filled++] = copy_mechanism(&own->list[i]);
	for (size_t i = 0; i < members; i++)
		for (size_t j = 0; j < count_mechanisms(&view->members[i], self); j++)
			list[filled++] = copy_mechanism(view->members[i].record->mechanisms[j]);

	*count = merge_mechanisms(list, filled);
	for (size_t i = 0; i < *count; i++)
		drop_generation(unmade, &list[i]);
	return list;
}
