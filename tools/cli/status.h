/*
 * Fetches the status of all members, and combines the replies into one view of the cluster.
 */
#pragma once
#include "tools/cli/command.h"
#include "tools/cli/print.h"
#include "common/status/render.h"

struct cluster_status {
	struct member_status replies[MEMBERS_MAX];
	size_t count;

	/* The combined view. Its first members are those of the struct admin, in the same order. */
	struct cluster_view view;
};

/*
 * Fetches the status of each member of `admin`, and builds the view. A member that does not answer
 * is not an error, so the only error is ERR_NO_MEMORY. The caller calls cluster_status_release also
 * after an error.
 */
enum err cluster_status_fetch(struct admin *admin, struct cluster_status *out,
                              struct complaint *complaint);

/*
 * Does the same as cluster_status_fetch, but also covers the members that the settings file does
 * not list. It adds them to `admin` (tools/admin/learned_members.h).
 */
enum err cluster_status_fetch_all(struct admin *admin, struct cluster_status *out,
                                  struct complaint *complaint);

/* Returns ERR_REFUSED if the command's certificate is revoked, or may only take backups. */
enum err cluster_status_check_access(struct admin *admin, const struct cluster_status *status,
                                     struct complaint *complaint);

void cluster_status_release(struct cluster_status *status);

/*
 * Fetches the status of one member, which admin_read chooses. Use it for facts about the whole
 * cluster, such as its settings. The caller frees the reply.
 */
enum err cluster_facts_fetch(struct admin *admin, Craton__Reply **out, struct complaint *complaint);

/* Adds the status cells of `member` to `table`, one for each column of STATUS_TITLES. */
void cluster_status_add_cells(struct table *table, const struct cluster_view *view,
                              const struct view_member *member);
