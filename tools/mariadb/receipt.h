/* SPDX-License-Identifier: GPL-2.0-only */
/* A file in the data directory that says which keys its data needs, so that a key file that is too
 * old, or another server's, is refused. The first line has the latest version, its fingerprint, and
 * its master version, which release 0.3.0 neither writes nor reads. The second is a copy of the key
 * file, for an administrator who has lost that. */
#pragma once
#include "tools/mariadb/data_keys.h"

/* mariadb-backup copies the files with this ending in the folder of a database. */
#define RECEIPT_NAME "mysql/craton_keys.opt"

/* Whether *keys has the version that the text names. If that is a later one that derives from them,
 * *keys is freed, and replaced by keys that have it. */
bool receipt_fit(const char *text, size_t size, struct data_keys **keys);
/* As receipt_fit. True also if there is no receipt. */
bool receipt_check(const char *path, struct data_keys **keys, struct failure *failure);
/* Writes it if it differs. Does nothing before the data directory is initialised. */
bool receipt_update(const char *path, const struct data_keys *keys,
                    const struct wrapped_file *envelope, struct failure *failure);
