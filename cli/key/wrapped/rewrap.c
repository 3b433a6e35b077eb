/* craton key rewrap. The folder of each file is locked (flock) from reading to renaming, as the MariaDB plugin locks it to add a key. */
#include "base/file.h"
#include "base/text/json_output.h"
#include "cli/key/version_search.h"
#include "cli/key/wrapped/wrapped_file.h"
#include <errno.h>
#include <fcntl.h>
#include <linux/limits.h>
#include <stdlib.h>
#include <string.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <sys/xattr.h>
#include <unistd.h>

#define DRAFT_NAME ".craton-rewrap" /* the lock makes one name enough, and the next run removes what a killed one has left */
#define ACL_ATTRIBUTE "system.posix_acl_access"

struct locked_file {
	char folder_path[PATH_MAX];
	const char *name; /* within folder_path's bytes */
	int folder, fd;
	struct stat status;
};

/* ---- the old file */

static bool lock_folder(const struct locked_file *file)
{
	if (flock(file->folder, LOCK_EX | LOCK_NB) == 0)
		return true;
	if (errno == EWOULDBLOCK)
		fprintf(stderr, "craton: waiting for another process, which has locked the folder %s/\n", file->folder_path);
	return flock(file->folder, LOCK_EX) == 0;
}

static enum err lock_file(const char *path, struct locked_file *file, struct complaint *complaint)
{
	if (!realpath(path, file->folder_path))
		return complain(complaint, ERR_IO, "%s", strerror(errno));
	char *slash = strrchr(file->folder_path, '/');
	*slash = '\0';
	file->name = slash + 1;
	file->folder = open(*file->folder_path ? file->folder_path : "/", O_RDONLY | O_DIRECTORY | O_CLOEXEC);
	if (file->folder < 0 || !lock_folder(file))
		return complain(complaint, ERR_IO, "its folder cannot be locked: %s", strerror(errno));
	file->fd = openat(file->folder, file->name, O_RDONLY | O_CLOEXEC | O_NOCTTY | O_NONBLOCK | O_NOFOLLOW);
	if (file->fd < 0 || fstat(file->fd, &file->status) != 0)
		return complain(complaint, ERR_IO, "%s", strerror(errno));
	if (!S_ISREG(file->status.st_mode) || file->status.st_size > WRAPPED_TEXT_SIZE_MAX)
		return complain(complaint, ERR_CONFIG, "it is not a file that `craton key wrap` has written");
	return ERR_OK;
}

static enum err read_wrapped(const struct locked_file *file, struct wrapped_file *out, struct complaint *complaint)
{
	static uint8_t text[WRAPPED_TEXT_SIZE_MAX];
	size_t size = 0;
	ssize_t got;
	while ((got = read(file->fd, text + size, sizeof text - size)) > 0)
		size += (size_t)got;
	return got < 0 ? complain(complaint, ERR_IO, "%s", strerror(errno)) : wrapped_file_parse((struct bytes){ text, size }, out, complaint);
}

/* ---- the new file */

/* An access control list must be copied: without it the same mode would grant other rights. Other attributes, such as a label of SELinux, are
 * copied where this user may. */
static bool copy_extended_attributes(int from, int to)
{
	static char names[XATTR_LIST_MAX], value[XATTR_SIZE_MAX];
	ssize_t names_size = flistxattr(from, names, sizeof names);
	fremovexattr(to, ACL_ATTRIBUTE); /* the folder's default */
	for (const char *name = names; names_size > 0 && name < names + names_size; name += strlen(name) + 1) {
		ssize_t size = fgetxattr(from, name, value, sizeof value);
		if ((size < 0 || fsetxattr(to, name, value, (size_t)size, 0) != 0) && strcmp(name, ACL_ATTRIBUTE) == 0)
			return false;
	}
	return true;
}

static enum err fill_draft(const struct locked_file *file, int draft, const struct buf *text, struct complaint *complaint)
{
	if (fchown(draft, file->status.st_uid, file->status.st_gid) != 0)
		return complain(complaint, ERR_IO, "its owner and group cannot be kept: %s; run this as its owner or as root", strerror(errno));
	if (!copy_extended_attributes(file->fd, draft) || !file_fill(draft, text->data, text->size, file->status.st_mode & ALLPERMS, (uid_t)-1, (gid_t)-1) ||
	    renameat(file->folder, DRAFT_NAME, file->folder, file->name) != 0)
		return complain(complaint, ERR_IO, "it is unchanged, because the new file cannot be written: %s", strerror(errno));
	return ERR_OK;
}

