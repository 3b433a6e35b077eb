/* `cratond join` leaves its node running in the background. An ordinary start of the same node, by hand or by its service, takes the state folder over
 * from that process: it ends it and waits until it is gone. */
#pragma once
#include "node/config/config.h"
#include <sys/types.h>

/* This process may be ended by a later start. It holds a lock by which that one finds it. */
enum err takeover_offer(const struct node_config *config, struct complaint *complaint);
/* The process that offered it; 0: there is none. */
pid_t takeover_find(const struct node_config *config);
/* Ends that process, if there is one, and waits for its end. */
void takeover_take(const struct node_config *config);
