#include "tools/cli/key/wrapped/wrap_cipher.h"
#include "common/base/text/blank.h"
#include "common/base/text/shell_word.h"
#include <limits.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#define CHECKSUM_SIZE (2 * (size_t)SHA256_SIZE)

/* ---- unwrapping */

enum err wrap_parse(const void *text, size_t size, struct wrapped_file *out,
                    struct complaint *complaint)
{
	struct buf line;
	buf_init(&line, size + 1);
	buf_add(&line, text, size);
	*out = (struct wrapped_file){ .size = 0 };

	const char *refusal = "there is not enough memory for it";
	if (!line.failed)
		refusal = wrapped_file_parse(line.data, blank_normalise(line.data, line.size), out);
	buf_finish(&line);
	return refusal ? complain(complaint, ERR_MALFORMED, "%s", refusal) : ERR_OK;
}

static bool strip_checksum(struct secret *plain)
{
	struct key_id hash = { .size = SHA256_SIZE };
	if (plain->size < CHECKSUM_SIZE)
		return false;
	size_t size = plain->size - CHECKSUM_SIZE;
	sha256(&(struct bytes){ plain->data + CHECKSUM_SIZE, size }, 1, hash.bytes);
	struct key_id_text checksum = key_id_format(&hash);
	bool is_right = secret_equal(checksum.text, CHECKSUM_SIZE, plain->data, CHECKSUM_SIZE);
	secret_wipe(&hash, sizeof hash);
	secret_wipe(&checksum, sizeof checksum);
	memmove(plain->data, plain->data + CHECKSUM_SIZE, size);
	plain->data[size] = '\n';
	plain->size = size + 1;
	return is_right;
}

static enum err explain_decryption(const struct key_session *session, CK_RV rv, const char *wanted,
                                   const char *name, const struct wrapped_file *file,
                                   struct complaint *complaint)
{
	if (rv == MASTER_NO_KEY)
		return complain(
			complaint, ERR_NOT_FOUND,
			"slot %lu \"%s\" has no master key with its id %s; choose its slot with "
			"--slot, or an administrator runs `craton key undelete KEY`. "
			"Or the cluster was restored from a backup that is older than the key",
			session->slot, session->slot_label, key_id_format(&file->id).text);
	if (rv == MASTER_OTHER_KEY)
		return complain(complaint, ERR_NOT_FOUND,
		                "it belongs to the key \"%s\", not to \"%s\"; `craton key unwrap "
		                "%s` opens it",
		                name, wanted, shell_word_quote(name).text);
	if (rv == CKR_ENCRYPTED_DATA_INVALID || rv == CKR_AEAD_DECRYPT_FAILED)
		return complain(complaint, ERR_DAMAGED,
		                "it was changed, or was not wrapped with this slot's key \"%s\"; "
		                "restore the file from a copy",
		                name);
	if (rv == CKR_KEY_FUNCTION_NOT_PERMITTED)
		return complain(
			complaint, ERR_REFUSED,
			"its version of \"%s\" may not decrypt (CKR_KEY_FUNCTION_NOT_PERMITTED); "
			"if `craton key list` calls it pending, "
			"the cluster was restored from the middle of a rotation, and `craton key "
			"rotate LABEL` completes it",
			name);
	return *name ? key_explain(rv, complaint, "the key \"%s\" cannot decrypt it", name)
	             : key_explain(rv, complaint, "its key cannot be looked up");
}

static CK_RV confirm_plain(const struct key_session *session, const struct wrapped_file *file,
                           const struct master_unwrapped *first, struct secret *plain)
{
	struct secret *again = secret_create(NULL, file->size);
	if (!again)
		return CKR_HOST_MEMORY;

	CK_RV rv = master_confirm(KEY_SLOT(session), file, first, plain->data, again->data);
	secret_destroy(again);
	return rv;
}

