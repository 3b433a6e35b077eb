/* Any member encrypts and wraps with the public half of a resident RSA key, but only the key's
 * holders can open the result. This check keeps the slot from making a ciphertext with an option
 * (backend/survey/option.h) that no holder can decrypt with. */
#pragma once
#include "node/request/context.h"
#include "node/rules/input.h"

/* Checks a call that has an option. Returns CKR_MECHANISM_PARAM_INVALID if the slot has the
 * matching private key only as a resident key, and the survey shows that none of its holders obeys
 * the option. A holder that is down is judged by its last survey. */
CK_RV public_half_check(struct context *context, const struct key_call *call);

/* Finds the private keys of the request's slot with this modulus. After ERR_OK, the caller frees
 * `out` with directory_find_release. */
enum err public_half_find_private(const struct context *context, struct bytes modulus,
                                  Craton__FindReply *out);
