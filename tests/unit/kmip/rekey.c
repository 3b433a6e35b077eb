/* ReKey, also when it is interrupted or meets another request. */
#include "tests/unit/kmip/client.h"

#define NAME_AND_LINK " ATTRIBUTE_NAME=Name ATTRIBUTE_NAME=Link"
#define REPLACED_BY(number) "[Link]{LINK_TYPE=262 LINKED_OBJECT_IDENTIFIER=#" #number "}"
#define REPLACES(number) "[Link]{LINK_TYPE=263 LINKED_OBJECT_IDENTIFIER=#" #number "}"
#define WITH(attributes) " TEMPLATE_ATTRIBUTE{" attributes "}"

static void start_with_key(void)
{
	client_start();
	CREATE_KEY(NAME("db") " " ACTIVE " [x-a]=1 [x-b]=1", 1);
}

static void check_name_has_moved(void)
{
	CHECK_EQUAL(fake.count, 2);
	CHECK_REPLY(LOCATE, NAME("db"), ID(2));
	CHECK_REPLY(GET_ATTRIBUTES, ID(1) NAME_AND_LINK, ID(1) " " REPLACED_BY(2));
	CHECK_REPLY(GET_ATTRIBUTES, ID(2) NAME_AND_LINK, ID(2) " " NAME("db") " " REPLACES(1));
}

static void successor_takes_the_name_and_the_attributes(void)
{
	start_with_key();
	CHECK_REPLY(REKEY, ID(1) WITH("[x-b]=2"), ID(2));

	check_name_has_moved();
	CHECK_REPLY(LOCATE, "[State]=2 [x-a]=1 [Cryptographic Length]=128", ID(1) " " ID(2));
	CHECK_REPLY(GET_ATTRIBUTES, ID(2) " ATTRIBUTE_NAME=x-b", ID(2) " [x-b]=2");
}

static void template_gives_no_second_name(void)
{
	start_with_key();
	CHECK_FAILURE(REKEY, ID(1) WITH(NAME("second")), INDEX_OUT_OF_BOUNDS);
	CHECK_REPLY(REKEY, ID(1) WITH(NAME("db")), ID(2));
	check_name_has_moved();

	CREATE_KEY("", 3);
	CHECK_REPLY(REKEY, ID(3) WITH(NAME("second")), ID(4));
	CHECK_REPLY(LOCATE, NAME("second"), ID(4));
}

static void successor_of_a_revoked_key_is_active(void)
{
	start_with_key();
	CHECK_REPLY(REVOKE, ID(1) DEACTIVATE, ID(1));
	CHECK_REPLY(REKEY, ID(1), ID(2));
	CHECK_REPLY(LOCATE, "[State]=2", ID(2));

	CHECK_REPLY(REVOKE, ID(2) DEACTIVATE, ID(2));
	CHECK_REPLY(REVOKE, ID(2) COMPROMISE, ID(2));
	CHECK_REPLY(REKEY, ID(2), ID(3));
	CHECK_REPLY(LOCATE, "[State]=2", ID(3));
}

static void successor_of_another_key_is_never_returned(void)
{
	client_start();
	client.minor = 4;
	CHECK_REPLY(IMPORT, ID(9) " OBJECT_TYPE=2 " KEY_BLOCK(VALUE_A), ID(9));
	CHECK_REPLY(REKEY, ID(9), ID(2));
	CHECK_REPLY(DESTROY, ID(9), ID(9));

	CHECK_REPLY(IMPORT, ID(9) " OBJECT_TYPE=2 " KEY_BLOCK(VALUE_B), ID(9));
	CHECK_REPLY(REKEY, ID(9), ID(4));

	CREATE_KEY(REPLACED_BY(4), 5);
	CHECK_FAILURE(REKEY, ID(5), ILLEGAL_OPERATION);
}

static void offset_moves_all_dates(void)
{
	client_start();
	CREATE_KEY("[Activation Date]=1000 [Deactivation Date]=9000", 1);
	CHECK_FAILURE(REKEY, ID(1) " OFFSET=0" WITH(ACTIVE), INVALID_MESSAGE);
	CHECK_REPLY(REKEY, ID(1) " OFFSET=5000", ID(2));

	CHECK_REPLY(LOCATE, "[State]=1 [Activation Date]=+4000 [Activation Date]=+6000", ID(2));
	CHECK_REPLY(LOCATE, "[Deactivation Date]=+12000 [Deactivation Date]=+14000", ID(2));
}

static void successor_starts_without_compromise_and_usage(void)
{
	client_start();
	CREATE_KEY(ACTIVE
	           " [Usage Limits]{USAGE_LIMITS_TOTAL=9 USAGE_LIMITS_COUNT=2 USAGE_LIMITS_UNIT=1}",
	           1);
	CHECK_REPLY(REVOKE, ID(1) COMPROMISE, ID(1));
	CHECK_REPLY(REKEY, ID(1), ID(2));

	CHECK_REPLY(CHECK, ID(2) " USAGE_LIMITS_COUNT=9", ID(2));
	CHECK_REPLY(GET_ATTRIBUTES, ID(2) " ATTRIBUTE_NAME=Compromise_Date", ID(2));
}

