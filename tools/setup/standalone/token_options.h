/* Divides the options of `cratond standalone` among its tokens. An option that is given once
 * applies to all tokens. An option that is given once for each token applies to them in their
 * order, in which a spare token comes last. For --environment and --set, that rule holds for each
 * name by itself. */
#pragma once
#include "tools/setup/standalone/standalone.h"

/* Fills `out` with the options of the token with the index `index`, among `count` tokens, as
 * `cratond init` would get them. It leaves out->token NULL. *so_pin_file gets the token's
 * --so-pin-file, or NULL. Returns ERR_CONFIG if an option is given neither once nor `count` times.
 */
enum err token_options_select(const struct standalone_options *options,
                              const struct setup_options *common, size_t index, size_t count,
                              struct setup_options *out, const char **so_pin_file,
                              struct complaint *complaint);

/* Returns true if one of the texts NAME=VALUE in `pairs` has the same name as `pair`. */
bool token_options_have_name(const struct option_list *pairs, const char *pair);
