#include "common/base/log/log.h"
#include "node/monitor/monitor_private.h"
#include "common/status/vitals.h"

/* Returns the id of the domain's RSA key pair in the peer's token, or 0 if the peer has not
 * reported it. An old report is good enough, because a token keeps its pair. */
static int64_t read_pair_id(struct node *node, uint64_t peer)
{
	struct peer_report report;
	struct vitals vitals;
	if (!consensus_get_report(node->consensus, peer, &report) ||
	    !vitals_unpack(report.data, report.size, &vitals))
		return 0;
	return vitals.numbers[VITAL_PAIR_ID];
}

void peer_pairs_update(struct node *node, const struct consensus_status *consensus)
{
	if (node->config->is_witness)
		return;

	int64_t ids[NODES_MAX];
	for (size_t i = 0; i < consensus->peer_count; i++)
		ids[i] = read_pair_id(node, consensus->peers[i].node.id);

	if (domain_compare_pairs(node->domain, ids, consensus->peer_count))
		log_warn("node", "domain RSA pairs differ");
}