enum err wrap_decrypt(const struct key_session *session, const char *name,
                      const struct wrapped_file *file, struct unwrapped *out,
                      struct complaint *complaint)
{
	struct master_unwrapped result = { .size = 0 };
	struct secret *plain = secret_create(NULL, file->size);
	CK_RV rv = plain ? master_unwrap(KEY_SLOT(session), name, file, plain->data, &result)
	                 : CKR_HOST_MEMORY;
	if (rv == CKR_KEY_FUNCTION_NOT_PERMITTED &&
	    key_session_explain_rights(session, complaint) != ERR_OK) {
		*out = (struct unwrapped){ NULL, result.key, false };
		secret_destroy(plain);
		return ERR_REFUSED;
	}
	if (rv == CKR_OK)
		rv = confirm_plain(session, file, &result, plain);
	if (rv == CKR_OK)
		plain->size = result.size;
	if (rv == CKR_OK && file->is_slot_secret && !strip_checksum(plain))
		rv = CKR_ENCRYPTED_DATA_INVALID;
	*out = (struct unwrapped){ rv == CKR_OK ? plain : NULL, result.key,
		                   rv == MASTER_NO_KEY || rv == CKR_KEY_FUNCTION_NOT_PERMITTED };
	if (rv != CKR_OK)
		secret_destroy(plain);
	return explain_decryption(session, rv, name, result.name.text, file, complaint);
}

void wrap_advise_earlier(const char *path, struct complaint *complaint)
{
	char earlier[PATH_MAX + sizeof EARLIER_SUFFIX];
	snprintf(earlier, sizeof earlier, "%s" EARLIER_SUFFIX, path ? path : "FILE");
	if (!path || access(earlier, F_OK) == 0)
		complaint_set(complaint,
		              "%s. After a restore, unwrap %s, which rewrap keeps, and "
		              "copy that wrapped file over this one",
		              complaint->text, shell_word_quote(earlier).text);
}

/* ---- wrapping */

enum err wrap_find_newest(const struct key_session *session, const char *name,
                          struct key_version *out, struct complaint *complaint)
{
	CK_RV rv = master_find_newest(KEY_SLOT(session), name, out);
	if (rv == MASTER_NO_KEY || rv == MASTER_AMBIGUOUS)
		return master_name_explain_missing(session, name, complaint);
	if (rv == MASTER_NO_ID)
		return complain(complaint, ERR_CONFIG,
		                "\"%s\" has no CKA_ID by which a file could name it; `craton key "
		                "rotate %s` makes a version that has",
		                name, shell_word_quote(name).text);
	return key_explain(rv, complaint, "the keys with the label \"%s\" cannot be read", name);
}

static CK_RV encrypt_to_line(const struct key_session *session, const struct key_version *key,
                             const struct secret *plain, char **line)
{
	struct wrapped_file file = { .size = 0 };
	struct secret *scratch = secret_create(NULL, plain->size + WRAPPED_TAG_SIZE);
	CK_RV rv = scratch ? master_wrap(KEY_SLOT(session), key, plain->data, plain->size,
	                                 scratch->data, &file)
	                   : CKR_HOST_MEMORY;
	*line = rv == CKR_OK ? wrapped_file_format(&file) : NULL;
	secret_destroy(scratch);
	wrapped_file_finish(&file);
	return rv == CKR_OK && !*line ? CKR_HOST_MEMORY : rv;
}

/* A rotation may switch the version off after the search. Then the next search finds another. */
enum err wrap_encrypt(const struct key_session *session, const char *name,
                      const struct secret *plain, char **line, struct key_version *key,
                      struct complaint *complaint)
{
	CK_RV rv = CKR_KEY_FUNCTION_NOT_PERMITTED;
	*line = NULL;
	for (CK_OBJECT_HANDLE refused = 0; rv == CKR_KEY_FUNCTION_NOT_PERMITTED;
	     refused = key->handle) {
		enum err err = wrap_find_newest(session, name, key, complaint);
		/* With the rights `sign`, a key of another program does not show CKA_ENCRYPT. */
		if (err != ERR_OK && key_session_explain_rights(session, complaint) != ERR_OK)
			return ERR_REFUSED;
		if (err != ERR_OK)
			return err;
		if (key->handle == refused)
			break;
		rv = encrypt_to_line(session, key, plain, line);
	}
	if (rv == CKR_KEY_FUNCTION_NOT_PERMITTED &&
	    key_session_explain_rights(session, complaint) != ERR_OK)
		return ERR_REFUSED;
	if (rv == MASTER_GARBLED || rv == MASTER_NO_KEY)
		return complain(
			complaint, ERR_DAMAGED,
			"the result was discarded, because it does not unwrap: %s",
			rv == MASTER_GARBLED
				? "it gives other bytes or none; `craton key show LABEL` has the "
				  "key's "
				  "uses, and `craton status` shows whether the tokens differ"
				: "its key has just been destroyed");
	return key_explain(rv, complaint, "the key \"%s\" cannot encrypt %zu bytes with AES-GCM",
	                   name, plain->size);
}
