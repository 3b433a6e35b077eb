/* Findings about each member and about the cluster. Sends nothing. The members' answers are judged
 * by status/; this file adds what only the client's host can see. */
#include "tools/cli/doctor/doctor.h"
#include "common/wire/duty.h"
#include <inttypes.h>
#include <string.h>

#define CLOCK_WARNING_MS 5000

/* The cluster's address for a member whose address in craton.conf fails; NULL if that fails,
 * too. */
static const char *find_working_address(const struct doctor *doctor,
                                        const struct member_exam *failed)
{
	for (size_t i = doctor->config.member_count; i < doctor->exam_count && !failed->is_learned;
	     i++)
		if (exam_is_member(&doctor->exams[i]) &&
		    strcmp(doctor->exams[i].member.name, failed->member.name) == 0)
			return doctor->exams[i].member.address_text;
	return NULL;
}

static void describe_problem(const struct doctor *doctor, const struct member_exam *exam,
                             struct doctor_finding *finding)
{
	const struct doctor_finding *problem = &exam->reach.problem;
	const char *address = find_working_address(doctor, exam);
	finding_set(finding, FINDING_ERROR, "%s", problem->text);
	if (address)
		finding_advise(finding,
		               "The node answers at another address: write `address = %s` under "
		               "[member %s] in %s.",
		               address, exam->member.name, doctor->config.file);
	else
		finding_advise(finding, "%s%s", problem->remedy,
		               exam->is_learned && !exam->greeting
		                       ? " This address comes from the node's [listen] advertise "
		                         "or tls, not from craton.conf."
		                       : "");
}

static void describe_serving(const struct member_exam *exam, struct doctor_finding *finding)
{
	const char *duty = exam->greeting->duty == CRATON__DUTY__DUTY_ACTIVE
	                           ? NULL
	                           : duty_name(exam->greeting->duty);
	char round_trip[48] = "";
	if (exam->round_trip_us)
		snprintf(round_trip, sizeof round_trip, ", round trip %.2f ms",
		         (double)exam->round_trip_us / 1000);
	finding_set(finding, FINDING_OK, "%s%s, %s, version %s%s", exam->member.address_text,
	            exam->is_learned ? " (learned from the cluster)" : "", duty ? duty : "serving",
	            exam->health->version, round_trip);
}

/* Only administrators learn of a witness, and their file may name it. */
static void describe_witness(const struct doctor *doctor, const struct member_exam *exam,
                             struct doctor_finding *finding)
{
	bool is_for_admin = exam->is_learned ||
	                    (doctor->tls && tls_identity(doctor->tls)->kind == IDENTITY_ADMIN);
	finding_set(finding, is_for_admin ? FINDING_OK : FINDING_WARNING,
	            "%s, a witness: it has no token and serves no applications, version %s",
	            exam->member.address_text, exam->health->version);
	if (!is_for_admin)
		finding_advise(finding,
		               "Applications need only the members with a token: take [member %s] "
		               "out of %s.",
		               exam->member.name, doctor->config.file);
}

static void copy_remedy(const struct cluster_finding *from, struct doctor_finding *to)
{
	finding_advise(to, "%s", finding_state_remedy(from).text);
}

static void copy_finding(const struct cluster_finding *from, enum finding_level level,
                         struct doctor_finding *to)
{
	finding_set(to, level, "%s", from->text);
	copy_remedy(from, to);
}

struct member_check {
	struct doctor *doctor;
	const struct member_exam *exam;
	struct doctor_finding *line; /* the line of the check "member" */
};

/* Only an administrator learns which file is damaged, and so whether the node can repair it. */
static void report_damage(const struct member_check *check, const struct cluster_finding *finding)
{
	struct doctor_finding *line = findings_add(&check->doctor->findings, "majority",
	                                           check->exam->member.name);

	finding_set(line, check->exam->health->is_suspended ? FINDING_ERROR : FINDING_WARNING, "%s",
	            finding->text);
	finding_advise(line, "An administrator sees the file and the remedy in `craton status`.");
}

static void check_second_token(struct doctor *doctor, const struct member_exam *exam)
{
	if (!exam_is_member(exam) || !exam->health->is_second_token_out)
		return;

	struct doctor_finding *line = findings_add(&doctor->findings, "tokens", exam->member.name);
	finding_set(line, FINDING_WARNING,
	            "cannot use its second token, so the resident keys in it work only if another "
	            "member holds them");
	finding_advise(line, "An administrator sees the cause and the keys in `craton status`.");
}

