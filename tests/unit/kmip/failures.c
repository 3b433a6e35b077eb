/* A failure is a delay: no majority, lost replies, ended logins, and a second instance. */
#include "common/base/path.h"
#include "tests/unit/kmip/client.h"
#include <glob.h>
#include <unistd.h>

static void restore_majority(void)
{
	fake.lacks_majority = false;
}

/* The member has the first key, but not the second. */
static void cut_off_member(void)
{
	client_start();
	CHECK_REPLY(REGISTER, GIVEN_KEY(NAME("old"), VALUE_A), ID(1));
	CHECK_REPLY(REGISTER, GIVEN_KEY(NAME("new"), VALUE_B), ID(2));
	fake.lacks_majority = true;
	fake.missed_count = 1;
}

static void known_key_is_served_without_a_majority(void)
{
	cut_off_member();
	fake.barriers = 0;
	CHECK_REPLY(LOCATE, NAME("old"), ID(1));
	CHECK_REPLY(GET, ID(1), "OBJECT_TYPE=2 " ID(1) " " KEY_BLOCK(VALUE_A));
	CHECK_REPLY(GET_ATTRIBUTES, ID(1) STATE, ID(1) " [State]=1");
	CHECK_EQUAL(fake.barriers, 0);
}

static void absence_is_never_reported_without_a_majority(void)
{
	cut_off_member();
	CHECK_REPLY(LOCATE, NAME("new"), "closed");
	CHECK_REPLY(LOCATE, NAME("old") " [State]=2", "closed");
	CHECK_REPLY(LOCATE, "", "closed");
	CHECK_REPLY(LOCATE, "MAXIMUM_ITEMS=1 OFFSET_ITEMS=1", "closed");
	CHECK_REPLY(GET, ID(2), "closed");
	CHECK_REPLY(REVOKE, ID(1) DEACTIVATE, "closed");
	CHECK_REPLY(ENCRYPT, ID(1) " DATA=a", "closed");
	client.on_wait = restore_majority;
	CHECK_REPLY(LOCATE, "", ID(1) " " ID(2));
}

static void failed_read_does_not_shorten_a_list(void)
{
	client_start();
	CREATE_KEY("", 1);
	CREATE_KEY("", 2);
	fake.failed_reads = 2;
	CHECK_REPLY(LOCATE, "", ID(1) " " ID(2));
	fake.failed_reads = 2;
	CHECK_REPLY(GET_ATTRIBUTES, ID(1) STATE, ID(1) " [State]=1");
}

static void end_login(void)
{
	fake.is_logged_in = false;
	setenv("CRATON_PIN", FAKE_PIN, 1);
}

static void ended_login_does_not_empty_a_list(void)
{
	client_start();
	CREATE_KEY("", 1);
	fake.before_search = end_login;
	CHECK_REPLY(LOCATE, "", ID(1));
	fake.before_search = end_login;
	CU_ASSERT_STRING_EQUAL(client_send_to_other(OPERATION_GET_ATTRIBUTES, ID(1) STATE),
	                       ID(1) " [State]=1");
}

static void wrong_pin_is_tried_once_until_something_changes(void)
{
	client_start();
	CREATE_KEY("", 1);
	fake.is_logged_in = false;
	fake.logins = 0;
	setenv("CRATON_PIN", "wrong-pin", 1);
	CHECK_REPLY(LOCATE, "", "closed");
	CHECK_EQUAL(fake.logins, 1);
	fake.pin_generation++;
	CHECK_REPLY(LOCATE, "", "closed");
	CHECK_EQUAL(fake.logins, 2);
	setenv("CRATON_PIN", FAKE_PIN, 1);
	CHECK_REPLY(LOCATE, "", ID(1));
}

static enum err start_with_pin(const char *pin)
{
	struct service *service = NULL;
	fake.is_logged_in = false;
	setenv("CRATON_PIN", pin, 1);

	enum err err = service_create(&fake_settings, &service, NULL);
	service_destroy(service);
	return err;
}

static void restarted_server_does_not_repeat_a_wrong_pin(void)
{
	char folder[] = "/tmp/craton-kmip-pin-XXXXXX";
	client_start();
	fake_settings.refusals_folder = mkdtemp(folder);
	fake.logins = 0;

	for (int i = 0; i < 3; i++)
		CHECK_EQUAL(start_with_pin("wrong-pin"), ERR_CONFIG);
	CHECK_EQUAL(fake.logins, 1);

	fake.pin_generation++;
	CHECK_EQUAL(start_with_pin("wrong-pin"), ERR_CONFIG);
	CHECK_EQUAL(fake.logins, 2);
	CHECK_EQUAL(start_with_pin(FAKE_PIN), ERR_OK);

	glob_t records = { .gl_pathc = 0 };
	glob(path_join(folder, "*").text, 0, NULL, &records);
	for (size_t i = 0; i < records.gl_pathc; i++)
		unlink(records.gl_pathv[i]);
	globfree(&records);
	rmdir(folder);
	fake_settings.refusals_folder = NULL;
}

