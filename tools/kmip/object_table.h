/* Shows KMIP objects to the operator, as a table and as JSON. */
#pragma once
#include "common/base/text/json_output.h"
#include "tools/kmip/service/upkeep.h"

/* Prints a heading and one line for each object. `out` is stdout or stderr. */
void object_table_print(FILE *out, const struct kmip_summary *list, size_t count);

/* Adds the facts of `summary` to the JSON object `out`. An absent fact is null. */
void object_table_put_json(json_t *out, const struct kmip_summary *summary);
