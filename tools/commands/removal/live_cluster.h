/* Asks the running cluster for its status, on behalf of a command that works on a token.
 *
 * For a node's settings, the node answers on its Unix socket. For a spare token, the command needs
 * an administrator's settings. It tries those that `craton spare create` has noted beside the
 * token's settings, and then those that `craton` would use. */
#pragma once
#include "node/config/config.h"
#include "tools/admin/admin.h"

struct live_cluster {
	/* The status from a member that is in contact with the majority, or NULL. */
	const Craton__Status *status;

	/* The reason why `status` is NULL. */
	struct complaint why;

	/* The other fields are private. */
	Craton__Reply *reply;
	struct admin admin;
	bool is_admin_open;
};

/* Fills `out`, which the caller closes. A cluster that does not have the id `cluster` is ignored.
 */
void live_cluster_open(const struct node_config *config, const struct id *cluster,
                       struct live_cluster *out);

/* A status contains each peer's last report about itself, which may be seconds old. This function
 * replaces live->status, which must not be NULL, until every connected peer has sent a new report.
 * Returns false if that is still not so after some seconds. If the cluster stops answering, its
 * last status stays. */
bool live_cluster_await_reports(const struct node_config *config, const struct id *cluster,
                                struct live_cluster *live);

void live_cluster_close(struct live_cluster *live);

/* Returns true if the cluster has answered, and `id` is its present domain. */
bool live_cluster_uses_domain(const struct live_cluster *live, const uint8_t *id);

/* Returns the cluster's record of the token with this label and serial number as a spare. Returns
 * NULL if it has none, or has not answered. */
Craton__SpareToken *live_cluster_find_spare(const struct live_cluster *live, const char *label,
                                            const char *serial);

/* Does the same as `craton spare remove`. `live` must have been opened for a spare token. */
enum err live_cluster_remove_spare(struct live_cluster *live, Craton__SpareToken *spare,
                                   struct complaint *complaint);
