/* Cluster settings whose value is a duration, a size or a count. The directory stores them as text
 * (common/base/text/quantity.h). */
#pragma once
#include "common/base/err.h"
#include "common/base/text/quantity.h"
#include <stddef.h>

#define QUANTITY_OFF "off" /* the value 0 */

enum quantity_setting_id {
	SETTING_KEEP_DESTROYED,
	SETTING_AUDIT_RETENTION,
	SETTING_AUDIT_SIZE,
	SETTING_APPROVALS,
	SETTING_APPROVALS_WAIT,
	QUANTITY_SETTING_COUNT
};

struct quantity_setting {
	const char *name;
	enum quantity_kind kind;
	uint64_t preset, min, max; /* a setting whose preset is 0 can be switched off */
	uint32_t level;            /* the least at which it can be set */
};
extern const struct quantity_setting quantity_settings[QUANTITY_SETTING_COUNT];

/* False if the text is no value within the setting's limits. */
bool quantity_setting_parse(const struct quantity_setting *setting, const char *text,
                            uint64_t *out);
/* The value in a setting's bytes, or the preset if they are no valid one. */
uint64_t quantity_setting_decode(const struct quantity_setting *setting, const void *data,
                                 size_t size);
const char *quantity_setting_format(const struct quantity_setting *setting, uint64_t value,
                                    char out[QUANTITY_TEXT_SIZE]);
/* As quantity_setting_parse, with a complaint (ERR_CONFIG) that names the limits. */
enum err quantity_setting_check(const struct quantity_setting *setting, const char *text,
                                uint64_t *out, struct complaint *complaint);

/* The value, or the preset if none or an invalid one is stored. Any thread. */
struct database;
struct directory;
enum err quantity_setting_read(struct database *database, enum quantity_setting_id id,
                               uint64_t *out);
enum err directory_quantity(struct directory *directory, enum quantity_setting_id id,
                            uint64_t *out);
