/* SPDX-License-Identifier: GPL-2.0-only */
/* A file in the data directory that says which keys its data needs, so that a key file that is too old, or another server's, is refused.
 * The first line has the latest version and its fingerprint. The second is a copy of the key file, for an administrator who has lost that. */
#pragma once
#include "integrations/mariadb/data_keys.h"

/* mariadb-backup copies the files with this ending in the folder of a database. */
#define RECEIPT_NAME "mysql/craton_keys.opt"

/* Whether `keys` has the version that the text names. */
bool receipt_fits(const char *text, size_t size, const struct data_keys *keys);
/* True also if there is no receipt. */
bool receipt_check(const char *path, const struct data_keys *keys, struct failure *failure);
/* Writes it if it differs. Does nothing before the data directory is initialised. */
bool receipt_update(const char *path, const struct data_keys *keys, const struct envelope *envelope, struct failure *failure);
