/* The census of a command: it connects to all members side by side, chooses the cluster that most
 * members of its craton.conf belong to (common/wire/transport/census.h), and notes each member's
 * standing. */
#include "common/wire/transport/census.h"
#include "tools/admin/client_private.h"
#include "tools/admin/learned_members.h"
#include "common/wire/transport/revoked_keys.h"
#include <poll.h>
#include <stdio.h>
#include <string.h>

struct census_run {
	struct admin *admin;
	struct census census;
	struct admin_connection connections[MEMBERS_MAX];
	bool has_sent_hello[MEMBERS_MAX];
	bool was_silent[MEMBERS_MAX]; /* in the last census */
	short events[MEMBERS_MAX];
};

/* ---- connecting */

static enum err receive_hello(struct census_run *run, size_t i)
{
	struct admin_connection *connection = &run->connections[i];
	enum received received = RECEIVED_NOTHING;
	enum err err = run->has_sent_hello[i]
	                       ? ERR_OK
	                       : channel_dial_on(connection->channel, &run->events[i]);
	if (err == ERR_OK && !run->has_sent_hello[i] && !run->events[i]) {
		run->has_sent_hello[i] = true;
		err = call_send_hello_for_health(connection->channel, PROGRAM);
	}
	if (err == ERR_OK && run->has_sent_hello[i])
		err = call_receive_reply(connection->channel, FRAME_SIZE_MAX_EARLY, 0, &received,
		                         &connection->hello, &run->events[i]);
	return err == ERR_OK && received == RECEIVED_HEARTBEAT ? ERR_MALFORMED : err;
}

/* `err`: the result of the connection's last step. */
static void note_progress(struct census_run *run, size_t i, enum err err)
{
	struct member_standing *member = &run->admin->standings[i];
	if (err == ERR_OK && !run->connections[i].hello)
		return;
	member->err = connection_finish_hello(&run->connections[i], err, &member->complaint);
	member->standing = member->err == ERR_OK ? run->connections[i].standing : STANDING_LOST;
	census_note_reply(&run->census, i, run->connections[i].hello, clock_ms());
}

static void begin_connection(struct census_run *run, size_t i)
{
	struct admin_connection *connection = &run->connections[i];
	struct identity expected = connection_expect(connection->member);
	struct channel *channel = NULL;
	enum err err = channel_dial(&connection->member->address, NULL, run->admin->tls, &expected,
	                            &channel);
	connection->channel = err == ERR_OK ? channel : NULL;
	census_note_asked(&run->census, i, clock_ms());
	note_progress(run, i, err == ERR_OK ? receive_hello(run, i) : err);
}

static void wait_for_connections(struct census_run *run, deadline_ms until)
{
	const struct census *census = &run->census;
	struct pollfd wanted[MEMBERS_MAX];
	for (size_t i = 0; i < census->count; i++) {
		const struct channel *channel = census->votes[i].state == CENSUS_PENDING
		                                        ? run->connections[i].channel
		                                        : NULL;
		wanted[i] = (struct pollfd){ .fd = channel ? channel_fd(channel) : -1,
			                     .events = run->events[i] };
		if (channel && channel_dial_until(channel) < until)
			until = channel_dial_until(channel);
	}
	poll(wanted, census->count, deadline_left(until));
	for (size_t i = 0; i < census->count; i++)
		if (census->votes[i].state == CENSUS_PENDING)
			note_progress(run, i, receive_hello(run, i));
}

static size_t count_standing(const struct admin *admin, enum standing standing)
{
	size_t count = 0;
	for (size_t i = 0; i < admin->config.member_count; i++)
		count += admin->standings[i].standing == standing;
	return count;
}

static bool has_only_silent_left(const struct census_run *run)
{
	for (size_t i = 0; i < run->census.count; i++)
		if (run->census.votes[i].state != CENSUS_DONE && !run->was_silent[i])
			return false;
	return run->census.has_reply;
}

