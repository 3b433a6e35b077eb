#include "common/status/standalone.h"
#include "common/status/sharing.h"

static size_t count_second_tokens(const struct cluster_view *view)
{
	const Craton__ResidentStatus *resident = view->facts->resident;
	size_t count = 0;
	for (size_t i = 0; resident && i < resident->n_members; i++)
		count += resident->members[i]->has_second_token != 0;
	return count;
}

bool standalone_has_one_token(const struct cluster_view *view)
{
	return view->is_standalone && view->facts && view->tokens == 1;
}

bool standalone_needs_no_backup(const struct cluster_view *view)
{
	return view->is_standalone && view->facts && count_second_tokens(view) > 0 &&
	       view->facts->objects == view->facts->resident->objects;
}

/* Beside a second token, a node's own token is a file on the host. */
bool standalone_has_two_devices(const struct cluster_view *view)
{
	if (!view->is_standalone || !view->facts || count_second_tokens(view) > 0)
		return false;

	struct sharing sharing;
	sharing_find(view, &sharing);
	return sharing.tokens >= 2;
}
