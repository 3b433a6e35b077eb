/* The approval of acts that a node does outside the log (store/approvals.h). Acts in the log need
 * nothing from their handlers. */
#pragma once
#include "node/request/context.h"

/* CKR_OK if approvals are off, or the approval of this act has now been used, so that the act may
 * begin. Otherwise a fault is set: the act waits, or the node has no majority. `words` is a
 * sentence with all parameters, the same on every node and at each repetition. With
 * is_for_each_node, one approval serves each node once. Unless `spare` is NULL, the approval then
 * also covers the record of that token. */
CK_RV approval_take(struct context *context, const char *words, bool is_for_each_node,
                    Craton__SpareToken *spare);
