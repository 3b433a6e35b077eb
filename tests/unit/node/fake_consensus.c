#include "tests/unit/node/fake_consensus.h"
#include "store/events.pb-c.h"
#include "store/level.h"
#include "raft/repair.h"
#include <pthread.h>
#include <stdatomic.h>
#include <stdlib.h>
#include <string.h>

#define LOST_MAX 64

struct lost {
	struct id request;
	uint8_t *data;
	size_t size;
};

struct consensus {
	const struct machine_ops *ops;
	void *machine;
	uint64_t self;
	_Atomic uint64_t applied;
};

static struct {
	pthread_mutex_t lock;
	_Atomic bool no_majority; /* consensus_barrier reads it without the lock */
	_Atomic bool is_suspended, defers, is_behind;
	_Atomic int64_t disk_stall_ms;
	bool out_of_contact, never_settles, stopped_in_time;
	uint64_t heard, settled, since;
	unsigned barriers, waits;
	struct consensus_node self;
	struct consensus_peer peers[NODES_MAX];
	size_t peer_count;
	struct consensus *consensus;
	struct lost lost[LOST_MAX];
	size_t lost_count;
	void (*before)(void *context), (*with_barrier)(void *context);
	void *context, *barrier_context;
	bool (*settle_hook)(void);
	void (*wait_hook)(void);
	deadline_ms deadline;
	unsigned proposals;
} fake = { .lock = PTHREAD_MUTEX_INITIALIZER };

void fake_majority(bool there_is_one)
{
	pthread_mutex_lock(&fake.lock);
	fake.no_majority = !there_is_one;
	pthread_mutex_unlock(&fake.lock);
}

void fake_before_next(void (*deed)(void *context), void *context)
{
	pthread_mutex_lock(&fake.lock);
	fake.before = deed;
	fake.context = context;
	pthread_mutex_unlock(&fake.lock);
}

void fake_with_settle(bool (*hook)(void))
{
	fake.settle_hook = hook;
}

void fake_with_wait(void (*hook)(void))
{
	fake.wait_hook = hook;
}

void fake_with_barrier(void (*deed)(void *context), void *context)
{
	pthread_mutex_lock(&fake.lock);
	fake.with_barrier = deed;
	fake.barrier_context = context;
	pthread_mutex_unlock(&fake.lock);
}

void fake_contact(bool in_contact)
{
	pthread_mutex_lock(&fake.lock);
	fake.out_of_contact = !in_contact;
	pthread_mutex_unlock(&fake.lock);
}

void fake_hear(uint64_t index)
{
	pthread_mutex_lock(&fake.lock);
	fake.heard = index;
	pthread_mutex_unlock(&fake.lock);
}

void fake_settles(bool they_do)
{
	pthread_mutex_lock(&fake.lock);
	fake.never_settles = !they_do;
	pthread_mutex_unlock(&fake.lock);
}

unsigned fake_barriers(void)
{
	pthread_mutex_lock(&fake.lock);
	unsigned barriers = fake.barriers;
	pthread_mutex_unlock(&fake.lock);
	return barriers;
}

unsigned fake_waits(void)
{
	pthread_mutex_lock(&fake.lock);
	unsigned waits = fake.waits;
	pthread_mutex_unlock(&fake.lock);
	return waits;
}

void fake_peer(uint64_t id, const char *name)
{
	pthread_mutex_lock(&fake.lock);
	fake.peers[0] = (struct consensus_peer){ .node = { .id = id, .voter = true }, .heard_ms_ago = -1 };
	strcpy(fake.peers[0].node.name, name);
	fake.peer_count = id != 0;
	pthread_mutex_unlock(&fake.lock);
}

uint64_t fake_settled(void)
{
	pthread_mutex_lock(&fake.lock);
	uint64_t index = fake.settled;
	pthread_mutex_unlock(&fake.lock);
	return index;
}

deadline_ms fake_deadline(void)
{
	pthread_mutex_lock(&fake.lock);
	deadline_ms deadline = fake.deadline;
	pthread_mutex_unlock(&fake.lock);
	return deadline;
}

unsigned fake_proposals(void)
{
	pthread_mutex_lock(&fake.lock);
	unsigned proposals = fake.proposals;
	pthread_mutex_unlock(&fake.lock);
	return proposals;
}

static atomic_uint transfers;
static atomic_bool declines;

bool fake_declines(void)
{
	return atomic_load(&declines);
}

