/* SPDX-License-Identifier: Apache-2.0 OR GPL-2.0-only */
/* The ids and labels of a master key's versions (docs/disk-format.md). Pure, except for the random
 * part of a new id.
 *
 * A master key has a name, which is the label of the version that encrypts. If the key renames its
 * versions, the others have the label "NAME (version N)", or "NAME (version N, id HEX)" where two
 * have one number. Otherwise all have the name as their label. */
#pragma once
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#define VERSION_ID_SIZE 16  /* CKA_ID: "ck", the number in 4 bytes (big endian), 10 random bytes */
#define KEY_ID_SIZE_MAX 128 /* bytes, of the CKA_ID of any key that wraps a file */
#define VERSION_LABEL_SIZE_MAX 1100 /* bytes: a name of 1024, and the longest ending */

struct key_id {
	uint8_t bytes[KEY_ID_SIZE_MAX];
	size_t size;
};

struct key_id_text {
	char text[2 * KEY_ID_SIZE_MAX + 1]; /* lower-case hex digits */
};

struct version_label {
	char text[VERSION_LABEL_SIZE_MAX + 1];
};

/* Aborts if the system gives no random bytes. */
struct key_id version_id_create(uint32_t number);
/* 0 for an id of another form. */
uint32_t version_id_number(const struct key_id *id);
bool key_id_equal(const struct key_id *a, const struct key_id *b);
struct key_id_text key_id_format(const struct key_id *id);

/* The label of a renamed version. `id` is NULL unless another version has the same number. */
struct version_label version_label_format(const char *name, uint32_t number,
                                          const struct key_id *id);
/* The size of the name with which the label of a private AES key begins. That is `size`, unless the
 * label ends as that of a renamed version with this id. */
size_t version_label_measure_name(const char *label, size_t size, const struct key_id *id);
