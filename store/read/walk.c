#include "store/read/walk.h"
#include "store/destroyed_private.h"

static enum err find_next_row(struct database *reader, uint64_t after, struct object_row *row,
                              uint64_t *place)
{
	sqlite3_stmt *statement = DATABASE_BIND(reader, INVENTORY_FROM, SQL_INT(after), SQL_INT(0));
	enum err err = database_step(reader, statement);
	if (err == ERR_OK && !column_id(statement, 1, &row->id))
		err = ERR_DAMAGED;
	if (err == ERR_OK) {
		*place = column_u64(statement, 0);
		row->slot = (uint32_t)column_u64(statement, 2);
	}

	sqlite3_reset(statement);
	return err;
}

enum err directory_walk_objects(struct directory *directory, uint64_t after,
                                struct walked_object *out)
{
	struct database *reader = NULL;
	struct object_row row = { .slot = 0 };
	enum err err = readers_borrow(directory->readers, &reader);
	if (err == ERR_OK)
		err = find_next_row(reader, after, &row, &out->place);
	readers_return(directory->readers, reader);
	if (err != ERR_OK)
		return err;

	/* An application finds its key in this way, through the index of ids. */
	err = directory_object(directory, row.slot, &row.id, &out->object, &out->version);
	if (err == ERR_OK)
		out->is_destroyed = out->object->slot != row.slot;
	return err == ERR_NOT_FOUND ? ERR_BUSY : err;
}

/* The row of a destroyed slot leaves out->object NULL. */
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
