/* The nodes of the cluster's configuration, by name. */
#pragma once
#include "node/node.h"
#include "wire/craton.pb-c.h"

/* "" if it is in no configuration that we know. */
const char *members_name(const struct node *node, const struct consensus_status *status, uint64_t id);
bool members_find(const struct node *node, const struct consensus_status *status, const char *name, uint64_t *id);
/* Adds the list of members, as an administrator gets it. False without memory, or if the directory can't be read. */
bool members_describe(struct node *node, Craton__Status *status);
