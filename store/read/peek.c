#include "store/read/peek.h"
#include "common/base/state/state_next.h"
#include "store/parts.h"

enum err directory_peek_setting(const char *folder, const char *name, struct buf *out)
{
	struct path path = state_next_find_file(folder, DIRECTORY_FILE);
	if (!path_exists(path))
		return ERR_NOT_FOUND;

	struct database database;
	struct complaint ignored;
	enum err err = database_open(&database, path.text, DATABASE_READ, &ignored);
	if (err != ERR_OK)
		return err;

	sqlite3_stmt *statement = DATABASE_BIND(&database, SETTING_READ, SQL_TEXT(name));
	err = database_step(&database, statement);
	if (err == ERR_OK) {
		const void *value = sqlite3_column_blob(statement, 0);
		buf_add(out, value, (size_t)sqlite3_column_bytes(statement, 0));
	}

	database_close(&database);
	return out->failed ? ERR_DAMAGED : err;
}
