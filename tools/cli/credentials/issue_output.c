#include "tools/cli/credentials/issue_output.h"
#include "common/base/array.h"
#include "common/base/file.h"
#include "common/base/secret.h"
#include "tools/cli/tar.h"
#include "common/wire/transport/identity.h"
#include <assert.h>
#include <errno.h>
#include <fcntl.h>
#include <libgen.h>
#include <pwd.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#define ARCHIVE_SIZE_MAX (4 << 20)
#define PATH_SIZE_MAX (PATH_MAX - OUTPUT_NAME_SIZE - 16) /* leaves space for a file's name */
#define SERVICE_USER "craton"

/* A file on the disk. It is written to `staged`, then renamed. */
struct target {
	struct path path, staged;
	struct bytes content;
	mode_t mode;
	uid_t uid; /* -1: the writer's; the same for gid */
	gid_t gid;
};

/* Options */

static bool has_suffix(const char *text, const char *suffix)
{
	size_t size = strlen(text);
	return size >= strlen(suffix) && strcasecmp(text + size - strlen(suffix), suffix) == 0;
}

static enum err choose_form(const char *path, enum output_form *form, struct complaint *complaint)
{
	static const char *const compressed[] = { ".gz", ".tgz", ".bz2", ".xz", ".zst", ".zip" };
	struct stat status;
	bool exists = stat(path, &status) == 0, is_usable = *path && strcmp(path, "-") != 0;
	if (exists && S_ISDIR(status.st_mode))
		*form = OUTPUT_FOLDER;
	else if (has_suffix(path, ".tar"))
		*form = OUTPUT_ARCHIVE;
	else
		*form = has_suffix(path, ".pem") || has_suffix(path, ".crt") ? OUTPUT_CERTIFICATE
		                                                             : OUTPUT_FOLDER;
	for (size_t i = 0; !exists && i < COUNT(compressed); i++)
		is_usable &= !has_suffix(path, compressed[i]);
	if (exists && !S_ISDIR(status.st_mode))
		is_usable = *form != OUTPUT_FOLDER && S_ISREG(status.st_mode);
	return is_usable
	               ? ERR_OK
	               : complain(
				 complaint, ERR_CONFIG,
				 "--output \"%s\": give FILE.tar, a folder, or with --csr FILE.pem",
				 path);
}

static bool parse_uid(const char *user, uid_t *uid)
{
	unsigned long number = strtoul(user, NULL, 10);
	*uid = (uid_t)number;
	return *user && strspn(user, "0123456789") == strlen(user) && number < (uid_t)-1;
}

bool output_find_user(const char *user, uid_t *uid)
{
	if (parse_uid(user, uid))
		return true;
	const struct passwd *entry = getpwnam(user);
	if (entry)
		*uid = entry->pw_uid;
	return entry != NULL;
}

/* An archive's user need not exist on this host. */
static enum err check_user(const struct issue_output *output, struct complaint *complaint)
{
	static const char letters[] =
		"abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789._-@$\\";
	const char *user = output->user;
	uid_t uid;
	if (output->form != OUTPUT_FOLDER) {
		bool fits = parse_uid(user, &uid) ? uid <= TAR_UID_MAX
		                                  : *user && strlen(user) <= TAR_USER_SIZE_MAX &&
		                                            strspn(user, letters) == strlen(user);
		return fits ? ERR_OK
		            : complain(complaint, ERR_CONFIG,
		                       "--user \"%s\": an archive takes a user's name of up to %d "
		                       "characters, or a number up to %d",
		                       user, TAR_USER_SIZE_MAX, TAR_UID_MAX);
	}
	if (!output_find_user(user, &uid))
		return complain(complaint, ERR_CONFIG,
		                "--user \"%s\": this host has no such user; for another host, use "
		                "--output FILE.tar",
		                user);
	if (geteuid() != 0 && uid != geteuid())
		return complain(complaint, ERR_CONFIG,
		                "--user %s: only root can give a file to another user", user);
	return ERR_OK;
}

enum err output_init(struct issue_output *output, const char *path, const struct identity *identity,
                     const char *user, bool may_replace, struct complaint *complaint)
{
	bool is_for_service = identity->kind == IDENTITY_NODE || identity->kind == IDENTITY_BACKUP;
	*output = (struct issue_output){ .user = user,
		                         .service_user = is_for_service ? SERVICE_USER : NULL,
		                         .may_replace = may_replace };
	if (strlen(path) > PATH_SIZE_MAX)
		return complain(complaint, ERR_CONFIG, "--output: the path is longer than %d bytes",
		                PATH_SIZE_MAX);
	enum err err = choose_form(path, &output->form, complaint);
	if (err != ERR_OK)
		return err;
	snprintf(output->path, sizeof output->path, "%s", path);
	for (size_t size = strlen(path); size > 1 && path[size - 1] == '/'; size--)
		output->path[size - 1] = '\0';
	snprintf(output->folder, sizeof output->folder, "%s",
	         output->form == OUTPUT_FOLDER ? output->path : path_parent(output->path).text);
	identity_format_short(identity, output->stem);
	output->stem[strcspn(output->stem, ":")] = '-';
	return user ? check_user(output, complaint) : ERR_OK;
}

