/* The folder of the backups: its contents, its place, and the nodes' access to it. */
#include "common/base/array.h"
#include "common/base/child.h"
#include "common/base/file.h"
#include "tools/setup/standalone/standalone_private.h"
#include <dirent.h>
#include <errno.h>
#include <fnmatch.h>
#include <grp.h>
#include <linux/magic.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/vfs.h>
#include <unistd.h>

#define BACKUP_PATTERN "craton-*.backup"

/* ---- The backups in the folder */

enum err standalone_survey_backups(const char *folder, struct backup_survey *out,
                                   backup_visitor *visit, void *context)
{
	DIR *entries = opendir(folder);
	enum err err = ERR_OK;
	*out = (struct backup_survey){ .count = 0 };

	for (const struct dirent *entry; err == ERR_OK && entries && (entry = readdir(entries));) {
		struct path file = path_join(folder, entry->d_name);
		struct stat facts;

		if (fnmatch(BACKUP_PATTERN, entry->d_name, 0) != 0 ||
		    stat(file.text, &facts) != 0) {
			out->other_count += !command_lists(". .. lost+found", entry->d_name);
			continue;
		}

		out->count++;
		int64_t written_us = facts.st_mtim.tv_sec * INT64_C(1000000) +
		                     facts.st_mtim.tv_nsec / 1000;
		if (written_us > out->written_us) {
			out->written_us = written_us;
			out->size = (uint64_t)facts.st_size;
		}
		if (visit)
			err = visit(context, file.text);
	}

	if (entries)
		closedir(entries);
	return err;
}

struct backup_survey standalone_count_backups(const char *folder)
{
	struct backup_survey survey;
	(void)standalone_survey_backups(folder, &survey, NULL, NULL); /* only a visitor fails */
	return survey;
}

bool standalone_has_backup(const char *folder)
{
	struct backup_survey survey = standalone_count_backups(folder);
	return survey.count > 0;
}

/* A file system that reports no blocks or no inodes has no such limit. */
bool standalone_is_backup_folder_full(const char *folder)
{
	struct backup_survey survey;
	struct statfs system;
	if (statfs(folder, &system) != 0)
		return false;

	survey = standalone_count_backups(folder);
	uint64_t free_size = system.f_bavail * (uint64_t)system.f_bsize;
	return (system.f_blocks && free_size <= survey.size) || (system.f_files && !system.f_ffree);
}

static enum err check_contents(struct standalone *server, const char *folder)
{
	if (server->record.is_restored)
		return standalone_choose_backup(server, folder);
	if (!standalone_has_backup(folder))
		return ERR_OK;

	return complain(&server->complaint, ERR_CONFIG,
	                "%s has the backups of another server, and nothing was changed. If that "
	                "server is lost, add --restore; otherwise name another folder",
	                folder);
}

/* ---- The place of the folder */

static struct path find_existing_parent(struct path path)
{
	while (!path_exists(path) && strcmp(path.text, "/") != 0)
		path = path_parent(path.text);
	return path;
}

static enum err check_file_system(struct standalone *server, struct path folder)
{
	struct path place = find_existing_parent(folder);
	struct path state = find_existing_parent(server->nodes[0].setup.state);
	struct stat of_place, of_state;
	struct statfs system;

	if (stat(place.text, &of_place) != 0 || stat(state.text, &of_state) != 0 ||
	    statfs(place.text, &system) != 0)
		return complain(&server->complaint, ERR_CONFIG, "--backup %s: %s", folder.text,
		                strerror(errno));
	if (!S_ISDIR(of_place.st_mode))
		return complain(&server->complaint, ERR_CONFIG, "--backup %s: %s is not a folder",
		                folder.text, place.text);

	const char *danger = NULL;
	if (of_place.st_dev == of_state.st_dev)
		danger = "is on the same file system as the keys, so one failure would lose both";
	else if (system.f_type == TMPFS_MAGIC || system.f_type == RAMFS_MAGIC)
		danger = "is in memory, so a reboot would lose the backups";

	if (!danger)
		return ERR_OK;
	if (!server->options->is_force && !server->record.is_softhsm)
		return complain(
			&server->complaint, ERR_CONFIG,
			"--backup %s %s. Mount its disk, or name a folder on another disk or "
			"host. If you copy this one away by other means, add --force",
			folder.text, danger);

	fprintf(stderr, "cratond: warning: %s %s\n", folder.text, danger);
	return ERR_OK;
}

