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
	member->is_unresolved = err == ERR_NOT_FOUND;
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

/* The member that the command avoids is not counted. */
static size_t count_standing(const struct admin *admin, enum standing standing)
{
	size_t count = 0;
	for (size_t i = 0; i < admin->config.member_count; i++)
		count += admin->standings[i].standing == standing &&
		         !member_mark_fits(&admin->avoided, &admin->config.members[i]);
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
	if (*run->admin->avoided.name)
		until = run->census.deadline;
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
	return doubt_check_member(admin, connection->member, complaint);
}

enum err census_check_era(const struct admin *admin, const struct admin_connection *connection,
                          struct complaint *complaint)
{
	if (connection->hello->hello->era >= admin->era || id_is_zero(&connection->cluster))
		return ERR_OK;
	return complain(
		complaint, ERR_CLOSED,
		"%s reports that the cluster was restored or recovered without %s. If that is "
		"false, run `craton certificate revoke node:%s`",
		admin->era_source.name, connection->member->name, admin->era_source.name);
}

/* ---- the members' claims */

struct claims census_get_claims(const struct admin *admin, struct member_claim list[MEMBERS_MAX])
{
	for (size_t i = 0; i < admin->config.member_count; i++)
		list[i] = admin->standings[i].claim;
	return (struct claims){ list, admin->config.member_count };
}

static void note_verdict(struct member_standing *member, enum err err)
{
	member->err = err;
	if (err == ERR_OK)
		return;

	member->standing = STANDING_LOST;
	member->claim = (struct member_claim){ 0 };
}

static void collect_claims(struct census_run *run)
{
	for (size_t i = 0; i < run->census.count; i++) {
		struct admin_connection *connection = &run->connections[i];
		if (!connection->channel || report_if_foreign(run->admin, connection))
			continue;

		/* The check records the member's key, for revoked_keys_has_lone_report. */
		revoked_keys_check_peer(connection->channel);
		run->admin->standings[i].claim = connection->claim;
	}
}

/* A revocation does not wait for a witness, so a witness's silence about it proves nothing. */
static bool reports_false_revocation(const struct admin *admin, const struct claims *claims,
                                     size_t member)
{
	size_t tokens = 0;
	for (size_t i = 0; i < claims->count; i++) {
		const struct member_claim *rival = &claims->list[i];
		if (i != member && rival->is_in_contact && !rival->is_witness &&
		    rival->era == claims->list[member].era)
			tokens++;
	}

	return admin->tls && tokens >= 2 && claims_have_majority(claims, member) &&
	       revoked_keys_has_lone_report(admin->tls, admin->config.members[member].name);
}

static void overrule_false_claims(struct admin *admin)
{
	struct member_claim list[MEMBERS_MAX];
	struct claims claims = census_get_claims(admin, list);

	for (size_t i = 0; i < claims.count; i++) {
		const char *claim = claims_find_false(&claims, i);
		if (!claim && reports_false_revocation(admin, &claims, i))
			claim = "a revocation";
		if (claim)
			doubt_overrule_member(admin, &admin->config.members[i], claim);
	}
}

/* A member that is cut off cannot replace the avoided one: a restore may have left it behind. A
 * member in an election can, because the avoided one may have been the leader. */
static void leave_out_avoided(struct admin *admin)
{
	struct member_standing *avoided = NULL;
	bool has_other = false;

	for (size_t i = 0; i < admin->config.member_count; i++) {
		struct member_standing *member = &admin->standings[i];
		if (member->err != ERR_OK)
			continue;

		if (member_mark_fits(&admin->avoided, &admin->config.members[i]))
			avoided = member;
		else if (!member->claim.is_witness && member->standing >= STANDING_ELECTING)
			has_other = true;
	}
	if (!avoided || !has_other)
		return;

	complaint_set(
		&avoided->complaint,
		"no member but %s answers, which this command does not trust; see `craton status`",
		admin->avoided.name);
	note_verdict(avoided, ERR_CLOSED);
}

static void raise_era(struct admin *admin)
{
	for (size_t i = 0; i < admin->config.member_count; i++) {
		if (admin->standings[i].claim.era <= admin->era)
			continue;

		admin->era = admin->standings[i].claim.era;
		member_mark_set(&admin->era_source, admin->config.members[i].name);
	}
}

static void judge_contact(struct admin *admin, struct admin_connection *connection,
                          struct member_standing *member)
{
	enum err err = census_check_era(admin, connection, &member->complaint);

	member->standing = connection->standing;
	note_verdict(member, err);
}

/* The members tell of each other's revocation and of later eras, so none is judged before all have
 * replied. */
