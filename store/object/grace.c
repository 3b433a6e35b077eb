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

/* Sets *is_idle if a grace period would protect nothing, because the directory has no object and
 * keeps nothing that was destroyed. */
static enum err check_idle(struct directory *directory, bool *is_idle)
{
	struct number_query first = { .statement = DESTROYED_FIRST_DUE };
	*is_idle = false;
	if (directory->level < SAFE_GRACE_LEVEL || directory->state.objects)
		return ERR_OK;

	enum err err = destroyed_query(&directory->writer, &first);
	*is_idle = err == ERR_NOT_FOUND;
	return *is_idle ? ERR_OK : err;
}

enum err grace_note_setting(struct directory *directory, const char *name,
                            const struct bytes *value)
{
	struct grace grace;
	bool is_idle = false;
	if (strcmp(name, keep_destroyed->name) != 0)
		return ERR_OK;

	enum err err = grace_get(directory, &grace);
	if (err == ERR_OK)
		err = check_idle(directory, &is_idle);
	if (is_idle)
		return grace_end_longer(directory, &grace);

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

static enum err find_setting(struct database *database, const char *name, bool *exists)
{
	sqlite3_stmt *statement = DATABASE_BIND(database, SETTING_READ, SQL_TEXT(name));
	enum err err = database_step(database, statement);
	sqlite3_reset(statement);

	*exists = err == ERR_OK;
	return err == ERR_NOT_FOUND ? ERR_OK : err;
}

enum err grace_read_is_chosen(struct database *database, bool *is_chosen)
{
	return find_setting(database, keep_destroyed->name, is_chosen);
}

static enum err find_quota(struct database *database, bool *has_quota)
{
	sqlite3_stmt *statement = database_statement(database, SLOTS_ALL);
	enum err err = ERR_OK;
	*has_quota = false;

	while (err == ERR_OK && !*has_quota) {
		struct slot_record slot;
		err = database_step(database, statement);
		if (err == ERR_OK && !slot_unpack_row(statement, &slot, NULL))
			err = ERR_NO_MEMORY;
		if (err == ERR_OK && !SLOT_IS_REMOVED(&slot))
			*has_quota = slot.limits.objects_max || slot.limits.bytes_max;
	}

	sqlite3_reset(statement);
	return err == ERR_NOT_FOUND ? ERR_OK : err;
}

/* Kept objects count towards a quota, so beside one the period could make an application's call
 * fail. A cluster that has no id yet gets the period from its founders. */
static enum err switch_on(struct directory *directory)
{
	struct database *writer = &directory->writer;
	bool is_founded, is_chosen = false, has_quota = false;

	enum err err = find_setting(writer, SETTING_CLUSTER, &is_founded);
	if (err == ERR_OK)
		err = grace_read_is_chosen(writer, &is_chosen);
	if (err == ERR_OK)
		err = find_quota(writer, &has_quota);
	if (err != ERR_OK || !is_founded || is_chosen || has_quota)
		return err;

	const struct bytes period = { KEEP_DESTROYED_DEFAULT, strlen(KEEP_DESTROYED_DEFAULT) };
	return table_setting_write(directory, keep_destroyed->name, &period);
}

enum err grace_note_gate(struct directory *directory, uint32_t old_level)
{
	struct grace grace;
	bool is_idle = false;
	if (old_level >= SAFE_GRACE_LEVEL || directory->level < SAFE_GRACE_LEVEL)
		return ERR_OK;

	/* `cratond init` may have shortened the period just before the gate opened. */
	enum err err = grace_get(directory, &grace);
	if (err == ERR_OK)
		err = check_idle(directory, &is_idle);
	if (is_idle)
		err = grace_end_longer(directory, &grace);

	return err == ERR_OK ? switch_on(directory) : err;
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
