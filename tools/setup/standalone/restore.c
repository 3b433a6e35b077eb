/* Chooses the backup that --restore restores. */
#include "common/backup/file.h"
#include "common/base/id.h"
#include "tools/setup/standalone/standalone_private.h"
#include <fcntl.h>
#include <string.h>
#include <unistd.h>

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
	                "it with `cratond standalone --stop`. If it is dead, or if this is a "
	                "rehearsal, copy its backups into a new folder, and name that with "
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
