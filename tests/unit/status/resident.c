/* Views of clusters with resident keys: only holders that work are counted. */
#include "common/status/resident.h"
#include "common/cryptoki/cryptoki.h"
#include "tests/check.h"
#include "tests/unit/status/cluster.h"

static char output[16 << 10];
static char *names[] = { TEXT("a"), TEXT("b"), TEXT("c") };
static Craton__Attribute label, *attributes[] = { &label };
static Craton__InventoryEntry example, *examples[] = { &example };
static Craton__HolderGroup group, *groups[] = { &group };
static Craton__MemberHoldings holdings, *members[] = { &holdings };
static Craton__ResidentStatus resident;

/* The cluster has five members, of which b and c hold two keys. b has a second token. */
static void reset_holders(void)
{
	label = (Craton__Attribute){ .type = CKA_LABEL, .value = { 4, (uint8_t *)TEXT("ca$1") } };
	example =
		(Craton__InventoryEntry){ .slot = 7, .attributes = attributes, .n_attributes = 1 };
	group = (Craton__HolderGroup){
		.nodes = names + 1, .n_nodes = 2, .keys = 2, .examples = examples, .n_examples = 1
	};
	holdings = (Craton__MemberHoldings){
		.node = names[1], .keys = 2, .has_second_token = true, .trouble = TEXT("")
	};
	resident = (Craton__ResidentStatus){
		.groups = groups, .n_groups = 1, .members = members, .n_members = 1
	};

	cluster_reset(5);
	for (size_t i = 0; i < cluster.count; i++)
		cluster.nodes[i].status.resident = &resident;
}

static FILE *open_output(void)
{
	memset(output, 0, sizeof output);
	return fmemopen(output, sizeof output, "w");
}

static void print_code(void *out, const struct cluster_finding *finding)
{
	fprintf(out, "%s%s:%s", ftell(out) ? " " : "", finding->subject, finding->rule->code);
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

/* Checks that the text or the JSON of `craton status` has `expected`. */
static void check_printed(const char *expected)
{
	const struct cluster_view *view = cluster_view_listed(cluster.count);
	FILE *out = open_output();
	status_print_lines(out, view, false);
	CU_ASSERT_TRUE(json_write(out, status_to_json(view), 0));
	fclose(out);

	CU_ASSERT_STRING_EQUAL(strstr(output, expected) ? expected : output, expected);
}

static void holder_that_is_down_or_without_token_does_not_count(void)
{
	reset_holders();
	CHECK_STATUS_AND_PAGE("");

	cluster_stop(2);
	CHECK_STATUS_AND_PAGE("b:last_holder c:member_unreachable");
	check_printed("b: is the only working holder of 2 resident keys (\"ca$1\" in slot 7, ...)");
	check_printed("\"keys_with_one_holder\":2,\"keys_without_holder\":0");
	check_printed("\"holders\":[\"b\",\"c\"],\"holders_working\":[\"b\"]");

	cluster.nodes[1].vitals.numbers[VITAL_STATE] = NODE_TOKEN_OUT;
	CHECK_STATUS_AND_PAGE("b:token_out c:member_unreachable :key_without_holder");
	check_printed("\"keys_with_one_holder\":0,\"keys_without_holder\":2");
}

static void revoked_holder_does_not_count(void)
{
	reset_holders();
	cluster.nodes[2].record.is_revoked = true;
	CHECK_STATUS_AND_PAGE("b:last_holder c:member_revoked");
}

static void status_fails_without_a_holder_but_not_with_one(void)
{
	reset_holders();
	group.n_nodes = 1;
	CU_ASSERT_FALSE(status_has_failure(cluster_view_listed(cluster.count)));

	group.n_nodes = 0;
	CU_ASSERT_TRUE(status_has_failure(cluster_view_listed(cluster.count)));
}

static void draining_holder_is_no_reserve_for_draining_another(void)
{
	reset_holders();
	CHECK_EQUAL(view_find_sole_keys(cluster_view_page(), "b", true).keys, 0);

	cluster.nodes[2].status.duty = CRATON__DUTY__DUTY_DRAINING;
	CHECK_EQUAL(view_find_sole_keys(cluster_view_page(), "b", true).keys, 2);
	CHECK_EQUAL(view_find_sole_keys(cluster_view_page(), "b", false).keys, 0);
}

static void last_holder_is_known_while_it_is_down(void)
{
	reset_holders();
	cluster_stop(1);
	cluster_stop(2);
	CHECK_EQUAL(view_find_sole_keys(cluster_view_page(), "b", false).keys, 2);
	CHECK_EQUAL(view_find_sole_keys(cluster_view_page(), "a", false).keys, 0);
}

static void failed_second_token_is_reported_with_its_reason(void)
{
	reset_holders();
	holdings.trouble = TEXT("the module has crashed");
	CHECK_STATUS_AND_PAGE("b:second_token_out");
	check_printed("b: cannot use its second token: the module has crashed;");
	check_printed("\"hardware\":null");
}

static void missing_keys_are_a_warning_while_the_member_works(void)
{
	reset_holders();
	holdings.missing = &group;
	CHECK_STATUS_AND_PAGE("b:key_missing");
	check_printed("b: lacks 2 resident keys (\"ca$1\" in slot 7, ...) in its second token;");
	CU_ASSERT_FALSE(status_has_failure(cluster_view_listed(cluster.count)));

	cluster_stop(1);
	CHECK_STATUS_AND_PAGE("b:member_unreachable c:last_holder");
}

static void held_back_so_pins_are_reported(void)
{
	reset_holders();
	cluster.nodes[0].status.holds_back_so_pins = true;
	CHECK_STATUS_AND_PAGE("a:so_pins_held_back");
	check_printed("\"holds_back_so_pins\":true");
}

static void hardware_is_claimed_only_for_the_resident_keys(void)
{
	reset_holders();
	check_printed("which does not call itself hardware; that token protects no other key\n");

	holdings.is_hardware = true;
	vitals_set_text(&cluster.nodes[1].vitals, VITAL_TOKEN_MODEL, "SoftHSM v2", 10);
	check_printed(
		"b: holds 2 resident keys in a second token, which calls itself hardware; all "
		"other keys are software keys in SoftHSM\n");

	holdings.has_second_token = false;
	check_printed("b: holds 2 resident keys in its token, which calls itself hardware\n");
}

TESTS("status resident", SAY(holder_that_is_down_or_without_token_does_not_count),
      SAY(revoked_holder_does_not_count), SAY(status_fails_without_a_holder_but_not_with_one),
      SAY(draining_holder_is_no_reserve_for_draining_another),
      SAY(last_holder_is_known_while_it_is_down),
      SAY(failed_second_token_is_reported_with_its_reason),
      SAY(missing_keys_are_a_warning_while_the_member_works), SAY(held_back_so_pins_are_reported),
      SAY(hardware_is_claimed_only_for_the_resident_keys))
