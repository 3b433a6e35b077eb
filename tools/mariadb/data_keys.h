/* SPDX-License-Identifier: GPL-2.0-only */
/* The data keys, with which MariaDB encrypts its data. MariaDB asks for a key by key id and
 * version. The key file holds the data keys as the following text, wrapped under a master key in
 * the slot:
 *
 *     craton-mariadb-keys-1 aes_ctr    The first line. The cipher may also be aes_cbc.
 *     key ID KEY                       Version 1 of a key id, imported from MariaDB's plugin
 *                                      file_key_management. There may be any number of these.
 *     version N SECRET MASTER          A version. N is 1, 3, 5, … MASTER is the CKA_ID of the
 *                                      master key's newest version when this line was added.
 *
 * Each version has one secret, from which the key of every key id is derived. A table can therefore
 * use a new key id without a call to the slot or a write to the file.
 *
 * A secret is either random, or derived from the previous secret alone. With derived secrets,
 * copies of a key file never diverge, whichever master key versions their servers have seen. Lines
 * are only ever appended. */
#pragma once
#include "tools/mariadb/failure.h"
#include "tools/mariadb/server.h"
#include "tools/keys/wrapped_file.h"

/* The largest size of the data keys' text, in bytes. */
#define DATA_KEYS_SIZE_MAX 65536

/* The size of the largest data key, and of every version's secret, in bytes. */
#define DATA_KEY_SIZE_MAX 32

/* The difference between consecutive version numbers. InnoDB re-encrypts a table only if its key
 * version is more than innodb_encryption_rotate_key_age behind, and the lowest age is 1. A step of
 * 1 would therefore not cause re-encryption. */
#define DATA_KEY_VERSION_STEP 2

/* An imported key, or the secret of a version. */
struct data_key {
	/* MariaDB's key id for an imported key, or 0 for the secret of a version. */
	uint32_t id;

	/* The number of valid bytes in `bytes`. */
	uint32_t size;

	uint8_t bytes[DATA_KEY_SIZE_MAX];
};

/* A parsed set of data keys. It lies in one block of locked memory. Its keys never change, so
 * adding a version creates a new set. */
struct data_keys {
	/* True if the data is encrypted in the mode aes_cbc, and false for aes_ctr. */
	bool uses_cbc;

	/* The number of imported keys, and the number of the latest version. */
	uint32_t import_count, latest_version;

	/* The version that the data directory's receipt (tools/mariadb/receipt.h) names, if that is
	 * earlier than `latest_version`. Otherwise it is 0. receipt_fit sets it. */
	uint32_t receipt_version;

	/* The CKA_ID of the master key version for which the latest version was added. */
	struct key_id master;

	/* The text that was parsed, and its size in bytes. It does not end with a NUL. */
	const char *text;
	size_t text_size;

	/* The imported keys, followed by the secret of each version in ascending order. */
	struct data_key entries[];
};

/* Parses the `size` bytes of `text` into a set of data keys, which the caller frees with
 * locked_free. Returns NULL and fills `failure` if the text is invalid or too long, or if no locked
 * memory is available. */
struct data_keys *data_keys_parse(const char *text, size_t size, struct failure *failure);

/* Returns a copy of `keys` with one more version, whose secret is random. The version is recorded
 * as made for the master key version `master`. The caller frees the copy with locked_free. On
 * failure, returns NULL and fills `failure`. */
struct data_keys *data_keys_add_random(const struct data_keys *keys, const struct key_id *master,
                                       struct failure *failure);

/* Returns a copy of `keys` with `count` more versions, each with a secret derived from the previous
 * one. They are recorded as made for the master key version `master`. The caller frees the copy
 * with locked_free. On failure, returns NULL and fills `failure`. A huge `count` fails quickly,
 * because the work stops at DATA_KEYS_SIZE_MAX. */
struct data_keys *data_keys_add_derived(const struct data_keys *keys, uint32_t count,
                                        const struct key_id *master, struct failure *failure);

/* Returns true if the secret of the latest version was derived from the previous secret, and false
 * if it is random. */
bool data_keys_are_derived(const struct data_keys *keys);

/* Returns true if a version in `keys` was made for the master key version with the CKA_ID
 * `master`. */
bool data_keys_have_master(const struct data_keys *keys, const struct key_id *master);

/* Returns true if `keys` has the same cipher and imported keys as `other`, and all of its versions.
 * The master key versions that the two sets record may differ. */
bool data_keys_include(const struct data_keys *keys, const struct data_keys *other);

/* Writes the data key for the key `id` and `version` to `key`, and returns its size in bytes.
 * Returns 0 if there is no such version, or if `id` is 0. */
size_t data_keys_get(const struct data_keys *keys, uint32_t id, uint32_t version,
                     uint8_t key[DATA_KEY_SIZE_MAX]);

/* Writes a value to `fingerprint` that identifies the secret of `version` without revealing it.
 * Returns false if there is no such version. */
bool data_keys_get_fingerprint(const struct data_keys *keys, uint32_t version,
                               uint8_t fingerprint[SERVER_HASH_SIZE]);
