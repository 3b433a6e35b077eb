/* The limit of the directory's size: the lowest of the voters' disk budgets
 * (common/base/state/disk_budget.h). Every change that stores an object reserves its bytes here
 * before it is proposed. All functions are for any thread. */
#pragma once
#include "common/base/clock.h"
#include "common/base/err.h"
#include "raft/types/node.h"
#include <pthread.h>

struct node;

/* One node's disk, in bytes. */
struct space_disk {
	uint64_t free, directory_max;
	char name[IDENTITY_NAME_MAX + 1];
};

/* The cluster as the monitor saw it last. All zero: a single voter. */
struct space_view {
	bool is_learner;                     /* this node */
	size_t peer_count, peer_voter_count; /* of the configuration */
	/* of the other voters, as far as they have reported lately */
	struct space_disk disks[VOTERS_MAX];
	size_t disk_count;
};

struct space {
	pthread_mutex_t lock;
	pthread_cond_t released;
	struct space_view view;
	uint64_t reserved; /* bytes */
	uint64_t ample;    /* bytes: the limit as it was last measured, less a wide margin */
	deadline_ms ample_until_ms;
	_Atomic uint64_t recent_limit; /* bytes */
	_Atomic deadline_ms recent_until_ms;
};

void space_init(struct space *space);
void space_finish(struct space *space);
void space_set_view(struct space *space, const struct space_view *view);

/* The disk that limits the directory; NULL if none does. `own` is NULL if unknown. A voter whose
 * disk is already full is as good as down: it does not count while the others are a majority.
 * Pure. */
const struct space_disk *space_find_least(const struct space_view *view,
                                          const struct space_disk *own);
/* The same of this node's disk now and the last view. Without a limit directory_max is
 * UINT64_MAX. */
struct space_disk space_measure_least(struct node *node);
/* Its directory_max, measured at most a second ago. */
uint64_t space_get_recent_limit(struct node *node);

/* Reserves room for a log entry of `size` bytes; waits while too many others are reserved. An entry
 * that replaces an object without growing it may exceed the limit by an eighth, so that a key can
 * still be restricted. ERR_TOO_BIG: no room; ERR_BUSY at the deadline. After ERR_OK call
 * space_release, once the entry is applied here. */
enum err space_reserve(struct node *node, uint64_t size, bool grows, deadline_ms deadline);
void space_release(struct node *node, uint64_t size);
