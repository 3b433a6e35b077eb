#include "node/space.h"
#include "common/base/state/disk_budget.h"
#include "common/base/wait.h"
#include "node/node.h"
#include "store/size.h"
#include <stdio.h>

/* A disk with fewer free bytes than this counts as full. */
#define FULL_BELOW (UINT64_C(1) << 20)
/* The bytes that a log entry needs in the database besides its own size: the rows in the search
 * index, the record of its request, and the unused rest of a page. */
#define ENTRY_OVERHEAD 4096
/* Entries that are proposed but not yet applied may together take 1/WINDOW_PARTS of the directory's
 * size limit. They are limited because one commit may write them all to the nodes' Raft logs at
 * once. */
#define WINDOW_PARTS 8
#define AMPLE_MARGIN (UINT64_C(64) << 20)
#define AMPLE_MS 100
#define RECENT_MS 1000

void space_init(struct space *space)
{
	*space = (struct space){ .reserved = 0 };
	pthread_mutex_init(&space->lock, NULL);
	pthread_cond_init(&space->released, NULL);
}

void space_finish(struct space *space)
{
	pthread_cond_destroy(&space->released);
	pthread_mutex_destroy(&space->lock);
}

void space_set_view(struct space *space, const struct space_view *view)
{
	pthread_mutex_lock(&space->lock);
	space->view = *view;
	space->ample = 0;
	pthread_mutex_unlock(&space->lock);
}

/* ---- The limit */

const struct space_disk *space_find_least(const struct space_view *view,
                                          const struct space_disk *own)
{
	const struct space_disk *least = NULL, *full = NULL;
	size_t voter_count = view->peer_voter_count + !view->is_learner;
	size_t full_count = 0;

	for (size_t i = 0; i <= view->disk_count; i++) {
		/* This node's own disk comes last, and counts only if the node is a voter. */
		const struct space_disk *disk = NULL;
		if (i < view->disk_count)
			disk = &view->disks[i];
		else if (!view->is_learner)
			disk = own;
		if (!disk)
			continue;

		if (disk->free < FULL_BELOW) {
			full = disk;
			full_count++;
		} else if (!least || disk->directory_max < least->directory_max) {
			least = disk;
		}
	}

	return full && 2 * full_count >= voter_count ? full : least;
}

struct space_disk space_measure_least(struct node *node)
{
	struct disk_usage usage;
	bool is_known = disk_usage_measure(node->config->state_folder, &usage);
	struct space_disk own = { .free = usage.free,
		                  .directory_max = disk_budget_directory(&usage) };
	snprintf(own.name, sizeof own.name, "%s", node->config->name);

	pthread_mutex_lock(&node->space.lock);
	const struct space_disk *least = space_find_least(&node->space.view,
	                                                  is_known ? &own : NULL);
	struct space_disk result = { .directory_max = UINT64_MAX };
	if (least)
		result = *least;
	pthread_mutex_unlock(&node->space.lock);
	return result;
}

uint64_t space_get_recent_limit(struct node *node)
{
	struct space *space = &node->space;
	if (deadline_passed(space->recent_until_ms)) {
		space->recent_limit = space_measure_least(node).directory_max;
		space->recent_until_ms = deadline_in(RECENT_MS);
	}
	return space->recent_limit;
}

/* ---- Reservations */

/* Reserves `size` bytes. Nodes do not know each other's reservations, so the room that is left is
 * divided equally among them. The only node of a cluster takes half of it, because a large entry
 * also takes up space in the logs. Returns ERR_TOO_BIG if the entry cannot fit, and ERR_BUSY if it
 * must wait for other entries. */
static enum err try_reserve_locked(struct space *space, uint64_t size, uint64_t used,
                                   uint64_t limit)
{
	uint64_t shares = space->view.peer_count ? space->view.peer_count + 1 : 2;
	uint64_t share = (limit > used ? limit - used : 0) / shares;
	if (size > share)
		return ERR_TOO_BIG;
	if (space->reserved + size > share || space->reserved > limit / WINDOW_PARTS / shares)
		return ERR_BUSY;

	space->reserved += size;
	return ERR_OK;
}

/* Tries to reserve `size` bytes by a recent measurement of the disk, because a new one takes a
 * dozen system calls. That is good enough while the directory is far below its limit. If this
 * returns false, the caller measures again, so no entry is refused because of an old figure. */
static bool try_reserve_ample(struct node *node, uint64_t size)
{
	struct space *space = &node->space;
	pthread_mutex_lock(&space->lock);
	bool is_reserved = false;
	if (!deadline_passed(space->ample_until_ms)) {
		uint64_t used = directory_used(node->directory);
		enum err err = try_reserve_locked(space, size + ENTRY_OVERHEAD, used, space->ample);
		is_reserved = err == ERR_OK;
	}
	pthread_mutex_unlock(&space->lock);
	return is_reserved;
}

enum err space_reserve(struct node *node, uint64_t size, bool grows, deadline_ms deadline)
{
	struct space *space = &node->space;
	if (try_reserve_ample(node, size))
		return ERR_OK;

	uint64_t limit = space_measure_least(node).directory_max;
	uint64_t ample = limit > AMPLE_MARGIN ? limit - AMPLE_MARGIN : 0;
	if (!grows && limit < UINT64_MAX / 2)
		limit += limit / 8;

	pthread_mutex_lock(&space->lock);
	space->ample = ample;
	space->ample_until_ms = deadline_in(AMPLE_MS);

	enum err err;
	do
		err = try_reserve_locked(space, size + ENTRY_OVERHEAD,
		                         directory_used(node->directory), limit);
	while (err == ERR_BUSY && wait_until(&space->released, &space->lock, deadline));
	pthread_mutex_unlock(&space->lock);
	return err;
}

void space_release(struct node *node, uint64_t size)
{
	pthread_mutex_lock(&node->space.lock);
	node->space.reserved -= size + ENTRY_OVERHEAD;
	pthread_cond_broadcast(&node->space.released);
	pthread_mutex_unlock(&node->space.lock);
}
