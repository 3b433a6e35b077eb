/* SPDX-License-Identifier: GPL-2.0-only */
/* The plugin's one session with the slot, for master_key.c. */
#pragma once
#include "integrations/mariadb/master_key.h"
#include <p11-kit/pkcs11.h>
#include <sys/stat.h>

struct slot_login {
	struct master_settings settings;
	CK_FUNCTION_LIST *module;
	CK_SESSION_HANDLE session; /* CK_INVALID_HANDLE unless it is logged in */
	struct stat rejected_pin;  /* the PIN file when the slot last rejected it */
};

bool login_load_module(struct slot_login *login, struct failure *failure);
/* Opens the session and logs in, unless that is done. */
bool login_open(struct slot_login *login, struct failure *failure);
/* Whether a function has returned CKR_OK. After a transient failure the session is closed, so that login_open begins again. */
bool login_check_result(struct slot_login *login, const char *function, CK_RV rv, struct failure *failure);
