/* Views of clusters whose members share hosts and devices, and of standalone servers. */
#include "common/status/marks.h"
#include "tests/check.h"
#include "tests/unit/status/cluster.h"

#define CHECK_CODES(expected) \
	do { \
		CU_ASSERT_STRING_EQUAL(list_codes(cluster_view_listed(cluster.count)), expected); \
		CU_ASSERT_STRING_EQUAL(list_codes(cluster_view_page()), expected); \
	} while (0)
#define CHECK_SAID(expected) \
	CU_ASSERT_STRING_EQUAL(strstr(print_status(), expected) ? (expected) : output, expected)

static char output[16 << 10];
static char *names[] = { TEXT("a"), TEXT("b") };
static Craton__HolderGroup group, *groups[] = { &group };
static Craton__MemberHoldings holdings[2], *members[] = { &holdings[0], &holdings[1] };
static Craton__ResidentStatus resident;
static Craton__Status *const leader = &cluster.nodes[0].status;

static FILE *open_output(void)
{
	memset(output, 0, sizeof output);
	return fmemopen(output, sizeof output, "w");
}

static void print_code(void *out, const struct cluster_finding *finding)
{
	fprintf(out, "%s%s", ftell(out) ? " " : "", finding->rule->code);
}

static const char *list_codes(const struct cluster_view *view)
{
	FILE *out = open_output();
	status_judge(view, print_code, out);
	fclose(out);
	return output;
}

static const char *print_status(void)
{
	FILE *out = open_output();
	status_print_lines(out, cluster_view_listed(cluster.count), false);
	fclose(out);
	return output;
}

static void set_vital(size_t node, enum vital which, int64_t value)
{
	cluster.nodes[node].vitals.numbers[which] = value;
}

static void set_serial(size_t node, const char *serial)
{
	vitals_set_text(&cluster.nodes[node].vitals, VITAL_TOKEN_SERIAL, serial, strlen(serial));
}

/* The last of three nodes is a witness. */
static void reset_with_witness(void)
{
	cluster_reset(3);
	cluster.nodes[2].status.is_witness = cluster.nodes[2].record.is_witness = true;
}

/* The first `count` nodes hold the only object, in second tokens. */
static void add_resident_key(size_t count)
{
	group = (Craton__HolderGroup){ .nodes = names, .n_nodes = count, .keys = 1 };
	for (size_t i = 0; i < count; i++) {
		holdings[i] = (Craton__MemberHoldings){
			.node = names[i], .keys = 1, .has_second_token = true, .trouble = TEXT("")
		};
		set_vital(i, VITAL_SECOND_TOKEN, (int64_t)i + 1);
	}

	resident = (Craton__ResidentStatus){ .groups = groups,
		                             .n_groups = 1,
		                             .members = members,
		                             .n_members = count,
		                             .objects = 1 };
	leader->resident = &resident;
}

static void nodes_on_one_token_count_once(void)
{
	reset_with_witness();
	set_serial(0, "7");
	set_serial(1, "8");
	CHECK_CODES("");

	set_serial(1, "7");
	CHECK_CODES("shared_token");
	CHECK_SAID("its failure stops all keys");
	CHECK_SAID("tokens: 1 of 1 working");
	CU_ASSERT_FALSE(status_has_failure(&cluster.view));
}

static void owners_names_decide_only_where_both_nodes_have_one(void)
{
	reset_with_witness();
	set_serial(0, "7");
	set_serial(1, "7");
	set_vital(0, VITAL_DECLARED_TOKEN, mark_text("x"));
	CHECK_CODES("shared_token");
	set_vital(1, VITAL_DECLARED_TOKEN, mark_text("y"));
	CHECK_CODES("");

	set_serial(1, "8");
	set_vital(1, VITAL_DECLARED_TOKEN, mark_text("x"));
	CHECK_SAID("nodes a and b are declared to be one device");

	set_serial(1, "7");
	set_vital(0, VITAL_DECLARED_TOKEN, mark_text(MARK_INDEPENDENT));
	set_vital(1, VITAL_DECLARED_TOKEN, mark_text(MARK_INDEPENDENT));
	CHECK_CODES("");
}

static void declared_device_is_reported_once_no_other_works(void)
{
	cluster_reset(3);
	set_vital(0, VITAL_DECLARED_TOKEN, mark_text("x"));
	set_vital(1, VITAL_DECLARED_TOKEN, mark_text("x"));
	CHECK_CODES("");

	set_vital(2, VITAL_STATE, NODE_TOKEN_OUT);
	CHECK_CODES("token_out shared_token");
}

