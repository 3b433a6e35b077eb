/* craton backup save | follow | verify. */
#include "common/base/file.h"
#include "common/base/text/quantity.h"
#include "tools/cli/backup/backup_sandbox.h"
#include "tools/cli/backup/backup_fetch.h"
#include "tools/cli/backup/backup_folder.h"
#include "tools/cli/command.h"
#include <errno.h>
#include <pwd.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#define KEEP_MAX 100000
#define NIGHTLY_USER "craton"
/* from `craton certificate issue backup:NAME` */
#define NIGHTLY_SETTINGS "/etc/craton/backup.conf"

struct save {
	const struct options *options;
	uint64_t keep; /* 0: all */
	struct admin admin;
	struct backup_members members;
	struct backup_file file;
	struct progress progress;
	bool is_saved;
};

static enum err parse_keep(const char *text, uint64_t *keep, struct complaint *complaint)
{
	if (*text == '0' || !quantity_parse(QUANTITY_COUNT, text, keep) || *keep > KEEP_MAX)
		return complain(complaint, ERR_CONFIG,
		                "--keep %s: must be the number of backups to keep, 1 to %d", text,
		                KEEP_MAX);
	return ERR_OK;
}

static enum err check_options(struct save *save, struct complaint *complaint)
{
	const struct options *options = save->options;
	if (!options->operand == !options->folder)
		return complain(complaint, ERR_CONFIG,
		                "backup save: give either FILE or --folder DIR");
	if (!options->folder && options->keep)
		return complain(complaint, ERR_CONFIG, "backup save: --keep needs --folder");
	return options->keep ? parse_keep(options->keep, &save->keep, complaint) : ERR_OK;
}

static enum err open_file(struct save *save, struct complaint *complaint)
{
	const struct options *options = save->options;
	char path[PATH_MAX];
	if (!options->folder)
		return backup_file_open(options->operand, options->force, &save->file, complaint);
	enum err err = backup_folder_next(options->folder, &save->members.cluster, clock_wall_ms(),
	                                  path, complaint);
	return err == ERR_OK ? backup_file_open(path, options->force, &save->file, complaint) : err;
}

/* The first member is named only if another one succeeds, because the fault may be this host's. */
static enum err fetch_from_another(struct backup_fetch *fetch, struct backup_contents *contents,
                                   struct complaint *complaint)
{
	const char *first = fetch->connection.member->name;
	struct complaint reason = *complaint;
	backup_contents_release(contents);

	enum err err = backup_fetch_read(fetch, contents, complaint);
	if (err == ERR_OK)
		fprintf(stderr, "craton: warning: an attempt through %s has failed: %s\n", first,
		        reason.text);
	return err;
}

/* Returns the highest index that a backup can have which the one with `head` is about to replace.
 * The cluster must not count the two as two backups. */
static uint64_t find_replaced_index(const struct save *save, const Craton__BackupHead *head)
{
	struct backup_reader *reader = nullptr;
	if (save->keep == 1)
		return head->index;
	if (!save->options->force ||
	    backup_reader_open(save->file.path, &reader, &(struct complaint){ "" }) != ERR_OK)
		return 0;

	const Craton__BackupHead *replaced = backup_reader_head(reader);
	uint64_t index = replaced->era == head->era ? replaced->index : 0;
	backup_reader_close(reader);
	return index;
}

static enum err fetch(struct save *save, struct backup_fetch *fetch,
                      struct backup_contents *contents, struct complaint *complaint)
{
	bool is_resumed = save->file.size > 0;
	enum err err = backup_fetch_read(fetch, contents, complaint);
	/* the part was never synced, so a power failure may have left holes in it */
	if (err == ERR_DAMAGED && is_resumed) {
		backup_contents_release(contents);
		err = backup_file_restart(&save->file, &fetch->id, complaint);
		if (err == ERR_OK)
			err = backup_fetch_read(fetch, contents, complaint);
	}

	if (backup_fetch_leave_member(fetch, err))
		err = fetch_from_another(fetch, contents, complaint);
	if (err != ERR_OK)
		return err;

	if (*fetch->setback.text)
		fprintf(stderr, "craton: warning: an attempt has failed: %s\n",
		        fetch->setback.text);
	fetch->replaced_index = find_replaced_index(save, contents->head);
	return backup_file_complete(&save->file, complaint);
}

