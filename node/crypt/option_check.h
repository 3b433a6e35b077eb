/* Refuses a call with an option (backend/survey/option.h) that the key's token ignores, where the
 * survey cannot tell. The node then makes a trial (backend/survey/option_trial.h), and keeps its
 * result. The functions return CKR_OK if the call may go on. After CKR_MECHANISM_PARAM_INVALID the
 * library tries the other members, whose tokens may obey. */
#pragma once
#include "node/request/context.h"
#include "node/rules/input.h"

/* Checks a call with a key that is not resident. Only public keys can be beyond the survey. */
CK_RV option_check_public_key(struct context *context, const struct key_call *call);

/* Checks a call with context->resident_key. If the token fails the trial, that counts as its
 * failure of the call (key_call_judge).
 *
 * *opens_only_old_format is set if the token ignores an option, but serves the call so that data of
 * an older release opens. If the call then fails, the library should retry it on the other holders.
 */
CK_RV option_check_resident_key(struct context *context, const struct key_call *call,
                                CK_MECHANISM *mechanism, bool *opens_only_old_format);

/* Checks that context->resident_key decrypts with exactly the parameter of OAEP in `call`, which
 * describes such a decryption. Unlike the other checks, it refuses whatever the token refuses. */
CK_RV option_check_opening(struct context *context, const struct key_call *call,
                           CK_MECHANISM *mechanism);
