/* Moves and removes the objects of destroyed slots. They are kept under a slot number that no
 * request can reach, their "shelf" (store/object/destroyed.h). Only the row's column `slot` has
 * that number. The packed object in the row still names its real slot. */
#include "store/object/destroyed_private.h"

/* Computes the hash that the object's row will have under the slot number `to`, and stores it in
 * *hash. In the directory's digest, that hash replaces the old one. */
static enum err rehash_object(struct directory *directory, uint64_t place, uint32_t to,
                              struct hash *hash)
{
	struct object_row row = { .slot = to };
	sqlite3_stmt *statement = DATABASE_BIND(&directory->writer, SHELF_OBJECT_AT,
	                                        SQL_INT(place));
	enum err err = database_step(&directory->writer, statement);
	if (err == ERR_NOT_FOUND ||
	    (err == ERR_OK && !(column_id(statement, 0, &row.id) &&
	                        column_exactly(statement, 3, hash->bytes, SHA256_SIZE))))
		err = ERR_DAMAGED;

	if (err == ERR_OK) {
		row.is_private = column_u64(statement, 1);
		row.version = column_u64(statement, 2);
		row.body = column_bytes(statement, 4);
		hash_subtract(&directory->state.digest, hash);
		object_row_hash(&directory->key, &row, hash);
		hash_add(&directory->state.digest, hash);
	}

	sqlite3_reset(statement);
	return err;
}

static enum err move_object(struct directory *directory, uint64_t place, uint32_t to)
{
	struct hash hash;
	enum err err = rehash_object(directory, place, to, &hash);
	return err == ERR_OK ? DATABASE_RUN(&directory->writer, SHELF_OBJECT_MOVE, SQL_INT(place),
	                                    SQL_INT(to), SQL_HASH(&hash))
	                     : err;
}

/* Moves all objects from the slot number `from` to `to`. They are moved in the order of their
 * rowids, so that each database page is written only once. Changing rows during the query is safe,
 * because SQLite has read and sorted all rowids before it returns the first. */
enum err shelf_move(struct directory *directory, uint32_t from, uint32_t to)
{
	sqlite3_stmt *places = DATABASE_BIND(&directory->writer, PLACES_OF_SLOT, SQL_INT(from),
	                                     SQL_INT(0));
	enum err err = ERR_OK;
	while (err == ERR_OK && (err = database_step(&directory->writer, places)) == ERR_OK)
		err = move_object(directory, column_u64(places, 0), to);
	sqlite3_reset(places);

	if (err == ERR_NOT_FOUND)
		err = DATABASE_RUN(&directory->writer, SHELF_SEARCH_COPY, SQL_INT(from),
		                   SQL_INT(to));
	return err == ERR_OK
	               ? DATABASE_RUN(&directory->writer, SEARCH_REMOVE_OF_SLOT, SQL_INT(from))
	               : err;
}

enum err shelf_create(struct directory *directory, uint32_t from, uint32_t *shelf)
{
	struct number_query count = { .statement = OBJECTS_COUNT, .arguments = { from, 1 } };
	struct number_query vacant = { .statement = SHELF_VACANT, .arguments = { SHELF_FIRST } };
	*shelf = 0;

	enum err err = destroyed_query(&directory->writer, &count);
	if (err != ERR_OK || count.results[0] == 0)
		return err;

	err = destroyed_query(&directory->writer, &vacant);
	if (err != ERR_OK)
		return err;

	*shelf = (uint32_t)vacant.results[0];
	return shelf_move(directory, from, *shelf);
}

enum err shelf_remove_object(struct directory *directory, uint32_t shelf, uint64_t *size)
{
	struct id id;
	sqlite3_stmt *statement = DATABASE_BIND(&directory->writer, SHELF_FIRST_OBJECT,
	                                        SQL_INT(shelf));
	enum err err = database_step(&directory->writer, statement);
	if (err == ERR_OK && !column_id(statement, 0, &id))
		err = ERR_DAMAGED;
	*size = err == ERR_OK ? column_u64(statement, 1) : 0;
	sqlite3_reset(statement);
	return err == ERR_OK ? table_object_remove(directory, shelf, &id) : err;
}
