#include "tools/cli/credentials/issue_output.h"
#include "common/base/array.h"
#include "common/pki/pair_files.h"
#include "common/base/secret.h"
#include "common/base/text/shell_word.h"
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

static constexpr size_t DISK_BLOCK_SIZE = 4096;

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

/* A mark is a file that shows that this identity's files in a folder are being replaced.
 * MARK_OF_PAIR is empty, and exists while the key and the certificate are replaced.
 * MARK_OF_SETTINGS is the draft of the settings, so the last rename removes it. Up to release
 * 0.5.0, all drafts had the names of marks. */
enum { MARK_OF_PAIR = 1, MARK_OF_SETTINGS };

static struct path locate_mark(const struct issue_output *output, size_t index)
{
	return path_format("%s/.%s.%zu.new", output->folder, output->stem, index);
}

static bool is_in_pair(const struct output_file *file)
{
	return file->role == OUTPUT_ROLE_KEY || file->role == OUTPUT_ROLE_CERTIFICATE;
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
		if (path_exists(locate_mark(output, i)))
			return true;
	return false;
}

static enum err check_free(const struct issue_output *output, const char *path,
                           struct complaint *complaint)
{
	struct stat status;
	if (file_check_links(path, complaint) != ERR_OK)
		return ERR_CONFIG;
	if (lstat(path, &status) != 0)
		return ERR_OK;
	if (S_ISDIR(status.st_mode))
		return complain(complaint, ERR_CONFIG, "%s is a folder; choose another --output",
		                path);
	if (output->may_replace)
		return ERR_OK;
	return complain(complaint, ERR_CONFIG,
	                "%s exists; add --force to replace it, or choose another --output", path);
}

static bool is_below_system_folder(const char *folder)
{
	char real[PATH_MAX];
	size_t size = strlen(SYSTEM_FOLDER);
	return realpath(folder, real) && strncmp(real, SYSTEM_FOLDER, size) == 0 &&
	       (!real[size] || real[size] == '/');
}

/* Returns true if the key is meant for `owner`, by --user or as the key of a service. */
static bool is_key_for(const struct issue_output *output, uid_t owner)
{
	const char *user = output->user;
	if (!user && output->form == OUTPUT_FOLDER && is_below_system_folder(output->folder))
		user = output->service_user;

	uid_t uid;
	return user && output_find_user(user, &uid) && uid == owner;
}

enum err output_check_owner(const struct issue_output *output, const char *path,
                            struct complaint *complaint)
{
	struct stat old;
	if (stat(path, &old) != 0 || !file_is_other_user(old.st_uid) ||
	    is_key_for(output, old.st_uid))
		return ERR_OK;

	const struct passwd *entry = getpwuid(old.st_uid);
	struct path owner = entry ? path_format("%s", entry->pw_name)
	                          : path_format("%u", old.st_uid);
	return complain(
		complaint, ERR_CONFIG,
		"%s is another user's file; if the key is for that user, add --user %s, and "
		"otherwise remove the file or choose another --output",
		path, shell_word_quote(owner.text).text);
}

/* Keeping the file's owner could give the key to a stranger, and dropping it could lock an
 * application out. So only --user decides. */
static enum err check_key_owner(const struct issue_output *output, const struct output_file *key,
                                struct complaint *complaint)
{
	if (output->user)
		return ERR_OK;
	if (output->form == OUTPUT_ARCHIVE)
		return output_check_owner(output, output->path, complaint);

	struct path path = output_locate(output, key->name, "");
	if (has_content(path.text, key->content))
		return ERR_OK;
	return output_check_owner(output, path.text, complaint);
}

/* Returns the output's folder, or the nearest one above it that exists. */
static struct path find_existing_folder(const struct issue_output *output)
{
	char copy[PATH_MAX];
	char *folder = memcpy(copy, output->folder, sizeof copy);
	while (output->form == OUTPUT_FOLDER && path_is_absent(folder) && strcmp(folder, ".") != 0)
		folder = dirname(folder);
	return path_format("%s", folder);
}

static enum err check_files_free(const struct issue_output *output, struct complaint *complaint)
{
	if (output->form != OUTPUT_FOLDER)
		return check_free(output, output->path, complaint);

	enum err err = ERR_OK;
	bool is_resumed = was_interrupted(output);
	for (size_t i = 0; err == ERR_OK && i < output->count; i++) {
		const struct output_file *file = &output->files[i];
		struct path path = output_locate(output, file->name, "");
		if (!(is_resumed && is_in_pair(file)) && !has_content(path.text, file->content))
			err = check_free(output, path.text, complaint);
	}
	return err;
}

static const struct output_file *find_key(const struct issue_output *output)
{
	for (size_t i = 0; i < output->count; i++)
		if (output->files[i].role == OUTPUT_ROLE_KEY)
			return &output->files[i];
	return nullptr;
}

