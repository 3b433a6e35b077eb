/* Each finding, from a view of the cluster. */
#include "common/cryptoki/mechanism/disclosure.h"
#include "common/base/crypto/digest.h"
#include "common/status/findings.h"
#include "common/status/onsets.h"
#include "tests/check.h"
#include "tests/unit/status/cluster.h"

static struct test_node *const a = &cluster.nodes[0], *const b = &cluster.nodes[1],
			       *const c = &cluster.nodes[2];

static void print_code(void *out, const struct cluster_finding *finding)
{
	fprintf(out, "%s%s%s%s%s", ftell(out) ? " " : "", finding->subject,
	        *finding->subject ? ":" : "", finding->rule->code,
	        finding->rule->traits & TRAIT_FAILS ? "!" : "");
}

/* "b:token_out! backup_old"; those that fail `craton status` end in "!". */
static const char *list_codes(const struct cluster_view *view)
{
	static char codes[512];
	memset(codes, 0, sizeof codes);
	FILE *out = fmemopen(codes, sizeof codes, "w");
	status_judge(view, print_code, out);
	fclose(out);
	CHECK_EQUAL(status_has_failure(view), strchr(codes, '!') != NULL);
	return codes;
}

#define CHECK_STATUS(expected) \
	CU_ASSERT_STRING_EQUAL(list_codes(cluster_view_listed(cluster.count)), expected)
#define CHECK_PAGE(expected) CU_ASSERT_STRING_EQUAL(list_codes(cluster_view_page()), expected)
#define CHECK_BOTH(expected) \
	do { \
		CHECK_STATUS(expected); \
		CHECK_PAGE(expected); \
	} while (0)

static void each_bad_vital_has_the_same_finding_in_status_and_page(void)
{
	static const struct {
		enum vital vital;
		int64_t value;
		const char *codes;
	} cases[] = {
		{ VITAL_STATE, NODE_SERVING, "" },
		{ VITAL_STATE, NODE_STARTING, "c:member_starting!" },
		{ VITAL_STATE, NODE_STOPPING, "c:member_stopping!" },
		{ VITAL_STATE, NODE_TOKEN_OUT, "c:token_out!" },
		{ VITAL_STATE, NODE_TOKEN_HANGS, "c:token_hangs!" },
		{ VITAL_STATE, NODE_NEEDS_ENROLMENT, "c:needs_enrolment!" },
		{ VITAL_ABSTAINS, 1, "c:member_abstains no_redundancy" },
		{ VITAL_LAG, 1000, "" },
		{ VITAL_LAG, 1001, "c:member_behind" },
		{ VITAL_FAILED_AGO_S, 0, "c:requests_failing" },
		{ VITAL_FAILED_AGO_S, 300, "" },
		{ VITAL_CONNECTIONS, 89, "" },
		{ VITAL_CONNECTIONS, 90, "c:connections_high" },
		{ VITAL_CERTIFICATE_S, STATUS_EXPIRY_S - 1, "c:certificate_expiring" },
		{ VITAL_CERTIFICATE_S, STATUS_EXPIRY_S, "c:certificate_ageing" },
		{ VITAL_AUTHORITY_S, STATUS_NOTICE_S - 1, "c:certificate_ageing" },
		{ VITAL_LIFETIME_S, 4 * STATUS_NOTICE_S, "" },
		{ VITAL_LIFETIME_S, 4 * STATUS_NOTICE_S + 4, "c:renewal_overdue" },
		{ VITAL_CERTIFICATE_S, -1, "c:certificate_expired!" },
		{ VITAL_AUTHORITY_S, 1, "c:certificate_expiring" },
		{ VITAL_AUTHORITY_S, -1, "c:certificate_expired!" },
		{ VITAL_DISK_FREE, 512 << 20, "" },
		{ VITAL_DISK_FREE, 511 << 20, "c:disk_low" },
		{ VITAL_PIN_STATE, CRATON__TOKEN_PIN_STATE__TOKEN_PIN_REFUSED,
		  "c:token_pin_unusable!" },
		{ VITAL_PIN_STATE, CRATON__TOKEN_PIN_STATE__TOKEN_PIN_BLOCKED,
		  "c:token_pin_unusable!" },
		{ VITAL_PIN_STATE, CRATON__TOKEN_PIN_STATE__TOKEN_PIN_UNREADABLE,
		  "c:token_pin_unusable!" },
		{ VITAL_PIN_STATE, CRATON__TOKEN_PIN_STATE__TOKEN_PIN_FILE_CHANGED,
		  "c:token_pin_changed" },
		{ VITAL_PIN_STATE, CRATON__TOKEN_PIN_STATE__TOKEN_PIN_NEEDS_RESTART,
		  "c:token_pin_changed" },
		{ VITAL_PIN_STATE, CRATON__TOKEN_PIN_STATE__TOKEN_PIN_NEEDS_RESTART + 1, "" },
		{ VITAL_PAIR_EXPOSES, 1, "c:token_exposes_keys" },
		{ VITAL_PAIR_EXPOSES, -1, "" },
		{ VITAL_TOKEN_EXPOSES, 1, "c:token_exposes_keys" },
		{ VITAL_TOKEN_EXPOSES, -1, "" },
		{ VITAL_DISCLOSURE, DISCLOSURE_DERIVES, "c:token_reveals_keys" },
		{ VITAL_DISCLOSURE, DISCLOSURE_SHORTENS, "c:token_reveals_keys" },
		{ VITAL_DISCLOSURE, DISCLOSURE_UNTESTED, "c:reveal_test_failed" },
		{ VITAL_MISADDRESSED, 2, "b:member_misaddressed!" },
		{ VITAL_MISADDRESSED, 1, "a:member_misaddressed!" },
		{ VITAL_MISADDRESSED, -1, "" },
		{ VITAL_REPAIRED_AGO_S, 1, "c:state_repaired" },
		{ VITAL_REPAIRED_AGO_S, STATUS_DAY_S, "" },
		{ VITAL_UNCONVERTED_STATES, -1, "" },
		{ VITAL_UNCONVERTED_STATES, 1, "c:unconverted_state" },
		{ VITAL_REPAIRS, 2, "" },
		{ VITAL_REPAIRS, 3, "c:disk_unreliable" },
		{ VITAL_WRONG_RESULT_AGO_S, 1, "c:results_discarded" },
		{ VITAL_WRONG_RESULT_AGO_S, -1, "" },
		{ VITAL_KEYS_UNOPENED, 1, "c:keys_do_not_open" },
		{ VITAL_KEYS_UNOPENED, -1, "" },
	};
	for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
		cluster_reset(3);
		c->vitals.numbers[cases[i].vital] = cases[i].value;
		CHECK_BOTH(cases[i].codes);
	}
}

