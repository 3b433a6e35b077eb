/* membership_simulation [SEEDS [FIRST]]: commands, ends of nodes and changes of leaders in any
 * order. Once all nodes are back, the configuration is as the records say. Records are those of a
 * real directory, the next step is the leader's own decision; the configuration has the rules of
 * raft/driver/member.c. */
#include "node/reconcile/membership.h"
#include "tests/unit/store/world.h"
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define FOUNDERS 3
#define TURNS 150
#define LAST_TURNS 400 /* within which the configuration has to follow */
#define IDS_MAX 128
#define NAMES 9 /* "n0" to "n8" */
#define RETRY_TURNS 3

struct simulation {
	struct world world;
	struct consensus_node nodes[NODES_MAX]; /* the configuration */
	size_t count;
	bool is_down[IDS_MAX];
	int64_t retry_ms[IDS_MAX];
	uint64_t leader, random, seed;
	int64_t turn;
};
static struct simulation simulation;

static uint64_t draw(uint64_t below)
{
	uint64_t *x = &simulation.random;
	*x ^= *x << 13;
	*x ^= *x >> 7;
	*x ^= *x << 17;
	return *x % below;
}

__attribute__((noreturn)) static void fail(const char *what, uint64_t id)
{
	printf("violation: %s node=%llu turn=%lld seed=%llu\n", what, (unsigned long long)id,
	       (long long)simulation.turn, (unsigned long long)simulation.seed);
	exit(1);
}

/* ------------------------------------------------------------------ the configuration */

static struct consensus_node *find(uint64_t id)
{
	for (size_t i = 0; i < simulation.count; i++)
		if (simulation.nodes[i].id == id)
			return &simulation.nodes[i];
	return NULL;
}

/* Of the voters without the node of this id; 0: of all. */
static bool has_majority_without(uint64_t id)
{
	size_t voters = 0, up = 0;
	for (size_t i = 0; i < simulation.count; i++) {
		const struct consensus_node *node = &simulation.nodes[i];
		voters += node->voter && node->id != id;
		up += node->voter && node->id != id && !simulation.is_down[node->id];
	}
	return up > voters / 2;
}

static size_t count_voters(void)
{
	size_t voters = 0;
	for (size_t i = 0; i < simulation.count; i++)
		voters += simulation.nodes[i].voter;
	return voters;
}

static void elect(void)
{
	size_t first = draw(simulation.count);
	for (size_t i = 0; i < simulation.count; i++) {
		const struct consensus_node *node =
			&simulation.nodes[(first + i) % simulation.count];
		if (node->voter && !simulation.is_down[node->id])
			simulation.leader = node->id;
	}
}

static bool add(const Craton__Member *member)
{
	struct consensus_node added = { .id = member->id };
	for (size_t i = 0; i < simulation.count; i++)
		if (strcmp(simulation.nodes[i].name, member->name) == 0)
			return false;
	if (address_parse(&added.address, member->address, NULL) != ERR_OK ||
	    simulation.count == NODES_MAX)
		return false;
	snprintf(added.name, sizeof added.name, "%s", member->name);
	simulation.nodes[simulation.count++] = added;
	return true;
}

static bool remove_node(struct consensus_node *node)
{
	if (node->id == simulation.leader)
		fail("the leader removes itself", node->id);
	if (node->voter && (count_voters() <= 2 || !has_majority_without(node->id)))
		return false;
	*node = simulation.nodes[--simulation.count];
	return true;
}

static bool take_step(const struct membership_view *view, const struct membership_next *next)
{
	uint64_t id = next->node->id;
	struct consensus_node *node = find(id);
	switch (next->step) {
	case MEMBERSHIP_HANDS_OVER:
		simulation.leader = membership_successor(view)->id;
		return true;
	case MEMBERSHIP_MOVES:
		return address_parse(&node->address, next->node->member->address, NULL) == ERR_OK;
	case MEMBERSHIP_REMOVES:
		return remove_node(node);
	case MEMBERSHIP_ADDS:
		return add(next->node->member);
	case MEMBERSHIP_PROMOTES:
		node->voter = count_voters() < VOTERS_MAX && !simulation.is_down[id];
		return node->voter;
	default:
		fail("an unexpected step", id);
	}
}

/* ------------------------------------------------------------------ the leader's thread */

static void fill_status(struct consensus_status *status)
{
	*status = (struct consensus_status){ .role = ROLE_LEADER, .leader = simulation.leader };
	for (size_t i = 0; i < simulation.count; i++) {
		const struct consensus_node *node = &simulation.nodes[i];
		if (node->id == simulation.leader)
			status->self = *node;
		else
			status->peers[status->peer_count++] = (struct consensus_peer){
				.node = *node, .connected = !simulation.is_down[node->id]
			};
	}
}

static void lead(void)
{
	static struct consensus_status status;
	static struct membership_view view;
	struct members records;
	if (members_read(simulation.world.directory, &records) != ERR_OK)
		fail("no records", 0);
	fill_status(&status);
	membership_view_init(&view, simulation.leader, &records, &status);
	view.now_ms = simulation.turn;
	for (size_t i = 0; i < view.count; i++)
		view.nodes[i].retry_ms = simulation.retry_ms[view.nodes[i].id];
	struct membership_next next = membership_next(&view);
	if (next.step < MEMBERSHIP_WAITS && take_step(&view, &next))
		memset(simulation.retry_ms, 0, sizeof simulation.retry_ms);
	else if (next.step < MEMBERSHIP_WAITS)
		simulation.retry_ms[next.node->id] = simulation.turn + RETRY_TURNS;
	members_finish(&records);
}

