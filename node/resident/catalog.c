#include "node/resident/catalog.h"
#include "common/base/array.h"
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

/* An offer is a setting that selects keys of the token, by class, label or id. Up to this number of
 * offers, the token is searched once for each offer. With more offers, one search reads all keys,
 * because many tokens look at every object in each search. */
#define OFFER_SEARCHES_MAX 8

struct key_catalog *key_catalog_create(void)
{
	struct key_catalog *catalog = calloc(1, sizeof *catalog);
	if (catalog)
		catalog->references = 1;
	return catalog;
}

static void free_catalog(struct key_catalog *catalog)
{
	for (size_t i = 0; i < catalog->count; i++)
		source_key_release(catalog->entries[i].key);
	free(catalog->entries);
	object_readings_finish(&catalog->readings);
	free(catalog->token.mechanisms);
	free(catalog);
}

void key_catalog_release(struct key_catalog *catalog)
{
	if (catalog && --catalog->references == 0)
		free_catalog(catalog);
}

/* ---- Looking up */

static int compare_references(const void *first, const void *second)
{
	return memcmp(first, second, SHA256_SIZE);
}

static bool has_reference(const struct key_catalog *catalog, size_t index, const void *reference)
{
	return index < catalog->count &&
	       compare_references(catalog->entries[index].reference, reference) == 0;
}

size_t key_catalog_find(const struct key_catalog *catalog, struct bytes reference)
{
	if (reference.size != SHA256_SIZE || !catalog->count)
		return catalog->count;

	const struct catalog_entry *found = bsearch(reference.data, catalog->entries,
	                                            catalog->count, sizeof *found,
	                                            compare_references);
	if (!found)
		return catalog->count;

	size_t index = (size_t)(found - catalog->entries);
	while (index && has_reference(catalog, index - 1, reference.data))
		index--;
	return index;
}

/* Returns the entry of `catalog` for the same key as `entry`, or NULL. It must have the same
 * attributes, public keys and certificates as `entry`, and the handle of `object`. The handles are
 * not compared if the token was reopened between the searches that found `catalog` and `object`. */
static const struct catalog_entry *find_same(const struct key_catalog *catalog,
                                             const struct catalog_entry *entry,
                                             struct source_object object)
{
	size_t index = key_catalog_find(catalog, (struct bytes){ entry->reference, SHA256_SIZE });

	for (; has_reference(catalog, index, entry->reference); index++) {
		const struct catalog_entry *other = &catalog->entries[index];
		CK_OBJECT_HANDLE handle = source_key_get_found(other->key)->object.handle;
		bool may_be_object = catalog->generation != object.generation ||
		                     handle == object.handle;
		if (may_be_object && memcmp(other->companions, entry->companions, SHA256_SIZE) == 0)
			return other;
	}
	return NULL;
}

void key_catalog_drop_replaced(const struct key_catalog *previous, const struct key_catalog *next)
{
	for (size_t i = 0; i < previous->count; i++) {
		const struct catalog_entry *entry = &previous->entries[i];
		struct source_object object = source_key_get_found(entry->key)->object;
		const struct catalog_entry *same = find_same(next, entry, object);
		if (!same || same->key != entry->key)
			source_key_drop(entry->key);
	}
}

bool key_catalog_is_offered(const struct key_catalog *catalog, const struct catalog_entry *entry,
                            const struct key_offer *offer)
{
	const struct attribute_list *attributes = &source_key_get_found(entry->key)->attributes;
	return strcmp(offer->section->slot, entry->slot_serial) == 0 &&
	       offer_covers(offer, &catalog->token.info, attributes);
}

bool key_catalog_is_offered_by_any(const struct key_catalog *catalog,
                                   const struct catalog_entry *entry,
                                   const struct key_offers *offers)
{
	for (size_t i = 0; i < offers->count; i++)
		if (key_catalog_is_offered(catalog, entry, &offers->list[i]))
			return true;
	return false;
}

void key_catalog_drop_withdrawn(const struct key_catalog *catalog, const struct key_offers *offers)
{
	for (size_t i = 0; i < catalog->count; i++)
		if (!key_catalog_is_offered_by_any(catalog, &catalog->entries[i], offers))
			source_key_drop(catalog->entries[i].key);
}

const char *key_catalog_explain_refusal(const struct catalog_entry *entry)
{
	if (entry->is_ambiguous)
		return "another key of the token has the same label, id and attributes; give one "
		       "of "
		       "them another label or id with the maker's tool";
	return key_test_explain_refusal(source_key_get_found(entry->key));
}

