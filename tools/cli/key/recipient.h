/* The RSA public key for which a key is wrapped, for escrow or for an export. */
#pragma once
#include "tools/cli/key/transfer/wrapping.h"

#define RECIPIENT_BITS_MIN 2048
#define RECIPIENT_BITS_MAX 16384

struct key_recipient {
	uint8_t modulus[RECIPIENT_BITS_MAX / 8], exponent[8];

	size_t modulus_size, exponent_size;

	/* The SHA-256 hash of the key's SubjectPublicKeyInfo. */
	uint8_t hash[SHA256_SIZE];

	/* A description for the operator, such as "CN=Escrow (RSA, 4096 bits, SHA-256 8f3a…)". */
	char description[384];

	/* A reason why this may be the wrong recipient, or empty. */
	struct complaint warning;
};

/*
 * Parses `content`, which is an RSA public key or a chain of certificates in any order. Of a chain,
 * the leaf is the recipient. `source` names the file in the complaint. Returns ERR_CONFIG if the
 * content is unusable, which includes a weak key, a private key, an authority's certificate, and
 * several recipients.
 */
enum err recipient_parse_file(struct bytes content, const char *source, struct key_recipient *out,
                              struct complaint *complaint);

/* Reads and parses the file `path`, and prints the recipient's warning on stderr. */
enum err recipient_read_file(const char *path, struct key_recipient *out,
                             struct complaint *complaint);

/* Only the recipient can check an encryption, so a key is wrapped for it twice. The second result
 * is the spare. The name of its file is that of the first with this ending. */
#define RECIPIENT_SPARE_ENDING ".spare"

/* Wraps the secret `key` for the recipient with RSA-OAEP. `out` is as for wrapping_wrap_key. */
CK_RV recipient_wrap_key(const struct key_recipient *recipient, const struct key_session *session,
                         const struct oaep_hash *hash, CK_OBJECT_HANDLE key, struct buf *out);
