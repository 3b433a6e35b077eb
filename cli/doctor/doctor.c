#include "cli/doctor/doctor_private.h"
#include "base/id.h"
#include "base/log/log.h"
#include "wire/transport/census.h"
#include <pthread.h>
#include <pwd.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

static void add_visit(struct doctor *doctor, const struct client_member *member, bool is_learned)
{
	struct member_visit *visit = &doctor->visits[doctor->visit_count++];
	visit->config = &doctor->config;
	visit->member = *member;
	visit->is_learned = is_learned;
	visit->reach.tls = doctor->tls;
}

static void *run_visit(void *visit)
{
	visit_run(visit);
	return NULL;
}

/* In parallel, so that hung members cost one timeout together. */
static void run_visits(struct member_visit *visits, size_t count)
{
	pthread_t threads[VISITS_MAX];
	size_t started = 0;
	for (size_t i = 0; i < count; i++) {
		if (pthread_create(&threads[started], NULL, run_visit, &visits[i]) == 0)
			started++;
		else
			visit_run(&visits[i]);
	}
	while (started)
		pthread_join(threads[--started], NULL);
}

/* ---- which cluster is meant */

/* False if it has not greeted, or its cluster has no id yet. */
static bool get_cluster(const struct member_visit *visit, struct id *id)
{
	const ProtobufCBinaryData *cluster = visit->greeting ? &visit->greeting->hello->cluster : NULL;
	return cluster && id_from_bytes(id, cluster->data, cluster->len) && !id_is_zero(id);
}

/* As the library would, from the members in craton.conf. */
static struct id elect_cluster(const struct doctor *doctor)
{
	struct census_vote votes[MEMBERS_MAX] = { 0 };
	for (size_t i = 0; i < doctor->config.member_count; i++)
		if (doctor->visits[i].greeting)
			votes[i] = census_read_vote(doctor->visits[i].greeting);
	return census_find_winner(votes, doctor->config.member_count);
}

static void mark_outsiders(struct doctor *doctor)
{
	struct id cluster = elect_cluster(doctor), id;
	uint64_t era = 0;
	for (size_t i = 0; i < doctor->visit_count; i++) {
		struct member_visit *visit = &doctor->visits[i];
		visit->is_foreign = get_cluster(visit, &id) && !id_equal(&id, &cluster);
		if (visit->greeting && !visit->is_foreign && visit->greeting->hello->era > era)
			era = visit->greeting->hello->era;
	}
	for (size_t i = 0; i < doctor->visit_count; i++) {
		struct member_visit *visit = &doctor->visits[i];
		visit->is_left_behind = get_cluster(visit, &id) && !visit->is_foreign && visit->greeting->hello->era < era;
	}
}

/* ---- members that the library would learn of */

static const Craton__MemberListReply *find_newest_list(const struct doctor *doctor)
{
	const Craton__MemberListReply *newest = NULL;
	for (size_t i = 0; i < doctor->visit_count; i++) {
		const struct member_visit *visit = &doctor->visits[i];
		if (visit_is_member(visit) && visit->members && (!newest || visit->members->member_list->version > newest->version))
			newest = visit->members->member_list;
	}
	return newest;
}

static bool was_visited(const struct doctor *doctor, const struct client_member *member)
{
	for (size_t i = 0; i < doctor->visit_count; i++) {
		const struct member_visit *visit = &doctor->visits[i];
		bool is_same_address = strcmp(visit->member.address_text, member->address_text) == 0;
		if (strcmp(visit->member.name, member->name) == 0 && (visit->greeting || is_same_address))
			return true;
	}
	return false;
}

static void add_learned_visits(struct doctor *doctor)
{
	struct client_member member;
	if (!doctor->members || !doctor->config.learns_members || !client_config_has_remote(&doctor->config))
		return;
	for (size_t i = 0; i < doctor->members->n_members && doctor->visit_count < VISITS_MAX; i++)
		if (client_member_from_list(doctor->members->members[i], &member) && !was_visited(doctor, &member))
			add_visit(doctor, &member, true);
}

static void visit_members(struct doctor *doctor)
{
	size_t named = doctor->config.member_count;
	for (size_t i = 0; i < named; i++)
		add_visit(doctor, &doctor->config.members[i], false);
	run_visits(doctor->visits, named);
	mark_outsiders(doctor);
	doctor->members = find_newest_list(doctor);
	add_learned_visits(doctor);
	run_visits(doctor->visits + named, doctor->visit_count - named);
	mark_outsiders(doctor);
}

struct doctor *doctor_examine(const char *conf, const struct secret *pin)
{
	const struct passwd *user = getpwuid(geteuid());
	struct doctor *doctor = calloc(1, sizeof *doctor);
	if (!doctor)
		return NULL;
	if (user)
		snprintf(doctor->user, sizeof doctor->user, "%s", user->pw_name);
	else
		snprintf(doctor->user, sizeof doctor->user, "%u", geteuid());
	log_to_stderr(LOG_ERROR_LINE); /* the findings explain refused handshakes */
	if (!doctor_check_settings(doctor, conf))
		return doctor;
	visit_members(doctor);
	doctor_check_cluster(doctor);
	doctor_check_slot(doctor, pin);
	return doctor;
}

void doctor_destroy(struct doctor *doctor)
{
	for (size_t i = 0; i < doctor->visit_count; i++)
		visit_finish(&doctor->visits[i]);
	tls_destroy(doctor->tls);
	client_config_release(&doctor->config);
	free(doctor);
}
