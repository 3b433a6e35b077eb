/* Each case spoils a cluster that is ready, and names the checks that are then not ok. */
#include "common/cryptoki/cryptoki.h"
#include "common/cryptoki/mechanism/disclosure.h"
#include "tools/cli/checkup/checkup.h"
#include "common/base/crypto/digest.h"
#include "tests/check.h"
#include "tests/unit/status/cluster.h"

#define NODES 3
#define SUMMARY_SIZE 1024
#define CHECK_LINES(expected) CU_ASSERT_STRING_EQUAL(summarise_checks(), expected)

static uint8_t key[SHA256_SIZE];
static Craton__Status *const leader = &cluster.nodes[0].status;
static Craton__Upkeep upkeep[NODES];
static const Craton__Upkeep *upkeep_list[NODES];
static Craton__Sighting uses[NODES], *use_list[NODES];
static Craton__MemberToken tokens[NODES], *token_list[NODES];
static Craton__Approver approvers[NODES], *approver_list[NODES];
static Craton__CertificateInfo approver_key = { .key = { sizeof key, key } };
static Craton__Approvals approvals;
static Craton__GraceStatus grace;
static Craton__SlotInfo slot, *slot_list[] = { &slot };
static Craton__SlotListReply slots = { .list = slot_list, .n_list = 1 };
static struct checkup_facts facts;

static void prepare_node(size_t i)
{
	Craton__Status *status = &cluster.nodes[i].status;
	status->level = status->level_known = LEVEL_KNOWN;
	status->verify_passed_ms = NOW_MS;
	uses[i] = (Craton__Sighting){ .identity = TEXT("client:web"),
		                      .key = approver_key.key,
		                      .address = TEXT("192.0.2.1"),
		                      .begins_ms = NOW_MS,
		                      .expires_ms = NOW_MS + 825 * DAY_MS };
	upkeep[i] = (Craton__Upkeep){ .sightings = &use_list[i],
		                      .n_sightings = 1,
		                      .host = i + 1,
		                      .has_note = true,
		                      .note_file = TEXT("/note"),
		                      .noted_key = TEXT("") };
	tokens[i] = (Craton__MemberToken){ .node = status->node, .level = TEXT("trusted") };
	approvers[i] = (Craton__Approver){ .name = status->node, .certificate = &approver_key };

	use_list[i] = &uses[i];
	upkeep_list[i] = &upkeep[i];
	token_list[i] = &tokens[i];
	approver_list[i] = &approvers[i];
}

/* The timers have reached only the last node. */
static void prepare_cluster(size_t count)
{
	cluster_reset(count);
	for (size_t i = 0; i < NODES; i++)
		prepare_node(i);
	upkeep[count - 1].authority_timer_ms = uses[count - 1].timer_ms = NOW_MS - DAY_MS;

	approvals = (Craton__Approvals){ .required = 2,
		                         .approvers = approver_list,
		                         .n_approvers = NODES };
	grace = (Craton__GraceStatus){ .period_ms = DAY_MS };
	slot = (Craton__SlotInfo){
		.label = TEXT("payments"), .n_allowed = 1, .objects_max = 1, .requires_login = true
	};
	slots.copying = CRATON__COPYING_OFFER__COPYING_ABSENT;
	leader->approvals = &approvals;
	leader->grace = &grace;
	leader->tokens = token_list;
	leader->n_tokens = count;
	leader->follower_ms = NOW_MS;
	facts = (struct checkup_facts){
		.upkeep = upkeep_list, .slots = &slots, .host = 9, .local_key = "/ca/authority.key"
	};
}

/* A warning is marked with ~, an unknown line with ?, and an error with !. */
static void note_line(void *context, const struct checkup_line *line)
{
	char *summary = context, word[64];
	if (line->level == CHECKUP_OK)
		return;

	if (strcmp(line->check, "health") != 0)
		CU_ASSERT_PTR_NOT_NULL(strchr(line->remedy, '`'));
	snprintf(word, sizeof word, " %s%c", line->check, " ~?!"[line->level]);
	if (!strstr(summary, word))
		snprintf(summary + strlen(summary), SUMMARY_SIZE - strlen(summary), "%s", word);
}

static const char *summarise_checks(void)
{
	static char summary[SUMMARY_SIZE];
	memset(summary, 0, sizeof summary);
	facts.view = cluster_view_listed(cluster.count);
	bool is_ready = checkup_judge(&facts, note_line, summary);
	CHECK_EQUAL(is_ready, strpbrk(summary, "?!") == NULL);
	return summary + 1;
}

static void optional_protections_only_warn(void)
{
	prepare_cluster(NODES);
	CHECK_LINES("");
	leader->follower_ms = 0;
	approvals.required = 0;
	tokens[1].level = TEXT("user");
	CHECK_LINES("follower~ approvers~ protection~");
	approvals.n_approvers = 0;
	CHECK_LINES("follower~ protection~");
}

