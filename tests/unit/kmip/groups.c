/* Groups of clients, and the operator's functions for objects. */
#include "tests/unit/kmip/client.h"
#include "common/base/array.h"
#include "tools/kmip/service/upkeep.h"

#define ONE_ITEM "MAXIMUM_ITEMS=1 "

static struct kmip_summaries listed;

static void enter_group(const char *group)
{
	struct service_client member = { .name = "" };
	snprintf(member.group, sizeof member.group, "%s", group);
	service_session_set_client(client_session_at(0), &member);
}

static enum err list_objects(const char *wanted)
{
	kmip_summaries_finish(&listed);
	client.waits = 0;

	return service_list_objects(client_session_at(1), wanted, &listed, NULL);
}

static enum err assign_listed(size_t index, const char *group)
{
	CU_ASSERT_FATAL(index < listed.count);

	return service_assign_object(client_session_at(1), &listed.list[index], group, NULL);
}

static void stop_test(void)
{
	kmip_summaries_finish(&listed);
	client_stop();
}

/* Object 1 has no group. The objects 2 and 3 have the same name and value, and belong to the groups
 * "red" and "redder". The client stays in the latter. */
static void create_objects(void)
{
	client_start();
	CREATE_KEY(NAME("old"), 1);
	enter_group("red");
	CHECK_REPLY(REGISTER, GIVEN_KEY(NAME("k"), VALUE_A), ID(2));
	enter_group("redder");
	CHECK_REPLY(REGISTER, GIVEN_KEY(NAME("k"), VALUE_A), ID(3));
}

static void no_operation_reaches_another_group(void)
{
	static const enum operation_number plain[] = {
		OPERATION_GET,      OPERATION_GET_ATTRIBUTES, OPERATION_GET_ATTRIBUTE_LIST,
		OPERATION_ACTIVATE, OPERATION_DESTROY,        OPERATION_REKEY,
		OPERATION_CHECK,
	};
	create_objects();

	/* The handle is cached before the client's group changes. */
	CHECK_REPLY(GET_ATTRIBUTES, ID(3) STATE, ID(3) " [State]=1");
	enter_group("red");

	for (size_t i = 0; i < COUNT(plain); i++)
		CU_ASSERT_STRING_EQUAL(client_send(plain[i], ID(3)),
		                       client_format_failure(REASON_ITEM_NOT_FOUND));
	CHECK_FAILURE(REVOKE, ID(3) COMPROMISE, ITEM_NOT_FOUND);
	CHECK_FAILURE(ADD_ATTRIBUTE, ID(3) " [x-a]=1", ITEM_NOT_FOUND);
	CHECK_FAILURE(MODIFY_ATTRIBUTE, ID(3) " " NAME("mine"), ITEM_NOT_FOUND);
	CHECK_FAILURE(DELETE_ATTRIBUTE, ID(3) " ATTRIBUTE_NAME=Name", ITEM_NOT_FOUND);
	CHECK_FAILURE(DECRYPT, ID(3) " DATA=" VALUE_A, ITEM_NOT_FOUND);

	CHECK_REPLY(LOCATE, "[Unique Identifier]=#3", "");
	CHECK_REPLY(LOCATE, NAME("k"), ID(2));
	CHECK_REPLY(LOCATE, "", ID(1) " " ID(2));
}

static void repeated_register_stays_in_its_group(void)
{
	create_objects();
	CHECK_REPLY(REGISTER, GIVEN_KEY(NAME("k"), VALUE_A), ID(3));

	enter_group("blue");
	CHECK_REPLY(REGISTER, GIVEN_KEY(NAME("k"), VALUE_A), ID(4));
}

static void changes_keep_the_owner(void)
{
	create_objects();
	CHECK_REPLY(ACTIVATE, ID(1), ID(1));
	enter_group("");
	CHECK_REPLY(ACTIVATE, ID(2), ID(2));

	enter_group("blue");
	CHECK_REPLY(LOCATE, "", ID(1));
}

static void next_page_follows_a_change_of_group(void)
{
	create_objects();
	client.minor = 3;
	CHECK_REPLY(LOCATE, ONE_ITEM "OFFSET_ITEMS=0", "LOCATED_ITEMS=2 " ID(1));
	enter_group("blue");
	CHECK_REPLY(LOCATE, ONE_ITEM "OFFSET_ITEMS=1", "LOCATED_ITEMS=1");
}

