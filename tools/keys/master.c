/* SPDX-License-Identifier: Apache-2.0 OR GPL-2.0-only */
#include "tools/keys/master.h"
#include <stdlib.h>
#include <string.h>
#include <sys/random.h>

#define SLOT_SECRET_LABEL "database-master-" /* and the key's id */

/* One wrong result of a token can spoil two comparisons. */
#define ATTEMPTS_MAX 3

static CK_GCM_PARAMS describe_gcm(const uint8_t *iv, const struct wrapped_header *header)
{
	return (CK_GCM_PARAMS){ (uint8_t *)iv,         WRAPPED_IV_SIZE,
		                8UL * WRAPPED_IV_SIZE, (uint8_t *)header->text,
		                strlen(header->text),  8UL * WRAPPED_TAG_SIZE };
}

/* ---- unwrapping */

static CK_RV decrypt_with(const struct key_slot *slot, CK_OBJECT_HANDLE key,
                          const struct wrapped_file *file, uint8_t *plain, size_t *size)
{
	struct wrapped_header header = wrapped_file_header(&file->id);
	CK_GCM_PARAMS gcm = describe_gcm(file->iv, &header);
	CK_MECHANISM mechanism = file->is_slot_secret
	                                 ? (CK_MECHANISM){ CKM_AES_CBC_PAD, (void *)file->iv,
		                                           sizeof file->iv }
	                                 : (CK_MECHANISM){ CKM_AES_GCM, &gcm, sizeof gcm };
	CK_ULONG plain_size = file->size;
	CK_RV rv = slot->p11->C_DecryptInit(slot->session, &mechanism, key);
	if (rv == CKR_OK)
		rv = slot->p11->C_Decrypt(slot->session, file->ciphertext, file->size, plain,
		                          &plain_size);
	*size = rv == CKR_OK ? plain_size : 0;
	return rv;
}

static bool is_name_accepted(const char *wanted, const char *name, const struct wrapped_file *file)
{
	size_t size = strlen(SLOT_SECRET_LABEL);
	if (!wanted || strcmp(wanted, name) == 0)
		return true;
	if (strcmp(wanted, version_label_format(name, version_id_number(&file->id), NULL).text) ==
	    0)
		return true;
	return file->is_slot_secret && strncmp(name, SLOT_SECRET_LABEL, size) == 0 &&
	       strcmp(name + size, key_id_format(&file->id).text) == 0;
}

/* Other programs may give one id to several keys, so each is tried. The error is that of the oldest
 * key with the name, which is not a planted one. */
static CK_RV try_keys(const struct key_slot *slot, const char *wanted,
                      const struct wrapped_file *file, uint8_t *plain, struct master_unwrapped *out)
{
	struct key_handles keys;
	CK_ATTRIBUTE template[] = {
		{ CKA_ID, (void *)file->id.bytes, file->id.size },
		KEY_ATTRIBUTE_NUMBER(CKA_CLASS, CKO_SECRET_KEY),
		KEY_ATTRIBUTE_NUMBER(CKA_KEY_TYPE, CKK_AES),
		KEY_ATTRIBUTE_BOOL(CKA_PRIVATE, true), /* see tools/keys/version_store.h */
	};
	CK_RV result = key_slot_find(slot, KEY_TEMPLATE(template), &keys);
	result = result == CKR_OK ? MASTER_NO_KEY : result;
	for (size_t i = 0; result != CKR_OK && i < keys.count; i++) {
		struct master_unwrapped attempt = { .key = keys.list[i] };
		CK_RV rv = version_read_name(slot, attempt.key, &attempt.name);
		if (rv == CKR_OK)
			rv = is_name_accepted(wanted, attempt.name.text, file)
			             ? decrypt_with(slot, attempt.key, file, plain, &attempt.size)
			             : MASTER_OTHER_KEY;
		if (rv == CKR_OK || result == MASTER_NO_KEY || result == MASTER_OTHER_KEY) {
			result = rv;
			*out = attempt;
		}
	}
	free(keys.list);
	return result;
}

