/* The options that give the lifetime of a new certificate. */
#pragma once
#include "tools/cli/command.h"

/*
 * Sets `*lifetime_s` to the seconds that --days or --lifetime gives, or to 0 without these options.
 * Returns ERR_CONFIG if the value is invalid or the options conflict.
 */
enum err issue_parse_lifetime(const struct options *options, int64_t *lifetime_s,
                              struct complaint *complaint);