static void successor_of_a_closed_key_is_closed(void)
{
	client_start();
	CREATE_KEY("[Sensitive]=1", 1);

	CHECK_FAILURE(REKEY, ID(1) WITH("[Sensitive]=0"), PERMISSION_DENIED);
	CHECK_REPLY(REKEY, ID(1), ID(2));
	CHECK_FAILURE(GET, ID(2), PERMISSION_DENIED);
}

static void repetition_gets_only_the_current_successor(void)
{
	start_with_key();
	fake.lost_replies = 2;
	CHECK_REPLY(REKEY, ID(1), ID(2));
	CHECK_REPLY(REKEY, ID(1), ID(2));
	CHECK_FAILURE(REKEY, ID(1) " OFFSET=60", ILLEGAL_OPERATION);
	check_name_has_moved();

	CHECK_REPLY(REKEY, ID(2), ID(3));
	CHECK_FAILURE(REKEY, ID(1), ILLEGAL_OPERATION);
	CHECK_REPLY(REVOKE, ID(3) COMPROMISE, ID(3));
	CHECK_FAILURE(REKEY, ID(2), ILLEGAL_OPERATION);
}

static void (*second_change_event)(void);

static void arm_second_change(void)
{
	fake.before_change = second_change_event;
}

static void run_before_second_change(void (*event)(void))
{
	second_change_event = event;
	fake.before_change = arm_second_change;
}

static void lose_majority(void)
{
	fake.lacks_majority = true;
}

static void interrupted_rekey_keeps_the_name_and_is_completed(void)
{
	start_with_key();
	run_before_second_change(lose_majority);
	CHECK_REPLY(REKEY, ID(1), "closed");
	fake.lacks_majority = false;

	CHECK_EQUAL(fake.count, 2);
	CHECK_REPLY(LOCATE, NAME("db"), ID(1));
	CHECK_FAILURE(CREATE, NEW_KEY(NAME("db")), INVALID_FIELD);

	CHECK_REPLY(REKEY, ID(1), ID(2));
	check_name_has_moved();
}

static void rekey_on_other_server(void)
{
	CU_ASSERT_STRING_EQUAL(client_send_to_other(OPERATION_REKEY, ID(1)), ID(2));
}

static void concurrent_rekeys_agree_on_one_successor(void)
{
	start_with_key();
	fake.before_change = rekey_on_other_server;
	CHECK_REPLY(REKEY, ID(1), ID(2));
	check_name_has_moved();

	start_with_key();
	run_before_second_change(rekey_on_other_server);
	CHECK_REPLY(REKEY, ID(1), ID(2));
	check_name_has_moved();

	client_start();
	CREATE_KEY("", 1);
	fake.before_change = rekey_on_other_server;
	CHECK_REPLY(REKEY, ID(1), ID(2));
}

/* Waits for the attempt that follows a barrier, because only that one may report no match. */
static void rekey_after_barrier(void)
{
	if (fake.barriers)
		client_send_to_other(OPERATION_REKEY, ID(1) WITH("[x-b]=2"));
	else
		fake.before_read = rekey_after_barrier;
}

static void locate_follows_a_name_that_moves_during_the_search(void)
{
	start_with_key();

	fake.barriers = 0;
	fake.before_read = rekey_after_barrier;
	CHECK_REPLY(LOCATE, NAME("db") " [x-b]=2", ID(2));
}

static void successor_of_a_shared_key_is_shared(void)
{
	start_with_key();
	service_session_set_client(client_session_at(0), &(struct service_client){ "a", "a" });
	service_session_set_client(client_session_at(1), &(struct service_client){ "b", "b" });

	rekey_on_other_server();
	check_name_has_moved();
}

static void refused_rekey_changes_nothing(void)
{
	start_with_key();
	CHECK_REPLY(REGISTER, GIVEN_SECRET("", VALUE_A), ID(2));
	CHECK_FAILURE(REKEY, ID(2), PERMISSION_DENIED);

	fake.refusal = CKR_CRATON_NAME_TAKEN;
	CHECK_FAILURE(REKEY, ID(1), ILLEGAL_OPERATION);
	CHECK_REPLY(GET_ATTRIBUTES, ID(1) NAME_AND_LINK, ID(1) " " NAME("db"));
	CHECK_EQUAL(fake.count, 2);
}

TESTS_WITH("rekey", NULL, client_stop, SAY(successor_takes_the_name_and_the_attributes),
           SAY(template_gives_no_second_name), SAY(successor_of_a_revoked_key_is_active),
           SAY(successor_of_another_key_is_never_returned), SAY(offset_moves_all_dates),
           SAY(successor_starts_without_compromise_and_usage),
           SAY(successor_of_a_closed_key_is_closed),
           SAY(repetition_gets_only_the_current_successor),
           SAY(interrupted_rekey_keeps_the_name_and_is_completed),
           SAY(concurrent_rekeys_agree_on_one_successor),
           SAY(locate_follows_a_name_that_moves_during_the_search),
           SAY(successor_of_a_shared_key_is_shared), SAY(refused_rekey_changes_nothing))
