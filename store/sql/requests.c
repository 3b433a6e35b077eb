/* The outcome of each request, kept so that a retried request is applied only once. */
#include "store/bound_key.h"
#include "store/parts.h"
#include <string.h>

bool request_row_read(sqlite3_stmt *statement, struct request_row *row)
{
	struct request_record *record = &row->record;
	struct bytes objects = column_bytes(statement, 5);

	*row = (struct request_row){ .time_ms = (int64_t)column_u64(statement, 2) };
	record->index = column_u64(statement, 0);
	record->slot = (uint32_t)column_u64(statement, 3);
	record->outcome = (enum outcome)column_u64(statement, 4);
	record->object_count = objects.size / ID_SIZE;

	if (!column_id(statement, 1, &row->id) || objects.size > sizeof record->objects)
		return false;
	if (objects.size)
		memcpy(record->objects, objects.data, objects.size);
	return true;
}

enum err table_request_known(struct directory *directory, const struct id *id)
{
	uint64_t index;
	return database_read_number(&directory->writer,
	                            DATABASE_BIND(&directory->writer, REQUEST_FIND, SQL_ID(id)),
	                            &index);
}

/* Returns true if two bound keys with equal digests may be of one client. */
static bool is_same_client(const struct id *a, const struct id *b)
{
	uint8_t difference = a->bytes[BOUND_KEY_DIGEST_SIZE] ^ b->bytes[BOUND_KEY_DIGEST_SIZE];
	return id_equal(a, b) || (difference & BOUND_KEY_LOCAL);
}

enum err request_find_bound_key(struct database *database, const struct id *key, struct id *out)
{
	struct id first = *key, last = *key;
	memset(first.bytes + BOUND_KEY_DIGEST_SIZE, 0, ID_SIZE - BOUND_KEY_DIGEST_SIZE);
	memset(last.bytes + BOUND_KEY_DIGEST_SIZE, 0xff, ID_SIZE - BOUND_KEY_DIGEST_SIZE);

	sqlite3_stmt *statement = DATABASE_BIND(database, REQUEST_FIND_BOUND, SQL_ID(&first),
	                                        SQL_ID(&last));
	enum err err;
	do {
		err = database_step(database, statement);
		if (err == ERR_OK && !column_id(statement, 0, out))
			err = ERR_DAMAGED;
	} while (err == ERR_OK && !is_same_client(key, out));

	sqlite3_reset(statement);
	return err;
}

/* Sets *may if the record of a request that was applied after the log index `since` may have been
 * pruned. Pruning always leaves REQUESTS_MIN records, so none was pruned if there are fewer. It
 * removes the lowest log indexes first. So a record can be missing only if there is a gap between
 * `since` and the oldest remaining record. */
enum err table_request_forgotten(struct directory *directory, uint64_t since, bool *may)
{
	uint64_t oldest;
	*may = false;
	if (directory->state.requests < REQUESTS_MIN)
		return ERR_OK;

	enum err err = database_read_number(&directory->writer,
	                                    database_statement(&directory->writer, REQUEST_OLDEST),
	                                    &oldest);
	*may = oldest > since && oldest - since > 1;
	return err;
}

enum err table_request_add(struct directory *directory, const struct request_row *row)
{
	const struct request_record *record = &row->record;
	struct hash hash;
	request_row_hash(&directory->key, row, &hash);
	hash_add(&directory->state.digest, &hash);
	directory->state.requests++;

	return DATABASE_RUN(&directory->writer, REQUEST_ADD, SQL_INT(record->index),
	                    SQL_ID(&row->id), SQL_INT(row->time_ms), SQL_INT(record->slot),
	                    SQL_INT(record->outcome),
	                    SQL_BLOB(record->objects, record->object_count * ID_SIZE),
	                    SQL_BLOB(row->carried.data, row->carried.size), SQL_HASH(&hash));
}

/* Returns true if the oldest record, which has the time `time_ms`, must be pruned. The result
 * depends only on the log, so it is the same on all nodes. */
static bool due(const struct state_row *state, int64_t time_ms)
{
	if (state->requests > REQUESTS_MAX)
		return true;

	/* REQUESTS_MIN records always stay, even if a leader's clock has jumped ahead and makes
	 * them all look old. */
	return state->requests > REQUESTS_MIN && state_age_ms(state, time_ms) > REQUEST_AGE_MS;
}

