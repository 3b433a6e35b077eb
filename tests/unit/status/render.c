/* The text and the JSON of a view. */
#include "common/base/terminal/advice.h"
#include "tests/check.h"
#include "tests/unit/status/cluster.h"

static struct test_node *const a = &cluster.nodes[0], *const b = &cluster.nodes[1],
			       *const c = &cluster.nodes[2];
static char output[16 << 10];

#define SPARE_LINES \
	"cluster: spare token safe-1, label spare, serial 11, since 1970-01-02\ncluster: safe-1 " \
	"last passed its check on 2026-12-26\n"

static FILE *open_output(void)
{
	memset(output, 0, sizeof output);
	return fmemopen(output, sizeof output, "w");
}

static const char *print_lines(bool is_dev)
{
	FILE *out = open_output();
	status_print_lines(out, cluster_view_listed(cluster.count), is_dev);
	fclose(out);
	return output;
}

static const char *print_row(size_t listed, size_t index)
{
	const struct cluster_view *view = cluster_view_listed(listed);
	struct status_row row = status_format_row(view, &view->members[index]);
	FILE *out = open_output();
	for (size_t i = 0; i < STATUS_COLUMNS; i++)
		fprintf(out, "%s%s", i ? " " : "", row.cells[i]);
	fclose(out);
	return output;
}

static const char *print_json(size_t listed)
{
	FILE *out = open_output();
	CU_ASSERT_TRUE(json_write(out, status_to_json(cluster_view_listed(listed)), 0));
	fclose(out);
	return output;
}

static void check_contains(const char *text, const char *part)
{
	CU_ASSERT_STRING_EQUAL(strstr(text, part) ? part : text, part);
}

static void row_shows_duty_contact_and_standing(void)
{
	cluster_reset(3);
	b->status.duty = CRATON__DUTY__DUTY_DRAINING;
	CU_ASSERT_STRING_EQUAL(print_row(3, 1), "follower serving draining yes 0 0 0 0 1 0.6.0");
	b->status.leader = TEXT("");
	check_contains(print_row(3, 1), "follower isolated ");
	b->answer.is_foreign = true;
	check_contains(print_row(3, 1), "follower another cluster ");
	cluster_stop(2);
	CU_ASSERT_STRING_EQUAL(print_row(3, 2), "- unreachable - - - - - - - -");
}

static void unlisted_member_has_a_row_from_its_peers(void)
{
	cluster_reset(3);
	c->vitals.numbers[VITAL_STATE] = NODE_TOKEN_OUT;
	CU_ASSERT_STRING_EQUAL(print_row(2, 2), "follower token out active yes - - - - - 0.6.0");
	check_contains(print_json(2),
	               "\"unnamed\":[{\"name\":\"c\",\"voter\":true,\"connected\":true,\"heard_ms_"
	               "ago\":0,\"match_index\":0,\"duty\":\"active\","
	               "\"version\":\"0.6.0\",\"address\":\"\",\"reachable\":false,\"role\":"
	               "\"follower\",\"state\":\"token out\",\"healthy\":false,");
}

static void unlisted_member_gets_no_invented_fields_while_all_are_down(void)
{
	cluster_reset(2);
	cluster_stop(0);
	cluster_stop(1);
	b->answer.is_listed = false;
	check_contains(print_json(2), "\"unnamed\":[],");
	check_contains(output, "\"member\":\"b\"");
}

static void problems_come_before_facts_and_notes(void)
{
	cluster_reset(3);
	a->status.protection_level = TEXT("trusted");
	a->status.backup_ms = 0;
	cluster_stop(2);
	c->answer.complaint = "c: no answer";
	CU_ASSERT_STRING_EQUAL(
		print_lines(false),
		"c: no answer; check that cratond runs on the host of c\n"
		"cluster: the next failure stops all changes: 2 of 3 voters work, and 2 are "
		"needed; bring back the missing voter, or run `craton member replace NAME`, "
		"before you stop another node\n"
		"cluster: protection level trusted\n" SPARE_LINES
		"cluster: no backup was taken yet; `craton backup save FILE` takes one\n");
}

static void remedy_fits_what_last_ran_that_node(void)
{
	static const char *const remedies[] = { "check that cratond runs on the host of c",
		                                "see `systemctl status cratond@c` on its host",
		                                "see `kubectl describe pod c`",
		                                "check that cratond runs on the host of c" };
	for (int runner = RUNNER_UNKNOWN; runner <= RUNNER_COUNT; runner++) {
		cluster_reset(3);
		a->vitals.numbers[VITAL_RUNNER] = RUNNER_SYSTEMD;
		c->vitals.numbers[VITAL_RUNNER] = runner;
		cluster_stop(2);
		check_contains(print_lines(false), remedies[runner]);
	}
}

