#include "store/quantity_setting.h"
#include "store/parts.h"
#include <stdio.h>
#include <string.h>

#define MIB (UINT64_C(1) << 20)

const struct quantity_setting quantity_settings[QUANTITY_SETTING_COUNT] = {
	[SETTING_KEEP_DESTROYED] = { "keep-destroyed", QUANTITY_DURATION, 0, QUANTITY_SECOND_MS, 3650 * QUANTITY_DAY_MS },
	[SETTING_AUDIT_RETENTION] = { "audit-retention", QUANTITY_DURATION, 400 * QUANTITY_DAY_MS, 60 * QUANTITY_SECOND_MS, 36500 * QUANTITY_DAY_MS },
	[SETTING_AUDIT_SIZE] = { "audit-size", QUANTITY_SIZE, 256 * MIB, MIB, 16384 * MIB },
};

bool quantity_setting_parse(const struct quantity_setting *setting, const char *text, uint64_t *out)
{
	*out = 0;
	if (strcmp(text, QUANTITY_OFF) == 0)
		return setting->preset == 0;
	return quantity_parse(setting->kind, text, out) && *out >= setting->min && *out <= setting->max;
}

const char *quantity_setting_format(const struct quantity_setting *setting, uint64_t value, char out[QUANTITY_TEXT_SIZE])
{
	if (value)
		return quantity_format(setting->kind, value, out);
	snprintf(out, QUANTITY_TEXT_SIZE, QUANTITY_OFF);
	return out;
}

enum err quantity_setting_check(const struct quantity_setting *setting, const char *text, uint64_t *out, struct complaint *complaint)
{
	char min[QUANTITY_TEXT_SIZE], max[QUANTITY_TEXT_SIZE];
	if (quantity_setting_parse(setting, text, out))
		return ERR_OK;
	bool is_duration = setting->kind == QUANTITY_DURATION;
	return complain(complaint, ERR_CONFIG, "%s must be %sa %s from %s to %s (a whole number and %s), not \"%.40s\"", setting->name,
	                setting->preset ? "" : QUANTITY_OFF " or ", is_duration ? "duration" : "size", quantity_format(setting->kind, setting->min, min),
	                quantity_format(setting->kind, setting->max, max), is_duration ? "s, m, h, d or w" : "KiB, MiB or GiB", text);
}

enum err directory_quantity(struct directory *directory, enum quantity_setting_id id, uint64_t *out)
{
	const struct quantity_setting *setting = &quantity_settings[id];
	struct buf text;
	buf_init(&text, SETTING_SIZE_MAX + 1);
	enum err err = directory_setting(directory, setting->name, &text);
	buf_add_u8(&text, 0);
	if (err == ERR_OK && text.failed)
		err = ERR_NO_MEMORY;
	if (err != ERR_OK || !quantity_setting_parse(setting, (const char *)text.data, out))
		*out = setting->preset;
	buf_finish(&text);
	return err == ERR_NOT_FOUND ? ERR_OK : err;
}
