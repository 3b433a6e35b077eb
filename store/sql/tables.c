#include "store/object/history.h"
#include "store/parts.h"
#include "store/sql/search.h"
#include "common/messages/bytes.h"
#include <stdlib.h>

#define SLOT_BODY_MAX (1024 + SLOT_ACCESS_MAX * (SLOT_ACCESS_NAME_MAX + 16))

bool stored_object_is_private(const Craton__Object *object)
{
	struct attribute_list attributes = object_list(object);
	return attribute_list_bool(&attributes, CKA_PRIVATE, false);
}

static bool attributes_make_sense(const Craton__Object *object)
{
	if (object->n_attributes > ATTRIBUTES_MAX)
		return false;

	for (size_t i = 0; i < object->n_attributes; i++) {
		const Craton__Attribute *attribute = object->attributes[i];
		if (attribute->value.len > ATTRIBUTE_SIZE_MAX ||
		    (i && object->attributes[i - 1]->type >= attribute->type))
			return false;
	}
	return true;
}

/* Returns true if the directory may store `object`, and then sets *id to its id. An id of all zeros
 * is invalid. A search returns the objects with ids above a starting id, which is zero at first, so
 * it would never find that object. */
bool object_is_well_formed(const Craton__Object *object, struct id *id)
{
	if (!object || !object->slot)
		return false;
	if (!id_from_bytes(id, object->id.data, object->id.len))
		return false;

	return !id_is_zero(id) && attributes_make_sense(object);
}

enum err table_subtract_rows(struct directory *directory, sqlite3_stmt *statement, int column,
                             uint64_t *count)
{
	struct hash hash;
	enum err err;
	for (;;) {
		err = database_step(&directory->writer, statement);
		if (err != ERR_OK)
			break;
		if (!column_exactly(statement, column, hash.bytes, SHA256_SIZE))
			break;

		hash_subtract(&directory->state.digest, &hash);
		if (count)
			--*count;
	}
	sqlite3_reset(statement);

	if (err == ERR_OK)
		return ERR_DAMAGED;
	return err == ERR_NOT_FOUND ? ERR_OK : err;
}

/* Packs the object into a row. The caller frees `row->body`. */
static enum err object_to_row(const Craton__Object *object, uint64_t version,
                              struct object_row *row)
{
	ProtobufCBinaryData body;
	if (!wire_pack(&object->base, &body))
		return ERR_NO_MEMORY;

	*row = (struct object_row){ .slot = object->slot,
		                    .is_private = stored_object_is_private(object),
		                    .version = version,
		                    .body = { body.data, body.len } };
	id_from_bytes(&row->id, object->id.data, object->id.len);
	return ERR_OK;
}

/* Inserts or replaces the object's row with the statement `which`. Only OBJECT_PUT uses `place`, as
 * the rowid. */
static enum err write_object(struct directory *directory, enum statement which,
                             const struct object_row *row, const struct hash *hash, uint64_t place)
{
	return DATABASE_RUN(&directory->writer, which, SQL_INT(row->slot), SQL_ID(&row->id),
	                    SQL_INT(row->is_private), SQL_INT(row->version), SQL_HASH(hash),
	                    SQL_BLOB(row->body.data, row->body.size), SQL_INT(place));
}

/* Adds or removes the object's rows in the search index, as the statement `which` says. */
static enum err write_search(struct directory *directory, enum statement which, uint32_t slot,
                             const Craton__Object *object)
{
	struct search_key keys[SEARCH_KEYS_MAX];
	size_t count = search_object_keys(object, keys);

	enum err err = ERR_OK;
	for (size_t i = 0; err == ERR_OK && i < count; i++)
		err = DATABASE_RUN(&directory->writer, which, SQL_INT(slot), SQL_INT(keys[i].type),
		                   SQL_INT(keys[i].value),
		                   SQL_BLOB(object->id.data, object->id.len));
	return err;
}

/* Reads a stored object's version and hash, and the object itself unless `object` is NULL. Rows
 * are checked when they are stored and when the file is opened, so unpacking one can fail only for
 * lack of memory. */
static enum err read_object(struct directory *directory, uint32_t slot, const struct id *id,
                            uint64_t *version, struct hash *hash, Craton__Object **object)
{
	sqlite3_stmt *statement = DATABASE_BIND(&directory->writer, OBJECT_ROW, SQL_INT(slot),
	                                        SQL_ID(id));
	enum err err = database_step(&directory->writer, statement);
	if (err == ERR_OK) {
		*version = column_u64(statement, 0);
		if (!column_exactly(statement, 2, hash->bytes, SHA256_SIZE))
			err = ERR_DAMAGED;
	}

	if (err == ERR_OK && object) {
		*object = column_unpack(statement, 1, &craton__object__descriptor);
		err = *object ? ERR_OK : ERR_NO_MEMORY;
	}

	sqlite3_reset(statement);
	return err;
}

