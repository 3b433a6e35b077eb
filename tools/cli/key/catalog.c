#include "tools/cli/key/catalog.h"
#include "tools/cli/advice.h"
#include "common/cryptoki/key/key_period.h"
#include "common/cryptoki/key/resident_key.h"
#include "tools/cli/slot/slots.h"
#include <stdlib.h>
#include <string.h>

#define READ_ATTEMPTS_MAX 8

/* ---- for an administrator or auditor: pages of the inventory */

static enum err fetch_page(struct catalog *catalog, Craton__InventoryRequest *body,
                           Craton__Reply **out, struct complaint *complaint)
{
	return admin_read_page(&catalog->admin, &catalog->connection, catalog->slots != NULL,
	                       REQUEST_FOR(inventory, body), out, complaint);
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
	return reply->inventory->slots ? ERR_OK
	                               : complain(complaint, ERR_MALFORMED,
	                                          "the node's reply has no slots; compare the "
	                                          "versions of craton and cratond");
}

static enum err open_inventory(const struct options *options, bool needs_current,
                               struct catalog *out, struct complaint *complaint)
{
	if (admin_conf_open(options->conf, IDENTITY_AUDITOR, &out->admin, complaint) != ERR_OK)
		return ERR_REFUSED;
	out->admin.needs_current = needs_current;
	enum err err = fetch_slots(out, complaint);
	if (err != ERR_OK)
		return err;
	(void)admin_learn_members(&out->admin, NULL, NULL); /* the members of the file have to do */
	out->flush = audit_flush_members(&out->admin);
	return ERR_OK;
}

/* The object takes the entry's attributes and history. */
static struct key_object take_entry(Craton__InventoryEntry *entry, bool is_destroyed)
{
	struct key_object object = { .slot = entry->slot,
		                     .place = entry->place,
		                     .attributes = { entry->attributes, entry->n_attributes },
		                     .history = entry->history,
		                     .is_destroyed = is_destroyed,
		                     .destroyed_ms = entry->destroyed_ms,
		                     .expires_ms = entry->expires_ms,
		                     .is_used_since = *entry->used_by,
		                     .is_alone = entry->is_alone,
		                     .backup_state = entry->in_backup };
	id_from_bytes(&object.id, entry->id.data, entry->id.len);
	entry->attributes = NULL;
	entry->n_attributes = 0;
	entry->history = NULL;
	return object;
}

/* Gives a resident key the attribute that a client would read through the module. */
static enum err add_holders(const Craton__InventoryEntry *entry, struct key_object *object,
                            struct complaint *complaint)
{
	if (entry->resident_identity.len != RESIDENT_IDENTITY_SIZE)
		return ERR_OK;

	struct buf value;
	buf_init(&value, ATTRIBUTE_SIZE_MAX);
	buf_add(&value, entry->resident_identity.data, RESIDENT_IDENTITY_SIZE);
	for (size_t i = 0; entry->holders && i < entry->holders->n_nodes; i++) {
		if (i > 0)
			buf_add_u8(&value, ',');
		buf_add(&value, entry->holders->nodes[i], strlen(entry->holders->nodes[i]));
	}

	enum err err = ERR_NO_MEMORY;
	if (!value.failed)
		err = attribute_list_set(&object->attributes, CKA_CRATON_RESIDENT, value.data,
		                         value.size);
	buf_finish(&value);
	return err == ERR_OK ? ERR_OK : complain(complaint, err, "out of memory");
}

