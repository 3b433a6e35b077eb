/* A cluster's first agreement: what it is called and which domain its keys live in. Every node proposes
 * both, under the same request ids, so that exactly one proposal counts. */
#pragma once
#include "base/id.h"
#include "base/routine.h"
#include "store/refounding.h"
#include <stdbool.h>

struct node;

/* The routine that proposes: runs from when consensus has started until before it stops. It takes no further turn once the cluster has agreed and the
 * token was found to be of its domain, or not. NULL without memory. */
struct routine *founding_create(struct node *node);
/* false while the cluster has not agreed yet. */
bool founding_cluster_id(struct node *node, struct id *out);