static void wrong_token_has_one_finding(void)
{
	cluster_reset(3);
	vitals_set_text(&c->vitals, VITAL_FAILING_ALGORITHMS, "AES", 3);
	c->vitals.numbers[VITAL_WRONG_RESULT_AGO_S] = c->vitals.numbers[VITAL_KEYS_UNOPENED] = 1;
	CHECK_BOTH("c:token_computes_wrongly!");

	c->vitals.numbers[VITAL_STATE] = NODE_TOKEN_OUT;
	CHECK_BOTH("c:token_computes_wrongly!");
}

static void only_long_running_node_counts_as_unchecked(void)
{
	cluster_reset(3);
	c->vitals.numbers[VITAL_CHECKED_AGO_S] = 9 * STATUS_DAY_S;
	CHECK_BOTH("");
	c->vitals.numbers[VITAL_UPTIME_S] = 4 * STATUS_DAY_S;
	CHECK_BOTH("c:state_unchecked");
	c->vitals.numbers[VITAL_CHECKED_AGO_S] = 0;
	CHECK_BOTH("c:state_unchecked");

	vitals_set_text(&c->vitals, VITAL_STATE_DAMAGE, "log", 3);
	CHECK_BOTH("c:state_damaged!");
}

static void partial_status_does_not_speak_for_the_cluster(void)
{
	cluster_reset(3);
	a->status.is_partial = true;
	a->status.n_spares = 0;
	CHECK_BOTH("a:state_damaged!");
	CU_ASSERT_PTR_EQUAL(cluster_view_listed(3)->facts, &b->status);
}

static void failed_reload_fails(void)
{
	cluster_reset(3);
	vitals_set_text(&c->vitals, VITAL_RELOAD_FAILURE, "no key", 6);
	CHECK_BOTH("c:reload_failed!");
}

static Craton__CertificateInfo make_certificate(int64_t age_days, int64_t left_days)
{
	static uint8_t key[SHA256_SIZE];
	Craton__CertificateInfo entry = CRATON__CERTIFICATE_INFO__INIT;
	entry.identity = TEXT("client:web");
	entry.key = (ProtobufCBinaryData){ sizeof key, key };
	entry.recorded_ms = NOW_MS - age_days * DAY_MS;
	entry.expires_ms = NOW_MS + left_days * DAY_MS;
	return entry;
}

static void certificate_has_the_finding_of_its_remaining_time(void)
{
	Craton__CertificateInfo entry = make_certificate(1, 0), *entries[] = { &entry };
	cluster_reset(3);
	a->status.later_certificates = a->status.contested_certificates = entries;
	a->status.n_later_certificates = 1;
	CHECK_BOTH("client_certificate_expired");
	entry = make_certificate(1, 13);
	CHECK_BOTH("client_certificate_expiring");
	entry = make_certificate(1, 89);
	CHECK_BOTH("certificate_ageing");
	entry = make_certificate(618, 207);
	CHECK_BOTH("");
	entry = make_certificate(620, 205);
	CHECK_BOTH("renewal_overdue");
	a->status.n_contested_certificates = 1;
	CHECK_BOTH("renewal_overdue renewal_contested");
}

