/* The length of the grace period, for which destroyed objects are kept. If the setting is
 * shortened, the old length still applies for one more period. So an administrator cannot switch
 * the period off and then destroy keys for good at once. */
#include "common/base/array.h"
#include "store/object/destroyed_private.h"
#include "store/cluster/cluster_setting.h"
#include <string.h>

#define HOLD_MS_WITHOUT_PERIOD QUANTITY_DAY_MS

static const struct cluster_setting *const keep_destroyed =
	&cluster_settings[SETTING_KEEP_DESTROYED];

/* Reads the state of the grace period, for which destroyed objects are kept. The stored numbers are
 * reduced to ranges in which adding times cannot overflow. Only numbers from a forged backup can be
 * outside those ranges. */
enum err grace_read(struct database *database, int64_t now_ms, struct grace *out)
{
	uint64_t state[3] = { 0, 0, 0 };
	sqlite3_stmt *statement = DATABASE_BIND(database, SETTING_READ,
	                                        SQL_TEXT(keep_destroyed->name));
	enum err err = database_step(database, statement);
	struct bytes period = err == ERR_OK ? column_bytes(statement, 0)
	                                    : (struct bytes){ NULL, 0 };
	*out = (struct grace){ .now_ms = now_ms,
		               .setting_ms = cluster_setting_decode(keep_destroyed, period.data,
		                                                    period.size) };
	sqlite3_reset(statement);

	if (err == ERR_OK || err == ERR_NOT_FOUND)
		err = setting_read_numbers(database, SETTING_GRACE, state, COUNT(state));

	out->longer_ms = state[0] % (keep_destroyed->max + 1);
	out->longer_end_ms = (int64_t)(state[1] % (INT64_MAX / 2));
	out->hold_ms = (int64_t)(state[2] % (INT64_MAX / 2));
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
	return grace->now_ms < grace->longer_end_ms && grace->longer_ms > grace->setting_ms
	               ? grace->longer_ms
	               : grace->setting_ms;
}

int64_t grace_get_end_ms(const struct grace *grace, int64_t expires_ms)
{
	return expires_ms == DESTROYED_PURGED || expires_ms > grace->hold_ms ? expires_ms
	                                                                     : grace->hold_ms;
}

static enum err write_state(struct directory *directory, const struct grace *grace)
{
	uint64_t state[] = { grace->longer_ms, (uint64_t)grace->longer_end_ms,
		             (uint64_t)grace->hold_ms };
	return table_setting_write_numbers(directory, SETTING_GRACE, state, COUNT(state));
}

enum err grace_note_setting(struct directory *directory, const char *name,
                            const struct bytes *value)
{
	struct grace grace;
	if (strcmp(name, keep_destroyed->name) != 0)
		return ERR_OK;

	enum err err = grace_get(directory, &grace);
	if (err != ERR_OK ||
	    cluster_setting_decode(keep_destroyed, value->data, value->size) >= grace.setting_ms)
		return err;

	grace.longer_ms = grace_get_period_ms(&grace);
	grace.longer_end_ms = grace.now_ms + (int64_t)grace.longer_ms;
	return write_state(directory, &grace);
}

enum err grace_end_longer(struct directory *directory, const struct grace *grace)
{
	return grace->longer_end_ms
	               ? write_state(directory, &(struct grace){ .hold_ms = grace->hold_ms })
	               : ERR_OK;
}

/* Postpones the expiry of all destroyed objects and slots until at least a whole grace period from
 * now, or one day if the period is 0. It is called after a restore or recovery. RETENTION_STEP_MS
 * is added, because the first log entry after a restore advances the clock for expiry by that
 * much. */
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
	grace.hold_ms = grace.now_ms + RETENTION_STEP_MS +
	                (period_ms ? (int64_t)period_ms : HOLD_MS_WITHOUT_PERIOD);
	return write_state(directory, &grace);
}
