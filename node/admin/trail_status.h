/* The audit trail in a node's status. */
#pragma once
#include "node/node.h"

/* Fills status->audit_chains and status->audit_hold_seconds. */
enum err trail_describe(struct node *node, Craton__Status *status);
