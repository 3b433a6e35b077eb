#include "tools/cli/certificate/changeover.h"
#include "common/base/write/draft.h"
#include "common/base/path.h"
#include "common/base/text/shell_word.h"
#include "common/pki/authority_change.h"
#include "common/wire/transport/tls_trust.h"
#include <errno.h>
#include <fcntl.h>
#include <libgen.h>
#include <linux/magic.h>
#include <openssl/x509v3.h>
#include <stdio.h>
#include <string.h>
#include <sys/vfs.h>
#include <time.h>
#include <unistd.h>

static void name_files(const struct authority_files *present, const char *name,
                       struct authority_files *out)
{
	char copy[PATH_MAX];
	snprintf(copy, sizeof copy, "%s", present->key);
	const char *folder = dirname(copy);
	snprintf(out->folder, sizeof out->folder, "%s", folder);
	snprintf(out->certificates, sizeof out->certificates, "%s/%s.pem", folder, name);
	snprintf(out->key, sizeof out->key, "%s/%s.key", folder, name);
}

/* Does nothing if `from` does not exist, and never replaces a key. */
static enum err move_key(const char *from, const char *to, struct complaint *complaint)
{
	if (path_is_absent(from))
		return ERR_OK;
	if (!path_is_absent(to))
		return complain(complaint, ERR_CONFIG,
		                "%s is in the way of %s; move it out of the folder", to, from);
	return file_rename(from, to) == ERR_OK
	               ? ERR_OK
	               : complain(complaint, ERR_IO, "%s: cannot be renamed: %s", from,
	                          strerror(errno));
}

static enum err remove_file(const char *path, struct complaint *complaint)
{
	return file_unlink(path) == ERR_OK
	               ? ERR_OK
	               : complain(complaint, ERR_IO, "%s: cannot be removed: %s", path,
	                          strerror(errno));
}

/* ---- opening */

enum err changeover_open(const struct authority_files *files, const char *passphrase_file,
                         struct changeover *out, struct complaint *complaint)
{
	*out = (struct changeover){ .present = *files, .passphrase_file = passphrase_file };
	name_files(files, "next-authority", &out->next);
	name_files(files, "previous-authority", &out->previous);
	name_files(files, "planned-authority", &out->planned);
	enum err err = pki_certificates_read(files->certificates, &out->trusted, complaint);
	if (err == ERR_OK && !path_is_absent(out->previous.certificates))
		err = pki_certificates_read(out->previous.certificates, &out->old, complaint);
	return err;
}

enum err changeover_open_signer(struct changeover *changeover, struct complaint *complaint)
{
	const char *key_file = path_is_absent(changeover->previous.key) ? changeover->present.key
	                                                                : changeover->previous.key;
	if (changeover->signer.key || path_is_absent(key_file))
		return ERR_OK;
	changeover->signer.trusted = authority_list_combine(changeover->trusted, changeover->old,
	                                                    NULL);
	return authority_open_key(&changeover->signer, key_file, changeover->passphrase_file, NULL,
	                          complaint);
}

void changeover_close(struct changeover *changeover)
{
	pki_certificates_free(changeover->trusted);
	pki_certificates_free(changeover->old);
	authority_close(&changeover->signer);
}

/* ---- adding */

static bool is_under_way(const struct changeover *changeover)
{
	return changeover->old && !authority_list_has_all(changeover->old, changeover->trusted);
}

static enum err check_authorities(const pki_certificates *authorities, const char *file,
                                  struct complaint *complaint)
{
	for (int i = 0; i < sk_X509_num(authorities); i++) {
		X509 *authority = sk_X509_value(authorities, i);
		if (!X509_check_ca(authority))
			return complain(complaint, ERR_CONFIG,
			                "%s: holds a certificate that is not an authority's; give "
			                "the root, and any intermediates",
			                file);
		if (ASN1_TIME_cmp_time_t(X509_get0_notAfter(authority), time(NULL)) <= 0)
			return complain(
				complaint, ERR_CONFIG,
				"%s: holds an authority that has expired; take it out of the file",
				file);
	}
	return ERR_OK;
}

static enum err read_added(const struct changeover *changeover, const char *file,
                           pki_certificates **added, struct complaint *complaint)
{
	enum err err = pki_certificates_load(file, changeover->passphrase_file, added, complaint);
	if (err == ERR_OK)
		err = check_authorities(*added, file, complaint);
	if (err != ERR_OK || authority_list_has_all(changeover->trusted, *added))
		return err;
	if (is_under_way(changeover))
		return complain(complaint, ERR_CONFIG,
		                "another change of authority is under way; complete or undo it "
		                "with `craton authority remove`");
	if (!path_is_absent(changeover->next.certificates))
		return complain(complaint, ERR_CONFIG,
		                "an earlier `craton authority add` was interrupted; repeat it, or "
		                "undo it: craton authority remove %s",
		                shell_word_quote(changeover->next.certificates).text);
	return ERR_OK;
}

static bool is_in_memory(const char *folder)
{
	struct statfs system;
	return statfs(folder, &system) == 0 &&
	       (system.f_type == TMPFS_MAGIC || system.f_type == RAMFS_MAGIC);
}

