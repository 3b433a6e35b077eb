/* The blocks of a PEM text (RFC 7468), however it was saved or pasted: with any line ends or none,
 * indented, with text between the blocks, or with the escapes of a JSON string. A block behind `#`
 * is a comment. */
#pragma once
#include "common/base/crypto/digest.h"
#include "common/base/secret.h"

struct pem_text {
	const char *name; /* the file's, for complaints */
	struct bytes all;
	size_t at;      /* bytes that have been read */
	size_t counted; /* bytes whose line ends are in `line_ends` */
	unsigned line_ends;
	unsigned stray_end_line; /* the first END line that no BEGIN line has opened; 0: none */
};

struct pem_block {
	char type[48];   /* "EC PRIVATE KEY" */
	char cipher[96]; /* the value of DEK-Info (RFC 1421, 4.6.1.3); empty without one */
	unsigned line;
	struct secret *der; /* the caller destroys it */
};

/* A copy without byte-order marks and zero bytes, which turns the ASCII characters of UTF-16 into
 * bytes. NULL without memory. */
struct secret *pem_text_narrow(struct bytes raw);
bool pem_text_has_block(struct bytes text);
/* ERR_NOT_FOUND at the end; ERR_CONFIG for a damaged block, which has no `der`; the next call goes
 * on behind it. */
enum err pem_text_take_block(struct pem_text *text, struct pem_block *out,
                             struct complaint *complaint);
/* NULL if the text is not Base64 (RFC 4648, 4), or there is no memory. */
struct secret *pem_text_decode(struct bytes text);
