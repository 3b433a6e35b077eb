/* Splits a PEM text (RFC 7468) into its blocks, however the text was saved or pasted. It may have
 * any line ends or none, be indented, have other text between the blocks, or contain the escapes of
 * a JSON string. A block whose BEGIN line is commented out with `#` is skipped. */
#pragma once
#include "common/base/crypto/digest.h"
#include "common/base/secret.h"

/* An iterator over the blocks of a PEM text. The caller sets `name` and `all`, and zeroes the
 * rest. */
struct pem_text {
	/* The file's name, for error messages. */
	const char *name;

	/* The whole text. */
	struct bytes all;

	/* The offset in `all` at which the search for the next block begins. */
	size_t at;

	/* The offset in `all` up to which line ends have been counted in `line_ends`. */
	size_t counted;

	unsigned line_ends;

	/* The line number of the first END line without a BEGIN line, or 0 if there is none. */
	unsigned stray_end_line;
};

struct pem_block {
	/* The block's type from its BEGIN line, such as "EC PRIVATE KEY". */
	char type[48];

	/* The value of the block's DEK-Info header (RFC 1421, 4.6.1.3), which names the cipher of
	 * an encrypted key. It is empty if there is no such header. */
	char cipher[96];

	/* The line number of the block's BEGIN line, counted from 1. */
	unsigned line;

	/* The block's content, decoded from Base64. The caller frees it with secret_destroy. */
	struct secret *der;
};

/* Returns a copy of `raw` without byte-order marks and zero bytes. This turns ASCII text that was
 * saved as UTF-16 into plain ASCII. The caller frees the copy with secret_destroy. Returns NULL if
 * memory runs out. */
struct secret *pem_text_narrow(struct bytes raw);

/* Returns true if the text contains "-----BEGIN ". */
bool pem_text_has_block(struct bytes text);

/* Reads the next block into `out`. Returns ERR_NOT_FOUND if no block is left. Returns ERR_CONFIG
 * for a damaged block; out->der is then NULL, and the next call continues after that block. */
enum err pem_text_take_block(struct pem_text *text, struct pem_block *out,
                             struct complaint *complaint);

/* Decodes Base64 (RFC 4648, 4), and ignores white space and the escapes of a JSON string. The
 * caller frees the result with secret_destroy. Returns NULL if the text is not Base64, or if memory
 * runs out. */
struct secret *pem_text_decode(struct bytes text);
