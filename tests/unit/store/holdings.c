/* The members' Holdings, and the directory's decisions that depend on them. */
#include "common/messages/bytes.h"
#include "store/audit.h"
#include "store/cluster/backup_mark.h"
#include "store/cluster/members.h"
#include "store/transfer/refounding.h"
#include "tests/check.h"
#include "tests/unit/store/approvers.h"
#include <stdlib.h>
#include <string.h>

#define ADMITTED CRATON__MEMBER_STAGE__MEMBER_ADMITTED

static void begin_with(const char *level, const char *approvals)
{
	cluster_renew();
	world_setting(&cluster, SETTING_LEVEL, level);
	world_setting(&cluster, "approvals", approvals);
	world_setting(&cluster, "keep-destroyed", "7d");
}

static enum outcome publish_holdings(uint64_t member, const Craton__Holdings *holdings)
{
	struct setting_name name = setting_name_member(SETTING_HOLDINGS, member);
	Craton__SettingChanged change = CRATON__SETTING_CHANGED__INIT;
	change.name = name.text;
	CU_ASSERT_TRUE(wire_pack(&holdings->base, &change.value));

	enum outcome outcome =
		world_do(&cluster, EVENT_WITH(SETTING_CHANGED, setting_changed, &change), NULL);
	free(change.value.data);
	return outcome;
}

static enum outcome publish_second_token(uint64_t member)
{
	Craton__Holdings holdings = CRATON__HOLDINGS__INIT;
	holdings.has_second_token = true;
	return publish_holdings(member, &holdings);
}

/* Without a serial, the member does not say to which slots it offers keys. */
static void publish_offer(char *serial)
{
	Craton__Holdings holdings = CRATON__HOLDINGS__INIT;
	holdings.has_offers = true;
	holdings.offered_slots = &serial;
	holdings.n_offered_slots = serial != NULL;
	CHECK_EQUAL(publish_holdings(1, &holdings), OUTCOME_DONE);
}

static void begin_with_offer(void)
{
	begin_with("5", "off");
	struct slot_record slot = world_slot_record(&cluster, 1);
	publish_offer(slot.serial);
}

static Craton__Member write_member(uint64_t id, char *name, Craton__MemberStage stage)
{
	struct member_event event;
	Craton__Member member = CRATON__MEMBER__INIT;
	member.id = id;
	member.name = member.address = name;
	member.stage = stage;

	member_event_init(&event, &member, 0, 0);
	CHECK_EQUAL(world_do(&cluster, &event.event, NULL), OUTCOME_DONE);
	return member;
}

static bool has_holdings(uint64_t member)
{
	return directory_find_setting(cluster.directory,
	                              setting_name_member(SETTING_HOLDINGS, member).text) == ERR_OK;
}

static uint64_t count_changes(void)
{
	struct audit_query query = { .chain = CRATON__AUDIT_CHAIN__AUDIT_CHANGES };
	Craton__AuditPage *page;
	CU_ASSERT_EQUAL_FATAL(directory_audit_query(cluster.directory, &query, &page), ERR_OK);

	uint64_t count = page->n_records;
	craton__audit_page__free_unpacked(page, NULL);
	return count;
}

static void publishing_needs_neither_votes_nor_an_audit_record_nor_a_backup(void)
{
	struct backup_mark mark;
	begin_with("5", "2");
	uint64_t records = count_changes();

	CHECK_EQUAL(publish_second_token(1), OUTCOME_DONE);
	CHECK_EQUAL(count_changes(), records);
	CHECK_EQUAL(directory_backup_mark(cluster.directory, &mark), ERR_OK);
	CU_ASSERT_TRUE(mark.change_index < cluster.index);
}

static void removed_member_has_no_holdings(void)
{
	begin_with("5", "off");
	publish_second_token(1);
	publish_second_token(2);
	write_member(1, "a", ADMITTED);
	write_member(2, "b", CRATON__MEMBER_STAGE__MEMBER_REMOVED);

	CHECK_EQUAL(publish_second_token(2), OUTCOME_CONFLICT);
	CU_ASSERT_TRUE(has_holdings(1));
	CU_ASSERT_FALSE(has_holdings(2));
	world_reopen(&cluster);
}

