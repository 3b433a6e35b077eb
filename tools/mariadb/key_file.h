/* SPDX-License-Identifier: GPL-2.0-only */
/* The key file holds MariaDB's data keys (tools/mariadb/data_keys.h), wrapped under a master key in
 * the slot. One wrapped copy of the data keys is called an "envelope". With PATH as the key file's
 * path, PATH.earlier may hold an envelope under an earlier version of the master key, in case the
 * cluster is restored from an older backup.
 *
 * The plugin keeps these rules:
 *
 *   - It never creates new keys in place of a file that is missing or damaged.
 *   - It never discards an envelope that may contain keys that the plugin lacks.
 *   - It writes a new version of the data keys to disk before MariaDB can use it.
 *   - It changes the file only while its view of the slot is up to date.
 *
 * Several servers may share one key file. */
#pragma once
#include "tools/mariadb/data_keys.h"
#include <limits.h>

/* The size of the largest key file, in bytes. */
#define KEY_FILE_SIZE_MAX (DATA_KEYS_SIZE_MAX / 3 * 4 + 512)

/* The value of a plugin setting that can be OFF, ON or AUTO. */
enum choice { CHOICE_OFF, CHOICE_ON, CHOICE_AUTO };

/* The settings and the state of the key file. The caller sets the fields up to `publish`, and
 * zeroes the others. Only one thread at a time may use the struct. */
struct plugin_key_file {
	/* The absolute path of the key file. */
	char path[PATH_MAX];

	/* The path of the receipt, the file that records which keys the data needs
	 * (tools/mariadb/receipt.h). It may be empty if `is_read_only` is true. */
	char receipt[PATH_MAX];

	/* True if the plugin must not lock or write any file, as in mariadb-backup. */
	bool is_read_only;

	/* The setting that delays a new version of the data keys until two backups of the cluster
	 * contain its master key version. With CHOICE_AUTO, the plugin waits if new secrets are
	 * random. */
	enum choice wait_for_backup;

	/* The setting that derives each new secret from the previous one, so that copies of the key
	 * file on several servers stay equal. With CHOICE_AUTO, new secrets are derived if the
	 * latest one was. */
	enum choice shared_keys;

	/* The callback that receives each new set of data keys, and takes ownership of it. It must
	 * keep a set valid until it receives the next one. */
	void (*publish)(struct data_keys *keys);

	/* The data keys that were last passed to `publish`, or NULL before the first call. */
	const struct data_keys *keys;

	/* The wrapped data keys that were last unwrapped or written. The caller frees them with
	 * wrapped_file_finish. */
	struct wrapped_file stored;

	/* The number of the master key version under which the key file is wrapped. It describes
	 * that file even while only PATH.earlier can be unwrapped. */
	uint32_t master_version;

	/* True if the file on disk equals `stored`, and contains every version in `keys`. */
	bool is_complete;

	/* True while a new version of the data keys is delayed until two backups contain the newest
	 * master key version. */
	bool is_waiting;

	/* A buffer for reading the file. */
	char line[KEY_FILE_SIZE_MAX];
};

/* Reads the key file, publishes its keys, and brings it up to date. The file is rewrapped under the
 * newest master key version, and gets a version of the data keys for that master key version. With
 * file->is_read_only, the file is only read.
 *
 * If the file has been removed, has lost versions, or needs a master key version that is gone, it
 * is written again from memory or from PATH.earlier.
 *
 * On failure, returns false and fills `failure`. The keys may have been published even then. */
bool key_file_refresh(struct plugin_key_file *file, struct failure *failure);