void consensus_decline(struct consensus *consensus, bool would_rather_not)
{
	(void)consensus;
	atomic_store(&declines, would_rather_not);
}

bool fake_stopped_in_time(void)
{
	return fake.stopped_in_time;
}

unsigned fake_transfers(void)
{
	return atomic_load(&transfers);
}

enum err consensus_start(const struct consensus_config *config, struct consensus **out, struct complaint *complaint)
{
	(void)complaint;
	struct consensus *consensus = calloc(1, sizeof *consensus);
	if (!consensus)
		return ERR_NO_MEMORY;
	consensus->ops = config->machine_ops;
	consensus->machine = config->machine;
	consensus->self = config->self;
	consensus->applied = consensus->ops->applied(consensus->machine);
	fake.consensus = consensus;
	fake.no_majority = fake.out_of_contact = fake.never_settles = false;
	fake.is_suspended = fake.defers = fake.is_behind = false;
	fake.disk_stall_ms = 0;
	fake.heard = fake.settled = 0;
	fake.peer_count = 0;
	for (size_t i = 0; i < config->founder_count; i++)
		if (config->founders[i].id == config->self)
			fake.self = config->founders[i];
	fake.proposals = 0;
	*out = consensus;
	return ERR_OK;
}

void consensus_stop(struct consensus *consensus, deadline_ms deadline)
{
	fake.stopped_in_time = !deadline_passed(deadline);
	while (fake.lost_count)
		free(fake.lost[--fake.lost_count].data);
	fake.consensus = NULL;
	free(consensus);
}

static _Atomic uint32_t level_max = LEVEL_KNOWN;

void fake_limit_level(uint32_t level)
{
	level_max = level;
}

static bool is_above_limit(const void *data, size_t size)
{
	Craton__Event *event = craton__event__unpack(NULL, size, data);
	bool is_above = event && event->level > level_max;
	if (event)
		craton__event__free_unpacked(event, NULL);
	return is_above;
}

static void note_event(const void *data, size_t size)
{
	Craton__Event *event = craton__event__unpack(NULL, size, data);
	fake.since = event ? event->since : 0;
	if (event)
		craton__event__free_unpacked(event, NULL);
}

uint64_t fake_since(void)
{
	return fake.since;
}

static void apply_locked(struct consensus *consensus, const struct id *request, const void *data, size_t size)
{
	struct committed entry = { .index = consensus->applied + 1, .time_ms = clock_wall_ms(), .request = *request,
	                           .data = data, .size = size };
	if (consensus->ops->apply(consensus->machine, &entry) != ERR_OK ||
	    consensus->ops->flush(consensus->machine, entry.index) != ERR_OK)
		abort();
	atomic_store(&consensus->applied, entry.index);
}

static void lose_locked(const struct id *request, const void *data, size_t size)
{
	struct lost *lost = &fake.lost[fake.lost_count++];
	if (fake.lost_count == LOST_MAX)
		abort();
	*lost = (struct lost){ .request = *request, .data = malloc(size), .size = size };
	memcpy(lost->data, data, size);
}

void fake_commit_what_was_lost(void)
{
	pthread_mutex_lock(&fake.lock);
	for (size_t i = 0; i < fake.lost_count; i++) {
		apply_locked(fake.consensus, &fake.lost[i].request, fake.lost[i].data, fake.lost[i].size);
		free(fake.lost[i].data);
	}
	fake.lost_count = 0;
	pthread_mutex_unlock(&fake.lock);
}

enum err consensus_propose(struct consensus *consensus, const struct id *request, const void *data, size_t size,
                           deadline_ms deadline, uint64_t *index)
{
	if (is_above_limit(data, size))
		return ERR_TIMEOUT;
	pthread_mutex_lock(&fake.lock);
	fake.deadline = deadline;
	void (*before)(void *) = fake.before;
	void *context = fake.context;
	fake.before = NULL;
	fake.proposals++;
	note_event(data, size);
	pthread_mutex_unlock(&fake.lock);
	if (before)
		before(context);
	pthread_mutex_lock(&fake.lock);
	bool lost = fake.no_majority;
	if (lost)
		lose_locked(request, data, size);
	else
		apply_locked(consensus, request, data, size);
	*index = consensus->applied;
	pthread_mutex_unlock(&fake.lock);
	return lost ? ERR_TIMEOUT : ERR_OK;
}

