#include "store/cluster/domain_history.h"
#include "common/base/state/state_next.h"
#include "store/parts.h"
#include <string.h>

enum err domain_history_add_setting(struct domain_history *history, const char *name,
                                    const struct bytes *value)
{
	if (strcmp(name, SETTING_CLUSTER) == 0)
		id_from_bytes(&history->cluster, value->data, value->size);
	if (strcmp(name, SETTING_DOMAIN) == 0 && value->size == sizeof history->present)
		memcpy(history->present, value->data, value->size);

	if (strcmp(name, SETTING_BACKUP_MARK) == 0) {
		/* The value holds the fields of struct backup_mark. Skip the first to reach
		 * backup_index. */
		struct cursor mark = cursor_over(value->data, value->size);
		cursor_u64(&mark);
		history->backup_index = cursor_u64(&mark);
	}

	enum err err = backup_loss_add_setting(&history->backup_loss, name, value);
	return err == ERR_OK ? former_domains_add_setting(&history->formers, name, value) : err;
}

static enum err visit_setting(void *context, const char *name, const struct bytes *value)
{
	return domain_history_add_setting(context, name, value);
}

enum err domain_history_read(const char *folder, struct domain_history *history,
                             struct complaint *complaint)
{
	struct path path = state_next_find_file(folder, DIRECTORY_FILE);
	struct database database;
	enum err err = database_open(&database, path.text, DATABASE_READ, complaint);
	if (err != ERR_OK)
		return err;

	err = settings_visit(&database, "", visit_setting, history);
	database_close(&database);
	if (err != ERR_OK)
		return complain(complaint, err, "%s cannot be read (%s)", path.text, err_name(err));
	return ERR_OK;
}
