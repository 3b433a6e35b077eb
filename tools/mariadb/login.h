/* SPDX-License-Identifier: GPL-2.0-only */
/* The plugin's one session with the slot, for master_key.c. */
#pragma once
#include "tools/mariadb/master_key.h"
#include <sys/stat.h>

/* The slot's last answer to the PIN file. It spares a wrong PIN a second try, and the audit trail a
 * login at each check. */
struct pin_rejection {
	struct stat file;
	CK_ULONG stamp; /* changes when the slot's PIN may have changed */
	bool is_rejected;
};

struct slot_login {
	struct master_settings settings;
	struct key_slot slot; /* its session is CK_INVALID_HANDLE unless it is logged in */
	struct pin_rejection verdict;
};

bool login_load_module(struct slot_login *login, struct failure *failure);
/* Opens the session and logs in, unless that is done. */
bool login_open(struct slot_login *login, struct failure *failure);
/* After login_open: whether a new process could log in too. The login stays. With another module,
 * the settings and the PIN's value are not checked. */
bool login_check_start(struct slot_login *login, bool is_requested, struct failure *failure);
/* Whether a function has returned CKR_OK. After a transient failure another module's session is
 * closed, so that login_open begins again. Ours outlasts an outage, and so does its login, which an
 * outdated PIN file could not bring back. */
bool login_check_result(struct slot_login *login, const char *function, CK_RV rv,
                        struct failure *failure);
