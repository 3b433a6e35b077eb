/* The row that says how far the directory is. */
#include "store/parts.h"

enum err state_read(struct database *database, struct state_row *row, struct hash *seal)
{
	sqlite3_stmt *statement = database_statement(database, STATE_READ);
	enum err err = database_step(database, statement);
	if (err == ERR_OK) {
		row->applied = column_u64(statement, 0);
		row->time_ms = (int64_t)column_u64(statement, 1);
		row->objects = column_u64(statement, 2);
		row->requests = column_u64(statement, 3);
		if (!column_exactly(statement, 4, row->digest.bytes, SHA256_SIZE)
		    || !column_exactly(statement, 5, seal->bytes, SHA256_SIZE))
			err = ERR_DAMAGED;
	}
	sqlite3_reset(statement);
	return err == ERR_NOT_FOUND ? ERR_DAMAGED : err;
}

enum err state_write(struct database *database, const struct row_key *key, const struct state_row *row)
{
	struct hash seal;
	state_row_seal(key, row, &seal);
	return DATABASE_RUN(database, STATE_WRITE, SQL_INT(row->applied), SQL_INT(row->time_ms), SQL_INT(row->objects),
	                    SQL_INT(row->requests), SQL_HASH(&row->digest), SQL_HASH(&seal));
}

int64_t state_age_ms(const struct state_row *state, int64_t time_ms)
{
	return state->time_ms > time_ms ? state->time_ms - time_ms : time_ms - state->time_ms;
}
