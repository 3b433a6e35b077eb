/* SPDX-License-Identifier: GPL-2.0-only */
/* The key file: the data keys, wrapped under the master key.
 *
 * The plugin never creates keys in place of a file that is missing or damaged, and never overwrites a file that has keys which it lacks.
 * A version is on disk before it is handed out. Several servers may share the file. One thread at a time uses an object. */
#pragma once
#include "integrations/mariadb/data_keys.h"
#include <limits.h>

struct key_file {
	char path[PATH_MAX];
	char receipt[PATH_MAX]; /* may be empty if is_read_only */
	bool is_read_only;      /* nothing is locked or written */
	/* Receives each new set of keys, with its ownership. It must stay valid until the next one. */
	void (*publish)(struct data_keys *keys);

	const struct data_keys *keys; /* the last that were published; NULL before */
	bool is_complete;             /* the file is `stored`, and has all of `keys` */
	struct envelope stored, scratch;
	char line[ENVELOPE_LINE_SIZE_MAX];
};

/* Reads the file, and brings it up to date: under the newest master version, and with a version of the data keys for that. A file that has been removed
 * or has lost versions is written again from memory. After a failure the keys may still have been published. */
bool key_file_refresh(struct key_file *file, struct failure *failure);
