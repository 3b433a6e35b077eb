/* Whether a backup is whole and genuine, and a token opens the keys in it. */
#pragma once
#include "backend/domain/domain.h"
#include "common/backup/file.h"
#include "node/config/config.h"

/* Opens the file for backup_reader_begin: before the command goes on as a user who may not. The
 * caller closes *fd. ERR_CONFIG. */
enum err backup_open(const char *path, int *fd, struct complaint *complaint);
/* Whether it is of this domain: known from its head. */
bool backup_is_of(const struct backup_reader *reader, const struct domain *domain);
/* Reads all of it, from its beginning, and has the token confirm what only a token of its domain
 * can have signed. Shows how far it is. The backup's SHA-256 goes to `hash`, the number of slots to
 * *slots. `name` is the file's. ERR_DAMAGED, ERR_REFUSED, ERR_IO, ERR_NO_MEMORY. */
enum err backup_check(struct backup_reader *reader, struct domain *domain, const char *name,
                      uint8_t hash[SHA256_SIZE], uint64_t *slots, struct complaint *complaint);

/* ---- backup_trial.c Whether a token opens the keys in a backup. The backup's MAC proves only the
 * domain's HMAC key: the token may lack the RSA pair, a curve or a key size. So one object of each
 * kind is unsealed. A kind is all that the token sees of an object: seal, class, key type, curve,
 * size and flags. */

/* Reads the backup `fd` in a child process, which the token's module may crash or block. The token
 * must not be open in this process. Prints a line to stdout for each kind that does not open.
 * ERR_CONFIG: there is such a kind; other errors: the trial could not be completed. */
enum err backup_trial_run(const struct node_config *config, const struct token_config *token,
                          int fd, const char *name, struct complaint *complaint);