/* A slow member may be the only one in contact, so it gets more time than the choice of the cluster
 * needs. */
static struct census_step choose_step(const struct census_run *run, int64_t now_ms)
{
	struct census_step step = census_next(&run->census, now_ms);
	if (run->admin->is_hasty)
		return step.action == CENSUS_WAIT && has_only_silent_left(run)
		               ? (struct census_step){ .action = CENSUS_END }
		               : step;
	deadline_ms until = run->census.begun_ms + SUSPECT_MS;
	bool lacks_contact = !run->admin->is_stale &&
	                     !count_standing(run->admin, STANDING_IN_CONTACT) &&
	                     count_standing(run->admin, STANDING_SUSPECT);
	return step.action == CENSUS_END && lacks_contact && now_ms < until
	               ? (struct census_step){ .action = CENSUS_WAIT, .until = until }
	               : step;
}

static void connect_all(struct census_run *run)
{
	struct member_standing *members = run->admin->standings;
	struct census_step step;
	for (size_t i = 0; i < run->census.count; i++) {
		run->connections[i].member = &run->admin->config.members[i];
		run->was_silent[i] = members[i].standing == STANDING_SUSPECT;
		members[i] = (struct member_standing){ .standing = STANDING_SUSPECT,
			                               .is_foreign = members[i].is_foreign };
	}
	while ((step = choose_step(run, clock_ms())).action != CENSUS_END) {
		if (step.action == CENSUS_ASK)
			begin_connection(run, step.member);
		else
			wait_for_connections(run, step.until);
	}
	for (size_t i = 0; i < run->census.count; i++) {
		if (members[i].standing != STANDING_SUSPECT)
			continue;
		members[i].err = connection_finish_hello(&run->connections[i], ERR_TIMEOUT,
		                                         &members[i].complaint);
		if (deadline_passed(run->census.deadline))
			members[i].standing = STANDING_LOST;
	}
}

/* ---- the members of the cluster */

/* Each such member of the file is reported once. If no member of the file has voted, the saved list
 * decides, or else this member. */
static bool report_if_foreign(struct admin *admin, const struct admin_connection *connection)
{
	const struct client_member *member = connection->member;
	struct member_standing *standing = &admin->standings[member - admin->config.members];
	bool is_learned = admin_is_learned(admin, member);
	if (id_is_zero(&connection->cluster))
		return false;
	if (id_is_zero(&admin->cluster) && is_learned)
		admin->cluster = admin->saved_id;
	if (id_is_zero(&admin->cluster) || (admin_count_listed(admin) < 2 && !is_learned))
		admin->cluster = connection->cluster;
	if (id_equal(&connection->cluster, &admin->cluster))
		return false;
	if (!standing->is_foreign && !is_learned)
		fprintf(stderr,
		        "craton: %s belongs to another cluster than the others, and is left out; "
		        "stop its node, or correct [member %s] in %s\n",
		        member->name, member->name, admin->config.file);
	standing->is_foreign = true;
	return true;
}

static enum err check_identity(struct admin *admin, const struct admin_connection *connection,
                               struct complaint *complaint)
{
	if (report_if_foreign(admin, connection))
		return complain(complaint, ERR_CLOSED,
		                "%s: belongs to another cluster than the others",
		                connection->member->name);
	if (revoked_keys_check_peer(connection->channel))
		return complain(complaint, ERR_CLOSED, "%s: its certificate is revoked",
		                connection->member->name);
	return ERR_OK;
}

enum err census_check_era(const struct admin *admin, const struct admin_connection *connection,
                          struct complaint *complaint)
{
	if (connection->hello->hello->era >= admin->era || id_is_zero(&connection->cluster))
		return ERR_OK;
	return complain(complaint, ERR_CLOSED,
	                "%s: was left behind when the cluster was restored or recovered",
	                connection->member->name);
}

