/* The members' own tokens serve the copy of a resident key's public key, and may refuse what the
 * owner's second token did with the original. SoftHSM, for one, has OAEP only with SHA-1. A public
 * key has no secret, so the node then performs the RSA operation itself.
 *
 * Any member verifies. Only a holder encrypts, and only with a parameter with which its token has
 * decrypted a test value. So the slot makes no ciphertext that the key cannot open. */
#pragma once
#include "node/request/context.h"
#include "node/rules/input.h"

/* Returns true if the node should perform `call` itself, which the members' tokens have refused
 * with `rv`. */
bool public_copy_may_serve(const struct context *context, const struct key_call *call, CK_RV rv);

/* Performs `call`, and appends the result to `out`. If the call is unfinished, only its parameter
 * is checked. Returns `refusal` for OAEP and PSS unless the private key is resident in the slot. */
CK_RV public_copy_serve(struct context *context, const struct key_call *call,
                        CK_MECHANISM *mechanism, CK_RV refusal, struct buf *out);
