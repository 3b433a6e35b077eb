#include "store/object/history.h"
#include "store/parts.h"
#include "common/cryptoki/key/key_state.h"
#include <stdio.h>
#include <string.h>

/* ---- rows */

enum err history_read_at(struct database *database, uint64_t place, struct packed_history *out)
{
	out->size = 0;

	sqlite3_stmt *statement = DATABASE_BIND(database, HISTORY_READ, SQL_INT(place));
	enum err err = database_step(database, statement);
	if (err == ERR_OK) {
		size_t size = (size_t)sqlite3_column_bytes(statement, 0);
		if (size <= sizeof out->data && column_exactly(statement, 0, out->data, size))
			out->size = size;
		else
			err = ERR_DAMAGED;
	}

	sqlite3_reset(statement);
	return err == ERR_NOT_FOUND ? ERR_OK : err;
}

enum err history_add_at(struct directory *directory, uint64_t place, const struct bytes *packed)
{
	struct hash hash;
	if (directory->level < HISTORY_LEVEL || packed->size == 0)
		return ERR_OK;

	numbered_row_hash(&directory->key, HISTORY_TABLE, place, packed, &hash);
	hash_add(&directory->state.digest, &hash);
	return DATABASE_RUN(&directory->writer, HISTORY_ADD, SQL_INT(place),
	                    SQL_BLOB(packed->data, packed->size), SQL_HASH(&hash));
}

/* Deletes rows of the table `history`. The statement `hashes` selects their hashes, which are
 * subtracted from the directory's digest, and `removal` deletes them. Both statements get `number`
 * as their parameter. */
static enum err remove_rows(struct directory *directory, enum statement hashes,
                            enum statement removal, uint64_t number)
{
	sqlite3_stmt *statement = DATABASE_BIND(&directory->writer, hashes, SQL_INT(number));
	enum err err = table_subtract_rows(directory, statement, 0, NULL);
	if (err != ERR_OK)
		return err;

	return DATABASE_RUN(&directory->writer, removal, SQL_INT(number));
}

static enum err replace_at(struct directory *directory, uint64_t place, const struct bytes *packed)
{
	enum err err = remove_rows(directory, HISTORY_HASH, HISTORY_REMOVE, place);
	return err == ERR_OK ? history_add_at(directory, place, packed) : err;
}

static enum err find_place(struct directory *directory, uint32_t slot, const struct id *id,
                           uint64_t *place)
{
	return database_read_number(
		&directory->writer,
		DATABASE_BIND(&directory->writer, HISTORY_PLACE, SQL_INT(slot), SQL_ID(id)), place);
}

enum err history_read(struct directory *directory, uint32_t slot, const struct id *id,
                      struct packed_history *out)
{
	uint64_t place;
	out->size = 0;
	if (directory->level < HISTORY_LEVEL)
		return ERR_OK;

	enum err err = find_place(directory, slot, id, &place);
	return err == ERR_OK ? history_read_at(&directory->writer, place, out) : err;
}

enum err history_put(struct directory *directory, uint32_t slot, const struct id *id,
                     const struct bytes *packed)
{
	uint64_t place;
	if (directory->level < HISTORY_LEVEL)
		return ERR_OK;

	enum err err = find_place(directory, slot, id, &place);
	return err == ERR_OK ? replace_at(directory, place, packed) : err;
}

enum err history_remove(struct directory *directory, uint32_t slot, const struct id *id)
{
	return history_put(directory, slot, id, &(struct bytes){ NULL, 0 });
}

enum err history_remove_all(struct directory *directory, uint32_t slot)
{
	if (directory->level < HISTORY_LEVEL)
		return ERR_OK;
	return remove_rows(directory, HISTORY_HASHES_OF_SLOT, HISTORY_REMOVE_OF_SLOT, slot);
}

/* ---- contents */

static bool is_step_well_formed(const Craton__HistoryStep *step)
{
	return !step ||
	       (step->base.n_unknown_fields == 0 && strlen(step->client) <= HISTORY_TEXT_MAX &&
	        strlen(step->action) <= HISTORY_TEXT_MAX);
}

/* Returns true if `packed` is a valid history of an object. Unknown fields and overlong texts are
 * refused. This ensures that the history still fits into HISTORY_SIZE_MAX bytes when one of its
 * parts, such as the last use, is replaced later. */
bool history_is_well_formed(const struct bytes *packed)
{
	if (packed->size > HISTORY_SIZE_MAX)
		return false;

	Craton__ObjectHistory *history = craton__object_history__unpack(NULL, packed->size,
	                                                                packed->data);
	if (!history)
		return false;

	bool is_good = history->base.n_unknown_fields == 0 &&
	               is_step_well_formed(history->created) &&
	               is_step_well_formed(history->used) && is_step_well_formed(history->retired);
	craton__object_history__free_unpacked(history, NULL);
	return is_good;
}

struct history_step_buffer {
	Craton__HistoryStep message;
	char client[HISTORY_TEXT_MAX + 1], action[HISTORY_TEXT_MAX + 1];
};

