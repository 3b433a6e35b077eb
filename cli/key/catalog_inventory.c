/* The catalog of an administrator or auditor: pages of the inventory. */
#include "cli/key/catalog.h"

static enum err fetch_page(struct catalog *catalog, Craton__InventoryRequest *body, Craton__Reply **out, struct complaint *complaint)
{
	return admin_read_page(&catalog->admin, &catalog->connection, catalog->slots != NULL, REQUEST_FOR(inventory, body), out, complaint);
}

static enum err fetch_slots(struct catalog *catalog, struct complaint *complaint)
{
	Craton__InventoryRequest body = CRATON__INVENTORY_REQUEST__INIT;
	Craton__Reply *reply = NULL;
	body.subject = CRATON__INVENTORY_SUBJECT__INVENTORY_SLOTS;
	enum err err = fetch_page(catalog, &body, &reply, complaint);
	if (err != ERR_OK)
		return err;
	catalog->slots = reply;
	return reply->inventory->slots ? ERR_OK : complain(complaint, ERR_MALFORMED, "the node's reply has no slots; compare the versions of craton and cratond");
}

static enum err open_inventory(const struct options *options, bool needs_current, struct catalog *out, struct complaint *complaint)
{
	*out = (struct catalog){ .is_inventory = true };
	if (admin_conf_open(options->conf, IDENTITY_AUDITOR, &out->admin, complaint) != ERR_OK)
		return ERR_REFUSED;
	out->admin.needs_current = needs_current;
	enum err err = fetch_slots(out, complaint);
	if (err != ERR_OK)
		return err;
	admin_learn_members(&out->admin, NULL, NULL);
	out->flush = audit_flush_members(&out->admin);
	return ERR_OK;
}

enum err catalog_open_inventory(const struct options *options, struct catalog *out, struct complaint *complaint)
{
	return open_inventory(options, false, out, complaint);
}

enum err catalog_open_current(const struct options *options, struct catalog *out, struct complaint *complaint)
{
	return open_inventory(options, true, out, complaint);
}

/* The object takes the entry's attributes and history. */
static struct key_object take_entry(Craton__InventoryEntry *entry, bool is_destroyed)
{
	struct key_object object = { .slot = entry->slot, .place = entry->place, .attributes = { entry->attributes, entry->n_attributes }, .history = entry->history,
		                     .is_destroyed = is_destroyed, .destroyed_ms = entry->destroyed_ms, .expires_ms = entry->expires_ms,
		                     .is_alone = entry->is_alone, .backup_state = entry->in_backup };
	id_from_bytes(&object.id, entry->id.data, entry->id.len);
	entry->attributes = NULL;
	entry->n_attributes = 0;
	entry->history = NULL;
	return object;
}

static enum err walk_slot(struct catalog *catalog, uint32_t slot, const struct catalog_query *query, catalog_visitor *visit, void *context,
                          struct complaint *complaint)
{
	struct attribute_list match;
	if (attributes_from_template(query->match, query->match_count, &match) != CKR_OK)
		return complain(complaint, ERR_NO_MEMORY, "out of memory");
	Craton__InventoryRequest body = CRATON__INVENTORY_REQUEST__INIT;
	struct id after_id = { { 0 } };
	size_t left = query->count_max ? query->count_max : SIZE_MAX;
	body.subject = query->is_destroyed ? CRATON__INVENTORY_SUBJECT__INVENTORY_DESTROYED : CRATON__INVENTORY_SUBJECT__INVENTORY_OBJECTS;
	body.slot = slot;
	body.match = match.items;
	body.n_match = match.count;
	body.after_id = (ProtobufCBinaryData){ ID_SIZE, after_id.bytes };
	enum err err = ERR_OK;
	for (bool has_more = true; err == ERR_OK && has_more && left;) {
		Craton__Reply *reply = NULL;
		body.count_max = left < UINT32_MAX ? (uint32_t)left : 0;
		err = fetch_page(catalog, &body, &reply, complaint);
		if (err != ERR_OK)
			break;
		const Craton__InventoryPage *page = reply->inventory;
		for (size_t i = 0; err == ERR_OK && left && i < page->n_entries; i++, left--) {
			struct key_object object = take_entry(page->entries[i], query->is_destroyed);
			err = visit(context, &object, complaint);
			key_object_finish(&object);
		}
		has_more = page->more;
		body.after = page->after;
		id_from_bytes(&after_id, page->after_id.data, page->after_id.len);
		reply_free(reply);
	}
	attribute_list_finish(&match);
	return err;
}

enum err catalog_walk_inventory(struct catalog *catalog, const struct catalog_query *query, catalog_visitor *visit, void *context, struct complaint *complaint)
{
	const Craton__SlotListReply *slots = catalog->slots->inventory->slots;
	if (query->slot || (!query->match_count && !query->is_destroyed))
		return walk_slot(catalog, query->slot, query, visit, context, complaint);
	enum err err = ERR_OK;
	for (size_t i = 0; err == ERR_OK && i < slots->n_list; i++)
		err = walk_slot(catalog, slots->list[i]->slot, query, visit, context, complaint);
	return err;
}
