/* SPDX-License-Identifier: GPL-2.0-only */
#include "integrations/mariadb/master_key.h"
#include "integrations/mariadb/login.h"
#include "integrations/mariadb/scan.h"
#include <errno.h>
#include <string.h>
#include <sys/random.h>

#define KEYS_MAX 1024

struct found_keys {
	CK_ULONG count;
	CK_OBJECT_HANDLE handles[KEYS_MAX];
};

struct gcm_call {
	CK_MECHANISM mechanism;
	CK_GCM_PARAMS parameters;
	uint8_t iv[ENVELOPE_IV_SIZE];
	char header[ENVELOPE_HEADER_SIZE_MAX];
};

static struct slot_login slot;

bool master_key_load(const struct master_settings *settings, struct failure *failure)
{
	slot = (struct slot_login){ .settings = *settings };
	return login_load_module(&slot, failure);
}

void master_key_unload(void)
{
	slot.module->C_Finalize(NULL);
}

static bool fetch_handles(struct found_keys *found, struct failure *failure)
{
	CK_RV rv = CKR_OK;
	found->count = 0;
	for (CK_ULONG count = 1; rv == CKR_OK && count > 0 && found->count < KEYS_MAX; found->count += count)
		rv = slot.module->C_FindObjects(slot.session, found->handles + found->count, KEYS_MAX - found->count, &count);
	slot.module->C_FindObjectsFinal(slot.session);
	if (!login_check_result(&slot, "C_FindObjects", rv, failure))
		return false;
	return found->count < KEYS_MAX || FAIL(failure, "the slot has %d or more versions of the master key; destroy old ones", KEYS_MAX);
}

/* The AES keys with this attribute; with `must_encrypt`, only those that encrypt. Only private keys count: a public one can be made without the PIN. */
static bool find_keys(CK_ATTRIBUTE name, bool must_encrypt, struct found_keys *found, struct failure *failure)
{
	CK_OBJECT_CLASS class = CKO_SECRET_KEY;
	CK_KEY_TYPE type = CKK_AES;
	CK_BBOOL yes = CK_TRUE;
	CK_ATTRIBUTE template[] = {
		name,
		{ CKA_CLASS, &class, sizeof class },
		{ CKA_KEY_TYPE, &type, sizeof type },
		{ CKA_TOKEN, &yes, sizeof yes },
		{ CKA_PRIVATE, &yes, sizeof yes },
		{ CKA_ENCRYPT, &yes, sizeof yes },
	};
	return login_open(&slot, failure) &&
	       login_check_result(&slot, "C_FindObjectsInit", slot.module->C_FindObjectsInit(slot.session, template, must_encrypt ? 6 : 5), failure) &&
	       fetch_handles(found, failure);
}

bool master_key_find_newest(struct master_id *id, struct failure *failure)
{
	const char *label = slot.settings.label;
	struct found_keys found;
	if (!find_keys((CK_ATTRIBUTE){ CKA_LABEL, (void *)label, strlen(label) }, true, &found, failure))
		return false;
	id->size = 0;
	for (CK_ULONG i = 0; i < found.count; i++) {
		struct master_id next;
		CK_ATTRIBUTE attribute = { CKA_ID, next.bytes, sizeof next.bytes };
		CK_RV rv = slot.module->C_GetAttributeValue(slot.session, found.handles[i], &attribute, 1);
		if (rv == CKR_OBJECT_HANDLE_INVALID || rv == CKR_BUFFER_TOO_SMALL)
			continue; /* destroyed since the search, or no file can name it */
		if (!login_check_result(&slot, "C_GetAttributeValue", rv, failure))
			return false;
		next.size = attribute.ulValueLen;
		if (id->size == 0 || master_id_get_version(&next) > master_id_get_version(id))
			*id = next;
	}
	return id->size > 0 || FAIL(failure, "the slot has no master key '%s' that encrypts; check craton_master_key and `craton key list`", label);
}