static enum err remove_oldest(struct directory *directory, bool *removed)
{
	struct hash hash;
	uint64_t index = 0;
	*removed = false;

	sqlite3_stmt *statement = database_statement(&directory->writer, REQUEST_OLDEST);
	enum err err = database_step(&directory->writer, statement);
	if (err != ERR_OK)
		return err == ERR_NOT_FOUND ? ERR_OK : err;

	if (!column_exactly(statement, 2, hash.bytes, SHA256_SIZE))
		err = ERR_DAMAGED;
	else if (due(&directory->state, (int64_t)column_u64(statement, 1)))
		index = column_u64(statement, 0);
	sqlite3_reset(statement);
	if (err != ERR_OK || index == 0)
		return err;

	hash_subtract(&directory->state.digest, &hash);
	directory->state.requests--;
	*removed = true;
	return DATABASE_RUN(&directory->writer, REQUEST_REMOVE, SQL_INT(index));
}

/* Prunes at most two records for each log entry. An entry adds only one, so any backlog shrinks,
 * and no single entry has to prune all of it. */
enum err table_requests_prune(struct directory *directory)
{
	bool removed = directory->state.requests > REQUESTS_MIN;
	enum err err = ERR_OK;
	for (int i = 0; err == ERR_OK && removed && i < 2; i++)
		err = remove_oldest(directory, &removed);
	return err;
}

/* ---- Carried objects. A request can create an object that goes back to the client instead of
 * becoming a token object (ObjectCreated.carried). It is stored in the request's row for as long as
 * the request may be retried. After that time, or when its slot is initialised or removed, the
 * object is erased and the rest of the row stays. The time of erasure depends only on the log, so
 * it is the same on all nodes. */

/* Finds the first request after the log index `after` whose row still holds an object for the
 * client's retries (a carried object). Reads the row into `row`, leaving that object out, and the
 * row's stored hash into `hash`. Returns ERR_NOT_FOUND if there is no such request. */
static enum err find_next(struct directory *directory, uint64_t after, struct request_row *row,
                          struct hash *hash)
{
	sqlite3_stmt *statement = DATABASE_BIND(&directory->writer, REQUEST_CARRYING,
	                                        SQL_INT(after));
	enum err err = database_step(&directory->writer, statement);
	if (err == ERR_OK && !request_row_read(statement, row))
		err = ERR_DAMAGED;
	if (err == ERR_OK && !column_exactly(statement, 6, hash->bytes, SHA256_SIZE))
		err = ERR_DAMAGED;

	sqlite3_reset(statement);
	return err;
}

static enum err blank(struct directory *directory, const struct request_row *row,
                      const struct hash *before)
{
	struct hash hash;
	request_row_hash(&directory->key, row, &hash);
	hash_subtract(&directory->state.digest, before);
	hash_add(&directory->state.digest, &hash);

	return DATABASE_RUN(&directory->writer, REQUEST_BLANK, SQL_INT(row->record.index),
	                    SQL_HASH(&hash));
}

/* Erases the objects that were stored with requests for the client's retries, once they are older
 * than CARRIED_AGE_MS. It is called for each log entry, and erases at most the two oldest. An entry
 * adds at most one, so any backlog shrinks. */
enum err table_carried_prune(struct directory *directory)
{
	struct request_row row;
	struct hash hash;

	enum err err = ERR_OK;
	for (int i = 0; err == ERR_OK && i < 2; i++) {
		err = find_next(directory, 0, &row, &hash);
		if (err == ERR_OK && state_age_ms(&directory->state, row.time_ms) <= CARRIED_AGE_MS)
			return ERR_OK;
		if (err == ERR_OK)
			err = blank(directory, &row, &hash);
	}
	return err == ERR_NOT_FOUND ? ERR_OK : err;
}

enum err table_carried_remove_all(struct directory *directory, uint32_t slot)
{
	struct request_row row = { .time_ms = 0 };
	struct hash hash;

	enum err err = ERR_OK;
	while (err == ERR_OK) {
		err = find_next(directory, row.record.index, &row, &hash);
		if (err == ERR_OK && (!slot || row.record.slot == slot))
			err = blank(directory, &row, &hash);
	}
	return err == ERR_NOT_FOUND ? ERR_OK : err;
}
