/* Spare tokens of the domain, as the nodes know them. */
#pragma once
#include "cli/ask.h"
#include <stdio.h>

/* For `craton status`: a line for each, or one that reminds of a domain without any. Nothing where the nodes are too old to know. */
void spares_print_status(FILE *out, const struct member_status *statuses, size_t count);
/* Tells the cluster of a spare token, or has it forget one. */
enum err spare_set(const struct asker *asker, Craton__SpareToken *token, bool is_removed, struct complaint *complaint);
/* The same as `"domain":"ID","spares":[...]`, after a comma. */
void spares_add_json(FILE *out, const struct member_status *statuses, size_t count);
