/* cratond join: makes this host a member of a running cluster. docs/cratond.8 */
#pragma once
#include "backend/domain/level.h"
#include "node/config/so_pin.h"

/* Ends when the node serves; the node goes on in the background until an ordinary start takes over (takeover.h). Interrupted at any point it can be
 * repeated. Before there are threads; node_id_find has been called. `level`: at which the token is to hold the domain's keys.
 * Returns the exit status. */
int join_run(struct node_config *config, struct so_pin_source *so_pin, enum domain_level level);