void output_add(struct issue_output *output, const char *name, const char *suffix,
                enum output_role role, struct bytes content)
{
	assert(output->count < OUTPUT_FILES_MAX);
	struct output_file *file = &output->files[output->count++];
	*file = (struct output_file){ .role = role, .content = content };
	snprintf(file->name, sizeof file->name, "%s%s", name, suffix);
}

/* output_init has left space for the name. */
struct path output_locate(const struct issue_output *output, const char *name, const char *suffix)
{
	return path_format("%s/%s%s", output->folder, name, suffix);
}

static struct path locate_staged(const struct issue_output *output, size_t index)
{
	return path_format("%s/.%s.%zu.new", output->folder, output->stem, index);
}

/* Checking */

static bool has_content(const char *path, struct bytes content)
{
	struct buf present;
	buf_init(&present, content.size);
	bool is_same = file_read(path, &present) == ERR_OK &&
	               secret_equal(present.data, present.size, content.data, content.size);
	buf_finish(&present);
	return is_same;
}

/* A command that was killed between two renames has left a key or a certificate of its own. */
static bool was_interrupted(const struct issue_output *output)
{
	for (size_t i = 1; i < OUTPUT_FILES_MAX; i++)
		if (path_exists(locate_staged(output, i)))
			return true;
	return false;
}

static enum err check_free(const struct issue_output *output, const char *path,
                           struct complaint *complaint)
{
	struct stat status;
	if (lstat(path, &status) != 0)
		return ERR_OK;
	if (S_ISDIR(status.st_mode))
		return complain(complaint, ERR_CONFIG, "%s is a folder; choose another --output",
		                path);
	return output->may_replace
	               ? ERR_OK
	               : complain(
				 complaint, ERR_CONFIG,
				 "%s exists; add --force to replace it, or choose another --output",
				 path);
}

/* The folder, or the nearest one above it that exists. */
static enum err check_writable(const struct issue_output *output, struct complaint *complaint)
{
	char copy[PATH_MAX];
	char *folder = memcpy(copy, output->folder, sizeof copy);
	while (output->form == OUTPUT_FOLDER && path_is_absent(folder) && strcmp(folder, ".") != 0)
		folder = dirname(folder);
	if (access(folder, W_OK | X_OK) == 0)
		return ERR_OK;
	return complain(complaint, ERR_CONFIG, "%s: cannot be written: %s; choose another --output",
	                output->path, strerror(errno));
}

enum err output_check(const struct issue_output *output, struct complaint *complaint)
{
	enum err err = check_writable(output, complaint);
	if (output->form != OUTPUT_FOLDER)
		return err == ERR_OK ? check_free(output, output->path, complaint) : err;
	bool is_resumed = was_interrupted(output);
	for (size_t i = 0; err == ERR_OK && i < output->count; i++) {
		const struct output_file *file = &output->files[i];
		struct path path = output_locate(output, file->name, "");
		if (!(is_resumed && file->role != OUTPUT_ROLE_OTHER) &&
		    !has_content(path.text, file->content))
			err = check_free(output, path.text, complaint);
	}
	return err;
}

/* Writing */

enum err output_make_folder(const struct issue_output *output, struct complaint *complaint)
{
	mode_t mask = umask(022);
	enum err err = file_make_folder(output->folder, 0755);
	umask(mask);
	return err == ERR_OK ? ERR_OK
	                     : complain(complaint, err, "%s: the folder cannot be made: %s",
	                                output->folder, strerror(errno));
}

