/* Spare tokens: they hold the domain's keys and are no node's, for the day on which all others are lost. The cluster only keeps a note of each, in a
 * setting of its own, so that `craton status` can remind of a domain without one. */
#pragma once
#include "node/node.h"
#include "wire/craton.pb-c.h"

#define SPARE_NAME_MAX 56  /* bytes */

/* Adds the domain and the spare tokens that the cluster knows to `status`. ERR_NO_MEMORY, ERR_IO. */
enum err spares_describe(struct node *node, Craton__Status *status);
