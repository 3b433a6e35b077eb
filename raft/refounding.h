/* Refounding starts a cluster again from a single node, for `cratond restore` and
 * `cratond recover`. These functions read the old Raft log and create the new one. Consensus must
 * not be running on the folders that they are given. */
#pragma once
#include "raft/consensus.h"
#include "raft/types/configuration.h"

/* The position at which the log of a stopped node ends. */
struct consensus_past {
	/* The index of the last entry in the log. */
	uint64_t index;

	/* The highest Raft term that the node knew. */
	uint64_t term;

	/* The id of the node for which it voted in that term, or 0. */
	uint64_t vote;

	/* The term of the last entry. Of two logs, the one with the higher last term is more up to
	 * date, and with equal terms the longer one (Raft, section 5.4.1). */
	uint64_t last_term;

	/* The newest membership configuration in the log. */
	struct configuration configuration;
};

/* Applies the log of a stopped node to `machine`, which is a copy of that node's state machine. If
 * the copy is behind the node's newest snapshot, the snapshot is restored first. Entries that the
 * node does not know to be committed are applied too, because an application may have been told
 * that they succeeded.
 *
 * `folder` is the node's state folder, whose contents are kept, and `self` is the node's id.
 * Returns ERR_DAMAGED if the log is damaged or ends before the state of `machine`, in which case
 * nothing was applied. Also returns ERR_IO, ERR_NO_MEMORY, or an error of the state machine. */
enum err consensus_replay(const char *folder, uint64_t self, const struct secret *secret,
                          const struct machine_ops *ops, void *machine, struct consensus_past *out,
                          struct complaint *complaint);

/* Works like consensus_replay, but applies no entry after the index `last`. The node may be running
 * if its consensus is suspended. Returns ERR_DAMAGED also if the log ends before `last`. */
enum err consensus_replay_until(const char *folder, uint64_t self, const struct secret *secret,
                                const struct machine_ops *ops, void *machine, uint64_t last,
                                struct consensus_past *out, struct complaint *complaint);

/* Sets *term to the term of the entry `index` in the log of a stopped node, or to 0 if the log does
 * not have that entry. The other parameters and the errors are those of consensus_replay. */
enum err consensus_read_term(const char *folder, uint64_t self, const struct secret *secret,
                             uint64_t index, uint64_t *term, struct complaint *complaint);

/* Creates the log of a new cluster whose only voter is `self`: the files log.db and watermark and
 * the folder snapshots/ in `folder`. The new log consists of a snapshot of `machine` and has no
 * entries. `index` must be the last index that `machine` has applied, and `term` must be at least
 * the term of the old log. Returns ERR_TOO_BIG, ERR_IO or ERR_NO_MEMORY, and ERR_BEHIND if
 * `machine` is at another index. */
enum err consensus_refound(const char *folder, const struct secret *secret,
                           const struct consensus_node *self, const struct machine_ops *ops,
                           void *machine, uint64_t index, uint64_t term,
                           struct complaint *complaint);