/* The backup is good whether the cluster notes its time or not. */
static void note_time(struct save *save, struct backup_fetch *fetch,
                      const struct backup_contents *contents)
{
	struct complaint why = { "" };
	if (backup_fetch_end(fetch, save->members.is_cut_off ? NULL : contents->head, &why) !=
	    ERR_OK)
		fprintf(stderr,
		        "craton: the backup is complete, but its time could not be recorded for "
		        "`craton status`: %s\n",
		        why.text);
}

/* What repeating the command completes stays; anything else would only take room, here and on the
 * node. */
static void give_up(struct save *save, struct backup_fetch *fetch, enum err err)
{
	struct complaint unheeded;
	if (retry_is_transient(err)) {
		if (save->file.size)
			fprintf(stderr,
			        "craton: %llu KiB of the backup were fetched; repeat the command "
			        "to resume\n",
			        (unsigned long long)(save->file.size >> 10));
		backup_file_close(&save->file);
		return;
	}
	backup_file_discard(&save->file);
	if (fetch->connection.member)
		/* The node drops an abandoned backup by itself. */
		(void)backup_fetch_end(fetch, NULL, &unheeded);
}

static void show(const struct save *save, const struct backup_contents *contents)
{
	if (save->options->json)
		json_print(backup_contents_to_json(save->file.path, contents));
	else
		backup_contents_print_line(stdout, save->file.path, contents);
}

static enum err rotate(struct save *save, struct complaint *complaint)
{
	unsigned removed;

	/* An older file may have changes that a member without a majority lacks. */
	if (!save->keep || save->members.is_cut_off)
		return ERR_OK;

	enum err err = backup_folder_rotate(save->options->folder, &save->members.cluster,
	                                    save->file.path, save->keep, &removed, complaint);
	if (err == ERR_OK && removed && !save->options->json)
		printf("%s: removed %u older backup%s\n", save->options->folder, removed,
		       removed == 1 ? "" : "s");
	return err;
}

static enum err save_backup(struct save *save, struct complaint *complaint)
{
	struct backup_fetch state = { .admin = &save->admin,
		                      .members = &save->members,
		                      .file = &save->file,
		                      .progress = &save->progress };
	struct backup_contents contents = { .reader = NULL };
	if (save->members.is_cut_off)
		fprintf(stderr, "craton: no member is in contact with a majority: the backup may "
		                "lack the latest changes\n");
	enum err err = open_file(save, complaint);
	if (err != ERR_OK)
		return err;
	progress_begin(&save->progress);
	err = fetch(save, &state, &contents, complaint);
	progress_end(&save->progress);
	save->is_saved = err == ERR_OK;
	if (save->is_saved) {
		note_time(save, &state, &contents);
		show(save, &contents);
		err = rotate(save, complaint);
	} else {
		give_up(save, &state, err);
	}
	backup_contents_release(&contents);
	return err;
}

/* NULL: the settings are found as for any command. */
static const char *choose_settings(const struct options *options)
{
	const char *admin = getenv("CRATON_ADMIN_CONF"), *plain = getenv("CRATON_CONF");
	if (options->conf || (admin && *admin) || (plain && *plain) ||
	    access(NIGHTLY_SETTINGS, F_OK) != 0)
		return options->conf;
	const struct passwd *user = getpwuid(geteuid());
	return user && strcmp(user->pw_name, NIGHTLY_USER) == 0 ? NIGHTLY_SETTINGS : NULL;
}

/* Reports a failure only with --keep, which marks a regular job whose errors would otherwise show
 * only in a log. A folder that is mistyped by hand must not cause a finding. */
static void report_to_cluster(const struct options *options, bool is_follower,
                              const struct complaint *cause)
{
	struct admin admin;
	if (!options->keep || admin_conf_open(choose_settings(options), IDENTITY_BACKUP, &admin,
	                                      &(struct complaint){ "" }) != ERR_OK)
		return;

	struct backup_members members;
	if (backup_members_find(&admin, &members, &(struct complaint){ "" }) == ERR_OK) {
		struct backup_entry kept = backup_folder_find_sound(
			is_follower ? options->operand : options->folder, &members.cluster);
		backup_report_failure(&admin, is_follower, &kept, cause);
	}
	admin_close(&admin);
}