static Craton__HistoryStep *fill_step(struct history_step_buffer *step, int64_t time_ms,
                                      const char *client, const char *action)
{
	craton__history_step__init(&step->message);
	snprintf(step->client, sizeof step->client, "%s", client);
	snprintf(step->action, sizeof step->action, "%s", action);

	step->message.time_ms = time_ms;
	step->message.client = step->client;
	step->message.action = step->action;
	return &step->message;
}

static Craton__HistoryStep *fill_step_of_entry(struct history_step_buffer *step,
                                               const struct directory *directory)
{
	const Craton__EventSource *source = directory->source;
	return fill_step(step, directory->now_ms, source ? source->client : "",
	                 source ? source->action : "");
}

static enum err pack_history(const Craton__ObjectHistory *history, struct packed_history *out)
{
	if (craton__object_history__get_packed_size(history) > sizeof out->data)
		return ERR_DAMAGED;
	out->size = craton__object_history__pack(history, out->data);
	return ERR_OK;
}

enum err history_note_creation(struct directory *directory, uint64_t place)
{
	struct history_step_buffer step;
	struct packed_history packed;
	Craton__ObjectHistory history = CRATON__OBJECT_HISTORY__INIT;
	history.created = fill_step_of_entry(&step, directory);
	history.added_index = directory->level >= BACKUP_MARK_LEVEL ? directory->index : 0;

	enum err err = pack_history(&history, &packed);
	if (err != ERR_OK)
		return err;

	return history_add_at(directory, place, &(struct bytes){ packed.data, packed.size });
}

/* A callback that puts `step` into `history`, which is a shallow copy of the stored history. It
 * returns false if there is nothing to change. */
typedef bool history_edit(const struct directory *directory, Craton__ObjectHistory *history,
                          Craton__HistoryStep *step);

static enum err edit_history(struct directory *directory, uint32_t slot, const struct id *id,
                             history_edit *edit, Craton__HistoryStep *step)
{
	uint64_t place;
	struct packed_history packed;
	if (directory->level < HISTORY_LEVEL)
		return ERR_OK;

	enum err err = find_place(directory, slot, id, &place);
	if (err == ERR_OK)
		err = history_read_at(&directory->writer, place, &packed);
	if (err != ERR_OK)
		return err == ERR_NOT_FOUND ? ERR_OK : err;

	Craton__ObjectHistory *stored = craton__object_history__unpack(NULL, packed.size,
	                                                               packed.data);
	if (!stored)
		return ERR_NO_MEMORY;

	Craton__ObjectHistory edited = *stored;
	if (edit(directory, &edited, step)) {
		err = pack_history(&edited, &packed);
		if (err == ERR_OK)
			err = replace_at(directory, place,
			                 &(struct bytes){ packed.data, packed.size });
	}

	craton__object_history__free_unpacked(stored, NULL);
	return err;
}

/* Records `step` as the object's last use, unless a later use is stored. A stored time in the
 * future came from a wrong clock. It is overwritten, because it would otherwise hide all uses until
 * then. */
static bool edit_use(const struct directory *directory, Craton__ObjectHistory *history,
                     Craton__HistoryStep *step)
{
	if (history->used && history->used->time_ms > step->time_ms &&
	    history->used->time_ms <= directory->now_ms)
		return false;

	history->used = step;
	return true;
}

enum err history_note_use(struct directory *directory, uint32_t slot, const struct id *id,
                          int64_t time_ms, const char *client, const char *action)
{
	struct history_step_buffer step;
	return edit_history(directory, slot, id, edit_use,
	                    fill_step(&step, time_ms, client, action));
}

static bool edit_retirement(const struct directory *directory, Craton__ObjectHistory *history,
                            Craton__HistoryStep *step)
{
	(void)directory;
	history->retired = step;
	return true;
}

enum err history_note_change(struct directory *directory, const Craton__Object *before,
                             const Craton__Object *after)
{
	struct history_step_buffer step;
	struct id id;
	struct attribute_list old_attributes = object_list(before);
	struct attribute_list attributes = object_list(after);
	bool is_producing = key_is_producing(&attributes);
	if (is_producing == key_is_producing(&old_attributes))
		return ERR_OK;
	if (!id_from_bytes(&id, after->id.data, after->id.len))
		return ERR_OK;

	/* A key that is put back into use loses its record of retirement. */
	Craton__HistoryStep *retired = is_producing ? NULL : fill_step_of_entry(&step, directory);
	return edit_history(directory, after->slot, &id, edit_retirement, retired);
}

enum err directory_has_retirement(struct directory *directory, uint32_t slot, const struct id *id,
                                  bool *is_retired)
{
	struct database *reader = nullptr;
	struct packed_history packed;
	uint64_t place;

	enum err err = readers_begin(directory->readers, &reader);
	if (err == ERR_OK)
		err = database_read_number(
			reader, DATABASE_BIND(reader, HISTORY_PLACE, SQL_INT(slot), SQL_ID(id)),
			&place);
	if (err == ERR_OK)
		err = history_read_at(reader, place, &packed);
	readers_return(directory->readers, reader);
	if (err != ERR_OK)
		return err;

	Craton__ObjectHistory *history = craton__object_history__unpack(nullptr, packed.size,
	                                                                packed.data);
	if (!history)
		return ERR_NO_MEMORY;

	*is_retired = history->retired != nullptr;
	craton__object_history__free_unpacked(history, nullptr);
	return ERR_OK;
}
