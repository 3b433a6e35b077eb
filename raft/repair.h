/* Checks of the log and the snapshot of a running node, and the repair of the snapshot. One thread
 * at a time may call these functions. */
#pragma once
#include "raft/consensus.h"

/* Reads the whole log from the disk and checks it, as at a start. New entries wait until it ends.
 * Returns ERR_OK if it is sound. Damage is reported to consensus_config.report_damage before the
 * call fails. */
enum err consensus_check_log(struct consensus *consensus, deadline_ms deadline,
                             struct complaint *complaint);

/* Checks an unpacked snapshot, like machine_ops.check_copy. */
typedef enum err copy_checker(void *context, const char *path, uint64_t index,
                              struct complaint *complaint);

/* Reads the node's snapshot from the disk, and checks its HMAC. Returns ERR_DAMAGED if it is
 * altered, unreadable or missing, and ERR_OK if the node has taken none yet.
 *
 * An older release may have put a damaged state under a valid HMAC. So unless `check` is NULL, it
 * is called for a snapshot whose contents this process has not checked yet. */
enum err consensus_check_snapshot(struct consensus *consensus, copy_checker *check, void *context,
                                  struct complaint *complaint);

/* Begins to replace the snapshot by a new copy of the state machine, and waits at most until the
 * deadline. consensus_check_snapshot tells later whether that has worked. */
void consensus_renew_snapshot(struct consensus *consensus, deadline_ms deadline);
