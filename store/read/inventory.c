#include "common/base/array.h"
#include "common/base/clock.h"
#include "store/cluster/backup_mark.h"
#include "store/object/destroyed.h"
#include "store/object/history.h"
#include "store/object/master_keys.h"
#include "store/parts.h"
#include "store/object/resident_private.h"
#include "store/sql/search.h"
#include "common/cryptoki/attribute/attribute_match.h"
#include "common/messages/bytes.h"
#include "common/cryptoki/key/key_state.h"
#include "common/cryptoki/key/kmip_head.h"
#include <stdlib.h>
#include <string.h>

/* The most bytes of entries on a page, unless a single entry is larger. */
#define PAGE_SIZE_MAX (3u << 19)

/* The most work for one page. Each row that is read counts 1, and each object that is unpacked and
 * compared counts OBJECT_WORK more. */
#define PAGE_WORK_MAX 32768
#define OBJECT_WORK 8

static const CK_ATTRIBUTE_TYPE shown_types[] = { KEY_INVENTORY_ATTRIBUTES, CKA_CRATON_KMIP_ID,
	                                         CKA_CRATON_ROTATE_AFTER, CKA_CRATON_HAS_PERIOD };

struct inventory_query {
	const Craton__InventoryRequest *request;
	struct attribute_list match;
	struct match_cache cache;
	struct slot_record *slots; /* sorted by id */
	size_t slot_count;
	struct database *reader;
	uint64_t backup_index; /* the log index of the latest backup, or 0 */
	uint64_t kept_index;   /* the same, or lower if that backup may be lost */
	uint64_t second_index; /* the log index of the backup before it, or 0 */
	bool has_no_backup;
	struct schedule_memo memo;
	size_t count_max, size, work;
	Craton__InventoryPage *page;
};

/* ---- entries */

static bool is_shown(CK_ATTRIBUTE_TYPE type)
{
	for (size_t i = 0; i < COUNT(shown_types); i++)
		if (shown_types[i] == type)
			return true;
	return false;
}

/* If the object is a KMIP object, adds a summary of its KMIP record to `shown`. The rest of the
 * record is only for KMIP clients. CKA_TOKEN is added too, because kmip_head_of_object needs it to
 * read the summary. */
static enum err copy_kmip_summary(const Craton__Object *object, struct attribute_list *shown)
{
	struct attribute_list attributes = object_list(object);
	struct kmip_head head;
	if (!kmip_head_of_object(&attributes, &head))
		return ERR_OK;

	/* Never mark a secret key's KMIP record as extended (format 2) in the summary. `craton key`
	 * of release 0.4.0 does not know that format, and would mistake the key for a master
	 * key. */
	if (attribute_list_ulong(&attributes, CKA_CLASS, CKO_DATA) == CKO_SECRET_KEY)
		head.is_extended = false;

	struct buf summary;
	buf_init(&summary, KMIP_RECORD_SIZE_MAX);
	kmip_record_summarize(attribute_list_bytes(&attributes, CKA_CRATON_KMIP), &head, &summary);

	enum err err = ERR_NO_MEMORY;
	if (!summary.failed)
		err = attribute_list_set(shown, CKA_CRATON_KMIP, summary.data, summary.size);
	buf_finish(&summary);
	return err == ERR_OK ? attribute_list_set_bool(shown, CKA_TOKEN, true) : err;
}

static enum err copy_shown(const Craton__Object *object, Craton__InventoryEntry *entry)
{
	struct attribute_list shown = { 0 };
	enum err err = copy_kmip_summary(object, &shown);
	for (size_t i = 0; err == ERR_OK && i < object->n_attributes; i++) {
		const Craton__Attribute *attribute = object->attributes[i];
		if (is_shown(attribute->type))
			err = attribute_list_set(&shown, attribute->type, attribute->value.data,
			                         attribute->value.len);
	}

	entry->attributes = shown.items;
	entry->n_attributes = shown.count;
	return err;
}

