#include "tools/cli/doctor/doctor.h"
#include "common/base/id.h"
#include "common/base/log/log.h"
#include "tools/admin/admin.h"
#include "common/wire/transport/census.h"
#include <pwd.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

static void add_exam(struct doctor *doctor, const struct client_member *member, bool is_learned)
{
	struct member_exam *exam = &doctor->exams[doctor->exam_count++];
	exam->config = &doctor->config;
	exam->member = *member;
	exam->is_learned = is_learned;
	exam->reach.tls = doctor->tls;
}

/* ---- which cluster is meant */

/* A member with a false claim counts as if it had not greeted. */
static void overrule_members(struct doctor *doctor, struct census_vote *votes,
                             const struct id *cluster)
{
	struct member_claim list[EXAMS_MAX] = { 0 };
	const struct claims claims = { list, doctor->exam_count };
	for (size_t i = 0; i < claims.count; i++)
		if (doctor->exams[i].greeting && id_equal(&votes[i].cluster, cluster))
			list[i] = claim_read_welcome(doctor->exams[i].greeting);

	for (size_t i = 0; i < claims.count; i++) {
		struct member_exam *exam = &doctor->exams[i];
		const char *claim = claims_find_false(&claims, i);
		if (!claim)
			continue;

		finding_set(&exam->reach.problem, FINDING_ERROR,
		            "it reports %s that a majority contradicts", claim);
		finding_advise(
			&exam->reach.problem,
			"If its host may be captured, run `craton certificate revoke node:%s`.",
			exam->member.name);
		reply_free(exam->greeting);
		exam->greeting = NULL;
		exam->health = NULL;
		votes[i] = (struct census_vote){ .state = CENSUS_DONE };
	}
}

/* The members in craton.conf elect the cluster, as in the library. A member is no outsider if it
 * has not greeted, or its cluster has no id yet. */
static void mark_outsiders(struct doctor *doctor)
{
	struct member_exam *exams = doctor->exams;
	struct census_vote votes[EXAMS_MAX] = { 0 };
	uint64_t era = 0;
	for (size_t i = 0; i < doctor->exam_count; i++)
		if (exams[i].greeting)
			votes[i] = census_read_vote(exams[i].greeting);
	struct id cluster = census_find_winner(votes, doctor->config.member_count);
	overrule_members(doctor, votes, &cluster);

	for (size_t i = 0; i < doctor->exam_count; i++) {
		exams[i].is_foreign = !id_is_zero(&votes[i].cluster) &&
		                      !id_equal(&votes[i].cluster, &cluster);
		if (!exams[i].is_foreign && votes[i].era > era)
			era = votes[i].era;
	}
	for (size_t i = 0; i < doctor->exam_count; i++)
		exams[i].is_left_behind = !id_is_zero(&votes[i].cluster) && !exams[i].is_foreign &&
		                          votes[i].era < era;
}

/* ---- members that the library would learn of */

static const Craton__MemberListReply *find_newest_list(const struct doctor *doctor)
{
	const Craton__MemberListReply *newest = NULL;
	for (size_t i = 0; i < doctor->exam_count; i++) {
		const struct member_exam *exam = &doctor->exams[i];
		if (exam_is_member(exam) && exam->members &&
		    (!newest || exam->members->member_list->version > newest->version))
			newest = exam->members->member_list;
	}
	return newest;
}

static bool was_examined(const struct doctor *doctor, const struct client_member *member)
{
	for (size_t i = 0; i < doctor->exam_count; i++) {
		const struct member_exam *exam = &doctor->exams[i];
		bool is_same_address = strcmp(exam->member.address_text, member->address_text) == 0;
		if (strcmp(exam->member.name, member->name) == 0 &&
		    (exam->greeting || is_same_address))
			return true;
	}
	return false;
}

