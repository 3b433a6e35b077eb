/* Checks the attributes of a key's URI that choose neither the slot nor the key, such as model and
 * module-path. They are the same for all slots, so the check needs no cluster and no PIN. */
#pragma once
#include "common/cryptoki/uri/uri.h"
#include "tools/cli/options.h"

enum uri_effect { URI_KEEPS_KEY, URI_ENDS_KEY };

/* Returns ERR_CONFIG if the URI describes no slot of Craton, and the command has the effect
 * URI_ENDS_KEY. Otherwise it warns of each attribute that does not match or is in `unused`. */
enum err slot_uri_check(const struct uri *uri, const struct options *options,
                        enum uri_effect effect, unsigned unused, struct complaint *complaint);

/* Prints a warning if uri_check_skipped fails for these arguments. */
void slot_uri_warn(const struct uri *uri, unsigned mismatched, unsigned unused);