static enum err walk_slot(struct catalog *catalog, uint32_t slot, const struct catalog_query *query,
                          catalog_visitor *visit, void *context, struct complaint *complaint)
{
	struct attribute_list match;
	if (attributes_from_template(query->match, query->match_count, &match) != CKR_OK)
		return complain(complaint, ERR_NO_MEMORY, "out of memory");
	Craton__InventoryRequest body = CRATON__INVENTORY_REQUEST__INIT;
	struct id after_id = { { 0 } };
	size_t left = query->count_max ? query->count_max : SIZE_MAX;
	body.subject = query->is_destroyed ? CRATON__INVENTORY_SUBJECT__INVENTORY_DESTROYED
	                                   : CRATON__INVENTORY_SUBJECT__INVENTORY_OBJECTS;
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
			struct key_object object = take_entry(page->entries[i],
			                                      query->is_destroyed);
			err = add_holders(page->entries[i], &object, complaint);
			if (err == ERR_OK)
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

static enum err walk_inventory(struct catalog *catalog, const struct catalog_query *query,
                               catalog_visitor *visit, void *context, struct complaint *complaint)
{
	const Craton__SlotListReply *slots = catalog->slots->inventory->slots;
	if (query->slot || (!query->match_count && !query->is_destroyed))
		return walk_slot(catalog, query->slot, query, visit, context, complaint);
	enum err err = ERR_OK;
	for (size_t i = 0; err == ERR_OK && i < slots->n_list; i++)
		err = walk_slot(catalog, slots->list[i]->slot, query, visit, context, complaint);
	return err;
}

/* ---- for a client: the objects of its slot, read through the module */

static CK_RV read_object(const struct key_session *session, struct key_object *object)
{
	static const CK_ATTRIBUTE_TYPE types[] = { KEY_INVENTORY_ATTRIBUTES, CKA_TOKEN,
		                                   CKA_CRATON_KMIP,          CKA_CRATON_KMIP_ID,
		                                   CKA_CRATON_RESIDENT,      CKA_CRATON_SCHEDULE,
		                                   CKA_CRATON_ROTATE_AFTER };
	char text[ID_TEXT_SIZE] = "";
	CK_RV rv = CKR_OK;

	/* A rotation may lengthen the label, or remove the schedule, after the sizes were read. But
	 * an attribute above ATTRIBUTE_SIZE_MAX fails at every attempt. */
	for (unsigned attempt = 0; attempt < READ_ATTEMPTS_MAX; attempt++) {
		rv = key_session_read(session, object->handle, KEY_TEMPLATE(types),
		                      &object->attributes);
		if (rv != CKR_BUFFER_TOO_SMALL && rv != CKR_ATTRIBUTE_TYPE_INVALID)
			break;
	}

	struct bytes unique_id = key_object_bytes(object, CKA_UNIQUE_ID);
	if (unique_id.size < sizeof text)
		memcpy(text, unique_id.data, unique_id.size);
	return rv != CKR_OK || id_parse(&object->id, text) ? rv : CKR_ATTRIBUTE_TYPE_INVALID;
}

static enum err walk_module(const struct key_session *session, const struct catalog_query *query,
                            catalog_visitor *visit, void *context, struct complaint *complaint)
{
	struct key_handles handles;
	enum err err = key_explain(key_slot_find(KEY_SLOT(session), (CK_ATTRIBUTE *)query->match,
	                                         query->match_count, &handles),
	                           complaint, "the slot cannot be searched");
	for (size_t i = 0;
	     err == ERR_OK && i < handles.count && (!query->count_max || i < query->count_max);
	     i++) {
		struct key_object object = { .slot = (uint32_t)session->slot,
			                     .place = i,
			                     .handle = handles.list[i] };
		CK_RV rv = read_object(session, &object);
		if (rv != CKR_OBJECT_HANDLE_INVALID) /* destroyed since the search */
			err = rv == CKR_OK ? visit(context, &object, complaint)
			                   : key_explain(rv, complaint,
			                                 "a key's attributes cannot be read");
		key_object_finish(&object);
	}
	free(handles.list);
	return err;
}

/* ---- either source */

enum err catalog_open(const struct options *options, enum catalog_source source,
                      const struct key_name *name, struct catalog *out, struct complaint *complaint)
{
	*out = (struct catalog){ .is_inventory = source != CATALOG_MODULE &&
		                                 source != CATALOG_CURRENT_MODULE };
	if (out->is_inventory) {
		enum err err = open_inventory(options, source == CATALOG_CURRENT_INVENTORY, out,
		                              complaint);
		if (err != ERR_REFUSED || source != CATALOG_ANY)
			return err;
		catalog_close(out);
	}
	enum err err = key_session_open(options, name, &out->session, complaint);
	if (err == ERR_OK && source == CATALOG_ANY)
		key_session_warn_if_stale(&out->session);
	return err == ERR_OK && source == CATALOG_CURRENT_MODULE
	               ? key_session_require_current(&out->session, complaint)
	               : err;
}

void catalog_close(struct catalog *catalog)
{
	if (catalog->admin.is_stale)
		fprintf(stderr, "craton: the member that answered has no majority, so recent "
		                "changes may be missing\n");
	admin_disconnect(&catalog->connection);
	reply_free(catalog->slots);
	admin_close(&catalog->admin);
	key_session_close(&catalog->session);
	*catalog = (struct catalog){ .is_inventory = false };
}

/* *slot is that of --slot, or 0. */
static enum err find_slot_of_uri(const Craton__SlotListReply *slots, const struct key_name *name,
                                 uint32_t *slot, struct complaint *complaint)
{
	uint32_t given = *slot;
	size_t count = 0;
	for (size_t i = 0; i < slots->n_list; i++) {
		const Craton__SlotInfo *info = slots->list[i];
		if ((!given || given == info->slot) &&
		    key_name_fits_slot(name, info->slot, info->label, info->serial)) {
			*slot = info->slot;
			count++;
		}
	}
	if (count > 1)
		return complain(complaint, ERR_CONFIG,
		                "the URI fits %zu slots; choose one with --slot", count);
	if (count == 0)
		return complain(complaint, ERR_CONFIG, "%s; `craton slot list` shows all slots",
		                given ? "the URI does not fit --slot" : "the URI fits no slot");
	return ERR_OK;
}

enum err catalog_choose_slot(struct catalog *catalog, const struct options *options,
                             const struct key_name *name, uint32_t *slot,
                             struct complaint *complaint)
{
	if (!catalog->is_inventory) {
		*slot = (uint32_t)catalog->session.slot;
		return ERR_OK;
	}
	const Craton__SlotListReply *slots = catalog->slots->inventory->slots;
	const Craton__SlotInfo *given = options->slot ? slot_named(slots, options->slot, complaint)
	                                              : NULL;
	*slot = given ? given->slot : 0;
	if (options->slot && !given)
		return ERR_CONFIG;

	enum err err = ERR_OK;
	if (name && key_name_has_slot(name)) {
		err = find_slot_of_uri(slots, name, slot, complaint);
	} else if (name && !given && !catalog->admin.is_stale) {
		/* it leaves 0 if the settings do not decide */
		(void)module_settings_choose_slot(&catalog->admin, NULL, slot,
		                                  &(struct complaint){ "" });
	}

	if (err == ERR_OK && *slot)
		advice_note_slot(*slot, catalog_get_slot_label(catalog, *slot));
	return err;
}

const char *catalog_get_slot_label(const struct catalog *catalog, uint32_t slot)
{
	if (!catalog->is_inventory)
		return catalog->session.slot_label;
	const Craton__SlotInfo *info = slot_with_id(catalog->slots->inventory->slots, slot);
	return info ? info->label : "";
}

void catalog_print_doubts(const struct catalog *catalog)
{
	if (catalog->flush.missing)
		fprintf(stderr, "craton: recent uses may be missing: no counts from %s\n",
		        catalog->flush.names);
}

enum err catalog_walk(struct catalog *catalog, const struct catalog_query *query,
                      catalog_visitor *visit, void *context, struct complaint *complaint)
{
	if (catalog->is_inventory)
		return walk_inventory(catalog, query, visit, context, complaint);
	return query->is_destroyed
	               ? ERR_OK
	               : walk_module(&catalog->session, query, visit, context, complaint);
}

enum err catalog_visit_object(struct catalog *catalog, const struct key_object *object,
                              catalog_visitor *visit, void *context, struct complaint *complaint)
{
	char text[ID_TEXT_SIZE];
	id_text(&object->id, text);
	const struct catalog_query query = { .slot = object->slot,
		                             .match = &(CK_ATTRIBUTE)KEY_ATTRIBUTE_TEXT(
						     CKA_UNIQUE_ID, text),
		                             .match_count = 1 };
	return catalog_walk(catalog, &query, visit, context, complaint);
}
