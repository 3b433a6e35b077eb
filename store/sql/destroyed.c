/* The table of destroyed objects and slots. A row's body is a packed Destroyed; the other columns repeat the fields by which it is found and counted. */
#include "store/destroyed_private.h"
#include <stdlib.h>

#define COLUMN_COUNT 7 /* without body and hash */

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
	const void *body = sqlite3_column_blob(statement, 0);
	*out = craton__destroyed__unpack(NULL, (size_t)sqlite3_column_bytes(statement, 0), body);
	return *out ? ERR_OK : ERR_NO_MEMORY;
}

void destroyed_free(Craton__Destroyed *destroyed)
{
	if (destroyed)
		craton__destroyed__free_unpacked(destroyed, NULL);
}

static sqlite3_stmt *prepare_for_number(struct database *database, enum statement which, uint64_t number)
{
	sqlite3_stmt *statement = database_statement(database, which);
	if (statement)
		bind_u64(statement, 1, number);
	return statement;
}

enum err destroyed_read(struct database *database, uint64_t number, Craton__Destroyed **out)
{
	*out = NULL;
	sqlite3_stmt *statement = prepare_for_number(database, DESTROYED_READ, number);
	enum err err = database_step(database, statement);
	if (err == ERR_OK)
		err = destroyed_unpack(statement, out);
	sqlite3_reset(statement);
	return err;
}

static enum err insert_row(struct directory *directory, const Craton__Destroyed *destroyed, const struct bytes *body)
{
	uint64_t columns[COLUMN_COUNT];
	struct hash hash;
	sqlite3_stmt *statement = database_statement(&directory->writer, DESTROYED_ADD);
	if (!statement)
		return ERR_IO;
	list_columns(destroyed, columns);
	for (int i = 0; i < COLUMN_COUNT; i++)
		bind_u64(statement, i + 1, columns[i]);
	numbered_row_hash(&directory->key, DESTROYED_TABLE, destroyed->number, body, &hash);
	hash_add(&directory->state.digest, &hash);
	bind_bytes(statement, COLUMN_COUNT + 1, hash.bytes, SHA256_SIZE);
	bind_bytes(statement, COLUMN_COUNT + 2, body->data, body->size);
	return database_run(&directory->writer, statement);
}

enum err table_destroyed_add(struct directory *directory, const Craton__Destroyed *destroyed)
{
	uint8_t *body = malloc(craton__destroyed__get_packed_size(destroyed));
	if (!body)
		return ERR_NO_MEMORY;
	enum err err = insert_row(directory, destroyed, &(struct bytes){ body, craton__destroyed__pack(destroyed, body) });
	free(body);
	return err;
}

enum err table_destroyed_remove(struct directory *directory, uint64_t number)
{
	struct hash hash;
	sqlite3_stmt *statement = prepare_for_number(&directory->writer, DESTROYED_HASH, number);
	enum err err = database_step(&directory->writer, statement);
	if (err == ERR_OK && !column_exactly(statement, 0, hash.bytes, SHA256_SIZE))
		err = ERR_DAMAGED;
	sqlite3_reset(statement);
	if (err != ERR_OK)
		return err;
	hash_subtract(&directory->state.digest, &hash);
	return database_run(&directory->writer, prepare_for_number(&directory->writer, DESTROYED_REMOVE, number));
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
	destroyed_free(destroyed);
	for (int i = 0; i < COLUMN_COUNT; i++)
		if (column_u64(statement, i + 2) != columns[i])
			return false;
	struct bytes body = { sqlite3_column_blob(statement, 0), (size_t)sqlite3_column_bytes(statement, 0) };
	numbered_row_hash(key, DESTROYED_TABLE, columns[0], &body, hash);
	return true;
}

enum err destroyed_query(struct database *database, struct number_query *query)
{
	sqlite3_stmt *statement = database_statement(database, query->statement);
	if (!statement)
		return ERR_IO;
	for (int i = 0; i < QUERY_ARGUMENTS_MAX && i < sqlite3_bind_parameter_count(statement); i++)
		bind_u64(statement, i + 1, query->arguments[i]);
	enum err err = database_step(database, statement);
	for (int i = 0; err == ERR_OK && i < sqlite3_column_count(statement); i++)
		query->results[i] = column_u64(statement, i);
	sqlite3_reset(statement);
	return err;
}

enum err destroyed_find_purged(struct database *database, const Craton__Purge *purge, uint64_t *number)
{
	if (purge->first > INT64_MAX)
		return ERR_NOT_FOUND;
	struct number_query query = { .statement = purge->slot ? DESTROYED_BETWEEN_OF_SLOT : DESTROYED_BETWEEN,
		                      .arguments = { purge->first, purge->last < INT64_MAX ? purge->last : INT64_MAX, purge->slot } };
	enum err err = destroyed_query(database, &query);
	*number = query.results[0];
	return err;
}