static void due_certificate_of_any_member_in_contact_is_reported(void)
{
	Craton__CertificateInfo entry = make_certificate(1, 1), *entries[] = { &entry };
	size_t counts[FINDING_ID_COUNT];
	cluster_reset(3);
	c->status.due_certificates = entries;
	c->status.n_due_certificates = 1;
	status_count_findings(cluster_view_listed(3), counts);
	CHECK_EQUAL(counts[FINDING_CLIENTS_EXPIRING], 1);

	cluster_isolate(2);
	status_count_findings(cluster_view_listed(3), counts);
	CHECK_EQUAL(counts[FINDING_CLIENTS_EXPIRING], 0);
}

static void member_that_is_down_leaves_no_redundancy(void)
{
	cluster_reset(3);
	cluster_stop(2);
	CHECK_BOTH("c:member_unreachable! no_redundancy");
	c->peer.voter = false;
	CHECK_BOTH("c:member_unreachable! few_voters");
	c->record.is_revoked = true;
	CHECK_BOTH("c:member_revoked! few_voters");
	cluster_reset(5);
	cluster_stop(2);
	CHECK_BOTH("c:member_unreachable!");
	cluster_stop(3);
	CHECK_BOTH("c:member_unreachable! d:member_unreachable! no_redundancy");
}

static void small_healthy_cluster_does_not_fail(void)
{
	cluster_reset(1);
	CHECK_BOTH("few_voters");
	cluster_reset(2);
	CHECK_BOTH("few_voters");
	cluster_reset(4);
	CHECK_BOTH("");
}

static void unlisted_member_is_judged_by_its_peers(void)
{
	cluster_reset(3);
	CU_ASSERT_STRING_EQUAL(list_codes(cluster_view_listed(2)), "c:member_unlisted");
	c->vitals.numbers[VITAL_STATE] = NODE_TOKEN_OUT;
	CU_ASSERT_STRING_EQUAL(list_codes(cluster_view_listed(2)),
	                       "c:member_unlisted c:token_out!");
	cluster_stop(2);
	CU_ASSERT_STRING_EQUAL(list_codes(cluster_view_listed(2)),
	                       "c:member_unreachable! no_redundancy");
}

static void member_that_only_this_host_cannot_reach_fails_only_if_listed(void)
{
	cluster_reset(3);
	cluster_stop(2);
	c->peer.connected = true;
	CHECK_STATUS("c:member_unreachable!");
	c->answer.is_listed = false;
	CHECK_STATUS("c:member_unlisted");
}

static void keep_first(void *first, const struct cluster_finding *finding)
{
	if (!((struct cluster_finding *)first)->rule)
		*(struct cluster_finding *)first = *finding;
}

static void member_that_cannot_reach_the_leader_is_told_from_one_that_is_down(void)
{
	static const struct {
		int64_t unheard_id;
		enum finding_id id;
	} cases[] = { { 3, FINDING_UNHEARD },
		      { 2, FINDING_UNANSWERED },
		      { -1, FINDING_UNANSWERED } };
	for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
		struct cluster_finding first = { .rule = NULL };
		cluster_reset(3);
		cluster_stop(2);
		a->vitals.numbers[VITAL_UNHEARD] = cases[i].unheard_id;
		CHECK_BOTH("c:member_unreachable! no_redundancy");
		status_judge(cluster_view_listed(3), keep_first, &first);
		CHECK_EQUAL(first.id, cases[i].id);
	}
}

static void frozen_member_with_open_connections_is_unreachable(void)
{
	cluster_reset(3);
	c->peer.heard_ms_ago = 3000;
	CHECK_PAGE("c:member_unreachable! no_redundancy");
}

static void voters_that_do_not_hear_each_other_are_reported(void)
{
	cluster_reset(3);
	b->status.started_ms_ago = c->status.started_ms_ago = 10001;
	CHECK_STATUS("");
	c->peer.connected = false;
	CHECK_STATUS("b:link_down");
	c->status.started_ms_ago = 10000;
	CHECK_STATUS("");
}

static void node_under_another_name_is_recognised(void)
{
	cluster_reset(3);
	b->answer.name = "local";
	CHECK_STATUS("");
	c->answer.status = &b->status; /* both sections name one socket */
	c->answer.name = "other";
	c->peer.connected = false;
	CHECK_STATUS("c:member_unreachable! no_redundancy");
}

static void lost_contact_is_isolation_or_a_lost_majority(void)
{
	cluster_reset(3);
	cluster_isolate(2);
	CHECK_BOTH("c:member_isolated! no_redundancy");
	c->vitals.numbers[VITAL_IS_OUTSIDE] = 1;
	CHECK_STATUS("c:not_a_member! no_redundancy");
	cluster_reset(3);
	cluster_isolate(0);
	cluster_stop(1);
	cluster_stop(2);
	CHECK_BOTH("a:no_majority! b:member_unreachable! c:member_unreachable!");
}

static void distant_learner_is_not_isolated(void)
{
	cluster_reset(4);
	struct test_node *d = &cluster.nodes[3];
	cluster_isolate(3);
	d->status.role = TEXT("learner");
	d->peer.voter = false;
	d->vitals.numbers[VITAL_FOLLOWS_LEADER] = 1;
	CHECK_BOTH("");
}