static enum err replace_file(const struct locked_file *file, const struct buf *text, struct complaint *complaint)
{
	unlinkat(file->folder, DRAFT_NAME, 0);
	int draft = openat(file->folder, DRAFT_NAME, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
	if (draft < 0)
		return complain(complaint, ERR_IO, "it is unchanged, because no file can be created in its folder: %s", strerror(errno));
	enum err err = fill_draft(file, draft, text, complaint);
	close(draft);
	if (err != ERR_OK)
		unlinkat(file->folder, DRAFT_NAME, 0);
	return err;
}

/* ---- the command */

/* The folder is synced for a current file, too: an earlier run may have been killed just after it had renamed it. */
static enum err rewrap_locked(const struct key_session *session, const char *label, const struct locked_file *file, bool *is_current,
                              struct complaint *complaint)
{
	struct wrapped_file old;
	struct secret *plain = NULL;
	struct key_id newest;
	struct buf text;
	wrapped_file_init(&old);
	buf_init(&text, WRAPPED_TEXT_SIZE_MAX);
	enum err err = read_wrapped(file, &old, complaint);
	if (err == ERR_OK)
		err = wrap_decrypt(session, label, &old, &plain, complaint);
	if (err == ERR_OK)
		err = wrap_find_newest(session, label, &newest, complaint);
	*is_current = err == ERR_OK && !old.is_slot_secret && key_id_equal(&old.id, &newest);
	if (err == ERR_OK && !*is_current)
		err = wrap_encrypt(session, label, plain, &text, complaint);
	if (err == ERR_OK && !*is_current)
		err = replace_file(file, &text, complaint);
	if (err == ERR_OK && fsync(file->folder) != 0)
		err = complain(complaint, ERR_IO, "its folder cannot be synced: %s; keep the earlier version of the key, and repeat the command", strerror(errno));
	secret_destroy(plain);
	buf_finish(&text);
	wrapped_file_finish(&old);
	return err;
}

/* "rewrapped" or "current"; NULL with a complaint. */
static const char *rewrap_file(const struct key_session *session, const char *label, const char *path, struct complaint *complaint)
{
	struct locked_file file = { .folder = -1, .fd = -1 };
	bool is_current = false;
	enum err err = lock_file(path, &file, complaint);
	if (err == ERR_OK)
		err = rewrap_locked(session, label, &file, &is_current, complaint);
	if (err == ERR_OK && !is_current && file.status.st_nlink > 1)
		fprintf(stderr, "craton: warning: %s had other hard links, which still need the earlier version of the key\n", path);
	if (file.fd >= 0)
		close(file.fd);
	if (file.folder >= 0)
		close(file.folder);
	return err != ERR_OK ? NULL : is_current ? "current" : "rewrapped";
}

static enum err rewrap_files(const struct key_session *session, const char *label, const struct options *options, struct complaint *complaint)
{
	json_t *document = json_object(), *files = json_put(document, "files", json_array());
	size_t failures = 0;
	for (size_t i = 1; i < options->operand_count; i++) {
		const char *path = options->operands[i], *result = rewrap_file(session, label, path, complaint);
		json_t *file = json_append(files, json_object());
		json_put_text(file, "file", path);
		json_put_text(file, "result", result ? result : "failed");
		failures += !result;
		if (!result)
			fprintf(stderr, "craton: %s: %s\n", path, complaint->text);
		else if (!options->json)
			printf("%s: %s\n", path, result);
	}
	if (options->json)
		json_print(document);
	else
		json_decref(document);
	fflush(stdout);
	if (failures)
		return complain(complaint, ERR_REFUSED, "%zu of %zu files failed; keep the earlier versions of \"%s\"", failures, options->operand_count - 1, label);
	return ERR_OK;
}

COMMAND(key_rewrap_run)(const struct options *options)
{
	struct complaint complaint = { "" };
	struct key_session session;
	struct name_part label;
	enum err err = version_open_named(options, options->operand, &session, &label, &complaint);
	if (err == ERR_OK)
		err = wrap_find_newest(&session, label.data, &(struct key_id){ .size = 0 }, &complaint);
	if (err == ERR_OK)
		err = rewrap_files(&session, label.data, options, &complaint);
	key_session_close(&session);
	return err == ERR_OK ? COMMAND_OK : command_failed(&complaint);
}
