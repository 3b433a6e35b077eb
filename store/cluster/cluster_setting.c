#include "store/cluster/cluster_setting.h"
#include "store/approvals.h"
#include "store/parts.h"
#include <stdio.h>
#include <string.h>

#define MIB (UINT64_C(1) << 20)

const struct cluster_setting cluster_settings[CLUSTER_SETTING_COUNT] = {
	[SETTING_MINORITY] = { .name = "minority",
	                       .votes = VOTES_NEVER,
	                       .words = { [MINORITY_SERVE] = "serve",
	                                  [MINORITY_REFUSE] = "refuse" } },
	[SETTING_READS] = { .name = "reads",
	                    .votes = VOTES_NEVER,
	                    .words = { [READS_SESSION] = "session",
	                               [READS_LINEARIZABLE] = "linearizable" } },
	[SETTING_KEEP_DESTROYED] = { .name = "keep-destroyed",
	                             .votes = VOTES_TO_LOWER,
	                             .kind = QUANTITY_DURATION,
	                             .min = QUANTITY_SECOND_MS,
	                             .max = 3650 * QUANTITY_DAY_MS },
	[SETTING_AUDIT_RETENTION] = { .name = "audit-retention",
	                              .votes = VOTES_TO_LOWER,
	                              .preset = 400 * QUANTITY_DAY_MS,
	                              .kind = QUANTITY_DURATION,
	                              .min = 60 * QUANTITY_SECOND_MS,
	                              .max = 36500 * QUANTITY_DAY_MS },
	[SETTING_AUDIT_SIZE] = { .name = "audit-size",
	                         .votes = VOTES_TO_LOWER,
	                         .preset = 256 * MIB,
	                         .kind = QUANTITY_SIZE,
	                         .min = MIB,
	                         .max = 16384 * MIB },
	[SETTING_APPROVALS] = { .name = "approvals",
	                        .votes = VOTES_TO_CHANGE,
	                        .kind = QUANTITY_COUNT,
	                        .min = 1,
	                        .max = APPROVERS_MAX },
	[SETTING_APPROVALS_WAIT] = { .name = "approvals-wait",
	                             .votes = VOTES_TO_CHANGE,
	                             .preset = QUANTITY_DAY_MS,
	                             .kind = QUANTITY_DURATION,
	                             .min = QUANTITY_SECOND_MS,
	                             .max = QUANTITY_DAY_MS },
	[SETTING_LAYOUT] = { .name = "layout",
	                     .votes = VOTES_TO_CHANGE,
	                     .words = { [LAYOUT_CLUSTER] = "cluster",
	                                [LAYOUT_STANDALONE] = "standalone" } },
};

bool cluster_setting_find(const char *name, enum cluster_setting_id *out)
{
	for (enum cluster_setting_id id = 0; id < CLUSTER_SETTING_COUNT; id++) {
		if (strcmp(cluster_settings[id].name, name) == 0) {
			*out = id;
			return true;
		}
	}
	return false;
}

bool cluster_setting_parse(const struct cluster_setting *setting, const char *text, uint64_t *out)
{
	if (setting->words[0]) {
		*out = strcmp(text, setting->words[1]) == 0;
		return strcmp(text, setting->words[*out]) == 0;
	}

	*out = 0;
	if (strcmp(text, QUANTITY_OFF) == 0)
		return setting->preset == 0;
	return quantity_parse(setting->kind, text, out) && *out >= setting->min &&
	       *out <= setting->max;
}

uint64_t cluster_setting_decode(const struct cluster_setting *setting, const void *data,
                                size_t size)
{
	char text[QUANTITY_TEXT_SIZE] = "";
	uint64_t value;
	if (size && size < sizeof text)
		memcpy(text, data, size);
	return cluster_setting_parse(setting, text, &value) ? value : setting->preset;
}

const char *cluster_setting_format(const struct cluster_setting *setting, uint64_t value,
                                   char out[QUANTITY_TEXT_SIZE])
{
	if (setting->words[0])
		snprintf(out, QUANTITY_TEXT_SIZE, "%s", setting->words[value]);
	else if (value)
		quantity_format(setting->kind, value, out);
	else
		snprintf(out, QUANTITY_TEXT_SIZE, QUANTITY_OFF);
	return out;
}

enum err cluster_setting_check(const struct cluster_setting *setting, const char *text,
                               uint64_t *out, struct complaint *complaint)
{
	char min[QUANTITY_TEXT_SIZE], max[QUANTITY_TEXT_SIZE];
	if (cluster_setting_parse(setting, text, out))
		return ERR_OK;

	if (setting->words[0])
		return complain(complaint, ERR_CONFIG, "%s must be %s or %s, not \"%.40s\"",
		                setting->name, setting->words[0], setting->words[1], text);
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

enum err cluster_setting_read(struct database *database, enum cluster_setting_id id, uint64_t *out)
{
	const struct cluster_setting *setting = &cluster_settings[id];
	sqlite3_stmt *statement = DATABASE_BIND(database, SETTING_READ, SQL_TEXT(setting->name));
	enum err err = database_step(database, statement);
	const char *text = err == ERR_OK ? (const char *)sqlite3_column_text(statement, 0) : NULL;
	if (!text || !cluster_setting_parse(setting, text, out))
		*out = setting->preset;

	sqlite3_reset(statement);
	return err == ERR_NOT_FOUND ? ERR_OK : err;
}

enum err directory_cluster_setting(struct directory *directory, enum cluster_setting_id id,
                                   uint64_t *out)
{
	struct database *reader = NULL;
	*out = cluster_settings[id].preset;
	enum err err = readers_borrow(directory->readers, &reader);
	if (err == ERR_OK)
		err = cluster_setting_read(reader, id, out);
	readers_return(directory->readers, reader);
	return err;
}
