/* SPDX-License-Identifier: Apache-2.0 OR GPL-2.0-only */
/* The CKA_IDs and labels of a master key's versions (docs/disk-format.md). Each version is a
 * separate key object, and a rotation adds one. The functions are pure, except that a new id has a
 * random part and depends on the time.
 *
 * A master key has a name, which is the label of the version that encrypts. Normally all its
 * versions have this label. A master key can instead be set to rename its older versions. These
 * then have the label "NAME (version N)", or "NAME (version N, id HEX)" if two of them have the
 * same number. */
#pragma once
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

/* The size of a key version's CKA_ID, in bytes. The id consists of "ck", the version number in 4
 * bytes (big endian), and 10 random bytes. */
#define VERSION_ID_SIZE 16

/* The largest CKA_ID that a key may have if it wraps a secret for a file, in bytes. */
#define KEY_ID_SIZE_MAX 128

/* The largest size of a version's label, in bytes. It allows for a name of 1024 bytes and the
 * longest "(version ...)" suffix. */
#define VERSION_LABEL_SIZE_MAX 1100

/* The value of a key's CKA_ID. */
struct key_id {
	uint8_t bytes[KEY_ID_SIZE_MAX];
	size_t size;
};

/* A CKA_ID as a string of lower-case hex digits. */
struct key_id_text {
	char text[2 * KEY_ID_SIZE_MAX + 1];
};

struct version_label {
	char text[VERSION_LABEL_SIZE_MAX + 1];
};

/* Mixes the time into the first 8 of the random `bytes` of an id or IV. They then differ even if a
 * restored virtual machine repeats its kernel's random bytes. random_bytes does that by itself, but
 * the MariaDB plugin cannot link it. */
void naming_mix_in_time(uint8_t *bytes);

/* Returns a new CKA_ID for the key version with this number. Aborts the process if the system
 * provides no random bytes. */
struct key_id version_id_create(uint32_t number);

/* Returns the version number that a CKA_ID contains, or 0 if the id does not have the form that
 * version_id_create gives it. */
uint32_t version_id_number(const struct key_id *id);

bool key_id_equal(const struct key_id *a, const struct key_id *b);
struct key_id_text key_id_format(const struct key_id *id);

/* Returns the label of a renamed key version, "NAME (version N)". If another version has the same
 * number, the caller passes `id`, which is then added to the label. Otherwise `id` is NULL. */
struct version_label version_label_format(const char *name, uint32_t number,
                                          const struct key_id *id);

/* Returns the length of the master key's name at the start of `label`, which is the label of a
 * private AES key with the CKA_ID `id`. If the label ends in the "(version ...)" suffix that fits
 * this id, the result excludes the suffix. Otherwise the result is `size`. */
size_t version_label_measure_name(const char *label, size_t size, const struct key_id *id);