static void revealing_or_untested_token_only_warns(void)
{
	static const int64_t results[] = { DISCLOSURE_DERIVES, DISCLOSURE_SHORTENS,
		                           DISCLOSURE_UNTESTED };
	for (size_t i = 0; i < sizeof results / sizeof *results; i++) {
		prepare_cluster(NODES);
		cluster.nodes[1].vitals.numbers[VITAL_DISCLOSURE] = results[i];
		CHECK_LINES("protection~");
	}

	cluster.nodes[1].vitals.numbers[VITAL_STATE] = NODE_TOKEN_OUT;
	CU_ASSERT_PTR_NOT_NULL(strstr(summarise_checks(), "protection~"));
}

static void only_a_failed_verification_is_an_error(void)
{
	prepare_cluster(NODES);
	leader->verify_passed_ms = NOW_MS - 36 * DAY_MS;
	CHECK_LINES("verify~");
	leader->verify_passed_ms = 0;
	CHECK_LINES("verify~");
	leader->verify_failed_ms = NOW_MS;
	CHECK_LINES("verify! verify~");
}

static void missing_safeguards_are_errors(void)
{
	prepare_cluster(1);
	leader->backup_ms = 0;
	leader->objects = leader->n_spares = grace.period_ms = slot.n_allowed = 0;
	CHECK_LINES("redundancy! backup! spare! grace! slots!");
}

static void neglected_safeguards_are_errors(void)
{
	prepare_cluster(NODES);
	leader->backup_ms = leader->follower_ms = NOW_MS - 9 * DAY_MS;
	cluster.spare.passed_ms = NOW_MS - 401 * DAY_MS;
	grace.next_period_at_ms = NOW_MS + 1;
	approvers[0].is_revoked = true;
	cluster.nodes[1].vitals.numbers[VITAL_TOKEN_EXPOSES] = 1;
	CHECK_LINES("backup! follower! spare! grace~ approvers! approvers~ protection!");
}

static void failing_backup_job_is_an_error(void)
{
	Craton__BackupFailure failure = CRATON__BACKUP_FAILURE__INIT, *list[] = { &failure };
	prepare_cluster(NODES);
	leader->backup_failures = list;
	leader->n_backup_failures = 1;
	CHECK_LINES("backup!");
	failure.is_follower = true;
	CHECK_LINES("backup! follower!");
	leader->n_backup_failures = 0;
}

static void remains_of_a_former_domain_are_errors(void)
{
	prepare_cluster(NODES);
	leader->domain_replaced_ms = NOW_MS;
	leader->backup_ms = 0;
	cluster.spare.needs_enrolment = true;
	tokens[1].other_domains = 1;
	CHECK_LINES("backup! spare! protection!");
}

static void timers_need_a_recent_run(void)
{
	prepare_cluster(NODES);
	uses[2].timer_ms = upkeep[2].authority_timer_ms = NOW_MS - 4 * DAY_MS;
	CHECK_LINES("authority_timer! client_timers!");
	uses[2].timer_ms = upkeep[2].authority_timer_ms = NOW_MS + DAY_MS;
	CHECK_LINES("authority_timer! client_timers!");

	prepare_cluster(NODES);
	uses[0].expires_ms++;
	CHECK_LINES("client_timers!");
}

static void authority_key_is_found_by_command_note_or_timer(void)
{
	prepare_cluster(NODES);
	facts.host = 2;
	CHECK_LINES("authority_key!");
	facts.local_key = NULL;
	upkeep[0].has_note = false;
	CHECK_LINES("authority_key?");
	upkeep[2].key_host = 1;
	CHECK_LINES("authority_key!");

	prepare_cluster(NODES);
	upkeep[1].noted_key = TEXT("/srv/craton-authority/authority.key");
	CHECK_LINES("authority_key!");
}

static void so_pin_in_the_authoritys_folder_is_an_error(void)
{
	prepare_cluster(NODES);
	facts.left_so_pin = "/ca/token-a.so-pin";
	CHECK_LINES("authority_key!");
}

static void missing_facts_are_unknown(void)
{
	prepare_cluster(NODES);
	upkeep_list[2] = NULL;
	facts.slots = NULL;
	leader->n_tokens = 2;
	CHECK_LINES("authority_timer? client_timers? authority_key? slots? limits~ protection? "
	            "hardware~ derivation~");
}

static void no_check_passes_without_a_majority(void)
{
	prepare_cluster(NODES);
	cluster_stop(1);
	cluster_stop(2);
	cluster_isolate(0);
	CHECK_LINES("health! health? redundancy? backup? follower? spare? verify? grace? "
	            "authority_timer? "
	            "client_timers? authority_key? slots? limits? approvers? protection? hardware? "
	            "derivation?");
}

static void missing_protections_are_errors_until_they_are_chosen(void)
{
	prepare_cluster(NODES);
	slots.copying = CRATON__COPYING_OFFER__COPYING_OFFERED;
	grace.period_ms = slot.n_allowed = slot.objects_max = 0;
	slot.requires_login = false;
	CHECK_LINES("grace! slots! limits~ limits! derivation!");

	slot.choices = CRATON__SLOT_CHOICE__CHOSEN_ACCESS | CRATON__SLOT_CHOICE__CHOSEN_QUOTA;
	CHECK_LINES("grace! limits! derivation!");
	slot.choices |= CRATON__SLOT_CHOICE__CHOSEN_LOGIN | CRATON__SLOT_CHOICE__CHOSEN_COPYING;
	grace.is_chosen = true;
	CHECK_LINES("grace~");
}