static void removed_members_holdings_are_kept_only_behind_the_gate(void)
{
	for (int is_open = 0; is_open <= 1; is_open++) {
		begin_with(is_open ? "6" : "5", "off");
		publish_second_token(2);
		write_member(1, "a", ADMITTED);
		write_member(2, "b", CRATON__MEMBER_STAGE__MEMBER_REMOVED);

		struct setting_name name = setting_name_member(SETTING_FORMER_HOLDINGS, 2);
		CHECK_EQUAL(directory_find_setting(cluster.directory, name.text),
		            is_open ? ERR_OK : ERR_NOT_FOUND);
		CU_ASSERT_FALSE(has_holdings(2));
		world_reopen(&cluster);
	}
}

/* Publishes one key for each letter, which fills the key's id. */
static void publish_keys(uint64_t member, const char *letters)
{
	uint8_t ids[4 * ID_SIZE];
	Craton__Holdings holdings = CRATON__HOLDINGS__INIT;
	holdings.keys = (ProtobufCBinaryData){ strlen(letters) * ID_SIZE, ids };

	for (size_t i = 0; i < holdings.keys.len; i++)
		ids[i] = (uint8_t)letters[i / ID_SIZE];
	CHECK_EQUAL(publish_holdings(member, &holdings), OUTCOME_DONE);
}

static void check_former_keys(uint64_t member, const char *expected)
{
	struct setting_name name = setting_name_member(SETTING_FORMER_HOLDINGS, member);
	char letters[5] = "";
	struct buf value;
	buf_init(&value, SETTING_SIZE_MAX);
	CHECK_EQUAL(directory_setting(cluster.directory, name.text, &value),
	            *expected ? ERR_OK : ERR_NOT_FOUND);

	Craton__Holdings *former = craton__holdings__unpack(NULL, value.size, value.data);
	for (size_t i = 0; i < former->keys.len / ID_SIZE; i++)
		letters[i] = (char)former->keys.data[i * ID_SIZE];
	CU_ASSERT_STRING_EQUAL(letters, expected);

	craton__holdings__free_unpacked(former, NULL);
	buf_finish(&value);
}

static void key_that_a_successor_has_held_leaves_the_former_list_for_good(void)
{
	begin_with("6", "off");
	publish_keys(2, "KLM");
	write_member(1, "a", ADMITTED);
	write_member(2, "b", CRATON__MEMBER_STAGE__MEMBER_REMOVED);
	write_member(3, "b", ADMITTED);
	publish_keys(1, "KLM");
	check_former_keys(2, "KLM");

	publish_keys(3, "JL");
	publish_keys(3, "");
	check_former_keys(2, "KM");

	publish_keys(3, "KMN");
	check_former_keys(2, "");
	world_reopen(&cluster);
}

static void recovery_keeps_only_the_own_holdings_and_a_restore_keeps_none(void)
{
	for (int64_t backup_ms = 0; backup_ms <= 1; backup_ms++) {
		struct refounding refounding;
		uint64_t id;
		begin_with("5", "off");
		Craton__Member self = write_member(1, "a", ADMITTED);
		write_member(2, "b", ADMITTED);
		publish_second_token(1);
		publish_second_token(2);

		struct directory_place last = directory_last_place(cluster.directory);
		refounding_begin(&refounding, &last, cluster.time_ms * 1000);
		refounding.self = &self;
		refounding.backup_ms = backup_ms;
		CHECK_EQUAL(directory_refound(cluster.directory, &refounding, &id, NULL), ERR_OK);
		CHECK_EQUAL(has_holdings(1), backup_ms == 0);
		CU_ASSERT_FALSE(has_holdings(2));
	}
}

/* ---- Software keys */

static enum outcome set_refusal(bool refuses)
{
	Craton__SlotSet change = CRATON__SLOT_SET__INIT;
	change.slot = 1;
	change.sets_refuses_software_keys = true;
	change.refuses_software_keys = refuses;
	return cluster_send(ALICE, EVENT_WITH(SLOT_SET, slot_set, &change));
}

