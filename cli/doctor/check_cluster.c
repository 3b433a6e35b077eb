/* Findings about each member and about the cluster. Sends nothing. */
#include "cli/doctor/doctor_private.h"
#include "wire/duty.h"
#include <inttypes.h>
#include <string.h>

#define CLOCK_WARNING_MS 5000

/* The cluster's address for a member whose address in craton.conf fails; NULL if that fails, too. */
static const char *find_working_address(const struct doctor *doctor, const struct member_visit *failed)
{
	for (size_t i = doctor->config.member_count; i < doctor->visit_count && !failed->is_learned; i++)
		if (visit_is_member(&doctor->visits[i]) && strcmp(doctor->visits[i].member.name, failed->member.name) == 0)
			return doctor->visits[i].member.address_text;
	return NULL;
}

static void describe_problem(const struct doctor *doctor, const struct member_visit *visit, struct finding *finding)
{
	const struct finding *problem = &visit->reach.problem;
	const char *address = find_working_address(doctor, visit);
	finding_set(finding, FINDING_ERROR, "%s", problem->text);
	if (address)
		finding_advise(finding, "The node answers at another address: write `address = %s` under [member %s] in %s.", address, visit->member.name,
		               doctor->config.file);
	else
		finding_advise(finding, "%s%s", problem->remedy,
		               visit->is_learned && !visit->greeting ? " This address comes from the node's [listen] advertise or tls, not from craton.conf." : "");
}

static void describe_serving(const struct member_visit *visit, struct finding *finding)
{
	const char *duty = visit->greeting->duty == CRATON__DUTY__DUTY_ACTIVE ? NULL : duty_name(visit->greeting->duty);
	char round_trip[48] = "";
	if (visit->round_trip_us)
		snprintf(round_trip, sizeof round_trip, ", round trip %.2f ms", (double)visit->round_trip_us / 1000);
	finding_set(finding, FINDING_OK, "%s%s, %s, version %s%s", visit->member.address_text, visit->is_learned ? " (learned from the cluster)" : "",
	            duty ? duty : visit->health || visit->round_trip_us ? "serving" : "reachable", visit_version(visit), round_trip);
}

static void check_member(struct doctor *doctor, const struct member_visit *visit)
{
	const char *name = visit->member.name, *address = visit->member.address_text, *file = doctor->config.file;
	struct finding *finding = findings_add(&doctor->findings, "member", name);
	if (visit->is_foreign) {
		finding_set(finding, FINDING_ERROR, "the node at %s belongs to another cluster; an application that reaches no other member uses that cluster", address);
		finding_advise(finding, "Correct or remove [member %s] in %s.", name, file);
	} else if (visit->is_left_behind) {
		finding_set(finding, FINDING_ERROR, "the node at %s is outdated: the cluster was restored or recovered without it", address);
		finding_advise(finding, "On its host run `systemctl disable --now cratond@%s`. The host can then join as a new member.", name);
	} else if (doctor->members && client_member_is_removed(doctor->members, name)) {
		finding_set(finding, FINDING_WARNING, "was removed from the cluster");
		finding_advise(finding, "Remove [member %s] from %s.", name, file);
	} else if (visit->reach.problem.level == FINDING_ERROR) {
		describe_problem(doctor, visit, finding);
	} else {
		describe_serving(visit, finding);
	}
}

static void check_expiry(struct doctor *doctor, const struct member_visit *visit)
{
	int64_t left_s = visit->reach.certificate_seconds;
	if (!visit_is_member(visit) || !left_s || left_s >= EXPIRY_WARNING_S)
		return;
	struct finding *finding = findings_add(&doctor->findings, "certificate", visit->member.name);
	finding_set(finding, FINDING_WARNING, "the node's certificate expires in %.1f days", (double)left_s / DAY_S);
	finding_advise(finding, "Install a new certificate on its host and run `systemctl reload cratond@%s` there.", visit->member.name);
}

/* ---- the majority */

static const Craton__NodeHealth *get_health(const struct member_visit *visit)
{
	return visit_is_member(visit) ? visit->health : NULL;
}

/* Of the member that sees most of the cluster. NULL if all run 0.1.0. */
static const Craton__NodeHealth *find_best_health(const struct doctor *doctor)
{
	const Craton__NodeHealth *best = NULL;
	for (size_t i = 0; i < doctor->visit_count; i++) {
		const Craton__NodeHealth *health = get_health(&doctor->visits[i]);
		if (health && (!best || (health->in_contact == best->in_contact ? health->voters_connected > best->voters_connected : health->in_contact)))
			best = health;
	}
	return best;
}

