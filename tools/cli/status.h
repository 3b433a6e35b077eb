/* The members' replies to a status request, and the view of the cluster that they give. */
#pragma once
#include "tools/cli/command.h"
#include "tools/cli/print.h"
#include "common/status/render.h"

struct cluster_status {
	struct member_status replies[MEMBERS_MAX];
	size_t count;
	/* the members, from a node whose Status has none; NULL: not needed, or not known */
	Craton__Reply *list;
	struct cluster_view view; /* it begins with the members of `admin`, in their order */
};

/* Asks the members of `admin`. ERR_NO_MEMORY. Release it in any case. */
enum err cluster_status_fetch(struct admin *admin, struct cluster_status *out,
                              struct complaint *complaint);
/* The same, but first `admin` learns the members that its file does not list
 * (tools/admin/learned_members.h). */
enum err cluster_status_fetch_all(struct admin *admin, struct cluster_status *out,
                                  struct complaint *complaint);
void cluster_status_release(struct cluster_status *status);
/* The status of one member, as admin_read chooses it, for all that concerns the whole cluster. */
enum err cluster_facts_fetch(struct admin *admin, Craton__Reply **out, struct complaint *complaint);

/* The cells under STATUS_TITLES. */
void cluster_status_add_cells(struct table *table, const struct cluster_view *view,
                              const struct view_member *member);