/* Keys change their names by renames, which move a link and leave its target. So if the present key
 * is behind a link, the next one gets a link to a new file in the same folder. */
static bool link_next_key(const struct changeover *changeover, const struct file_place *present)
{
	struct path folder = path_parent(present->path.text);
	struct path target = path_format("%s/authority-%lld.key", folder.text,
	                                 (long long)clock_wall_ms());

	/* A key in memory is a temporary copy of a stored one. The new key would be the only copy,
	 * and a reboot would erase it. */
	bool is_volatile = is_in_memory(folder.text) && !is_in_memory(changeover->present.folder);
	if (!is_volatile && access(folder.text, W_OK) == 0 &&
	    symlink(target.text, changeover->next.key) == 0) {
		fprintf(stderr, "craton: the new key goes into %s, beside the present one\n",
		        target.text);
		return true;
	}

	const char *reason = is_volatile ? "a reboot would erase it there" : strerror(errno);
	if (is_volatile || errno != EEXIST)
		fprintf(stderr,
		        "craton: warning: the new key goes into %s, and not beside %s: %s\n",
		        changeover->present.folder, present->path.text, reason);
	return false;
}

static enum err copy_key_access(const char *path, const struct file_place *present,
                                struct complaint *complaint)
{
	int fd = file_open(path, O_RDONLY, 0);
	bool is_copied = fd >= 0 &&
	                 file_access_apply(fd, FILE_ACCESS(0600, FILE_TRUST_OWNER), present) &&
	                 fsync(fd) == 0;
	enum err err = is_copied ? ERR_OK : file_report(path, complaint);
	if (fd >= 0)
		close(fd);
	return err;
}

/* A key that the command generates will replace the present one, so it gets its place and access.
 */
static enum err create_next(const struct changeover *changeover, struct authority *out,
                            struct complaint *complaint)
{
	const char *key_file = changeover->next.key;
	bool is_new = path_is_absent(key_file);
	struct file_place present = { .folder = -1 };
	if (is_new && !file_place_open(changeover->present.key, &present) && errno != ENOENT)
		return file_report(changeover->present.key, complaint);

	bool is_linked = present.exists && present.is_behind_link &&
	                 link_next_key(changeover, &present);
	enum err err = authority_create_after(&changeover->signer, &changeover->next,
	                                      changeover->passphrase_file, out, complaint);
	if (err == ERR_OK && present.exists)
		err = copy_key_access(key_file, &present, complaint);
	if (is_linked && path_is_absent(key_file))
		unlink(key_file);

	file_place_close(&present);
	return err;
}

enum err changeover_prepare(struct changeover *changeover, const char *file,
                            pki_certificates **added, struct complaint *complaint)
{
	struct authority created = { .key = NULL };
	if (file)
		return read_added(changeover, file, added, complaint);
	if (is_under_way(changeover)) {
		*added = authority_list_combine(changeover->trusted, NULL, changeover->old);
		return *added ? ERR_OK : complain(complaint, ERR_NO_MEMORY, "out of memory");
	}
	enum err err = changeover_open_signer(changeover, complaint);
	if (err == ERR_OK)
		err = create_next(changeover, &created, complaint);
	if (err == ERR_OK && !created.is_protected)
		fprintf(stderr, "craton: " AUTHORITY_UNENCRYPTED_FORMAT "\n",
		        shell_word_quote(changeover->present.folder).text);
	authority_close(&created);
	return err == ERR_OK
	               ? pki_certificates_read(changeover->next.certificates, added, complaint)
	               : err;
}

static enum err save_combined(const pki_certificates *present, const pki_certificates *added,
                              const pki_certificates *removed, const char *path,
                              struct complaint *complaint)
{
	pki_certificates *list = authority_list_combine(present, added, removed);
	enum err err = list ? pki_certificates_save(list, path, complaint)
	                    : complain(complaint, ERR_NO_MEMORY, "out of memory");
	pki_certificates_free(list);
	return err;
}

/* A key stays if the new certificate is a renewal of its own. */
static enum err switch_keys(struct changeover *changeover, const pki_certificates *old,
                            const pki_certificates *added, struct complaint *complaint)
{
	enum err err = path_is_absent(changeover->previous.key)
	                       ? changeover_open_signer(changeover, complaint)
	                       : ERR_OK;
	const EVP_PKEY *key = changeover->signer.key;
	bool is_old_key = path_is_absent(changeover->previous.key) &&
	                  pki_certificates_have_key(old, key) &&
	                  !pki_certificates_have_key(added, key);
	if (err == ERR_OK && is_old_key)
		err = move_key(changeover->present.key, changeover->previous.key, complaint);
	if (err == ERR_OK)
		err = move_key(changeover->next.key, changeover->present.key, complaint);
	return err == ERR_OK ? remove_file(changeover->next.certificates, complaint) : err;
}

