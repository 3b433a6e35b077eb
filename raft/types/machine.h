/* The state machine that consensus keeps in step on all nodes. */
#pragma once
#include "common/base/err.h"
#include "common/base/id.h"
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#define ENTRY_SIZE_MAX (16u << 20) /* bytes of data */

/* One committed entry, as the state machine sees it. */
struct committed {
	uint64_t index;
	int64_t time_ms;   /* the leader's wall clock when it was proposed */
	struct id request; /* the proposer's; a retry has the same */
	const uint8_t *data;
	size_t size;
};

/* What consensus keeps in step. Called on the raft thread except where said. Applying is
 * deterministic and never fails for reasons of content; ERR_IO suspends consensus, any other error
 * stops the process. */
struct machine_ops {
	/* Highest index whose effect survives a crash of this process. */
	uint64_t (*applied)(void *machine);
	enum err (*apply)(void *machine, const struct committed *entry);
	/* End of a batch of applies: make them visible together, before proposers are told. `index`
	 * may be higher than the last entry's (entries that are the engine's own). */
	enum err (*flush)(void *machine, uint64_t index);
	/* Bytes that a copy of itself takes, about. Cheap, any thread. NULL: few. */
	uint64_t (*size)(void *machine);
	/* Bytes of entries that its disk has room for, after the last snapshot and again behind it.
	 * Cheap. NULL: any number. */
	uint64_t (*log_size_max)(void *machine);
	/* On the snapshot thread: a copy of itself as of one index, written to `path` (a new file).
	 * ERR_TOO_BIG: larger than the nodes take. */
	enum err (*snapshot)(void *machine, const char *path, uint64_t *index);
	/* Becomes what the file says, which is the state as of `index`. */
	enum err (*restore)(void *machine, const char *path, uint64_t index);
	/* After a failed write, its own or another: forgets the unfinished batch, and serves
	 * readers as of `applied`. If its own write failed, the complaint says why. May be NULL, as
	 * may the next two. */
	enum err (*suspend)(void *machine, struct complaint *complaint);
	/* Before it is written to again: makes durable what a failed sync has left in doubt.
	 * ERR_IO: not yet. */
	enum err (*resume)(void *machine, struct complaint *complaint);
	/* An index at or above that of the last entry that took something back, such as a key or a
	 * login. NULL: any entry may have. */
	uint64_t (*revoked)(void *machine);
	/* Is that node a witness, as far as is applied here? A witness serves no application.
	 * Cheap. NULL: no node is. */
	bool (*is_witness)(void *machine, uint64_t id);
};
