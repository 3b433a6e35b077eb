#include "node/monitor/monitor_private.h"
#include "common/status/vitals.h"
#include <stdio.h>

/* A peer's disk figures are ignored if its report is older than this. */
#define REPORT_AGE_MS_MAX 10000

static bool read_disk(struct node *node, const struct consensus_node *peer, struct space_disk *out)
{
	struct peer_report report;
	struct vitals vitals;
	const int64_t *numbers = vitals.numbers;
	if (!consensus_get_report(node->consensus, peer->id, &report) ||
	    clock_ms() - report.received_ms > REPORT_AGE_MS_MAX)
		return false;
	if (!vitals_unpack(report.data, report.size, &vitals) || numbers[VITAL_DISK_SIZE] <= 0 ||
	    numbers[VITAL_DISK_FREE] < 0 || numbers[VITAL_DIRECTORY_MAX] < 0)
		return false;

	out->free = (uint64_t)numbers[VITAL_DISK_FREE];
	out->directory_max = (uint64_t)numbers[VITAL_DIRECTORY_MAX];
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