static void failed_write_is_reported_in_place_of_isolation(void)
{
	cluster_reset(3);
	cluster_isolate(2);
	c->status.is_suspended = true;
	CHECK_BOTH("c:disk_write_failed! no_redundancy");
	cluster_isolate(0);
	cluster_stop(1);
	CHECK_PAGE("a:no_majority! b:member_unreachable! c:disk_write_failed!");
}

static void hung_disk_is_reported_in_place_of_isolation_and_lag(void)
{
	cluster_reset(3);
	c->vitals.numbers[VITAL_DISK_STALL_MS] = 1500;
	CHECK_BOTH("c:disk_slow no_redundancy");

	cluster_isolate(2);
	c->vitals.numbers[VITAL_LAG] = 1001;
	CHECK_BOTH("c:disk_hangs! no_redundancy");

	c->status.is_suspended = true;
	c->vitals.numbers[VITAL_LAG] = 0;
	CHECK_BOTH("c:disk_write_failed! no_redundancy");
}

static void majority_of_hung_disks_is_no_majority(void)
{
	cluster_reset(3);
	b->vitals.numbers[VITAL_DISK_STALL_MS] = VIEW_DISK_STALLED_MS - 1;
	c->vitals.numbers[VITAL_DISK_STALL_MS] = VIEW_DISK_STALLED_MS - 1;
	CHECK_BOTH("b:disk_slow c:disk_slow no_redundancy");

	c->vitals.numbers[VITAL_DISK_STALL_MS] = VIEW_DISK_STALLED_MS;
	CHECK_PAGE("a:no_majority! b:disk_slow c:disk_slow");
}

static void client_learns_of_a_majority_of_hung_disks(void)
{
	Craton__NodeHealth health = { .version = TEXT("0.6.0"),
		                      .state = TEXT("serving"),
		                      .in_contact = true,
		                      .disk_stall_ms = VIEW_DISK_STALLED_MS,
		                      .voters = 3,
		                      .voters_connected = 3,
		                      .voters_stalled = 3 };
	struct view_answer answer = { .name = "a", .is_listed = true, .health = &health };
	struct cluster_view view;
	size_t counts[FINDING_ID_COUNT];
	CU_ASSERT_FATAL(view_init(&view, &answer, 1, NULL, "craton.conf", NOW_MS));

	status_count_findings(&view, counts);
	CU_ASSERT_FALSE(view.has_majority);
	CHECK_EQUAL(counts[FINDING_NO_MAJORITY_OF_DISKS], 1);
	CHECK_EQUAL(counts[FINDING_DISK_SLOW], 1);
	view_finish(&view);
}

static void isolated_member_that_hears_the_leader_is_not_sent_to_its_clock(void)
{
	size_t counts[FINDING_ID_COUNT];
	cluster_reset(3);
	cluster_isolate(2);
	c->status.leader = TEXT("a");
	c->vitals.numbers[VITAL_LAG] = 1;

	status_count_findings(cluster_view_listed(cluster.count), counts);
	CHECK_EQUAL(counts[FINDING_ISOLATED_BY_LAG], 1);
	CHECK_EQUAL(counts[FINDING_ISOLATED], 0);
}

static void last_failing_token_is_critical(void)
{
	cluster_reset(2);
	a->vitals.numbers[VITAL_STATE] = NODE_TOKEN_OUT;
	CHECK_BOTH("a:token_out! few_voters");
	b->vitals.numbers[VITAL_STATE] = NODE_TOKEN_OUT;
	CHECK_BOTH("a:token_out! b:token_out! no_member_serves! few_voters");
	cluster_stop(0);
	cluster_stop(1);
	CHECK_STATUS("a:member_unreachable! b:member_unreachable! no_member_serves!");
}

static void outsiders_do_not_speak_for_the_cluster(void)
{
	cluster_reset(3);
	a->answer.is_foreign = true;
	a->status.audit_hold_seconds = 1;
	CHECK_STATUS("a:member_foreign! no_redundancy");
	a->answer.is_foreign = false;
	a->answer.is_left_behind = true;
	CHECK_STATUS("a:member_left_behind! no_redundancy");
}

static void records_show_invited_and_removed_members(void)
{
	cluster_reset(3);
	a->status.n_members = 4;
	cluster.nodes[3].record.stage = CRATON__MEMBER_STAGE__MEMBER_INVITED;
	CHECK_BOTH("d:member_invited");
	cluster_reset(4);
	cluster_stop(3);
	cluster.nodes[3].peer.voter = false;
	cluster.nodes[3].record.stage = CRATON__MEMBER_STAGE__MEMBER_REMOVED;
	CHECK_STATUS("d:member_removed!");
	CHECK_PAGE("");
}

static void cluster_of_older_nodes_is_not_called_down(void)
{
	cluster_reset(3);
	for (size_t i = 0; i < 3; i++)
		cluster_stop(i);
	a->answer.is_too_old = true;

	size_t counts[FINDING_ID_COUNT];
	status_count_findings(cluster_view_listed(3), counts);
	CHECK_EQUAL(counts[FINDING_ONLY_OLD_MAY_SERVE], 1);
	CHECK_EQUAL(counts[FINDING_NONE_SERVES], 0);
}