static void keys_that_applications_may_read_only_warn(void)
{
	prepare_cluster(NODES);
	slot.choices = CRATON__SLOT_CHOICE__CHOSEN_COPYING;
	slots.copying = CRATON__COPYING_OFFER__COPYING_OFFERED;
	CU_ASSERT_PTR_NULL(strstr(summarise_checks(), "derivation"));
	slot.exposed_keys = 2;
	CU_ASSERT_PTR_NOT_NULL(strstr(summarise_checks(), "derivation~"));

	slot.exposed_keys = 0;
	slots.copying = CRATON__COPYING_OFFER__COPYING_UNKNOWN;
	CU_ASSERT_PTR_NOT_NULL(strstr(summarise_checks(), "derivation~"));
}

static void exposed_dh_keys_need_a_decision_on_any_token(void)
{
	prepare_cluster(NODES);
	slot.exposed_dh_keys = 1;
	CHECK_LINES("derivation!");

	slot.choices = CRATON__SLOT_CHOICE__CHOSEN_COPYING;
	CHECK_LINES("derivation~");

	slot.choices = 0;
	slot.refuses_copying = true;
	CHECK_LINES("derivation~");
}

static void software_keys_and_missing_quota_only_warn(void)
{
	prepare_cluster(NODES);
	tokens[1].is_software = true;
	slot.objects_max = 0;
	CHECK_LINES("limits~ hardware~");

	slot.bytes_max = 1;
	slot.refuses_software_keys = true;
	CHECK_LINES("hardware~");
	slot.slot_flags = CKF_HW_SLOT;
	CHECK_LINES("");
}

static void shared_or_unreported_host_only_warns(void)
{
	prepare_cluster(NODES);
	cluster.nodes[1].vitals.numbers[VITAL_KERNEL] = 1;
	CHECK_LINES("redundancy~");

	prepare_cluster(NODES);
	cluster.nodes[1].vitals.numbers[VITAL_MACHINE] = -1;
	CHECK_LINES("redundancy~");
}

static void last_working_token_is_an_error_although_two_nodes_share_it(void)
{
	prepare_cluster(NODES);
	for (size_t i = 0; i < 2; i++)
		vitals_set_text(&cluster.nodes[i].vitals, VITAL_TOKEN_SERIAL, "7", 1);
	CHECK_LINES("redundancy~");

	cluster.nodes[2].vitals.numbers[VITAL_STATE] = NODE_TOKEN_OUT;
	CU_ASSERT_PTR_NOT_NULL(strstr(summarise_checks(), "redundancy!"));
}

static void standalone_server_needs_a_follower_but_no_other_host(void)
{
	prepare_cluster(NODES);
	cluster_make_standalone();
	facts.host = 1;
	leader->n_spares = approvals.required = 0;
	CHECK_LINES("");
	leader->unsaved_since_ms = NOW_MS - 60000;
	CHECK_LINES("follower~");
	leader->unsaved_since_ms = NOW_MS - DAY_MS;
	CHECK_LINES("backup! follower!");

	leader->unsaved_since_ms = 0;
	cluster.nodes[2].vitals.numbers[VITAL_KERNEL] = 3;
	CHECK_LINES("health~ redundancy~ spare! authority_key! approvers~");
}

static void standalone_server_with_one_hsm_stays_ready_for_years(void)
{
	prepare_cluster(1);
	cluster_make_standalone();
	leader->verify_passed_ms = cluster.spare.passed_ms = NOW_MS - 1000 * DAY_MS;
	CHECK_LINES("redundancy~ spare~ verify~");
	leader->n_spares = 0;
	CHECK_LINES("redundancy~ spare! verify~");
}

TESTS("cli: checkup", SAY(exposed_dh_keys_need_a_decision_on_any_token),
      SAY(software_keys_and_missing_quota_only_warn), SAY(shared_or_unreported_host_only_warns),
      SAY(last_working_token_is_an_error_although_two_nodes_share_it),
      SAY(standalone_server_needs_a_follower_but_no_other_host),
      SAY(standalone_server_with_one_hsm_stays_ready_for_years),
      SAY(optional_protections_only_warn), SAY(only_a_failed_verification_is_an_error),
      SAY(revealing_or_untested_token_only_warns), SAY(missing_safeguards_are_errors),
      SAY(neglected_safeguards_are_errors), SAY(remains_of_a_former_domain_are_errors),
      SAY(failing_backup_job_is_an_error), SAY(timers_need_a_recent_run),
      SAY(authority_key_is_found_by_command_note_or_timer),
      SAY(keys_that_applications_may_read_only_warn),
      SAY(so_pin_in_the_authoritys_folder_is_an_error), SAY(missing_facts_are_unknown),
      SAY(missing_protections_are_errors_until_they_are_chosen),
      SAY(no_check_passes_without_a_majority))