static void mutation_with_a_lost_reply_happens_once(void)
{
	client_start();
	fake.lost_replies = 7;
	CREATE_KEY("", 1);
	CREATE_KEY(NAME("a"), 2);
	CHECK_REPLY(REGISTER, GIVEN_SECRET("", "pw"), ID(3));
	CHECK_REPLY(ACTIVATE, ID(1), ID(1));
	CHECK_REPLY(ADD_ATTRIBUTE, ID(1) " [x-a]=one", ID(1) " [x-a]=one");
	CHECK_REPLY(DELETE_ATTRIBUTE, ID(1) " ATTRIBUTE_NAME=x-a", ID(1) " [x-a]=one");
	CHECK_REPLY(DESTROY, ID(2), ID(2));
	CHECK_EQUAL(fake.lost_replies, 0);
	CHECK_REPLY(LOCATE, "", ID(1) " " ID(3));
	CHECK_REPLY(GET_ATTRIBUTES, ID(1) " ATTRIBUTE_NAME=x-a", ID(1));
}

static void revoke_by_other_instance(void)
{
	CU_ASSERT_STRING_EQUAL(client_send_to_other(OPERATION_REVOKE, ID(1) COMPROMISE), ID(1));
}

static void concurrent_change_does_not_undo_a_revocation(void)
{
	client_start();
	CREATE_KEY(ACTIVE, 1);
	fake.before_change = revoke_by_other_instance;
	CHECK_REPLY(ADD_ATTRIBUTE, ID(1) " [x-a]=one", ID(1) " [x-a]=one");
	CHECK_REPLY(GET_ATTRIBUTES, ID(1) STATE " ATTRIBUTE_NAME=x-a",
	            ID(1) " [State]=4 [x-a]=one");
	client_start();
	CREATE_KEY("", 1);
	fake.before_change = revoke_by_other_instance;
	CHECK_FAILURE(ACTIVATE, ID(1), PERMISSION_DENIED);
}

static void activate_by_other_instance(void)
{
	CU_ASSERT_STRING_EQUAL(client_send_to_other(OPERATION_ACTIVATE, ID(1)), ID(1));
}

static void key_that_has_just_been_activated_is_not_destroyed(void)
{
	client_start();
	CREATE_KEY("", 1);
	fake.before_change = activate_by_other_instance;
	CHECK_FAILURE(DESTROY, ID(1), PERMISSION_DENIED);
	CHECK_REPLY(LOCATE, "", ID(1));
}

static void refusal_of_the_slot_is_final(void)
{
	client_start();
	fake.refusal = CKR_ATTRIBUTE_TYPE_INVALID;
	CHECK_FAILURE(CREATE, NEW_KEY(NAME("a")), GENERAL_FAILURE);
	fake.refusal = CKR_SESSION_READ_ONLY;
	CHECK_FAILURE(CREATE, NEW_KEY(""), PERMISSION_DENIED);
	CHECK_EQUAL(client.waits, 0);
}

static void refused_mutation_is_never_reported_as_done(void)
{
	client_start();
	CREATE_KEY(ACTIVE, 1);

	fake.refusal = CKR_GENERAL_ERROR;
	CHECK_FAILURE(REVOKE, ID(1) COMPROMISE, GENERAL_FAILURE);
	fake.refusal = CKR_USER_NOT_LOGGED_IN;
	CHECK_REPLY(REVOKE, ID(1) COMPROMISE, "closed");
	fake.refusal = CKR_KEY_SIZE_RANGE;
	CHECK_FAILURE(CREATE, NEW_KEY(""), FEATURE_NOT_SUPPORTED);
	CHECK_REPLY(LOCATE, "[State]=2", ID(1));

	fake.refusal = CKR_OK;
	CHECK_REPLY(REVOKE, ID(1) COMPROMISE, ID(1));
}

static void end_refusal(void)
{
	fake.refusal = CKR_OK;
}

static void repeated_creation_does_not_adopt_another_key(void)
{
	client_start();
	CREATE_KEY(NAME("a"), 1);
	client.on_wait = end_refusal;

	fake.refusal = CKR_DEVICE_ERROR;
	CHECK_FAILURE(CREATE, NEW_KEY(NAME("a")), INVALID_FIELD);
	fake.refusal = CKR_DEVICE_ERROR;
	CREATE_KEY(NAME("b"), 2);
}

TESTS_WITH("failures", NULL, client_stop, SAY(known_key_is_served_without_a_majority),
           SAY(absence_is_never_reported_without_a_majority),
           SAY(failed_read_does_not_shorten_a_list), SAY(ended_login_does_not_empty_a_list),
           SAY(wrong_pin_is_tried_once_until_something_changes),
           SAY(restarted_server_does_not_repeat_a_wrong_pin),
           SAY(mutation_with_a_lost_reply_happens_once),
           SAY(concurrent_change_does_not_undo_a_revocation),
           SAY(key_that_has_just_been_activated_is_not_destroyed),
           SAY(refusal_of_the_slot_is_final), SAY(refused_mutation_is_never_reported_as_done),
           SAY(repeated_creation_does_not_adopt_another_key))