static void take_member_finding(void *context, const struct cluster_finding *finding)
{
	const struct member_check *check = context;
	struct findings *findings = &check->doctor->findings;
	switch (finding->id) {
	case FINDING_FOREIGN:
	case FINDING_LEFT_BEHIND:
		copy_finding(finding, FINDING_ERROR, check->line);
		break;
	case FINDING_REMOVED:
		copy_finding(finding, FINDING_WARNING, check->line);
		break;
	case FINDING_DISK_SLOW:
		copy_finding(finding, FINDING_WARNING,
		             findings_add(findings, "majority", check->exam->member.name));
		break;
	case FINDING_WRITE_FAILED:
	case FINDING_DISK_HANGS:
	case FINDING_ISOLATED:
		copy_finding(finding, FINDING_ERROR,
		             findings_add(findings, "majority", check->exam->member.name));
		break;
	case FINDING_STATE_DAMAGED:
		report_damage(check, finding);
		break;
	case FINDING_CERTIFICATE_EXPIRING:
		copy_finding(finding, FINDING_WARNING,
		             findings_add(findings, "certificate", check->exam->member.name));
		break;
	case FINDING_STARTING:
	case FINDING_WITNESS_STARTING:
	case FINDING_STOPPING:
	case FINDING_TOKEN_OUT:
	case FINDING_TOKEN_HANGS:
	case FINDING_NEEDS_ENROLMENT:
		copy_remedy(finding, check->line);
		break;
	default:
		break;
	}
}

static void check_member(struct doctor *doctor, const struct cluster_view *view, size_t index)
{
	const struct member_exam *exam = &doctor->exams[index];
	struct doctor_finding *line = findings_add(&doctor->findings, "member", exam->member.name);
	if (exam->reach.problem.level == FINDING_ERROR)
		describe_problem(doctor, exam, line);
	else if (view->members[index].is_witness)
		describe_witness(doctor, exam, line);
	else
		describe_serving(exam, line);
	status_judge_member(view, &view->members[index], take_member_finding,
	                    &(struct member_check){ doctor, exam, line });
	check_second_token(doctor, exam);
}

/* A process learns the other members only from one that its craton.conf names. */
static void check_named_members(struct doctor *doctor, const struct cluster_view *view)
{
	const struct member_exam *named = NULL, *learned = NULL;
	size_t named_count = 0;

	for (size_t i = 0; i < doctor->exam_count; i++) {
		const struct member_exam *exam = &doctor->exams[i];
		if (view->members[i].is_witness || view_is_removed(&view->members[i]))
			continue;

		if (!exam->is_learned) {
			named = exam;
			named_count++;
		} else if (exam_is_member(exam) && !learned) {
			learned = exam;
		}
	}
	if (named_count != 1 || !learned)
		return;

	struct doctor_finding *line = findings_add(&doctor->findings, "failover", "");
	finding_set(line, FINDING_WARNING,
	            "the settings name only member %s, so a process that starts while %s is down "
	            "reaches no other",
	            named->member.name, named->member.name);
	finding_advise(line, "Add [member %s] with `address = %s` to %s.", learned->member.name,
	               learned->member.address_text, doctor->config.file);
}

/* ---- the majority */

static void take_majority_finding(void *context, const struct cluster_finding *finding)
{
	struct doctor_finding *line = context;
	if (finding->id == FINDING_NO_REDUNDANCY)
		copy_finding(finding, FINDING_WARNING, line);
	if (finding->id == FINDING_NO_MAJORITY || finding->id == FINDING_NO_MAJORITY_OF_DISKS)
		copy_remedy(finding, line);
}

static const char *explain_lost_majority(const struct cluster_view *view)
{
	if (view->is_stalled)
		return "too many disks hang: ";
	return view->has_majority ? "" : "no reachable node is in contact with a leader: ";
}

static void check_majority(struct doctor *doctor, const struct cluster_view *view)
{
	struct doctor_finding *line = findings_add(&doctor->findings, "majority", "");
	size_t counts[FINDING_ID_COUNT], connected = view->informed->voters_reached;
	status_count_findings(view, counts);
	doctor->lacks_majority = !view->has_majority;
	finding_set(line, view->has_majority ? FINDING_OK : FINDING_ERROR,
	            "%s%zu of %zu voters connected, %zu needed%s", explain_lost_majority(view),
	            connected, view->voters, view->voters / 2 + 1,
	            counts[FINDING_FEW_VOTERS] ? "; the next failure stops all changes" : "");
	if (view->has_majority && connected < view->voters &&
	    !findings_count(&doctor->findings, FINDING_ERROR)) {
		line->level = FINDING_WARNING;
		finding_advise(line, "An administrator sees the missing nodes in `craton status`.");
	}
	status_judge(view, take_majority_finding, line);
}

