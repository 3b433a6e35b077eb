/* The master keys of a view that are due for rotation. The functions are pure. */
#pragma once
#include "common/status/resident.h"

/* Returns a text such as `1 master key ("master" in slot 1)` for the keys that are due. */
struct tally_text status_describe_due_keys(const Craton__KeyPeriods *periods);

/* Returns the field "periods" of `craton status --json`. */
json_t *status_periods_to_json(const Craton__KeyPeriods *periods);
