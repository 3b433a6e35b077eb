/* Reads secrets, such as PINs, that were saved as one line of text. An editor or a shell may have
 * added a byte-order mark, CRLF line ends or blank lines, or may have written UTF-16. These
 * functions detect and remove such additions. */
#pragma once
#include "common/base/secret.h"

/* The most bytes that a secret may have together with the additions. */
#define SECRET_TEXT_SIZE_MAX 4096

/* Describes what an editor has added to the secret, as a constant phrase for a message, such as
 * "a byte-order mark". Returns NULL if nothing was added, or if `raw` is not one line of text. */
const char *secret_text_find_addition(const struct secret *raw);

/* Returns a copy of the secret in UTF-8, without a byte-order mark, line ends and blank lines.
 * Spaces and tabs in the secret's own line are kept. If `raw` is not one line of text, it is copied
 * unchanged. The caller frees the copy with secret_destroy. Returns NULL if memory runs out. */
struct secret *secret_text_trim(const struct secret *raw);

/* Loads a secret from `file`, from the environment variable `variable` or from the systemd
 * credential `credential`, as secret_load does. Then removes what an editor may have added, such as
 * a byte-order mark or line ends (secret_text_trim). `size_min` and `size_max` limit the size of
 * the cleaned secret, in bytes. */
enum err secret_text_load(const char *file, const char *variable, const char *credential,
                          size_t size_min, size_t size_max, struct secret **out,
                          struct complaint *complaint);
