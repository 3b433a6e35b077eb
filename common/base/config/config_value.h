/* One setting's value: from the text an operator wrote to a field of a struct. */
#pragma once
#include "common/base/config/config.h"

/* Sets the key's field in the struct at `base`, in place of what a preset put there. NULL, or what is
 * wrong with the text: "not a time". */
const char *config_value_set(const struct config_key *key, const char *text, const char *folder, uint8_t *base);
/* What config_value_set returns when memory is out. */
extern const char config_value_no_memory[];
/* A time without a unit that is too short to be meant in milliseconds, as it is taken. */
bool config_lacks_unit(const struct config_key *key, const char *text, int64_t *number);
void config_value_release(const struct config_key *key, uint8_t *base);

/* What is the value of all that stands behind a key's =; changed in place. *doubt: NULL, or what may be meant otherwise and how to write it. */
char *config_trim(const struct config_key *key, const char *folder, char *value, const char **doubt);
/* A relative path begins in `folder`. */
bool config_path_exists(const char *folder, const char *path);
/* Of `best` (at distance *distance) and `candidate`: which one is closer to what was written? */
const char *config_nearer(const char *written, const char *candidate, const char *best, size_t *distance);