static enum err check_name(struct standalone *server, const char *folder)
{
	static const char *const hidden[] = { "/boot/",     "/etc/", "/home/", "/root/",
		                              "/run/user/", "/tmp/", "/usr/",  "/var/tmp/" };
	bool is_plain = folder[strlen(folder) - 1] != ' ';

	for (const char *at = folder; *at; at++)
		is_plain &= (unsigned char)*at >= ' ' && !strchr("\"'\\%$;", *at);
	if (!is_plain)
		return complain(
			&server->complaint, ERR_CONFIG,
			"--backup %s: choose a path without quotes, backslashes, %%, $ and ;",
			folder);

	for (size_t i = 0; server->has_systemd && i < COUNT(hidden); i++)
		if (strncmp(path_format("%s/", folder).text, hidden[i], strlen(hidden[i])) == 0)
			return complain(
				&server->complaint, ERR_CONFIG,
				"--backup %s: the service cannot write below %s; mount the disk "
				"below /mnt or /srv",
				folder, hidden[i]);
	return ERR_OK;
}

/* ---- Access to the folder */

bool standalone_become_node_user(const struct standalone *server)
{
	const struct setup *setup = &server->nodes[0].setup;
	if (setup->uid == geteuid())
		return true;

	const struct passwd *user = getpwuid(setup->uid);
	return user && initgroups(user->pw_name, setup->gid) == 0 && setgid(setup->gid) == 0 &&
	       setuid(setup->uid) == 0;
}

static int test_access(void *context)
{
	const struct standalone *server = context;
	return !standalone_become_node_user(server) ||
	       access(server->record.backup.text, R_OK | W_OK | X_OK) != 0;
}

bool standalone_can_write_backups(struct standalone *server)
{
	return child_run(&(struct child){ .run = test_access, .context = server }) == 0;
}

/* A failure is ignored: a file system that refuses the change of owner may still let the user
 * write. test_access checks that. */
static enum err give_to_node_user(void *context, const char *file)
{
	const struct setup *setup = &((const struct standalone *)context)->nodes[0].setup;
	int ignored = lchown(file, setup->uid, setup->gid);
	(void)ignored;
	return ERR_OK;
}

void standalone_hand_over_backups(struct standalone *server)
{
	struct backup_survey survey;
	if (server->is_system)
		/* A file that keeps its owner is reported by the job that needs it. */
		(void)standalone_survey_backups(server->record.backup.text, &survey,
		                                give_to_node_user, server);
}

/* The user craton may have another uid on a new server, so it is also made the owner of the lost
 * server's backups. A folder that has other files keeps its owner. */
static enum err open_folder(struct standalone *server)
{
	const char *folder = server->record.backup.text;
	struct backup_survey survey;

	if (file_make_folder(path_parent(folder).text, 0755) != ERR_OK ||
	    file_make_folder(folder, 0700) != ERR_OK)
		return complain(&server->complaint, ERR_CONFIG,
		                "--backup %s: cannot be created: %s", folder, file_strerror(errno));

	/* The trial write below shows whether this has worked. */
	if (server->is_system) {
		(void)standalone_survey_backups(folder, &survey, give_to_node_user, server);
		if (!survey.other_count || (survey.count && server->record.is_restored))
			(void)give_to_node_user(server, path_join(folder, ".").text);
	}

	if (standalone_can_write_backups(server))
		return ERR_OK;
	return complain(&server->complaint, ERR_CONFIG,
	                "--backup %s: %s cannot write there; give --backup a new subfolder of it, "
	                "or change its owner",
	                folder, server->is_system ? "the user craton" : "you");
}

enum err standalone_check_backup(struct standalone *server)
{
	const char *given = server->options->backup;
	if (!given)
		return ERR_OK;
	if (!*given)
		return complain(&server->complaint, ERR_CONFIG, "--backup is empty; name a folder");

	struct path folder = path_absolute(given);
	if (strcmp(folder.text, server->record.backup.text) == 0 &&
	    standalone_has_backup(folder.text))
		return ERR_OK;

	enum err err = check_name(server, folder.text);
	if (err == ERR_OK)
		err = check_file_system(server, folder);
	if (err == ERR_OK && !standalone_count_tokens(server))
		err = check_contents(server, folder.text);
	if (err != ERR_OK)
		return err;

	server->record.backup = folder;
	server->record.is_backed_up = false;
	return open_folder(server);
}
