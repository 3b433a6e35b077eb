#include "base/text/shell_word.h"
#include "cli/key/version_search.h"
#include "cli/key/wrapped/wrapped_file.h"
#include <stdlib.h>
#include <string.h>

#define SLOT_SECRET_LABEL "database-master-" /* and the key's id */
#define CHECKSUM_SIZE (2 * (size_t)SHA256_SIZE)

static CK_GCM_PARAMS describe_gcm(uint8_t *iv, struct wrapped_header *header)
{
	return (CK_GCM_PARAMS){ iv, WRAPPED_IV_SIZE, 8UL * WRAPPED_IV_SIZE, (uint8_t *)header->text, strlen(header->text), 8UL * WRAPPED_TAG_SIZE };
}

/* ---- unwrapping */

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

static CK_RV decrypt_with(const struct key_session *session, CK_OBJECT_HANDLE key, const struct wrapped_file *file, struct secret **out)
{
	struct wrapped_header header = wrapped_file_header(&file->id);
	CK_GCM_PARAMS gcm = describe_gcm((uint8_t *)file->iv, &header);
	CK_MECHANISM mechanism = file->is_slot_secret ? (CK_MECHANISM){ CKM_AES_CBC_PAD, (void *)file->iv, sizeof file->iv }
	                                              : (CK_MECHANISM){ CKM_AES_GCM, &gcm, sizeof gcm };
	CK_ULONG size = file->ciphertext.size;
	struct secret *plain = secret_create(NULL, size);
	if (!plain)
		return CKR_HOST_MEMORY;
	CK_RV rv = session->p11->C_DecryptInit(session->handle, &mechanism, key);
	if (rv == CKR_OK)
		rv = session->p11->C_Decrypt(session->handle, file->ciphertext.data, file->ciphertext.size, plain->data, &size);
	if (rv == CKR_OK)
		plain->size = size;
	if (rv == CKR_OK && file->is_slot_secret && !strip_checksum(plain))
		rv = CKR_ENCRYPTED_DATA_INVALID;
	if (rv == CKR_OK)
		*out = plain;
	else
		secret_destroy(plain);
	return rv;
}

static bool is_label_accepted(const char *wanted, const char *label, const struct wrapped_file *file)
{
	size_t size = strlen(SLOT_SECRET_LABEL);
	if (!wanted || strcmp(wanted, label) == 0)
		return true;
	return file->is_slot_secret && strncmp(label, SLOT_SECRET_LABEL, size) == 0 && strcmp(label + size, key_id_format(&file->id).text) == 0;
}

static enum err explain_decryption(CK_RV rv, const char *label, struct complaint *complaint)
{
	if (rv == CKR_ENCRYPTED_DATA_INVALID || rv == CKR_AEAD_DECRYPT_FAILED)
		return complain(complaint, ERR_DAMAGED, "it was changed, or was not wrapped with this slot's key \"%s\"; restore the file from a copy", label);
	return key_explain(rv, complaint, "the key \"%s\" cannot decrypt it", label);
}

/* Other programs may give one id to several keys, so each is tried. */
static enum err try_keys(const struct key_session *session, const struct key_handles *keys, const char *wanted, const struct wrapped_file *file,
                         struct secret **out, struct complaint *complaint)
{
	enum err err = ERR_NOT_FOUND;
	for (size_t i = 0; err != ERR_OK && i < keys->count; i++) {
		struct name_part label;
		CK_RV rv = version_read_label(session, keys->list[i], &label);
		if (rv != CKR_OK)
			return key_explain(rv, complaint, "its key cannot be read");
		if (is_label_accepted(wanted, label.data, file))
			err = explain_decryption(decrypt_with(session, keys->list[i], file, out), label.data, complaint);
		else if (err == ERR_NOT_FOUND)
			complain(complaint, err, "it belongs to the key \"%s\", not to \"%s\"; `craton key unwrap %s` opens it", label.data, wanted,
			         shell_word_quote(label.data).text);
	}
	return err;
}

enum err wrap_decrypt(const struct key_session *session, const char *label, const struct wrapped_file *file, struct secret **out,
                      struct complaint *complaint)
{
	struct key_handles keys;
	CK_ATTRIBUTE template[] = {
		{ CKA_ID, (void *)file->id.bytes, file->id.size }, KEY_ATTRIBUTE_NUMBER(CKA_CLASS, CKO_SECRET_KEY), KEY_ATTRIBUTE_NUMBER(CKA_KEY_TYPE, CKK_AES),
		KEY_ATTRIBUTE_BOOL(CKA_PRIVATE, true), /* see version_search.h */
	};
	enum err err = key_explain(key_slot_find(KEY_SLOT(session), KEY_TEMPLATE(template), &keys), complaint, "its key cannot be looked up");
	if (err == ERR_OK && !keys.count)
		err = complain(complaint, ERR_NOT_FOUND, "slot %lu \"%s\" has no master key with its id %s; choose its slot with --slot, or see `craton key undelete`",
		               session->slot, session->slot_label, key_id_format(&file->id).text);
	else if (err == ERR_OK)
		err = try_keys(session, &keys, label, file, out, complaint);
	free(keys.list);
	return err;
}

/* ---- wrapping */