/* The members tell of each other's revocation and of later eras, so none is judged before all have
 * replied. */
static void judge_members(struct census_run *run)
{
	struct admin *admin = run->admin;
	for (size_t i = 0; i < run->census.count; i++) {
		struct member_standing *member = &admin->standings[i];
		if (member->err == ERR_OK)
			member->err = check_identity(admin, &run->connections[i],
			                             &member->complaint);
		if (member->err == ERR_OK && run->census.votes[i].era > admin->era)
			admin->era = run->census.votes[i].era;
	}
	for (size_t i = 0; i < run->census.count; i++) {
		struct member_standing *member = &admin->standings[i];
		struct admin_connection *connection = &run->connections[i];
		if (!connection->channel)
			continue;
		if (member->err == ERR_OK &&
		    (member->err = census_check_era(admin, connection, &member->complaint)) ==
		            ERR_OK)
			member->err = admin_check_contact(admin, connection, &member->complaint);
		member->standing = member->err == ERR_OK ? connection->standing : STANDING_LOST;
		member->index = member->err == ERR_OK ? run->census.votes[i].index : 0;
		if (member->index > admin->index)
			admin->index = member->index;
	}
}

/* Every majority has a member that has applied all acknowledged changes. Fewer members may all have
 * been cut off a moment ago. */
static void learn_unless_majority(struct census_run *run)
{
	struct admin *admin = run->admin;
	struct admin_connection *best = NULL;
	Craton__Reply *reply = NULL;
	size_t in_contact = count_standing(admin, STANDING_IN_CONTACT);
	for (size_t i = 0; i < run->census.count; i++) {
		struct admin_connection *connection = &run->connections[i];
		/* 0.1.0 has none */
		bool has_list = admin->standings[i].err == ERR_OK &&
		                connection->hello->hello->health;
		if (has_list && (!best || connection->hello->index > best->hello->index))
			best = connection;
	}
	if (!best || in_contact > best->hello->hello->health->voters / 2)
		return;
	if (admin_exchange(best, REQUEST_FOR_MEMBERS, QUICK_PATIENCE_MS, &reply, NULL) == ERR_OK)
		learned_members_append(admin, reply->member_list);
	reply_free(reply);
}

static void run_census(struct admin *admin, bool learns)
{
	struct census_run run = {
		.admin = admin,
		.census = { .count = admin->config.member_count,
		            .asks_all = true,
		            .begun_ms = clock_ms(),
		            .deadline = deadline_in(admin->config.connect_ms) },
	};
	connect_all(&run);
	admin->has_census = true;
	if (id_is_zero(&admin->cluster))
		admin->cluster = census_find_winner(run.census.votes, admin_count_listed(admin));
	judge_members(&run);
	if (learns)
		learn_unless_majority(&run);
	for (size_t i = 0; i < run.census.count; i++)
		admin_disconnect(&run.connections[i]);
}

void admin_take_census(struct admin *admin)
{
	size_t count = admin->config.member_count;
	run_census(admin, admin->can_learn);
	if (admin->config.member_count > count)
		run_census(admin, false);
}

void admin_inherit_haste(struct admin *admin, const struct admin *from)
{
	admin->is_hasty = from->is_hasty;
	for (size_t i = 0; i < admin->config.member_count && admin->is_hasty; i++)
		for (size_t k = 0; k < from->config.member_count; k++)
			if (from->standings[k].standing == STANDING_SUSPECT &&
			    strcmp(from->config.members[k].name, admin->config.members[i].name) ==
			            0)
				admin->standings[i].standing = STANDING_SUSPECT;
}

enum err census_check_member(struct admin *admin, const struct admin_connection *connection,
                             struct complaint *complaint)
{
	if (!admin->has_census && id_is_zero(&admin->cluster) && admin->config.member_count > 1)
		run_census(admin, false);
	return check_identity(admin, connection, complaint);
}
