/* Secrets that were saved as text. An editor or a shell may add a byte-order mark, CRLF line ends
 * or blank lines, or write UTF-16. */
#pragma once
#include "common/base/secret.h"

/* The addition that `raw` has, as a phrase for a message: "a byte-order mark". NULL if there is
 * none, or `raw` is not one line of text. */
const char *secret_text_find_addition(const struct secret *raw);
/* A copy without these additions, in UTF-8. Blanks within the line stay. Anything but one line of
 * text is copied as it is. NULL without memory. */
struct secret *secret_text_trim(const struct secret *raw);
/* secret_load, then secret_text_trim. The limits apply to the result. */
enum err secret_text_load(const char *file, const char *variable, const char *credential,
                          size_t size_min, size_t size_max, struct secret **out,
                          struct complaint *complaint);
