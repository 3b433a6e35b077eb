/* SPDX-License-Identifier: GPL-2.0-only */
#include "tools/mariadb/master_key.h"
#include "tools/mariadb/locked.h"
#include "tools/mariadb/login.h"
#include <stdlib.h>

#define RIGHTS_ADVICE \
	"the server's client needs the rights `use`; `craton doctor` as its user shows lower ones"

static struct slot_login login;

bool master_key_load(const struct master_settings *settings, struct failure *failure)
{
	login = (struct slot_login){ .settings = *settings };
	return login_load_module(&login, failure);
}

void master_key_unload(void)
{
	login.slot.p11->C_Finalize(NULL);
}

bool master_key_check_start(bool is_requested, struct failure *failure)
{
	return login_check_start(&login, is_requested, failure);
}

static bool check_result(const char *step, CK_RV rv, struct failure *failure)
{
	const char *name = login.settings.label;
	switch (rv) {
	case CKR_CRATON_NOT_CURRENT:
		failure_set(failure, "the slot is not available for a check: no member is in "
		                     "contact with a majority, so a rotation may have been missed; "
		                     "see `craton status`");
		failure->is_transient = true;
		failure->cause = CAUSE_VIEW_OUTDATED;
		return false;
	case CKR_ENCRYPTED_DATA_INVALID:
		failure_set(failure, "it is damaged; restore it from a backup");
		failure->cause = CAUSE_NOT_AUTHENTIC;
		return false;
	case CKR_OBJECT_HANDLE_INVALID:
	case CKR_KEY_HANDLE_INVALID:
		failure_set(failure, "a version of the master key was destroyed during the check");
		failure->is_transient = true;
		return false;
	case CKR_KEY_FUNCTION_NOT_PERMITTED:
		return FAIL(failure, "%s returned CKR_KEY_FUNCTION_NOT_PERMITTED: " RIGHTS_ADVICE,
		            step);
	case MASTER_NO_KEY:
		return FAIL(failure,
		            "the slot has no master key '%s' that encrypts; check "
		            "craton_master_key and `craton key list`",
		            name);
	case MASTER_AMBIGUOUS:
		return FAIL(failure,
		            "several keys with the label '%s' encrypt, and none is a version; see "
		            "`craton key list`",
		            name);
	case MASTER_NO_ID:
		return FAIL(failure, "the master key '%s' has no CKA_ID; run `craton key rotate`",
		            name);
	case MASTER_GARBLED:
		return FAIL(failure, "the token wraps the keys into a damaged file; keep the old "
		                     "master version");
	default:
		return login_check_result(&login, step, rv, failure);
	}
}

bool master_key_find_newest(struct newest_master *newest, struct failure *failure)
{
	return login_open(&login, failure) &&
	       check_result("the check for a majority", key_slot_synchronize(&login.slot, false),
	                    failure) &&
	       check_result("the search",
	                    master_find_newest(&login.slot, login.settings.label, &newest->version),
	                    failure) &&
	       check_result("the check for a backup",
	                    key_slot_get_backup_state(&login.slot, newest->version.handle,
	                                              &newest->backup_state),
	                    failure) &&
	       check_result("the check for a backup",
	                    key_slot_get_second_backup_state(&login.slot, newest->version.handle,
	                                                     &newest->second_backup_state),
	                    failure);
}

typedef CK_RV state_reader(const struct key_slot *slot, CK_OBJECT_HANDLE version, CK_ULONG *state);

/* Of several keys with the id it takes the oldest, because a planted one comes after the version
 * that it imitates. */
static bool read_backup_state(state_reader *read_state, const struct key_id *id, CK_ULONG *state,
                              struct failure *failure)
{
	struct key_handles found;
	CK_ATTRIBUTE template[] = { { CKA_ID, (void *)id->bytes, id->size },
		                    KEY_ATTRIBUTE_NUMBER(CKA_CLASS, CKO_SECRET_KEY),
		                    KEY_ATTRIBUTE_BOOL(CKA_PRIVATE, true) };
	*state = MASTER_KEY_ABSENT;
	if (!login_open(&login, failure))
		return false;
	CK_RV rv = key_slot_find(&login.slot, KEY_TEMPLATE(template), &found);
	if (found.count)
		rv = read_state(&login.slot, found.list[0], state);
	free(found.list);
	return check_result("the check for a backup", rv, failure);
}

bool master_key_get_backup_state(const struct key_id *id, CK_ULONG *state, struct failure *failure)
{
	return read_backup_state(key_slot_get_backup_state, id, state, failure);
}

bool master_key_get_second_backup_state(const struct key_id *id, CK_ULONG *state,
                                        struct failure *failure)
{
	return read_backup_state(key_slot_get_second_backup_state, id, state, failure);
}

bool master_key_wrap(const struct key_version *version, const char *clear, size_t size,
                     struct wrapped_file *envelope, struct failure *failure)
{
	uint8_t *scratch = login_open(&login, failure)
	                           ? locked_allocate(size + WRAPPED_TAG_SIZE, failure)
	                           : NULL;
	if (!scratch)
		return false;
	CK_RV rv = master_wrap(&login.slot, version, (const uint8_t *)clear, size, scratch,
	                       envelope);
	locked_free(scratch);
	if (check_result("C_Encrypt", rv, failure))
		return true;
	/* a rotation since the search */
	failure->is_transient |= rv == CKR_KEY_FUNCTION_NOT_PERMITTED;
	return false;
}

/* A backup that was made during a rotation has the new version without any use. */
static bool is_version_lacking(CK_RV rv)
{
	return rv == MASTER_NO_KEY || rv == CKR_KEY_FUNCTION_NOT_PERMITTED;
}

/* Tables that are encrypted with a wrong key would be lost at the next start. */
static bool confirm_clear(const struct wrapped_file *envelope, const struct master_unwrapped *first,
                          char *clear, struct failure *failure)
{
	uint8_t *scratch = locked_allocate(envelope->size, failure);
	if (!scratch)
		return false;

	CK_RV rv = master_confirm(&login.slot, envelope, first, (uint8_t *)clear, scratch);
	locked_free(scratch);
	return check_result("C_Decrypt", rv, failure);
}

bool master_key_unwrap(const struct wrapped_file *envelope, char *clear, size_t *size,
                       struct failure *failure)
{
	struct master_unwrapped result;
	if (!login_open(&login, failure))
		return false;
	/* With the vendor interface, master_unwrap would wait for a majority. */
	struct key_slot plain = { .p11 = login.slot.p11, .session = login.slot.session };
	CK_RV rv = master_unwrap(&plain, NULL, envelope, (uint8_t *)clear, &result);
	if (is_version_lacking(rv) && (rv = key_slot_synchronize(&login.slot, false)) == CKR_OK)
		rv = master_unwrap(&plain, NULL, envelope, (uint8_t *)clear, &result);
	*size = result.size;
	if (rv == CKR_OK)
		return confirm_clear(envelope, &result, clear, failure);
	if (!is_version_lacking(rv))
		return check_result("C_Decrypt", rv, failure);
	failure_set(failure,
	            "the slot %s version %u of the master key (id %s): it was destroyed, or the "
	            "cluster was restored from an earlier backup; "
	            "use a newer key file, `craton key undelete`, or a later backup%s",
	            rv == MASTER_NO_KEY ? "lacks" : "cannot decrypt with",
	            version_id_number(&envelope->id), key_id_format(&envelope->id).text,
	            rv == MASTER_NO_KEY ? "" : ". Or " RIGHTS_ADVICE);
	failure->cause = CAUSE_MASTER_LACKING;
	return false;
}
