/* Views of clusters with witnesses: tokens and voters are counted apart. */
#include "tests/check.h"
#include "tests/unit/status/cluster.h"

static char output[16 << 10];

/* One letter for each node, from the leader a on: t has a token, and w is a witness. */
static void reset_layout(const char *layout)
{
	cluster_reset(strlen(layout));
	for (size_t i = 0; layout[i]; i++)
		cluster.nodes[i].status.is_witness = cluster.nodes[i].record.is_witness =
			layout[i] == 'w';
}

static void fail_token(size_t index)
{
	cluster.nodes[index].vitals.numbers[VITAL_STATE] = NODE_TOKEN_OUT;
}

static FILE *open_output(void)
{
	memset(output, 0, sizeof output);
	return fmemopen(output, sizeof output, "w");
}

static void print_code(void *out, const struct cluster_finding *finding)
{
	fprintf(out, "%s%s%s%s", ftell(out) ? " " : "", finding->subject,
	        *finding->subject ? ":" : "", finding->rule->code);
}

static const char *list_codes(const struct cluster_view *view)
{
	FILE *out = open_output();
	status_judge(view, print_code, out);
	fclose(out);
	return output;
}

#define CHECK_STATUS_AND_PAGE(expected) \
	do { \
		CU_ASSERT_STRING_EQUAL(list_codes(cluster_view_listed(cluster.count)), expected); \
		CU_ASSERT_STRING_EQUAL(list_codes(cluster_view_page()), expected); \
	} while (0)

/* The rows, the lines below them, and the JSON. */
static const char *print_all(size_t listed)
{
	const struct cluster_view *view = cluster_view_listed(listed);
	FILE *out = open_output();
	for (size_t i = 0; i < view->count; i++) {
		struct status_row row = status_format_row(view, &view->members[i]);
		fprintf(out, "%s %s %s %s\n", view->members[i].answer.name, row.cells[0],
		        row.cells[1], row.cells[2]);
	}
	status_print_lines(out, view, false);
	CU_ASSERT_TRUE(json_write(out, status_to_json(view), 0));
	fclose(out);
	return output;
}

static void check_contains(const char *text, const char *part)
{
	CU_ASSERT_STRING_EQUAL(strstr(text, part) ? part : text, part);
}

static void healthy_layouts_with_two_tokens_have_no_finding(void)
{
	static const char *const layouts[] = { "ttw", "ttww", "ttwww", "ttttw" };
	for (size_t i = 0; i < sizeof layouts / sizeof *layouts; i++) {
		reset_layout(layouts[i]);
		CHECK_STATUS_AND_PAGE("");
	}
	reset_layout("ttw");
	CU_ASSERT_STRING_EQUAL(list_codes(cluster_view_listed(2)), "");
}

static void single_token_beside_witnesses_is_noted(void)
{
	reset_layout("tw");
	CHECK_STATUS_AND_PAGE("one_token few_voters");
	reset_layout("tww");
	CHECK_STATUS_AND_PAGE("one_token");
	CU_ASSERT_FALSE(status_has_failure(cluster_view_page()));
}

static void lost_witness_costs_a_voter_and_no_token(void)
{
	reset_layout("ttw");
	cluster_stop(2);
	CHECK_STATUS_AND_PAGE("c:member_unreachable no_redundancy");
	check_contains(print_all(3), "c - unreachable witness\n");
	check_contains(output,
	               "cluster: tokens: 2 of 2 working; voters: 2 of 3 working, 2 needed\n");
	check_contains(output, "\"reachable\":false,\"witness\":true");
}

static void last_working_token_is_reported_whatever_the_voters_do(void)
{
	reset_layout("ttw");
	fail_token(1);
	CHECK_STATUS_AND_PAGE("b:token_out last_token");
	check_contains(print_all(3),
	               "cluster: one more token failure stops all keys: 1 of 2 tokens works");
	check_contains(output, "\"counts\":{\"tokens\":2,\"tokens_working\":1,\"voters\":3,"
	                       "\"voters_working\":3,\"witnesses\":1,\"devices\":2,"
	                       "\"devices_working\":1}");
	cluster_stop(1);
	CHECK_STATUS_AND_PAGE("b:member_unreachable last_token no_redundancy");
	reset_layout("ttttw");
	cluster_stop(2);
	cluster_stop(3);
	CHECK_STATUS_AND_PAGE("c:member_unreachable d:member_unreachable no_redundancy");
	fail_token(1);
	CHECK_STATUS_AND_PAGE(
		"b:token_out c:member_unreachable d:member_unreachable last_token no_redundancy");
}

static void witness_never_counts_as_serving(void)
{
	reset_layout("wtt");
	fail_token(1);
	fail_token(2);
	CHECK_STATUS_AND_PAGE("b:token_out c:token_out no_member_serves");
	cluster_stop(1);
	cluster_stop(2);
	cluster_isolate(0);
	CHECK_STATUS_AND_PAGE(
		"a:no_majority b:member_unreachable c:member_unreachable no_member_serves");
	check_contains(print_all(3), "it reaches 1 of 3 voters; start");
	check_contains(output, "any one of the nodes that have a token");
}

static void witness_is_running_whether_it_is_asked_or_not(void)
{
	reset_layout("ttw");
	check_contains(print_all(3), "b follower serving active\nc follower running witness\n");
	check_contains(output, "\"witness\":true,\"role\":\"follower\",\"state\":\"running\","
	                       "\"duty\":\"witness\"");
	check_contains(output, "\"match_index\":0,\"duty\":\"witness\"");
	check_contains(print_all(2), "c follower running witness\n");
	check_contains(
		output,
		"\"witness\":true,\"role\":\"follower\",\"state\":\"running\",\"healthy\":true");
}

static void leading_witness_is_noted_with_a_successor(void)
{
	reset_layout("wtt");
	CHECK_STATUS_AND_PAGE("a:witness_leads");
	CU_ASSERT_FALSE(status_has_failure(cluster_view_page()));
	fail_token(1);
	check_contains(print_all(3), "`craton transfer c`");
}

TESTS("status witness", SAY(healthy_layouts_with_two_tokens_have_no_finding),
      SAY(single_token_beside_witnesses_is_noted), SAY(lost_witness_costs_a_voter_and_no_token),
      SAY(last_working_token_is_reported_whatever_the_voters_do),
      SAY(witness_never_counts_as_serving), SAY(witness_is_running_whether_it_is_asked_or_not),
      SAY(leading_witness_is_noted_with_a_successor))
