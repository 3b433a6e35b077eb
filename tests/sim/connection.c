/* Connections, one for each direction between two nodes: they end, and are made anew when both are there; each driver hears of
 * its own. A message sent in between waits for the next one, or is lost. A driver also hears that a node is lost, by the rule of raft/peer/connect.c. */
#include "tests/sim/sim.h"
#include <string.h>

#define BACKOFF_MS 50
#define BACKOFF_MAX_MS 1000
#define UNACKNOWLEDGED_ELECTIONS 3 /* so long nothing gets through, and whoever sends takes it for ended */

enum state { NOT_MADE, MADE, DEAD /* and the sender has yet to notice */ };
static struct connection {
	enum state state;
	int64_t at;              /* it is tried, or looked at, then; INT64_MAX: it stays as it is */
	int64_t again_ms;        /* not tried before */
	int64_t refused_until_ms;
	int64_t made_ms;
	int64_t drained_ms;      /* the other node's last process has delivered all its messages by then */
	unsigned reached_life;   /* of the other node; 0 from the first attempt after the connection's end */
} connections[SIM_NODES_MAX + 1][SIM_NODES_MAX + 1];
static int64_t due_ms = INT64_MAX; /* of the first */

static void look_at(struct connection *connection, int64_t at)
{
	connection->at = at;
	sooner(&due_ms, at);
}

bool connection_is_made(uint64_t from, uint64_t to)
{
	return connections[from][to].state == MADE;
}

bool connection_is_dead(uint64_t from, uint64_t to)
{
	return connections[from][to].state == DEAD;
}

int64_t connection_tried_ms(uint64_t from, uint64_t to)
{
	const struct connection *connection = &connections[from][to];
	return connection->state == NOT_MADE ? connection->at : sim.now;
}

void connection_break(uint64_t from, uint64_t to, int64_t for_ms)
{
	struct connection *connection = &connections[from][to];
	if (connection->state != MADE)
		return;
	trace("the connection from %llu to %llu breaks", (unsigned long long)from, (unsigned long long)to);
	sim.count.breaks++;
	network_lose(from, to);
	connection->state = DEAD;
	connection->again_ms = sim.now + for_ms;
	look_at(connection, sim.now);
}

void connection_refuse(uint64_t from, uint64_t to, int64_t for_ms)
{
	connections[from][to].refused_until_ms = sim.now + for_ms;
	connection_break(from, to, 0);
}

bool connection_have_all_held(uint64_t to, int64_t since_ms)
{
	for (uint64_t from = 1; from < sim.next_id; from++) {
		bool has_run = sim.nodes[from].up || sim.nodes[from].down_ms >= since_ms;
		if (from != to && has_run && (!connection_is_made(from, to) || connections[from][to].made_ms >= since_ms))
			return false;
	}
	return true;
}

bool connection_are_all_made(void)
{
	for (uint64_t to = 1; to < sim.next_id; to++)
		if (!connection_have_all_held(to, sim.now))
			return false;
	return true;
}

void connection_cut(uint64_t from, uint64_t to)
{
	if (connections[from][to].state == MADE)
		look_at(&connections[from][to], sim.now + UNACKNOWLEDGED_ELECTIONS * sim.profile.election_ms);
}

/* Its own end with it; the others hear of that at once, unless they are cut off or its host is silent. */
void connection_crashed(uint64_t id)
{
	for (uint64_t other = 1; other < sim.next_id; other++) {
		struct connection *to = &connections[other][id];
		connections[id][other] = (struct connection){ .state = NOT_MADE, .at = INT64_MAX };
		to->drained_ms = network_drained_ms(id, other);
		if (to->state != MADE)
			continue;
		to->state = DEAD;
		look_at(to, sim.now + (network_is_cut(id, other) || sim.nodes[id].is_silent ? UNACKNOWLEDGED_ELECTIONS * sim.profile.election_ms : (int64_t)roll(5)));
	}
}

void connection_booted(uint64_t id)
{
	for (uint64_t other = 1; other < sim.next_id; other++) {
		if (other == id)
			continue;
		look_at(&connections[id][other], sim.now + 1 + roll(BACKOFF_MS));
		if (connections[other][id].state == NOT_MADE)
			look_at(&connections[other][id], sim.now + 1 + roll(BACKOFF_MS));
		else if (connections[other][id].at > sim.now + BACKOFF_MS && !network_is_cut(id, other)) /* its host resets the old one */
			look_at(&connections[other][id], sim.now + BACKOFF_MS);
	}
}

