/* SPDX-License-Identifier: GPL-2.0-only */
/* The master key in the slot, through a PKCS#11 module. The calls log in when they need to, and may wait as long as craton.conf says.
 * One thread at a time makes them. A PIN that was rejected is not tried again until its file changes, and the last try before a lock-out is never used. */
#pragma once
#include "integrations/mariadb/envelope.h"
#include "integrations/mariadb/failure.h"

struct master_settings {
	const char *module, *label, *pin_file;
	const char *conf, *slot; /* empty: the module's own choice */
};

/* Loads and initialises the module, without waiting for the slot. The settings' texts must outlive the last call. */
bool master_key_load(const struct master_settings *settings, struct failure *failure);
/* Finalises the module. A call that waits in another thread then fails. */
void master_key_unload(void);

/* The highest version that encrypts. */
bool master_key_find_newest(struct master_id *id, struct failure *failure);
/* Encrypts under envelope->master, and fills in the rest. */
bool master_key_wrap(const char *clear, size_t size, struct envelope *envelope, struct failure *failure);
/* `clear` has room for envelope->size bytes. */
bool master_key_unwrap(const struct envelope *envelope, char *clear, size_t *size, struct failure *failure);
