/* The rows of the table `settings`. */
#include "store/parts.h"
#include "common/messages/bytes.h"
#include <endian.h>
#include <stdlib.h>
#include <string.h>

enum err setting_read(struct database *database, const char *name, struct buf *out)
{
	sqlite3_stmt *statement = DATABASE_BIND(database, SETTING_READ, SQL_TEXT(name));
	enum err err = database_step(database, statement);
	if (err == ERR_OK) {
		struct bytes value = column_bytes(statement, 0);
		buf_add(out, value.data, value.size);
	}
	sqlite3_reset(statement);
	return err == ERR_OK && out->failed ? ERR_NO_MEMORY : err;
}

enum err setting_read_numbers(struct database *database, const char *name, uint64_t *numbers,
                              size_t count)
{
	sqlite3_stmt *statement = DATABASE_BIND(database, SETTING_READ, SQL_TEXT(name));
	enum err err = database_step(database, statement);
	bool is_read = err == ERR_OK &&
	               column_exactly(statement, 0, numbers, count * sizeof *numbers);
	for (size_t i = 0; i < count; i++)
		numbers[i] = is_read ? be64toh(numbers[i]) : 0;
	sqlite3_reset(statement);
	return err == ERR_NOT_FOUND ? ERR_OK : err;
}

enum err setting_compare(struct database *database, const char *name, const struct bytes *value,
                         bool *is_equal)
{
	sqlite3_stmt *statement = DATABASE_BIND(database, SETTING_READ, SQL_TEXT(name));
	enum err err = database_step(database, statement);
	struct bytes found = err == ERR_OK ? column_bytes(statement, 0) : (struct bytes){ NULL, 0 };
	*is_equal = err == ERR_OK && found.size == value->size &&
	            (found.size == 0 || memcmp(found.data, value->data, found.size) == 0);
	sqlite3_reset(statement);
	return err == ERR_NOT_FOUND ? ERR_OK : err;
}

enum err settings_visit(struct database *database, const char *prefix, setting_visitor *visit,
                        void *context)
{
	sqlite3_stmt *statement = DATABASE_BIND(database, SETTINGS_FROM, SQL_TEXT(prefix));
	enum err err = ERR_OK;
	while (err == ERR_OK && (err = database_step(database, statement)) == ERR_OK) {
		const char *name = (const char *)sqlite3_column_text(statement, 0);
		struct bytes value = column_bytes(statement, 1);
		err = name ? visit(context, name, &value) : ERR_NO_MEMORY;
	}
	sqlite3_reset(statement);
	return err == ERR_NOT_FOUND ? ERR_OK : err;
}

/* ---- writing */

/* Subtracts the hash of the setting's row from the directory's digest, if the setting exists. */
static enum err subtract_setting(struct directory *directory, const char *name)
{
	return table_subtract_rows(directory,
	                           DATABASE_BIND(&directory->writer, SETTING_READ, SQL_TEXT(name)),
	                           1, NULL);
}

enum err table_setting_remove(struct directory *directory, const char *name)
{
	enum err err = subtract_setting(directory, name);
	return err == ERR_OK ? DATABASE_RUN(&directory->writer, SETTING_REMOVE, SQL_TEXT(name))
	                     : err;
}

enum err table_setting_write(struct directory *directory, const char *name,
                             const struct bytes *value)
{
	struct hash hash;
	enum err err = subtract_setting(directory, name);
	if (err != ERR_OK)
		return err;

	setting_row_hash(&directory->key, name, value, &hash);
	hash_add(&directory->state.digest, &hash);
	return DATABASE_RUN(&directory->writer, SETTING_WRITE, SQL_TEXT(name),
	                    SQL_BLOB(value->data, value->size), SQL_HASH(&hash));
}

enum err table_setting_write_numbers(struct directory *directory, const char *name,
                                     const uint64_t *numbers, size_t count)
{
	struct buf value;
	buf_init(&value, count * sizeof *numbers);
	for (size_t i = 0; i < count; i++)
		buf_add_u64(&value, numbers[i]);

	enum err err = value.failed
	                       ? ERR_NO_MEMORY
	                       : table_setting_write(directory, name,
	                                             &(struct bytes){ value.data, value.size });
	buf_finish(&value);
	return err;
}

enum err table_setting_write_message(struct directory *directory, const char *name,
                                     const ProtobufCMessage *message)
{
	ProtobufCBinaryData packed;
	if (!wire_pack(message, &packed))
		return ERR_NO_MEMORY;

	enum err err = table_setting_write(directory, name,
	                                   &(struct bytes){ packed.data, packed.len });
	free(packed.data);
	return err;
}