static enum err copy_identity(const Craton__Object *object, Craton__InventoryEntry *entry)
{
	Craton__ResidentRecord *record;
	enum err err = resident_read_record(object, &record);
	if (err != ERR_OK)
		return err == ERR_MALFORMED ? ERR_OK : err;

	if (!wire_set_bytes(&entry->resident_identity, record->identity.data, record->identity.len))
		err = ERR_NO_MEMORY;
	craton__resident_record__free_unpacked(record, NULL);
	return err;
}

/* Appends an entry for `object` to the page, which owns it, and points *out to it. Returns ERR_BUSY
 * if the entry does not fit, so that the next page must begin with this object. */
static enum err add_entry(struct inventory_query *inventory, const Craton__Object *object,
                          const struct bytes *history, Craton__InventoryEntry **out)
{
	Craton__InventoryPage *page = inventory->page;
	Craton__InventoryEntry *entry = *out = malloc(sizeof *entry);
	if (!entry)
		return ERR_NO_MEMORY;

	craton__inventory_entry__init(entry);
	entry->slot = object->slot;
	entry->history = craton__object_history__unpack(NULL, history->size, history->data);
	enum err err = entry->history && wire_set_bytes(&entry->id, object->id.data, object->id.len)
	                       ? copy_shown(object, entry)
	                       : ERR_NO_MEMORY;
	if (err == ERR_OK && object_is_resident(object))
		err = copy_identity(object, entry);

	inventory->size += craton__inventory_entry__get_packed_size(entry);
	if (err == ERR_OK && page->n_entries && inventory->size > PAGE_SIZE_MAX)
		err = ERR_BUSY;

	if (err == ERR_OK)
		page->entries[page->n_entries++] = entry;
	else
		craton__inventory_entry__free_unpacked(entry, NULL);
	return err;
}

static bool is_full(const struct inventory_query *inventory)
{
	return inventory->page->n_entries == inventory->count_max ||
	       inventory->work >= PAGE_WORK_MAX;
}

static bool compare_object(struct inventory_query *inventory, const Craton__Object *object)
{
	struct attribute_list attributes = object_list(object);
	inventory->work += OBJECT_WORK;
	return attributes_match(&attributes, &inventory->match, &inventory->cache);
}

/* ---- objects */

/* Sets entry->is_alone if no other object of the slot has the CKA_ID or label that would link this
 * key to related keys. The client then need not search for the other half of a pair, or for other
 * versions of a secret key. The check is skipped for a secret key that may still encrypt, wrap or
 * sign. */
static enum err mark_if_alone(const struct inventory_query *inventory,
                              Craton__InventoryEntry *entry)
{
	uint64_t count;
	struct attribute_list attributes = { entry->attributes, entry->n_attributes };
	const Craton__Attribute *link = key_find_link(&attributes);
	if (!link || (attribute_list_ulong(&attributes, CKA_CLASS, CKO_DATA) == CKO_SECRET_KEY &&
	              key_is_producing(&attributes)))
		return ERR_OK;

	struct search_key key = { link->type, search_hash((struct bytes){ link->value.data,
		                                                          link->value.len }) };
	enum err err = search_count_rows(inventory->reader, entry->slot, &key, 2, &count);
	entry->is_alone = count == 1;
	return err;
}

/* Tells whether the backup with the log index `index`, which has the object, has it as it is. */
static Craton__InBackup compare_with_index(const struct slot_record *slot, uint64_t version,
                                           uint64_t index)
{
	return version > index || slot->undeleted_index > index ? CRATON__IN_BACKUP__IN_BACKUP_OLDER
	                                                        : CRATON__IN_BACKUP__IN_BACKUP_HAS;
}