enum err changeover_begin(struct changeover *changeover, const pki_certificates *added,
                          struct complaint *complaint)
{
	if (is_under_way(changeover))
		return authority_list_has_any(changeover->old, added)
		               ? ERR_OK
		               : switch_keys(changeover, changeover->old, added, complaint);
	if (authority_list_has_all(changeover->trusted, added))
		return ERR_OK;
	bool replaces_any = !authority_list_has_all(added, changeover->trusted);
	enum err err = replaces_any ? save_combined(changeover->trusted, NULL, added,
	                                            changeover->previous.certificates, complaint)
	                            : ERR_OK;
	if (err == ERR_OK)
		err = save_combined(changeover->trusted, added, NULL,
		                    changeover->present.certificates, complaint);
	return err == ERR_OK ? switch_keys(changeover, changeover->trusted, added, complaint) : err;
}

/* ---- automatic renewal */

enum err changeover_plan(const struct changeover *changeover, const pki_certificates *added,
                         struct complaint *complaint)
{
	return added ? pki_certificates_save(added, changeover->planned.certificates, complaint)
	             : remove_file(changeover->planned.certificates, complaint);
}

/* The plan names its authorities, so one that an earlier change has left allows nothing. */
enum changeover_step changeover_judge(const struct changeover *changeover, pki_certificates *chain)
{
	if (!is_under_way(changeover))
		return CHANGEOVER_NONE;
	pki_certificates *added = authority_list_combine(changeover->trusted, NULL,
	                                                 changeover->old),
			 *planned = NULL;
	bool is_new = tls_trust_covers(added, chain);
	bool is_planned = added &&
	                  pki_certificates_read(changeover->planned.certificates, &planned, NULL) ==
	                          ERR_OK &&
	                  authority_list_has_all(planned, added);
	pki_certificates_free(added);
	pki_certificates_free(planned);
	return is_new ? CHANGEOVER_NONE : is_planned ? CHANGEOVER_PLANNED : CHANGEOVER_BARRED;
}

/* ---- removing */

static bool is_link(const char *path)
{
	struct stat status;
	return lstat(path, &status) == 0 && S_ISLNK(status.st_mode);
}

/* The key may be a company's only copy, so it is not deleted. */
static enum err retire_key(const struct changeover *changeover, const char *path,
                           struct complaint *complaint)
{
	char name[64];
	struct authority_files retired;
	if (path_is_absent(path))
		return ERR_OK;
	snprintf(name, sizeof name, "withdrawn-%lld", (long long)clock_wall_ms());
	name_files(&changeover->present, name, &retired);
	enum err err = move_key(path, retired.key, complaint);
	if (err == ERR_OK)
		printf("The withdrawn authority's key is now %s; you may delete it.\n",
		       retired.key);

	if (err == ERR_OK && is_link(retired.key))
		printf("That is a link. The key itself is %s.\n", file_resolve(retired.key).text);
	return err;
}

static enum err restore_old_key(const struct changeover *changeover, struct complaint *complaint)
{
	enum err err = path_is_absent(changeover->previous.key)
	                       ? ERR_OK
	                       : retire_key(changeover, changeover->present.key, complaint);
	return err == ERR_OK
	               ? move_key(changeover->previous.key, changeover->present.key, complaint)
	               : err;
}

static enum err drop_next(const struct changeover *changeover, const pki_certificates *removed,
                          struct complaint *complaint)
{
	pki_certificates *next = NULL;
	bool is_removed = pki_certificates_read(changeover->next.certificates, &next, NULL) ==
	                          ERR_OK &&
	                  authority_list_has_all(removed, next);
	pki_certificates_free(next);
	if (!is_removed)
		return ERR_OK;

	/* Removing a link would leave its key behind unnoticed. */
	enum err err = is_link(changeover->next.key) && !path_is_absent(changeover->next.key)
	                       ? retire_key(changeover, changeover->next.key, complaint)
	                       : remove_file(changeover->next.key, complaint);
	return err == ERR_OK ? remove_file(changeover->next.certificates, complaint) : err;
}

static enum err end_change(const struct changeover *changeover, const pki_certificates *left,
                           struct complaint *complaint)
{
	bool is_complete = !authority_list_has_any(left, changeover->old),
	     is_undone = authority_list_has_all(changeover->old, left);
	if (!changeover->old || (!is_complete && !is_undone))
		return ERR_OK;
	enum err err = is_complete ? retire_key(changeover, changeover->previous.key, complaint)
	                           : restore_old_key(changeover, complaint);
	if (err == ERR_OK)
		err = changeover_plan(changeover, NULL, complaint);
	return err == ERR_OK ? remove_file(changeover->previous.certificates, complaint) : err;
}

enum err changeover_remove(struct changeover *changeover, const pki_certificates *removed,
                           struct complaint *complaint)
{
	pki_certificates *left = authority_list_combine(changeover->trusted, NULL, removed);
	enum err err = left ? pki_certificates_save(left, changeover->present.certificates,
	                                            complaint)
	                    : complain(complaint, ERR_NO_MEMORY, "out of memory");
	if (err == ERR_OK)
		err = end_change(changeover, left, complaint);
	if (err == ERR_OK)
		err = drop_next(changeover, removed, complaint);
	pki_certificates_free(left);
	return err;
}