static bool stage_target(const struct target *target)
{
	unlink(target->staged.text);
	int fd = open(target->staged.text, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
	if (fd < 0)
		return false;
	bool is_written = file_fill(fd, target->content.data, target->content.size, target->mode,
	                            target->uid, target->gid);
	int saved = errno;
	close(fd);
	errno = saved;
	return is_written;
}

static enum err write_targets(const struct issue_output *output, const struct target *targets,
                              size_t count, struct complaint *complaint)
{
	const struct target *failed = NULL;
	for (size_t i = 0; !failed && i < count; i++)
		failed = stage_target(&targets[i]) ? NULL : &targets[i];
	for (size_t i = 0; !failed && i < count; i++)
		failed = rename(targets[i].staged.text, targets[i].path.text) == 0 ? NULL
		                                                                   : &targets[i];
	enum err err = failed ? complain(complaint, ERR_IO,
	                                 "%s: cannot be written: %s; repeat the command afterwards",
	                                 failed->path.text, strerror(errno))
	                      : ERR_OK;
	struct path path;
	for (size_t i = 0; i < OUTPUT_FILES_MAX; i++) {
		path = locate_staged(output, i);
		unlink(path.text);
	}
	/* some folders cannot be read or synced */
	if (!file_sync_folder_of(path.text) && errno != EACCES && errno != EINVAL && err == ERR_OK)
		err = complain(complaint, ERR_IO,
		               "%s: cannot be synced: %s; repeat the command with --force",
		               output->folder, strerror(errno));
	return err;
}

static bool is_below_system_folder(const char *folder)
{
	char real[PATH_MAX];
	size_t size = strlen(SYSTEM_FOLDER);
	return realpath(folder, real) && strncmp(real, SYSTEM_FOLDER, size) == 0 &&
	       (!real[size] || real[size] == '/');
}

/* A key that is replaced has one of the forms that secret_load accepts: a user's, or root's for a
 * group. */
static bool inherit_owner(struct target *key)
{
	struct stat before;
	if (lstat(key->path.text, &before) != 0 || !S_ISREG(before.st_mode) ||
	    (before.st_uid == 0 && !(before.st_mode & S_IRGRP)))
		return false;
	key->uid = before.st_uid;
	key->gid = before.st_gid;
	key->mode |= before.st_uid == 0 ? S_IRGRP : 0;
	return true;
}

static void choose_key_owner(const struct issue_output *output, struct target *key)
{
	const char *user = output->user;
	uid_t uid;
	key->mode = 0600;
	if (!user && geteuid() == 0 && !inherit_owner(key) &&
	    is_below_system_folder(output->folder))
		user = output->service_user;
	if (user && output_find_user(user, &uid))
		key->uid = uid;
}

static bool is_in_place(const struct target *target)
{
	struct stat status;
	return stat(target->path.text, &status) == 0 && (status.st_mode & S_IROTH) &&
	       has_content(target->path.text, target->content);
}

static enum err write_folder(const struct issue_output *output, struct complaint *complaint)
{
	struct target targets[OUTPUT_FILES_MAX];
	size_t count = 0;
	enum err err = output_make_folder(output, complaint);
	for (size_t i = 0; err == ERR_OK && i < output->count; i++) {
		const struct output_file *file = &output->files[i];
		struct target *target = &targets[count];
		*target = (struct target){
			.content = file->content, .mode = 0644, .uid = (uid_t)-1, .gid = (gid_t)-1
		};
		target->path = output_locate(output, file->name, "");
		target->staged = locate_staged(output, count);
		if (file->role == OUTPUT_ROLE_KEY)
			choose_key_owner(output, target);
		count += file->role == OUTPUT_ROLE_KEY || !is_in_place(target);
	}
	return err == ERR_OK ? write_targets(output, targets, count, complaint) : err;
}

static enum err write_single(const struct issue_output *output, struct bytes content, mode_t mode,
                             struct complaint *complaint)
{
	struct target target = { path_format("%s", output->path),
		                 locate_staged(output, 0),
		                 content,
		                 mode,
		                 .uid = (uid_t)-1,
		                 .gid = (gid_t)-1 };
	return write_targets(output, &target, 1, complaint);
}

static struct tar_file describe_for_archive(const struct issue_output *output,
                                            const struct output_file *file)
{
	struct tar_file entry = {
		.name = file->name, .mode = 0644, .user = "root", .content = file->content
	};
	const char *user = output->user ? output->user : output->service_user;
	uid_t uid;
	if (file->role != OUTPUT_ROLE_KEY)
		return entry;
	entry.mode = 0600;
	if (user && parse_uid(user, &uid)) {
		entry.user = NULL;
		entry.uid = uid;
	} else if (user) {
		entry.user = user;
	}
	return entry;
}

static enum err write_archive(const struct issue_output *output, struct complaint *complaint)
{
	struct buf archive;
	buf_init(&archive, ARCHIVE_SIZE_MAX);
	for (size_t i = 0; i < output->count; i++) {
		struct tar_file entry = describe_for_archive(output, &output->files[i]);
		tar_add_file(&archive, &entry);
	}
	tar_add_end(&archive);
	enum err err = archive.failed
	                       ? complain(complaint, ERR_NO_MEMORY, "out of memory")
	                       : write_single(output, (struct bytes){ archive.data, archive.size },
	                                      0600, complaint);
	buf_finish(&archive);
	return err;
}

static enum err write_form(const struct issue_output *output, struct complaint *complaint)
{
	if (output->form == OUTPUT_FOLDER)
		return write_folder(output, complaint);
	if (output->form == OUTPUT_ARCHIVE)
		return write_archive(output, complaint);
	return write_single(output, output->files[0].content, 0644, complaint);
}

enum err output_write(const struct issue_output *output, struct complaint *complaint)
{
	sigset_t all, before;
	signal(SIGXFSZ, SIG_IGN); /* a limit for the size of files is reported as a full disk is */
	sigfillset(&all);
	pthread_sigmask(SIG_BLOCK, &all, &before);
	enum err err = write_form(output, complaint);
	pthread_sigmask(SIG_SETMASK, &before, NULL);
	return err;
}