enum err output_check(const struct issue_output *output, struct complaint *complaint)
{
	if (access(find_existing_folder(output).text, W_OK | X_OK) != 0)
		return complain(complaint, ERR_CONFIG,
		                "%s: cannot be written: %s; choose another --output", output->path,
		                strerror(errno));

	const struct output_file *key = find_key(output);
	enum err err = check_files_free(output, complaint);
	return err == ERR_OK && key ? check_key_owner(output, key, complaint) : err;
}

enum err output_check_space(const struct issue_output *output, struct complaint *complaint)
{
	/* Each file begins a block, and one more block is for the earlier certificate. */
	size_t size = DISK_BLOCK_SIZE;
	for (size_t i = 0; i < output->count; i++)
		size += output->files[i].content.size + DISK_BLOCK_SIZE;

	void *zeros = calloc(1, size);
	if (!zeros)
		return complain(complaint, ERR_NO_MEMORY, "out of memory");

	struct file_draft draft;
	struct path path = path_join(find_existing_folder(output).text, "craton-space");
	const struct file_options options = { .access = FILE_ACCESS(0600, FILE_RESET_ACCESS) };
	bool fits = file_draft_write(path.text, (struct bytes){ zeros, size }, &options, &draft);
	file_draft_close(&draft);

	enum err err = fits ? ERR_OK : file_report(output->path, complaint);
	free(zeros);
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
	                                output->folder, file_strerror(errno));
}

/* Returns the user to whom the key must be given, or -1 if that needs no change of the owner. */
static uid_t choose_key_owner(const struct issue_output *output, const char *path)
{
	struct stat old;
	bool exists = stat(path, &old) == 0;
	bool has_reader = exists && (old.st_uid != 0 || (old.st_mode & S_IRGRP));

	const char *user = output->user;
	if (!user && geteuid() == 0 && !has_reader && is_below_system_folder(output->folder))
		user = output->service_user;

	uid_t uid;
	if (!user || !output_find_user(user, &uid) || (exists && old.st_uid == uid))
		return (uid_t)-1;
	return uid;
}

/* Returns true if another user's file may pass its owner on. It is the same key, or --user has
 * named that owner. The file may have appeared since output_check. */
static bool may_keep_owner(const struct issue_output *output, const struct file_place *old)
{
	const struct output_file *key = find_key(output);
	return is_key_for(output, old->status.st_uid) ||
	       (key && has_content(old->path.text, key->content));
}

/* The library refuses a key that a group can write, and a user's key that a group can read. Such a
 * mode is not passed on, but root still keeps the owner. */
static struct file_access choose_key_access(const struct issue_output *output, const char *path,
                                            uid_t owner)
{
	struct file_place old;
	if (owner != (uid_t)-1 || !file_place_open(path, &old))
		return (struct file_access){ 0600, owner, (gid_t)-1, FILE_RESET_ACCESS };

	bool is_roots = old.status.st_uid == 0;
	bool is_others = old.exists && file_is_other_user(old.status.st_uid);
	bool is_too_wide = old.exists &&
	                   (old.status.st_mode & (is_roots ? S_IWGRP | S_IXGRP : S_IRWXG));
	file_place_close(&old);

	if (is_others && !may_keep_owner(output, &old))
		return FILE_ACCESS(0600, FILE_RESET_ACCESS);
	if (geteuid() != 0 && (is_others || is_too_wide))
		return FILE_ACCESS(0600, FILE_RESET_ACCESS);
	if (is_too_wide) {
		mode_t mode = is_roots ? 0600 | (old.status.st_mode & S_IRGRP) : 0600;
		return (struct file_access){ mode, old.status.st_uid, old.status.st_gid,
			                     FILE_RESET_ACCESS };
	}

	if (is_others)
		return (struct file_access){ 0600, old.status.st_uid, (gid_t)-1, FILE_SET_OWNER };
	return FILE_ACCESS(0600, FILE_TRY_OWNER);
}

/* Writes the draft of the authorities or of the settings, unless the file needs no change. */
static enum err draft_beside_pair(const struct issue_output *output, const struct output_file *file,
                                  struct file_access access, struct file_draft *out,
                                  struct complaint *complaint)
{
	struct path path = output_locate(output, file->name, "");
	struct stat old;
	bool exists = stat(path.text, &old) == 0;
	bool is_same = exists && has_content(path.text, file->content);
	if (is_same && (access.rule != FILE_RESET_ACCESS || (old.st_mode & S_IROTH)))
		return ERR_OK;

	struct path mark = locate_mark(output, MARK_OF_SETTINGS);
	struct file_options options = { .access = access };
	if (file->role == OUTPUT_ROLE_SETTINGS)
		options.draft_name = basename(mark.text);
	if (!file_draft_write(path.text, file->content, &options, out))
		return file_report(path.text, complaint);