static void judge_members(struct census_run *run)
{
	struct admin *admin = run->admin;
	struct member_standing *members = admin->standings;

	collect_claims(run);
	overrule_false_claims(admin);
	for (size_t i = 0; i < run->census.count; i++)
		if (members[i].err == ERR_OK)
			note_verdict(&members[i], check_identity(admin, &run->connections[i],
			                                         &members[i].complaint));
	leave_out_avoided(admin);

	raise_era(admin);
	for (size_t i = 0; i < run->census.count; i++)
		if (members[i].err == ERR_OK)
			judge_contact(admin, &run->connections[i], &members[i]);

	struct member_claim list[MEMBERS_MAX];
	struct claims claims = census_get_claims(admin, list);
	uint64_t index = claims_find_index(&claims);
	if (index > admin->index)
		admin->index = index;
}

/* ---- further members */

static void learn_from_member(struct admin *admin, struct admin_connection *connection)
{
	Craton__Reply *reply = NULL;
	if (admin_exchange(connection, REQUEST_FOR_MEMBERS, QUICK_PATIENCE_MS, &reply, NULL) ==
	    ERR_OK)
		learned_members_append(admin, reply->member_list);
	reply_free(reply);
}

static bool is_disputed(const struct member_claim *longest, const struct member_claim *other)
{
	return longest->era != other->era || claim_is_far_ahead(longest->index, other->index);
}

/* Every majority has a member that has applied all acknowledged changes. Fewer members may all have
 * been cut off a moment ago. In a dispute, each side may name members that confirm its claim. */
static void learn_unless_majority(struct census_run *run)
{
	struct admin *admin = run->admin;
	struct admin_connection *sources[MEMBERS_MAX];
	struct admin_connection *best = NULL;
	size_t count = 0;
	size_t in_contact = 0;

	for (size_t i = 0; i < run->census.count; i++) {
		struct admin_connection *connection = &run->connections[i];
		if (!connection->channel || check_identity(admin, connection, NULL) != ERR_OK)
			continue;

		sources[count++] = connection;
		in_contact += connection->claim.is_in_contact &&
		              !member_mark_fits(&admin->avoided, connection->member);
		if (!best || connection->claim.index > best->claim.index)
			best = connection;
	}

	bool has_dispute = false;
	for (size_t i = 0; i < count; i++)
		has_dispute |= is_disputed(&best->claim, &sources[i]->claim);

	if (best && (has_dispute || in_contact <= best->claim.voters / 2))
		learn_from_member(admin, best);
	for (size_t i = 0; i < count; i++)
		if (is_disputed(&best->claim, &sources[i]->claim))
			learn_from_member(admin, sources[i]);
}

/* ---- the census */

/* Returns the cluster to which most members in craton.conf belong. In a tie, the cluster of the
 * saved member list wins, because a member could otherwise win the tie with a false log index. */
static struct id choose_cluster(const struct census_run *run)
{
	const struct admin *admin = run->admin;
	const struct census_vote *votes = run->census.votes;
	struct id winner = census_find_winner(votes, admin_count_listed(admin));
	int lead = 0;

	if (id_is_zero(&winner) || id_is_zero(&admin->saved_id))
		return winner;

	for (size_t i = 0; i < admin_count_listed(admin); i++) {
		lead += id_equal(&votes[i].cluster, &winner);
		lead -= id_equal(&votes[i].cluster, &admin->saved_id);
	}
	return lead ? winner : admin->saved_id;
}

/* If `learns` is true, this function may append members to admin->config. It then returns without
 * judging any member, and the caller must run the census again. */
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
		admin->cluster = choose_cluster(&run);

	if (learns)
		learn_unless_majority(&run);
	if (admin->config.member_count == run.census.count)
		judge_members(&run);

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

/* One member may overstate the number of voters, so a majority without any one member counts too.
 */
static bool has_any_majority(const struct claims *claims)
{
	for (size_t left_out = 0; left_out <= claims->count; left_out++)
		if (claims_have_majority(claims, left_out))
			return true;
	return false;
}

bool census_correct_index(struct admin *admin)
{
	struct member_claim list[MEMBERS_MAX];
	run_census(admin, false);

	struct claims claims = census_get_claims(admin, list);
	uint64_t index = claims_find_index(&claims);
	if (index < admin->index_min)
		index = admin->index_min;

	bool is_impossible = count_standing(admin, STANDING_IN_CONTACT) &&
	                     claim_is_far_ahead(admin->index, index);
	bool is_outvoted = index < admin->index && has_any_majority(&claims);
	if (!is_impossible && !is_outvoted)
		return false;

	admin->index = index;
	return true;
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
