#include "tests/unit/ha/call_simulation.h"
#include "common/wire/transport/call.h"
#include "tests/unit/ha/holder_replies.h"
#include <poll.h>
#include <stdlib.h>
#include <string.h>

#define CONNECT_MS 2000
#define HEARTBEAT_NEXT_US (2 * SECOND_US)
#define PACKETS_MAX 4
#define DESCRIPTOR_FIRST 1000

enum stage { STAGE_CONNECTING, STAGE_READY, STAGE_SENT };

struct packet {
	int64_t at_us; /* when it arrives */
	enum connection_event event;
	enum err err; /* ERR_OK, or the connection's end */
	Craton__Fault fault;
};

struct member_connection {
	struct simulated_node *node; /* NULL: not open */
	enum stage stage;
	bool is_lent;
	bool is_resident;          /* its request uses the resident key */
	bool is_forgotten;         /* on the way: nothing passes any more */
	bool was_free;             /* nothing has come since it was lent */
	int64_t heard_us, sent_us; /* by the client */
	deadline_ms deadline;      /* until it must be made */
	/* at the node */
	int64_t next_us;     /* it does something; NEVER_US: nothing */
	int64_t end_us;      /* of the work; 0: the request has not arrived */
	Craton__Fault fault; /* in which it ends */
	enum request_kind kind;
	uint32_t timeout_ms;
	unsigned call;
	/* on the way to the client */
	size_t packet_count;
	struct packet packets[PACKETS_MAX];
};

static struct member_connection connections[CONNECTIONS_MAX];

static const char *const condition_names[CONDITIONS] = {
	"good", "slow",    "hung",    "not serving", "busy",      "behind",
	"full", "cut off", "stopped", "killed",      "unpowered",
};

static struct simulated_node *node_of(struct member *member)
{
	return (struct simulated_node *)member;
}

/* ---- packets */

static void packet_send(struct member_connection *connection, struct packet packet)
{
	const struct simulated_node *node = connection->node;
	size_t count = connection->packet_count;
	struct packet *last = count ? &connection->packets[count - 1] : NULL;
	if (connection->is_forgotten ||
	    (last && (last->err != ERR_OK ||
	              (packet.event == CONNECTION_HEARTBEAT && last->event == packet.event))))
		return;
	packet.at_us = (node->condition == CUT_OFF ? node->until_us : simulation.now_us) +
	               node->delay_us;
	if (last && packet.at_us < last->at_us)
		packet.at_us = last->at_us;
	connection->packets[connection->packet_count++] = packet;
}

bool connection_has_packet(const struct member_connection *connection)
{
	return connection->packet_count && connection->packets[0].at_us <= simulation.now_us;
}

static struct packet packet_take(struct member_connection *connection)
{
	struct packet packet = connection->packets[0];
	memmove(connection->packets, connection->packets + 1,
	        --connection->packet_count * sizeof packet);
	return packet;
}

int64_t cluster_next_arrival_us(void)
{
	int64_t next_us = NEVER_US;
	for (size_t i = 0; i < CONNECTIONS_MAX; i++)
		if (connections[i].node && connections[i].packet_count &&
		    connections[i].packets[0].at_us > simulation.now_us)
			next_us = earlier(next_us, connections[i].packets[0].at_us);
	return next_us;
}

/* ---- what nodes do */

static bool is_down(enum condition condition)
{
	return condition == STOPPED || condition == KILLED || condition == UNPOWERED;
}

/* How long the work takes. Making a key may be long work. */
static int64_t choose_work(const struct simulated_node *node, enum request_kind kind)
{
	int64_t work_us = 50 + roll(2000);
	if (kind == REQUEST_LONG_MUTATION && chance(200))
		work_us = roll(chance(100) ? 40000 : 5000) * 1000LL;
	else if (chance(20))
		work_us = roll(700) * 1000LL;
	return node->condition == SLOW ? work_us * 20 + roll(300) * 1000LL : work_us;
}

static Craton__Fault choose_fault(const struct simulated_node *node, enum request_kind kind)
{
	switch (node->condition) {
	case HUNG:
	case NOT_SERVING:
		return CRATON__FAULT__FAULT_NOT_SERVING;
	case BUSY:
		return CRATON__FAULT__FAULT_BUSY;
	case BEHIND:
		return CRATON__FAULT__FAULT_BEHIND;
	default:
		return request_is_mutation(kind) && simulation.majority_since_us == NEVER_US
		               ? CRATON__FAULT__FAULT_NO_MAJORITY
		               : CRATON__FAULT__FAULT_NONE;
	}
}