static void member_that_is_too_old_or_refuses_is_shown_with_its_reason(void)
{
	for (int is_too_old = 0; is_too_old < 2; is_too_old++) {
		cluster_reset(3);
		cluster_stop(2);
		c->answer.complaint = "c: the reason";
		c->answer.is_too_old = is_too_old;
		c->answer.is_not_serving = !is_too_old;
		CHECK_STATUS("c:member_unreachable! no_redundancy");

		struct cluster_finding finding;
		const struct cluster_view *view = cluster_view_listed(3);
		CU_ASSERT_FATAL(status_find_trouble(view, &view->members[2], &finding));
		CHECK_EQUAL(finding.id, is_too_old ? FINDING_TOO_OLD : FINDING_REFUSING);
		CU_ASSERT_STRING_EQUAL(finding.text, "the reason");
	}
}

static void node_with_old_data_says_why_it_waits_and_gives_no_facts(void)
{
	cluster_reset(1);
	a->vitals.numbers[VITAL_STATE] = NODE_STARTING;
	a->status.applied_index = 9;
	a->status.waits_for = TEXT("the reason");
	CU_ASSERT_PTR_NOT_NULL(cluster_view_listed(1)->facts);

	a->status.level = 1;
	struct cluster_finding finding;
	const struct cluster_view *view = cluster_view_listed(1);
	CU_ASSERT_PTR_NULL(view->facts);
	CU_ASSERT_FATAL(status_find_trouble(view, &view->members[0], &finding));
	CU_ASSERT_STRING_EQUAL(finding.text, "is starting: the reason");
}

static void outdated_library_of_any_member_is_named_once(void)
{
	Craton__ClientInfo web = { .name = TEXT("client:web"),
		                   .version = TEXT("0.5.0"),
		                   .program = TEXT("nginx") };
	Craton__ClientInfo db = { .name = TEXT("client:db"),
		                  .version = TEXT("0.3.0"),
		                  .program = TEXT("mariadbd") };
	Craton__ClientInfo *libraries[] = { &web, &db };

	cluster_reset(3);
	b->status.outdated_libraries = c->status.outdated_libraries = libraries;
	b->status.n_outdated_libraries = c->status.n_outdated_libraries = 1;
	CHECK_STATUS("library_outdated");
	c->status.n_outdated_libraries = 2;
	CHECK_STATUS("library_outdated library_outdated");
}

static void client_sees_redundancy_from_numbers(void)
{
	Craton__NodeHealth health = { .version = TEXT("0.6.0"),
		                      .state = TEXT("serving"),
		                      .in_contact = true,
		                      .voters = 3,
		                      .voters_connected = 3 };
	struct view_answer answer = { .name = "a", .is_listed = true, .health = &health };
	const char *const expected[] = { "", "no_redundancy", "no_redundancy" };
	for (size_t i = 0; i < 3; i++) {
		struct cluster_view view;
		health.voters_working = i ? 2 : 3;
		health.voters_connected = i == 2 ? 2 : 3;
		CU_ASSERT_FATAL(view_init(&view, &answer, 1, NULL, "craton.conf", NOW_MS));
		CU_ASSERT_STRING_EQUAL(list_codes(&view), expected[i]);
		view_finish(&view);
	}
}

static void different_digests_at_one_index_fail(void)
{
	cluster_reset(3);
	a->status.applied_index = b->status.applied_index = 5;
	a->status.digest = (ProtobufCBinaryData){ 1, &(uint8_t){ 1 } };
	b->status.digest = (ProtobufCBinaryData){ 1, &(uint8_t){ 1 } };
	CHECK_STATUS("");
	*b->status.digest.data = 2;
	CHECK_STATUS("b:directory_differs!");
	b->status.applied_index = 6;
	CHECK_STATUS("");
}

static void clone_and_draining_member_do_not_fail(void)
{
	cluster_reset(3);
	b->status.duty = CRATON__DUTY__DUTY_DRAINING;
	c->peer.clone = TEXT("other:7410");
	CHECK_BOTH("b:member_draining c:member_cloned");
}

static void only_disagreeing_tokens_and_disputed_calls_fail(void)
{
	static const char *const codes[] = { "calls_disputed!", "calls_unserved", "calls_undecided",
		                             "calls_on_one_member", "" };
	Craton__CallNote note = CRATON__CALL_NOTE__INIT, *notes[] = { &note };
	Craton__KeyTrouble trouble = CRATON__KEY_TROUBLE__INIT, *troubles[] = { &trouble };
	Craton__MemberToken token = { .node = TEXT("b"), .troubles = troubles, .n_troubles = 1 },
			    *tokens[] = { &token };
	cluster_reset(3);
	a->status.tokens = tokens;
	a->status.call_notes = notes;
	a->status.n_tokens = a->status.n_call_notes = 1;
	for (note.kind = CRATON__CALL_NOTE_KIND__CALLS_DISPUTED;
	     note.kind <= CRATON__CALL_NOTE_KIND__CALLS_LEFT; note.kind++)
		CHECK_BOTH(codes[note.kind - CRATON__CALL_NOTE_KIND__CALLS_DISPUTED]);
	CHECK_EQUAL(status_count_odd_tokens(&a->status), 0);
	trouble.needs_attention = true;
	CHECK_BOTH("b:tokens_disagree!");
	CHECK_EQUAL(status_count_odd_tokens(&a->status), 1);
}

