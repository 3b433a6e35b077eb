/* The revocations of certificates that a restore or a recovery undoes. The cluster that made them is gone, so they are known only where a later state lies
 * nearby. That state is not authenticated: it only yields advice. */
#pragma once
#include "node/config/config.h"
#include "store/directory.h"

/* For the backup at `path`, which is open as `fd`. Looks into the latest backup of the same cluster in its folder, and into state folders of
 * that cluster that were moved aside: beside the node's, under a name that begins with its name. Prints a command for each revocation that they have and
 * the backup lacks, and says that others may be lost. Warns if the backup revokes the node's own certificate. */
void lost_revocations_show_for_backup(int fd, const char *path, const struct node_config *config);
/* For a node that goes on with its own directory: there is no later state. */
void lost_revocations_show_for_directory(struct directory *directory);
