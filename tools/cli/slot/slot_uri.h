/* Checks the attributes of a key's URI that choose neither the slot nor the key, such as model and
 * module-path. They are the same for all slots, so the check needs no cluster and no PIN. */
#pragma once
#include "common/cryptoki/uri/uri.h"
#include "tools/cli/options.h"

/* Returns ERR_CONFIG if the URI describes no slot of Craton. Otherwise it warns of each attribute
 * in `unused`. */
enum err slot_uri_check(const struct uri *uri, const struct options *options, unsigned unused,
                        struct complaint *complaint);

/* Like slot_uri_check, but it only warns. */
void slot_uri_warn_of_mismatch(const struct uri *uri, const struct options *options,
                               unsigned unused);

/* Prints a warning if uri_check_skipped fails for these arguments. */
void slot_uri_warn(const struct uri *uri, unsigned mismatched, unsigned unused);
