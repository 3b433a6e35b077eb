/* SPDX-License-Identifier: Apache-2.0 OR GPL-2.0-only */
/* Parses and formats wrapped files (docs/disk-format.md). A wrapped file is one line of text that
 * holds a secret, encrypted with AES-GCM under a master key. The parser also accepts the older
 * format of the script slot-secret of release 0.2.0. The functions do no I/O and no
 * cryptography. */
#pragma once
#include "common/naming/naming.h"

#define WRAPPED_MAGIC "craton-wrapped-1"
#define WRAPPED_IV_SIZE 12
#define WRAPPED_TAG_SIZE 16

/* The largest secret that a wrapped file can hold, in bytes. */
#define WRAPPED_PLAIN_SIZE_MAX (1u << 20)

/* The largest size of a wrapped file, in bytes. It allows for Base64, which makes the ciphertext a
 * third larger. */
#define WRAPPED_TEXT_SIZE_MAX (WRAPPED_PLAIN_SIZE_MAX / 2 * 3)

#define SLOT_SECRET_BLOCK_SIZE 16

/* The decoded fields of a wrapped file. A zeroed struct is valid and empty. */
struct wrapped_file {
	/* True if the file has the older format of the script slot-secret. The cipher is then
	 * AES-CBC with padding, and the plaintext is the secret's SHA-256 in hex digits, followed
	 * by the secret. */
	bool is_slot_secret;

	/* The CKA_ID of the key that has encrypted the secret. */
	struct key_id id;

	/* The initialisation vector. AES-GCM uses only its first WRAPPED_IV_SIZE bytes. */
	uint8_t iv[SLOT_SECRET_BLOCK_SIZE];

	/* The encrypted secret, followed by the tag for AES-GCM. wrapped_file_finish frees it. */
	uint8_t *ciphertext;

	/* The size of `ciphertext`, in bytes. */
	size_t size;
};

/* Frees the ciphertext, and zeroes the struct. */
void wrapped_file_finish(struct wrapped_file *file);

/* Parses the text of a wrapped file into `out`. A byte-order mark, CRLF line ends, and spaces or
 * empty lines around the line are ignored. The caller calls wrapped_file_finish on `out`, also
 * after a failure.
 *
 * Returns NULL on success. Otherwise returns a constant message that calls the file "it", such as
 * "it is empty; ...". */
const char *wrapped_file_parse(const void *text, size_t size, struct wrapped_file *out);

/* Returns the text of the wrapped file, as one line with its newline. The text always has the
 * current format, never that of the older script slot-secret. The caller frees the text. Returns
 * NULL if memory runs out. */
char *wrapped_file_format(const struct wrapped_file *file);

struct wrapped_header {
	char text[sizeof WRAPPED_MAGIC + sizeof(struct key_id_text)];
};

/* Returns the first two fields of a wrapped file's line: WRAPPED_MAGIC and the key's CKA_ID in hex
 * digits. This text is the additional authenticated data of AES-GCM. */
struct wrapped_header wrapped_file_header(const struct key_id *id);
