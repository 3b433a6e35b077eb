/* cratond found: clears the token's record of an earlier cluster, so that [founder] founds a new one at the next start. */
#pragma once
#include "node/config/config.h"
#include "node/config/so_pin.h"

/* Asks for confirmation unless `is_yes`. Returns the exit status. */
int found_run(struct node_config *config, struct so_pin_source *so_pin, bool is_yes);
