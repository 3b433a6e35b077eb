#include "common/base/state/disk_budget.h"
#include "node/monitor/monitor_private.h"
#include "common/status/vitals.h"
#include "store/size.h"
#include <stdio.h>

/* A peer's disk figures are ignored if its report is older than this. */
#define REPORT_AGE_MS_MAX 10000

/* Estimates how large the replicated database (the directory) may grow on a peer of release 0.2.0,
 * which reports only its free bytes. The peer's database is assumed to be as large as this
 * node's. */
static uint64_t estimate_budget(struct node *node, uint64_t free_bytes)
{
	return disk_budget_directory(&(struct disk_usage){
		.free = free_bytes, .directory = directory_size(node->directory) });
}

static bool read_disk(struct node *node, const struct consensus_node *peer, struct space_disk *out)
{
	struct peer_report report;
	struct vitals vitals;
	const int64_t *numbers = vitals.numbers;
	if (!consensus_get_report(node->consensus, peer->id, &report) ||
	    clock_ms() - report.received_ms > REPORT_AGE_MS_MAX)
		return false;
	if (!vitals_unpack(report.data, report.size, &vitals) || numbers[VITAL_DISK_SIZE] <= 0 ||
	    numbers[VITAL_DISK_FREE] < 0)
		return false;

	out->free = (uint64_t)numbers[VITAL_DISK_FREE];
	out->directory_max = numbers[VITAL_DIRECTORY_MAX] < 0
	                             ? estimate_budget(node, out->free)
	                             : (uint64_t)numbers[VITAL_DIRECTORY_MAX];
	snprintf(out->name, sizeof out->name, "%s", peer->name);
	return true;
}

void peer_disks_update(struct node *node, const struct consensus_status *consensus)
{
	struct space_view view = { .is_learner = consensus->self.id && !consensus->self.voter,
		                   .peer_count = consensus->peer_count };
	for (size_t i = 0; i < consensus->peer_count; i++) {
		const struct consensus_node *peer = &consensus->peers[i].node;
		view.peer_voter_count += peer->voter;
		if (peer->voter && view.disk_count < VOTERS_MAX &&
		    read_disk(node, peer, &view.disks[view.disk_count]))
			view.disk_count++;
	}

	space_set_view(&node->space, &view);
}
