#include "common/base/state/state_access.h"
#include "common/base/text/shell_word.h"
#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <string.h>
#include <unistd.h>

struct state_listing {
	bool is_read, has_lost_found, has_files, has_node_files;
};

static struct state_listing list_folder(const char *path)
{
	DIR *folder = opendir(path);
	struct state_listing listing = { .is_read = folder != NULL };
	for (struct dirent *entry; folder && (entry = readdir(folder));) {
		if (strcmp(entry->d_name, "lost+found") == 0)
			listing.has_lost_found = true;
		else if (strcmp(entry->d_name, ".") != 0 && strcmp(entry->d_name, "..") != 0)
			listing.has_files = true;
		if (strcmp(entry->d_name, "node.lock") == 0 || strcmp(entry->d_name, "node") == 0)
			listing.has_node_files = true;
	}
	if (folder)
		closedir(folder);
	return listing;
}

static bool is_mount_point(const char *path)
{
	struct statx found;
	return statx(AT_FDCWD, path, 0, 0, &found) == 0 &&
	       (found.stx_attributes & STATX_ATTR_MOUNT_ROOT);
}

bool state_access_is_new_volume(const char *path)
{
	struct state_listing listing = list_folder(path);
	return listing.is_read && !listing.has_files &&
	       (listing.has_lost_found || is_mount_point(path));
}

bool state_access_is_group_volume(const struct stat *folder)
{
	return (folder->st_mode & (S_ISGID | S_IRWXG | S_IWOTH)) == (S_ISGID | S_IRWXG);
}

static bool is_own_group_volume(const struct stat *folder)
{
	return state_access_is_group_volume(folder) &&
	       (folder->st_uid == 0 || folder->st_uid == geteuid()) &&
	       (folder->st_gid == getegid() || group_member(folder->st_gid));
}

/* Another user's folder may be the service's, which a change of owner would lock out. */
static enum err refuse_access(const char *path, uid_t owner, struct complaint *complaint)
{
	struct shell_word word = shell_word_quote(path);
	if (owner == geteuid())
		return complain(
			complaint, ERR_CONFIG,
			"%s: other users have access to the node's state; run: chmod 700 %s", path,
			word.text);
	if (owner != 0)
		return complain(
			complaint, ERR_CONFIG,
			"%s: belongs to user %u; run cratond as that user, or start its service",
			path, (unsigned)owner);
	return complain(complaint, ERR_CONFIG,
	                "%s: belongs to root; if the service runs as this user, run: chown -R %u "
	                "%s && chmod 700 %s",
	                path, (unsigned)geteuid(), word.text, word.text);
}

enum err state_access_check(const char *path, bool may_change, struct complaint *complaint)
{
	struct stat st;
	if (stat(path, &st) != 0)
		return complain(complaint, ERR_IO, "%s: %s", path, strerror(errno));
	if (!S_ISDIR(st.st_mode))
		return complain(complaint, ERR_CONFIG, "%s: not a folder; name one in [node] state",
		                path);
	if (st.st_uid == geteuid() && !(st.st_mode & 077))
		return ERR_OK;
	struct state_listing listing = list_folder(path);
	if (listing.has_files && !listing.has_node_files) /* /tmp, a home */
		return complain(complaint, ERR_CONFIG,
		                "%s: holds unrelated files, and other users have access to it; "
		                "name a folder for this node "
		                "alone in [node] state",
		                path);
	if (is_own_group_volume(&st))
		return ERR_OK;
	if (st.st_uid == geteuid() && state_access_is_new_volume(path) &&
	    (!may_change || chmod(path, 0700) == 0))
		return ERR_OK;
	return refuse_access(path, st.st_uid, complaint);
}
