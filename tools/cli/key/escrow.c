#include "tools/cli/key/escrow.h"
#include "common/base/file.h"
#include "common/base/path.h"
#include "common/base/text/format.h"
#include "tools/cli/key/transfer/export_record.h"
#include <ctype.h>
#include <dirent.h>
#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#define NAME_LABEL_SIZE_MAX 48 /* bytes of the label in a file's name */

/* SHA-1 comes first: tokens need it to share the domain keys, it is OpenSSL's default, and OAEP
 * does not rely on resistance to collisions. */
static const struct oaep_hash *const hashes[] = { &oaep_hashes[OAEP_SHA1],
	                                          &oaep_hashes[OAEP_SHA256], NULL };

enum err escrow_open(const char *recipient_file, const char *folder, struct escrow *out,
                     struct complaint *complaint)
{
	const char *given = folder ? folder : ".";
	enum err err = recipient_read_file(recipient_file, &out->recipient, complaint);
	if (err != ERR_OK)
		return err;
	if (file_make_folder(given, 0700) != ERR_OK || !realpath(given, out->folder) ||
	    access(out->folder, W_OK) != 0)
		return complain(complaint, ERR_CONFIG,
		                "the escrow file cannot be written into %s: %s; choose a folder "
		                "with --folder",
		                folder ? folder : "the current folder", file_strerror(errno));
	return ERR_OK;
}

/* ---- files */

static void name_file(const struct escrow *escrow, const char *label, const struct key_id *id,
                      const char *hash, struct escrow_file *out)
{
	char word[NAME_LABEL_SIZE_MAX + 1];
	snprintf(word, sizeof word, "%s", label);
	for (char *at = word; *at; at++)
		if (!isalnum((unsigned char)*at) && (*at != '-' || at == word))
			*at = '_';
	snprintf(out->path, sizeof out->path, "%s/%s-%.*s-%.8s.%s.escrow", escrow->folder, word,
	         2 * VERSION_ID_SIZE, key_id_format(id).text,
	         hex_format(escrow->recipient.hash, 4).text, hash);
	snprintf(out->spare_path, sizeof out->spare_path, "%s" RECIPIENT_SPARE_ENDING, out->path);
	out->hash = hash;
}

bool escrow_find_file(const struct escrow *escrow, const char *label, const struct key_id *id,
                      struct escrow_file *out)
{
	struct stat status;
	for (size_t i = 0; hashes[i]; i++) {
		name_file(escrow, label, id, hashes[i]->name, out);
		out->has_spare = access(out->spare_path, F_OK) == 0;
		if (stat(out->path, &status) == 0 &&
		    (size_t)status.st_size == escrow->recipient.modulus_size)
			return true;
	}
	return false;
}

json_t *escrow_format_spare(const struct escrow_file *file)
{
	return file && file->has_spare ? json_from_text(file->spare_path) : json_null();
}

void escrow_remove_file(const struct escrow *escrow, const char *label, const struct key_id *id)
{
	struct escrow_file file;
	if (!escrow_find_file(escrow, label, id, &file))
		return;

	unlink(file.path);
	unlink(file.spare_path);
}

/* ---- the recipient of a version */

static bool has_file_for_any_recipient(const struct escrow *escrow, const struct key_id *id)
{
	DIR *folder = opendir(escrow->folder);
	if (!folder)
		return false;

	struct path part = path_format("-%s-", key_id_format(id).text);
	const struct dirent *entry = readdir(folder);
	while (entry && !(strstr(entry->d_name, part.text) && strstr(entry->d_name, ".escrow")))
		entry = readdir(folder);

	bool is_found = entry != nullptr;
	closedir(folder);
	return is_found;
}

CK_RV escrow_compare_recipient(const struct escrow *escrow, const struct key_session *session,
                               const char *label, const struct key_version *version,
                               enum escrow_match *out)
{
	uint8_t hash[SHA256_SIZE] = {};
	CK_ATTRIBUTE record[] = { KEY_ATTRIBUTE(CKA_ID, hash) };
	CK_ATTRIBUTE template = KEY_ATTRIBUTE(CKA_UNWRAP_TEMPLATE, record);
	CK_RV rv = key_slot_read(KEY_SLOT(session), version->handle, &template, 1);