/* Tells whether the latest backup has the object, an older version of it, or none. `added_index`
 * and `version` are the log indexes of the object's creation and of its last change. An
 * `added_index` of 0 means that the object is older than every recorded backup. An undelete counts
 * as a change, and not as a creation. The backup has such an object at least as a destroyed one,
 * which can be undeleted for a whole grace period after a restore. If the latest backup may be
 * lost, the comparison is with the latest one that is kept. */
static Craton__InBackup compare_with_backup(const struct inventory_query *inventory,
                                            const struct slot_record *slot, uint64_t added_index,
                                            uint64_t version)
{
	if (inventory->has_no_backup || added_index > inventory->backup_index)
		return CRATON__IN_BACKUP__IN_BACKUP_LACKS;

	uint64_t index = inventory->kept_index;
	if (!index || added_index > index)
		return CRATON__IN_BACKUP__IN_BACKUP_UNKNOWN;
	return compare_with_index(slot, version, index);
}

/* Works like compare_with_backup, for the backup before the latest one. */
static Craton__InBackup compare_with_second_backup(const struct inventory_query *inventory,
                                                   const struct slot_record *slot,
                                                   uint64_t added_index, uint64_t version)
{
	uint64_t index = inventory->second_index;
	if (!index)
		return CRATON__IN_BACKUP__IN_BACKUP_UNKNOWN;
	if (added_index > index)
		return CRATON__IN_BACKUP__IN_BACKUP_LACKS;
	return compare_with_index(slot, version, index);
}

static enum err add_schedule(struct inventory_query *inventory, const Craton__Object *object,
                             Craton__InventoryEntry *entry)
{
	struct key_schedule schedule;
	enum err err = master_read_schedule(inventory->reader, object, clock_wall_ms(),
	                                    &inventory->memo, &schedule);
	if (err != ERR_OK || !schedule.period_s)
		return err;

	uint8_t value[KEY_SCHEDULE_SIZE];
	key_schedule_encode(&schedule, value);

	struct attribute_list shown = { entry->attributes, entry->n_attributes };
	err = attribute_list_set(&shown, CKA_CRATON_SCHEDULE, value, sizeof value);
	entry->attributes = shown.items;
	entry->n_attributes = shown.count;
	return err;
}

static enum err add_object(struct inventory_query *inventory, const struct slot_record *slot,
                           const Craton__Object *object, uint64_t place, uint64_t version)
{
	struct packed_history history;
	Craton__InventoryEntry *entry = NULL;
	history.size = 0;

	enum err err = inventory->page->keeps_history
	                       ? history_read_at(inventory->reader, place, &history)
	                       : ERR_OK;
	if (err == ERR_OK)
		err = add_entry(inventory, object, &(struct bytes){ history.data, history.size },
		                &entry);
	if (err == ERR_OK)
		err = add_schedule(inventory, object, entry);
	if (err != ERR_OK)
		return err;

	entry->place = place;
	entry->in_backup = compare_with_backup(inventory, slot, entry->history->added_index,
	                                       version);
	entry->in_second_backup = compare_with_second_backup(inventory, slot,
	                                                     entry->history->added_index, version);
	return mark_if_alone(inventory, entry);
}

static int compare_slot(const void *id, const void *record)
{
	uint64_t wanted = *(const uint64_t *)id, slot = ((const struct slot_record *)record)->slot;
	return (wanted > slot) - (wanted < slot);
}

/* Returns the slot's record, or NULL if the request is for another slot or the slot does not exist.
 * An object's row can name a slot that does not exist, because the objects of a removed slot stay
 * in the table for as long as they can be undeleted. */
static const struct slot_record *find_listed_slot(const struct inventory_query *inventory,
                                                  uint64_t slot)
{
	if (!inventory->slot_count ||
	    (inventory->request->slot && inventory->request->slot != slot))
		return NULL;
	return bsearch(&slot, inventory->slots, inventory->slot_count, sizeof *inventory->slots,
	               compare_slot);
}

/* Adds the object in the current row to the page, if it matches the request. The row's columns are
 * the rowid (place), id, slot, body and version. */
