/* SPDX-License-Identifier: GPL-2.0-only */
/* The key file: the data keys, wrapped under the master key. A wrapped form of them is an envelope.
 *
 * The plugin never creates keys in place of a file that is missing or damaged, and never drops an
 * envelope that may have keys which it lacks. A version is on disk before it is handed out. The
 * file changes only with a current view of the slot. Several servers may share the file. One thread
 * at a time uses an object. */
#pragma once
#include "tools/mariadb/data_keys.h"
#include <limits.h>

#define KEY_FILE_SIZE_MAX (DATA_KEYS_SIZE_MAX / 3 * 4 + 512) /* bytes */

/* The value of a setting. */
enum choice { CHOICE_OFF, CHOICE_ON, CHOICE_AUTO };

struct plugin_key_file {
	char path[PATH_MAX];
	char receipt[PATH_MAX]; /* may be empty if is_read_only */
	bool is_read_only;      /* nothing is locked or written */
	/* CHOICE_AUTO: if PATH.wait-for-backup exists, the module reports backups, and new versions
	 * are random */
	enum choice wait_for_backup;
	/* whether new versions are derived; CHOICE_AUTO: if the latest one is */
	enum choice shared_keys;
	/* Receives each new set of keys, with its ownership. It must stay valid until the next
	 * one. */
	void (*publish)(struct data_keys *keys);

	const struct data_keys *keys; /* the last that were published; NULL before */
	/* the last envelope that was opened or written; the caller finishes it */
	struct wrapped_file stored;
	uint32_t master_version; /* of the file, also while only PATH.earlier opens */
	bool is_complete;        /* the file is `stored`, and has all of `keys` */
	/* for a backup of the newest master version, before it adds a version of the data keys */
	bool is_waiting;
	char line[KEY_FILE_SIZE_MAX];
};

/* Reads the file, and brings it up to date: under the newest master version, and with a version of
 * the data keys for that. A file that has been removed, has lost versions, or whose master version
 * is gone, is written again from memory or from PATH.earlier. After a failure the keys may still
 * have been published. */
bool key_file_refresh(struct plugin_key_file *file, struct failure *failure);