static enum outcome create_object(uint32_t slot, CK_OBJECT_CLASS class)
{
	return world_create(&cluster,
	                    object_make(slot, (unsigned)cluster.index, "object", class, true));
}

static void only_new_slots_beside_a_second_token_refuse_software_keys(void)
{
	begin_with_offer();
	uint32_t earlier = world_slot(&cluster, "earlier");
	publish_second_token(2);
	uint32_t later = world_slot(&cluster, "later");
	world_init_token(&cluster, later);
	world_reopen(&cluster);

	CHECK_EQUAL(create_object(earlier, CKO_SECRET_KEY), OUTCOME_DONE);
	CHECK_EQUAL(create_object(later, CKO_SECRET_KEY), OUTCOME_SOFTWARE_KEY);
	CHECK_EQUAL(create_object(later, CKO_PRIVATE_KEY), OUTCOME_SOFTWARE_KEY);
	CHECK_EQUAL(create_object(later, CKO_PUBLIC_KEY), OUTCOME_DONE);
	CHECK_EQUAL(create_object(later, CKO_DATA), OUTCOME_DONE);
}

static void allowing_software_keys_needs_votes(void)
{
	begin_with("5", "2");
	CHECK_EQUAL(set_refusal(true), OUTCOME_DONE);
	CHECK_EQUAL(set_refusal(false), OUTCOME_WAITS);
	CU_ASSERT_STRING_EQUAL(cluster_get_words(cluster_waiting),
	                       "allow software keys in slot 1 \"craton\"");
	CHECK_EQUAL(create_object(1, CKO_SECRET_KEY), OUTCOME_SOFTWARE_KEY);

	cluster_vote(BOB, cluster_waiting);
	CHECK_EQUAL(set_refusal(false), OUTCOME_DONE);
	CHECK_EQUAL(create_object(1, CKO_SECRET_KEY), OUTCOME_DONE);
}

static void no_slot_refuses_software_keys_before_the_gate_opens(void)
{
	begin_with("4", "off");
	CHECK_EQUAL(set_refusal(true), OUTCOME_DONE);
	CHECK_EQUAL(create_object(1, CKO_SECRET_KEY), OUTCOME_DONE);
}

/* ---- The copying mechanisms */

static enum outcome set_copying_refusal(bool refuses)
{
	Craton__SlotSet change = CRATON__SLOT_SET__INIT;
	change.slot = 1;
	change.sets_refuses_copying = true;
	change.refuses_copying = refuses;
	return cluster_send(ALICE, EVENT_WITH(SLOT_SET, slot_set, &change));
}

static bool is_copying_refused(void)
{
	struct slot_record slot;
	CHECK_EQUAL(directory_slot(cluster.directory, 1, &slot), ERR_OK);
	return slot.limits.refuses_copying;
}

static void allowing_the_copying_mechanisms_needs_votes(void)
{
	begin_with("6", "2");
	CHECK_EQUAL(set_copying_refusal(true), OUTCOME_DONE);
	world_reopen(&cluster);
	CHECK_EQUAL(set_copying_refusal(false), OUTCOME_WAITS);
	CU_ASSERT_STRING_EQUAL(cluster_get_words(cluster_waiting),
	                       "allow the copying mechanisms in slot 1 \"craton\"");
	CU_ASSERT_TRUE(is_copying_refused());

	cluster_vote(BOB, cluster_waiting);
	CHECK_EQUAL(set_copying_refusal(false), OUTCOME_DONE);
	CU_ASSERT_FALSE(is_copying_refused());
}

static void no_slot_refuses_copying_before_the_gate_opens(void)
{
	begin_with("5", "off");
	CHECK_EQUAL(set_copying_refusal(true), OUTCOME_DONE);
	CU_ASSERT_FALSE(is_copying_refused());
}

/* ---- The PINs of a slot with offers */

static enum outcome unlock_slot(struct holder sender)
{
	Craton__SlotUnlocked change = CRATON__SLOT_UNLOCKED__INIT;
	change.slot = 1;
	return cluster_send(sender, EVENT_WITH(SLOT_UNLOCKED, slot_unlocked, &change));
}

