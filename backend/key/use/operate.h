/* One cryptographic call on a loaded key, or none. */
#pragma once
#include "backend/key/use/key_cache.h"
#include "common/base/buf.h"
#include "common/cryptoki/cryptoki.h"

/* Init and the single-part call on a borrowed session. Output is added to `out` (wiped by its
 * owner). The output's size is found without a second private-key operation. Empty data is empty
 * data, also where the token dislikes it. CKR_SESSION_CLOSED if the token was started afresh since
 * the key was loaded. */
CK_RV operate(struct token *token, Craton__CryptKind kind, CK_MECHANISM *mechanism,
              const struct loaded_key *key, const void *data, size_t size, const void *signature,
              size_t signature_size, struct buf *out);
/* Adds the value of a loaded secret key to `out`. CKR_ATTRIBUTE_SENSITIVE unless the attributes
 * under its seal allow that. */
CK_RV operate_read_value(struct token *token, const struct loaded_key *key, struct buf *out);
CK_RV operate_random(struct token *token, uint8_t *out, size_t size);

/* CBC decryption with PKCS #7 padding, as plain CBC in the token and the padding removed here.
 * Tokens differ in which paddings they accept, and some report a wrong one like a failure of the
 * device, which takes longer to settle. */

/* The mechanism without padding; 0 if `type` is no CBC mode with padding. */
CK_MECHANISM_TYPE unpad_find_mechanism(CK_MECHANISM_TYPE type);
/* Removes the padding from whole blocks (RFC 5652, 6.3), in a time that does not depend on its
 * bytes. CKR_ENCRYPTED_DATA_INVALID. */
CK_RV unpad_remove(struct buf *plain, size_t block_size);
