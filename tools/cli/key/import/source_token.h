/* Another maker's token, from which an extractable key moves into the slot without appearing in the
 * clear.
 *
 * The slot generates an RSA pair. The token generates an AES-256 transport key, wraps it for that
 * pair by RSA-OAEP, and wraps the moving key under it by AES key wrap with padding (RFC 5649). All
 * these are session objects, so the token stays as it was. */
#pragma once
#include "tools/cli/key/import/import.h"

struct source_token {
	struct key_session session;
	struct attribute_list key;    /* the name and public parts of the moving key */
	struct key_file certificates; /* those that may belong to it */
};

/* Loads --from-module, and logs in to --from-token with --from-pin-file or the terminal. Close the
 * token after an error, too. */
enum err source_token_open(const struct options *options, struct source_token *out,
                           struct complaint *complaint);
void source_token_close(struct source_token *token);
/* Fills `import` with the key of this name (common/pki/key_name.h), wrapped for the slot. Its name
 * is in token->key. */
enum err source_token_export(struct source_token *token, const char *name,
                             const struct key_session *slot, struct import *import,
                             struct complaint *complaint);

/* Like key_explain, for a code of the token. */
enum err source_token_explain(CK_RV rv, const char *what, struct complaint *complaint);
/* Sets import->wrapped, and makes the key as a session object of the slot. import->key is its
 * template. */
enum err transport_wrap_key(const struct key_session *token, CK_OBJECT_HANDLE key,
                            const struct key_session *slot, struct import *import,
                            CK_OBJECT_HANDLE *trial, struct complaint *complaint);
