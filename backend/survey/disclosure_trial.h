/* Finds out whether a token reveals closed keys (backend/domain/disclosure_test.h) before it gets
 * the domain keys. Such a token needs the owner's consent. */
#pragma once
#include "backend/domain/disclosure_test.h"
#include "backend/token/token.h"

/* Logs in as the user, and runs the test with the token's domain keys, or with temporary ones if it
 * has none. Only session objects are made. `*out` has DISCLOSURE_UNTESTED if the test cannot be
 * made. Returns ERR_CONFIG if the token has refused its PIN, which the caller must not send again,
 * and otherwise ERR_OK. The module runs in this process, and the test may crash it. */
[[nodiscard]] enum err disclosure_trial_run(const struct token_config *config,
                                            struct disclosure *out, struct complaint *complaint);

/* Runs disclosure_trial_run in a forked worker, so the process must have no threads and no open
 * token. A crash or a hang gives DISCLOSURE_UNTESTED. */
[[nodiscard]] enum err disclosure_trial_run_apart(const struct token_config *config,
                                                  int64_t limit_ms, struct disclosure *out,
                                                  struct complaint *complaint);

/* Tells the operator on stderr how the token reveals keys, and how to end that. */
void disclosure_trial_report(const struct disclosure *found);

/* Obtains the operator's consent that the revealing token `name` gets the domain keys. `accepted`
 * and the errors are those of accept_level_confirm (common/base/terminal/prompt.h). */
[[nodiscard]] enum err disclosure_trial_confirm(const char *name, const char *accepted,
                                                struct complaint *complaint);
