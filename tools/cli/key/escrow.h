/* Escrow: a copy of a secret key, wrapped with RSA-OAEP for a key that is kept outside the cluster.
 * The file holds the ciphertext alone, as `openssl pkeyutl -decrypt` takes it. */
#pragma once
#include "tools/cli/key/module/session.h"
#include "tools/keys/version.h"
#include <limits.h>

#define ESCROW_BITS_MIN 2048
#define ESCROW_BITS_MAX 16384

struct escrow_recipient {
	uint8_t modulus[ESCROW_BITS_MAX / 8], exponent[8];
	size_t modulus_size, exponent_size;
	uint8_t hash[SHA256_SIZE]; /* SHA-256 of the SubjectPublicKeyInfo */
	char description[384]; /* for the operator: "CN=Escrow (RSA, 4096 bits, SHA-256 8f3a…)" */
	/* a reason to doubt the choice, which escrow_open prints; or empty */
	struct complaint warning;
};

/* An RSA public key, or the end of a chain in any order. `source` names it in the complaint.
 * ERR_CONFIG, also for a weak key, a private key, or several recipients. */
enum err escrow_parse_recipient(struct bytes content, const char *source,
                                struct escrow_recipient *out, struct complaint *complaint);

struct escrow {
	struct escrow_recipient recipient;
	char folder[PATH_MAX]; /* absolute */
};

/* `folder` NULL: the current one. ERR_CONFIG. */
enum err escrow_open(const char *recipient_file, const char *folder, struct escrow *out,
                     struct complaint *complaint);

struct escrow_file {
	char path[PATH_MAX + 128]; /* FOLDER/LABEL-ID-RECIPIENT.HASH.escrow */
	const char *hash;          /* OAEP's hash, as OpenSSL names it */
};

/* Whether the folder has a file of this version for this recipient. */
bool escrow_find_file(const struct escrow *escrow, const char *label, const struct key_id *id,
                      struct escrow_file *out);
/* Wraps the extractable key. After ERR_OK the file survives a power failure. */
enum err escrow_write_file(const struct escrow *escrow, const struct key_session *session,
                           CK_OBJECT_HANDLE key, const char *label, const struct key_id *id,
                           struct complaint *complaint);
/* For a version that was never stored, or never switched on. */
void escrow_remove_file(const struct escrow *escrow, const char *label, const struct key_id *id);
