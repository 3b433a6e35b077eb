#include "store/level.h"
#include "common/base/log/log.h"
#include "common/base/path.h"
#include "store/cluster/backup_mark.h"
#include "store/object/destroyed_private.h"
#include "store/parts.h"
#include "store/slot/choices.h"
#include "store/sql/schema.h"
#include <stdio.h>

uint32_t directory_level(struct directory *directory)
{
	return atomic_load(&directory->open_level);
}

bool level_parse(const struct bytes *text, uint32_t *level)
{
	uint64_t value;
	if (text->size > 10 || !setting_parse_decimal(text, &value))
		return false;

	*level = (uint32_t)value;
	return value >= LEVEL_FIRST && value <= UINT32_MAX;
}

enum err level_read(struct database *database, uint32_t *level)
{
	sqlite3_stmt *statement = DATABASE_BIND(database, SETTING_READ, SQL_TEXT(SETTING_LEVEL));
	enum err err = database_step(database, statement);
	*level = LEVEL_FIRST;
	if (err == ERR_OK) {
		struct bytes text = column_bytes(statement, 0);
		err = level_parse(&text, level) ? ERR_OK : ERR_DAMAGED;
	}

	sqlite3_reset(statement);
	return err == ERR_NOT_FOUND ? ERR_OK : err;
}

enum err level_read_folder(const char *folder, uint32_t *level)
{
	struct database database = { .db = NULL };
	struct path path = path_join(folder, DIRECTORY_FILE);
	if (!path_exists(path))
		return ERR_NOT_FOUND;

	enum err err = database_open(&database, path.text, DATABASE_READ,
	                             &(struct complaint){ "" });
	if (err == ERR_OK) {
		sqlite3_stmt *statement = DATABASE_BIND(&database, SETTING_READ,
		                                        SQL_TEXT(SETTING_CLUSTER));
		err = database_step(&database, statement);
		sqlite3_reset(statement);
	}
	if (err == ERR_OK)
		err = level_read(&database, level);

	database_close(&database);
	return err;
}

enum err directory_take_level(struct directory *directory)
{
	enum err err = level_read(&directory->writer, &directory->level);
	atomic_store(&directory->open_level, directory->level);
	return err == ERR_OK ? schema_add_tables(&directory->writer, directory->level) : err;
}

enum err apply_level(struct directory *directory, const struct bytes *text,
                     struct request_record *record)
{
	uint32_t level;

	/* Ignore a level that is invalid or higher than this program knows, which leaves the
	 * outcome OUTCOME_MALFORMED. A real upgrade to such a level never gets here. Its event also
	 * has that level in Event.level, and this program stops before applying such an event. */
	if (!level_parse(text, &level) || level > LEVEL_KNOWN)
		return ERR_OK;

	record->outcome = OUTCOME_DONE;
	if (level <= directory->level)
		return ERR_OK;

	enum err err = table_setting_write(directory, SETTING_LEVEL, text);
	if (err == ERR_OK)
		err = schema_set_version(&directory->writer, level);
	if (err == ERR_OK)
		err = schema_add_tables(&directory->writer, level);
	if (err != ERR_OK)
		return err;

	uint32_t old_level = directory->level;
	directory->level = level;
	log_info("store", "version gate open level=%u", level);

	if (old_level < BACKUP_MARK_LEVEL)
		err = backup_mark_begin(directory);
	if (err == ERR_OK && old_level < SLOT_DEFAULTS_LEVEL && level >= SLOT_DEFAULTS_LEVEL)
		err = slot_choices_note_gate(directory);
	return err == ERR_OK ? grace_note_gate(directory, old_level) : err;
}
