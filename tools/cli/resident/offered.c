/* craton key offered. */
#include "tools/cli/resident/offered_keys.h"
#include <string.h>

/* Returns 0 if no slot has this serial number. */
static uint32_t find_slot(const struct catalog *catalog, const char *serial)
{
	const Craton__SlotListReply *slots = catalog->slots->inventory->slots;
	for (size_t i = 0; i < slots->n_list; i++)
		if (strcmp(slots->list[i]->serial, serial) == 0)
			return slots->list[i]->slot;
	return 0;
}

static void print_idle_offers(const struct catalog *catalog, const struct member_offers *member,
                              uint32_t wanted_slot)
{
	const Craton__OfferList *list = member->reply->offer_list;

	for (size_t i = 0; i < list->n_offers; i++) {
		const Craton__OfferState *offer = list->offers[i];
		uint32_t slot = find_slot(catalog, offer->slot_serial);

		if (!slot)
			printf("%s: [offer %s] names the serial %s, which no slot has\n",
			       member->name, offer->name, offer->slot_serial);
		else if (!offer->keys && !*list->trouble && (!wanted_slot || slot == wanted_slot))
			printf("%s: [offer %s] finds no key %s in the token %s\n", member->name,
			       offer->name, offer->uri, list->token_label);
	}
}

static void print_text(const struct catalog *catalog, const struct offer_lists *lists,
                       const struct merged_keys *keys, uint32_t slot)
{
	merged_keys_print(stdout, catalog, keys);
	for (size_t i = 0; i < lists->count; i++)
		if (lists->members[i].reply)
			print_idle_offers(catalog, &lists->members[i], slot);

	fflush(stdout);
	if (!keys->count)
		fprintf(stderr,
		        "craton: root offers a key with `cratond offer URI --slot SLOT`, on "
		        "each node that holds it\n");
}

static enum err show_offers(struct catalog *catalog, uint32_t slot, struct complaint *complaint)
{
	struct offer_lists lists;
	struct merged_keys keys = { .count = 0 };
	const struct offer_filter filter = { .slot = slot };

	const struct offer_query query = { .is_fresh = true };
	enum err err = offer_lists_fetch(&catalog->admin, query, &lists, complaint);
	if (err == ERR_OK)
		err = merged_keys_init(&keys, &lists, &filter, complaint);

	if (err == ERR_OK && json_result_is_wanted()) {
		json_put(json_result(), "keys", merged_keys_to_json(catalog, &keys));
		json_put(json_result(), "members", offer_lists_to_json(&lists));
	} else if (err == ERR_OK) {
		print_text(catalog, &lists, &keys, slot);
	}
	if (err == ERR_OK)
		offer_lists_warn_of_gaps(&lists);

	merged_keys_finish(&keys);
	offer_lists_finish(&lists);
	return err;
}

COMMAND(key_offered_run)(const struct options *options, struct complaint *complaint)
{
	struct catalog catalog;
	uint32_t slot = 0;

	enum err err = catalog_open(options, CATALOG_INVENTORY, NULL, &catalog, complaint);
	if (err == ERR_OK)
		err = catalog_choose_slot(&catalog, options, NULL, &slot, complaint);
	if (err == ERR_OK)
		err = show_offers(&catalog, slot, complaint);

	catalog_close(&catalog);
	return err;
}
