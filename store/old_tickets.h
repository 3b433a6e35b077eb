/* Release 0.1.0 issued tickets under a key derived from the cluster secret, so that secret is
 * enough to forge them. A cluster that was founded by 0.1.0 accepts them until an administrator
 * ends them. The state is in the directory's settings, and so in every backup. */
#pragma once
#include "store/directory.h"

#define OLD_TICKETS_REFUSED "refuse"

/* False also if the settings cannot be read. Any thread. */
bool directory_has_old_tickets(struct directory *directory);
