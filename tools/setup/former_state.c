#include "tools/setup/former_state.h"
#include "common/base/array.h"
#include "common/base/file.h"
#include "common/base/state/state_folder.h"
#include "common/base/text/shell_word.h"
#include "node/daemon/node_id.h"
#include "node/enrol/applicant.h"
#include "node/tls/tls_files.h"
#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <time.h>
#include <unistd.h>

#define ASIDE_SUFFIX ".old-"

static struct path locate_aside(const struct node_config *config, long long time_s)
{
	return path_format("%s" ASIDE_SUFFIX "%lld", path_absolute(config->state_folder).text,
	                   time_s);
}

/* Returns the highest number for which the path STATE, `suffix`, number exists, or 0. */
static long long find_highest_number(const struct node_config *config, const char *suffix)
{
	struct path stem = path_format("%s%s", path_absolute(config->state_folder).text, suffix);
	const char *prefix = basename(stem.text);
	size_t prefix_size = strlen(prefix);
	long long highest = 0;

	DIR *parent = opendir(path_parent(stem.text).text);
	if (!parent)
		return 0;

	for (const struct dirent *entry; (entry = readdir(parent));) {
		if (strncmp(entry->d_name, prefix, prefix_size) != 0)
			continue;

		char *end;
		long long number = strtoll(entry->d_name + prefix_size, &end, 10);
		if (!*end && number > highest && number < LLONG_MAX)
			highest = number;
	}
	closedir(parent);
	return highest;
}

struct path former_state_find(const struct node_config *config)
{
	long long last_s = find_highest_number(config, ASIDE_SUFFIX);
	return last_s ? locate_aside(config, last_s) : (struct path){ "" };
}

/* The new name comes last in the order of times, also after the clock was set back. */
static struct path choose_aside(const struct node_config *config)
{
	long long last_s = find_highest_number(config, ASIDE_SUFFIX);
	long long now_s = time(NULL);
	return locate_aside(config, now_s > last_s ? now_s : last_s + 1);
}

/* The replacement leaves the folder replaced-ERA, and removes the record of the node's peers. */
enum err former_state_check(const struct node_config *config, struct complaint *complaint)
{
	bool is_converted = find_highest_number(config, "/replaced-") != 0;
	bool has_met_member = path_exists(path_join(config->state_folder, "acquaintances"));
	if (!is_converted || has_met_member || node_id_is_removed(config))
		return ERR_OK;

	return complain(complaint, ERR_CONFIG,
	                "the domain keys were replaced on %s, and no other node has its state; "
	                "nothing was changed. Start it, and run this command on the other hosts. "
	                "If the cluster goes on from another node, first run: mv %s %s",
	                config->name,
	                shell_word_quote(path_absolute(config->state_folder).text).text,
	                shell_word_quote(choose_aside(config).text).text);
}

static enum err refuse_rename(const struct node_config *config, struct complaint *complaint)
{
	return complain(complaint, ERR_IO,
	                "%s cannot be renamed: %s. Move its contents to another folder, and run "
	                "this command again",
	                config->state_folder, strerror(errno));
}

static enum err rename_state(const struct node_config *config, const struct path *aside,
                             struct complaint *complaint)
{
	struct path state = path_absolute(config->state_folder);
	if (file_rename(state.text, aside->text) != ERR_OK)
		return refuse_rename(config, complaint);

	fprintf(stderr,
	        "Moved the state of the former node to %s. It holds encrypted keys. Keep it until "
	        "this host has joined and your applications work. If `join` warns of this folder, "
	        "follow that warning first.\n",
	        aside->text);
	return ERR_OK;
}

enum err former_state_set_aside(const struct node_config *config, struct complaint *complaint)
{
	struct path aside = choose_aside(config);
	return rename_state(config, &aside, complaint);
}

/* ---- the former member's credentials */

#define CREDENTIAL_COUNT 4

static struct path locate_credential(const struct node_config *config, size_t index)
{
	const struct path names[CREDENTIAL_COUNT] = {
		path_format("cluster.secret"),
		path_format("authority.pem"),
		path_format("node-%s.pem", config->name),
		path_format("node-%s.key", config->name),
	};
	return path_join(path_parent(config->file).text, names[index].text);
}

/* A missing file is no error. */
static enum err rename_credential(const struct path *from, const struct path *to,
                                  struct complaint *complaint)
{
	if (path_is_absent(from->text))
		return ERR_OK;
	if (file_rename(from->text, to->text) != ERR_OK)
		return complain(complaint, ERR_IO, "%s: cannot be renamed to %s: %s", from->text,
		                to->text, strerror(errno));

	fprintf(stderr, "Moved %s to %s.\n", from->text, basename(to->text));
	return ERR_OK;
}

enum err former_state_set_credentials_aside(const struct node_config *config,
                                            struct complaint *complaint)
{
	enum err err = ERR_OK;
	for (size_t i = 0; err == ERR_OK && i < CREDENTIAL_COUNT; i++) {
		struct path file = locate_credential(config, i);
		struct path aside = path_format("%s.old", file.text);
		err = rename_credential(&file, &aside, complaint);
	}
	return err;
}

/* An unfinished `join --again` may have written a new TLS key, which `overwrites` replaces. The
 * cluster secret comes last, so that a repeated call still finds a file missing. */
