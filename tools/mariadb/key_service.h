/* SPDX-License-Identifier: GPL-2.0-only */
/* The keys of a running server. One thread makes all calls to the slot and all writes; the server's
 * threads only read memory. */
#pragma once
#include "tools/mariadb/key_file.h"
#include "tools/mariadb/master_key.h"

struct key_service_settings {
	struct master_settings master;
	const char *key_file;
	const char *data_directory; /* with the receipt; may be NULL if is_backup */
	unsigned interval_s;        /* between checks; 0 for none */
	enum choice wait_for_backup, shared_keys;
	/* the process is mariadb-backup: it writes nothing, and does not wait for a slot that is
	 * not available */
	bool is_backup;
};

struct key_service_status {
	uint32_t master_version; /* the key file is wrapped under this version */
	uint32_t key_version;
	uint64_t check_count;
	bool is_waiting;        /* for a backup */
	struct failure failure; /* why the last check failed; its text is empty after a success */
};

/* Returns when the keys are there. False, with the reason in the log: a permanent failure, or the
 * server was told to stop. */
bool key_service_start(const struct key_service_settings *settings);
/* Does not wait for the slot. */
void key_service_stop(void);

void key_service_set_interval(unsigned interval_s);
/* Also starts a check. */
void key_service_set_wait_for_backup(enum choice choice);
/* Starts a check, and does not wait for it. */
void key_service_request_check(void);
void key_service_get_status(struct key_service_status *status);

uint32_t key_service_get_latest_version(void);
bool key_service_uses_cbc(void);
/* As data_keys_get. */
size_t key_service_get_key(uint32_t id, uint32_t version, uint8_t key[DATA_KEY_SIZE_MAX]);
