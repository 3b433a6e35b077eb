/* The length of the grace period. A shorter setting waits for one earlier period, so an administrator cannot switch the period off and then destroy. */
#include "store/destroyed_private.h"
#include "store/quantity_setting.h"
#include <string.h>

#define SETTING_GRACE "grace" /* three u64: longer_ms, longer_end_ms, hold_ms */
#define GRACE_SIZE 24
#define HOLD_MS_WITHOUT_PERIOD QUANTITY_DAY_MS

static const struct quantity_setting *const keep_destroyed = &quantity_settings[SETTING_KEEP_DESTROYED];

/* *value is a view, empty if the setting is not set, and valid until the statement is reset. */
static enum err look_up_setting(struct database *database, const char *name, sqlite3_stmt **statement, struct bytes *value)
{
	*value = (struct bytes){ "", 0 };
	*statement = database_statement(database, SETTING_READ);
	if (!*statement)
		return ERR_IO;
	sqlite3_bind_text(*statement, 1, name, -1, SQLITE_STATIC);
	enum err err = database_step(database, *statement);
	if (err == ERR_OK && sqlite3_column_bytes(*statement, 0))
		*value = (struct bytes){ sqlite3_column_blob(*statement, 0), (size_t)sqlite3_column_bytes(*statement, 0) };
	return err == ERR_NOT_FOUND ? ERR_OK : err;
}

static uint64_t parse_period(const struct bytes *value)
{
	char text[QUANTITY_TEXT_SIZE] = "";
	uint64_t period_ms;
	if (value->size && value->size < sizeof text)
		memcpy(text, value->data, value->size);
	return quantity_setting_parse(keep_destroyed, text, &period_ms) ? period_ms : 0;
}

/* The limits matter only for a backup that no cluster wrote. */
static void parse_state(const struct bytes *value, struct grace *grace)
{
	struct cursor cursor = cursor_over(value->data, value->size);
	if (value->size != GRACE_SIZE)
		return;
	grace->longer_ms = cursor_u64(&cursor) % (keep_destroyed->max + 1);
	grace->longer_end_ms = (int64_t)(cursor_u64(&cursor) % (INT64_MAX / 2));
	grace->hold_ms = (int64_t)(cursor_u64(&cursor) % (INT64_MAX / 2));
}

enum err grace_read(struct database *database, int64_t now_ms, struct grace *out)
{
	sqlite3_stmt *statement;
	struct bytes value;
	enum err err = look_up_setting(database, keep_destroyed->name, &statement, &value);
	*out = (struct grace){ .now_ms = now_ms, .setting_ms = parse_period(&value) };
	if (err == ERR_OK && (err = look_up_setting(database, SETTING_GRACE, &statement, &value)) == ERR_OK)
		parse_state(&value, out);
	sqlite3_reset(statement);
	return err;
}

enum err grace_get(struct directory *directory, struct grace *out)
{
	int64_t now_ms;
	*out = (struct grace){ .now_ms = 0 };
	if (directory->level < DESTROYED_LEVEL)
		return ERR_OK;
	enum err err = retention_get_now(directory, &now_ms);
	return err == ERR_OK ? grace_read(&directory->writer, now_ms, out) : err;
}

uint64_t grace_get_period_ms(const struct grace *grace)
{
	return grace->now_ms < grace->longer_end_ms && grace->longer_ms > grace->setting_ms ? grace->longer_ms : grace->setting_ms;
}

int64_t grace_get_end_ms(const struct grace *grace, int64_t expires_ms)
{
	return expires_ms == DESTROYED_PURGED || expires_ms > grace->hold_ms ? expires_ms : grace->hold_ms;
}

static enum err write_state(struct directory *directory, const struct grace *grace)
{
	struct buf value;
	buf_init(&value, GRACE_SIZE);
	buf_add_u64(&value, grace->longer_ms);
	buf_add_u64(&value, (uint64_t)grace->longer_end_ms);
	buf_add_u64(&value, (uint64_t)grace->hold_ms);
	enum err err = value.failed ? ERR_NO_MEMORY : table_setting_write(directory, SETTING_GRACE, &(struct bytes){ value.data, value.size });
	buf_finish(&value);
	return err;
}

enum err grace_note_setting(struct directory *directory, const char *name, const struct bytes *value)
{
	struct grace grace;
	if (strcmp(name, keep_destroyed->name) != 0)
		return ERR_OK;
	enum err err = grace_get(directory, &grace);
	if (err != ERR_OK || parse_period(value) >= grace.setting_ms)
		return err;
	grace.longer_ms = grace_get_period_ms(&grace);
	grace.longer_end_ms = grace.now_ms + (int64_t)grace.longer_ms;
	return write_state(directory, &grace);
}

enum err grace_end_longer(struct directory *directory, const struct grace *grace)
{
	return grace->longer_end_ms ? write_state(directory, &(struct grace){ .hold_ms = grace->hold_ms }) : ERR_OK;
}

/* The first entry of the new era advances the clock by a whole step. */
enum err grace_restart(struct directory *directory)
{
	struct grace grace;
	struct number_query first = { .statement = DESTROYED_FIRST_DUE };
	enum err err = destroyed_query(&directory->writer, &first);
	if (err != ERR_OK)
		return err == ERR_NOT_FOUND ? ERR_OK : err;
	if ((err = grace_get(directory, &grace)) != ERR_OK)
		return err;
	uint64_t period_ms = grace_get_period_ms(&grace);
	grace.hold_ms = grace.now_ms + RETENTION_STEP_MS + (period_ms ? (int64_t)period_ms : HOLD_MS_WITHOUT_PERIOD);
	return write_state(directory, &grace);
}
