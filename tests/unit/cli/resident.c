/* craton key offered, attach and detach, and resident keys in other commands. */
#include "tests/check.h"
#include "tests/unit/cli/fake_offers.h"
#include "tests/unit/cli/runner.h"

#define CHECK_PRINTED(text) \
	CU_ASSERT_STRING_EQUAL(strstr(runner_printed, text) ? (text) : runner_printed, text)

/* Checks the changes that were requested since the last check. */
#define CHECK_SENT(expected) \
	do { \
		CU_ASSERT_STRING_EQUAL(fake_offers.sent, expected); \
		*fake_offers.sent = '\0'; \
	} while (0)

static void add_secret(const char *members, const char *label, uint16_t key, uint8_t check_value)
{
	struct fake_offer *offer = fake_offers_add(members, label, key);
	offer->is_secret = true;
	offer->check_value = check_value;
}

/* The members list the keys in the opposite order of their labels. */
static void add_many(uint16_t count)
{
	for (uint16_t key = count; key > 0; key--) {
		char label[16];
		snprintf(label, sizeof label, "key-%04d", key);
		add_secret("ab", label, key, 0);
	}
}

static void offered_merges_by_identity_and_names_older_members(void)
{
	fake_offers_reset();
	fake_offers_add("a", "root", 1);
	fake_offers_add("b", "copy\x1b", 1);
	fake_offers_add("b", "card", 2)->refusal = "it wants a PIN for each use";
	add_secret("ab", "data", 3, 0);
	fake_offers_set_too_old('c');

	runner_check("key offered", 0,
	             "ca    card   -   rsa   000200000000000000000000  refused  b\n"
	             "ca    data   -   aes   unproved:000300000000     offered  a,b\n"
	             "ca    root   -   rsa   000100000000000000000000  offered  a,b\n"
	             "b: key card is refused: it wants a PIN for each use\n"
	             "b: has key root as copy\\x1b\n"
	             "craton: warning: c: its cratond");
	runner_check("key offered --json", 0, "\"name\":\"c\",\"answered\":false,\"too_old\":true");
}

static void attach_asks_the_first_member_and_can_be_repeated(void)
{
	fake_offers_reset();
	fake_offers_add("bc", "root", 1);
	fake_offers_add("abc", "other", 2);

	runner_check("key attach root --slot ca", 0, "root is attached to slot 1. Holders: b,c\n");
	CU_ASSERT_PTR_NULL(strstr(runner_printed, "warning"));
	runner_check("key attach pkcs11:token=ca;object=root", 0, "is already attached");
	CHECK_SENT("b:1-1 ");
}

static void attach_names_each_difference_once_and_again_when_repeated(void)
{
	fake_offers_reset();
	fake_offers_add("ab", "one", 1)->loses_derivation = true;
	fake_offers_add("ab", "two", 2)->loses_derivation = true;
	fake_offers_add("ac", "plain", 3);
	fake_offers.member_with_data = 'b';
	fake_offers.uncompared_member = 'c';

	runner_check("key attach --all --slot ca", 0, "keys one, two (on a, b) will not derive");
	CHECK_PRINTED("2 data objects stay behind in the token of b");
	CHECK_PRINTED("c: has not listed all that differs");

	runner_check("key attach one --slot ca --json", 0, "key one (on a, b) will not derive");
	CHECK_PRINTED("\"mechanisms\":[\"CKM_ECDH1_DERIVE\"]");
	CHECK_PRINTED("\"differences_known\":false");
}

static void differences_are_named_before_the_approval(void)
{
	fake_offers_reset();
	add_secret("a", "data", 1, 0);
	fake_offers.list[0].loses_derivation = true;
	fake_offers.member_with_data = 'a';
	fake_offers.needs_approval = true;

	runner_check("key attach data --slot ca", 1, "key data (on a) will not derive");
	CU_ASSERT_PTR_NULL(strstr(runner_printed, "behind"));
}

static void attach_goes_on_with_the_next_member(void)
{
	fake_offers_reset();
	fake_offers_add("abc", "root", 1);
	fake_offers_add("a", "single", 2);
	fake_offers.failing_member = 'a';

	runner_check("key attach --all --slot ca", 1, "only 1 of 2 keys are attached");
	CHECK_SENT("a:1-2 b:1-1 ");
}