static void directory_is_nearly_full_at_four_fifths(void)
{
	cluster_reset(3);
	a->status.least_space = TEXT("c");
	a->status.directory_bytes_max = 100;
	a->status.directory_bytes = 79;
	CHECK_BOTH("");
	a->status.directory_bytes = 80;
	CHECK_BOTH("directory_nearly_full");
}

static void destroyed_keys_that_outlast_a_partition_are_reported(void)
{
	Craton__GraceStatus grace = CRATON__GRACE_STATUS__INIT;
	char *names[] = { TEXT("c") };
	cluster_reset(3);
	a->status.grace = &grace;
	grace.used_since = 1;
	CHECK_BOTH("destroyed_key_used");

	grace.used_since = 0;
	grace.awaiting_members = 2;
	grace.unconfirmed = names;
	grace.n_unconfirmed = 1;
	CHECK_BOTH("destroyed_key_held");
}

static void remains_of_a_former_domain_are_warnings(void)
{
	Craton__MemberToken token = CRATON__MEMBER_TOKEN__INIT, *tokens[] = { &token };
	token.node = TEXT("c");
	cluster_reset(3);
	a->status.tokens = tokens;
	a->status.n_tokens = 1;
	a->status.domain_replaced_ms = NOW_MS - DAY_MS;
	CHECK_BOTH("");

	token.other_domains = 1;
	a->status.backup_ms = cluster.spare.passed_ms = 0;
	cluster.spare.needs_enrolment = true;
	CHECK_BOTH("c:second_domain backup_old_domain spare_old_domain");

	cluster_stop(2);
	CU_ASSERT_PTR_NOT_NULL(strstr(list_codes(cluster_view_page()), "c:second_domain"));
}

static void check_of_a_spare_ends_with_a_recovery(void)
{
	cluster_reset(3);
	CHECK_BOTH("");
	cluster.spare.is_check_outdated = true;
	CHECK_BOTH("spare_check_outdated");
}

static void unfinished_upgrade_and_lowered_audit_are_noted(void)
{
	cluster_reset(3);
	a->status.level_known++;
	c->peer.version = TEXT("");
	CHECK_BOTH("c:member_outdated");
	cluster_reset(3);
	a->status.audit_hold_seconds = 1;
	CHECK_BOTH("audit_lowered");
	cluster_reset(3);
	a->status.level_known++;
	a->status.gate_seconds = 1;
	CHECK_BOTH("upgrade_ready");
}

static void restore_elsewhere_is_reported(void)
{
	cluster_reset(3);
	a->status.later_era = (uint64_t)NOW_MS * 1000;
	CHECK_BOTH("superseded!");
}

static void waiting_acts_and_roots_wait_are_announced(void)
{
	static uint8_t key[32];
	Craton__CertificateInfo certificate = { .identity = TEXT("admin:alice"),
		                                .key = { sizeof key, key } };
	Craton__Approver approver = { .name = TEXT("alice"), .certificate = &certificate },
			 *approvers[] = { &approver };
	Craton__Act act = { .id = 7, .words = TEXT(""), .asker = &certificate }, *acts[] = { &act };
	Craton__Approvals approvals = {
		.required = 1, .approvers = approvers, .n_approvers = 1, .acts = acts
	};
	cluster_reset(3);
	a->status.approvals = &approvals;
	CHECK_BOTH("");
	approvals.n_acts = 1;
	CHECK_BOTH("act_waits");
	act.due_ms = NOW_MS + DAY_MS;
	CHECK_BOTH("approvals_ending");
	json_t *document = status_to_json(cluster_view_listed(3));
	CU_ASSERT_STRING_EQUAL(
		json_string_value(json_object_get(
			json_array_get(json_object_get(document, "findings"), 0), "text")),
		"Root on a node has asked to switch approvals off, and needs no votes for it from "
		"2026-12-27 00:00 UTC");
	const json_t *listed =
		json_array_get(json_object_get(json_object_get(document, "approvals"), "acts"), 0);
	CHECK_EQUAL(json_integer_value(json_object_get(listed, "due_ms")), act.due_ms);
	json_decref(document);
	act.due_ms = 0;
	act.n_done_by = 1;
	CHECK_BOTH("");
	a->status.approvals = NULL;
}

static void backup_is_due_after_eight_days_if_there_are_objects(void)
{
	cluster_reset(3);
	a->status.backup_ms = NOW_MS - 8 * DAY_MS;
	CHECK_BOTH("");
	a->status.backup_ms--;
	CHECK_BOTH("backup_old");
	a->status.backup_ms = 0;
	CHECK_BOTH("backup_missing");
	a->status.objects = 0;
	CHECK_BOTH("");
}

