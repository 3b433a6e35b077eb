#include "tools/kmip/roster.h"
#include "common/base/log/log.h"
#include "common/base/log/reminder.h"
#include "common/base/wait.h"
#include <sys/socket.h>
#include <unistd.h>

/* a flood from the client's own host cannot evict its handshake sooner */
#define HANDSHAKE_GRACE_MS 500

static size_t count_share(const struct roster_entry *entries, size_t count,
                          const struct roster_entry *newcomer, uint64_t owner)
{
	size_t share = newcomer->owner == owner;
	for (size_t i = 0; i < count; i++)
		share += entries[i].stage == newcomer->stage && entries[i].owner == owner;
	return share;
}

struct roster_entry *roster_choose(struct roster_entry *entries, size_t count,
                                   const struct roster_entry *newcomer, int64_t now_ms)
{
	struct roster_entry *chosen = NULL;
	size_t own = count_share(entries, count, newcomer, newcomer->owner), most = 0;
	for (struct roster_entry *entry = entries; entry < entries + count; entry++) {
		size_t share = entry->stage == newcomer->stage
		                       ? count_share(entries, count, newcomer, entry->owner)
		                       : 0;
		bool gives_way = entry->idle_ms <= now_ms ? share >= own : share > own;
		if (gives_way && (!chosen || share > most ||
		                  (share == most && entry->idle_ms < chosen->idle_ms))) {
			chosen = entry;
			most = share;
		}
	}
	return chosen;
}

void roster_init(struct roster *roster, size_t connections_max)
{
	*roster = (struct roster){ PTHREAD_MUTEX_INITIALIZER, PTHREAD_COND_INITIALIZER,
		                   connections_max, .capacity = connections_max + ROSTER_SPARE };
	roster->counts[ROSTER_FREE] = roster->capacity;
}

static void set_stage_locked(struct roster *roster, struct roster_entry *entry,
                             enum roster_stage stage)
{
	roster->counts[entry->stage]--;
	roster->counts[stage]++;
	entry->stage = stage;
}

/* `entry` becomes `newcomer` if its stage has a place, or a connection gives way. */
static bool place_locked(struct roster *roster, struct roster_entry *entry,
                         struct roster_entry newcomer, size_t limit)
{
	static struct seldom seldom;
	unsigned suppressed;
	if (roster->counts[newcomer.stage] >= limit) {
		if (seldom_may_tell(&seldom, &suppressed))
			log_warn("kmip", "KMIP limit reached of=%s limit=%zu",
			         newcomer.stage == ROSTER_ADMITTED ? "connections" : "handshakes",
			         limit);
		struct roster_entry *evicted = roster_choose(roster->entries, roster->capacity,
		                                             &newcomer, clock_ms());
		if (!evicted)
			return false;
		shutdown(evicted->fd, SHUT_RDWR);
		set_stage_locked(roster, evicted, ROSTER_EVICTED);
	}
	set_stage_locked(roster, entry, newcomer.stage);
	*entry = newcomer;
	return true;
}

struct roster_entry *roster_enter(struct roster *roster, int fd, uint64_t host)
{
	struct roster_entry newcomer = { ROSTER_HANDSHAKE, host, deadline_in(HANDSHAKE_GRACE_MS),
		                         fd },
			    *entry = roster->entries;
	pthread_mutex_lock(&roster->lock);
	while (roster->counts[ROSTER_FREE] && entry->stage != ROSTER_FREE)
		entry++;
	bool is_placed = roster->counts[ROSTER_FREE] &&
	                 place_locked(roster, entry, newcomer, ROSTER_HANDSHAKES_MAX);
	pthread_mutex_unlock(&roster->lock);
	return is_placed ? entry : NULL;
}

bool roster_admit(struct roster *roster, struct roster_entry *entry, uint64_t certificate)
{
	struct roster_entry newcomer = { ROSTER_ADMITTED, certificate, clock_ms(), entry->fd };
	pthread_mutex_lock(&roster->lock);
	bool is_placed = entry->stage == ROSTER_HANDSHAKE &&
	                 place_locked(roster, entry, newcomer, roster->connections_max);
	pthread_mutex_unlock(&roster->lock);
	return is_placed;
}

void roster_leave(struct roster *roster, struct roster_entry *entry)
{
	pthread_mutex_lock(&roster->lock);
	close(entry->fd);
	set_stage_locked(roster, entry, ROSTER_FREE);
	pthread_cond_signal(&roster->left);
	pthread_mutex_unlock(&roster->lock);
}

bool roster_is_empty(struct roster *roster)
{
	pthread_mutex_lock(&roster->lock);
	bool is_empty = roster->counts[ROSTER_FREE] == roster->capacity;
	pthread_mutex_unlock(&roster->lock);
	return is_empty;
}

bool roster_drain(struct roster *roster, deadline_ms deadline)
{
	pthread_mutex_lock(&roster->lock);
	for (size_t i = 0; i < roster->capacity; i++)
		if (roster->entries[i].stage != ROSTER_FREE)
			shutdown(roster->entries[i].fd, SHUT_RD);
	while (roster->counts[ROSTER_FREE] < roster->capacity &&
	       wait_until(&roster->left, &roster->lock, deadline))
		;
	bool is_empty = roster->counts[ROSTER_FREE] == roster->capacity;
	pthread_mutex_unlock(&roster->lock);
	return is_empty;
}
