/* The log of a cluster that begins again with one node. No consensus runs on these folders. */
#pragma once
#include "raft/consensus.h"
#include "raft/types/configuration.h"

/* How far a stopped node's log goes. */
struct consensus_past {
	uint64_t index;                     /* of the last entry */
	uint64_t term;                      /* the highest that the node knew */
	struct configuration configuration; /* the newest in the log */
};

/* Brings a copy of a stopped node's state machine to the end of that node's log, with its newest
 * snapshot where the copy is behind that. Entries count also where the node does not know them to
 * be committed: whatever any application was told is done may be among them. `folder` is the
 * node's; what is in it stays. ERR_DAMAGED: nothing was applied; ERR_IO, ERR_NO_MEMORY, or the
 * machine's error. */
enum err consensus_replay(const char *folder, uint64_t self, const struct secret *secret,
                          const struct machine_ops *ops, void *machine, struct consensus_past *out,
                          struct complaint *complaint);

/* Makes log.db, watermark and snapshots/ in `folder`: a snapshot of the machine, which is at
 * `index`, and nothing after it. `self` is the only voter, `term` at least that of the log before.
 * ERR_TOO_BIG, ERR_IO, ERR_NO_MEMORY. */
enum err consensus_refound(const char *folder, const struct secret *secret,
                           const struct consensus_node *self, const struct machine_ops *ops,
                           void *machine, uint64_t index, uint64_t term,
                           struct complaint *complaint);
