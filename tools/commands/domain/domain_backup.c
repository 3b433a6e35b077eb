/* cratond domain show BACKUP: whether the token would open the keys in that file, for the yearly
 * look at a spare token. */
#include "common/base/clock.h"
#include "common/base/text/format.h"
#include "common/base/text/shell_word.h"
#include "tools/commands/backup_check.h"
#include "tools/commands/domain/domain_private.h"
#include <inttypes.h>
#include <stdio.h>

static void show_backup(const char *name, const Craton__BackupHead *head)
{
	struct date_text taken = date_format(head->taken_ms, "%Y-%m-%d %H:%M UTC", "");
	json_put_text(json_result(), "file", name);
	json_put_signed(json_result(), "taken_ms", head->taken_ms);
	json_put_unsigned(json_result(), "objects", backup_head_count_objects(head));
	printf("opens:  %s, of %s, with %" PRIu64 " objects\n", name, taken.text,
	       backup_head_count_objects(head));
}

/* A spare token is checked offline, so its administrator carries the result to the cluster. */
static void show_record_command(const char *name, const CK_TOKEN_INFO *token,
                                const Craton__BackupHead *head)
{
	struct date_text day = date_format(clock_wall_ms(), "%Y-%m-%d", "");
	printf("record: craton spare passed %s --serial %s --date %s --domain %.16s\n", name,
	       shell_word_quote(TOKEN_TEXT(token->serialNumber)).text, day.text,
	       hex_format(head->domain.data, head->domain.len).text);
}

enum err domain_try_backup(struct domain_invocation *task, const CK_TOKEN_INFO *token)
{
	const char *name = task->options->backup;
	struct backup_reader *reader = NULL;
	struct complaint why = { "" };
	enum err err = backup_trial_run(task->config, &task->token, task->backup, name, &why);
	if (err != ERR_OK)
		return complain(&task->complaint, err,
		                "%s. Do not rely on it alone: enrol a token from one that passes "
		                "this check",
		                why.text);
	err = backup_reader_begin(task->backup, name, &reader, &task->complaint);
	if (err != ERR_OK)
		return err;
	show_backup(name, backup_reader_head(reader));
	if (task->config->is_spare)
		show_record_command(task->config->name, token, backup_reader_head(reader));
	backup_reader_close(reader);
	return ERR_OK;
}
