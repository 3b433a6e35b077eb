/* A cluster is *superseded* once it was restored or recovered elsewhere while it still runs. If it
 * went on changing, each of the two would acknowledge keys that the other lacks.
 *
 * A node learns of the later era from its token (node/health/health_era.c), and puts it into an
 * event's field `later_era`. From that entry on, the directory refuses to change objects, slots and
 * PINs, with OUTCOME_SUPERSEDED. Keys stay in use, and backups and revocations go on.
 *
 * No event ends this state, because applications and backups may have seen the later era. A restore
 * or recovery does, since it begins a still later one. */
#pragma once
#include "store/directory.h"

/* Sets *out to the era that has superseded the cluster, or to 0. Any thread may call this. */
[[nodiscard]] enum err directory_read_later_era(struct directory *directory, uint64_t *out);

/* Records the event's `later_era`, and sets *is_refused to whether the event must not be applied.
 * Only the Raft thread calls this, inside the transaction that applies log entries. */
[[nodiscard]] enum err superseded_judge_event(struct directory *directory,
                                              const Craton__Event *event, bool *is_refused);
