/* Keeps the directory (the replicated database) small enough for the voters' disks. Its size limit
 * is the lowest of the voters' disk budgets (common/base/state/disk_budget.h). Every change that
 * stores an object reserves its bytes here before it is proposed. Any thread may call these
 * functions. */
#pragma once
#include "common/base/clock.h"
#include "common/base/err.h"
#include "raft/types/node.h"
#include <pthread.h>

struct node;

/* The disk that holds one node's state folder. */
struct space_disk {
	/* The free bytes on the disk, and the size in bytes up to which the directory may grow
	 * there. */
	uint64_t free, directory_max;

	/* The name of the node that has this disk. */
	char name[IDENTITY_NAME_MAX + 1];
};

/* The other nodes and their disks, as the monitor's thread last saw them. A view of all zeros
 * describes a cluster in which this node is the only one. */
struct space_view {
	/* True if this node does not vote. Its own disk then does not limit the directory. */
	bool is_learner;

	/* The number of other nodes in the Raft configuration, and how many of them vote. */
	size_t peer_count, peer_voter_count;

	/* The disks of those other voters that have reported recently. */
	struct space_disk disks[VOTERS_MAX];
	size_t disk_count;
};

/* This node's reservations of disk space. `lock` guards the fields that are not atomic. */
struct space {
	pthread_mutex_t lock;

	/* The condition that is signalled when a reservation is released. */
	pthread_cond_t released;

	struct space_view view;

	/* The bytes that are reserved for this node's changes which are not applied yet. */
	uint64_t reserved;

	/* The directory's last measured size limit in bytes, less a wide margin. Until
	 * `ample_until_ms`, a reservation that fits below it needs no new measurement of the
	 * disk. */
	uint64_t ample;
	deadline_ms ample_until_ms;

	/* The cached result of space_get_recent_limit in bytes, valid until `recent_until_ms`. */
	_Atomic uint64_t recent_limit;
	_Atomic deadline_ms recent_until_ms;
};

void space_init(struct space *space);
void space_finish(struct space *space);
void space_set_view(struct space *space, const struct space_view *view);

/* Returns the disk, among those of the voters, that allows the smallest size for the directory (the
 * replicated database), or NULL if no disk does. `own` is this node's disk, or NULL if that is
 * unknown. A voter whose disk is already full is treated as if it were down, so its disk is ignored
 * as long as the other voters are a majority. The function is pure. */
const struct space_disk *space_find_least(const struct space_view *view,
                                          const struct space_disk *own);

/* Measures this node's disk, and returns the disk that limits the directory's size, given the other
 * voters' last reports. If no disk limits it, the result has an empty name and a `directory_max` of
 * UINT64_MAX. */
struct space_disk space_measure_least(struct node *node);

/* Returns the directory's size limit in bytes, as space_measure_least found it at most a second
 * ago. */
uint64_t space_get_recent_limit(struct node *node);

/* Reserves disk space for a log entry of `size` bytes, and waits if too much is reserved for other
 * entries. `grows` is false for an entry that replaces an object without making it larger. Such an
 * entry may exceed the directory's limit by an eighth, so that a key can still be restricted when
 * the directory is full.
 *
 * Returns ERR_TOO_BIG if there is no room, and ERR_BUSY at the deadline. After ERR_OK the caller
 * must call space_release. */
enum err space_reserve(struct node *node, uint64_t size, bool grows, deadline_ms deadline);

/* Releases a reservation of space_reserve, with the same `size`. Call this once the entry is
 * applied on this node, or its proposal has failed. */
void space_release(struct node *node, uint64_t size);