static void change_in_no_backup_is_reported_sooner_with_a_follower(void)
{
	cluster_reset(3);
	a->status.unsaved_since_ms = NOW_MS - 2 * DAY_MS;
	CHECK_BOTH("");
	a->status.unsaved_since_ms--;
	CHECK_BOTH("backup_behind");
	a->status.unsaved_since_ms = NOW_MS - 600000;
	a->status.follower_ms = NOW_MS - 2 * DAY_MS;
	CHECK_BOTH("");
	a->status.unsaved_since_ms--;
	CHECK_BOTH("backup_behind");
	a->status.follower_ms = NOW_MS - 3 * DAY_MS;
	CHECK_BOTH("");
	a->status.unsaved_since_ms = NOW_MS - 9 * DAY_MS;
	a->status.backup_ms = 0;
	CHECK_BOTH("backup_missing");
}

static void failing_backup_job_is_reported(void)
{
	Craton__BackupFailure failure = CRATON__BACKUP_FAILURE__INIT, *list[] = { &failure };
	cluster_reset(3);
	a->status.backup_failures = list;
	a->status.n_backup_failures = 1;
	CHECK_BOTH("backup_failing");
	failure.is_follower = true;
	CHECK_BOTH("backup_failing");
	a->status.n_backup_failures = 0;
}

static void key_that_is_due_is_reported(void)
{
	Craton__KeyPeriods periods = CRATON__KEY_PERIODS__INIT;
	cluster_reset(3);
	a->status.periods = &periods;
	periods.keys = 2;
	CHECK_BOTH("");

	periods.due = 1;
	CHECK_BOTH("rotation_due");
	a->status.periods = NULL;
}

static void spare_token_is_missing_in_use_or_unchecked(void)
{
	cluster_reset(3);
	cluster.spare.passed_ms = 0;
	CHECK_BOTH("spare_check_due");
	cluster.spare.passed_ms = NOW_MS - 401 * DAY_MS;
	CHECK_BOTH("spare_check_due");
	c->status.token_label = cluster.spare.label;
	c->status.token_serial = cluster.spare.serial;
	vitals_set_text(&c->vitals, VITAL_TOKEN_LABEL, "spare", 5);
	vitals_set_text(&c->vitals, VITAL_TOKEN_SERIAL, "11", 2);
	CHECK_BOTH("spare_in_use spare_missing");
}

static void details_stay_text_and_are_cut_to_fit(void)
{
	static char long_text[4000];
	struct cluster_finding finding;
	finding_init(&finding, FINDING_SPARE_IN_USE, "", 0, NULL,
	             (const char *[]){ "$2%s", "$N", NULL });
	CU_ASSERT_STRING_EQUAL(finding_state_text(&finding).text,
	                       "Token $2%s is spare no longer, node $N uses it");
	memset(long_text, 'x', sizeof long_text - 1);
	finding_init(&finding, FINDING_SPARE_IN_USE, long_text, 0, NULL,
	             (const char *[]){ long_text, NULL });
	CHECK_EQUAL(strlen(finding.text), sizeof finding.text - 1);
	CHECK_EQUAL(strlen(finding.remedy), sizeof finding.remedy - 1);
}

static void manual_lists_each_code_with_its_severity(void)
{
	static char manual[64 << 10];
	FILE *file = fopen("docs/monitoring-reference.md", "r");
	CU_ASSERT_PTR_NOT_NULL_FATAL(file);
	CU_ASSERT(fread(manual, 1, sizeof manual - 1, file) < sizeof manual - 1);
	fclose(file);
	for (enum finding_id id = 0; id < FINDING_ID_COUNT; id++) {
		struct cluster_finding finding;
		char row[128];
		finding_init(&finding, id, "a", 0, NULL, (const char *[]){ "1", "2", "3", NULL });
		snprintf(row, sizeof row, "\n| `%s` | %s%s |", finding.rule->code,
		         severity_name(finding.rule->severity),
		         finding.rule->traits & TRAIT_FAILS ? ", fails" : "");
		CU_ASSERT_STRING_EQUAL(strstr(manual, row) ? row : "missing", row);
		CU_ASSERT(*finding.text && *finding.remedy);
	}
}

static void onset_lasts_until_the_finding_ends(void)
{
	static struct onsets onsets;
	struct cluster_finding of_b, of_c;
	finding_init(&of_b, FINDING_DRAINING, "b", 0, NULL, (const char *[]){ NULL });
	finding_init(&of_c, FINDING_DRAINING, "c", 0, NULL, (const char *[]){ NULL });
	cluster_reset(3);
	b->status.duty = CRATON__DUTY__DUTY_DRAINING;
	onsets_update(&onsets, cluster_view_page(), 10);
	c->status.duty = CRATON__DUTY__DUTY_DRAINING;
	onsets_update(&onsets, cluster_view_page(), 20);
	CHECK_EQUAL(onsets_find(&onsets, &of_b, 25), 10);
	b->status.duty = CRATON__DUTY__DUTY_ACTIVE;
	onsets_update(&onsets, cluster_view_page(), 30);
	CHECK_EQUAL(onsets_find(&onsets, &of_b, 35), 35);
	CHECK_EQUAL(onsets_find(&onsets, &of_c, 35), 20);
}

