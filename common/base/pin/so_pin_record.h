/* Some HSMs erase themselves after three wrong SO PINs in a row. This record keeps the commands on
 * a token's host from sending that many:
 *
 * - After one wrong PIN, a command sends only another PIN. As in pin_guard.h, one byte of a hash
 *   recognises the refused one, and a typed PIN always counts as another.
 * - After the second, no command sends a PIN until the operator removes the record.
 * - An accepted PIN removes the record, because it also resets the token's own count.
 *
 * A running node, whose PINs come from the network, stops at the first wrong one. It uses the same
 * file (node/config/so_pin_guard.h), and leaves it empty. A command goes on if it cannot write the
 * record, because a recovery may have only a full or read-only disk. */
#pragma once
#include "common/base/pin/pin_guard.h"

/* The record's name in a node's state folder. */
#define SO_PIN_RECORD_FILE "so-pin-refused"

/* Returns the record's path. It is in `state_folder` if that exists. Otherwise it is in the folder
 * that pin_guard_choose_folder chooses for `settings_file`, and is named after the `count` parts of
 * `token`. Both paths may be NULL. */
struct path so_pin_record_locate(const char *state_folder, const char *settings_file,
                                 const struct bytes *token, size_t count);

/* Returns ERR_CONFIG if `pin` must not be sent. The complaint says how to go on. */
[[nodiscard]] enum err so_pin_record_check(const char *record, const struct secret *pin,
                                           struct complaint *complaint);

/* Records the outcome of sending `pin`. PIN_OUTCOME_UNJUDGED stands for a login that has failed
 * with a vague code. It counts as a wrong PIN, but that PIN may be sent again. */
void so_pin_record_update(const char *record, const struct secret *pin, enum pin_outcome outcome);
