/* Reads of the directory that return a single result. */
#include "common/base/array.h"
#include "store/bound_key.h"
#include "store/object/destroyed_private.h"
#include <stdlib.h>
#include <string.h>

uint64_t directory_applied(struct directory *directory)
{
	return atomic_load(&directory->applied);
}

/* Reads an object, and its version unless `version` is NULL. It first checks that the slot exists,
 * because the objects of a removed slot stay in the table for as long as they can be undeleted
 * (store/object/destroyed.h). */
enum err directory_object(struct directory *directory, uint32_t slot, const struct id *id,
                          Craton__Object **out, uint64_t *version)
{
	struct database *reader;
	struct slot_record record;
	*out = NULL;
	enum err err = directory_slot(directory, slot, &record);
	if (err != ERR_OK)
		return err;

	err = readers_borrow(directory->readers, &reader);
	if (err != ERR_OK)
		return err;

	sqlite3_stmt *statement = DATABASE_BIND(reader, OBJECT_READ, SQL_INT(slot), SQL_ID(id));
	err = database_step(reader, statement);
	if (err == ERR_OK) {
		if (version)
			*version = column_u64(statement, 0);
		*out = column_unpack(statement, 1, &craton__object__descriptor);
		/* The row was checked when it was stored and when the file was opened, so unpacking
		 * can fail only for lack of memory. */
		err = *out ? ERR_OK : ERR_NO_MEMORY;
	}

	readers_return(directory->readers, reader);
	return err;
}

/* Reads a slot from the database, bypassing the cache. Returns ERR_NOT_FOUND also for a slot that
 * was removed. */
static enum err read_slot_row(struct directory *directory, uint32_t slot, struct slot_record *out,
                              struct slot_access *access)
{
	struct database *reader;
	enum err err = readers_borrow(directory->readers, &reader);
	if (err != ERR_OK)
		return err;

	sqlite3_stmt *statement = DATABASE_BIND(reader, SLOT_READ, SQL_INT(slot));
	err = database_step(reader, statement);
	if (err == ERR_OK && !slot_unpack_row(statement, out, access))
		err = ERR_NO_MEMORY;
	readers_return(directory->readers, reader);

	if (err == ERR_OK && SLOT_IS_REMOVED(out))
		return ERR_NOT_FOUND;
	return err;
}

static enum err read_slot(struct directory *directory, uint32_t slot, struct slot_record *out,
                          struct slot_access *access)
{
	struct slot_access found = { NULL, 0 };
	uint64_t generation;
	if (slot_cache_get(&directory->slot_cache, slot, out, access, &generation))
		return ERR_OK;

	enum err err = read_slot_row(directory, slot, out, &found);
	if (err == ERR_OK)
		slot_cache_put(&directory->slot_cache, generation, out, &found);

	if (access)
		*access = found;
	else
		slot_access_finish(&found);
	return err;
}

enum err directory_slot(struct directory *directory, uint32_t slot, struct slot_record *out)
{
	return read_slot(directory, slot, out, NULL);
}

enum err directory_slot_access(struct directory *directory, uint32_t slot, struct slot_access *out)
{
	struct slot_record record;
	*out = (struct slot_access){ NULL, 0 };
	return read_slot(directory, slot, &record, out);
}

enum err directory_slots(struct directory *directory, struct slot_record **out, size_t *count)
{
	struct database *reader;
	struct slot_record slot;
	*out = NULL;
	*count = 0;

	enum err err = readers_borrow(directory->readers, &reader);
	if (err != ERR_OK)
		return err;

	sqlite3_stmt *statement = database_statement(reader, SLOTS_ALL);
	while (err == ERR_OK) {
		err = database_step(reader, statement);
		if (err != ERR_OK)
			break;

		bool has_memory = slot_unpack_row(statement, &slot, NULL);
		if (has_memory && !SLOT_IS_REMOVED(&slot))
			has_memory = ARRAY_APPEND(*out, *count, slot);
		if (!has_memory)
			err = ERR_NO_MEMORY;
	}
	readers_return(directory->readers, reader);
	if (err == ERR_NOT_FOUND)
		return ERR_OK;

	free(*out);
	*out = NULL;
	*count = 0;
	return err;
}