static enum err visit_row(struct inventory_query *inventory, sqlite3_stmt *statement)
{
	inventory->work++;
	const struct slot_record *slot = find_listed_slot(inventory, column_u64(statement, 2));
	if (!slot)
		return ERR_OK;

	Craton__Object *object = column_unpack(statement, 3, &craton__object__descriptor);
	if (!object)
		return ERR_NO_MEMORY;

	enum err err = compare_object(inventory, object)
	                       ? add_object(inventory, slot, object, column_u64(statement, 0),
	                                    column_u64(statement, 4))
	                       : ERR_OK;

	craton__object__free_unpacked(object, NULL);
	return err;
}

/* Returns the query for the rows to examine. If the request names a slot and a searchable
 * attribute, such as a label, the search index gives the rows in the order of their ids. Otherwise
 * all rows are read in the order of creation. */
static sqlite3_stmt *select_rows(const struct inventory_query *inventory, const struct id *after_id)
{
	const Craton__InventoryRequest *request = inventory->request;
	struct search_key keys[SEARCH_KEYS_MAX];
	if (request->slot && search_keys(&inventory->match, keys))
		return DATABASE_BIND(inventory->reader, INVENTORY_SEARCH, SQL_INT(request->slot),
		                     SQL_INT(keys[0].type), SQL_INT(keys[0].value),
		                     SQL_ID(after_id));
	return DATABASE_BIND(inventory->reader, INVENTORY_FROM, SQL_INT(request->after),
	                     SQL_INT(request->slot));
}

static enum err walk_rows(struct inventory_query *inventory)
{
	struct id after_id = { { 0 } };
	id_from_bytes(&after_id, inventory->request->after_id.data,
	              inventory->request->after_id.len);
	struct id last_id = after_id;

	sqlite3_stmt *statement = select_rows(inventory, &after_id);
	enum err err = ERR_OK;
	while (err == ERR_OK && (err = database_step(inventory->reader, statement)) == ERR_OK) {
		err = is_full(inventory) ? ERR_BUSY : visit_row(inventory, statement);
		if (err == ERR_OK && !column_id(statement, 1, &last_id))
			err = ERR_DAMAGED;
		if (err == ERR_OK)
			inventory->page->after = column_u64(statement, 0);
	}

	sqlite3_reset(statement);
	if (!wire_set_bytes(&inventory->page->after_id, last_id.bytes, ID_SIZE))
		return ERR_NO_MEMORY;
	return err == ERR_NOT_FOUND ? ERR_OK : err;
}

static enum err list_objects(struct inventory_query *inventory, struct directory *directory)
{
	struct backup_mark mark = { .backup_index = 0 };
	enum err err = directory_backup_mark(directory, &mark);
	inventory->backup_index = mark.backup_index;
	inventory->kept_index = mark.kept_index;
	inventory->second_index = mark.second_index;
	inventory->has_no_backup = directory_level(directory) >= BACKUP_LEVEL &&
	                           directory_find_setting(directory, SETTING_BACKUP) ==
	                                   ERR_NOT_FOUND;

	if (err == ERR_OK)
		err = readers_begin(directory->readers, &inventory->reader);
	if (err == ERR_OK)
		err = walk_rows(inventory);
	readers_return(directory->readers, inventory->reader);
	return err;
}

/* ---- destroyed objects, and slots */

static enum err visit_destroyed(void *context, const Craton__Destroyed *destroyed)
{
	struct inventory_query *inventory = context;
	Craton__InventoryEntry *entry = NULL;
	if (is_full(inventory))
		return ERR_BUSY;

	if (compare_object(inventory, destroyed->object)) {
		enum err err = add_entry(
			inventory, destroyed->object,
			&(struct bytes){ destroyed->history.data, destroyed->history.len }, &entry);
		if (err != ERR_OK)
			return err;
		entry->place = destroyed->number;
		entry->destroyed_ms = destroyed->destroyed_ms;
		entry->expires_ms = destroyed->expires_ms;

		char *used_by = strdup(destroyed->used_by);
		if (!used_by)
			return ERR_NO_MEMORY;
		entry->used_by = used_by;
	}