/* ---- Searching */

/* Describes the token and its mechanisms. Listing these takes a token call for each, so the
 * previous catalog's description is reused unless the token has been reopened. */
static CK_RV describe_token(const struct catalog_search *search, struct source_description *out)
{
	const struct source_description *known = &search->previous->token;
	if (search->previous->generation != search->generation)
		return search->source->ops->describe(search->source, search->generation, out);

	*out = *known;
	out->mechanisms = calloc(known->mechanism_count + 1, sizeof *out->mechanisms);
	if (!out->mechanisms)
		return CKR_HOST_MEMORY;

	for (size_t i = 0; i < known->mechanism_count; i++)
		out->mechanisms[i] = known->mechanisms[i];
	return CKR_OK;
}

static CK_RV load_class(const struct key_offers *offers, CK_OBJECT_CLASS class,
                        struct owner_objects *keys)
{
	if (offers->count > OFFER_SEARCHES_MAX)
		return owner_objects_load(keys, class, &(struct attribute_list){ NULL, 0 });

	CK_RV rv = CKR_OK;
	for (size_t i = 0; rv == CKR_OK && i < offers->count; i++) {
		const struct key_offer *offer = &offers->list[i];
		if (attribute_list_ulong(&offer->match, CKA_CLASS, class) == class)
			rv = owner_objects_load(keys, class, &offer->match);
	}
	return rv;
}

static bool is_bound(const struct catalog_entry *entry)
{
	return entry && !id_is_zero(&entry->binding.object);
}

static bool is_retest_due(const struct catalog_entry *entry)
{
	return !is_bound(entry) && source_key_was_tested(entry->key) &&
	       source_key_is_retest_due(entry->key);
}

bool key_catalog_has_due_retest(const struct key_catalog *catalog)
{
	for (size_t i = 0; i < catalog->count; i++)
		if (is_retest_due(&catalog->entries[i]))
			return true;
	return false;
}

bool key_catalog_has_paused_proof(const struct key_catalog *catalog)
{
	for (size_t i = 0; i < catalog->count; i++)
		if (source_key_is_paused(catalog->entries[i].key))
			return true;
	return false;
}

static bool can_be_kept(const struct catalog_search *search, const struct catalog_entry *known)
{
	if (search->previous->generation != search->generation || source_key_is_dropped(known->key))
		return false;
	if (is_bound(known) || !source_key_was_tested(known->key))
		return true;
	return !search->forgets_misfits && !source_key_is_retest_due(known->key);
}

/* Sets the key and the binding of `entry`. `known` is its entry in the previous catalog, or NULL.
 */
static void set_key(const struct catalog_search *search, const struct found_key *found,
                    const struct catalog_entry *known, struct catalog_entry *entry)
{
	if (known && can_be_kept(search, known)) {
		entry->key = source_key_retain(known->key);
		entry->binding = known->binding;
		return;
	}

	entry->key = source_key_create(found, search->is_second_token);
	if (!entry->key || !known)
		return;

	bool keeps_pause = !search->forgets_misfits && !search->ends_pauses;
	if (keeps_pause && source_key_inherit_pause(entry->key, known->key))
		return;

	/* Keep the entry matched with its attached key if unchanged public values, or an unchanged
	 * public key or certificate, suggest that it is the same key. The node then still counts as
	 * holding the key after the token was reopened. The key is tested before its next use, and
	 * not earlier. */
	bool is_recognised = source_key_has_fingerprint(known->key) ||
	                     found->companions.named_count;
	if (is_recognised && !source_key_is_dropped(known->key))
		entry->binding = known->binding;
}

static CK_RV add_entry(const struct catalog_search *search, const struct found_key *found,
                       const char *slot_serial, struct key_catalog *catalog)
{
	struct catalog_entry entry = { .key = NULL };
	snprintf(entry.slot_serial, sizeof entry.slot_serial, "%s", slot_serial);
	memcpy(entry.reference, entry.slot_serial, sizeof entry.slot_serial);
	owner_object_hash(&found->attributes, entry.reference);
	for (size_t i = 0; i < found->companions.count; i++)
		owner_object_hash(&found->companions.list[i], entry.companions);

	/* When the catalog is full, a key is added only if the previous catalog had matched it with
	 * an attached key. So a flood of new keys cannot displace one that is in use. */
	const struct catalog_entry *known = find_same(search->previous, &entry, found->object);
	if (catalog->count >= RESIDENT_KEYS_MAX && !is_bound(known)) {
		catalog->is_cut = true;
		return CKR_OK;
	}

	const struct key_catalog *previous = search->previous;
	size_t earlier = key_catalog_find(previous, (struct bytes){ entry.reference, SHA256_SIZE });
	if (earlier < previous->count)
		entry.proved = (known ? known : &previous->entries[earlier])->proved;

	set_key(search, found, known, &entry);
	if (entry.key && ARRAY_APPEND(catalog->entries, catalog->count, entry))
		return CKR_OK;

	source_key_release(entry.key);
	return CKR_HOST_MEMORY;
}

