/* The present and former domains of a cluster, as a state folder or a backup names them. */
#pragma once
#include "store/cluster/backup_mark.h"
#include "store/cluster/former_domains.h"

/* An empty history is all zero. The caller frees `formers` with former_domains_finish, also after
 * an error. */
struct domain_history {
	struct id cluster;
	uint8_t present[SHA256_SIZE];
	struct former_domains formers;

	/* The log index of the latest backup that the cluster has recorded, or 0. */
	uint64_t backup_index;
	struct backup_loss backup_loss;
};

/* Adds one setting to `history`, and ignores those that are not part of it. Returns ERR_MALFORMED
 * or ERR_NO_MEMORY on failure. */
enum err domain_history_add_setting(struct domain_history *history, const char *name,
                                    const struct bytes *value);

/* Fills the empty `history` from the directory in the state folder `folder`. The node may be
 * running. The hashes of the rows are not verified. */
enum err domain_history_read(const char *folder, struct domain_history *history,
                             struct complaint *complaint);
