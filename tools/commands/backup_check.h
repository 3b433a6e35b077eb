/* Checks that a backup file is complete and authentic, and that a token can open the keys in it.
 * The keys in a backup are sealed: wrapped under the domain keys. A "domain" is the set of tokens
 * that hold the same domain keys. */
#pragma once
#include "backend/domain/domain.h"
#include "common/backup/file.h"
#include "node/config/config.h"

/* Opens the backup file at `path` for backup_reader_begin. Call it before the command switches to
 * the service's user, who may not be allowed to read the file. The caller closes *fd. Returns
 * ERR_CONFIG if the file cannot be opened. */
enum err backup_open(const char *path, int *fd, struct complaint *complaint);

/* Opens the domain that the backup `fd` names. If the token lacks it or the file is damaged, the
 * call opens the token's highest domain, and leaves the refusal to backup_verify. The errors are
 * those of domain_open. */
enum err backup_open_domain(struct token *token, int fd, struct domain **out,
                            struct complaint *complaint);

/* Prints a warning, and returns true, if the token has a later domain than `domain`, which is that
 * of a backup. */
bool backup_warn_of_later_domain(struct domain *domain);

/* Returns true if the backup's head names `domain` as the domain whose keys protect the backup.
 * This does not verify the file. */
bool backup_is_of(const struct backup_reader *reader, const struct domain *domain);

/* Reads the whole backup, and has the token verify its MAC, which only a token of the same domain
 * can have computed. Shows the progress while it reads. `reader` must not have read a record yet.
 * `name` is the file's name for messages. On success, `hash` holds the backup's SHA-256, and *slots
 * the number of slots in it.
 *
 * Returns ERR_DAMAGED if the file is damaged or its MAC is wrong, and ERR_TOKEN if the token cannot
 * verify the MAC. The other errors are those of backup_reader_next: ERR_REFUSED, ERR_IO and
 * ERR_NO_MEMORY. */
enum err backup_check(struct backup_reader *reader, struct domain *domain, const char *name,
                      uint8_t hash[SHA256_SIZE], uint64_t *slots, struct complaint *complaint);

/* Checks that the backup that is open as `fd` is complete and authentic, and was made with the keys
 * of `domain`. `name` is the file's name for messages. Returns ERR_CONFIG if the backup belongs to
 * another domain. The other errors are those of backup_reader_begin and backup_check. On success,
 * `hash` holds the backup's SHA-256. */
enum err backup_verify(struct domain *domain, int fd, const char *name, uint8_t hash[SHA256_SIZE],
                       struct complaint *complaint);

/* ---- backup_trial.c */

/* Tests whether `token` can unseal (unwrap) the keys in the backup that is open as `fd`. A correct
 * MAC proves only that the token has the domain's HMAC key. The token may still lack the domain's
 * RSA pair, a curve or a key size. So the test unseals one object of each kind. Two objects are of
 * one kind if they agree in the form of sealing, class, key type, curve, size and flags.
 *
 * Of a resident key the backup has only a record, whose MAC is verified. A line on stdout says so.
 *
 * The test runs in a child process, because the token's module may crash or hang. The token must
 * not be open in the calling process. `name` is the file's name for messages.
 *
 * Prints a line to stdout for each kind that the token cannot open, and returns ERR_CONFIG if there
 * is such a kind. Any other error means that the test could not be completed. */
enum err backup_trial_run(const struct node_config *config, const struct token_config *token,
                          int fd, const char *name, struct complaint *complaint);