static bool has_slot_from(const struct key_catalog *catalog, size_t first, const char *slot_serial)
{
	for (size_t i = first; i < catalog->count; i++)
		if (strcmp(catalog->entries[i].slot_serial, slot_serial) == 0)
			return true;
	return false;
}

/* Adds one entry for each slot to which the key is offered. */
static CK_RV add_key(const struct catalog_search *search, const struct owner_object *key,
                     const struct owner_objects *companions, struct key_catalog *catalog)
{
	struct found_key found = {
		.source = search->source,
		.object = { search->generation, key->handle },
		.attributes = key->attributes,
	};
	owner_objects_find_companions(companions, &key->attributes, &found.companions);

	size_t first = catalog->count;
	CK_RV rv = CKR_OK;
	for (size_t i = 0; rv == CKR_OK && i < search->offers->count; i++) {
		const struct key_offer *offer = &search->offers->list[i];
		if (offer_covers(offer, &catalog->token.info, &key->attributes) &&
		    !has_slot_from(catalog, first, offer->section->slot))
			rv = add_entry(search, &found, offer->section->slot, catalog);
	}
	return rv;
}

static CK_RV add_keys(const struct catalog_search *search, struct key_catalog *catalog)
{
	static const struct object_readings none;
	bool is_same_generation = search->previous->generation == search->generation;
	struct object_reader reader = {
		.token = search->source,
		.generation = search->generation,
		.earlier = is_same_generation ? &search->previous->readings : &none,
		.reads_all = search->reads_all,
		.pause = search->pause,
		.context = search->context,
		.out = &catalog->readings,
	};
	object_reader_begin(&reader, search->offers);

	struct owner_objects keys = { .source = &reader.source, .generation = search->generation };
	struct owner_objects companions = keys;

	CK_RV rv = load_class(search->offers, CKO_PRIVATE_KEY, &keys);
	if (rv == CKR_OK)
		rv = owner_objects_load_companions(&companions, &keys);
	if (rv == CKR_OK)
		rv = load_class(search->offers, CKO_SECRET_KEY, &keys);
	if (rv == CKR_OK)
		rv = object_reader_end(&reader);

	for (size_t i = 0; rv == CKR_OK && i < keys.count; i++)
		rv = add_key(search, &keys.list[i], &companions, catalog);

	owner_objects_finish(&companions);
	owner_objects_finish(&keys);
	return rv;
}

/* Sorts the entries, and marks as ambiguous those whose attributes cannot tell them from another
 * entry. An ambiguous key that is untested loses its match with an attached key. That match dates
 * from before the token was reopened, and may belong to the other entry. */
static void sort_entries(struct key_catalog *catalog)
{
	if (!catalog->count)
		return;
	qsort(catalog->entries, catalog->count, sizeof *catalog->entries, compare_references);

	for (size_t i = 0; i < catalog->count; i++) {
		struct catalog_entry *entry = &catalog->entries[i];
		bool has_twin = has_reference(catalog, i + 1, entry->reference) ||
		                (i && has_reference(catalog, i - 1, entry->reference));

		entry->is_ambiguous = has_twin && !source_key_has_fingerprint(entry->key);
		if (entry->is_ambiguous && !source_key_was_tested(entry->key))
			memset(&entry->binding, 0, sizeof entry->binding);
	}
}

CK_RV key_catalog_search(const struct catalog_search *search, struct key_catalog **out)
{
	struct key_catalog *catalog = key_catalog_create();
	if (!catalog)
		return CKR_HOST_MEMORY;
	catalog->generation = search->generation;

	CK_RV rv = describe_token(search, &catalog->token);
	if (rv == CKR_OK)
		rv = add_keys(search, catalog);
	if (rv != CKR_OK) {
		free_catalog(catalog);
		return rv;
	}

	sort_entries(catalog);
	*out = catalog;
	return CKR_OK;
}
