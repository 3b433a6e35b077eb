/* The remains of a creation or enrolment of domain keys that was killed between two of its objects. */
#pragma once
#include "backend/token/token.h"

/* Destroys the domain keys of the levels trusted and user, unless they are complete. With `needs_pair`, keys without the RSA pair are incomplete.
 * Only for a token that had no domain keys before that attempt, and has not served since. ERR_CONFIG, ERR_TOKEN. */
enum err domain_discard_incomplete(const struct token_config *config, bool needs_pair, struct complaint *complaint);