static void days_to_an_expiry_are_rounded_down(void)
{
	cluster_reset(3);
	a->vitals.numbers[VITAL_CERTIFICATE_S] = STATUS_EXPIRY_S - 1;
	a->vitals.numbers[VITAL_AUTHORITY_S] = STATUS_DAY_S;
	check_contains(print_lines(true), "a: its certificate expires in 13 days; an administrator "
	                                  "renews it with `craton certificate renew`\n"
	                                  "a: its authority's certificate expires in 1 day; ");
}

static void age_of_the_backup_is_shown_once(void)
{
	cluster_reset(3);
	a->status.backup_ms = NOW_MS + 5000; /* by a clock that is ahead */
	CU_ASSERT_STRING_EQUAL(print_lines(false), "cluster: last backup 0 min ago\n" SPARE_LINES);
	CU_ASSERT_STRING_EQUAL(print_lines(true), "");
	a->status.backup_ms = NOW_MS - DAY_MS / 8;
	check_contains(print_lines(false), "cluster: last backup 3 h ago\n");
	a->status.backup_ms = NOW_MS - 9 * DAY_MS;
	CU_ASSERT_STRING_EQUAL(print_lines(false),
	                       "cluster: last backup 9 days ago; `craton backup save FILE` takes "
	                       "one, and `craton-backup.timer` one each night\n" SPARE_LINES);
	check_contains(
		print_json(3),
		"\"backup\":{\"taken_ms\":1797465600000,\"seconds_ago\":777600,\"is_due\":true}");
}

static void spare_token_shows_its_check(void)
{
	cluster_reset(3);
	cluster.spare.passed_ms = 2 * DAY_MS;
	check_contains(print_lines(false),
	               "cluster: safe-1 last passed its check on 1970-01-03; run");
	check_contains(print_json(3),
	               "\"enrolled_ms\":86400000,\"passed_ms\":172800000,\"is_check_due\":true}]");
}

static void tokens_levels_and_missing_kinds_are_shown(void)
{
	char *kinds[] = { TEXT("DSA"), TEXT("DH") };
	Craton__KeyTrouble trouble = { .kinds = kinds,
		                       .n_kinds = 2,
		                       .why = TEXT("its token has none") },
			   *troubles[] = { &trouble };
	Craton__MemberToken first = { .node = TEXT("a"), .level = TEXT("trusted") };
	Craton__MemberToken second = { .node = TEXT("b"),
		                       .level = TEXT("user"),
		                       .troubles = troubles,
		                       .n_troubles = 1 },
			    *tokens[] = { &first, &second };
	cluster_reset(3);
	a->status.protection_level = second.level;
	a->status.tokens = tokens;
	a->status.n_tokens = 2;
	CU_ASSERT_STRING_EQUAL(print_lines(true),
	                       "b: makes no keys of type DSA, DH: its token has none\ncluster: "
	                       "protection level user (a: trusted, b: user)\n");
	check_contains(print_json(3),
	               ",\"protection_level\":\"user\",\"tokens\":[{\"node\":\"a\",\"protection_"
	               "level\":\"trusted\",\"keys_not_made\":[]},"
	               "{\"node\":\"b\",\"protection_level\":\"user\",\"keys_not_made\":[{"
	               "\"kinds\":[\"DSA\",\"DH\"],\"why\":\"its token has none\","
	               "\"needs_attention\":false}]}],\"calls\":[]");
}

static void members_that_open_post_quantum_keys_are_counted(void)
{
	char *nodes[] = { TEXT("a"), TEXT("b") };
	Craton__KeyOpeners small = { .kind = TEXT("ML-DSA-44"),
		                     .nodes = nodes,
		                     .n_nodes = 2,
		                     .members = 3,
		                     .is_made = true },
			   medium = small;
	Craton__KeyOpeners large = { .kind = TEXT("ML-DSA-87"),
		                     .nodes = nodes + 1,
		                     .n_nodes = 1,
		                     .members = 3 },
			   *kinds[] = { &small, &medium, &large };
	medium.kind = TEXT("ML-DSA-65");
	cluster_reset(3);
	a->status.post_quantum_keys = kinds;
	a->status.n_post_quantum_keys = 3;
	CU_ASSERT_STRING_EQUAL(
		print_lines(true),
		"cluster: 2 of 3 members (a, b) can open keys of type ML-DSA-44, ML-DSA-65\n"
		"cluster: 1 of 3 members (b) can open keys of type ML-DSA-87; no new ones are made "
		"until a second member can, "
		"because they would be lost with that token\n");
	check_contains(print_json(3), "{\"kind\":\"ML-DSA-87\",\"can_open\":1,\"members\":3,"
	                              "\"nodes\":[\"b\"],\"is_made\":false}]");
}

