/* Checks a ciphertext or wrapped key for which the token has chosen the IV. A second computation
 * would get another IV, so the token reverses the operation instead. A sealed key that lacks the
 * right to do that is unsealed once more, as a temporary key that has it.
 *
 * `mechanism` holds the chosen IV. The caller must hold no session. Both functions return
 * CKR_WRONG_RESULT, a transient code of the token, or CKR_OK, which they also do if the token does
 * not allow the reverse operation. */
#pragma once
#include "backend/key/use/key_cache.h"

/* Checks that `ciphertext` decrypts to `plaintext`. */
CK_RV reversal_check_ciphertext(struct domain *domain, CK_MECHANISM *mechanism,
                                const struct loaded_key *key, struct bytes plaintext,
                                struct bytes ciphertext);

/* Checks that `wrapped` unwraps to `key`. */
CK_RV reversal_check_wrapped(struct domain *domain, CK_MECHANISM *mechanism,
                             const struct loaded_key *wrapping, const struct loaded_key *key,
                             struct bytes wrapped);
