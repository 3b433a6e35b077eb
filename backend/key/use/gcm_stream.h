/* The ciphertext of AES-GCM is that of counter mode (SP 800-38D, 7.1). So a token that does GCM only in a single part can still give output with each
 * part, as other tokens do. Inside backend/ only. */
#pragma once
#include "backend/key/use/operate.h"

/* For an IV of 12 bytes, whose first counter block is known. Not for an IV of zeros, which the token may replace. */
bool gcm_stream_is_possible(const CK_MECHANISM *mechanism);
/* Adds the ciphertext of `plain`, from the offset `start` on, to `out`. Returns the token's code for CKM_AES_CTR. */
CK_RV gcm_stream_encrypt(struct token *token, const CK_MECHANISM *mechanism, const struct loaded_key *key, struct bytes plain, size_t start, struct buf *out);
