/* SPDX-License-Identifier: GPL-2.0-only */
/* The format of `craton key wrap`, one line: craton-wrapped-1 <CKA_ID in hex> <IV in hex> <Base64 of ciphertext and tag>
 * The cipher is AES-GCM under the master key with that CKA_ID. The first two fields are its additional data. */
#pragma once
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#define ENVELOPE_ID_SIZE_MAX 64
#define ENVELOPE_IV_SIZE 12
#define ENVELOPE_TAG_SIZE 16
#define ENVELOPE_CLEAR_SIZE_MAX 65536
#define ENVELOPE_HEADER_SIZE_MAX (32 + 2 * ENVELOPE_ID_SIZE_MAX)
#define ENVELOPE_LINE_SIZE_MAX (ENVELOPE_CLEAR_SIZE_MAX / 3 * 4 + 512)

struct master_id {
	size_t size;
	uint8_t bytes[ENVELOPE_ID_SIZE_MAX];
};

struct envelope {
	struct master_id master;
	uint8_t iv[ENVELOPE_IV_SIZE];
	size_t size; /* bytes of the ciphertext with its tag */
	uint8_t ciphertext[ENVELOPE_CLEAR_SIZE_MAX + ENVELOPE_TAG_SIZE];
};

bool master_id_equal(const struct master_id *a, const struct master_id *b);
/* The version in a CKA_ID of `craton key create` or `rotate`; 0 for any other. */
uint32_t master_id_get_version(const struct master_id *id);

bool envelope_parse(const char *text, size_t size, struct envelope *envelope);
/* The line with its end, and a NUL. Returns its length. */
size_t envelope_format(const struct envelope *envelope, char line[ENVELOPE_LINE_SIZE_MAX]);
/* The additional data, and a NUL. Returns its length. */
size_t envelope_format_header(const struct master_id *master, char header[ENVELOPE_HEADER_SIZE_MAX]);
