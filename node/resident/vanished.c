/* Reloads the token's module while keys that the node has held are missing from the token's list.
 * Some modules never list an object again that they have once failed to read.
 *
 * The owner may also have destroyed the key on purpose, and an HSM may log or bill each login. So
 * the reloads become rare, and end when the key is detached or its offer is withdrawn. */
#include "common/base/array.h"
#include "common/base/log/log.h"
#include "node/health/health.h"
#include "node/resident/residents_private.h"
#include "store/object/resident.h"
#include <stdlib.h>
#include <string.h>

/* The pause after a reload grows by this factor, between these bounds. */
#define RELOAD_PAUSE_FACTOR 4
#define RELOAD_PAUSE_MIN_MS 2000
#define RELOAD_PAUSE_MAX_MS (60 * 60 * 1000ll)

void vanished_keys_note(struct vanished_keys *vanished, const struct key_catalog *previous,
                        const struct key_catalog *next)
{
	for (size_t i = 0; i < previous->count; i++) {
		const struct catalog_entry *entry = &previous->entries[i];
		struct bytes reference = { entry->reference, SHA256_SIZE };
		if (id_is_zero(&entry->proved) || key_catalog_find(next, reference) < next->count)
			continue;

		if (ARRAY_APPEND(vanished->entries, vanished->count, *entry))
			source_key_retain(entry->key);
		vanished->pause_ms = RELOAD_PAUSE_MIN_MS;
	}
}

static bool has_proved(const struct key_catalog *catalog, const struct id *key)
{
	for (size_t i = 0; i < catalog->count; i++)
		if (id_equal(&catalog->entries[i].proved, key))
			return true;
	return false;
}

static int compare_ids(const void *first, const void *second)
{
	return memcmp(first, second, ID_SIZE);
}

/* Forgets the keys that the node holds again, and those that are no longer attached or offered. */
static void forget_settled(struct residents *residents)
{
	struct vanished_keys *vanished = &residents->vanished;
	const struct key_catalog *catalog = residents->catalog;
	struct resident_entry *attached = NULL;
	size_t count = 0, kept = 0;
	if (directory_resident_keys(residents->node->directory, &attached, &count) != ERR_OK)
		return;

	for (size_t i = 0; i < vanished->count; i++) {
		const struct catalog_entry *entry = &vanished->entries[i];
		bool is_attached = count && bsearch(&entry->proved, attached, count,
		                                    sizeof *attached, compare_ids);

		if (is_attached &&
		    key_catalog_is_offered_by_any(catalog, entry, &residents->offers) &&
		    !has_proved(catalog, &entry->proved))
			vanished->entries[kept++] = *entry;
		else
			source_key_release(entry->key);
	}

	vanished->count = kept;
	free(attached);
}

static void reload_module(struct residents *residents)
{
	log_warn("resident", "reloading module for vanished keys keys=%zu",
	         residents->vanished.count);

	if (residents->second)
		second_token_reload(residents->second, residents->catalog->generation,
		                    "keys have vanished from the second token, so it is reopened");
	else
		health_ask_for_reload(residents->node->health);
}

void vanished_keys_follow(struct residents *residents, bool is_fresh)
{
	struct vanished_keys *vanished = &residents->vanished;
	if (vanished->count)
		forget_settled(residents);

	/* A token that is being reopened gets a new list anyway. */
	uint64_t generation = residents->source->ops->get_generation(residents->source);
	if (!vanished->count || generation != residents->catalog->generation)
		return;

	int64_t waited_ms = clock_ms() - vanished->reloaded_ms;
	bool is_due = waited_ms >= vanished->pause_ms;
	if (!is_due && !(is_fresh && waited_ms >= RELOAD_PAUSE_MIN_MS))
		return;

	if (is_due)
		vanished->pause_ms *= RELOAD_PAUSE_FACTOR;
	if (vanished->pause_ms > RELOAD_PAUSE_MAX_MS)
		vanished->pause_ms = RELOAD_PAUSE_MAX_MS;
	vanished->reloaded_ms = clock_ms();
	reload_module(residents);
}

void vanished_keys_finish(struct vanished_keys *vanished)
{
	for (size_t i = 0; i < vanished->count; i++)
		source_key_release(vanished->entries[i].key);
	free(vanished->entries);
}
