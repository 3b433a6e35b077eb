/* SPDX-License-Identifier: Apache-2.0 OR GPL-2.0-only */
/* The text of a wrapped file (docs/disk-format.md), and that of the script slot-secret of release
 * 0.2.0. Pure. */
#pragma once
#include "tools/keys/naming.h"

#define WRAPPED_MAGIC "craton-wrapped-1"
#define WRAPPED_IV_SIZE 12
#define WRAPPED_TAG_SIZE 16
#define WRAPPED_PLAIN_SIZE_MAX (1u << 20) /* bytes */
/* bytes; Base64 needs four thirds */
#define WRAPPED_TEXT_SIZE_MAX (WRAPPED_PLAIN_SIZE_MAX / 2 * 3)
#define SLOT_SECRET_BLOCK_SIZE 16

/* All zero when empty. */
struct wrapped_file {
	/* AES-CBC with padding, of the secret's SHA-256 in hex digits and the secret */
	bool is_slot_secret;
	struct key_id id;
	uint8_t iv[SLOT_SECRET_BLOCK_SIZE]; /* with AES-GCM, WRAPPED_IV_SIZE of them */
	uint8_t *ciphertext;                /* with the tag */
	size_t size;
};

/* Leaves it empty. */
void wrapped_file_finish(struct wrapped_file *file);
/* NULL, or why the text is refused, as a sentence that calls the file "it". A byte-order mark,
 * CRLF, and blanks or empty lines around the line are ignored. Finish `out` after a refusal,
 * too. */
const char *wrapped_file_parse(const void *text, size_t size, struct wrapped_file *out);
/* The line with its end, for free(); NULL without memory. Never in the form of slot-secret. */
char *wrapped_file_format(const struct wrapped_file *file);

struct wrapped_header {
	char text[sizeof WRAPPED_MAGIC + sizeof(struct key_id_text)];
};
/* The first two fields, which are the additional data of AES-GCM. */
struct wrapped_header wrapped_file_header(const struct key_id *id);