static void check_isolation(struct doctor *doctor, const struct member_visit *visit)
{
	if (!get_health(visit) || visit->health->in_contact || visit->health->is_suspended)
		return;
	struct finding *finding = findings_add(&doctor->findings, "majority", visit->member.name);
	finding_set(finding, FINDING_ERROR, "this node is cut off from the other nodes and does not learn of new or destroyed keys");
	finding_advise(finding, "Check its clock and that it reaches their [raft] listen: run `journalctl -u cratond@%s` on its host.", visit->member.name);
}

static void check_disk(struct doctor *doctor, const struct member_visit *visit)
{
	if (!get_health(visit) || !visit->health->is_suspended)
		return;
	struct finding *finding = findings_add(&doctor->findings, "majority", visit->member.name);
	finding_set(finding, FINDING_ERROR, "this node cannot write to its disk, and does not count towards the majority");
	finding_advise(finding, "Free space on its host, or repair the disk: `craton status` names the file. The node resumes by itself.");
}

static void check_majority(struct doctor *doctor, const Craton__NodeHealth *best)
{
	struct finding *finding = findings_add(&doctor->findings, "majority", "");
	doctor->lacks_majority = !best->in_contact;
	finding_set(finding, best->in_contact ? FINDING_OK : FINDING_ERROR, "%s%" PRIu32 " of %" PRIu32 " voters connected, %" PRIu32 " needed",
	            best->in_contact ? "" : "no reachable node is in contact with a leader: ", best->voters_connected, best->voters, best->voters / 2 + 1);
	if (!best->in_contact)
		finding_advise(finding, "Start the missing nodes. If they run, check their clocks and that they reach each other's [raft] listen: see `craton status`.");
	if (best->in_contact && best->voters_connected < best->voters && !findings_count(&doctor->findings, FINDING_ERROR)) {
		finding->level = FINDING_WARNING;
		finding_advise(finding, "An administrator sees the missing nodes in `craton status`.");
	}
	for (size_t i = 0; i < doctor->visit_count && best->in_contact; i++)
		check_isolation(doctor, &doctor->visits[i]);
	for (size_t i = 0; i < doctor->visit_count; i++)
		check_disk(doctor, &doctor->visits[i]);
}

/* ---- clocks and versions */

static void check_clocks(struct doctor *doctor)
{
	size_t before = doctor->findings.count, compared = 0;
	for (size_t i = 0; i < doctor->visit_count; i++) {
		const struct member_visit *visit = &doctor->visits[i];
		compared += get_health(visit) != NULL;
		if (!get_health(visit) || imaxabs(visit->clock_ahead_ms) <= CLOCK_WARNING_MS)
			continue;
		struct finding *finding = findings_add(&doctor->findings, "clock", visit->member.name);
		finding_set(finding, FINDING_WARNING, "the node's clock is %.0f s %s this host's", (double)imaxabs(visit->clock_ahead_ms) / 1000,
		            visit->clock_ahead_ms > 0 ? "ahead of" : "behind");
		finding_advise(finding, "Run `timedatectl set-ntp true` on both hosts. Certificates and the contact between nodes depend on the time.");
	}
	if (doctor->findings.count == before)
		finding_set(findings_add(&doctor->findings, "clock", ""), FINDING_OK, "within %d s of %zu node%s", CLOCK_WARNING_MS / 1000, compared,
		            compared == 1 ? "" : "s");
}

static void check_versions(struct doctor *doctor, const struct member_visit *first)
{
	struct finding *finding = findings_add(&doctor->findings, "version", "");
	finding_set(finding, FINDING_OK, "cratond %s, craton " CRATON_VERSION, visit_version(first));
	for (size_t i = 0; i < doctor->visit_count; i++) {
		const struct member_visit *visit = &doctor->visits[i];
		if (!visit_is_member(visit) || strcmp(visit_version(visit), visit_version(first)) == 0)
			continue;
		finding_set(finding, FINDING_WARNING, "%s runs %s, but %s runs %s", first->member.name, visit_version(first), visit->member.name, visit_version(visit));
		finding_advise(finding, "Upgrade the remaining nodes, then run `craton cluster upgrade`.");
	}
}

void doctor_check_cluster(struct doctor *doctor)
{
	const Craton__NodeHealth *best = find_best_health(doctor);
	const struct member_visit *first = NULL;
	for (size_t i = 0; i < doctor->visit_count; i++) {
		check_member(doctor, &doctor->visits[i]);
		check_expiry(doctor, &doctor->visits[i]);
		if (!first && visit_is_member(&doctor->visits[i]))
			first = &doctor->visits[i];
	}
	if (!first)
		return;
	if (best) {
		check_majority(doctor, best);
		check_clocks(doctor);
	} else {
		finding_set(findings_add(&doctor->findings, "majority", ""), FINDING_SKIPPED, "cratond 0.1.0 reports it only to `craton status`");
		finding_set(findings_add(&doctor->findings, "clock", ""), FINDING_SKIPPED, "cratond 0.1.0 does not report its time");
	}
	check_versions(doctor, first);
}