static void lost_reply_attaches_no_second_key_of_the_same_look(void)
{
	fake_offers_reset();
	add_secret("a", "data", 1, 0);
	add_secret("b", "data", 2, 0);
	fake_offers.member_without_reply = 'a';

	runner_check("key attach data --slot ca", 0, "data is attached to slot 1. Holders: a\n");
	CHECK_PRINTED("b does not serve key data");
	CHECK_SENT("a:1-1 ");
	CU_ASSERT_FALSE(fake_offers.is_attached[2]);
}

static void request_that_may_take_effect_later_attaches_no_key_of_the_same_look(void)
{
	fake_offers_reset();
	add_secret("a", "data", 1, 0);
	add_secret("b", "data", 2, 0);
	fake_offers.member_without_request = 'a';

	runner_check("key attach data --slot ca", 1, "a has not confirmed the request");
	CHECK_SENT("a:1-1 ");
}

static void unproved_key_goes_to_the_next_member_only_if_the_first_did_not_serve(void)
{
	fake_offers_reset();
	add_secret("ab", "data", 1, 0);
	fake_offers.failing_member = 'a';

	runner_check("key attach data --slot ca", 1, "a has not confirmed the request");
	CHECK_SENT("a:1-1 ");

	fake_offers_set_starting('a');
	runner_check("key attach data --slot ca", 0, "data is attached");
	CHECK_SENT("a:1-1 b:1-1 ");
}

static void keys_known_to_be_equal_go_to_the_next_member_after_a_lost_reply(void)
{
	fake_offers_reset();
	fake_offers_add("ab", "root", 1);
	add_secret("ab", "secret", 2, 7);
	fake_offers_add("a", "single", 3);
	fake_offers.member_without_reply = 'a';

	runner_check("key attach --all --slot ca", 0, "root is attached");
	CHECK_PRINTED("secret is attached");
	CHECK_PRINTED("single is attached");
	CHECK_SENT("a:1-3 b:1-2 ");
}

static void attach_ignores_the_list_of_a_member_without_majority(void)
{
	fake_offers_reset();
	fake_offers_add("ab", "root", 1);
	fake_offers.stale_member = 'a';

	runner_check("key attach root --slot ca", 0, "a: is out of contact");
	CHECK_SENT("b:1-1 ");
}

static void name_of_different_keys_needs_a_choice(void)
{
	fake_offers_reset();
	fake_offers_add("a", "root", 1);
	fake_offers_add("b", "root", 2);
	fake_offers_add("a", "root", 3)->id = 0x0a;

	runner_check("key attach root --slot ca", 1, "fits 3 different keys");
	runner_check("key attach root --slot ca --member a", 1, "fits 2 different keys");
	CHECK_SENT("");

	runner_check("key attach root --slot ca --id 0A", 0, "1 key has only one holder");
	runner_check("key attach root --slot ca --identity 000200000000", 0,
	             "a does not serve key root");
	CHECK_EQUAL(runner_run("key attach --slot ca --identity 000100000000"), 1);
	CHECK_SENT("a:3-3 b:2-2 ");

	CHECK_EQUAL(runner_run("key attach --slot ca --identity 000100000000 --force"), 0);
	CHECK_SENT("a:1-1 ");
}

/* The attached key's holder is away, so the label fits only the other member's key. */
static void repeated_attach_takes_no_other_key_of_the_label(void)
{
	for (uint8_t other_id = 0; other_id <= 1; other_id++) {
		fake_offers_reset();
		fake_offers_add("", "root", 1);
		fake_offers.is_attached[1] = true;
		fake_offers_add("b", "root", 2)->id = other_id;

		runner_check("key attach root --slot ca --json", 1, "\"result\":\"ambiguous\"");
		CHECK_SENT("");
	}

	CHECK_EQUAL(runner_run("key attach root --slot ca --id 01"), 0);
	CHECK_SENT("b:2-2 ");
}

