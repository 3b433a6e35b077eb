/* The check before `craton member move`. */
#pragma once
#include "cli/command.h"

/* ERR_REFUSED if the node runs, and the address may be that of its clone; or if it does not answer there, unless `is_forced`. Prints a warning where the
 * address cannot be checked yet. Without a majority, and with nodes of an earlier release, any address passes. */
enum err move_check(struct admin *admin, const char *name, const char *address, bool is_forced, struct complaint *complaint);
