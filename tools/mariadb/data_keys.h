/* SPDX-License-Identifier: GPL-2.0-only */
/* The data keys, and their text inside the key file:
 *
 *     craton-mariadb-keys-1 aes_ctr      or aes_cbc
 *     key ID KEY                         version 1 of a key id, imported from file_key_management;
 *                                        any number of these
 *     version N SECRET MASTER            N is 1, 3, 5, …; MASTER is the CKA_ID that was the newest
 *                                        when the version was made
 *
 * Each version has one secret, from which the key of every key id is derived. So a table can name a
 * new key id without a call to the slot or a write. A secret is random, or derived from the one
 * before it alone: then copies of a file never diverge, whichever master versions their servers
 * have seen. Lines are only appended. An object is immutable, and lies in locked memory. */
#pragma once
#include "tools/mariadb/failure.h"
#include "tools/mariadb/server.h"
#include "tools/keys/wrapped_file.h"

#define DATA_KEYS_SIZE_MAX 65536 /* bytes of the text */
#define DATA_KEY_SIZE_MAX 32
/* InnoDB re-encrypts a table that is more than innodb_encryption_rotate_key_age behind, and the
 * lowest age is 1. */
#define DATA_KEY_VERSION_STEP 2

struct data_key {
	uint32_t id; /* 0 for the secret of a version */
	uint32_t size;
	uint8_t bytes[DATA_KEY_SIZE_MAX];
};

struct data_keys {
	bool uses_cbc;
	uint32_t import_count, latest_version;
	uint32_t receipt_version; /* 0, or an earlier version that the receipt has named */
	struct key_id master;     /* the master key of the latest version */
	const char *text;
	size_t text_size;
	struct data_key entries[]; /* the imported keys, then the secrets */
};

/* All three return NULL after a failure. Free the result with locked_free. */
struct data_keys *data_keys_parse(const char *text, size_t size, struct failure *failure);
struct data_keys *data_keys_add_random(const struct data_keys *keys, const struct key_id *master,
                                       struct failure *failure);
/* Adds `count` versions. The work is bounded by the size of the text, not by `count`. */
struct data_keys *data_keys_add_derived(const struct data_keys *keys, uint32_t count,
                                        const struct key_id *master, struct failure *failure);

/* Whether the secret of the latest version is a derived one. */
bool data_keys_are_derived(const struct data_keys *keys);
/* Whether a version was made for this master version. */
bool data_keys_have_master(const struct data_keys *keys, const struct key_id *master);
/* Whether `keys` has all keys that `other` has. Their master versions may differ. */
bool data_keys_include(const struct data_keys *keys, const struct data_keys *other);
/* The size of the key; 0 if there is no such version, or the id is 0. */
size_t data_keys_get(const struct data_keys *keys, uint32_t id, uint32_t version,
                     uint8_t key[DATA_KEY_SIZE_MAX]);
/* A public value that identifies the secret of a version. False if there is no such version. */
bool data_keys_get_fingerprint(const struct data_keys *keys, uint32_t version,
                               uint8_t fingerprint[SERVER_HASH_SIZE]);