enum err consensus_wait(struct consensus *consensus, uint64_t index, deadline_ms deadline)
{
	(void)deadline;
	pthread_mutex_lock(&fake.lock);
	fake.waits++;
	pthread_mutex_unlock(&fake.lock);
	if (fake.wait_hook)
		fake.wait_hook();
	return index <= atomic_load(&consensus->applied) ? ERR_OK : ERR_TIMEOUT;
}

bool consensus_leads(struct consensus *consensus)
{
	(void)consensus;
	return true;
}

uint64_t consensus_applied(struct consensus *consensus)
{
	return atomic_load(&consensus->applied);
}

enum err consensus_barrier(struct consensus *consensus, deadline_ms deadline, uint64_t *index)
{
	(void)deadline;
	pthread_mutex_lock(&fake.lock);
	fake.barriers++;
	void (*deed)(void *) = fake.with_barrier;
	void *context = fake.barrier_context;
	fake.with_barrier = NULL;
	pthread_mutex_unlock(&fake.lock);
	if (deed)
		deed(context);
	if (!fake.no_majority)
		fake_commit_what_was_lost();
	*index = atomic_load(&consensus->applied);
	return fake.no_majority ? ERR_TIMEOUT : ERR_OK;
}

bool consensus_in_contact(struct consensus *consensus)
{
	(void)consensus;
	pthread_mutex_lock(&fake.lock);
	bool in_contact = !fake.no_majority && !fake.out_of_contact;
	pthread_mutex_unlock(&fake.lock);
	return in_contact;
}

enum err consensus_read_settled(struct consensus *consensus, deadline_ms deadline, uint64_t *index)
{
	return consensus_barrier(consensus, deadline, index);
}

void fake_suspend(bool is_suspended, bool defers)
{
	fake_majority(!is_suspended);
	fake.is_suspended = is_suspended;
	fake.defers = defers;
}

bool consensus_is_suspended(struct consensus *consensus, struct complaint *why)
{
	(void)consensus;
	complaint_set(why, "%s", fake.is_suspended ? "log.db: the disk is full" : "");
	return fake.is_suspended;
}

bool consensus_defers(struct consensus *consensus)
{
	(void)consensus;
	return fake.defers;
}

int64_t consensus_get_disk_stall_ms(struct consensus *consensus)
{
	(void)consensus;
	return fake.disk_stall_ms;
}

void fake_hang_disk(int64_t stall_ms, bool defers)
{
	fake.disk_stall_ms = stall_ms;
	fake.defers = defers;
}

bool consensus_is_behind(struct consensus *consensus)
{
	(void)consensus;
	return fake.is_behind;
}

void fake_fall_behind(bool is_behind)
{
	fake.is_behind = is_behind;
}

bool consensus_has_majority(struct consensus *consensus)
{
	return consensus_in_contact(consensus);
}

uint64_t consensus_heard(struct consensus *consensus)
{
	uint64_t applied = consensus_applied(consensus);
	pthread_mutex_lock(&fake.lock);
	uint64_t heard = fake.heard > applied ? fake.heard : applied;
	pthread_mutex_unlock(&fake.lock);
	return heard;
}

enum err consensus_settle(struct consensus *consensus, uint64_t index, deadline_ms deadline)
{
	(void)consensus, (void)deadline;
	if (fake.settle_hook && !fake.settle_hook())
		return ERR_TIMEOUT;

	pthread_mutex_lock(&fake.lock);
	enum err err = fake.no_majority || fake.never_settles ? ERR_TIMEOUT : ERR_OK;
	if (err == ERR_OK)
		fake.settled = index;
	pthread_mutex_unlock(&fake.lock);
	return err;
}

enum err consensus_settle_object(struct consensus *consensus, uint64_t index, deadline_ms deadline)
{
	return consensus_settle(consensus, index, deadline);
}

enum err consensus_spread(struct consensus *consensus, uint64_t index, deadline_ms deadline)
{
	return consensus_settle(consensus, index, deadline);
}

enum err consensus_transfer(struct consensus *consensus, uint64_t to, deadline_ms deadline, struct complaint *complaint)
{
	(void)consensus, (void)to, (void)deadline;
	atomic_fetch_add(&transfers, 1);
	return complain(complaint, ERR_REFUSED, "there is nobody else");
}

