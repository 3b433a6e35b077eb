/*
 * The token from which `craton key import` takes keys, or to which `craton key export` gives them.
 * It is a token of any PKCS#11 module, or another slot of this or another cluster.
 */
#pragma once
#include "tools/cli/key/module/session.h"

/*
 * Opens a session on the token that the --from-* or --to-* options name, and logs in. A source gets
 * a read-only session. The PIN comes from that side's PIN file or from the terminal.
 *
 * `slot` comes from key_session_open with the same options. Returns ERR_CONFIG, before any PIN is
 * sent, if the options name that slot, or not exactly one token. If the token is a slot of Craton,
 * out->craton is set and the session sees all changes that its cluster has committed.
 *
 * The caller calls other_token_close also after an error, before or after it closes `slot`.
 */
enum err other_token_open(const struct options *options, const struct key_session *slot,
                          struct key_session *out, struct complaint *complaint);

/* Closes the token. It accepts a struct of zeros. */
void other_token_close(struct key_session *token);

/*
 * Turns the other token's return code `rv` into an error and a complaint, or returns ERR_OK for
 * CKR_OK. `what` completes the sentence "the other token ...".
 */
enum err other_token_explain(CK_RV rv, const char *what, struct complaint *complaint);

/* Works like other_token_explain for a `session` that may also be the command's own slot. */
enum err other_token_explain_side(const struct key_session *session, CK_RV rv, const char *what,
                                  struct complaint *complaint);

/*
 * Returns true if `rv` means that a token, its session or its login has failed. Returns false for
 * CKR_OK and for the refusal of one call, after which another mechanism or key may work.
 */
bool other_token_is_failure(CK_RV rv);
