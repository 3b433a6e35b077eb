#include "store/read/walk.h"
#include "store/object/destroyed_private.h"

/* Unpacks the object in the current row, whose columns are the rowid (place), id, slot, body and
 * version. The objects that C_InitToken has erased are kept for an undelete under an unused slot
 * number. So an object counts as destroyed if the row's slot differs from the slot in its body. */
static enum err unpack_row(sqlite3_stmt *statement, struct walked_object *out)
{
	out->object = column_unpack(statement, 3, &craton__object__descriptor);
	if (!out->object)
		return ERR_NO_MEMORY;

	out->place = column_u64(statement, 0);
	out->version = column_u64(statement, 4);
	out->is_destroyed = out->object->slot != column_u64(statement, 2);
	return ERR_OK;
}

/* The objects of a removed slot are kept under its own number, so only the slot shows that they
 * are destroyed. */
static enum err mark_if_slot_is_removed(struct directory *directory, struct walked_object *walked)
{
	struct slot_record slot;
	enum err err = directory_slot(directory, walked->object->slot, &slot);
	if (err == ERR_NOT_FOUND) {
		walked->is_destroyed = true;
		return ERR_OK;
	}

	if (err != ERR_OK) {
		craton__object__free_unpacked(walked->object, NULL);
		walked->object = NULL;
	}
	return err;
}

enum err directory_walk_objects(struct directory *directory, uint64_t after,
                                struct walked_object *out)
{
	struct database *reader = NULL;
	enum err err = readers_borrow(directory->readers, &reader);
	if (err != ERR_OK)
		return err;

	sqlite3_stmt *statement = DATABASE_BIND(reader, INVENTORY_FROM, SQL_INT(after), SQL_INT(0));
	err = database_step(reader, statement);
	if (err == ERR_OK)
		err = unpack_row(statement, out);

	sqlite3_reset(statement);
	readers_return(directory->readers, reader);
	return err == ERR_OK ? mark_if_slot_is_removed(directory, out) : err;
}

/* Reads the next row of the table `destroyed` after out->place. If that row is a destroyed slot
 * instead of an object, out->object is NULL. */
static enum err read_next_destroyed(struct database *reader, struct walked_object *out)
{
	struct number_query next = { .statement = DESTROYED_BETWEEN,
		                     .arguments = { out->place + 1, INT64_MAX } };
	Craton__Destroyed *destroyed = NULL;
	enum err err = destroyed_query(reader, &next);
	if (err == ERR_OK)
		err = destroyed_read(reader, next.results[0], &destroyed);
	if (err != ERR_OK)
		return err;

	*out = (struct walked_object){ destroyed->object, next.results[0], next.results[0], true };
	destroyed->object = NULL;
	craton__destroyed__free_unpacked(destroyed, NULL);
	return ERR_OK;
}

enum err directory_walk_destroyed(struct directory *directory, uint64_t after,
                                  struct walked_object *out)
{
	if (directory_level(directory) < DESTROYED_LEVEL)
		return ERR_NOT_FOUND;

	struct database *reader = NULL;
	*out = (struct walked_object){ .place = after };
	enum err err = readers_begin(directory->readers, &reader);
	while (err == ERR_OK && !out->object)
		err = read_next_destroyed(reader, out);

	readers_return(directory->readers, reader);
	return err;
}

enum err directory_walk_find_end(struct directory *directory, uint64_t *out)
{
	struct database *reader = NULL;
	enum err err = readers_borrow(directory->readers, &reader);
	if (err == ERR_OK)
		err = database_read_number(reader, database_statement(reader, PLACE_LAST), out);

	readers_return(directory->readers, reader);
	return err;
}