/* A member that is out of date may lack the version, or have it while it was pending. */
CK_RV master_unwrap(const struct key_slot *slot, const char *name, const struct wrapped_file *file,
                    uint8_t *plain, struct master_unwrapped *out)
{
	*out = (struct master_unwrapped){ .size = 0 };
	CK_RV rv = try_keys(slot, name, file, plain, out);
	if (rv != MASTER_NO_KEY && rv != CKR_KEY_FUNCTION_NOT_PERMITTED)
		return rv;
	rv = key_slot_synchronize(slot, true);
	return rv == CKR_OK ? try_keys(slot, name, file, plain, out) : rv;
}

CK_RV master_confirm(const struct key_slot *slot, const struct wrapped_file *file,
                     const struct master_unwrapped *first, uint8_t *plain, uint8_t *scratch)
{
	for (int attempt = 0; attempt < ATTEMPTS_MAX; attempt++) {
		size_t size;
		CK_RV rv = decrypt_with(slot, first->key, file, scratch, &size);
		if (rv != CKR_OK)
			return rv;
		if (size != first->size)
			break;
		if (master_secrets_equal(plain, scratch, size))
			return CKR_OK;
		memcpy(plain, scratch, size);
	}
	return CKR_DEVICE_ERROR;
}

/* ---- wrapping */

static CK_RV search_newest(const struct key_slot *slot, const char *name, enum version_scope scope,
                           struct key_version *out)
{
	struct key_versions versions;
	CK_RV rv = version_search(slot, name, scope, &versions);
	const struct key_version *newest = rv == CKR_OK ? version_find_newest(&versions) : NULL;
	*out = newest ? *newest : (struct key_version){ .handle = 0 };
	if (rv == CKR_OK && !newest)
		rv = version_count_rivals(&versions, true) ? MASTER_AMBIGUOUS : MASTER_NO_KEY;
	free(versions.list);
	return rv;
}

/* The first search is one snapshot, so it finds a version that is on even during a rotation. Only
 * all versions show whether another key may wrap. */
CK_RV master_find_newest(const struct key_slot *slot, const char *name, struct key_version *out)
{
	CK_RV rv = search_newest(slot, name, VERSIONS_THAT_WRAP, out);
	if (rv == MASTER_AMBIGUOUS || (rv == CKR_OK && !out->is_generated))
		rv = search_newest(slot, name, VERSIONS_OF_MASTER, out);
	if (rv == MASTER_NO_KEY) /* the first rotation may have ended during the second search */
		rv = search_newest(slot, name, VERSIONS_THAT_WRAP, out) == CKR_OK &&
		                     out->is_generated
		             ? CKR_OK
		             : MASTER_NO_KEY;
	return rv == CKR_OK && !out->id.size ? MASTER_NO_ID : rv;
}

static CK_RV encrypt_with_iv(const struct key_slot *slot, CK_OBJECT_HANDLE key,
                             const uint8_t *plain, size_t size, struct wrapped_file *file)
{
	struct wrapped_header header = wrapped_file_header(&file->id);
	CK_GCM_PARAMS gcm = describe_gcm(file->iv, &header);
	CK_RV rv = slot->p11->C_EncryptInit(slot->session,
	                                    &(CK_MECHANISM){ CKM_AES_GCM, &gcm, sizeof gcm }, key);
	return rv == CKR_OK ? slot->p11->C_Encrypt(slot->session, (uint8_t *)plain, size,
	                                           file->ciphertext, &(CK_ULONG){ file->size })
	                    : rv;
}

/* Some tokens (CloudHSM) take only an IV of zeros, and replace it with their own. Others would use
 * the zeros, so that result is discarded. */