COMMAND(backup_save_run)(const struct options *options, struct complaint *complaint)
{
	struct save save = { .options = options };
	if (check_options(&save, complaint) != ERR_OK)
		return ERR_USAGE;
	if (options->folder && backup_sandbox_check(options->folder, complaint) != ERR_OK) {
		report_to_cluster(options, false, complaint);
		return ERR_CONFIG;
	}

	enum err err = admin_conf_open(choose_settings(options), IDENTITY_BACKUP, &save.admin,
	                               complaint);
	if (err != ERR_OK)
		return err;
	err = backup_members_find(&save.admin, &save.members, complaint);
	bool has_members = err == ERR_OK;
	if (has_members)
		err = save_backup(&save, complaint);
	admin_close(&save.admin);

	if (has_members && !save.is_saved)
		report_to_cluster(options, false, complaint);
	return err;
}

static enum err copy_to_stdout(int fd, struct complaint *complaint)
{
	uint8_t block[1 << 16];
	for (off_t offset = 0;;) {
		ssize_t size = pread(fd, block, sizeof block, offset);
		if (size == 0)
			return ERR_OK;
		if (size < 0 || !file_write_all(STDOUT_FILENO, block, (size_t)size))
			return complain(complaint, ERR_IO, "the backup cannot be copied: %s",
			                strerror(errno));
		offset += size;
	}
}

static enum err fetch_to_stdout(struct save *save, const char *folder, struct complaint *complaint)
{
	struct backup_fetch state = { .admin = &save->admin,
		                      .members = &save->members,
		                      .file = &save->file,
		                      .progress = &save->progress };
	struct backup_contents contents = { .reader = NULL };
	struct complaint ignored;
	enum err err = backup_file_open(path_join(folder, "backup").text, false, &save->file,
	                                complaint);
	if (err != ERR_OK)
		return err;

	progress_begin(&save->progress);
	err = backup_fetch_read(&state, &contents, complaint);
	progress_end(&save->progress);
	if (state.connection.member)
		/* The node drops an abandoned backup by itself. */
		(void)backup_fetch_end(&state, NULL, &ignored);
	if (err == ERR_OK)
		err = copy_to_stdout(save->file.fd, complaint);

	backup_contents_release(&contents);
	backup_file_discard(&save->file);
	return err;
}

/* For the check of a spare token. The backup is not kept, so the cluster must not count it. */
COMMAND(backup_fetch_run)(const struct options *options, struct complaint *complaint)
{
	struct save save = { .options = options };
	const char *temporary = getenv("TMPDIR");
	struct path folder = path_join(temporary && *temporary ? temporary : "/tmp",
	                               "craton-XXXXXX");
	enum err err = admin_conf_open(options->conf, IDENTITY_BACKUP, &save.admin, complaint);
	if (err != ERR_OK)
		return err;

	err = backup_members_find(&save.admin, &save.members, complaint);
	if (err == ERR_OK && !mkdtemp(folder.text))
		err = complain(complaint, ERR_IO, "%s: %s", folder.text, strerror(errno));
	if (err == ERR_OK) {
		err = fetch_to_stdout(&save, folder.text, complaint);
		rmdir(folder.text);
	}
	admin_close(&save.admin);
	return err;
}

COMMAND(backup_follow_run)(const struct options *options, struct complaint *complaint)
{
	uint64_t days = 0;
	if (options->keep && parse_keep(options->keep, &days, complaint) != ERR_OK)
		return ERR_USAGE;

	enum err err = backup_sandbox_check(options->operand, complaint);
	if (err == ERR_OK)
		err = backup_follow(choose_settings(options), options->operand, days,
		                    DEADLINE_NEVER, complaint);

	/* ERR_BUSY means that another follower does the work. */
	if (err != ERR_BUSY && err != ERR_NOT_YET)
		report_to_cluster(options, true, complaint);
	return err;
}

COMMAND(backup_verify_run)(const struct options *options, struct complaint *complaint)
{
	struct backup_contents contents;
	struct progress progress;
	progress_begin(&progress);
	enum err err = backup_contents_read(options->operand, &progress, &contents, complaint);
	progress_end(&progress);
	if (err == ERR_OK && options->json)
		json_print(backup_contents_to_json(options->operand, &contents));
	else if (err == ERR_OK)
		backup_contents_print(stdout, options->operand, &contents);
	backup_contents_release(&contents);
	return err;
}