/* ------------------------------------------------------------------ commands */

static void write_member(const Craton__Member *member, uint64_t version)
{
	struct member_event event;
	member_event_init(&event, member, version, FOUNDERS);
	world_do(&simulation.world, &event.event, NULL);
}

/* As the node does that is asked: a name is free once the configuration has lost it. */
static bool is_free(const char *name)
{
	bool is = true;
	for (size_t i = 0; i < simulation.count; i++)
		is = is && strcmp(simulation.nodes[i].name, name) != 0;
	return is;
}

static void write_new(uint64_t id, unsigned name, unsigned port, bool is_learner)
{
	char name_text[8], address[16];
	Craton__Member member = CRATON__MEMBER__INIT;
	snprintf(name_text, sizeof name_text, "n%u", name);
	snprintf(address, sizeof address, "h%u:%u", name, port);
	member.id = id;
	member.name = name_text;
	member.address = address;
	member.stage = id ? CRATON__MEMBER_STAGE__MEMBER_ADMITTED
	                  : CRATON__MEMBER_STAGE__MEMBER_INVITED;
	member.learner = is_learner;
	if (id || is_free(name_text))
		write_member(&member, 0);
}

/* Of any record; the directory refuses what makes no sense. */
static void change_one(void)
{
	struct members records;
	char address[16];
	if (members_read(simulation.world.directory, &records) != ERR_OK)
		fail("no records", 0);
	const Craton__MemberRecord *record = records.list[draw(records.count)];
	Craton__Member member = *record->member;
	snprintf(address, sizeof address, "%.2s:%u", member.address, 1 + (unsigned)draw(3));
	switch (draw(4)) {
	case 0:
		member.stage = CRATON__MEMBER_STAGE__MEMBER_REMOVED;
		break;
	case 1:
		member.address = address;
		break;
	case 2:
		member.learner = false;
		break;
	default:
		member.stage = CRATON__MEMBER_STAGE__MEMBER_ADMITTED;
	}
	write_member(&member, record->version);
	members_finish(&records);
}

/* A majority stays up, so that the cluster can go on at all. */
static void end_or_start_one(void)
{
	uint64_t id = simulation.nodes[draw(simulation.count)].id;
	simulation.is_down[id] = !simulation.is_down[id];
	if (simulation.is_down[id] && !has_majority_without(0))
		simulation.is_down[id] = false;
	if (simulation.is_down[simulation.leader])
		elect();
}

static void take_turn(void)
{
	switch (draw(8)) {
	case 0:
		write_new(0, (unsigned)draw(NAMES), 1, draw(3) == 0);
		break;
	case 1:
	case 2:
		change_one();
		break;
	case 3:
		end_or_start_one();
		break;
	case 4:
		elect();
		break;
	default:
		lead();
	}
}

/* ------------------------------------------------------------------ a run */

static void begin(uint64_t seed)
{
	simulation = (struct simulation){ .seed = seed, .random = seed * 0x9e3779b97f4a7c15u + 1 };
	world_begin(&simulation.world);
	world_setting(&simulation.world, SETTING_LEVEL, "2");
	for (unsigned id = 1; id <= FOUNDERS; id++) {
		struct consensus_node *node = &simulation.nodes[simulation.count++];
		*node = (struct consensus_node){ .id = id, .voter = true, .address.port = 1 };
		snprintf(node->name, sizeof node->name, "n%u", id);
		snprintf(node->address.host, sizeof node->address.host, "h%u", id);
		write_new(id, id, 1, false);
	}
	elect();
}

static void check_member(const Craton__Member *member, bool has_room)
{
	const struct consensus_node *node = find(member->id);
	bool belongs = member->stage == CRATON__MEMBER_STAGE__MEMBER_ADMITTED;
	char address[ADDRESS_TEXT_SIZE];
	if (belongs != (node != NULL))
		fail(belongs ? "an admitted node is not in the configuration"
		             : "the configuration has a node that does not belong",
		     member->id);
	if (!belongs)
		return;
	address_text(&node->address, address);
	if (strcmp(address, member->address) != 0)
		fail("an address is not that of the record", member->id);
	if (!node->voter && !member->learner && has_room)
		fail("a node that is to vote does not", member->id);
}

static void check(void)
{
	struct members records;
	if (members_read(simulation.world.directory, &records) != ERR_OK)
		fail("no records", 0);
	for (size_t i = 0; i < records.count; i++)
		check_member(records.list[i]->member, count_voters() < VOTERS_MAX);
	for (size_t i = 0; i < simulation.count; i++)
		if (!members_find_id(&records, simulation.nodes[i].id))
			fail("a node of the configuration has no record", simulation.nodes[i].id);
	members_finish(&records);
}

static size_t run(uint64_t seed)
{
	begin(seed);
	for (; simulation.turn < TURNS; simulation.turn++)
		take_turn();
	memset(simulation.is_down, 0, sizeof simulation.is_down);
	for (; simulation.turn < TURNS + LAST_TURNS; simulation.turn++)
		lead();
	check();
	world_end(&simulation.world);
	return simulation.count;
}

int main(int argc, char **argv)
{
	uint64_t count = argc > 1 ? strtoull(argv[1], NULL, 10) : 100,
		 first = argc > 2 ? strtoull(argv[2], NULL, 10) : 1;
	size_t largest = 0;
	for (uint64_t seed = first; seed < first + count; seed++) {
		size_t nodes = run(seed);
		largest = nodes > largest ? nodes : largest;
	}
	printf("%llu seeds, no violation; the largest cluster had %zu nodes\n",
	       (unsigned long long)count, largest);
	return 0;
}