static CK_RV encrypt_with(const struct key_slot *slot, CK_OBJECT_HANDLE key, const uint8_t *plain,
                          size_t size, struct wrapped_file *file)
{
	static const uint8_t zeros[WRAPPED_IV_SIZE];
	if (getentropy(file->iv, WRAPPED_IV_SIZE) != 0)
		return CKR_GENERAL_ERROR;
	naming_mix_in_time(file->iv);

	CK_RV rv = encrypt_with_iv(slot, key, plain, size, file);
	if (rv != CKR_MECHANISM_PARAM_INVALID)
		return rv;
	memset(file->iv, 0, WRAPPED_IV_SIZE);
	rv = encrypt_with_iv(slot, key, plain, size, file);
	return rv == CKR_OK && memcmp(file->iv, zeros, WRAPPED_IV_SIZE) == 0
	               ? CKR_MECHANISM_PARAM_INVALID
	               : rv;
}

bool master_secrets_equal(const void *a, const void *b, size_t size)
{
	volatile uint8_t difference = 0;
	for (size_t i = 0; i < size; i++)
		difference |= ((const uint8_t *)a)[i] ^ ((const uint8_t *)b)[i];
	return difference == 0;
}

/* The check takes the way of a later reader: through the text and the search by id. */
static CK_RV check_file(const struct key_slot *slot, const struct wrapped_file *file,
                        const uint8_t *plain, size_t size, uint8_t *scratch)
{
	struct wrapped_file again = { .size = 0 };
	struct master_unwrapped unwrapped = { .size = 0 };
	char *line = wrapped_file_format(file);
	CK_RV rv = !line ? CKR_HOST_MEMORY
	           : wrapped_file_parse(line, strlen(line), &again)
	                   ? MASTER_GARBLED
	                   : try_keys(slot, NULL, &again, scratch, &unwrapped);
	if (rv == CKR_ENCRYPTED_DATA_INVALID || rv == CKR_KEY_FUNCTION_NOT_PERMITTED ||
	    (rv == CKR_OK &&
	     (unwrapped.size != size || !master_secrets_equal(plain, scratch, size))))
		rv = MASTER_GARBLED;
	wrapped_file_finish(&again);
	free(line);
	return rv;
}

CK_RV master_wrap(const struct key_slot *slot, const struct key_version *key, const uint8_t *plain,
                  size_t size, uint8_t *scratch, struct wrapped_file *out)
{
	*out = (struct wrapped_file){ .id = key->id,
		                      .ciphertext = calloc(size + WRAPPED_TAG_SIZE, 1),
		                      .size = size + WRAPPED_TAG_SIZE };
	CK_RV rv = out->ciphertext ? MASTER_GARBLED : CKR_HOST_MEMORY;
	for (int attempt = 0; rv == MASTER_GARBLED && attempt < ATTEMPTS_MAX; attempt++) {
		rv = encrypt_with(slot, key->handle, plain, size, out);
		rv = rv == CKR_OK ? check_file(slot, out, plain, size, scratch) : rv;
	}
	return rv;
}

/* ---- the earlier envelope */

/* An earlier envelope that opens now has an older version than the file, so every backup with the
 * file's version has that one too. One that no longer opens may still be the only one that the
 * backup opens. */
enum earlier_action master_plan_earlier(const struct earlier_facts *facts)
{
	if (!facts->is_replaced) {
		bool is_saved_twice = facts->newest_in_second == CK_CRATON_BACKUP_HAS;
		return facts->is_destroyed && is_saved_twice ? EARLIER_REMOVE : EARLIER_KEEP;
	}
	if (facts->exists && (facts->opens || facts->present == CK_CRATON_BACKUP_LACKS))
		return EARLIER_KEEP;

	bool is_saved_twice = facts->present_in_second == CK_CRATON_BACKUP_HAS ||
	                      facts->present_in_second == CK_CRATON_BACKUP_OLDER;
	return facts->is_destroyed && !is_saved_twice ? EARLIER_SET_ASIDE : EARLIER_SAVE;
}
