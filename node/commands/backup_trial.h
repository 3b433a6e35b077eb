/* Whether a token opens the keys in a backup. The backup's MAC proves only the domain's HMAC key: the token may lack the RSA pair, a curve or a key size.
 * So one object of each kind is unsealed. A kind is all that the token sees of an object: seal, class, key type, curve, size and flags. */
#pragma once
#include "backend/token/token.h"
#include "node/config/config.h"

/* Reads the backup `fd` in a child process, which the token's module may crash or block. The token must not be open in this process.
 * Prints a line to stdout for each kind that does not open. ERR_CONFIG: there is such a kind; other errors: the trial could not be completed. */
enum err backup_trial_run(const struct node_config *config, const struct token_config *token, int fd, const char *name, struct complaint *complaint);