enum err table_object_find(struct directory *directory, uint32_t slot, const struct id *id,
                           uint64_t *version)
{
	struct hash hash;
	return read_object(directory, slot, id, version, &hash, NULL);
}

enum err table_object_read(struct directory *directory, uint32_t slot, const struct id *id,
                           Craton__Object **out)
{
	struct hash hash;
	uint64_t version;
	return read_object(directory, slot, id, &version, &hash, out);
}

static enum err add_object(struct directory *directory, enum statement which, uint32_t slot,
                           const Craton__Object *object, uint64_t version, uint64_t place)
{
	struct object_row row;
	struct hash hash;
	enum err err = object_to_row(object, version, &row);
	if (err != ERR_OK)
		return err;

	row.slot = slot;
	object_row_hash(&directory->key, &row, &hash);
	err = write_object(directory, which, &row, &hash, place);
	if (err == ERR_OK && which == OBJECT_ADD)
		err = history_note_creation(
			directory, (uint64_t)sqlite3_last_insert_rowid(directory->writer.db));
	if (err == ERR_OK)
		err = write_search(directory, directory->defers_search ? SEARCH_DEFER : SEARCH_ADD,
		                   slot, object);

	hash_add(&directory->state.digest, &hash);
	directory->state.objects++;
	free((void *)(uintptr_t)row.body.data);
	return err;
}

enum err table_object_add(struct directory *directory, const Craton__Object *object,
                          uint64_t version)
{
	return add_object(directory, OBJECT_ADD, object->slot, object, version, 0);
}

enum err table_object_put(struct directory *directory, uint32_t slot, const Craton__Object *object,
                          uint64_t version, uint64_t place)
{
	return add_object(directory, OBJECT_PUT, slot, object, version, place);
}

enum err table_object_change(struct directory *directory, const Craton__Object *object,
                             uint64_t version)
{
	struct object_row row;
	struct hash old, hash;
	uint64_t old_version;
	Craton__Object *before = NULL;
	enum err err = object_to_row(object, version, &row);
	if (err != ERR_OK)
		return err;

	object_row_hash(&directory->key, &row, &hash);
	err = read_object(directory, row.slot, &row.id, &old_version, &old, &before);
	if (err == ERR_OK)
		err = write_search(directory, SEARCH_REMOVE, row.slot, before);
	if (err == ERR_OK)
		err = write_object(directory, OBJECT_CHANGE, &row, &hash, 0);
	if (err == ERR_OK)
		err = write_search(directory, SEARCH_ADD, row.slot, object);
	if (err == ERR_OK)
		err = history_note_change(directory, before, object);
	if (err == ERR_OK) {
		hash_subtract(&directory->state.digest, &old);
		hash_add(&directory->state.digest, &hash);
	}

	craton__object__free_unpacked(before, NULL);
	free((void *)(uintptr_t)row.body.data);
	return err;
}

enum err table_object_remove(struct directory *directory, uint32_t slot, const struct id *id)
{
	struct hash hash;
	uint64_t version;
	Craton__Object *before = NULL;

	enum err err = read_object(directory, slot, id, &version, &hash, &before);
	if (err == ERR_OK)
		err = write_search(directory, SEARCH_REMOVE, slot, before);
	if (err == ERR_OK)
		err = history_remove(directory, slot, id);
	craton__object__free_unpacked(before, NULL);
	if (err != ERR_OK)
		return err;

	hash_subtract(&directory->state.digest, &hash);
	directory->state.objects--;
	return DATABASE_RUN(&directory->writer, OBJECT_REMOVE, SQL_INT(slot), SQL_ID(id));
}

enum err table_objects_remove_all(struct directory *directory, uint32_t slot)
{
	struct database *writer = &directory->writer;
	enum err err = table_subtract_rows(directory,
	                                   DATABASE_BIND(writer, OBJECTS_OF_SLOT, SQL_INT(slot)), 1,
	                                   &directory->state.objects);
	if (err == ERR_OK)
		err = history_remove_all(directory, slot);
	if (err == ERR_OK)
		err = DATABASE_RUN(writer, SEARCH_REMOVE_OF_SLOT, SQL_INT(slot));
	if (err == ERR_OK)
		err = DATABASE_RUN(writer, OBJECTS_REMOVE_OF_SLOT, SQL_INT(slot));
	return err;
}

/* Reads a slot's row. `hash` gets the row's stored hash, which a caller that replaces the row must
 * subtract from the directory's digest (the sum of all row hashes). `access` may be NULL. */
static enum err read_slot(struct directory *directory, uint32_t slot, struct slot_record *out,
                          struct slot_access *access, struct hash *hash)
{
	sqlite3_stmt *statement = DATABASE_BIND(&directory->writer, SLOT_READ, SQL_INT(slot));
	enum err err = database_step(&directory->writer, statement);
	if (err == ERR_OK && !column_exactly(statement, 1, hash->bytes, SHA256_SIZE))
		err = ERR_DAMAGED;
	if (err == ERR_OK && !slot_unpack_row(statement, out, access))
		err = ERR_NO_MEMORY;

