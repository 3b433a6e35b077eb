/* What the members' tokens do together, in an operator's words. */
#pragma once
#include "node/node.h"
#include "wire/craton.pb-c.h"

/* Adds the protection level, and for each member the kinds of keys that it does not make. ERR_NO_MEMORY, ERR_IO. */
enum err tokens_describe(struct node *node, Craton__Status *status);
/* Adds the kinds of keys that this node's token shares with the members that make them. False without memory. */
bool tokens_add_own_kinds(struct node *node, Craton__NodeHealth *health);