static enum err put_credentials_back(const struct node_config *config, bool overwrites,
                                     struct complaint *complaint)
{
	enum err err = ERR_OK;
	for (size_t i = CREDENTIAL_COUNT; err == ERR_OK && i-- > 0;) {
		struct path file = locate_credential(config, i);
		struct path aside = path_format("%s.old", file.text);
		if (overwrites || path_is_absent(file.text))
			err = rename_credential(&aside, &file, complaint);
	}
	return err;
}

static struct path locate_join_marker(const struct node_config *config)
{
	return path_join(path_parent(config->file).text, "join.unfinished");
}

void former_state_forget_join(const struct node_config *config)
{
	struct path marker = locate_join_marker(config);
	if (path_exists(marker) && file_unlink(marker.text) != ERR_OK)
		fprintf(stderr,
		        "cratond: warning: %s is left from an unfinished `cratond join`; delete it "
		        "before this host joins again\n",
		        marker.text);
}

enum err former_state_undo_join(const struct node_config *config, struct complaint *complaint)
{
	if (!state_folder_is_claimed(config->state_folder) || !host_files_are_missing(config))
		return ERR_OK;

	enum err err = put_credentials_back(config, path_exists(locate_join_marker(config)),
	                                    complaint);
	if (err == ERR_OK)
		former_state_forget_join(config);
	return err;
}

/* ---- with settings that were written by hand */

/* The marker is a symbolic link to the folder's new name, and is made before the rename. So it
 * counts from the very moment of the rename. */
static struct path locate_marker(const struct node_config *config)
{
	return path_format("%s.rejoining", path_absolute(config->state_folder).text);
}

bool former_state_is_rejoining(const struct node_config *config)
{
	return access(locate_marker(config).text, F_OK) == 0;
}

void former_state_end_rejoin(const struct node_config *config)
{
	struct path marker = locate_marker(config);
	if (unlink(marker.text) == 0)
		file_sync_folder_of(marker.text);
}

static enum err mark_and_rename(const struct node_config *config, struct complaint *complaint)
{
	struct path marker = locate_marker(config);
	struct path aside = choose_aside(config);

	enum err err = former_state_check(config, complaint);
	if (err != ERR_OK)
		return err;

	former_state_end_rejoin(config);
	if (symlink(aside.text, marker.text) != 0 || !file_sync_folder_of(marker.text))
		return refuse_rename(config, complaint);
	return rename_state(config, &aside, complaint);
}

/* state_folder_lock would also tidy the folder, which root must not do for the node's user. */
static enum err leave_state(const struct node_config *config, struct complaint *complaint)
{
	struct path file = path_join(config->state_folder, "node.lock");
	int lock = open(file.text, O_RDONLY | O_CLOEXEC | O_NOFOLLOW | O_NONBLOCK);
	if (lock < 0)
		return mark_and_rename(config, complaint);

	enum err err;
	if (flock(lock, LOCK_EX | LOCK_NB) == 0)
		err = mark_and_rename(config, complaint);
	else
		err = complain(complaint, ERR_BUSY,
		               "%s runs; nothing was changed. Run `craton member remove %s` first, "
		               "or stop it",
		               config->name, config->name);
	close(lock);
	return err;
}

/* If the TLS key is root's, the owner of the state folder determines the node's user. */
static enum err recreate_folder(const struct node_config *config, struct complaint *complaint)
{
	struct path state = path_absolute(config->state_folder);
	struct stat former;
	if (geteuid() != 0 || path_exists(state) || stat(locate_marker(config).text, &former) != 0)
		return ERR_OK;

	if (mkdir(state.text, 0700) == 0 && lchown(state.text, former.st_uid, former.st_gid) == 0)
		return ERR_OK;
	return complain(complaint, ERR_IO, "%s: cannot be made: %s", state.text, strerror(errno));
}

enum err former_state_begin_rejoin(struct node_config *config, struct complaint *complaint)
{
	bool is_member = config->has_joined || state_folder_is_claimed(config->state_folder);
	bool is_new_member = former_state_is_rejoining(config) && !node_id_is_removed(config);
	if (!is_member || is_new_member)
		return recreate_folder(config, complaint);

	enum err err = leave_state(config, complaint);
	if (err != ERR_OK)
		return err;

	config->has_joined = false;
	return recreate_folder(config, complaint);
}

/* The node replaces these files by renaming, so a hard link is as good as a copy. */
enum err former_state_copy_tls(const struct node_config *config, struct complaint *complaint)
{
	static const enum tls_file files[] = { TLS_FILE_CERTIFICATE, TLS_FILE_AUTHORITY };
	struct path aside = former_state_find(config);
	const struct node_config former = { .state_folder = aside.text };

	for (size_t i = 0; *aside.text && i < COUNT(files); i++) {
		struct path from = tls_files_locate(&former, files[i]);
		struct path to = tls_files_locate(config, files[i]);
		if (!path_exists(from) || path_exists(to))
			continue;

		if (file_make_folder(path_parent(to.text).text, 0700) != ERR_OK ||
		    file_link(from.text, to.text) != ERR_OK || !file_sync_folder_of(to.text))
			return complain(complaint, ERR_IO,
			                "%s cannot be linked: %s. Copy it to %s, and run this "
			                "command again",
			                from.text, file_strerror(errno), to.text);
	}
	return ERR_OK;
}
