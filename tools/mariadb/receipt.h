/* SPDX-License-Identifier: GPL-2.0-only */
/* The receipt is a file in MariaDB's data directory that records which data keys the data needs.
 * With it, the plugin refuses a key file that is too old or belongs to another server.
 *
 * The first line has the latest version of the data keys, that version's fingerprint, and the id of
 * its master key version. A receipt of release 0.3.0 lacks that id. The second line is a copy
 * of the key file, for an administrator who has lost the original. */
#pragma once
#include "tools/mariadb/data_keys.h"

/* The path of the receipt, relative to the data directory. It ends in .opt and lies in a database's
 * folder, because mariadb-backup copies such files into its backups. */
#define RECEIPT_NAME "mysql/craton_keys.opt"

/* Returns true if *keys has the version of the data keys that the receipt `text` names, with the
 * same fingerprint. If the receipt names a later version that can be derived from *keys, the
 * function frees *keys, replaces it with a set that has that version, and returns true. If the
 * receipt names an earlier version, that version is stored in (*keys)->receipt_version. */
bool receipt_fit(const char *text, size_t size, struct data_keys **keys);

/* Reads the receipt at `path`, and checks *keys against it with receipt_fit, which may replace
 * *keys. Returns true if the keys fit, or if there is no receipt. Otherwise returns false and fills
 * `failure`. */
bool receipt_check(const char *path, struct data_keys **keys, struct failure *failure);

/* Writes the receipt for `keys` to `path`, unless the file is up to date. `envelope` is the content
 * of the key file, which the receipt gets a copy of. Does nothing if the data directory is not
 * initialised yet. On failure, returns false and fills `failure`. */
bool receipt_update(const char *path, const struct data_keys *keys,
                    const struct wrapped_file *envelope, struct failure *failure);
