/*
 * Moves an extractable key from another vendor's token into the slot, without exposing it in the
 * clear (`craton key import --from-module`).
 *
 * The slot generates an RSA key pair. The source token generates an AES-256 transport key, and
 * wraps it for that pair with RSA-OAEP. It then wraps the key to import under the transport key,
 * using AES key wrap with padding (RFC 5649). All these helper keys are session objects, so the
 * source token stays unchanged.
 */
#pragma once
#include "tools/cli/key/import/import.h"

struct source_token {
	struct key_session session;

	/* The label, id and public attributes of the key to import. */
	struct attribute_list key;

	/* The certificates in the source token that may belong to the key's chain. */
	struct key_file certificates;
};

/*
 * Loads the module of --from-module, and logs in to the token of --from-token. The PIN comes from
 * --from-pin-file or the terminal. The caller calls source_token_close also after an error.
 */
enum err source_token_open(const struct options *options, struct source_token *out,
                           struct complaint *complaint);

void source_token_close(struct source_token *token);

/*
 * Finds the key `name` (common/pki/key_name.h) in the source token, wraps it for `slot`, and fills
 * `import` with the result. The key's label and id are then in token->key.
 */
enum err source_token_export(struct source_token *token, const char *name,
                             const struct key_session *slot, struct import *import,
                             struct complaint *complaint);

/*
 * Turns the source token's return code `rv` into an error and a complaint, or returns ERR_OK for
 * CKR_OK. `what` completes the sentence "the other token ...".
 */
enum err source_token_explain(CK_RV rv, const char *what, struct complaint *complaint);

/*
 * Wraps `key` in `token` for `slot`, and stores the result in import->wrapped. As a test it unwraps
 * the key into a session object of the slot, `*trial`, with import->key as the template.
 */
enum err transport_wrap_key(const struct key_session *token, CK_OBJECT_HANDLE key,
                            const struct key_session *slot, struct import *import,
                            CK_OBJECT_HANDLE *trial, struct complaint *complaint);
