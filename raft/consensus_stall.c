/* A disk that hangs in silence, and the waits that can no longer succeed.
 *
 * The raft thread may itself be waiting for the disk, so nothing here relies on it. The waiting
 * threads read only atomics, and what the peers' threads have noted. */
#include "raft/consensus_private.h"

#define LOOKS_PER_ELECTION 10
#define ELECTIONS_AWAITED 2 /* enough for an ordinary change of leaders */

static int64_t measure_age_ms(int64_t since_ms)
{
	return since_ms ? clock_ms() - since_ms : 0;
}

bool stall_holds_raft_thread(struct consensus *c)
{
	return measure_age_ms(c->turn_since_ms) >= c->config.election_ms;
}

int64_t consensus_get_disk_stall_ms(struct consensus *c)
{
	int64_t write_ms = measure_age_ms(c->write_since_ms);
	int64_t turn_ms = measure_age_ms(c->turn_since_ms);

	int64_t stall_ms = write_ms > turn_ms ? write_ms : turn_ms;
	return stall_ms >= c->config.election_ms ? stall_ms : 0;
}

deadline_ms stall_plan_look(const struct consensus *c)
{
	return deadline_in(c->config.election_ms / LOOKS_PER_ELECTION + 1);
}

/* The looks are counted, not the time. A process that was paused has lost its lease by now, but
 * has not waited for the next one. */
bool stall_is_hopeless(struct consensus *c, unsigned looks)
{
	if (c->is_expelled)
		return true;
	if (consensus_has_majority(c))
		return false;
	if (consensus_get_disk_stall_ms(c) && consensus_defers(c))
		return true;
	return looks >= ELECTIONS_AWAITED * LOOKS_PER_ELECTION;
}
