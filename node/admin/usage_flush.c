/* Commands that show uses have each node propose its sums first. */
#include "node/request/context.h"
#include "node/usage/usage.h"

CK_RV answer_usage_flush(struct context *context)
{
	enum err err = usage_flush(context->node->usage, context->deadline);
	if (err == ERR_BUSY)
		return context_fail(context, CRATON__FAULT__FAULT_BUSY, "a member's disk is full, so this node keeps its counts of uses; see craton status");
	return err == ERR_OK ? context_set_done(context) : context_fail_err(context, err, "proposing the counts of uses");
}
