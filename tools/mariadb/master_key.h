/* SPDX-License-Identifier: GPL-2.0-only */
/* The MariaDB plugin's access to the master key, the key in the slot that wraps the data keys. Each
 * rotation adds a version of the master key. These functions add a login and the plugin's error
 * messages to those of tools/keys/master.h.
 *
 * The functions log in when they need to. They may wait as long as craton.conf allows, but they
 * never wait for the cluster to regain a majority. Only one thread at a time may call them, except
 * for master_key_unload. A function with a parameter `failure` fills it when it returns false.
 *
 * A PIN that was rejected is not tried again until its file or the slot's PIN changes. The last try
 * before the PIN would be locked is never used. */
#pragma once
#include "tools/mariadb/failure.h"
#include "tools/keys/master.h"

/* The value that master_key_get_backup_state gives instead of a CK_CRATON_BACKUP_* state if the
 * slot has no such version of the master key. */
#define MASTER_KEY_ABSENT (~0UL)

struct master_settings {
	/* The path of the PKCS#11 module, the label of the master key, and the path of the file
	 * with the slot's user PIN. */
	const char *module, *label, *pin_file;

	/* The path of craton.conf, and the label of the slot. If either is an empty string, the
	 * module makes its own choice. */
	const char *conf, *slot;
};

/* The newest version of the master key, which is the one that wraps. */
struct newest_master {
	struct key_version version;

	/* The CK_CRATON_BACKUP_* values that say whether the cluster's latest backup contains this
	 * version, and whether the backup before it does. */
	CK_ULONG backup_state, second_backup_state;
};

/* Loads and initialises the PKCS#11 module, without waiting for the slot to be available. The
 * strings in `settings` are not copied, and must stay valid until master_key_unload. */
bool master_key_load(const struct master_settings *settings, struct failure *failure);

/* Finalises the PKCS#11 module. A call that is waiting for the slot in another thread then
 * fails. */
void master_key_unload(void);

/* Checks that the server could log in again after a restart, with the settings and the PIN file as
 * they are now. login_check_start in tools/mariadb/login.h has the details. */
bool master_key_check_start(bool is_requested, struct failure *failure);

/* Finds the newest version of the master key, and whether backups contain it. It succeeds only if
 * the view of the slot can be brought up to date, so the calls that follow see that view too. */
bool master_key_find_newest(struct newest_master *newest, struct failure *failure);

/* Finds out whether a backup of the cluster contains the master key version with the CKA_ID `id`.
 * Sets *state to a CK_CRATON_BACKUP_* value, or to MASTER_KEY_ABSENT if the slot has no such
 * version. */
bool master_key_get_backup_state(const struct key_id *id, CK_ULONG *state, struct failure *failure);

/* Works like master_key_get_backup_state for the backup before the latest one. */
bool master_key_get_second_backup_state(const struct key_id *id, CK_ULONG *state,
                                        struct failure *failure);

/* Wraps the `size` bytes at `clear` under the master key `version` into `envelope`, and verifies
 * that the result unwraps again. The caller frees `envelope` with wrapped_file_finish, even after a
 * failure. */
bool master_key_wrap(const struct key_version *version, const char *clear, size_t size,
                     struct wrapped_file *envelope, struct failure *failure);

/* Unwraps `envelope` with the master key version that it names. Writes the plaintext to `clear`,
 * which must hold envelope->size bytes, and its length to *size. If the slot lacks that version,
 * the failure has the cause CAUSE_MASTER_LACKING. */
bool master_key_unwrap(const struct wrapped_file *envelope, char *clear, size_t *size,
                       struct failure *failure);
