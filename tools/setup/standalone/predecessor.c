/* Keeps the server whose backup is restored from changing beside the new one, if it still runs. The
 * new nodes record their era in their HSMs, and a node of the old server that reads it there ends
 * that server's changes (store/cluster/superseded.h). */
#include "common/backup/file.h"
#include "common/base/terminal/prompt.h"
#include "node/health/health.h"
#include "store/events.pb-c.h"
#include "store/setting_types.h"
#include "tools/setup/standalone/standalone_private.h"
#include <poll.h>

/* The old server's node needs one health check, and a commit. The rest is for a busy host. */
constexpr int64_t NOTICE_MS = 2 * HEALTH_CHECK_MS;
constexpr int POLL_MS = 100;

/* ---- Before the restore */

/* A spare token gets no node, and so no record of the new era. */
static bool is_given(const struct standalone *server, int64_t mark)
{
	for (size_t i = 0; i < server->token_count; i++)
		if (mark && server->tokens[i].node && server->tokens[i].record_mark == mark)
			return true;
	return false;
}

static bool describes_given_token(const struct standalone *server,
                                  const Craton__BackupSetting *setting)
{
	if (!setting_is_of_type(setting->name, SETTING_TOKEN))
		return false;

	Craton__TokenRecord *record = craton__token_record__unpack(nullptr, setting->value.len,
	                                                           setting->value.data);
	bool is_described = record && is_given(server, record->mark);
	craton__token_record__free_unpacked(record, nullptr);
	return is_described;
}

/* A backup begins with its settings, which have a record of each member's token. */
static enum err find_shared_hsm(struct standalone *server, struct backup_reader *reader,
                                bool *is_found)
{
	for (*is_found = false; !*is_found;) {
		const Craton__BackupRecord *record = nullptr;
		enum err err = backup_reader_next(reader, &record, &server->complaint);
		if (err != ERR_OK || !record ||
		    record->content_case != CRATON__BACKUP_RECORD__CONTENT_SETTING)
			return err;

		*is_found = describes_given_token(server, record->setting);
	}
	return ERR_OK;
}

/* Returns the reason why the restore may not stop the old server, or NULL if it will. A backup that
 * cannot be read is left to the restore, which refuses it with the right advice. */
static const char *find_obstacle(struct standalone *server)
{
	struct backup_reader *reader = nullptr;
	const char *obstacle = nullptr;
	bool is_shared;

	if (backup_reader_open(server->restored_file.text, &reader, &server->complaint) != ERR_OK)
		return nullptr;

	if (backup_reader_head(reader)->level < SUPERSEDED_LEVEL)
		obstacle = "its backup has the format of an earlier release";
	else if (find_shared_hsm(server, reader, &is_shared) == ERR_OK && !is_shared)
		obstacle = "its backup shows none of these tokens as one of its HSMs";

	backup_reader_close(reader);
	return obstacle;
}

enum err standalone_check_predecessor(struct standalone *server)
{
	if (!*server->restored_file.text || server->options->is_yes)
		return ERR_OK;

	const char *obstacle = find_obstacle(server);
	if (!obstacle)
		return ERR_OK;

	struct path danger =
		path_format("the restore cannot stop the old server, because %s. If "
	                    "it still runs, each server gets keys that the other lacks",
	                    obstacle);
	if (!setup_has_terminal())
		return complain(&server->complaint, ERR_CONFIG,
		                "%s. Nothing was changed. Make sure that the old server never runs "
		                "again, and add --yes",
		                danger.text);

	fprintf(stderr, "cratond: %s.\n", danger.text);
	return prompt_yes("Is the old server dead for good? Type yes:", &server->complaint);
}

/* ---- After the restore */

static void await_notice(const struct standalone *server)
{
	deadline_ms deadline = server->node_started_ms + NOTICE_MS;
	if (deadline_passed(deadline))
		return;

	fprintf(stderr, "The slot serves. Giving the old server time to notice the restore, in "
	                "case it still runs.\n");
	while (!deadline_passed(deadline))
		poll(nullptr, 0, POLL_MS);
}

enum err standalone_await_predecessor(struct standalone *server)
{
	if (!server->options->is_restore || !server->is_changed)
		return ERR_OK;

	await_notice(server);
	fprintf(stderr,
	        "Keys that the old server has made after the restored backup are only on that "
	        "server.\n"
	        "If it can still run, --stop there saves them in a backup. To get them back, see "
	        "\"Restored beside a living cluster\" in recovery.md.\n");
	return ERR_OK;
}
