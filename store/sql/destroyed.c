/* The table of destroyed objects and slots. A row's body is a packed Destroyed message. The other
 * columns repeat those fields of the message by which SQL queries find and count the rows. */
#include "store/object/destroyed_private.h"
#include "common/messages/bytes.h"
#include <stdlib.h>

#define COLUMN_COUNT 7 /* the integer columns: all except `body` and `hash` */

static void list_columns(const Craton__Destroyed *destroyed, uint64_t out[COLUMN_COUNT])
{
	out[0] = destroyed->number;
	out[1] = destroyed->slot;
	out[2] = destroyed->object == NULL;
	out[3] = destroyed->shelf;
	out[4] = (uint64_t)destroyed->expires_ms;
	out[5] = destroyed->objects;
	out[6] = destroyed->bytes;
}

enum err destroyed_unpack(sqlite3_stmt *statement, Craton__Destroyed **out)
{
	*out = column_unpack(statement, 0, &craton__destroyed__descriptor);
	return *out ? ERR_OK : ERR_NO_MEMORY;
}

enum err destroyed_read(struct database *database, uint64_t number, Craton__Destroyed **out)
{
	*out = NULL;
	sqlite3_stmt *statement = DATABASE_BIND(database, DESTROYED_READ, SQL_INT(number));
	enum err err = database_step(database, statement);
	if (err == ERR_OK)
		err = destroyed_unpack(statement, out);
	sqlite3_reset(statement);
	return err;
}

enum err table_destroyed_add(struct directory *directory, const Craton__Destroyed *destroyed)
{
	uint64_t columns[COLUMN_COUNT];
	ProtobufCBinaryData body;
	struct hash hash;
	if (!wire_pack(&destroyed->base, &body))
		return ERR_NO_MEMORY;

	list_columns(destroyed, columns);
	numbered_row_hash(&directory->key, DESTROYED_TABLE, destroyed->number,
	                  &(struct bytes){ body.data, body.len }, &hash);
	hash_add(&directory->state.digest, &hash);

	enum err err = DATABASE_RUN(&directory->writer, DESTROYED_ADD, SQL_INT(columns[0]),
	                            SQL_INT(columns[1]), SQL_INT(columns[2]), SQL_INT(columns[3]),
	                            SQL_INT(columns[4]), SQL_INT(columns[5]), SQL_INT(columns[6]),
	                            SQL_HASH(&hash), SQL_BLOB(body.data, body.len));
	free(body.data);
	return err;
}

enum err table_destroyed_remove(struct directory *directory, uint64_t number)
{
	enum err err = table_subtract_rows(
		directory, DATABASE_BIND(&directory->writer, DESTROYED_HASH, SQL_INT(number)), 0,
		NULL);
	return err == ERR_OK ? DATABASE_RUN(&directory->writer, DESTROYED_REMOVE, SQL_INT(number))
	                     : err;
}

enum err table_destroyed_change(struct directory *directory, const Craton__Destroyed *destroyed)
{
	enum err err = table_destroyed_remove(directory, destroyed->number);
	return err == ERR_OK ? table_destroyed_add(directory, destroyed) : err;
}

bool destroyed_check_row(sqlite3_stmt *statement, const struct row_key *key, struct hash *hash)
{
	uint64_t columns[COLUMN_COUNT];
	Craton__Destroyed *destroyed;
	if (destroyed_unpack(statement, &destroyed) != ERR_OK)
		return false;

	list_columns(destroyed, columns);
	craton__destroyed__free_unpacked(destroyed, NULL);
	for (int i = 0; i < COLUMN_COUNT; i++)
		if (column_u64(statement, i + 2) != columns[i])
			return false;

	struct bytes body = column_bytes(statement, 0);
	numbered_row_hash(key, DESTROYED_TABLE, columns[0], &body, hash);
	return true;
}

enum err destroyed_query(struct database *database, struct number_query *query)
{
	const uint64_t *arguments = query->arguments;
	sqlite3_stmt *statement = DATABASE_BIND(database, query->statement, SQL_INT(arguments[0]),
	                                        SQL_INT(arguments[1]), SQL_INT(arguments[2]));
	enum err err = database_step(database, statement);
	for (int i = 0; err == ERR_OK && i < sqlite3_column_count(statement); i++)
		query->results[i] = column_u64(statement, i);
	sqlite3_reset(statement);
	return err;
}

enum err destroyed_find_purged(struct database *database, const Craton__Purge *purge,
                               uint64_t *number)
{
	if (purge->first > INT64_MAX)
		return ERR_NOT_FOUND;

	struct number_query query = {
		.statement = purge->slot ? DESTROYED_BETWEEN_OF_SLOT : DESTROYED_BETWEEN,
		.arguments = { purge->first, purge->last < INT64_MAX ? purge->last : INT64_MAX,
		               purge->slot }
	};
	enum err err = destroyed_query(database, &query);
	*number = query.results[0];
	return err;
}
