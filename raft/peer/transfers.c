/* Snapshots on their way to and from a node. A large one takes hours on a slow line: so what has
 * come of it outlives the connection. */
#include "raft/peer/peers_private.h"
#include "common/base/log/log.h"
#include <inttypes.h>

/* Until then the sending end keeps a file of which the receiving end may have a part; by then the
 * cluster has newer ones. */
#define BROKEN_MS (10 * 60 * 1000)
/* A snapshot that was sent whole is checked and restored at this speed, at least: another one would
 * only be in its way. Bytes a millisecond. */
#define RESTORED_PER_MS 8192

/* ------------------------------------------------------------------ sending */

void peers_send_snapshot(struct peers *peers, uint64_t to, const struct message *install,
                         const char *path)
{
	struct peer *peer = peers_find(peers, to);
	if (!peer)
		return;
	enum err err = ERR_OK;
	peer_want(peer);
	pthread_mutex_lock(&peer->lock);
	if (!peer->snapshot && clock_ms() >= peer->snapshot_restored_ms) {
		err = snapshot_source_open(path, install, &peer->snapshot);
		if (err != ERR_OK)
			log_warn("raft", "snapshot not sent file=%s err=%s", path, err_name(err));
		peer_wake_locked(peer);
	}
	pthread_mutex_unlock(&peer->lock);

	if (err != ERR_OK)
		peers->config.snapshot_unusable(peers->config.context);
}

bool peer_check_snapshot(struct peer *peer, struct snapshot_source *snapshot)
{
	const struct peers_config *config = &peer->peers->config;
	enum err err = snapshot_source_check(snapshot, config->snapshots);
	if (err == ERR_OK || err == ERR_BUSY)
		return err == ERR_OK;

	peer_end_snapshot(peer);
	config->snapshot_unusable(config->context);
	return false;
}

/* What the last connection has left behind goes on, though there may be a newer snapshot by now. */
struct snapshot_source *peer_begin_snapshot(struct peer *peer, struct greeted *with,
                                            struct snapshot_source *wanted)
{
	struct snapshot_place place = with->received;
	struct snapshot_source *broken = peer->broken_snapshot, *chosen = wanted;
	bool goes_on = broken && snapshot_source_resume(broken, wanted, &place);
	if (goes_on) {
		chosen = broken;
		broken = wanted;
	} else {
		goes_on = snapshot_source_resume(wanted, wanted, &place);
	}
	peer->broken_snapshot = NULL;
	with->received = (struct snapshot_place){ 0 };
	pthread_mutex_lock(&peer->lock);
	peer->snapshot = chosen;
	pthread_mutex_unlock(&peer->lock);
	snapshot_source_close(broken);
	if (goes_on)
		log_info("raft",
		         "snapshot transfer resumed to=%" PRIu64 " index=%" PRIu64
		         " sent_mib=%" PRIu64 " size_mib=%" PRIu64,
		         peer->id, place.index, place.offset >> 20, place.size >> 20);
	return chosen;
}

void peer_end_snapshot(struct peer *peer)
{
	pthread_mutex_lock(&peer->lock);
	struct snapshot_source *snapshot = peer->snapshot;
	peer->snapshot = NULL;
	peer->snapshot_restored_ms = clock_ms() +
	                             (int64_t)(snapshot_source_size(snapshot) / RESTORED_PER_MS);
	pthread_mutex_unlock(&peer->lock);
	snapshot_source_close(snapshot);
}

void peer_break_snapshot(struct peer *peer)
{
	pthread_mutex_lock(&peer->lock);
	struct snapshot_source *snapshot = peer->snapshot;
	peer->snapshot = NULL;
	peer->snapshot_restored_ms = 0;
	pthread_mutex_unlock(&peer->lock);
	if (!snapshot)
		return;
	snapshot_source_close(peer->broken_snapshot);
	peer->broken_snapshot = snapshot;
	peer->broken_ms = clock_ms();
}

void peer_forget_broken(struct peer *peer, bool at_once)
{
	if (!peer->broken_snapshot || (!at_once && clock_ms() - peer->broken_ms < BROKEN_MS))
		return;
	snapshot_source_close(peer->broken_snapshot);
	peer->broken_snapshot = NULL;
}

/* ------------------------------------------------------------------ receiving */

struct snapshot_place peers_received(void *context, uint64_t id)
{
	struct peer *peer = peers_find(context, id);
	if (!peer)
		return (struct snapshot_place){ 0 };
	pthread_mutex_lock(&peer->sink_lock);
	struct snapshot_place place = snapshot_sink_place(&peer->sink);
	pthread_mutex_unlock(&peer->sink_lock);
	return place;
}

/* Files under way from nodes other than `sender` (may be NULL), up to that index. */
static void forget_received(struct peers *peers, const struct peer *sender, uint64_t index)
{
	struct peer *all[PEERS_MAX];
	size_t count = peers_list(peers, all);
	for (size_t i = 0; i < count; i++) {
		if (all[i] == sender)
			continue;
		pthread_mutex_lock(&all[i]->sink_lock);
		if (snapshot_sink_place(&all[i]->sink).index <= index)
			snapshot_sink_finish(&all[i]->sink);
		all[i]->sends_snapshot = snapshot_sink_place(&all[i]->sink).size > 0;
		pthread_mutex_unlock(&all[i]->sink_lock);
	}
}

void peers_forget_received(struct peers *peers, uint64_t index)
{
	forget_received(peers, NULL, index);
}

enum err peer_take_piece(struct peer *peer, const struct link_frame *frame, struct message *install,
                         char **path)
{
	pthread_mutex_lock(&peer->sink_lock);
	bool was_idle = snapshot_sink_place(&peer->sink).size == 0;
	enum err err = snapshot_sink_add(&peer->sink, frame->payload, frame->size, install, path);
	peer->sends_snapshot = snapshot_sink_place(&peer->sink).size > 0;
	bool has_begun = was_idle && peer->sends_snapshot;
	pthread_mutex_unlock(&peer->sink_lock);
	if (has_begun) /* only one node leads */
		forget_received(peer->peers, peer, UINT64_MAX);
	return err;
}
