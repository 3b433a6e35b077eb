/* A quick test of whether a token can seal key pairs. A token whose policy wraps no private key,
 * such as a Luna by default, can be a member but serves only resident pairs. Changing that policy
 * may erase the token, so its owner must learn this before it gets the domain keys. */
#pragma once
#include "backend/token/token.h"

/* The sentences for the owner of a token that seals no key pairs. */
#define PAIR_TRIAL_ADVICE \
	"Key pairs that are in it already, or that you make with its maker's tool, work as " \
	"resident keys with its policy unchanged: see `cratond offer` and resident.md. On some " \
	"HSMs, a policy change that allows wrapping erases every key"

/* Logs in, and tries to seal an EC or an RSA pair, with session objects only. If the token refuses
 * both, `warning` says so and what to do. Otherwise, and if the test cannot be made, it is empty.
 * Returns the errors of token_open. The module runs in this process. */
enum err pair_trial_run(const struct token_config *config, struct complaint *warning,
                        struct complaint *complaint);

/* Runs that test in a forked worker, so the process must have no threads and no open token. A crash
 * or a hang only leaves `warning` empty. Returns ERR_CONFIG if the token has refused its settings
 * or its PIN, which the caller must not send again, and otherwise ERR_OK. */
enum err pair_trial_run_apart(const struct token_config *config, int64_t limit_ms,
                              struct complaint *warning, struct complaint *complaint);