static void begin_work(struct member_connection *connection)
{
	const struct simulated_node *node = connection->node;
	int64_t work_us = 0;
	connection->fault = choose_fault(node, connection->kind);
	if (connection->is_resident && !node->is_holder &&
	    connection->fault == CRATON__FAULT__FAULT_NONE)
		connection->fault = CRATON__FAULT__FAULT_UNABLE;
	if (connection->fault == CRATON__FAULT__FAULT_NONE)
		work_us = choose_work(node, connection->kind);
	else if (connection->fault == CRATON__FAULT__FAULT_NO_MAJORITY)
		work_us = connection->timeout_ms * 1000LL;
	else if (node->condition == HUNG)
		work_us = (int64_t)(5 + roll(25)) * SECOND_US;
	connection->end_us = simulation.now_us + work_us;
	connection->next_us = earlier(connection->end_us,
	                              simulation.now_us + HEARTBEAT_FIRST_MS * 1000);
	if (connection->call != current.number)
		return;
	current.work_us += work_us;
	current.met_hung |= node->condition == HUNG;
}

static void continue_work(struct member_connection *connection)
{
	bool is_done = simulation.now_us >= connection->end_us;
	packet_send(connection,
	            (struct packet){ .event = is_done ? CONNECTION_REPLY : CONNECTION_HEARTBEAT,
	                             .fault = connection->fault });
	connection->next_us = is_done ? NEVER_US
	                              : earlier(connection->end_us,
	                                        simulation.now_us + HEARTBEAT_NEXT_US);
}

static void greet(struct member_connection *connection)
{
	const struct simulated_node *node = connection->node;
	connection->next_us = NEVER_US;
	if (node->condition == KILLED)
		packet_send(connection, (struct packet){ .err = ERR_CLOSED });
	else if (node->condition == FULL)
		packet_send(connection, (struct packet){ .event = CONNECTION_REFUSED,
		                                         .fault = CRATON__FAULT__FAULT_BUSY });
	else
		packet_send(connection, (struct packet){ .event = CONNECTION_WELCOME });
}

static void node_act(struct member_connection *connection)
{
	const struct simulated_node *node = connection->node;
	if (node->condition == CUT_OFF || node->condition == STOPPED ||
	    node->condition == UNPOWERED)
		connection->next_us = node->until_us + node->delay_us;
	else if (connection->stage == STAGE_CONNECTING)
		greet(connection);
	else if (!connection->end_us)
		begin_work(connection);
	else
		continue_work(connection);
}

/* ---- what goes wrong */

static void end_connections(const struct simulated_node *node)
{
	for (size_t i = 0; i < CONNECTIONS_MAX; i++) {
		struct member_connection *connection = &connections[i];
		if (connection->node != node ||
		    (connection->stage == STAGE_CONNECTING && node->condition == UNPOWERED))
			continue;
		connection->next_us = NEVER_US;
		if (node->condition == KILLED)
			packet_send(connection, (struct packet){ .err = ERR_CLOSED });
		else
			connection->is_forgotten = true;
	}
}

static void note_majority(void)
{
	unsigned up = 0;
	for (unsigned i = 0; i < simulation.count; i++)
		up += !is_down(simulation.nodes[i].condition);
	if (up <= simulation.count / 2)
		simulation.majority_since_us = NEVER_US;
	else if (simulation.majority_since_us == NEVER_US)
		simulation.majority_since_us = simulation.now_us;
}

static int64_t choose_duration_us(enum condition condition)
{
	static const unsigned most_ms[] = { 300, 3000, 30000, 200000 };
	return simulation.is_calm ? NEVER_US - simulation.now_us
	                          : (roll(most_ms[roll(4)]) + (condition == GOOD)) * 1000LL;
}

static void node_change(struct simulated_node *node, enum condition condition)
{
	node->condition = condition;
	node->since_us = simulation.now_us;
	node->until_us = simulation.now_us + choose_duration_us(condition);
	trace("%s is %s for %lld ms", node->member.name, condition_names[condition],
	      (long long)(node->until_us - simulation.now_us) / 1000);
	if (chance(400)) {
		node->is_holder = !node->is_holder;
		trace("%s %s the key", node->member.name, node->is_holder ? "gains" : "loses");
	}
	if (condition == KILLED || condition == UNPOWERED)
		end_connections(node);
	note_majority();
}

