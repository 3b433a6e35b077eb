#include "common/status/standalone.h"
#include "common/status/resident.h"
#include "common/status/sharing.h"

struct hsm_counts standalone_count_second_tokens(const struct cluster_view *view)
{
	struct hsm_counts counts = { 0, 0 };
	if (!view->is_standalone || !view->facts || !view->facts->resident)
		return counts;

	for (size_t i = 0; i < view->facts->resident->n_members; i++) {
		const Craton__MemberHoldings *holdings = view->facts->resident->members[i];
		if (!holdings->has_second_token)
			continue;

		bool has_keys = holdings->keys || !view->facts->resident->objects;
		counts.all++;
		counts.working += has_keys && !*holdings->trouble &&
		                  view_is_working_holder(view, holdings->node);
	}
	return counts;
}

bool standalone_has_one_token(const struct cluster_view *view)
{
	return view->is_standalone && view->facts && view->tokens == 1;
}

bool standalone_needs_no_backup(const struct cluster_view *view)
{
	return standalone_count_second_tokens(view).all > 0 &&
	       view->facts->objects == view->facts->resident->objects;
}

/* Beside a second token, a node's own token is a file on the host. */
bool standalone_has_two_devices(const struct cluster_view *view)
{
	if (!view->is_standalone || !view->facts || standalone_count_second_tokens(view).all > 0)
		return false;

	struct sharing sharing;
	sharing_find(view, &sharing);
	return sharing.tokens >= 2;
}
