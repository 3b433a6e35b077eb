/* cratond join: makes this host a member of a running cluster. man/cratond.8 */
#pragma once
#include "backend/domain/level.h"
#include "node/config/so_pin.h"

/* Returns the exit status, 0 when the node serves. The node stays in the background until an ordinary start takes over (takeover.h).
 * A host that lacks its certificate, the authority's file or the cluster secret shows a join code on stdout, and gets them for it.
 * The command can be repeated after a kill at any point. Call it after node_id_find, and before there are threads.
 * `level`: at which the token is to hold the domain keys. */
int join_run(struct node_config *config, struct so_pin_source *so_pin, enum domain_level level);