/* ---- the tokens */

static void take_token_finding(void *line, const struct cluster_finding *finding)
{
	if (finding->id == FINDING_LAST_TOKEN)
		copy_finding(finding, FINDING_WARNING, line);
	if (finding->id == FINDING_NONE_SERVES)
		copy_finding(finding, FINDING_ERROR, line);
}

static void check_tokens(struct doctor *doctor, const struct cluster_view *view)
{
	struct doctor_finding *line = findings_add(&doctor->findings, "tokens", "");
	finding_set(line, FINDING_OK, "%zu of %zu working, beside %zu witness%s%s",
	            view->tokens_working, view->tokens, view->witnesses,
	            view->witnesses == 1 ? "" : "es",
	            view->tokens == 1 ? "; one token failure stops all keys" : "");
	status_judge(view, take_token_finding, line);
}

/* ---- clocks and versions */

static const Craton__NodeHealth *get_health(const struct member_exam *exam)
{
	return exam_is_member(exam) ? exam->health : NULL;
}

static void check_clocks(struct doctor *doctor)
{
	size_t before = doctor->findings.count, compared = 0;
	for (size_t i = 0; i < doctor->exam_count; i++) {
		const struct member_exam *exam = &doctor->exams[i];
		compared += get_health(exam) != NULL;
		if (!get_health(exam) || imaxabs(exam->clock_ahead_ms) <= CLOCK_WARNING_MS)
			continue;
		struct doctor_finding *finding = findings_add(&doctor->findings, "clock",
		                                              exam->member.name);
		finding_set(finding, FINDING_WARNING, "the node's clock is %.0f s %s this host's",
		            (double)imaxabs(exam->clock_ahead_ms) / 1000,
		            exam->clock_ahead_ms > 0 ? "ahead of" : "behind");
		finding_advise(finding, "Switch on NTP on both hosts. Certificates and the contact "
		                        "between nodes depend on the time.");
	}
	if (doctor->findings.count == before)
		finding_set(findings_add(&doctor->findings, "clock", ""), FINDING_OK,
		            "within %d s of %zu node%s", CLOCK_WARNING_MS / 1000, compared,
		            compared == 1 ? "" : "s");
}

static void check_versions(struct doctor *doctor, const struct member_exam *first)
{
	struct doctor_finding *finding = findings_add(&doctor->findings, "version", "");
	finding_set(finding, FINDING_OK, "cratond %s, craton " CRATON_VERSION,
	            first->health->version);
	for (size_t i = 0; i < doctor->exam_count; i++) {
		const struct member_exam *exam = &doctor->exams[i];
		if (!exam_is_member(exam) ||
		    strcmp(exam->health->version, first->health->version) == 0)
			continue;
		finding_set(finding, FINDING_WARNING, "%s runs %s, but %s runs %s",
		            first->member.name, first->health->version, exam->member.name,
		            exam->health->version);
		finding_advise(finding,
		               "Upgrade the remaining nodes, then run `craton cluster upgrade`.");
	}
}

static bool build_view(const struct doctor *doctor, struct cluster_view *view)
{
	struct view_answer answers[EXAMS_MAX];
	for (size_t i = 0; i < doctor->exam_count; i++) {
		const struct member_exam *exam = &doctor->exams[i];
		answers[i] = (struct view_answer){
			.name = exam->member.name,
			.address = exam->member.address_text,
			.is_listed = !exam->is_learned,
			.is_foreign = exam->is_foreign,
			.is_left_behind = exam->is_left_behind,
			.health = exam->health,
			.certificate_s = exam->greeting ? exam->reach.certificate_seconds : 0,
		};
	}
	return view_init(view, answers, doctor->exam_count, doctor->members, doctor->config.file,
	                 clock_wall_ms());
}

static void check_view(struct doctor *doctor, const struct cluster_view *view)
{
	const struct member_exam *first = NULL;
	for (size_t i = 0; i < doctor->exam_count; i++) {
		check_member(doctor, view, i);
		if (!first && exam_is_member(&doctor->exams[i]))
			first = &doctor->exams[i];
	}
	if (!first)
		return;

	check_named_members(doctor, view);
	check_majority(doctor, view);
	if (view->witnesses)
		check_tokens(doctor, view);
	check_clocks(doctor);
	check_versions(doctor, first);
}

void doctor_check_cluster(struct doctor *doctor)
{
	struct cluster_view view;
	if (build_view(doctor, &view))
		check_view(doctor, &view);
	else
		finding_set(findings_add(&doctor->findings, "member", ""), FINDING_ERROR,
		            "out of memory");
	view_finish(&view);
}
