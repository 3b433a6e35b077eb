/* Whether another member of a cluster that is lost runs after all: it would go on beside the one that is founded again. */
#pragma once
#include "node/commands/refound.h"

/* The first that answers, within some seconds, or NULL. `self`: the id of the one that goes on, and is not asked; 0: none. Removed ones aren't, either. A
 * node is not seen where this host's authority is another one than before. */
const Craton__Member *running_member_find(const struct refound *refound, Craton__Member *const *members, size_t count, uint64_t self);