static void send_wrong_pin(void)
{
	uint8_t client[GUESSER_SIZE] = { 'c' };
	Craton__LoginFailed change = CRATON__LOGIN_FAILED__INIT;
	change.slot = 1;
	change.role = CRATON__ROLE__ROLE_USER;
	change.client = (ProtobufCBinaryData){ sizeof client, client };
	CHECK_EQUAL(cluster_send(ALICE, EVENT_WITH(LOGIN_FAILED, login_failed, &change)),
	            OUTCOME_DONE);
}

static uint32_t count_wrong_pins(void)
{
	struct guesses guesses;
	CHECK_EQUAL(directory_guesses(cluster.directory, 1, CRATON__ROLE__ROLE_USER, &guesses),
	            ERR_OK);
	return guesses_worst(&guesses, cluster.time_ms).failures;
}

static enum outcome undelete_slot(struct holder sender, uint64_t number)
{
	Craton__Undelete change = CRATON__UNDELETE__INIT;
	change.slot = 1;
	change.is_slot = true;
	change.numbers = &number;
	change.n_numbers = 1;
	return cluster_send(sender, EVENT_WITH(UNDELETE, undelete, &change));
}

static void administrators_unlock_a_slot_with_offers_once_a_day(void)
{
	begin_with_offer();
	CHECK_EQUAL(unlock_slot(ALICE), OUTCOME_DONE);
	send_wrong_pin();
	cluster.time_ms += (int64_t)QUANTITY_DAY_MS - 1000;
	CHECK_EQUAL(unlock_slot(BOB), OUTCOME_NEEDS_ROOT);
	CHECK_EQUAL(count_wrong_pins(), 1);
	CHECK_EQUAL(unlock_slot(ROOT), OUTCOME_DONE);
	CHECK_EQUAL(count_wrong_pins(), 0);

	cluster.time_ms += 1000;
	CHECK_EQUAL(unlock_slot(ALICE), OUTCOME_DONE);
	publish_offer(NULL);
	CHECK_EQUAL(unlock_slot(ALICE), OUTCOME_NEEDS_ROOT);
	publish_offer("another slot");
	CHECK_EQUAL(unlock_slot(ALICE), OUTCOME_DONE);
}

static void slot_with_offers_keeps_its_wrong_pins_through_a_removal(void)
{
	begin_with_offer();
	send_wrong_pin();
	CHECK_EQUAL(cluster_remove_slot(ALICE, 1), OUTCOME_DONE);
	CHECK_EQUAL(undelete_slot(ALICE, cluster.index), OUTCOME_DONE);
	CHECK_EQUAL(count_wrong_pins(), 1);
}

static void only_root_brings_back_earlier_pins_of_a_slot_with_offers(void)
{
	begin_with_offer();
	create_object(1, CKO_DATA);
	CHECK_EQUAL(world_init_token(&cluster, 1), OUTCOME_DONE);
	uint64_t first_life = cluster.index;
	CHECK_EQUAL(cluster_remove_slot(ALICE, 1), OUTCOME_DONE);

	CHECK_EQUAL(undelete_slot(ALICE, first_life), OUTCOME_NEEDS_ROOT);
	CHECK_EQUAL(undelete_slot(ROOT, first_life), OUTCOME_DONE);
}

TESTS_WITH("store: holdings", NULL, cluster_end,
           SAY(publishing_needs_neither_votes_nor_an_audit_record_nor_a_backup),
           SAY(removed_member_has_no_holdings),
           SAY(removed_members_holdings_are_kept_only_behind_the_gate),
           SAY(key_that_a_successor_has_held_leaves_the_former_list_for_good),
           SAY(recovery_keeps_only_the_own_holdings_and_a_restore_keeps_none),
           SAY(only_new_slots_beside_a_second_token_refuse_software_keys),
           SAY(allowing_the_copying_mechanisms_needs_votes),
           SAY(no_slot_refuses_copying_before_the_gate_opens),
           SAY(allowing_software_keys_needs_votes),
           SAY(no_slot_refuses_software_keys_before_the_gate_opens),
           SAY(administrators_unlock_a_slot_with_offers_once_a_day),
           SAY(slot_with_offers_keeps_its_wrong_pins_through_a_removal),
           SAY(only_root_brings_back_earlier_pins_of_a_slot_with_offers))
