/* Whether a backup is whole and genuine, and a token opens the keys in it. */
#pragma once
#include "backend/domain/domain.h"
#include "backup/file.h"

/* Opens the file for backup_reader_begin: before the command goes on as a user who may not. The caller closes *fd. ERR_CONFIG. */
enum err backup_open(const char *path, int *fd, struct complaint *complaint);
/* Whether it is of this domain: known from its head. */
bool backup_is_of(const struct backup_reader *reader, const struct domain *domain);
/* Reads all of it, from its beginning, and has the token confirm what only a token of its domain can have signed. Shows how far it is. The backup's SHA-256
 * goes to `hash`, the number of slots to *slots. `name` is the file's. ERR_DAMAGED, ERR_REFUSED, ERR_IO, ERR_NO_MEMORY. */
enum err backup_check(struct backup_reader *reader, struct domain *domain, const char *name, uint8_t hash[SHA256_SIZE], uint64_t *slots,
                      struct complaint *complaint);
