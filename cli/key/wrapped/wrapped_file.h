/* The text of a wrapped file (docs/disk-format.md), and that of the script slot-secret of release 0.2.0. */
#pragma once
#include "base/buf.h"
#include "base/secret.h"
#include "cli/key/module/session.h"
#include "keys/version.h"

#define WRAPPED_MAGIC "craton-wrapped-1"
#define WRAPPED_IV_SIZE 12
#define WRAPPED_TAG_SIZE 16
#define WRAPPED_PLAIN_SIZE_MAX (1u << 20)                   /* bytes */
#define WRAPPED_TEXT_SIZE_MAX (WRAPPED_PLAIN_SIZE_MAX / 2 * 3) /* bytes; Base64 needs four thirds */
#define SLOT_SECRET_BLOCK_SIZE 16

struct wrapped_file {
	bool is_slot_secret; /* AES-CBC with padding, of the secret's SHA-256 in hex digits and the secret */
	struct key_id id;
	uint8_t iv[SLOT_SECRET_BLOCK_SIZE]; /* with AES-GCM, WRAPPED_IV_SIZE of them */
	struct buf ciphertext;              /* with the tag */
};

void wrapped_file_init(struct wrapped_file *file);
void wrapped_file_finish(struct wrapped_file *file);
/* Into an initialised file. A byte-order mark, CRLF, and blanks or empty lines around the line are ignored. ERR_MALFORMED, with a complaint
 * that does not name the file. */
enum err wrapped_file_parse(struct bytes text, struct wrapped_file *out, struct complaint *complaint);
/* Adds the line and its end to `out`; never in the form of slot-secret. */
void wrapped_file_format(const struct wrapped_file *file, struct buf *out);

struct wrapped_header {
	char text[sizeof WRAPPED_MAGIC + sizeof(struct key_id_text)];
};
/* The first two fields, which are the additional data of AES-GCM. */
struct wrapped_header wrapped_file_header(const struct key_id *id);

/* ---- wrapping and unwrapping bytes with a master key of the slot (wrap_cipher.c) */

/* The CKA_ID of the version that wraps now. */
enum err wrap_find_newest(const struct key_session *session, const char *label, struct key_id *out, struct complaint *complaint);
/* Adds the text of a wrapped file to `out`, after it has been unwrapped once as a check. */
enum err wrap_encrypt(const struct key_session *session, const char *label, const struct secret *plain, struct buf *out, struct complaint *complaint);
/* *out is set only if the file is authentic. Its key must have `label`, unless that is NULL; a file of slot-secret may also have one of
 * that script's keys. Its secret ends with a newline, as the script prints it. The complaint does not name the file. */
enum err wrap_decrypt(const struct key_session *session, const char *label, const struct wrapped_file *file, struct secret **out,
                      struct complaint *complaint);