static void end(struct sim_node *node, uint64_t to, struct connection *connection)
{
	connection->state = NOT_MADE;
	look_at(connection, sim.now + 1 + roll(sim.now - connection->made_ms < BACKOFF_MS ? BACKOFF_MS : 3));
	node_turn(node, driver_disconnected(node->driver, node_moment(node), to));
}

static void tell_lost(struct sim_node *node, uint64_t id)
{
	bool was_lost = node->driver->guard.is_leader_lost;
	enum err err = driver_lost(node->driver, node_moment(node), id);
	if (!was_lost && node->driver->guard.is_leader_lost) {
		trace("node %llu has lost its leader %llu", (unsigned long long)node->id, (unsigned long long)id);
		sim.count.losses++;
	}
	node_turn(node, err);
}

static bool is_refused(uint64_t from, uint64_t to)
{
	if (network_is_cut(from, to) || network_is_cut(to, from))
		return false;
	return sim.nodes[to].up ? sim.now < connections[from][to].refused_until_ms && !healed() : !sim.nodes[to].is_silent;
}

/* The other node is lost once its own connection has ended, too, and has brought all that was on it. */
static void refuse(struct sim_node *node, uint64_t to, struct connection *connection)
{
	int64_t drained_ms = network_drained_ms(to, node->id);
	bool is_closed = !connection_is_made(to, node->id);
	if (is_closed && drained_ms >= sim.now) {
		look_at(connection, drained_ms + 1);
		return;
	}
	if (!sim.nodes[to].gone)
		look_at(connection, sim.now + BACKOFF_MS + roll(sim.nodes[to].up ? BACKOFF_MS : BACKOFF_MAX_MS));
	if (is_closed)
		node_turn(node, driver_disconnected(node->driver, node_moment(node), to));
	if (is_closed && node->up)
		tell_lost(node, to);
}

static void try(struct sim_node *node, uint64_t to, struct connection *connection)
{
	struct sim_node *other = &sim.nodes[to];
	unsigned last_life = connection->reached_life;
	if (last_life && connection->drained_ms >= sim.now) {
		look_at(connection, connection->drained_ms + 1);
		return;
	}
	connection->reached_life = 0;
	if (is_refused(node->id, to)) {
		refuse(node, to, connection);
		return;
	}
	if (!other->up) /* its start is heard of */
		return;
	if (!node_awake(other) || (sim.now < connection->again_ms && !healed()) || network_is_cut(node->id, to) || network_is_cut(to, node->id) ||
	    !access_finds(node, other) || !access_lets_in(other, node)) {
		look_at(connection, sim.now + BACKOFF_MS + roll(BACKOFF_MS));
		return;
	}
	if (last_life && last_life != other->life)
		tell_lost(node, to);
	if (!node->up)
		return;
	connection->state = MADE;
	connection->made_ms = sim.now;
	connection->reached_life = other->life;
	node_turn(node, driver_connected(node->driver, node_moment(node), to));
}

/* Its time has come. */
static void look(uint64_t from, uint64_t to)
{
	struct connection *connection = &connections[from][to];
	struct sim_node *node = &sim.nodes[from];
	connection->at = INT64_MAX;
	if (!node->up)
		return;
	if (!node_awake(node))
		look_at(connection, node->paused_until_ms);
	else if (connection->state == NOT_MADE)
		try(node, to, connection);
	else if (connection->state == DEAD || network_is_cut(from, to) || network_is_cut(to, from))
		end(node, to, connection);
}

void connection_events(void)
{
	if (due_ms > sim.now)
		return;
	due_ms = INT64_MAX;
	for (uint64_t from = 1; from < sim.next_id; from++)
		for (uint64_t to = 1; to < sim.next_id; to++)
			if (connections[from][to].at && connections[from][to].at <= sim.now)
				look(from, to);
	for (uint64_t from = 1; from < sim.next_id; from++)
		for (uint64_t to = 1; to < sim.next_id; to++)
			if (connections[from][to].at)
				sooner(&due_ms, connections[from][to].at);
}

/* Those that would not be made now end, as peers_review() has it. */
void connection_review(uint64_t from)
{
	for (uint64_t to = 1; to < sim.next_id; to++)
		if (connection_is_made(from, to) && sim.nodes[to].up && !access_lets_in(&sim.nodes[to], &sim.nodes[from]))
			connection_break(from, to, 0);
}

int64_t connection_next(void)
{
	return due_ms;
}