	inventory->page->after = destroyed->number;
	return ERR_OK;
}

static enum err list_slots(const struct inventory_query *inventory)
{
	Craton__SlotListReply *slots = malloc(sizeof *slots);
	if (!slots)
		return ERR_NO_MEMORY;

	craton__slot_list_reply__init(slots);
	inventory->page->slots = slots;
	slots->list = calloc(inventory->slot_count + 1, sizeof(Craton__SlotInfo *));

	for (size_t i = 0; slots->list && i < inventory->slot_count; i++) {
		Craton__SlotInfo *slot = malloc(sizeof *slot);
		if (!slot)
			return ERR_NO_MEMORY;
		craton__slot_info__init(slot);
		slots->list[slots->n_list++] = slot;
		slot->slot = inventory->slots[i].slot;
		slot->label = strdup(inventory->slots[i].label);
		slot->serial = strdup(inventory->slots[i].serial);
		if (!slot->label || !slot->serial)
			return ERR_NO_MEMORY;
	}
	return slots->list ? ERR_OK : ERR_NO_MEMORY;
}

/* ---- a page */

/* Copies the request's search template. It may have only attributes that the inventory shows,
 * because a search by any other would let the client confirm guesses of its value. */
static enum err take_match(struct inventory_query *inventory)
{
	const Craton__InventoryRequest *request = inventory->request;
	for (size_t i = 0; i < request->n_match; i++)
		if (!is_shown(request->match[i]->type))
			return ERR_MALFORMED;

	enum err err = attribute_list_copy(&inventory->match, request->match, request->n_match);
	return err == ERR_OK || err == ERR_NO_MEMORY ? err : ERR_MALFORMED;
}

static enum err fill_page(struct inventory_query *inventory, struct directory *directory)
{
	const Craton__InventoryRequest *request = inventory->request;
	switch (request->subject) {
	case CRATON__INVENTORY_SUBJECT__INVENTORY_OBJECTS:
		return list_objects(inventory, directory);
	case CRATON__INVENTORY_SUBJECT__INVENTORY_DESTROYED:
		return find_listed_slot(inventory, request->slot)
		               ? directory_destroyed_objects(directory, request->slot,
		                                             request->after, visit_destroyed,
		                                             inventory)
		               : ERR_OK;
	case CRATON__INVENTORY_SUBJECT__INVENTORY_SLOTS:
		return list_slots(inventory);
	default:
		return ERR_MALFORMED;
	}
}

enum err directory_inventory(struct directory *directory, const Craton__InventoryRequest *request,
                             Craton__InventoryPage **out)
{
	struct inventory_query inventory = { .request = request,
		                             .count_max = INVENTORY_ENTRIES_MAX };
	Craton__InventoryPage *page = inventory.page = malloc(sizeof *page);
	*out = NULL;
	if (!page)
		return ERR_NO_MEMORY;

	if (request->count_max && request->count_max < inventory.count_max)
		inventory.count_max = request->count_max;

	craton__inventory_page__init(page);
	page->keeps_history = directory_level(directory) >= HISTORY_LEVEL;
	page->entries = calloc(inventory.count_max, sizeof(Craton__InventoryEntry *));

	enum err err = page->entries ? take_match(&inventory) : ERR_NO_MEMORY;
	if (err == ERR_OK)
		err = directory_slots(directory, &inventory.slots, &inventory.slot_count);
	if (err == ERR_OK)
		err = fill_page(&inventory, directory);
	page->more = err == ERR_BUSY;

	attribute_list_finish(&inventory.match);
	free(inventory.slots);

	if (err != ERR_OK && !page->more) {
		craton__inventory_page__free_unpacked(page, NULL);
		return err;
	}
	*out = page;
	return ERR_OK;
}
