/* The interface between consensus and the replicated state machine. Consensus applies the same
 * committed entries in the same order on every node. In cratond, the state machine is the directory
 * (store/directory.h). */
#pragma once
#include "common/base/err.h"
#include "common/base/id.h"
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

/* The most data that one log entry may carry, in bytes. */
#define ENTRY_SIZE_MAX (16u << 20)

/* One committed log entry, as the state machine sees it. */
struct committed {
	uint64_t index;

	/* The leader's wall clock time when the entry was proposed. */
	int64_t time_ms;

	/* The request id that the proposer gave the entry. A retry has the same id, so the state
	 * machine can recognise it. */
	struct id request;

	const uint8_t *data;
	size_t size;
};

/* The functions that a state machine provides to consensus. They run on the raft thread, unless
 * their comment says otherwise. Applying an entry must be deterministic, and must never fail
 * because of the entry's contents. ERR_IO suspends consensus until the disk works again. Any other
 * error stops the process, unless `is_damaged` explains it. */
struct machine_ops {
	/* Returns the highest log index whose effect would survive a crash of this process. */
	uint64_t (*applied)(void *machine);

	/* Applies one entry as part of the current batch, which `flush` ends. */
	enum err (*apply)(void *machine, const struct committed *entry);

	/* Ends a batch of `apply` calls and makes their effects visible together. Proposers learn
	 * their results only afterwards. `index` is the new applied index. It may exceed that of
	 * the last applied entry, because Raft's internal entries are not passed to `apply`. */
	enum err (*flush)(void *machine, uint64_t index);

	/* Returns the approximate size in bytes of a snapshot of the state machine. The function
	 * must be cheap, and any thread may call it. If it is NULL, the size counts as small. */
	uint64_t (*size)(void *machine);

	/* Returns how many bytes of log entries the disk has room for. The limit applies once to
	 * the entries after the last snapshot, and once to the older entries that are kept for slow
	 * followers. The function must be cheap. If it is NULL, the disk sets no limit. */
	uint64_t (*log_size_max)(void *machine);

	/* Writes a consistent copy of the state machine to the new file `path`, and sets `*index`
	 * to the last log index that the copy includes. It runs on the snapshot thread. Returns
	 * ERR_TOO_BIG if the copy is larger than the nodes accept. */
	enum err (*snapshot)(void *machine, const char *path, uint64_t *index);

	/* Checks the copy in the file `path`, which should hold the state as of the log index
	 * `index`. Returns ERR_DAMAGED if `restore` would. It runs on the snapshot thread. This
	 * pointer may be NULL. */
	enum err (*check_copy)(void *machine, const char *path, uint64_t index,
	                       struct complaint *complaint);

	/* Returns true if the state machine has found damage in its files, and describes it in
	 * `what`. Consensus is then suspended until the damage is repaired. Any thread may call the
	 * function, and it must be cheap if `what` is NULL. This pointer may be NULL. */
	bool (*is_damaged)(void *machine, struct complaint *what);

	/* Replaces the whole state with the snapshot in the file `path`, which holds the state as
	 * of the log index `index`. */
	enum err (*restore)(void *machine, const char *path, uint64_t index);

	/* Discards the unfinished batch after a disk write has failed, in the state machine or
	 * elsewhere in the node. Readers then see the state at the index that `applied` returns. If
	 * the state machine's own write failed, the function puts the reason into `complaint`. This
	 * pointer may be NULL. */
	enum err (*suspend)(void *machine, struct complaint *complaint);

	/* Prepares the state machine for new writes after `suspend`. It makes durable any data that
	 * a failed sync has left in doubt. Returns ERR_IO if the disk does not work yet. This
	 * pointer may be NULL. */
	enum err (*resume)(void *machine, struct complaint *complaint);

	/* Returns an index at or above that of the last entry that revoked something, for example
	 * by destroying a key or ending a login. If this pointer is NULL, consensus assumes that
	 * any entry may have done so. */
	uint64_t (*revoked)(void *machine);

	/* Returns true if the entries applied so far say that the node `id` is a witness, which has
	 * no token and serves no application. The function must be cheap. If it is NULL, no node is
	 * a witness. */
	bool (*is_witness)(void *machine, uint64_t id);
};
