/* Approval for administrative actions that a node carries out itself, outside the Raft log. While
 * approvals are on, such an action is an "act" that needs the votes of several administrators
 * (store/approvals.h). Handlers of acts that go through the log need not call this, because the
 * directory checks those when it applies them. */
#pragma once
#include "node/request/context.h"

/* Uses up the administrators' approval for the action that `words` describes. Returns CKR_OK if the
 * action may begin, which it also may if approvals are off. Sets a fault if the action still waits
 * for votes, or if the node has no majority.
 *
 * `words` is a sentence with all parameters of the action, and must be the same on every node and
 * in every retry. If `is_for_each_node` is true, one approval can be used once on each node. Unless
 * `spare` is NULL, the approval also covers the later recording of that spare token. */
CK_RV approval_take(struct context *context, const char *words, bool is_for_each_node,
                    Craton__SpareToken *spare);

/* Refuses the request because its act `id` waits for votes. If another administrator has asked for
 * the same, the text says that an approval serves only the one who asked. */
void approval_explain_wait(struct context *context, uint32_t id);
