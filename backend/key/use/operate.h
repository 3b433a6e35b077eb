/* Single-part cryptographic operations in the token, with a key from the key cache (key_cache.h).
 * The functions that take a token borrow a session for the duration of the call. `operate` also
 * takes a resident key in the node's second token. */
#pragma once
#include "backend/key/use/key_cache.h"
#include "common/base/buf.h"
#include "common/cryptoki/cryptoki.h"

/* Performs one single-part operation of this `kind` with `key`, such as C_SignInit followed by
 * C_Sign. It appends the output to `out`, which the caller wipes. `signature` is used only for
 * verification.
 *
 * The output buffer is sized in advance, so the token does not perform a private-key operation
 * twice. Empty data works even on tokens that refuse a NULL pointer. Returns the token's return
 * code, or CKR_SESSION_CLOSED if the token was restarted after the key was loaded. */
CK_RV operate(struct token *token, Craton__CryptKind kind, CK_MECHANISM *mechanism,
              const struct loaded_key *key, const void *data, size_t size, const void *signature,
              size_t signature_size, struct buf *out);

/* Appends the value of the loaded secret key `key` to `out`. Returns CKR_ATTRIBUTE_SENSITIVE unless
 * the key's stored attributes say that it is extractable and not sensitive. */
CK_RV operate_read_value(struct token *token, const struct loaded_key *key, struct buf *out);

/* Fills `out` with `size` bytes from the token's C_GenerateRandom. */
CK_RV operate_random(struct token *token, uint8_t *out, size_t size);

/* ---- CBC decryption with PKCS #7 padding (unpad.c)
 *
 * The token decrypts with plain CBC, and the node removes the padding. Tokens differ in which
 * paddings they accept. Some also report a wrong padding like a failure of the device, which takes
 * the node longer to diagnose. */

/* Returns the plain CBC mechanism for a CBC mechanism with padding, such as CKM_AES_CBC for
 * CKM_AES_CBC_PAD. Returns 0 for any other `type`. */
CK_MECHANISM_TYPE unpad_find_mechanism(CK_MECHANISM_TYPE type);

/* Removes the PKCS #7 padding (RFC 5652, 6.3) from `plain`, which consists of whole blocks. The
 * check takes a time that does not depend on the padding's bytes. Returns
 * CKR_ENCRYPTED_DATA_INVALID if the padding is wrong. */
CK_RV unpad_remove(struct buf *plain, size_t block_size);
