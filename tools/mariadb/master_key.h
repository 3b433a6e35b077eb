/* SPDX-License-Identifier: GPL-2.0-only */
/* The master key in the slot: tools/keys/master.h with a login and the plugin's messages. The calls
 * log in when they need to, and may wait as long as craton.conf says, but never for a majority. One
 * thread at a time makes them.
 * A PIN that was rejected is not tried again until its file or the slot's PIN changes, and the last
 * try before a lock-out is never used. */
#pragma once
#include "tools/mariadb/failure.h"
#include "tools/keys/master.h"

/* in place of CK_CRATON_BACKUP_*: the slot has no such version */
#define MASTER_KEY_ABSENT (~0UL)

struct master_settings {
	const char *module, *label, *pin_file;
	const char *conf, *slot; /* empty: the module's own choice */
};

struct newest_master {
	struct key_version version;
	CK_ULONG backup_state; /* CK_CRATON_BACKUP_* */
};

/* Loads and initialises the module, without waiting for the slot. The settings' texts must outlive
 * the last call. */
bool master_key_load(const struct master_settings *settings, struct failure *failure);
/* Finalises the module. A call that waits in another thread then fails. */
void master_key_unload(void);
/* False for a module that can never tell what a backup has. */
bool master_key_reports_backups(void);
/* As login_check_start. */
bool master_key_check_start(bool is_requested, struct failure *failure);

/* The version that wraps. It succeeds only with a current view of the slot, which the later calls
 * then have too. */
bool master_key_find_newest(struct newest_master *newest, struct failure *failure);
/* CK_CRATON_BACKUP_*, or MASTER_KEY_ABSENT. */
bool master_key_get_backup_state(const struct key_id *id, CK_ULONG *state, struct failure *failure);
/* The result is known to unwrap. Finish `envelope` after a failure, too. */
bool master_key_wrap(const struct key_version *version, const char *clear, size_t size,
                     struct wrapped_file *envelope, struct failure *failure);
/* `clear` has room for envelope->size bytes. */
bool master_key_unwrap(const struct wrapped_file *envelope, char *clear, size_t *size,
                       struct failure *failure);
