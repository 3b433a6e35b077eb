/* A node's answers to `craton cluster verify`. */
#include "node/admin/status/status.h"
#include "store/read/walk.h"
#include "store/parts.h"
#include "tests/unit/node/asks.h"

static void begin_as_admin(void)
{
	begin();
	talk.client.may_administer = true;
}

static void propose_event(const Craton__Event *event)
{
	struct id request = id_random();
	CHECK_EQUAL(node_propose(house.node, &request, event, deadline_in(house.config.command_ms)),
	            ERR_OK);
}

/* The row gets a valid hash, so only a token can notice the damage. */
static void damage_seal(const struct id *id)
{
	Craton__ObjectUpdated update = CRATON__OBJECT_UPDATED__INIT;
	Craton__Event event = CRATON__EVENT__INIT;
	event.change_case = CRATON__EVENT__CHANGE_OBJECT_UPDATED;
	event.object_updated = &update;

	CU_ASSERT_EQUAL_FATAL(directory_object(house.node->directory, talk.slot, id, &update.object,
	                                       &update.version),
	                      ERR_OK);
	update.object->sealed->wrapped.data[0] ^= 1;
	propose_event(&event);
	craton__object__free_unpacked(update.object, NULL);
}

static Craton__VerifyResult verify_newest(void)
{
	Craton__VerifyObjects range = CRATON__VERIFY_OBJECTS__INIT;
	CHECK_EQUAL(directory_walk_find_end(house.node->directory, &range.last), ERR_OK);
	range.after = range.last - 1;
	range.count_max = 2;

	REQUEST(VERIFY_OBJECTS, verify_objects, range);
	Craton__Reply *reply = talk_ask(&talk, &request);
	CU_ASSERT_EQUAL_FATAL(reply->fault, CRATON__FAULT__FAULT_NONE);
	CU_ASSERT_EQUAL_FATAL(reply->verify_objects->n_objects, 1);
	CU_ASSERT_FALSE(reply->verify_objects->more);

	Craton__VerifyResult result = reply->verify_objects->objects[0]->result;
	reply_free(reply);
	return result;
}

static int64_t count_unopened(void)
{
	struct consensus_status consensus;
	struct vitals vitals;
	consensus_status(house.node->consensus, &consensus);
	node_measure_vitals(house.node, &consensus, &vitals);
	return vitals.numbers[VITAL_KEYS_UNOPENED];
}

static void damaged_seal_is_a_finding_until_its_key_is_destroyed(void)
{
	begin_as_admin();
	struct id key = generate_token_key("master");
	CHECK_EQUAL(verify_newest(), CRATON__VERIFY_RESULT__VERIFY_OPENED);

	damage_seal(&key);
	CHECK_EQUAL(count_unopened(), 0);
	CHECK_EQUAL(verify_newest(), CRATON__VERIFY_RESULT__VERIFY_FAILED);
	CHECK_EQUAL(count_unopened(), 1);

	Craton__Fault fault;
	CHECK_EQUAL(destroy(&key, &fault), CKR_OK);
	CHECK_EQUAL(count_unopened(), 0);
}

static void failure_in_ordinary_use_is_a_finding(void)
{
	begin_as_admin();
	struct id key = generate_token_key("master");
	damage_seal(&key);

	Craton__Fault fault;
	mac_rv(&key, NULL, &fault);
	CHECK_EQUAL(count_unopened(), 1);
	CHECK_EQUAL(destroy(&key, &fault), CKR_OK);
}

static bool has_pass(void)
{
	Craton__StatusRequest body = CRATON__STATUS_REQUEST__INIT;
	REQUEST(STATUS, status, body);
	Craton__Reply *reply = talk_ask(&talk, &request);
	bool has = reply->status->verify_passed_ms != 0;
	reply_free(reply);
	return has;
}

static void pass_of_another_era_does_not_count(void)
{
	Craton__VerifyEnd end = CRATON__VERIFY_END__INIT;
	Craton__Fault fault;
	REQUEST(VERIFY_END, verify_end, end);
	begin_as_admin();
	end.has_passed = true;
	CHECK_EQUAL(talk_rv(&talk, &request, &fault), CKR_OK);
	CU_ASSERT_TRUE(has_pass());

	static const uint8_t pass_in_era_1[24] = { [7] = 1, [15] = 1 };
	struct setting_event event;
	setting_event_init(&event, SETTING_VERIFIED, pass_in_era_1, sizeof pass_in_era_1);
	propose_event(&event.event);
	CU_ASSERT_FALSE(has_pass());

	end.era = 1;
	talk_rv(&talk, &request, &fault);
	CHECK_EQUAL(fault, CRATON__FAULT__FAULT_REFUSED);
}

static void set_readable(bool is_readable)
{
	struct readers *readers = house.node->directory->readers;
	CU_ASSERT_TRUE_FATAL(readers_suspend(readers, deadline_in(house.config.command_ms)));
	readers_resume(readers, is_readable);
}

static void unreadable_directory_gives_only_a_partial_status(void)
{
	Craton__StatusRequest body = CRATON__STATUS_REQUEST__INIT;
	Craton__Fault fault;
	REQUEST(STATUS, status, body);
	begin_as_admin();
	set_readable(false);

	talk_rv(&talk, &request, &fault);
	CHECK_EQUAL(fault, CRATON__FAULT__FAULT_NOT_SERVING);

	body.accepts_partial = true;
	Craton__Reply *reply = talk_ask(&talk, &request);
	CHECK_EQUAL(reply->fault, CRATON__FAULT__FAULT_NONE);
	CU_ASSERT_TRUE(reply->status && reply->status->is_partial && reply->status->vitals.len);

	reply_free(reply);
	set_readable(true);
}

static void failed_read_does_not_refuse_a_certificate(void)
{
	static const struct peer_certificate certificate;
	Craton__SlotListRequest body = CRATON__SLOT_LIST_REQUEST__INIT;
	Craton__Fault fault;
	REQUEST(SLOT_LIST, slot_list, body);
	begin();
	talk.client.certificate = &certificate;
	house.node->directory->open_revocations = 1;

	set_readable(false);
	talk_rv(&talk, &request, &fault);
	CHECK_EQUAL(fault, CRATON__FAULT__FAULT_NOT_SERVING);
	set_readable(true);
	house.node->directory->open_revocations = 0;
}

static void close_house(void)
{
	house_close(&house);
}

TESTS_WITH("node: cluster verify", NULL, close_house,
           SAY(damaged_seal_is_a_finding_until_its_key_is_destroyed),
           SAY(failure_in_ordinary_use_is_a_finding), SAY(pass_of_another_era_does_not_count),
           SAY(unreadable_directory_gives_only_a_partial_status),
           SAY(failed_read_does_not_refuse_a_certificate))