	sqlite3_reset(statement);
	return err;
}

enum err table_slot_read(struct directory *directory, uint32_t slot, struct slot_record *out)
{
	struct slot_access access = { NULL, 0 };
	struct hash hash;
	uint64_t generation;
	if (slot_cache_get(&directory->slot_cache, slot, out, NULL, &generation))
		return ERR_OK;

	enum err err = read_slot(directory, slot, out, &access, &hash);
	if (err == ERR_OK && SLOT_IS_REMOVED(out))
		err = ERR_NOT_FOUND;
	if (err == ERR_OK)
		slot_cache_put(&directory->slot_cache, generation, out, &access);

	slot_access_finish(&access);
	return err;
}

enum err table_slot_access(struct directory *directory, uint32_t slot, struct slot_access *out)
{
	struct slot_record record;
	struct hash hash;
	uint64_t generation;
	*out = (struct slot_access){ NULL, 0 };

	if (slot_cache_get(&directory->slot_cache, slot, &record, out, &generation))
		return ERR_OK;
	return read_slot(directory, slot, &record, out, &hash);
}

/* Writes a slot's row, and updates the directory's digest. `before` is the hash of the row that is
 * replaced, or NULL for a new row. */
static enum err write_slot(struct directory *directory, const struct slot_record *slot,
                           const struct slot_access *access, const struct hash *before)
{
	struct hash hash;
	struct buf body;
	slot_cache_suspend(&directory->slot_cache);

	buf_init(&body, SLOT_BODY_MAX);
	enum err err = slot_pack(slot, access, &body);
	if (err == ERR_OK) {
		slot_row_hash(&directory->key, slot->slot, &(struct bytes){ body.data, body.size },
		              &hash);
		err = DATABASE_RUN(&directory->writer, SLOT_WRITE, SQL_INT(slot->slot),
		                   SQL_BLOB(body.data, body.size), SQL_HASH(&hash));
		if (before)
			hash_subtract(&directory->state.digest, before);
		hash_add(&directory->state.digest, &hash);
	}

	buf_finish(&body);
	return err;
}

enum err table_slot_add(struct directory *directory, const struct slot_record *slot,
                        const struct slot_access *access)
{
	return write_slot(directory, slot, access, NULL);
}

enum err table_slot_change(struct directory *directory, const struct slot_record *slot,
                           const struct slot_access *access)
{
	struct slot_record before;
	struct slot_access access_before = { NULL, 0 };
	struct hash hash;

	enum err err = read_slot(directory, slot->slot, &before, &access_before, &hash);
	if (err == ERR_OK)
		err = write_slot(directory, slot, access ? access : &access_before, &hash);

	slot_access_finish(&access_before);
	return err;
}

enum err table_slot_remove(struct directory *directory, uint32_t slot)
{
	return table_slot_change(directory, &(struct slot_record){ .slot = slot },
	                         &(struct slot_access){ NULL, 0 });
}

enum err table_slot_last(struct directory *directory, uint32_t *slot)
{
	uint64_t last; /* An empty table gives SQL's NULL, which reads as 0. */
	enum err err = database_read_number(
		&directory->writer, database_statement(&directory->writer, SLOT_LAST), &last);
	*slot = (uint32_t)last;
	return err;
}

/* ---- the state row, which has the applied log index and the digest */

enum err state_read(struct database *database, struct state_row *row)
{
	sqlite3_stmt *statement = database_statement(database, STATE_READ);
	enum err err = database_step(database, statement);
	if (err == ERR_OK) {
		row->applied = column_u64(statement, 0);
		row->time_ms = (int64_t)column_u64(statement, 1);
		row->objects = column_u64(statement, 2);
		row->requests = column_u64(statement, 3);
		if (!column_exactly(statement, 4, row->digest.bytes, SHA256_SIZE) ||
		    !column_exactly(statement, 5, row->stored_seal.bytes, SHA256_SIZE))
			err = ERR_DAMAGED;
	}

	sqlite3_reset(statement);
	return err == ERR_NOT_FOUND ? ERR_DAMAGED : err;
}

enum err state_write(struct database *database, const struct row_key *key,
                     const struct state_row *row)
{
	struct hash seal;
	state_row_seal(key, row, &seal);
	return DATABASE_RUN(database, STATE_WRITE, SQL_INT(row->applied), SQL_INT(row->time_ms),
	                    SQL_INT(row->objects), SQL_INT(row->requests), SQL_HASH(&row->digest),
	                    SQL_HASH(&seal));
}

int64_t state_age_ms(const struct state_row *state, int64_t time_ms)
{
	return state->time_ms > time_ms ? state->time_ms - time_ms : time_ms - state->time_ms;
}
