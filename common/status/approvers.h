/* The state of the approvers (store/approvals.h) in a node's reply. */
#pragma once
#include "common/messages/craton.pb-c.h"
#include <stdbool.h>

/* Returns true if the approver can vote now, as far as the node knows its certificate. */
bool approver_is_usable(const Craton__Approver *approver);

/* Returns the number of approvers for which approver_is_usable is true. */
size_t approvers_count_usable(const Craton__Approvals *approvals);

/* Returns "votes" for a usable approver, and otherwise "revoked", "expired" or "untrusted". */
const char *approver_name_state(const Craton__Approver *approver);