static enum err find_newest(const struct key_session *session, const char *label, struct key_version *out, struct complaint *complaint)
{
	struct key_versions versions;
	enum err err = version_search(session, label, VERSIONS_THAT_WRAP, &versions, complaint);
	const struct key_version *newest = err == ERR_OK ? version_find_newest(&versions) : NULL;
	*out = newest ? *newest : (struct key_version){ .handle = 0 };
	if (newest && !newest->number)
		err = version_check_origin(&versions, label, complaint);
	free(versions.list);
	if (err != ERR_OK)
		return err;
	if (!out->handle)
		return version_explain_missing(session, label, complaint);
	if (!out->id.size)
		return complain(complaint, ERR_CONFIG, "\"%s\" has no CKA_ID by which a file could name it; `craton key rotate %s` makes a version that has", label,
		                shell_word_quote(label).text);
	return ERR_OK;
}

enum err wrap_find_newest(const struct key_session *session, const char *label, struct key_id *out, struct complaint *complaint)
{
	struct key_version newest;
	enum err err = find_newest(session, label, &newest, complaint);
	*out = newest.id;
	return err;
}

static CK_RV encrypt_with_iv(const struct key_session *session, CK_OBJECT_HANDLE key, const struct secret *plain, struct wrapped_file *file)
{
	struct wrapped_header header = wrapped_file_header(&file->id);
	CK_GCM_PARAMS gcm = describe_gcm(file->iv, &header);
	CK_ULONG size = plain->size + WRAPPED_TAG_SIZE;
	buf_reset(&file->ciphertext);
	if (!buf_extend(&file->ciphertext, size))
		return CKR_HOST_MEMORY;
	CK_RV rv = session->p11->C_EncryptInit(session->handle, &(CK_MECHANISM){ CKM_AES_GCM, &gcm, sizeof gcm }, key);
	return rv == CKR_OK ? session->p11->C_Encrypt(session->handle, plain->data, plain->size, file->ciphertext.data, &size) : rv;
}

/* Some tokens (CloudHSM) take only an IV of zeros, and replace it with their own. Others would use the zeros, so that result is discarded. */
static CK_RV encrypt_with(const struct key_session *session, const struct key_version *key, const struct secret *plain, struct wrapped_file *file)
{
	static const uint8_t zeros[WRAPPED_IV_SIZE];
	file->id = key->id;
	random_bytes(file->iv, WRAPPED_IV_SIZE);
	CK_RV rv = encrypt_with_iv(session, key->handle, plain, file);
	if (rv != CKR_MECHANISM_PARAM_INVALID)
		return rv;
	memset(file->iv, 0, WRAPPED_IV_SIZE);
	rv = encrypt_with_iv(session, key->handle, plain, file);
	return rv == CKR_OK && memcmp(file->iv, zeros, WRAPPED_IV_SIZE) == 0 ? CKR_MECHANISM_PARAM_INVALID : rv;
}

/* A rotation may switch the version off after the search. Then the next search finds another. */
static enum err encrypt_with_newest(const struct key_session *session, const char *label, const struct secret *plain, struct wrapped_file *file,
                                    struct complaint *complaint)
{
	struct key_version newest = { .handle = 0 };
	CK_RV rv = CKR_KEY_FUNCTION_NOT_PERMITTED;
	while (rv == CKR_KEY_FUNCTION_NOT_PERMITTED) {
		CK_OBJECT_HANDLE refused = newest.handle;
		enum err err = find_newest(session, label, &newest, complaint);
		if (err != ERR_OK)
			return err;
		if (newest.handle == refused)
			break;
		rv = encrypt_with(session, &newest, plain, file);
	}
	return key_explain(rv, complaint, "the key \"%s\" cannot encrypt %zu bytes with AES-GCM", label, plain->size);
}

static enum err check_text(const struct key_session *session, const char *label, const struct buf *text, const struct secret *plain,
                           struct complaint *complaint)
{
	struct wrapped_file file;
	struct secret *again = NULL;
	wrapped_file_init(&file);
	enum err err = wrapped_file_parse((struct bytes){ text->data, text->size }, &file, complaint);
	if (err == ERR_OK)
		err = wrap_decrypt(session, label, &file, &again, complaint);
	if (err == ERR_OK && !(again && secret_equal(again->data, again->size, plain->data, plain->size)))
		err = complain(complaint, ERR_DAMAGED, "it gives other bytes; `craton status` shows whether the tokens differ");
	secret_destroy(again);
	wrapped_file_finish(&file);
	return err == ERR_OK ? err : complain(complaint, err, "the result was discarded, because it does not unwrap: %s", complaint->text);
}

enum err wrap_encrypt(const struct key_session *session, const char *label, const struct secret *plain, struct buf *out, struct complaint *complaint)
{
	struct wrapped_file file;
	wrapped_file_init(&file);
	enum err err = encrypt_with_newest(session, label, plain, &file, complaint);
	if (err == ERR_OK)
		wrapped_file_format(&file, out);
	wrapped_file_finish(&file);
	if (err == ERR_OK && out->failed)
		return complain(complaint, ERR_NO_MEMORY, "out of memory");
	return err == ERR_OK ? check_text(session, label, out, plain, complaint) : err;
}
