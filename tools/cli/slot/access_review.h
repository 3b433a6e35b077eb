/*
 * Shows the effects of `craton slot access` before the change is made, and looks for signs of a
 * mistake.
 */
#pragma once
#include "tools/cli/slot/access_plan.h"

/*
 * Prints who gains and who loses. Warns about each name that the cluster does not know, and each
 * connected client that loses. Adds all that to the result for --json. Returns true if it has
 * warned about a name. Facts that cannot be fetched are left out, because taking access away must
 * work while members are down.
 */
bool access_review_plan(struct admin *admin, const Craton__SlotListReply *slots,
                        const Craton__SlotInfo *slot, const struct access_plan *plan);