	bool has_record = rv == CKR_OK && template.ulValueLen == sizeof record;
	bool is_same = has_record ? memcmp(hash, escrow->recipient.hash, sizeof hash) == 0
	                          : escrow_find_file(escrow, label, &version->id,
	                                             &(struct escrow_file){});
	if (is_same)
		*out = ESCROW_SAME_RECIPIENT;
	else if (has_record || has_file_for_any_recipient(escrow, &version->id))
		*out = ESCROW_OTHER_RECIPIENT;
	else
		*out = ESCROW_UNKNOWN_RECIPIENT;
	return rv;
}

/* ---- writing */

struct escrow_content {
	struct buf first, spare;
	const struct oaep_hash *hash;
};

/* Tokens have no common code for a hash that they lack, so any refusal leads to the next hash. The
 * first refusal is returned. */
static CK_RV wrap_key(const struct escrow *escrow, const struct key_session *session,
                      CK_OBJECT_HANDLE key, struct escrow_content *out)
{
	const struct key_recipient *recipient = &escrow->recipient;
	CK_RV refusal = CKR_OK;

	for (size_t i = 0; hashes[i]; i++) {
		out->hash = hashes[i];
		CK_RV rv = recipient_wrap_key(recipient, session, out->hash, key, &out->first);
		if (rv == CKR_OK)
			return recipient_wrap_key(recipient, session, out->hash, key, &out->spare);
		refusal = refusal ? refusal : rv;
	}
	return refusal;
}

static enum err save_file(const char *path, const struct buf *content, struct complaint *complaint)
{
	if (file_write(path, content->data, content->size, 0600) == ERR_OK)
		return ERR_OK;
	return complain(complaint, ERR_IO,
	                "no key was made, because %s cannot be written: %s; choose another "
	                "folder with --folder",
	                path, file_strerror(errno));
}

/* The spare comes first, because a later run takes the escrow file as the sign that both exist. */
static enum err save_files(const struct escrow_file *file, const struct escrow_content *content,
                           struct complaint *complaint)
{
	enum err err = save_file(file->spare_path, &content->spare, complaint);
	if (err == ERR_OK)
		err = save_file(file->path, &content->first, complaint);
	if (err != ERR_OK) {
		unlink(file->path);
		unlink(file->spare_path);
	}
	return err;
}

static enum err wrap_and_record(const struct escrow *escrow, const struct key_session *session,
                                CK_OBJECT_HANDLE key, struct escrow_content *out,
                                struct complaint *complaint)
{
	CK_RV rv = wrap_key(escrow, session, key, out);
	if (rv != CKR_OK)
		return key_explain(rv, complaint,
		                   "no key was made, because it cannot be wrapped with RSA-OAEP "
		                   "for the escrow key of %zu bits",
		                   8 * escrow->recipient.modulus_size);

	struct path recipient = path_format("escrow for %s", escrow->recipient.description);
	enum record_state record = RECORD_UNNEEDED;
	rv = export_record_write(session, key, recipient.text, &record);
	return key_explain(rv, complaint, "no key was made, because the slot refuses its export");
}

enum err escrow_write_file(const struct escrow *escrow, const struct key_session *session,
                           CK_OBJECT_HANDLE key, const char *label, const struct key_id *id,
                           struct complaint *complaint)
{
	struct escrow_content content = { .hash = hashes[0] };
	enum err err = wrap_and_record(escrow, session, key, &content, complaint);
	if (err == ERR_OK) {
		struct escrow_file file;
		name_file(escrow, label, id, content.hash->name, &file);
		err = save_files(&file, &content, complaint);
	}

	buf_finish(&content.first);
	buf_finish(&content.spare);
	return err;
}