static void vitals_of_other_releases_are_read_and_short_ones_refused(void)
{
	struct vitals sent = { .numbers[VITAL_CERTIFICATE_S] = -7 }, received;
	uint8_t packed[VITALS_SIZE_MAX];
	const size_t numbers_end = 1 + VITAL_COUNT * sizeof(int64_t),
		     released_end = 1 + VITAL_COUNT_MIN * sizeof(int64_t);
	vitals_set_text(&sent, VITAL_TOKEN_TROUBLE, "a\n\xff", 3);
	size_t size = vitals_pack(&sent, packed);
	memmove(packed + numbers_end + sizeof(int64_t), packed + numbers_end, size - numbers_end);
	packed[0]++;
	CU_ASSERT_FATAL(vitals_unpack(packed, size + sizeof(int64_t), &received));
	CHECK_EQUAL(received.numbers[VITAL_CERTIFICATE_S], -7);
	CU_ASSERT_STRING_EQUAL(received.texts[VITAL_TOKEN_TROUBLE], "a\\x0a\\xff");
	memmove(packed + released_end, packed + numbers_end + sizeof(int64_t), size - numbers_end);
	packed[0] = VITAL_COUNT_MIN;
	packed[released_end] = VITAL_TEXT_COUNT_MIN;
	size -= numbers_end - released_end +
	        sizeof(uint32_t) * (VITAL_TEXT_COUNT - VITAL_TEXT_COUNT_MIN);
	CU_ASSERT_FATAL(vitals_unpack(packed, size, &received));
	while (size--)
		CU_ASSERT_FALSE(vitals_unpack(packed, size, &received));
}

TESTS("status findings", SAY(each_bad_vital_has_the_same_finding_in_status_and_page),
      SAY(restore_elsewhere_is_reported), SAY(failed_reload_fails),
      SAY(wrong_token_has_one_finding), SAY(only_long_running_node_counts_as_unchecked),
      SAY(partial_status_does_not_speak_for_the_cluster),
      SAY(certificate_has_the_finding_of_its_remaining_time),
      SAY(due_certificate_of_any_member_in_contact_is_reported),
      SAY(member_that_is_down_leaves_no_redundancy), SAY(small_healthy_cluster_does_not_fail),
      SAY(unlisted_member_is_judged_by_its_peers),
      SAY(member_that_only_this_host_cannot_reach_fails_only_if_listed),
      SAY(member_that_cannot_reach_the_leader_is_told_from_one_that_is_down),
      SAY(frozen_member_with_open_connections_is_unreachable),
      SAY(voters_that_do_not_hear_each_other_are_reported),
      SAY(node_under_another_name_is_recognised), SAY(lost_contact_is_isolation_or_a_lost_majority),
      SAY(distant_learner_is_not_isolated), SAY(failed_write_is_reported_in_place_of_isolation),
      SAY(hung_disk_is_reported_in_place_of_isolation_and_lag),
      SAY(majority_of_hung_disks_is_no_majority), SAY(client_learns_of_a_majority_of_hung_disks),
      SAY(isolated_member_that_hears_the_leader_is_not_sent_to_its_clock),
      SAY(last_failing_token_is_critical), SAY(outsiders_do_not_speak_for_the_cluster),
      SAY(records_show_invited_and_removed_members), SAY(cluster_of_older_nodes_is_not_called_down),
      SAY(member_that_is_too_old_or_refuses_is_shown_with_its_reason),
      SAY(node_with_old_data_says_why_it_waits_and_gives_no_facts),
      SAY(outdated_library_of_any_member_is_named_once), SAY(client_sees_redundancy_from_numbers),
      SAY(different_digests_at_one_index_fail), SAY(clone_and_draining_member_do_not_fail),
      SAY(only_disagreeing_tokens_and_disputed_calls_fail),
      SAY(directory_is_nearly_full_at_four_fifths),
      SAY(destroyed_keys_that_outlast_a_partition_are_reported),
      SAY(remains_of_a_former_domain_are_warnings), SAY(check_of_a_spare_ends_with_a_recovery),
      SAY(unfinished_upgrade_and_lowered_audit_are_noted),
      SAY(waiting_acts_and_roots_wait_are_announced),
      SAY(backup_is_due_after_eight_days_if_there_are_objects),
      SAY(change_in_no_backup_is_reported_sooner_with_a_follower),
      SAY(failing_backup_job_is_reported), SAY(key_that_is_due_is_reported),
      SAY(spare_token_is_missing_in_use_or_unchecked), SAY(details_stay_text_and_are_cut_to_fit),
      SAY(manual_lists_each_code_with_its_severity), SAY(onset_lasts_until_the_finding_ends),
      SAY(vitals_of_other_releases_are_read_and_short_ones_refused))