	/* The file may have settings of the user's own. */
	if (file->role == OUTPUT_ROLE_SETTINGS && exists && !is_same && old.st_size)
		return file_keep_old(path.text, complaint);
	return ERR_OK;
}

static enum err commit_role(const struct issue_output *output, struct file_draft *drafts,
                            enum output_role role, struct complaint *complaint)
{
	for (size_t i = 0; i < output->count; i++)
		if (output->files[i].role == role && !file_draft_commit(&drafts[i]))
			return file_report(drafts[i].place.path.text, complaint);
	return ERR_OK;
}

static enum err replace_files(const struct issue_output *output, const struct pki_pair *pair,
                              struct file_draft *drafts, struct complaint *complaint)
{
	int mark = file_open(locate_mark(output, MARK_OF_PAIR).text,
	                     O_WRONLY | O_CREAT | O_EXCL | O_NOFOLLOW, 0600);
	if (mark >= 0)
		close(mark);

	/* The new certificate may need a new authority, so that comes first. */
	struct pki_pair_drafts pair_drafts;
	enum err err = pki_pair_write(pair, &pair_drafts, complaint);
	if (err == ERR_OK)
		err = commit_role(output, drafts, OUTPUT_ROLE_AUTHORITY, complaint);
	if (err == ERR_OK)
		err = pki_pair_commit(&pair_drafts, complaint);
	unlink(locate_mark(output, MARK_OF_PAIR).text);
	if (err == ERR_OK)
		err = commit_role(output, drafts, OUTPUT_ROLE_SETTINGS, complaint);
	pki_pair_close(&pair_drafts);

	for (size_t i = 0; i < OUTPUT_FILES_MAX; i++)
		unlink(locate_mark(output, i).text);
	if (err == ERR_OK && !file_sync_folder_of(locate_mark(output, MARK_OF_PAIR).text) &&
	    errno != EACCES && errno != EINVAL)
		err = file_report(output->folder, complaint);
	return err;
}

static enum err write_folder(const struct issue_output *output, const pki_certificates *chain,
                             const EVP_PKEY *key, struct complaint *complaint)
{
	enum err err = output_make_folder(output, complaint);
	struct path certificate_file = output_locate(output, output->stem, ".pem");
	struct path key_file = output_locate(output, output->stem, ".key");

	/* A new owner of the key must be able to read the other files too. */
	uid_t owner = choose_key_owner(output, key_file.text);
	enum file_owner_rule rule = owner == (uid_t)-1 ? FILE_TRY_OWNER : FILE_RESET_ACCESS;
	const struct pki_pair pair = {
		.certificate_file = certificate_file.text,
		.key_file = key_file.text,
		.chain = chain,
		.key = key,
		.certificate_access = FILE_ACCESS(0644, rule),
		.key_access = choose_key_access(output, key_file.text, owner),
	};

	struct file_draft drafts[OUTPUT_FILES_MAX] = { 0 };
	for (size_t i = 0; err == ERR_OK && i < output->count; i++)
		if (!is_in_pair(&output->files[i]))
			err = draft_beside_pair(output, &output->files[i], pair.certificate_access,
			                        &drafts[i], complaint);
	if (err == ERR_OK)
		err = replace_files(output, &pair, drafts, complaint);

	for (size_t i = 0; i < output->count; i++)
		file_draft_close(&drafts[i]);
	return err;
}

static enum err write_single(const struct issue_output *output, struct bytes content, mode_t mode,
                             struct complaint *complaint)
{
	unlink(locate_mark(output, 0).text);
	if (file_write(output->path, content.data, content.size, mode) != ERR_OK)
		return file_report(output->path, complaint);
	return ERR_OK;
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

static enum err write_form(const struct issue_output *output, const pki_certificates *chain,
                           const EVP_PKEY *key, struct complaint *complaint)
{
	if (output->form == OUTPUT_FOLDER)
		return write_folder(output, chain, key, complaint);
	if (output->form == OUTPUT_ARCHIVE)
		return write_archive(output, complaint);
	return write_single(output, output->files[0].content, 0644, complaint);
}

enum err output_write(const struct issue_output *output, const pki_certificates *chain,
                      const EVP_PKEY *key, struct complaint *complaint)
{
	sigset_t all, before;
	sigfillset(&all);
	pthread_sigmask(SIG_BLOCK, &all, &before);
	enum err err = write_form(output, chain, key, complaint);
	pthread_sigmask(SIG_SETMASK, &before, NULL);

	if (err == ERR_IO)
		complaint_set(complaint, "%s; repeat the command afterwards", complaint->text);
	return err;
}
