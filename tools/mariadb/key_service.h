/* SPDX-License-Identifier: GPL-2.0-only */
/* Supplies the data keys to a running MariaDB server. One background thread makes all calls to the
 * slot and writes all files. It runs "checks": each reads the key file, and follows a rotation of
 * the master key. The server's own threads only read keys from memory. */
#pragma once
#include "tools/mariadb/key_file.h"
#include "tools/mariadb/master_key.h"

struct key_service_settings {
	struct master_settings master;

	/* The absolute path of the file with the wrapped data keys. */
	const char *key_file;

	/* MariaDB's data directory, which holds the receipt (tools/mariadb/receipt.h). It may be
	 * NULL if `is_backup` is true. */
	const char *data_directory;

	/* The time between checks for a new master key version, in seconds. 0 turns periodic checks
	 * off. */
	unsigned interval_s;

	/* The settings craton_wait_for_backup and craton_shared_keys. struct plugin_key_file
	 * describes their effect. */
	enum choice wait_for_backup, shared_keys;

	/* True if the process is mariadb-backup. The plugin then writes nothing, and does not wait
	 * for a slot that is unavailable. */
	bool is_backup;
};

/* The values of the plugin's status variables, as of the last check of the key file. */
struct key_service_status {
	/* The number of the master key version under which the key file is wrapped. */
	uint32_t master_version;

	/* The latest version of the data keys. */
	uint32_t key_version;

	/* The number of checks that have ended, whether they succeeded or not. */
	uint64_t check_count;

	/* True while a new version of the data keys is delayed until a backup of the cluster
	 * contains its master key version. */
	bool is_waiting;

	/* The reason why the last check failed. Its text is empty if that check succeeded. */
	struct failure failure;
};

/* Starts the background thread, and waits until the data keys are loaded. While the slot is
 * unavailable it keeps waiting, except in mariadb-backup. Returns false after a permanent failure,
 * or if the server is told to stop. The reason is then in the error log. */
bool key_service_start(const struct key_service_settings *settings);

/* Stops the background thread, and wipes the keys from memory. A call to the slot that is in
 * progress is aborted, so an unavailable slot does not delay the stop. */
void key_service_stop(void);

/* Sets the time between checks for a new master key version, in seconds. 0 turns periodic checks
 * off. */
void key_service_set_interval(unsigned interval_s);

/* Changes the setting craton_wait_for_backup, and starts a check so that the change takes
 * effect. */
void key_service_set_wait_for_backup(enum choice choice);

/* Asks the background thread to check the key file and the master key now. Returns without waiting
 * for the result. */
void key_service_request_check(void);

/* Copies the result of the last check to `status`. */
void key_service_get_status(struct key_service_status *status);

/* Returns the version of the data keys with which MariaDB is to encrypt. It takes no lock, because
 * MariaDB calls it for each page that it writes. */
uint32_t key_service_get_latest_version(void);

/* Returns true if the key file names the cipher mode aes_cbc, and false for aes_ctr. */
bool key_service_uses_cbc(void);

/* Writes the data key for the key `id` and `version` to `key`, and returns its size in bytes.
 * Returns 0 if there is no such key. In mariadb-backup, a request for a later version first waits
 * for the key file to be read again, because the running server may have added that version. */
size_t key_service_get_key(uint32_t id, uint32_t version, uint8_t key[DATA_KEY_SIZE_MAX]);