static void calls_left_to_others_are_shown(void)
{
	char *nodes[] = { TEXT("a"), TEXT("b") },
	     *calls[] = { TEXT("CKM_AES_CTR/encrypt"), TEXT("CKM_AES_CTR/decrypt") };
	Craton__CallNote note = { .kind = CRATON__CALL_NOTE_KIND__CALLS_LEFT,
		                  .nodes = nodes,
		                  .n_nodes = 2,
		                  .calls = calls,
		                  .n_calls = 2,
		                  .why = TEXT("why") };
	Craton__CallNote *notes[] = { &note };
	cluster_reset(3);
	a->status.call_notes = notes;
	a->status.n_call_notes = 1;
	CU_ASSERT_STRING_EQUAL(
		print_lines(true),
		"a,b: leaves 2 kinds of calls to other members (CKM_AES_CTR): why\n");
	check_contains(print_json(3),
	               "\"calls\":[{\"kind\":\"left\",\"nodes\":[\"a\",\"b\"],\"why\":\"why\","
	               "\"calls\":[\"CKM_AES_CTR/encrypt\",\"CKM_AES_CTR/decrypt\"]}]");
}

static void member_keeps_its_released_fields_in_their_order(void)
{
	cluster_reset(2);
	a->answer.cluster.bytes[0] = 1;
	a->status.era = UINT64_MAX;
	a->status.token_label = TEXT("caf\xe9");
	a->status.certificate_seconds = 5;
	cluster_stop(1);
	check_contains(
		print_json(2),
		"{\"members\":[{\"name\":\"a\",\"address\":\"host:7400\",\"reachable\":true,"
		"\"role\":\"leader\",\"state\":\"serving\",\"duty\":\"active\","
		"\"in_contact\":true,\"abstains\":false,\"suspended\":false,\"cluster\":"
		"\"01000000000000000000000000000000\",\"another_cluster\":false,"
		"\"version\":\"0.6.0\",\"level\":6,\"level_known\":6,\"era\":18446744073709551615,"
		"\"leader\":\"a\",\"term\":0,\"applied\":0,\"committed\":0,"
		"\"last\":0,\"snapshot\":0,\"objects\":1,\"started_ms_ago\":0,\"token_label\":"
		"\"caf\\\\xe9\",\"token_serial\":\"\",\"certificate_seconds\":5,"
		"\"digest\":\"\",\"peers\":[{\"name\":\"b\",\"voter\":true,\"connected\":false,"
		"\"heard_ms_ago\":0,\"match_index\":0,\"duty\":\"active\","
		"\"version\":\"0.6.0\"}],\"counters\":{},\"healthy\":true,\"trouble\":\"\","
		"\"damage\":{\"unrepaired\":\"\",\"repairs\":0,\"repaired_seconds_ago\":null,"
		"\"checked_seconds_ago\":null,\"failing_algorithms\":\"\",\"wrong_results\":0,"
		"\"keys_unopened\":0}},"
		"{\"name\":\"b\",\"address\":\"host:7400\",\"reachable\":false,\"complaint\":\"no "
		"answer\",\"removed\":false}],\"unnamed\":[],");
}

static void trouble_names_the_token_before_the_lost_contact(void)
{
	cluster_reset(3);
	cluster_isolate(2);
	c->vitals.numbers[VITAL_STATE] = NODE_TOKEN_OUT;
	vitals_set_text(&c->vitals, VITAL_TOKEN_TROUBLE, "unplugged", 9);
	check_contains(
		print_json(3),
		"\"healthy\":false,\"trouble\":\"cannot use its token: unplugged; check the HSM");
	check_contains(output,
	               "\"findings\":[{\"code\":\"token_out\",\"severity\":\"warning\",\"member\":"
	               "\"c\",\"text\":\"Node c cannot use its token: unplugged\","
	               "\"remedy\":\"Check the HSM");
}

TESTS("status render", SAY(row_shows_duty_contact_and_standing),
      SAY(unlisted_member_has_a_row_from_its_peers),
      SAY(unlisted_member_gets_no_invented_fields_while_all_are_down),
      SAY(problems_come_before_facts_and_notes), SAY(remedy_fits_what_last_ran_that_node),
      SAY(days_to_an_expiry_are_rounded_down), SAY(age_of_the_backup_is_shown_once),
      SAY(spare_token_shows_its_check), SAY(tokens_levels_and_missing_kinds_are_shown),
      SAY(members_that_open_post_quantum_keys_are_counted), SAY(calls_left_to_others_are_shown),
      SAY(member_keeps_its_released_fields_in_their_order),
      SAY(trouble_names_the_token_before_the_lost_contact))
