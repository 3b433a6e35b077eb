/* The status of all members, requested in parallel. */
#include "client/admin.h"
#include "status/view.h"
#include "wire/transport/census.h"
#include <poll.h>
#include <pthread.h>
#include <string.h>

#define STATUS_PATIENCE_MS 3000
#define LAPSE_MS 300 /* a lease that lapsed after an election, or on a busy host, is renewed by then */

struct status_job {
	struct admin *admin;
	const struct client_member *member;
	struct member_status *status;
	pthread_t thread;
	bool started;
};

static void *run_status_job(void *data)
{
	struct status_job *job = data;
	Craton__StatusRequest body = CRATON__STATUS_REQUEST__INIT;
	Craton__Request request = CRATON__REQUEST__INIT;
	request.body_case = CRATON__REQUEST__BODY_STATUS;
	request.status = &body;
	body.wants_events = job->admin->wants_events;
	body.checks_pin = job->admin->checks_pin;
	request.timeout_ms = STATUS_PATIENCE_MS;
	struct ask_connection connection;
	enum err err = ask_connect_unchecked(job->admin, job->member, &connection, &job->status->complaint);
	job->status->is_revoked = err == ERR_REFUSED;
	if (err == ERR_OK)
		ask_through(&connection, &request, STATUS_PATIENCE_MS, &job->status->reply, &job->status->complaint);
	job->status->cluster = connection.cluster;
	ask_disconnect(&connection);
	return NULL;
}

/* Members of an earlier era may still be a majority of the old cluster, and serve. */
static void find_left_behind(struct member_status *statuses, size_t count)
{
	uint64_t latest = 0;
	for (size_t i = 0; i < count; i++) {
		const Craton__Status *body = statuses[i].is_excluded ? NULL : member_status(&statuses[i]);
		latest = body && body->era > latest ? body->era : latest;
	}
	for (size_t i = 0; i < count; i++) {
		const Craton__Status *body = statuses[i].is_excluded ? NULL : member_status(&statuses[i]);
		statuses[i].is_left_behind = body && body->era < latest;
		statuses[i].is_excluded |= statuses[i].is_left_behind;
	}
}

static struct id count_votes(const struct member_status *statuses, size_t count)
{
	struct census_vote votes[MEMBERS_MAX] = { 0 };
	for (size_t i = 0; i < count; i++) {
		const Craton__Status *body = member_status(&statuses[i]);
		votes[i] = (struct census_vote){ CENSUS_DONE, statuses[i].cluster, body ? body->era : 0, body ? body->applied_index : 0 };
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
		statuses[i].is_excluded = !id_is_zero(&statuses[i].cluster) && !id_equal(&statuses[i].cluster, &meant);
	find_left_behind(statuses, count);
}

static void ask_status_once(struct admin *admin, struct member_status *out)
{
	struct status_job jobs[MEMBERS_MAX] = { 0 };
	size_t count = admin->config.member_count;
	for (size_t i = 0; i < count; i++) {
		out[i] = (struct member_status){ .name = admin->config.members[i].name, .is_learned = admin_is_learned(admin, &admin->config.members[i]) };
		jobs[i] = (struct status_job){ admin, &admin->config.members[i], &out[i], 0, false };
		jobs[i].started = pthread_create(&jobs[i].thread, NULL, run_status_job, &jobs[i]) == 0;
		if (!jobs[i].started)
			run_status_job(&jobs[i]);
	}
	for (size_t i = 0; i < count; i++)
		if (jobs[i].started)
			pthread_join(jobs[i].thread, NULL);
	member_status_mark_excluded(out, count);
	admin->cluster->id = find_cluster(out, count);
}

/* A leader is known, but has not confirmed a majority lately. */
static bool has_lapsed(const struct member_status *status)
{
	const Craton__Status *body = member_status(status);
	return body && body->leader[0] && !view_hears_leader(body);
}

void member_status_fetch(struct admin *admin, struct member_status *out)
{
	bool has_one_lapsed = false;
	ask_status_once(admin, out);
	for (size_t i = 0; i < admin->config.member_count; i++)
		has_one_lapsed |= has_lapsed(&out[i]);
	if (!has_one_lapsed)
		return;
	poll(NULL, 0, LAPSE_MS);
	member_status_release(out, admin->config.member_count);
	ask_status_once(admin, out);
}

void member_status_release(struct member_status *statuses, size_t count)
{
	for (size_t i = 0; i < count; i++)
		if (statuses[i].reply)
			craton__reply__free_unpacked(statuses[i].reply, NULL);
}

const Craton__Status *member_status(const struct member_status *status)
{
	return status->reply && status->reply->body_case == CRATON__REPLY__BODY_STATUS ? status->reply->status : NULL;
}

bool member_is_isolated(const struct member_status *status)
{
	const Craton__Status *body = member_status(status);
	return body && strcmp(body->state, "serving") == 0 && (!body->leader[0] || !view_hears_leader(body));
}

bool member_is_serving(const struct member_status *status)
{
	const Craton__Status *body = member_status(status);
	return body && !status->is_excluded && strcmp(body->state, "serving") == 0 && !member_is_isolated(status);
}

bool member_is_stuck(const struct member_status *status)
{
	const Craton__Status *body = member_status(status);
	return body && (strcmp(body->state, "token hangs") == 0 || strcmp(body->state, "needs enrolment") == 0);
}
