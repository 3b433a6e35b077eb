/* The directory's rules for setting an SO PIN without the old one. */
#include "store/released_levels.h"
#include "store/slot/so_pin_reset.h"
#include "store/level.h"
#include "tests/check.h"
#include "tests/unit/store/approvers.h"

#define SUPERUSER ((struct holder){ "uid:0", 0 })
#define DAEMON_USER ((struct holder){ "uid:998", 0 })

static void begin_with_approvals(void)
{
	cluster_renew();
	cluster_node = "a";
	world_setting(&cluster, SETTING_LEVEL, "5");
	world_setting(&cluster, "keep-destroyed", "7d");
}

static uint64_t read_life_start(uint32_t slot)
{
	struct slot_record record = world_slot_record(&cluster, slot);
	return slot_get_life_start(&record);
}

/* `pin` is the first byte of the verifier's MAC. */
static enum outcome send_for_life(struct holder sender, uint32_t slot, uint8_t pin, uint64_t life)
{
	struct pin_record record = { .mac = { pin } };
	Craton__PinVerifier verifier = CRATON__PIN_VERIFIER__INIT;
	verifier.salt = (ProtobufCBinaryData){ sizeof record.salt, record.salt };
	verifier.mac = (ProtobufCBinaryData){ sizeof record.mac, record.mac };

	Craton__SoPinReset change = CRATON__SO_PIN_RESET__INIT;
	change.slot = slot;
	change.pin = &verifier;
	change.life_start = life;
	return cluster_send(sender, EVENT_WITH(SO_PIN_RESET, so_pin_reset, &change));
}

static enum outcome send_reset(struct holder sender, uint32_t slot, uint8_t pin)
{
	return send_for_life(sender, slot, pin, read_life_start(slot));
}

static void approve_waiting_act(enum outcome outcome)
{
	CHECK_EQUAL(outcome, OUTCOME_WAITS);
	CHECK_EQUAL(cluster_vote(ALICE, cluster_waiting), OUTCOME_DONE);
	CHECK_EQUAL(cluster_vote(BOB, cluster_waiting), OUTCOME_DONE);
}

static void reset_is_ignored_below_its_level(void)
{
	cluster_renew();
	CHECK_EQUAL(directory_level(cluster.directory), SO_PIN_RESET_LEVEL - 1);
	CHECK_EQUAL(send_reset(SUPERUSER, 1, 'x'), OUTCOME_MALFORMED);
}

static void approval_serves_one_caller_slot_and_pin_once(void)
{
	begin_with_approvals();
	uint32_t other = world_slot(&cluster, "other");
	approve_waiting_act(send_reset(SUPERUSER, 1, 'x'));

	CHECK_EQUAL(send_reset(ALICE, 1, 'x'), OUTCOME_NEEDS_ROOT);
	CHECK_EQUAL(send_reset(DAEMON_USER, 1, 'x'), OUTCOME_NEEDS_ROOT);
	CHECK_EQUAL(send_reset(SUPERUSER, other, 'x'), OUTCOME_WAITS);
	CHECK_EQUAL(send_reset(SUPERUSER, 1, 'y'), OUTCOME_WAITS);
	cluster_node = "b";
	CHECK_EQUAL(send_reset(SUPERUSER, 1, 'x'), OUTCOME_WAITS);
	CU_ASSERT_NOT_EQUAL(world_slot_record(&cluster, 1).so.mac[0], 'x');

	cluster_node = "a";
	CHECK_EQUAL(send_reset(SUPERUSER, 1, 'x'), OUTCOME_DONE);
	CHECK_EQUAL(world_slot_record(&cluster, 1).so.mac[0], 'x');
	CHECK_EQUAL(send_reset(SUPERUSER, 1, 'x'), OUTCOME_WAITS);
}

static void approval_ends_when_the_slot_is_initialised(void)
{
	begin_with_approvals();
	CHECK_EQUAL(world_init_token(&cluster, 1),
	            OUTCOME_DONE); /* The label then stays the same. */
	uint64_t life = read_life_start(1);
	approve_waiting_act(send_reset(SUPERUSER, 1, 'x'));

	CHECK_EQUAL(world_init_token(&cluster, 1), OUTCOME_DONE);
	CHECK_EQUAL(send_for_life(SUPERUSER, 1, 'x', life), OUTCOME_STALE);
	CHECK_EQUAL(send_reset(SUPERUSER, 1, 'x'), OUTCOME_WAITS);
}

static void approval_ends_when_the_slot_is_removed(void)
{
	begin_with_approvals();
	uint64_t life = read_life_start(1);
	approve_waiting_act(send_reset(SUPERUSER, 1, 'x'));
	approve_waiting_act(cluster_remove_slot(ALICE, 1));
	CHECK_EQUAL(cluster_remove_slot(ALICE, 1), OUTCOME_DONE);
	uint64_t number = cluster.index;
	CHECK_EQUAL(send_for_life(SUPERUSER, 1, 'x', life), OUTCOME_NOT_FOUND);

	Craton__Undelete change = CRATON__UNDELETE__INIT;
	const Craton__Event *undelete = EVENT_WITH(UNDELETE, undelete, &change);
	change.numbers = &number;
	change.n_numbers = 1;
	change.slot = 1;
	change.is_slot = true;
	approve_waiting_act(cluster_send(ALICE, undelete));
	CHECK_EQUAL(cluster_send(ALICE, undelete), OUTCOME_DONE);
	CHECK_EQUAL(send_reset(SUPERUSER, 1, 'x'), OUTCOME_WAITS);
}

static void reset_needs_a_whole_verifier(void)
{
	struct pin_record record = { .mac = { 'x' } };
	Craton__PinVerifier verifier = CRATON__PIN_VERIFIER__INIT;
	Craton__SoPinReset change = CRATON__SO_PIN_RESET__INIT;
	const Craton__Event *event = EVENT_WITH(SO_PIN_RESET, so_pin_reset, &change);
	begin_with_approvals();
	change.slot = 1;
	change.life_start = read_life_start(1);
	CHECK_EQUAL(cluster_send(SUPERUSER, event), OUTCOME_MALFORMED);

	change.pin = &verifier;
	verifier.salt = (ProtobufCBinaryData){ sizeof record.salt - 1, record.salt };
	verifier.mac = (ProtobufCBinaryData){ sizeof record.mac, record.mac };
	CHECK_EQUAL(cluster_send(SUPERUSER, event), OUTCOME_MALFORMED);

	verifier.salt.len++;
	verifier.mac.len--;
	CHECK_EQUAL(cluster_send(SUPERUSER, event), OUTCOME_MALFORMED);

	verifier.mac.len++;
	CHECK_EQUAL(cluster_send(SUPERUSER, event), OUTCOME_WAITS);
}

TESTS_WITH("store SO PIN reset", NULL, cluster_end, SAY(reset_is_ignored_below_its_level),
           SAY(approval_serves_one_caller_slot_and_pin_once),
           SAY(approval_ends_when_the_slot_is_initialised),
           SAY(approval_ends_when_the_slot_is_removed), SAY(reset_needs_a_whole_verifier))