static void uri_of_another_token_attaches_nothing(void)
{
	fake_offers_reset();
	fake_offers_add("a", "root", 1)->id = 1;

	CHECK_EQUAL(runner_run("key attach pkcs11:model=other;object=root --slot ca"), 1);
	CHECK_EQUAL(runner_run("key attach --id pkcs11:token=other;id=%01 --slot ca"), 2);
	CHECK_SENT("");
}

static void attach_all_leaves_out_namesakes_and_refused_keys(void)
{
	fake_offers_reset();
	fake_offers_add("a", "root", 1);
	fake_offers_add("b", "root", 2);
	add_secret("a", "data", 3, 3);
	add_secret("b", "data", 4, 4);
	fake_offers_add("ab", "card", 5)->refusal = "it wants a PIN";
	fake_offers_add("ab", "web", 6);

	runner_check("key attach --all --slot ca --json", 1, "only 1 of 6 keys are attached");
	CHECK_PRINTED("\"result\":\"ambiguous\"");
	CHECK_PRINTED("\"reason\":\"a: it wants a PIN\"");
	CHECK_SENT("a:6-6 ");
}

static void attach_all_leaves_out_the_namesake_of_a_key_without_holders(void)
{
	fake_offers_reset();
	fake_offers_add("", "root", 1);
	fake_offers.is_attached[1] = true;
	fake_offers_add("b", "root", 2);

	runner_check("key attach --all --slot ca --json", 1, "\"result\":\"ambiguous\"");
	CHECK_SENT("");
}

static void secret_key_that_turns_out_to_differ_is_never_attached(void)
{
	fake_offers_reset();
	add_secret("ac", "data", 1, 0);
	add_secret("b", "data", 2, 0);

	const char *warning = "b does not serve key data: its key of that label and id is another";
	runner_check("key attach data --slot ca", 0, warning);
	runner_check("key attach data --slot ca", 0, warning);
	runner_check("key attach --all --slot ca", 0, warning);
	CHECK_SENT("a:1-1 ");
}

static void missing_check_value_makes_no_second_key(void)
{
	fake_offers_reset();
	add_secret("a", "data", 1, 0);
	add_secret("b", "data", 1, 9);

	runner_check("key attach data --slot ca", 0, "Holders: a,b\n");
	CHECK_SENT("b:1-1 ");
}

static void keys_without_label_can_be_chosen(void)
{
	fake_offers_reset();
	fake_offers_add("a", "", 1)->id = 0x0a;
	for (uint8_t key = 2; key <= 4; key++)
		add_secret("a", "", key, key);

	runner_check("key attach 0a --slot ca", 0, "Key 0a is attached");
	runner_check("key attach --identity unproved:0002 --slot ca", 0, "is attached");
	runner_check("key attach --identity unproved:0002 --slot ca", 0, "is already attached");
	runner_check("key attach --all --slot ca", 0, "4 keys have only one holder");
	CHECK_SENT("a:1-1 a:2-2 a:3-4 ");
}

static void batches_stay_the_same_while_acts_are_approved(void)
{
	fake_offers_reset();
	add_many(250);
	fake_offers.needs_approval = true;

	runner_check("key attach --all --slot ca", 1, "`craton approve 201`");
	CHECK_SENT("a:1-100 a:101-200 a:201-250 ");

	fake_offers.is_attached[1] = true;
	fake_offers.is_approved[101] = true;
	runner_check("key attach --all --slot ca >out", 1, "only 101 of 250 keys");
	CHECK_SENT("a:2-100 a:101-200 a:201-250 ");

	fake_offers.is_approved[2] = fake_offers.is_approved[201] = true;
	CHECK_EQUAL(runner_run("key attach --all --slot ca"), 0);
	CHECK_SENT("a:2-100 a:201-250 ");
}

static void thousand_keys_take_ten_requests(void)
{
	fake_offers_reset();
	add_many(1000);

	CHECK_EQUAL(runner_run("key attach --all --slot ca"), 0);
	CHECK_SENT("a:1-100 a:101-200 a:201-300 a:301-400 a:401-500 a:501-600 a:601-700 a:701-800 "
	           "a:801-900 a:901-1000 ");
}

