#include "tools/admin/member_status.h"
#include "tools/admin/client_private.h"
#include "common/status/view.h"
#include "common/wire/transport/census.h"
#include <poll.h>
#include <string.h>

/* a lease that lapsed after an election, or on a busy host, is renewed by then */
#define LAPSE_MS 300

/* Members of an earlier era may still be a majority of the old cluster, and serve. */
static void find_left_behind(struct member_status *statuses, size_t count)
{
	uint64_t latest = 0;
	for (size_t i = 0; i < count; i++) {
		const Craton__Status *body = statuses[i].is_excluded ? NULL
		                                                     : member_status(&statuses[i]);
		latest = body && body->era > latest ? body->era : latest;
	}
	for (size_t i = 0; i < count; i++) {
		const Craton__Status *body = statuses[i].is_excluded ? NULL
		                                                     : member_status(&statuses[i]);
		statuses[i].is_left_behind = body && body->era < latest;
		statuses[i].is_excluded |= statuses[i].is_left_behind;
	}
}

static struct id count_votes(const struct member_status *statuses, size_t count)
{
	struct census_vote votes[MEMBERS_MAX] = { 0 };
	for (size_t i = 0; i < count; i++) {
		const Craton__Status *body = member_status(&statuses[i]);
		votes[i] = (struct census_vote){ CENSUS_DONE, statuses[i].cluster,
			                         body ? body->era : 0,
			                         body ? body->applied_index : 0 };
	}
	return census_find_winner(votes, count);
}

/* The members of the file decide, if one of them has answered. */
static struct id find_cluster(const struct member_status *statuses, size_t count)
{
	size_t listed = 0;
	while (listed < count && !statuses[listed].is_learned)
		listed++;
	struct id winner = count_votes(statuses, listed);
	return id_is_zero(&winner) ? count_votes(statuses, count) : winner;
}

void member_status_mark_excluded(struct member_status *statuses, size_t count)
{
	struct id meant = find_cluster(statuses, count);
	for (size_t i = 0; i < count; i++)
		statuses[i].is_excluded = !id_is_zero(&statuses[i].cluster) &&
		                          !id_equal(&statuses[i].cluster, &meant);
	find_left_behind(statuses, count);
}

/* A status repeats some claims of the greeting, and either may be the false one. */
static struct member_claim read_claims(const struct member_reply *result)
{
	struct member_claim claim = result->connection.claim;
	const Craton__Status *status = result->reply->status;
	const uint64_t indexes[] = { result->reply->index, status->applied_index,
		                     status->commit_index };

	claim.status = status;
	if (status->era > claim.era)
		claim.era = status->era;
	for (size_t i = 0; i < sizeof indexes / sizeof *indexes; i++)
		if (indexes[i] > claim.index)
			claim.index = indexes[i];
	return claim;
}

/* Over TLS, the certificate has proved the member's name. */
static bool has_false_name(const struct client_member *member, const Craton__Status *status)
{
	return !member->address.is_unix && *status->node && strcmp(status->node, member->name) != 0;
}

/* Turns each status with a false claim into an error. Returns true if there was one. */
static bool drop_false_statuses(const struct admin *admin, const struct member_reply *results,
                                struct member_status *statuses)
{
	struct member_claim list[MEMBERS_MAX] = { 0 };
	struct claims claims = { list, admin->config.member_count };
	struct id cluster = find_cluster(statuses, claims.count);
	bool has_dropped = false;

	for (size_t i = 0; i < claims.count; i++)
		if (results[i].reply && id_equal(&statuses[i].cluster, &cluster))
			list[i] = read_claims(&results[i]);

	for (size_t i = 0; i < claims.count; i++) {
		const struct client_member *member = &admin->config.members[i];
		if (!list[i].status)
			continue;

		const char *claim = claims_find_false(&claims, i);
		if (has_false_name(member, list[i].status))
			claim = "a name";
		if (results[i].is_revoked && list[i].era > admin->era && admin->has_census)
			claim = "a restore";
		if (member_mark_fits(&admin->overruled, member))
			claim = admin->false_claim;
		if (!claim)
			continue;

		complaint_set(&statuses[i].complaint, "%s: " CLAIM_IS_FALSE, member->name, claim,
		              member->name);
		list[i] = (struct member_claim){ 0 };
		reply_free(statuses[i].reply);
		statuses[i].reply = NULL;
		has_dropped = true;
	}
	return has_dropped;
}

/* Returns true if the members contradict each other. */
static bool fetch_once(struct admin *admin, struct member_status *out)
{
	Craton__StatusRequest body = CRATON__STATUS_REQUEST__INIT;
	struct member_reply results[MEMBERS_MAX];
	size_t count = admin->config.member_count;
	body.wants_events = admin->wants_events;
	body.checks_pin = admin->checks_pin;
	body.accepts_partial = admin->accepts_partial;
	admin_call_all(admin, REQUEST_FOR(status, &body), QUICK_PATIENCE_MS, false, results);
	for (size_t i = 0; i < count; i++) {
		const struct admin_connection *connection = &results[i].connection;
		out[i] = (struct member_status){
			.name = connection->member->name,
			.is_learned = admin_is_learned(admin, connection->member),
			.cluster = connection->cluster,
			.is_revoked = connection->has_refused && results[i].err == ERR_REFUSED,
			.is_too_old = connection->is_too_old,
			.is_not_serving = connection->codes.fault ==
			                  CRATON__FAULT__FAULT_NOT_SERVING,
			.reply = results[i].reply,
			.complaint = results[i].complaint,
		};
	}

	bool is_disputed = drop_false_statuses(admin, results, out);
	member_status_mark_excluded(out, count);
	admin->cluster = find_cluster(out, count);
	return is_disputed;
}

/* A leader is known, but has not confirmed a majority lately. */
static bool has_lapsed(const struct member_status *status)
{
	const Craton__Status *body = member_status(status);
	return body && body->leader[0] && !view_hears_leader(body);
}

void member_status_fetch(struct admin *admin, struct member_status *out)
{
	bool may_be_passing = fetch_once(admin, out);
	for (size_t i = 0; i < admin->config.member_count; i++)
		may_be_passing |= has_lapsed(&out[i]);
	if (!may_be_passing)
		return;
	poll(NULL, 0, LAPSE_MS);
	member_status_release(out, admin->config.member_count);
	fetch_once(admin, out);
}

void member_status_release(struct member_status *statuses, size_t count)
{
	for (size_t i = 0; i < count; i++)
		reply_free(statuses[i].reply);
}

const Craton__Status *member_status(const struct member_status *status)
{
	return status->reply ? status->reply->status : NULL;
}

bool member_is_serving(const struct member_status *status)
{
	const Craton__Status *body = member_status(status);
	return body && !status->is_excluded && node_state_parse(body->state) == NODE_SERVING &&
	       body->leader[0] && view_hears_leader(body);
}

bool member_is_stuck(const struct member_status *status)
{
	const Craton__Status *body = member_status(status);
	return body && (node_state_parse(body->state) == NODE_TOKEN_HANGS ||
	                node_state_parse(body->state) == NODE_NEEDS_ENROLMENT);
}