static void third_node_connects_a_serial_number_with_a_name(void)
{
	cluster_reset(3);
	set_serial(0, "7");
	set_serial(2, "7");
	set_vital(1, VITAL_DECLARED_TOKEN, mark_text("x"));
	set_vital(2, VITAL_DECLARED_TOKEN, mark_text("x"));
	CHECK_SAID("nodes a, b and c seem to use the same token");
}

static void shared_host_is_reported_if_it_stops_changes_or_keys(void)
{
	cluster_reset(3);
	set_vital(1, VITAL_KERNEL, 1);
	CHECK_CODES("shared_host");
	CHECK_SAID("nodes a and b run on one host, and its failure stops all changes;");
	set_vital(2, VITAL_MACHINE, 1);
	CHECK_CODES("one_host");

	cluster_reset(5);
	set_vital(1, VITAL_KERNEL, 1);
	CHECK_CODES("");
	add_resident_key(2);
	CHECK_SAID("its failure stops 1 resident key");

	leader->resident = NULL;
	cluster_stop(4);
	CHECK_CODES("member_unreachable shared_host");
}

static void holders_on_one_device_count_once(void)
{
	cluster_reset(3);
	add_resident_key(2);
	CHECK_CODES("");

	set_vital(1, VITAL_SECOND_TOKEN, 1);
	CHECK_CODES("shared_token");
	CHECK_SAID("its failure stops 1 resident key");
	CHECK_SAID("under [resident]");

	set_serial(0, "7");
	set_vital(1, VITAL_SECOND_TOKEN, mark_token("", "7"));
	CHECK_SAID("its failure stops 1 resident key");
}

static void standalone_server_with_only_resident_keys_needs_no_backup(void)
{
	reset_with_witness();
	cluster_make_standalone();
	add_resident_key(2);
	leader->backup_ms = 0;
	leader->n_spares = 0;
	leader->unsaved_since_ms = NOW_MS - 365 * DAY_MS;
	CHECK_CODES("");

	leader->objects++;
	CHECK_CODES("backup_missing spare_missing");
}

static void standalone_server_needs_a_spare_unless_it_has_two_devices(void)
{
	reset_with_witness();
	cluster_make_standalone();
	leader->n_spares = 0;
	CHECK_CODES("");

	set_serial(0, "7");
	set_serial(1, "7");
	CHECK_CODES("shared_token spare_missing");
}

static void one_hsm_of_a_standalone_server_is_a_note(void)
{
	cluster_reset(1);
	add_resident_key(1);
	CHECK_CODES("last_holder few_voters");
	cluster_make_standalone();
	CHECK_CODES("standalone_one_token");
}

static void standalone_server_gets_its_own_remedies_until_it_spreads(void)
{
	reset_with_witness();
	cluster_make_standalone();
	set_vital(1, VITAL_STATE, NODE_TOKEN_OUT);
	CHECK_SAID("`cratond standalone --replace b --token LABEL`");
	CU_ASSERT_PTR_NULL(strstr(output, "member replace"));

	set_vital(1, VITAL_STATE, NODE_SERVING);
	set_vital(2, VITAL_KERNEL, 3);
	CHECK_CODES("standalone_spread shared_host");
}

/* Nodes of different releases compare them. */
static void marks_never_change(void)
{
	CHECK_EQUAL(mark_text("a"), INT64_C(19385559263356816));
	CHECK_EQUAL(mark_token("a", "b"), INT64_C(385628122892600324));
}

TESTS("status: sharing", SAY(nodes_on_one_token_count_once),
      SAY(owners_names_decide_only_where_both_nodes_have_one),
      SAY(declared_device_is_reported_once_no_other_works),
      SAY(third_node_connects_a_serial_number_with_a_name),
      SAY(shared_host_is_reported_if_it_stops_changes_or_keys),
      SAY(holders_on_one_device_count_once),
      SAY(standalone_server_with_only_resident_keys_needs_no_backup),
      SAY(standalone_server_needs_a_spare_unless_it_has_two_devices),
      SAY(one_hsm_of_a_standalone_server_is_a_note),
      SAY(standalone_server_gets_its_own_remedies_until_it_spreads), SAY(marks_never_change))
