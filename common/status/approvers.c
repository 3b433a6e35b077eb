#include "common/status/approvers.h"

bool approver_is_usable(const Craton__Approver *approver)
{
	return !approver->is_revoked && !approver->is_expired && !approver->is_untrusted;
}

size_t approvers_count_usable(const Craton__Approvals *approvals)
{
	size_t count = 0;
	for (size_t i = 0; i < approvals->n_approvers; i++)
		count += approver_is_usable(approvals->approvers[i]);
	return count;
}

const char *approver_name_state(const Craton__Approver *approver)
{
	if (approver->is_revoked)
		return "revoked";
	if (approver->is_expired)
		return "expired";
	if (approver->is_untrusted)
		return "untrusted";
	return "votes";
}