/* ---- probes, where a thread makes them (ha/recovery.c) */

static void probe_begin(struct simulated_node *node)
{
	struct member *member = &node->member;
	bool is_due = (member->is_lost || member->is_suspect) && !member->is_probed &&
	              member->probe_at_ms <= client_us() / 1000;
	if (!simulation.group->has_thread || !is_due)
		return;
	member->is_probed = true;
	node->probe_losses = simulation.group->losses;
	node->probe_ends_us = simulation.now_us + 2 * node->delay_us;
	if (node->condition == CUT_OFF || node->condition == STOPPED ||
	    node->condition == UNPOWERED)
		node->probe_ends_us = earlier(node->until_us,
		                              simulation.now_us + CONNECT_MS * 1000) +
		                      2 * node->delay_us;
}

static void probe_end(struct simulated_node *node)
{
	struct group *group = simulation.group;
	struct member *member = &node->member;
	node->probe_ends_us = NEVER_US;
	member->is_probed = false;
	trace("probe of %s: %s", member->name,
	      is_down(node->condition) || node->condition == CUT_OFF ? "failed" : "it answers");
	if (!is_down(node->condition) && node->condition != CUT_OFF)
		member_recover(group, member);
	else if (member->is_lost)
		member_probe_failed(group, member, node->probe_losses, client_us() / 1000);
	else if (member->is_suspect)
		member_lose(group, member, ERR_TIMEOUT, client_us() / 1000);
}

static int64_t probe_next_us(const struct simulated_node *node)
{
	const struct member *member = &node->member;
	if (!simulation.group || !simulation.group->has_thread || member->is_probed ||
	    !(member->is_lost || member->is_suspect) || member->probe_at_ms > NEVER_US / 1000)
		return node->probe_ends_us;
	return earlier(node->probe_ends_us, member->probe_at_ms * 1000 - simulation.skew_us);
}

/* ---- time */

int64_t cluster_next_us(void)
{
	int64_t next_us = simulation.members_us;
	for (unsigned i = 0; i < simulation.count; i++)
		next_us = earlier(next_us, earlier(simulation.nodes[i].until_us,
		                                   probe_next_us(&simulation.nodes[i])));
	for (size_t i = 0; i < CONNECTIONS_MAX; i++)
		if (connections[i].node)
			next_us = earlier(next_us, connections[i].next_us);
	return next_us;
}

void cluster_happen(void)
{
	members_change();
	for (unsigned i = 0; i < simulation.count; i++) {
		struct simulated_node *node = &simulation.nodes[i];
		if (node->until_us <= simulation.now_us)
			node_change(node, node->condition == GOOD || chance(200)
			                          ? (enum condition)roll(CONDITIONS)
			                          : GOOD);
		if (node->probe_ends_us <= simulation.now_us)
			probe_end(node);
		probe_begin(node);
	}
	for (size_t i = 0; i < CONNECTIONS_MAX; i++)
		if (connections[i].node && connections[i].next_us <= simulation.now_us)
			node_act(&connections[i]);
}

/* ---- connections, as ha/connection.c and ha/pool.c have them */

static void connection_close(struct member_connection *connection)
{
	connection->node = NULL;
}

static struct member_connection *connection_open(struct simulated_node *node)
{
	struct member_connection *connection = NULL;
	for (size_t i = 0; i < CONNECTIONS_MAX && (!connection || connection->node); i++)
		if (!connections[i].is_lent)
			connection = &connections[i];
	if (!connection)
		violation("MORE CONNECTIONS than a call can use");
	*connection =
		(struct member_connection){ .node = node,
		                            .is_lent = true,
		                            .call = current.number,
		                            .deadline = deadline_in(CONNECT_MS),
		                            .next_us = simulation.now_us + 3 * node->delay_us };
	trace("connecting to %s", node->member.name);
	return connection;
}

/* A reply that nothing waited for has come, at some time: the connection serves again. */
static void drain(struct member_connection *connection)
{
	while (connection_has_packet(connection) && connection->packets[0].err == ERR_OK)
		if (packet_take(connection).event == CONNECTION_REPLY)
			connection->stage = STAGE_READY;
}

