#include "common/base/write/access.h"
#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <sys/xattr.h>
#include <unistd.h>

#define ACL_ATTRIBUTE "system.posix_acl_access"
#define NFS_ACL_ATTRIBUTE "system.nfs4_acl"

/* ---- extended attributes */

static bool is_acl(const char *name)
{
	return strcmp(name, ACL_ATTRIBUTE) == 0 || strcmp(name, NFS_ACL_ATTRIBUTE) == 0;
}

/* Attributes such as security.ima describe the old content, so they are not copied. */
static bool is_inherited(const char *name)
{
	return is_acl(name) || strcmp(name, "security.selinux") == 0 ||
	       strncmp(name, "user.", strlen("user.")) == 0;
}

/* The permissions of all other users are in the last entry of a POSIX access control list. Setting
 * them even for a moment would let any user open the file, and read it later. */
static void close_acl_to_others(char *acl, size_t size)
{
	const size_t offset_from_end = 6;
	if (size >= offset_from_end)
		acl[size - offset_from_end] = 0;
}

/* Only a POSIX access control list must be copied: without it, the mode would grant other rights.
 */
static bool copy_attribute(int fd, const char *from, const char *name, char value[XATTR_SIZE_MAX])
{
	bool is_needed = strcmp(name, ACL_ATTRIBUTE) == 0;
	ssize_t size = lgetxattr(from, name, value, XATTR_SIZE_MAX);
	if (size < 0)
		return !is_needed;

	if (is_needed)
		close_acl_to_others(value, (size_t)size);
	return fsetxattr(fd, name, value, (size_t)size, 0) == 0 || !is_needed;
}

static bool copy_attributes(int fd, const char *from, bool is_exposed)
{
	char *names = malloc(XATTR_LIST_MAX + XATTR_SIZE_MAX);
	if (!names)
		return false;

	ssize_t size = llistxattr(from, names, XATTR_LIST_MAX);
	bool is_copied = size >= 0 || errno == ENOTSUP || errno == ENOENT;

	/* The file may have got the default list of its folder. */
	fremovexattr(fd, ACL_ATTRIBUTE);
	for (ssize_t at = 0; is_copied && at < size; at += (ssize_t)strlen(names + at) + 1) {
		const char *name = names + at;
		if (is_inherited(name) && !(is_exposed && strcmp(name, NFS_ACL_ATTRIBUTE) == 0))
			is_copied = copy_attribute(fd, from, name, names + XATTR_LIST_MAX);
	}

	free(names);
	return is_copied;
}

/* Attributes cannot be read relative to a folder, and the folders above may be closed to this user.
 * A path through /proc avoids them. */
static struct path locate_attributes(const struct file_place *old)
{
	struct path path = path_format("/proc/self/fd/%d/%s", old->folder, old->name);
	return path_exists(path) ? path : old->path;
}

/* ---- mode and owner */

static mode_t close_to_others(const struct stat *old, bool has_acl)
{
	bool has_chosen_readers = has_acl || (old->st_uid == 0 && old->st_gid != 0);
	return old->st_mode & (has_chosen_readers ? S_IRWXU | S_IRGRP : S_IRWXU);
}

static bool copy_permissions(int fd, bool is_secret, const struct file_place *old)
{
	struct path from = locate_attributes(old);
	mode_t mode = old->status.st_mode & ACCESSPERMS;
	bool is_exposed = is_secret && (mode & S_IRWXO);
	if (is_exposed)
		mode = close_to_others(&old->status,
		                       lgetxattr(from.text, ACL_ATTRIBUTE, NULL, 0) > 0);

	struct stat present;
	if (!copy_attributes(fd, from.text, is_exposed) || fstat(fd, &present) != 0)
		return false;
	if ((present.st_mode & ACCESSPERMS) == mode)
		return true;

	/* A file system such as FAT has one mode for all files. */
	return fchmod(fd, mode) == 0 || present.st_mode == old->status.st_mode;
}

static bool set_new_access(int fd, struct file_access access)
{
	bool has_owner = access.user != (uid_t)-1 || access.group != (gid_t)-1;
	if (has_owner && fchown(fd, access.user, access.group) != 0)
		return false;
	return fchmod(fd, access.mode) == 0;
}

bool file_access_keeps_readers(mode_t mode, bool keeps_user, bool keeps_group)
{
	bool is_for_all = mode & S_IROTH;
	bool is_for_group = mode & S_IRGRP;
	return (keeps_user || is_for_all) && (keeps_group || is_for_group == is_for_all);
}

static bool is_for_secret(struct file_access access)
{
	return !(access.mode & S_IROTH);
}

static bool passes_access_on(const struct file_place *old, struct file_access access)
{
	if (!old->exists || access.rule == FILE_RESET_ACCESS)
		return false;
	if (access.rule == FILE_SET_OWNER)
		return old->status.st_uid == (access.user == (uid_t)-1 ? geteuid() : access.user);
	if (access.rule != FILE_TRY_OWNER)
		return true;

	if (is_for_secret(access))
		return !file_is_other_user(old->status.st_uid);
	return !file_place_is_planted(old);
}

bool file_access_apply(int fd, struct file_access access, const struct file_place *old)
{
	if (!passes_access_on(old, access))
		return set_new_access(fd, access);

	mode_t mode = old->status.st_mode;
	bool keeps_group = fchown(fd, (uid_t)-1, old->status.st_gid) == 0;
	bool keeps_user = fchown(fd, old->status.st_uid, (gid_t)-1) == 0;
	bool keeps_readers = file_access_keeps_readers(mode, keeps_user, keeps_group);

	if ((access.rule == FILE_KEEP_OWNER && !(keeps_user && keeps_group)) ||
	    (access.rule == FILE_KEEP_READERS && !keeps_readers))
		return file_refuse("its owner and group cannot be kept: %s; run this as its owner "
		                   "in its group, or as root",
		                   strerror(errno));

	/* The rights of the old file's group must not pass to another group. */
	if (!file_access_keeps_readers(mode, true, keeps_group))
		return set_new_access(fd, access);

	/* Craton refuses a secret that a group can read, unless the file is root's. */
	bool is_secret = is_for_secret(access);
	bool leaves_root = old->status.st_uid == 0 && !keeps_user;
	if (is_secret && (mode & S_IRWXG) && (!keeps_group || leaves_root))
		return set_new_access(fd, access);

	return copy_permissions(fd, is_secret, old);
}
