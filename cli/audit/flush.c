#include "cli/audit/flush.h"
#include <pthread.h>
#include <stdio.h>
#include <string.h>

#define CONNECT_MS_MAX 1000
#define FLUSH_PATIENCE_MS 2000

struct flush_job {
	struct admin *admin;
	const struct client_member *member;
	pthread_t thread;
	bool has_thread;
	bool is_done;
	struct id cluster;
	uint64_t index;
};

static void *run_flush_job(void *data)
{
	struct flush_job *job = data;
	Craton__UsageFlush body = CRATON__USAGE_FLUSH__INIT;
	Craton__Request request = CRATON__REQUEST__INIT;
	Craton__Reply *reply = NULL;
	struct ask_connection connection;
	struct complaint ignored;
	request.body_case = CRATON__REQUEST__BODY_USAGE_FLUSH;
	request.usage_flush = &body;
	request.timeout_ms = FLUSH_PATIENCE_MS;
	if (ask_connect_unchecked(job->admin, job->member, &connection, &ignored) != ERR_OK)
		return NULL;
	/* An earlier release counts nothing. */
	job->is_done = ask_through(&connection, &request, FLUSH_PATIENCE_MS, &reply, &ignored) == ERR_OK || connection.codes.is_unknown_request;
	job->cluster = connection.cluster;
	job->index = reply ? reply->index : 0;
	reply_free(reply);
	ask_disconnect(&connection);
	return NULL;
}

/* An index of another cluster would make the next read wait forever. */
static bool is_of_cluster(const struct flush_job *jobs, size_t count, const struct flush_job *job)
{
	const struct id *chosen = &job->admin->cluster->id;
	if (!id_is_zero(chosen))
		return id_equal(chosen, &job->cluster);
	for (size_t i = 0; i < count; i++)
		if (jobs[i].index && !id_equal(&jobs[i].cluster, &job->cluster))
			return false;
	return true;
}

static struct audit_flush summarise_jobs(const struct flush_job *jobs, size_t count)
{
	struct audit_flush result = { .index = 0 };
	for (const struct flush_job *job = jobs; job < jobs + count; job++) {
		size_t used = strlen(result.names);
		if (job->index > result.index && is_of_cluster(jobs, count, job))
			result.index = job->index;
		if (!job->is_done)
			snprintf(result.names + used, sizeof result.names - used, "%s%s", result.missing++ ? ", " : "", job->member->name);
	}
	return result;
}

struct audit_flush audit_flush_members(struct admin *admin)
{
	struct flush_job jobs[MEMBERS_MAX];
	struct admin impatient = *admin;
	size_t count = admin->is_auditor ? 0 : admin->config.member_count;
	if (impatient.config.connect_ms > CONNECT_MS_MAX)
		impatient.config.connect_ms = CONNECT_MS_MAX;
	for (size_t i = 0; i < count; i++) {
		jobs[i] = (struct flush_job){ .admin = &impatient, .member = &impatient.config.members[i] };
		jobs[i].has_thread = pthread_create(&jobs[i].thread, NULL, run_flush_job, &jobs[i]) == 0;
		if (!jobs[i].has_thread)
			run_flush_job(&jobs[i]);
	}
	for (size_t i = 0; i < count; i++)
		if (jobs[i].has_thread)
			pthread_join(jobs[i].thread, NULL);
	return summarise_jobs(jobs, count);
}
