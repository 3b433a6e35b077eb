/* The approval of acts that a node does outside the log (store/approvals.h). Acts in the log need nothing from their handlers. */
#pragma once
#include "node/request/context.h"

/* CKR_OK if approvals are off, or the approval of this act has now been used, so that the act may begin. Otherwise a fault is set: the act waits, or the node
 * has no majority. `act` is a sentence with all parameters, the same on every node and at each repetition. With is_for_each_node, one approval serves each
 * node once. */
CK_RV approval_take(struct context *context, const char *act, bool is_for_each_node);
/* The same for giving the domain keys to a spare token. The approval then also covers the record of this token. */
CK_RV approval_take_for_spare(struct context *context, const char *act, Craton__SpareToken *spare);
