#include "client/cluster_choice.h"
#include "wire/transport/census.h"
#include <poll.h>
#include <stdio.h>

struct census_connection {
	struct channel *channel;
	bool is_greeting; /* Hello is sent */
	short events;
};

static enum err receive_welcome(struct census_connection *connection, Craton__Reply **reply)
{
	enum received received = RECEIVED_NOTHING;
	enum err err = connection->is_greeting ? ERR_OK : channel_dial_on(connection->channel, &connection->events);
	if (err == ERR_OK && !connection->is_greeting && !connection->events) {
		connection->is_greeting = true;
		err = call_send_hello(connection->channel, "craton", 0);
	}
	if (err == ERR_OK && connection->is_greeting)
		err = call_receive_reply(connection->channel, FRAME_SIZE_MAX_EARLY, 0, &received, reply, &connection->events);
	if (err != ERR_OK || received == RECEIVED_NOTHING)
		return err;
	return received == RECEIVED_REPLY ? call_judge_hello(*reply) : ERR_MALFORMED;
}

static void continue_connection(struct census *census, struct census_connection *connections, size_t i)
{
	Craton__Reply *reply = NULL;
	enum err err = connections[i].channel ? receive_welcome(&connections[i], &reply) : ERR_CLOSED;
	if (err != ERR_OK || reply)
		census_note_reply(census, i, err == ERR_OK ? reply : NULL, clock_ms());
	reply_free(reply);
}

static void begin_connection(struct admin *admin, struct census *census, struct census_connection *connections, size_t i)
{
	const struct client_member *member = &admin->config.members[i];
	struct identity expected = { .kind = IDENTITY_NODE };
	snprintf(expected.name, sizeof expected.name, "%s", member->name);
	if (channel_dial(&member->address, NULL, admin->tls, &expected, &connections[i].channel) != ERR_OK)
		connections[i].channel = NULL;
	census_note_asked(census, i, clock_ms());
	continue_connection(census, connections, i);
}

static void wait_for_connections(struct census *census, struct census_connection *connections, deadline_ms until)
{
	struct pollfd wanted[MEMBERS_MAX];
	for (size_t i = 0; i < census->count; i++) {
		const struct channel *channel = census->votes[i].state == CENSUS_PENDING ? connections[i].channel : NULL;
		wanted[i] = (struct pollfd){ .fd = channel ? channel_fd(channel) : -1, .events = connections[i].events };
		if (channel && channel_dial_until(channel) < until)
			until = channel_dial_until(channel);
	}
	poll(wanted, census->count, deadline_left(until));
	for (size_t i = 0; i < census->count; i++)
		if (census->votes[i].state == CENSUS_PENDING)
			continue_connection(census, connections, i);
}

static void run_census(struct admin *admin, struct census *census)
{
	struct census_connection connections[MEMBERS_MAX] = { 0 };
	struct census_step step;
	while ((step = census_next(census, clock_ms())).action != CENSUS_END) {
		if (step.action == CENSUS_ASK)
			begin_connection(admin, census, connections, step.member);
		else
			wait_for_connections(census, connections, step.until);
	}
	for (size_t i = 0; i < census->count; i++)
		channel_close(connections[i].channel);
}

static bool report_if_foreign(struct admin *admin, size_t i, const struct id *cluster)
{
	struct admin_cluster *chosen = admin->cluster;
	const char *name = admin->config.members[i].name;
	if (id_is_zero(cluster) || id_is_zero(&chosen->id) || id_equal(cluster, &chosen->id))
		return false;
	if (!chosen->is_foreign[i] && !admin_is_learned(admin, &admin->config.members[i]))
		fprintf(stderr, "craton: %s belongs to another cluster than the others, and is left out; stop its node, or correct [member %s] in %s\n", name, name,
		        admin->config.file);
	chosen->is_foreign[i] = true;
	return true;
}

static size_t count_listed(struct admin *admin)
{
	return admin->config.member_count - admin->learned_count;
}

static void choose_cluster(struct admin *admin)
{
	struct census census = { .count = count_listed(admin), .asks_all = true, .begun_ms = clock_ms(), .deadline = deadline_in(admin->config.connect_ms) };
	run_census(admin, &census);
	admin->cluster->id = census_find_winner(census.votes, census.count);
	for (size_t i = 0; i < census.count; i++)
		report_if_foreign(admin, i, &census.votes[i].cluster);
}

bool cluster_choice_excludes(struct admin *admin, const struct client_member *member, const struct id *cluster)
{
	bool is_learned = admin_is_learned(admin, member);
	if (id_is_zero(cluster))
		return false;
	if (count_listed(admin) < 2 && !is_learned) {
		admin->cluster->id = *cluster;
		return false;
	}
	if (id_is_zero(&admin->cluster->id))
		choose_cluster(admin);
	if (id_is_zero(&admin->cluster->id) && is_learned)
		admin->cluster->id = admin->cluster->saved_id;
	if (id_is_zero(&admin->cluster->id))
		admin->cluster->id = *cluster;
	return report_if_foreign(admin, (size_t)(member - admin->config.members), cluster);
}
