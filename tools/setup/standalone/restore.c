/* Chooses the backup that --restore restores, and keeps a server and its successor from sharing a
 * folder. */
#include "common/backup/file.h"
#include "common/base/id.h"
#include "tools/setup/standalone/standalone_private.h"
#include <fcntl.h>
#include <string.h>
#include <unistd.h>

/* ---- The backup to restore */

/* The latest of the backups that were visited so far. Its path is server->restored_file. */
struct latest_backup {
	struct standalone *server;
	struct id cluster;

	/* Each restore begins a new era. `index` is the backup's position in the log. */
	uint64_t era, index;

	/* The time of the first backup of that era, in Unix milliseconds. */
	int64_t era_begun_ms;
};

/* `craton backup follow` holds a lock on its newest backup. */
static enum err check_abandoned(void *context, const char *file)
{
	struct standalone *server = context;
	struct flock lock = { .l_type = F_WRLCK, .l_whence = SEEK_SET };
	int fd = open(file, O_RDONLY | O_CLOEXEC | O_NONBLOCK);
	if (fd < 0)
		return ERR_OK;

	bool is_held = fcntl(fd, F_GETLK, &lock) == 0 && lock.l_type != F_UNLCK;
	close(fd);
	if (!is_held)
		return ERR_OK;

	return complain(&server->complaint, ERR_CONFIG,
	                "the server that has written %s still runs, and nothing was changed. Stop "
	                "that server with --stop. If it is dead, copy its backups "
	                "into a new folder, and name that with "
	                "--backup",
	                file);
}

/* A file that cannot be read may be the latest, so it is not passed over in silence. */
static enum err open_backup(struct standalone *server, const char *file, struct backup_reader **out)
{
	struct complaint why = { "" };
	enum err err = backup_reader_open(file, out, &why);
	if (err == ERR_OK)
		return ERR_OK;

	return complain(&server->complaint, err,
	                "%s. To restore the latest of the other backups, move this file away",
	                why.text);
}

/* The log's position decides, because a wrong clock may have named the files. */
static void note_backup(struct latest_backup *latest, const char *file,
                        const Craton__BackupHead *head)
{
	bool is_new_era = !*latest->server->restored_file.text || head->era > latest->era;
	if (!is_new_era && head->era < latest->era)
		return;

	if (is_new_era || head->taken_ms < latest->era_begun_ms)
		latest->era_begun_ms = head->taken_ms;

	if (is_new_era || head->index > latest->index) {
		latest->era = head->era;
		latest->index = head->index;
		latest->server->restored_file = path_format("%s", file);
	}
}

static enum err compare_backup(void *context, const char *file)
{
	struct latest_backup *latest = context;
	struct standalone *server = latest->server;
	struct backup_reader *reader = NULL;

	enum err err = open_backup(server, file, &reader);
	if (err != ERR_OK)
		return err;

	const Craton__BackupHead *head = backup_reader_head(reader);
	struct id cluster = { { 0 } };
	id_from_bytes(&cluster, head->cluster.data, head->cluster.len);
	if (!*server->restored_file.text)
		latest->cluster = cluster;

	if (memcmp(&cluster, &latest->cluster, sizeof cluster) == 0)
		note_backup(latest, file, head);
	else
		err = complain(&server->complaint, ERR_CONFIG,
		               "%s and %s are backups of different servers; move the other "
		               "server's files away",
		               server->restored_file.text, file);

	backup_reader_close(reader);
	return err;
}

/* A server that kept running after its backup was restored elsewhere may have the only copy of a
 * key, although its backups belong to an earlier era. */
static enum err check_superseded(void *context, const char *file)
{
	const struct latest_backup *latest = context;
	struct standalone *server = latest->server;
	struct backup_reader *reader = NULL;

	enum err err = open_backup(server, file, &reader);
	if (err != ERR_OK)
		return err;

	const Craton__BackupHead *head = backup_reader_head(reader);
	if (head->era < latest->era && backup_head_changed_ms(head) > latest->era_begun_ms)
		err = complain(&server->complaint, ERR_CONFIG,
		               "%s is from a server that kept running after it was restored, and "
		               "%s is from the restored one, so each may lack keys of the other. "
		               "Copy the backup that you want into a new folder, and name that "
		               "with --backup",
		               file, server->restored_file.text);

	backup_reader_close(reader);
	return err;
}

enum err standalone_choose_backup(struct standalone *server, const char *folder)
{
	struct latest_backup latest = { .server = server };
	struct backup_survey survey;

	if (!standalone_has_backup(folder))
		return complain(&server->complaint, ERR_CONFIG,
		                "%s has no backup; mount the lost server's folder, and name it "
		                "with --backup",
		                folder);

	enum err err = standalone_survey_backups(folder, &survey, check_abandoned, server);
	if (err == ERR_OK)
		err = standalone_survey_backups(folder, &survey, compare_backup, &latest);
	if (err == ERR_OK)
		err = standalone_survey_backups(folder, &survey, check_superseded, &latest);
	return err;
}

/* ---- The server that was taken for lost */

struct own_history {
	struct standalone *server;
	const char *cluster;
	uint64_t era;
};

static enum err check_era(void *context, const char *file)
{
	const struct own_history *own = context;
	struct standalone *server = own->server;
	struct backup_reader *reader = NULL;
	struct id id = { { 0 } };
	char cluster[ID_TEXT_SIZE];
	if (backup_reader_open(file, &reader, &(struct complaint){ "" }) != ERR_OK)
		return ERR_OK;

	const Craton__BackupHead *head = backup_reader_head(reader);
	id_from_bytes(&id, head->cluster.data, head->cluster.len);
	id_text(&id, cluster);
	bool is_successor = strcmp(cluster, own->cluster) == 0 && head->era > own->era;
	backup_reader_close(reader);
	if (!is_successor)
		return ERR_OK;

	return complain(
		&own->server->complaint, ERR_CONFIG,
		"%s is from a server that was restored from this one's backups, and may have "
		"newer keys. Stop this server with `%s --stop`, or give it a folder of its "
		"own with --backup",
		file, standalone_format_command(server).text);
}

enum err standalone_check_successor(struct standalone *server)
{
	struct own_history own = { .server = server, .cluster = "" };
	struct backup_survey survey;
	struct subcommand status;

	standalone_init_admin(server, &status, "craton status");
	enum err err = subcommand_query(&status, "members", &server->complaint);

	const json_t *members = json_object_get(status.result, "members");
	for (size_t i = 0; i < json_array_size(members); i++) {
		const json_t *member = json_array_get(members, i);
		const char *cluster = subcommand_get_text(member, "cluster");
		uint64_t era = (uint64_t)json_integer_value(json_object_get(member, "era"));
		if (*cluster && era >= own.era)
			own = (struct own_history){ server, cluster, era };
	}

	if (err == ERR_OK)
		err = standalone_survey_backups(server->record.backup.text, &survey, check_era,
		                                &own);
	subcommand_release(&status);
	return err;
}
