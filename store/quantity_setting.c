#include "store/quantity_setting.h"
#include "store/approvals.h"
#include "store/parts.h"
#include <stdio.h>
#include <string.h>

#define MIB (UINT64_C(1) << 20)

const struct quantity_setting quantity_settings[QUANTITY_SETTING_COUNT] = {
	[SETTING_KEEP_DESTROYED] = { "keep-destroyed", QUANTITY_DURATION, 0, QUANTITY_SECOND_MS,
	                             3650 * QUANTITY_DAY_MS, QUANTITY_SETTINGS_LEVEL },
	[SETTING_AUDIT_RETENTION] = { "audit-retention", QUANTITY_DURATION, 400 * QUANTITY_DAY_MS,
	                              60 * QUANTITY_SECOND_MS, 36500 * QUANTITY_DAY_MS,
	                              QUANTITY_SETTINGS_LEVEL },
	[SETTING_AUDIT_SIZE] = { "audit-size", QUANTITY_SIZE, 256 * MIB, MIB, 16384 * MIB,
	                         QUANTITY_SETTINGS_LEVEL },
	[SETTING_APPROVALS] = { "approvals", QUANTITY_COUNT, 0, 1, APPROVERS_MAX, APPROVALS_LEVEL },
	[SETTING_APPROVALS_WAIT] = { "approvals-wait", QUANTITY_DURATION, QUANTITY_DAY_MS,
	                             QUANTITY_SECOND_MS, QUANTITY_DAY_MS, APPROVALS_LEVEL },
};

bool quantity_setting_parse(const struct quantity_setting *setting, const char *text, uint64_t *out)
{
	*out = 0;
	if (strcmp(text, QUANTITY_OFF) == 0)
		return setting->preset == 0;
	return quantity_parse(setting->kind, text, out) && *out >= setting->min &&
	       *out <= setting->max;
}

uint64_t quantity_setting_decode(const struct quantity_setting *setting, const void *data,
                                 size_t size)
{
	char text[QUANTITY_TEXT_SIZE] = "";
	uint64_t value;
	if (size && size < sizeof text)
		memcpy(text, data, size);
	return quantity_setting_parse(setting, text, &value) ? value : setting->preset;
}

const char *quantity_setting_format(const struct quantity_setting *setting, uint64_t value,
                                    char out[QUANTITY_TEXT_SIZE])
{
	if (value)
		return quantity_format(setting->kind, value, out);
	snprintf(out, QUANTITY_TEXT_SIZE, QUANTITY_OFF);
	return out;
}

enum err quantity_setting_check(const struct quantity_setting *setting, const char *text,
                                uint64_t *out, struct complaint *complaint)
{
	char min[QUANTITY_TEXT_SIZE], max[QUANTITY_TEXT_SIZE];
	if (quantity_setting_parse(setting, text, out))
		return ERR_OK;
	if (setting->kind == QUANTITY_COUNT)
		return complain(complaint, ERR_CONFIG,
		                "%s must be " QUANTITY_OFF " or a number from %" PRIu64
		                " to %" PRIu64 ", not \"%.40s\"",
		                setting->name, setting->min, setting->max, text);
	bool is_duration = setting->kind == QUANTITY_DURATION;
	return complain(complaint, ERR_CONFIG,
	                "%s must be %sa %s from %s to %s (a whole number and %s), not \"%.40s\"",
	                setting->name, setting->preset ? "" : QUANTITY_OFF " or ",
	                is_duration ? "duration" : "size",
	                quantity_format(setting->kind, setting->min, min),
	                quantity_format(setting->kind, setting->max, max),
	                is_duration ? "s, m, h, d or w" : "KiB, MiB or GiB", text);
}

enum err quantity_setting_read(struct database *database, enum quantity_setting_id id,
                               uint64_t *out)
{
	const struct quantity_setting *setting = &quantity_settings[id];
	sqlite3_stmt *statement = DATABASE_BIND(database, SETTING_READ, SQL_TEXT(setting->name));
	enum err err = database_step(database, statement);
	const char *text = err == ERR_OK ? (const char *)sqlite3_column_text(statement, 0) : NULL;
	if (!text || !quantity_setting_parse(setting, text, out))
		*out = setting->preset;
	sqlite3_reset(statement);
	return err == ERR_NOT_FOUND ? ERR_OK : err;
}

enum err directory_quantity(struct directory *directory, enum quantity_setting_id id, uint64_t *out)
{
	struct database *reader = NULL;
	*out = quantity_settings[id].preset;
	enum err err = readers_borrow(directory->readers, &reader);
	if (err == ERR_OK)
		err = quantity_setting_read(reader, id, out);
	readers_return(directory->readers, reader);
	return err;
}
