#include "node/config/service_user.h"
#include "common/base/array.h"
#include "common/base/file.h"
#include "common/base/write/place.h"
#include "common/base/path.h"
#include "common/base/state/state_access.h"
#include "node/config/config_private.h"
#include "node/node_secrets.h"
#include <errno.h>
#include <grp.h>
#include <pwd.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#define STATE_MODE 0700
#define SOCKET_MODE 0755

void service_user_hold_secrets(struct node_config *config)
{
	struct complaint unasked;
	char path[PATH_MAX];
	struct secret *cluster_secret = NULL, *token_pin = NULL;

	if (node_load_cluster_secret(config, &cluster_secret, &unasked) != ERR_OK &&
	    !config->secret_file && config_find_credential(config, "cluster.secret", path))
		/* A later load reports it. */
		(void)node_read_cluster_secret(path, &cluster_secret, &unasked);

	if (node_load_token_pin(config, &token_pin, &unasked) != ERR_OK && !config->pin_file &&
	    config_find_credential(config, "token.pin", path))
		(void)node_read_token_pin(path, &token_pin, &unasked); /* a later load reports it */

	config->cluster_secret = cluster_secret;
	config->token_pin = token_pin;
}

static enum err make_folder(const char *path, mode_t mode, const struct stat *owner,
                            struct complaint *complaint)
{
	if (file_make_folder(path_parent(path).text, 0755) == ERR_OK && mkdir(path, mode) == 0 &&
	    file_chown(path, owner->st_uid, owner->st_gid) == 0)
		return ERR_OK;
	return complain(complaint, ERR_IO, "%s: cannot be made: %s", path, file_strerror(errno));
}

/* Gives a newly mounted volume, which belongs to root, to the node's user. A volume that is shared
 * with a group is left as it is. */
static enum err take_volume(const char *path, const struct stat *owner, struct complaint *complaint)
{
	struct stat st;
	if (owner->st_uid == 0 || stat(path, &st) != 0 || st.st_uid != 0 ||
	    state_access_is_group_volume(&st) || !state_access_is_new_volume(path) ||
	    file_chown(path, owner->st_uid, owner->st_gid) == 0)
		return ERR_OK;
	return complain(complaint, ERR_IO, "%s: cannot be given to the node's user: %s", path,
	                strerror(errno));
}

static enum err make_folders(const struct node_config *config, const struct stat *owner,
                             struct complaint *complaint)
{
	struct path folder = path_parent(config->unix_path);
	enum err err = ERR_OK;
	if (access(config->state_folder, F_OK) != 0)
		err = make_folder(config->state_folder, STATE_MODE, owner, complaint);
	else
		err = take_volume(config->state_folder, owner, complaint);
	return err == ERR_OK && config_is_made_later(folder.text, "/run/craton/")
	               ? make_folder(folder.text, SOCKET_MODE, owner, complaint)
	               : err;
}

static bool has_variable(const struct node_config *config, const char *name)
{
	for (size_t i = 0; i < config->variable_count; i++)
		if (strcmp(config->variables[i].name, name) == 0)
			return true;
	return false;
}

/* Sets HOME, USER and LOGNAME for the present user, unless the settings set them. A token's module
 * may look for its settings in the home folder, and must find the same ones as in the service. */
static enum err set_user_variables(const struct node_config *config)
{
	const struct passwd *user = getpwuid(geteuid());
	if (!user)
		return ERR_OK;

	const char *variables[][2] = { { "HOME", user->pw_dir },
		                       { "USER", user->pw_name },
		                       { "LOGNAME", user->pw_name } };
	for (size_t i = 0; i < COUNT(variables); i++)
		if (!has_variable(config, variables[i][0]) &&
		    setenv(variables[i][0], variables[i][1], 1) != 0)
			return ERR_NO_MEMORY;
	return ERR_OK;
}

bool config_stat_state_owner(const struct node_config *config, struct stat *out)
{
	struct path lock = path_format("%s/node.lock", config->state_folder);
	struct stat file;
	if (stat(config->state_folder, out) != 0)
		return false;

	if (out->st_uid == 0 && state_access_is_group_volume(out) &&
	    (lstat(lock.text, &file) == 0 || stat(config->key_file, &file) == 0))
		out->st_uid = file.st_uid;
	return true;
}

bool service_user_find(const struct node_config *config, struct stat *owner)
{
	struct stat state;
	if (stat(config->key_file, owner) != 0)
		return false;
	if (owner->st_uid != 0 || !(owner->st_mode & S_IRGRP))
		return true;

	if (config_stat_state_owner(config, &state) &&
	    (state.st_uid != 0 || !state_access_is_new_volume(config->state_folder))) {
		*owner = state;
		return true;
	}

	const struct group *group = getgrgid(owner->st_gid);
	const struct passwd *user = group ? getpwnam(group->gr_name) : NULL;
	if (user && user->pw_gid == owner->st_gid)
		owner->st_uid = user->pw_uid;
	return true;
}

enum err config_become_owner(const struct node_config *config, struct complaint *complaint)
{
	struct stat st;
	if (geteuid() != 0 ||
	    (!config_stat_state_owner(config, &st) && !service_user_find(config, &st)) ||
	    st.st_uid == 0)
		return ERR_OK;

	struct passwd *user = getpwuid(st.st_uid);
	bool is_done = user ? initgroups(user->pw_name, user->pw_gid) == 0
	                    : setgroups(0, NULL) == 0;
	bool is_by_group = !user || (S_ISDIR(st.st_mode) && state_access_is_group_volume(&st));
	if (is_done && setgid(is_by_group ? st.st_gid : user->pw_gid) == 0 &&
	    setuid(st.st_uid) == 0)
		return ERR_OK;

	return complain(complaint, ERR_IO,
	                "cannot switch to user %u, who owns the node's files: %s",
	                (unsigned)st.st_uid, strerror(errno));
}

enum err service_user_become(struct node_config *config, struct so_pin_source *so_pin,
                             struct complaint *complaint)
{
	struct stat owner;
	if (geteuid() != 0)
		return ERR_OK;

	service_user_hold_secrets(config);
	if (!service_user_find(config, &owner))
		return ERR_OK;

	/* With a stricter umask, the service's user could not enter the parent folders that are
	 * created here. */
	mode_t mask = umask(0022);
	enum err err = make_folders(config, &owner, complaint);
	umask(mask);
	if (err != ERR_OK || owner.st_uid == 0)
		return err;

	so_pin_hold(so_pin);
	err = config_become_owner(config, complaint);
	return err == ERR_OK ? set_user_variables(config) : err;
}

enum err service_user_assume(const struct node_config *config, uid_t caller,
                             struct complaint *complaint)
{
	enum err err = config_become_owner(config, complaint);
	return err == ERR_OK && geteuid() != caller ? set_user_variables(config) : err;
}
