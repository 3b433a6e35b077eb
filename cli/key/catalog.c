#include "cli/key/catalog.h"
#include "cli/slot/slots.h"
#include <stdio.h>

enum err catalog_open_module(const struct options *options, const struct key_name *name, struct catalog *out, struct complaint *complaint)
{
	*out = (struct catalog){ .is_inventory = false };
	return key_session_open(options, name, &out->session, complaint);
}

enum err catalog_open(const struct options *options, const struct key_name *name, struct catalog *out, struct complaint *complaint)
{
	enum err err = catalog_open_inventory(options, out, complaint);
	if (err != ERR_REFUSED)
		return err;
	catalog_close(out);
	err = catalog_open_module(options, name, out, complaint);
	if (err == ERR_OK)
		key_session_warn_if_stale(&out->session);
	return err;
}

void catalog_close(struct catalog *catalog)
{
	if (catalog->admin.is_stale)
		fprintf(stderr, "craton: the member that answered has no majority, so recent changes may be missing\n");
	admin_disconnect(&catalog->connection);
	reply_free(catalog->slots);
	admin_close(&catalog->admin);
	key_session_close(&catalog->session);
	*catalog = (struct catalog){ .is_inventory = false };
}

/* *slot is that of --slot, or 0. */
static enum err find_slot_of_uri(const Craton__SlotListReply *slots, const struct key_name *name, uint32_t *slot, struct complaint *complaint)
{
	uint32_t given = *slot;
	size_t count = 0;
	for (size_t i = 0; i < slots->n_list; i++) {
		const Craton__SlotInfo *info = slots->list[i];
		if ((!given || given == info->slot) && key_name_fits_slot(name, info->slot, info->label, info->serial)) {
			*slot = info->slot;
			count++;
		}
	}
	if (count > 1)
		return complain(complaint, ERR_CONFIG, "the URI fits %zu slots; choose one with --slot", count);
	if (count == 0)
		return complain(complaint, ERR_CONFIG, "%s; `craton slot list` shows all slots", given ? "the URI does not fit --slot" : "the URI fits no slot");
	return ERR_OK;
}

enum err catalog_choose_slot(struct catalog *catalog, const struct options *options, const struct key_name *name, uint32_t *slot, struct complaint *complaint)
{
	if (!catalog->is_inventory) {
		*slot = (uint32_t)catalog->session.slot;
		return ERR_OK;
	}
	const Craton__SlotListReply *slots = catalog->slots->inventory->slots;
	const Craton__SlotInfo *given = options->slot ? slot_named(slots, options->slot, complaint) : NULL;
	*slot = given ? given->slot : 0;
	if (options->slot && !given)
		return ERR_CONFIG;
	if (name && key_name_has_slot(name))
		return find_slot_of_uri(slots, name, slot, complaint);
	if (name && !given && !catalog->admin.is_stale) /* it leaves 0 if the settings do not decide */
		module_settings_choose_slot(&catalog->admin, NULL, slot, &(struct complaint){ "" });
	return ERR_OK;
}

const char *catalog_get_slot_label(const struct catalog *catalog, uint32_t slot)
{
	if (!catalog->is_inventory)
		return catalog->session.slot_label;
	const Craton__SlotListReply *slots = catalog->slots->inventory->slots;
	for (size_t i = 0; i < slots->n_list; i++)
		if (slots->list[i]->slot == slot)
			return slots->list[i]->label;
	return "";
}

void catalog_print_doubts(const struct catalog *catalog)
{
	if (catalog->flush.missing)
		fprintf(stderr, "craton: recent uses may be missing: no counts from %s\n", catalog->flush.names);
}

enum err catalog_walk(struct catalog *catalog, const struct catalog_query *query, catalog_visitor *visit, void *context, struct complaint *complaint)
{
	if (catalog->is_inventory)
		return catalog_walk_inventory(catalog, query, visit, context, complaint);
	return query->is_destroyed ? ERR_OK : catalog_walk_module(&catalog->session, query, visit, context, complaint);
}

enum err catalog_visit_object(struct catalog *catalog, const struct key_object *object, catalog_visitor *visit, void *context, struct complaint *complaint)
{
	char text[ID_TEXT_SIZE];
	id_text(&object->id, text);
	const struct catalog_query query = { .slot = object->slot, .match = &(CK_ATTRIBUTE)KEY_ATTRIBUTE_TEXT(CKA_UNIQUE_ID, text), .match_count = 1 };
	return catalog_walk(catalog, &query, visit, context, complaint);
}
