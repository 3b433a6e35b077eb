/* The leader is stopped at a chosen step of a proposal, or of a change of membership: killed, hung (and back later, not knowing), or cut off. Nothing else goes
 * wrong in these runs, so how long the proposer waits says how long an election and a retry take. */
#include "raft/driver/envelope.h"
#include "tests/sim/sim.h"

#define ROUNDS_MIN 2     /* a request may always wait for this many rounds of voting */
#define ROUNDS_MAX 6     /* random timers split a few votes in a hundred, so more splits in a row are no accident */
#define EARLY_MS 850     /* less than any election timeout leaves; a client takes a third of one to ask another node */

enum manner { KILLED, HUNG, CUT_OFF, MANNERS };
static const char *const steps[] = { "received", "saving", "saved", "sent", "committed", "applied", "answered" };
static const char *const manners[] = { "killed", "hung", "cut off" };

static struct {
	bool armed;
	enum stop_step step;
	enum manner manner;
	uint64_t request;        /* whose step it was; 0: nobody waits */
	int64_t struck_ms, next_ms;
	bool is_early;           /* the others have an early election */
	uint64_t term;           /* the stopped leader's term */
	uint64_t snapshots;      /* sent until then; one more may take longer than an election */
} stop = { .next_ms = 3000 };

static void cut_off(const struct sim_node *node)
{
	for (uint64_t id = 1; id < sim.next_id; id++) {
		network_cut(node->id, id, true);
		network_cut(id, node->id, true);
	}
}

/* A simulated snapshot can arrive long after its sender was killed. The receiver takes it for a sign of life, and ends its early election. */
static bool is_sending_snapshot(const struct sim_node *node)
{
	for (uint64_t id = 1; id < sim.next_id; id++)
		if (node->streaming[id])
			return true;
	return false;
}

static void strike(struct sim_node *node, uint64_t request)
{
	trace("node %llu is %s: request %llu %s", (unsigned long long)node->id, manners[stop.manner], (unsigned long long)request,
	      steps[stop.step]);
	stop.armed = false;
	stop.request = stop.step == STOP_ANSWERED ? 0 : request;
	stop.struck_ms = sim.now;
	stop.term = node->disk.vote.term;
	stop.next_ms = sim.now + (4 + roll(4)) * sim.profile.election_ms;
	sim.count.stops++;
	stop.is_early = stop.manner == KILLED && sim.nodes_founding >= 3 && connection_are_all_made() && !is_sending_snapshot(node);
	stop.snapshots = sim.count.snapshots;
	if (stop.manner == KILLED)
		node->crash = true;
	else if (stop.manner == HUNG)
		node->paused_until_ms = stop.next_ms - sim.profile.election_ms;
	else
		cut_off(node);
}

void stop_at(enum stop_step step, struct sim_node *node, const struct id *request)
{
	if (stop.armed && !sim.profile.members && step == stop.step && node == node_leader() && !healed() &&
	    (step == STOP_ANSWERED || client_waits(request_of(request))))
		strike(node, request_of(request));
}

void stop_at_change(enum stop_step step, struct sim_node *node)
{
	if (stop.armed && sim.profile.members && step == stop.step && node == node_leader() && !healed())
		strike(node, 0);
}

void stop_at_entries(enum stop_step step, struct sim_node *node, struct entry *const *entries, size_t count)
{
	for (size_t i = 0; stop.armed && i < count; i++) {
		struct envelope envelope;
		if (entries[i]->type == ENTRY_CONFIGURATION)
			stop_at_change(step, node);
		if (entries[i]->type == ENTRY_COMMAND && envelope_open(entries[i], &envelope) == ERR_OK)
			stop_at(step, node, &envelope.request);
	}
}

/* The engine's timer runs for up to two election timeouts before each round of voting. One more is for the messages and the retry. */
static int64_t compute_wait_max_ms(void)
{
	uint64_t rounds = ROUNDS_MIN;
	for (uint64_t id = 1; id < sim.next_id; id++)
		if (sim.nodes[id].disk.vote.term > stop.term + rounds)
			rounds = sim.nodes[id].disk.vote.term - stop.term;
	return (2 * (int64_t)(rounds < ROUNDS_MAX ? rounds : ROUNDS_MAX) + 1) * sim.profile.election_ms;
}

void stop_acked(uint64_t request)
{
	if (!request || request != stop.request)
		return;
	int64_t waited = sim.now - stop.struck_ms;
	trace("request %llu succeeds after %lld ms", (unsigned long long)request, (long long)waited);
	stop.request = 0;
	sim.count.stop_ms += (uint64_t)waited;
	if ((uint64_t)waited > sim.count.stop_ms_max)
		sim.count.stop_ms_max = (uint64_t)waited;
	if (waited > (stop.is_early && stop.snapshots == sim.count.snapshots ? EARLY_MS : compute_wait_max_ms()))
		violation("LATE: a request took %lld ms when the leader was %s (%s)", (long long)waited, manners[stop.manner],
		          steps[stop.step]);
}

void stop_events(void)
{
	if (!sim.profile.leader_stops || stop.armed || stop.next_ms > sim.now || healed())
		return;
	network_heal();
	stop.next_ms = sim.now + 100;
	if (stop.request && sim.now - stop.struck_ms <= compute_wait_max_ms())
		return;
	if (stop.request)
		violation("NO ANSWER: request %llu, when the leader was %s (%s)", (unsigned long long)stop.request,
		          manners[stop.manner], steps[stop.step]);
	if (!node_all_follow())
		return;
	stop.armed = true;
	stop.step = (enum stop_step)roll(STOP_STEPS);
	if (sim.profile.members && (stop.step == STOP_COMMITTED || stop.step == STOP_APPLIED)) /* the answer comes in the same turn */
		stop.step = STOP_ANSWERED;
	stop.manner = (enum manner)roll(MANNERS);
}

int64_t stop_next(void)
{
	return sim.profile.leader_stops && !stop.armed && !healed() ? stop.next_ms : INT64_MAX;
}