enum err consensus_snapshot(struct consensus *consensus, deadline_ms deadline, uint64_t *index)
{
	(void)deadline;
	*index = atomic_load(&consensus->applied);
	return ERR_OK;
}

enum err consensus_check_log(struct consensus *consensus, deadline_ms deadline, struct complaint *complaint)
{
	(void)consensus, (void)deadline, (void)complaint;
	return ERR_OK;
}

enum err consensus_check_snapshot(struct consensus *consensus, copy_checker *check, void *context, struct complaint *complaint)
{
	(void)consensus, (void)check, (void)context, (void)complaint;
	return ERR_OK;
}

void consensus_renew_snapshot(struct consensus *consensus, deadline_ms deadline)
{
	(void)consensus, (void)deadline;
}

void consensus_status(struct consensus *consensus, struct consensus_status *out)
{
	uint64_t applied = atomic_load(&consensus->applied);
	*out = (struct consensus_status){ .role = ROLE_LEADER, .term = 1, .last_index = applied, .commit_index = applied,
	                                  .applied_index = applied, .leader = consensus->self };
	pthread_mutex_lock(&fake.lock);
	out->self = fake.self;
	memcpy(out->peers, fake.peers, sizeof out->peers);
	out->peer_count = fake.peer_count;
	pthread_mutex_unlock(&fake.lock);
}

/* ------------------------------------------------------------------ the configuration, which follows at once */

static struct consensus_peer *find_peer_locked(uint64_t id)
{
	for (size_t i = 0; i < fake.peer_count; i++)
		if (fake.peers[i].node.id == id)
			return &fake.peers[i];
	return NULL;
}

enum err consensus_add(struct consensus *consensus, const struct consensus_node *node, deadline_ms deadline, struct complaint *complaint)
{
	(void)consensus, (void)deadline;
	pthread_mutex_lock(&fake.lock);
	bool is_new = !find_peer_locked(node->id) && fake.peer_count < NODES_MAX;
	if (is_new)
		fake.peers[fake.peer_count++] = (struct consensus_peer){ .node = *node, .connected = true };
	pthread_mutex_unlock(&fake.lock);
	return is_new ? ERR_OK : complain(complaint, ERR_REFUSED, "it is a member already");
}

enum err consensus_promote(struct consensus *consensus, uint64_t id, deadline_ms deadline, struct complaint *complaint)
{
	(void)consensus, (void)deadline;
	pthread_mutex_lock(&fake.lock);
	struct consensus_peer *peer = find_peer_locked(id);
	if (peer)
		peer->node.voter = true;
	pthread_mutex_unlock(&fake.lock);
	return peer ? ERR_OK : complain(complaint, ERR_NOT_FOUND, "it is no member");
}

enum err consensus_remove(struct consensus *consensus, uint64_t id, deadline_ms deadline, struct complaint *complaint)
{
	(void)consensus, (void)deadline;
	pthread_mutex_lock(&fake.lock);
	struct consensus_peer *peer = find_peer_locked(id);
	if (peer)
		*peer = fake.peers[--fake.peer_count];
	pthread_mutex_unlock(&fake.lock);
	return peer ? ERR_OK : complain(complaint, ERR_NOT_FOUND, "it is no member");
}

void consensus_redirect(struct consensus *consensus, uint64_t id, const struct address *address)
{
	(void)consensus, (void)id, (void)address;
}

enum err consensus_probe(struct consensus *consensus, const struct address *address, char name[IDENTITY_NAME_MAX + 1])
{
	(void)consensus, (void)address;
	name[0] = '\0';
	return ERR_CLOSED;
}

void consensus_publish_report(struct consensus *consensus, const struct peer_report *report)
{
	(void)consensus, (void)report;
}

bool consensus_get_report(struct consensus *consensus, uint64_t id, struct peer_report *out)
{
	(void)consensus, (void)id, (void)out;
	return false;
}

enum err consensus_move(struct consensus *consensus, uint64_t id, const struct address *address, deadline_ms deadline, struct complaint *complaint)
{
	(void)consensus, (void)deadline;
	pthread_mutex_lock(&fake.lock);
	struct consensus_peer *peer = find_peer_locked(id);
	struct consensus_node *node = id == fake.self.id ? &fake.self : peer ? &peer->node : NULL;
	if (node)
		node->address = *address;
	pthread_mutex_unlock(&fake.lock);
	return node ? ERR_OK : complain(complaint, ERR_NOT_FOUND, "it is no member");
}