static struct member_connection *connection_take(const struct simulated_node *node,
                                                 enum connection_reuse reuse)
{
	struct member_connection *best = NULL;
	for (size_t i = 0; i < CONNECTIONS_MAX && reuse != REUSE_NONE; i++) {
		struct member_connection *connection = &connections[i];
		if (connection->node != node || connection->is_lent)
			continue;
		drain(connection);
		bool is_trusted = client_us() - connection->heard_us < TRUSTED_US &&
		                  !connection_has_packet(connection);
		if (connection->stage == STAGE_READY && (reuse == REUSE_ANY || is_trusted) &&
		    (!best || best->heard_us < connection->heard_us))
			best = connection;
	}
	if (best) {
		best->is_forgotten |= client_us() - best->heard_us > simulation.firewall_us;
		best->was_free = true;
	}
	return best;
}

static void request_send(struct member_connection *connection, const Craton__Request *request)
{
	struct simulated_node *node = connection->node;
	call_note_sent(request);
	trace("request to %s%s", node->member.name,
	      connection->is_forgotten ? " on a connection that a firewall has forgotten" : "");
	connection->is_lent = true;
	connection->stage = STAGE_SENT;
	connection->sent_us = client_us();
	connection->kind = request_kind(request);
	connection->is_resident = current.request.hint != NULL;
	connection->timeout_ms = request->timeout_ms;
	connection->call = current.number;
	connection->end_us = 0;
	bool has_ended = connection->packet_count || connection->is_forgotten;
	connection->next_us = has_ended ? NEVER_US : simulation.now_us + node->delay_us;
}

static enum err simulated_send(struct member *member, struct member_connection **at,
                               const Craton__Request *request, enum connection_reuse reuse,
                               enum connection_state *state)
{
	struct simulated_node *node = node_of(member);
	member_check_use(node, !*at);
	struct member_connection *connection = request && !*at ? connection_take(node, reuse) : *at;
	*state = CONNECTION_CONNECTING;
	if (connection) {
		*state = client_us() - connection->heard_us < TRUSTED_US ? CONNECTION_FRESH
		                                                         : CONNECTION_IDLE;
		request_send(connection, request);
	} else if (node->condition == KILLED && chance(500)) {
		return ERR_CLOSED;
	} else {
		connection = connection_open(node);
	}
	*at = connection;
	return ERR_OK;
}

static void add_holders(Craton__Reply *reply, enum request_kind kind)
{
	char letters[NODES_MAX_SIMULATED + 1] = "";
	size_t count = 0;
	for (unsigned i = 0; i < simulation.count; i++)
		if (simulation.nodes[i].is_holder)
			letters[count++] = simulation.nodes[i].member.name[0];

	if (reply->fault == CRATON__FAULT__FAULT_UNABLE)
		set_redirect_body(reply, letters);
	else if (reply->fault == CRATON__FAULT__FAULT_NONE && !request_is_mutation(kind))
		set_served_body(reply, letters);
}

static Craton__Reply *reply_create(const struct member_connection *connection,
                                   const struct packet *packet)
{
	Craton__Reply *reply = malloc(sizeof *reply);
	craton__reply__init(reply);
	reply->fault = packet->fault;
	reply->duty = connection->node->duty;
	reply->members = connection->call;
	if (packet->event == CONNECTION_REPLY && connection->is_resident)
		add_holders(reply, connection->kind);
	if (packet->event != CONNECTION_WELCOME)
		return reply;
	reply->body_case = CRATON__REPLY__BODY_HELLO;
	reply->hello = malloc(sizeof *reply->hello);
	craton__hello_reply__init(reply->hello);
	return reply;
}

static enum err receive(struct member_connection **at, struct connection_poll *out)
{
	struct member_connection *connection = *at;
	struct packet packet = packet_take(connection);
	trace("%s: %s", connection->node->member.name,
	      packet.err != ERR_OK                   ? err_name(packet.err)
	      : packet.event == CONNECTION_HEARTBEAT ? "heartbeat"
	      : packet.event == CONNECTION_WELCOME   ? "welcome"
	      : packet.event == CONNECTION_REFUSED   ? "refused"
	                                             : fault_rule(packet.fault)->name);
	out->event = packet.event;
	out->is_stale = packet.err != ERR_OK && connection->was_free;
	out->is_unsent = packet.err != ERR_OK && connection->stage != STAGE_SENT;
	connection->was_free = false;
	connection->heard_us = client_us();
	if (packet.err != ERR_OK || packet.event == CONNECTION_REFUSED) {
		out->reply = packet.err == ERR_OK ? reply_create(connection, &packet) : NULL;
		connection->is_lent = false;
		connection_close(connection);
		*at = NULL;
		return packet.err;
	}
	if (packet.event != CONNECTION_HEARTBEAT) {
		connection->stage = STAGE_READY;
		out->reply = reply_create(connection, &packet);
		call_note_reply(out->reply);
	}
	return ERR_OK;
}