static void add_learned_exams(struct doctor *doctor)
{
	struct client_member member;
	if (!doctor->members || !doctor->config.learns_members ||
	    !client_config_has_remote(&doctor->config))
		return;
	for (size_t i = 0; i < doctor->members->n_members && doctor->exam_count < EXAMS_MAX; i++)
		if (client_member_from_list(doctor->members->members[i], &member) &&
		    !was_examined(doctor, &member))
			add_exam(doctor, &member, true);
}

static void examine_members(struct doctor *doctor)
{
	size_t named = doctor->config.member_count;
	for (size_t i = 0; i < named; i++)
		add_exam(doctor, &doctor->config.members[i], false);
	admin_run_parallel(exam_run, doctor->exams, named, sizeof *doctor->exams);
	mark_outsiders(doctor);
	doctor->members = find_newest_list(doctor);
	add_learned_exams(doctor);
	admin_run_parallel(exam_run, doctor->exams + named, doctor->exam_count - named,
	                   sizeof *doctor->exams);
	mark_outsiders(doctor);
}

static struct doctor *examine_client(const char *conf, const struct secret *pin, bool is_further)
{
	const struct passwd *user = getpwuid(geteuid());
	struct doctor *doctor = calloc(1, sizeof *doctor);
	if (!doctor)
		return NULL;
	doctor->is_further = is_further;
	if (user)
		snprintf(doctor->user, sizeof doctor->user, "%s", user->pw_name);
	else
		snprintf(doctor->user, sizeof doctor->user, "%u", geteuid());
	log_to_stderr(LOG_ERROR_LINE); /* the findings explain refused handshakes */
	if (!doctor_check_settings(doctor, conf))
		return doctor;
	examine_members(doctor);
	doctor_check_cluster(doctor);
	doctor_check_slot(doctor, pin);
	return doctor;
}

static void destroy_result(struct doctor *doctor)
{
	for (size_t i = 0; i < doctor->exam_count; i++)
		exam_finish(&doctor->exams[i]);
	tls_destroy(doctor->tls);
	client_config_release(&doctor->config);
	free(doctor);
}

void doctor_destroy(struct doctor *doctor)
{
	for (size_t i = 0; i < doctor->further_count; i++)
		destroy_result(doctor->further[i]);
	destroy_result(doctor);
}

/* Returns true if it has added the warning to the findings of `later`. */
static bool warn_of_equal_labels(const struct doctor *earlier, struct doctor *later)
{
	if (!earlier->slot || !later->slot || strcmp(earlier->slot->label, later->slot->label) != 0)
		return false;

	struct doctor_finding *finding = findings_add(&later->findings, "slot", "");
	finding_set(finding, FINDING_WARNING,
	            "the slot of %s has the label \"%s\" too; while that slot is down, a program "
	            "that selects it by label sends its PIN to this one",
	            earlier->config.file, later->slot->label);
	finding_advise(finding,
	               "Let programs select these tokens by serial number, slot id or index.");
	return true;
}

static void check_token_label(const struct doctor *first, struct doctor *later)
{
	bool has_warned = warn_of_equal_labels(first, later);
	for (size_t i = 0; !has_warned && i < first->further_count; i++)
		has_warned = warn_of_equal_labels(first->further[i], later);
}

struct doctor *doctor_examine(const char *conf, const struct secret *pin)
{
	struct doctor *doctor = examine_client(conf, pin, false);
	if (!doctor || !doctor->exam_count)
		return doctor;

	for (size_t i = 0; i < doctor->config.client_count; i++) {
		struct doctor *further = examine_client(doctor->config.clients[i].file, NULL, true);
		if (!further) {
			doctor_destroy(doctor);
			return NULL;
		}

		check_token_label(doctor, further);
		doctor->further[doctor->further_count++] = further;
	}
	return doctor;
}

bool doctor_has_errors(const struct doctor *doctor)
{
	size_t errors = findings_count(&doctor->findings, FINDING_ERROR);
	for (size_t i = 0; i < doctor->further_count; i++)
		errors += findings_count(&doctor->further[i]->findings, FINDING_ERROR);
	return errors > 0;
}
