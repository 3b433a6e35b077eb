/* SPDX-License-Identifier: GPL-2.0-only */
/* The MariaDB plugin's single PKCS#11 session and its login, which master_key.c uses. The module is
 * normally Craton's library, but may be any other PKCS#11 module. Each function returns false and
 * fills `failure` if it fails. */
#pragma once
#include "tools/mariadb/master_key.h"
#include <sys/stat.h>

/* The slot's last answer to the PIN in the PIN file. The plugin remembers it so that a wrong PIN is
 * not tried twice, and so that periodic checks do not fill the audit trail with logins. */
struct checked_pin {
	/* The status of the PIN file when its PIN was tried. It reveals whether the file has
	 * changed since. */
	struct stat file;

	/* The generation of the slot's PINs when the PIN was tried, or 0 if it is unknown. */
	CK_ULONG generation;

	/* True if the slot rejected the PIN, and false if it accepted it. */
	bool is_rejected;
};

struct slot_login {
	struct master_settings settings;

	/* The loaded module and the session. The session is CK_INVALID_HANDLE unless a login has
	 * succeeded. */
	struct key_slot slot;

	/* The result of the last time that the PIN was tried. */
	struct checked_pin verdict;
};

/* Loads the PKCS#11 module that login->settings names, and calls C_Initialize. On failure, returns
 * false and fills `failure`. */
bool login_load_module(struct slot_login *login, struct failure *failure);

/* Opens the session, and logs in with the PIN from the PIN file. Does nothing if the session is
 * still logged in. On failure, returns false and fills `failure`. */
bool login_open(struct slot_login *login, struct failure *failure);

/* Checks that the server could log in again after a restart, with the settings and the PIN file as
 * they are now. Returns false and fills `failure` if it could not. Call it after login_open. The
 * existing login is not affected.
 *
 * `is_requested` is true for a check that is not periodic. A PIN that the slot accepted before is
 * then verified again. With a module other than Craton's, the settings and the PIN's value are not
 * checked. */
bool login_check_start(struct slot_login *login, bool is_requested, struct failure *failure);

/* Returns true if `rv`, the result of the PKCS#11 call named `function`, is CKR_OK. Otherwise fills
 * `failure`, and marks it as transient if a retry may succeed.
 *
 * After a transient failure, the session of a module other than Craton's is closed, so that
 * login_open starts again. A session of Craton's library stays open, because it and its login
 * survive an outage. An outdated PIN file could not restore that login. */
bool login_check_result(struct slot_login *login, const char *function, CK_RV rv,
                        struct failure *failure);
