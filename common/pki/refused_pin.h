/* Remembers that a token has refused a PIN, so that a program which a timer or a service manager
 * starts again and again does not lock the token.
 *
 * Each refusal is an empty file, named refused-pin-TOKEN-XX. XX is one byte of the PIN's hash. That
 * recognises the PIN also if it comes from a pipe, or from a file that is written before each run.
 * It cannot confirm a guess, because every 256th PIN has the same byte. For the same reason a
 * corrected PIN may be taken for the refused one, and the operator then removes the file. Nothing
 * is stored about a PIN that the token accepts. */
#pragma once
#include "common/base/crypto/digest.h"
#include "common/base/path.h"
#include "common/base/secret.h"

/* Returns the path in `folder` that records a refusal of `pin`. The `count` parts of `token`
 * identify the token and its user. */
struct path refused_pin_locate(const char *folder, const struct bytes *token, size_t count,
                               const struct secret *pin);

/* Returns ERR_CONFIG if `record` exists, so that `pin` must not be sent. The complaint says how to
 * go on. */
enum err refused_pin_check(const struct path *record, const struct secret *pin,
                           struct complaint *complaint);

/* Durably creates `record`. Returns false and sets errno on failure. */
bool refused_pin_save(const struct path *record);