static bool find_by_id(const struct master_id *id, CK_OBJECT_HANDLE *key, struct failure *failure)
{
	struct found_keys found;
	if (!find_keys((CK_ATTRIBUTE){ CKA_ID, (void *)id->bytes, id->size }, false, &found, failure))
		return false;
	if (found.count == 1) {
		*key = found.handles[0];
		return true;
	}
	char hex[2 * ENVELOPE_ID_SIZE_MAX + 1];
	scan_format_hex(hex, id->bytes, id->size);
	if (found.count > 1)
		return FAIL(failure, "the slot has %lu AES keys with the id %s; give the others another id", found.count, hex);
	return FAIL(failure, "the slot lacks version %u of the master key (id %s); use a newer key file, or `craton key undelete`", master_id_get_version(id),
	            hex);
}

/* call->iv stays as it is. */
static void prepare_call(struct gcm_call *call, const struct master_id *id)
{
	size_t header_size = envelope_format_header(id, call->header);
	call->parameters = (CK_GCM_PARAMS){ call->iv, ENVELOPE_IV_SIZE, 8UL * ENVELOPE_IV_SIZE, (CK_BYTE *)call->header, header_size, 8UL * ENVELOPE_TAG_SIZE };
	call->mechanism = (CK_MECHANISM){ CKM_AES_GCM, &call->parameters, sizeof call->parameters };
}

static CK_RV encrypt_once(struct gcm_call *call, CK_OBJECT_HANDLE key, const char *clear, size_t size, struct envelope *envelope)
{
	CK_ULONG wrapped_size = sizeof envelope->ciphertext;
	prepare_call(call, &envelope->master);
	CK_RV rv = slot.module->C_EncryptInit(slot.session, &call->mechanism, key);
	if (rv == CKR_OK)
		rv = slot.module->C_Encrypt(slot.session, (CK_BYTE *)clear, size, envelope->ciphertext, &wrapped_size);
	memcpy(envelope->iv, call->iv, sizeof call->iv); /* the token may have made its own */
	envelope->size = wrapped_size;
	return rv;
}

bool master_key_wrap(const char *clear, size_t size, struct envelope *envelope, struct failure *failure)
{
	static const uint8_t zeros[ENVELOPE_IV_SIZE];
	struct gcm_call call;
	CK_OBJECT_HANDLE key;
	if (getrandom(call.iv, sizeof call.iv, 0) != sizeof call.iv)
		return FAIL(failure, "cannot get random bytes: %s", strerror(errno));
	if (!find_by_id(&envelope->master, &key, failure))
		return false;
	CK_RV rv = encrypt_once(&call, key, clear, size, envelope);
	if (rv == CKR_MECHANISM_PARAM_INVALID) { /* CloudHSM takes only zeros, and replaces them */
		memset(call.iv, 0, sizeof call.iv);
		rv = encrypt_once(&call, key, clear, size, envelope);
	}
	if (!login_check_result(&slot, "C_Encrypt", rv, failure)) {
		failure->is_transient |= rv == CKR_KEY_FUNCTION_NOT_PERMITTED; /* a rotation since the search */
		return false;
	}
	return memcmp(envelope->iv, zeros, sizeof zeros) != 0 || FAIL(failure, "the token neither takes an IV nor makes one");
}

bool master_key_unwrap(const struct envelope *envelope, char *clear, size_t *size, struct failure *failure)
{
	struct gcm_call call;
	CK_OBJECT_HANDLE key;
	CK_ULONG clear_size = envelope->size;
	memcpy(call.iv, envelope->iv, sizeof call.iv);
	prepare_call(&call, &envelope->master);
	if (!find_by_id(&envelope->master, &key, failure) ||
	    !login_check_result(&slot, "C_DecryptInit", slot.module->C_DecryptInit(slot.session, &call.mechanism, key), failure))
		return false;
	CK_RV rv = slot.module->C_Decrypt(slot.session, (CK_BYTE *)envelope->ciphertext, envelope->size, (CK_BYTE *)clear, &clear_size);
	if (rv == CKR_ENCRYPTED_DATA_INVALID || rv == CKR_ENCRYPTED_DATA_LEN_RANGE)
		return FAIL(failure, "it is damaged; restore it from a backup");
	*size = clear_size;
	return login_check_result(&slot, "C_Decrypt", rv, failure);
}