static bool has_packet(const void *argument)
{
	return connection_has_packet(argument);
}

static enum err simulated_poll(struct member *member, struct member_connection **at,
                               int64_t wait_ms, struct connection_poll *out)
{
	struct member_connection *connection = *at;
	bool is_connecting = connection->stage == STAGE_CONNECTING;
	member_check_use(node_of(member), false);
	*out = (struct connection_poll){ .event = CONNECTION_SILENT,
		                         .fd = (int)(connection - connections) + DESCRIPTOR_FIRST,
		                         .events = POLLIN,
		                         .until = is_connecting ? connection->deadline
		                                                : DEADLINE_NEVER };
	if (wait_ms && !is_connecting)
		client_wait(wait_ms < 0 ? NEVER_US : client_us() + wait_ms * 1000, has_packet,
		            connection);
	if (connection_has_packet(connection))
		return receive(at, out);
	if (!is_connecting || !deadline_passed(connection->deadline))
		return ERR_OK;
	out->is_unsent = true;
	connection->is_lent = false;
	connection_close(connection);
	*at = NULL;
	return ERR_TIMEOUT;
}

static void close_free(const struct simulated_node *node, int64_t heard_until_us)
{
	for (size_t i = 0; i < CONNECTIONS_MAX; i++)
		if (connections[i].node == node && !connections[i].is_lent &&
		    connections[i].heard_us <= heard_until_us)
			connection_close(&connections[i]);
}

static void simulated_release(struct member *member, struct member_connection *connection,
                              enum connection_release how)
{
	if (!connection->is_lent)
		violation("RELEASED TWICE: a connection to %s", member->name);
	member_check_use(node_of(member), false);
	connection->is_lent = false;
	if (how == RELEASE_FREE && connection->stage != STAGE_READY)
		violation("FREE TOO SOON: a connection to %s owes a reply", member->name);
	if (how == RELEASE_BROKEN || connection->stage == STAGE_CONNECTING || member->is_dropped)
		connection_close(connection);
}

static void simulated_close_free(struct member *member, int64_t heard_before_ms)
{
	member_check_use(node_of(member), false);
	close_free(node_of(member),
	           heard_before_ms == INT64_MAX ? NEVER_US : heard_before_ms * 1000);
}

static void simulated_retire(struct member *member)
{
	close_free(node_of(member), NEVER_US);
}

static void simulated_interrupt(struct member *member)
{
	(void)member;
}

static const struct member_ops simulated_ops = {
	.send = simulated_send,
	.poll = simulated_poll,
	.release = simulated_release,
	.close_free = simulated_close_free,
	.retire = simulated_retire,
	.interrupt = simulated_interrupt,
	.destroy = member_free,
};

struct member_connection *connection_of_descriptor(int fd)
{
	return &connections[fd - DESCRIPTOR_FIRST];
}

unsigned cluster_lent(void)
{
	unsigned lent = 0;
	for (size_t i = 0; i < CONNECTIONS_MAX; i++)
		lent += connections[i].is_lent;
	return lent;
}

/* ---- all of it */

void cluster_create(void)
{
	static const char *const names[NODES_MAX_SIMULATED] = { "a", "b", "c", "d", "e" };
	static const unsigned delays_us[] = { 20, 300, 5000, 80000 };
	unsigned delay_us = delays_us[roll(4)];
	memset(connections, 0, sizeof connections);
	simulation.majority_since_us = 0;
	for (unsigned i = 0; i < simulation.count; i++) {
		struct simulated_node *node = &simulation.nodes[i];
		*node = (struct simulated_node){ .member = { .ops = &simulated_ops,
			                                     .name = names[i] },
			                         .probe_ends_us = NEVER_US,
			                         .delay_us = 10 + roll(delay_us) };
		node->duty = chance(800) ? CRATON__DUTY__DUTY_ACTIVE : CRATON__DUTY__DUTY_STANDBY;
	}
	for (unsigned i = 0; i < simulation.count; i++)
		node_change(&simulation.nodes[i], GOOD);
}