/* Borrows a connection, runs the query `which` for `request`, and leaves *statement on the
 * request's row. The caller passes *reader to readers_return, also after an error. */
static enum err find_request(struct directory *directory, enum statement which,
                             const struct id *request, struct database **reader,
                             sqlite3_stmt **statement)
{
	enum err err = readers_borrow(directory->readers, reader);
	if (err != ERR_OK)
		return err;

	*statement = DATABASE_BIND(*reader, which, SQL_ID(request));
	return database_step(*reader, *statement);
}

enum err directory_request(struct directory *directory, const struct id *request,
                           struct request_record *out)
{
	struct database *reader = NULL;
	sqlite3_stmt *statement;
	struct request_row row = { .time_ms = 0 };

	enum err err = find_request(directory, REQUEST_FIND, request, &reader, &statement);
	if (err == ERR_OK && !request_row_read(statement, &row))
		err = ERR_DAMAGED;
	readers_return(directory->readers, reader);

	*out = row.record;
	return err;
}

enum err directory_find_bound_key(struct directory *directory, const struct id *key, struct id *out)
{
	struct database *reader = NULL;
	enum err err = readers_borrow(directory->readers, &reader);
	if (err == ERR_OK)
		err = request_find_bound_key(reader, key, out);
	readers_return(directory->readers, reader);
	return err;
}

enum err directory_carried(struct directory *directory, const struct id *request,
                           Craton__Object **out)
{
	struct database *reader = NULL;
	sqlite3_stmt *statement;
	*out = NULL;

	enum err err = find_request(directory, REQUEST_CARRIED, request, &reader, &statement);
	if (err == ERR_OK && sqlite3_column_bytes(statement, 0) == 0)
		err = ERR_NOT_FOUND;
	if (err == ERR_OK) {
		*out = column_unpack(statement, 0, &craton__object__descriptor);
		err = *out ? ERR_OK : ERR_NO_MEMORY;
	}

	readers_return(directory->readers, reader);
	return err;
}

enum err directory_setting(struct directory *directory, const char *name, struct buf *out)
{
	struct database *reader = NULL;
	enum err err = readers_borrow(directory->readers, &reader);
	if (err == ERR_OK)
		err = setting_read(reader, name, out);
	readers_return(directory->readers, reader);

	return err == ERR_NO_MEMORY && out->failed ? ERR_TOO_BIG : err;
}

enum err directory_settings(struct directory *directory, const char *prefix, setting_visitor *visit,
                            void *context)
{
	struct database *reader = NULL;
	enum err err = readers_borrow(directory->readers, &reader);
	if (err == ERR_OK)
		err = settings_visit(reader, prefix, visit, context);
	readers_return(directory->readers, reader);
	return err;
}

enum err directory_digest(struct directory *directory, uint8_t digest[DIRECTORY_DIGEST_SIZE],
                          uint64_t *index, uint64_t *object_count)
{
	struct database *reader = NULL;
	struct state_row state;
	uint64_t shelved;

	enum err err = readers_begin(directory->readers, &reader);
	if (err == ERR_OK)
		err = state_read(reader, &state);
	if (err == ERR_OK)
		err = destroyed_count_shelved(reader, &shelved);
	if (err == ERR_OK) {
		memcpy(digest, state.digest.bytes, DIRECTORY_DIGEST_SIZE);
		*index = state.applied;
		*object_count = state.objects - shelved;
	}

	readers_return(directory->readers, reader);
	return err;
}

/* Returns true if the text at `at` begins with a control character of ISO 6429: a byte below the
 * space, DEL, or U+0080 to U+009F, which UTF-8 writes as 0xc2 0x80 to 0xc2 0x9f. */
static bool is_control(const unsigned char *at)
{
	return *at < ' ' || *at == 0x7f || (*at == 0xc2 && at[1] >= 0x80 && at[1] < 0xa0);
}

/* Returns true if `label` is not too long and has no control characters. The events that create or
 * initialise a slot are checked less strictly when they are applied: only for the length, as in
 * every release. */
bool slot_label_ok(const char *label)
{
	for (const unsigned char *at = (const unsigned char *)label; *at; at++)
		if (is_control(at))
			return false;
	return strlen(label) <= SLOT_LABEL_SIZE_MAX;
}