static void wrong_command_lines_change_nothing(void)
{
	fake_offers_reset();
	fake_offers_add("a", "root", 1);

	runner_check("key attach --slot ca", 2, "either name a key or say --all");
	runner_check("key attach root --all", 2, "either name a key or say --all");
	runner_check("key attach --id xyz", 2, "hex digits");
	runner_check("key attach --identity 0", 2, "at least the first 12");
	runner_check("key attach root --slot ca --member x", 1, "no member x");
	runner_check("key attach roo --slot ca", 1, "`cratond offer URI --slot 1`");
	runner_check("key detach --all", 2, "--all with --slot");
	runner_check("slot set ca --software-keys yes", 1, "allow or refuse");
	CHECK_SENT("");
}

static void list_names_holders_and_promises_no_backup(void)
{
	fake_offers_reset();
	fake_offers_add("ab", "root", 1);
	fake_offers.is_attached[1] = true;

	runner_check("key list", 0, "BACKUP       HOLDERS\n");
	CHECK_PRINTED("record-only  a,b\n");
	runner_check("key show root --slot ca", 0, "holders:    a,b\n");
	runner_check("key list --json", 0, "\"in_backup\":false,\"resident\":true");
	CHECK_PRINTED("\"record_in_backup\":true,\"holders\":[\"a\",\"b\"]");

	fake_offers.list->members = "";
	runner_check("key list", 0, "record-only  none\n");
}

static void detach_all_sends_batches(void)
{
	fake_offers_reset();
	add_many(101);
	memset(fake_offers.is_attached, true, sizeof fake_offers.is_attached);

	CHECK_EQUAL(runner_run("key detach --all --slot ca"), 1);
	CHECK_SENT("");

	runner_check("key detach --all --slot ca --yes", 0, "It stays in its tokens");
	CHECK_SENT("detach:101-2 detach:1-1 ");
}

static void detach_fails_while_the_act_of_one_batch_waits(void)
{
	fake_offers_reset();
	add_many(101);
	memset(fake_offers.is_attached, true, sizeof fake_offers.is_attached);
	fake_offers.needs_approval = fake_offers.is_approved[1] = true;

	runner_check("key detach --all --slot ca --yes", 1, "stays attached while its act waits");
	CHECK_SENT("detach:101-2 detach:1-1 ");
	CU_ASSERT_PTR_NULL(strstr(runner_printed, "Key key-0002"));

	fake_offers.is_approved[101] = true;
	runner_check("key detach --all --slot ca --yes", 0, "Key key-0002");
}

TESTS_WITH("cli resident", fake_offers_start, fake_offers_stop,
           SAY(offered_merges_by_identity_and_names_older_members),
           SAY(attach_asks_the_first_member_and_can_be_repeated),
           SAY(attach_names_each_difference_once_and_again_when_repeated),
           SAY(differences_are_named_before_the_approval), SAY(attach_goes_on_with_the_next_member),
           SAY(lost_reply_attaches_no_second_key_of_the_same_look),
           SAY(request_that_may_take_effect_later_attaches_no_key_of_the_same_look),
           SAY(unproved_key_goes_to_the_next_member_only_if_the_first_did_not_serve),
           SAY(keys_known_to_be_equal_go_to_the_next_member_after_a_lost_reply),
           SAY(attach_ignores_the_list_of_a_member_without_majority),
           SAY(name_of_different_keys_needs_a_choice),
           SAY(repeated_attach_takes_no_other_key_of_the_label),
           SAY(uri_of_another_token_attaches_nothing),
           SAY(attach_all_leaves_out_namesakes_and_refused_keys),
           SAY(attach_all_leaves_out_the_namesake_of_a_key_without_holders),
           SAY(secret_key_that_turns_out_to_differ_is_never_attached),
           SAY(missing_check_value_makes_no_second_key), SAY(keys_without_label_can_be_chosen),
           SAY(batches_stay_the_same_while_acts_are_approved), SAY(thousand_keys_take_ten_requests),
           SAY(wrong_command_lines_change_nothing), SAY(list_names_holders_and_promises_no_backup),
           SAY(detach_all_sends_batches), SAY(detach_fails_while_the_act_of_one_batch_waits))
