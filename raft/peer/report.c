/* Reports: a few bytes that each node tells all others about itself, beside consensus. Only the
 * latest one is kept, and sent once on each connection. */
#include "raft/peer/peers_private.h"
#include <string.h>

void peers_publish_report(struct peers *peers, const struct peer_report *report)
{
	pthread_mutex_lock(&peers->lock);
	peers->report = *report;
	peers->report_number++;
	pthread_mutex_unlock(&peers->lock);
}

bool peers_copy_new_report(struct peers *peers, uint64_t *number, struct peer_report *out)
{
	if (*number == peers->report_number)
		return false;

	pthread_mutex_lock(&peers->lock);
	*out = peers->report;
	*number = peers->report_number;
	pthread_mutex_unlock(&peers->lock);
	return true;
}

/* A later version may append fields to its report. Bytes beyond PEER_REPORT_MAX are ignored. */
void peer_take_report(struct peer *peer, const struct link_frame *frame)
{
	pthread_mutex_lock(&peer->lock);
	peer->report.size = frame->size < PEER_REPORT_MAX ? frame->size : PEER_REPORT_MAX;
	peer->report.received_ms = clock_ms();
	memcpy(peer->report.data, frame->payload, peer->report.size);
	pthread_mutex_unlock(&peer->lock);
}

bool peers_get_report(struct peers *peers, uint64_t id, struct peer_report *out)
{
	struct peer *peer = peers_find(peers, id);
	if (!peer)
		return false;

	pthread_mutex_lock(&peer->lock);
	*out = peer->report;
	pthread_mutex_unlock(&peer->lock);
	return out->size;
}
