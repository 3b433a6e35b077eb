/* Notices a token whose random number generator is stuck. It remembers 64-bit fingerprints of the
 * token's latest random bytes and generated keys, from which neither can be computed. Any thread
 * may call these functions. */
#pragma once
#include "backend/key/seal.h"

#define REPEATS_REMEMBERED 1024

/* A zeroed structure remembers nothing. A new fingerprint replaces the one at its index. */
struct repeats {
	_Atomic uint64_t fingerprints[REPEATS_REMEMBERED];
};

/* Fills `out` with `size` random bytes of the token. Returns CKR_WRONG_RESULT if they are constant
 * or the token has given them before, and otherwise the token's code. */
CK_RV repeats_draw_random(struct repeats *repeats, struct token *token, uint8_t *out, size_t size);

/* Draws once more after a draw of `size` bytes, and fails as repeats_draw_random does. That finds a
 * generator that has just got stuck, whose first output looks like any other. */
CK_RV repeats_confirm_random(struct repeats *repeats, struct token *token, size_t size);

/* Returns CKR_WRONG_RESULT if the token has generated `key` before. `key` is the sealed secret key
 * or the public key that `mechanism` has just made. A key that a sound token may repeat, because it
 * is short or depends on the caller's parameters, always passes. */
CK_RV repeats_check_key(struct repeats *repeats, const CK_MECHANISM *mechanism,
                        const Craton__Object *key);