static void server_without_groups_does_not_choose_between_them(void)
{
	create_objects();
	enter_group("");
	CHECK_REPLY(LOCATE, NAME("k"), ID(2) " " ID(3));
	CHECK_FAILURE(LOCATE, ONE_ITEM NAME("k"), ILLEGAL_OPERATION);
	CHECK_REPLY(LOCATE, ONE_ITEM, ID(1));
}

static void name_needs_no_majority_only_if_it_is_unique(void)
{
	create_objects();
	fake.lacks_majority = true;
	fake.missed_count = 1;
	CHECK_REPLY(LOCATE, NAME("k"), "closed");

	enter_group("red");
	CHECK_REPLY(LOCATE, NAME("k"), ID(2));

	enter_group("");
	CHECK_REPLY(LOCATE, NAME("k"), "closed");
	CHECK_REPLY(LOCATE, NAME("old"), ID(1));
	CHECK_REPLY(LOCATE, "[Unique Identifier]=#2", ID(2));
}

static void name_of_one_half_needs_a_majority(void)
{
	client_start();
	client_send(OPERATION_CREATE_KEY_PAIR,
	            "COMMON_TEMPLATE_ATTRIBUTE{[Cryptographic Algorithm]=6 [Cryptographic "
	            "Length]=256 " NAME("p") "}");
	CHECK_EQUAL(fake.count, 2);

	fake.lacks_majority = true;
	CU_ASSERT_PTR_NOT_NULL(
		strstr(client_send(OPERATION_LOCATE, NAME("p")), " UNIQUE_IDENTIFIER"));
	CU_ASSERT_PTR_NOT_NULL(strstr(client_send(OPERATION_LOCATE, NAME("p") " [Object Type]=4"),
	                              "UNIQUE_IDENTIFIER"));

	fake.missed_count = 1;
	CHECK_REPLY(LOCATE, NAME("p"), "closed");
}

static void imported_identifier_replaces_the_native_one(void)
{
	client_start();
	client.minor = 4;
	CHECK_REPLY(IMPORT, ID(9) " OBJECT_TYPE=2 " KEY_BLOCK(VALUE_A), ID(9));
	CHECK_REPLY(IMPORT, "UNIQUE_IDENTIFIER=x OBJECT_TYPE=2 " KEY_BLOCK(VALUE_B),
	            "UNIQUE_IDENTIFIER=x");

	CHECK_FAILURE(GET, ID(1), ITEM_NOT_FOUND);
	CU_ASSERT_STRING_EQUAL(client_send_to_other(OPERATION_ACTIVATE, ID(9)), ID(9));
	CHECK_REPLY(LOCATE, "", ID(9) " UNIQUE_IDENTIFIER=x");
	CHECK_REPLY(LOCATE, "[Unique Identifier]=x", "UNIQUE_IDENTIFIER=x");
}

static void listing_is_current_and_reads_no_value(void)
{
	create_objects();
	CHECK_EQUAL(list_objects("k"), ERR_OK);
	CHECK_EQUAL(listed.count, 2);
	CHECK_EQUAL(list_objects(""), ERR_OK);
	CHECK_EQUAL(listed.count, 0);
	CHECK_EQUAL(list_objects(NULL), ERR_OK);
	CHECK_EQUAL(listed.count, 3);
	CHECK_EQUAL(fake.value_reads, 0);

	fake.lacks_majority = true;
	CHECK_EQUAL(list_objects(NULL), ERR_CLOSED);
}

static void assignment_refuses_conflicts_and_can_be_repeated(void)
{
	create_objects();
	CHECK_EQUAL(list_objects(NULL), ERR_OK);
	CHECK_EQUAL(assign_listed(2, "red"), ERR_REFUSED);

	fake.lost_replies = 1;
	CHECK_EQUAL(assign_listed(0, "red"), ERR_OK);
	CHECK_EQUAL(assign_listed(0, "red"), ERR_OK);
	CHECK_EQUAL(assign_listed(0, "redder"), ERR_REFUSED);
	CHECK_REPLY(LOCATE, "", ID(3));
}

TESTS_WITH("groups", NULL, stop_test, SAY(no_operation_reaches_another_group),
           SAY(repeated_register_stays_in_its_group), SAY(changes_keep_the_owner),
           SAY(next_page_follows_a_change_of_group),
           SAY(server_without_groups_does_not_choose_between_them),
           SAY(name_needs_no_majority_only_if_it_is_unique), SAY(name_of_one_half_needs_a_majority),
           SAY(imported_identifier_replaces_the_native_one),
           SAY(listing_is_current_and_reads_no_value),
           SAY(assignment_refuses_conflicts_and_can_be_repeated))
