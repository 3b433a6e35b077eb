/* C_InitToken cannot give a slot the label of another. */
#include "tests/check.h"
#include "tests/unit/store/world.h"

static struct world world;

static void begin(void)
{
	world_begin_with_slot(&world);
	CU_ASSERT_EQUAL(world_slot(&world, "second"), 2);
}

static void end(void)
{
	world_end(&world);
}

static void open_gate(const char *level)
{
	CU_ASSERT_EQUAL_FATAL(world_setting(&world, SETTING_LEVEL, level), OUTCOME_DONE);
}

static enum outcome init_token(uint32_t slot, const char *label)
{
	uint8_t salt[16] = { 0 }, mac[32] = { 0 };
	Craton__PinVerifier pin = CRATON__PIN_VERIFIER__INIT;
	Craton__TokenInitialised change = CRATON__TOKEN_INITIALISED__INIT;
	Craton__Event event = CRATON__EVENT__INIT;
	pin.salt = (ProtobufCBinaryData){ sizeof salt, salt };
	pin.mac = (ProtobufCBinaryData){ sizeof mac, mac };
	change.slot = slot;
	change.label = (char *)(uintptr_t)label;
	change.so_pin = &pin;
	event.change_case = CRATON__EVENT__CHANGE_TOKEN_INITIALISED;
	event.token_initialised = &change;
	return world_do(&world, &event, NULL);
}

static void check_label(uint32_t slot, const char *label)
{
	struct slot_record record = world_slot_record(&world, slot);
	CU_ASSERT_STRING_EQUAL(record.label, label);
}

static void label_of_another_slot_is_refused_and_nothing_is_destroyed(void)
{
	begin();
	open_gate("3");
	CU_ASSERT_EQUAL(world_create(&world, object_make(2, 1, "key", CKO_DATA, false)),
	                OUTCOME_DONE);
	CU_ASSERT_EQUAL(init_token(2, "craton"), OUTCOME_CONFLICT);
	CU_ASSERT_EQUAL(init_token(2, "craton  "), OUTCOME_CONFLICT);
	check_label(2, "second");
	CU_ASSERT_EQUAL(world_count(&world), 1);
	CU_ASSERT_EQUAL(init_token(2, "crato"), OUTCOME_DONE);
	CU_ASSERT_EQUAL(init_token(1, "crato"), OUTCOME_CONFLICT);
	end();
}

static void label_of_a_removed_slot_and_the_blank_label_are_free(void)
{
	begin();
	open_gate("3");
	CU_ASSERT_EQUAL(world_remove(&world, world_slot(&world, "third")), OUTCOME_DONE);
	CU_ASSERT_EQUAL(init_token(2, "third"), OUTCOME_DONE);
	CU_ASSERT_EQUAL(init_token(2, ""), OUTCOME_DONE);
	CU_ASSERT_EQUAL(init_token(1, ""), OUTCOME_DONE);
	end();
}

static void duplicate_from_before_the_gate_keeps_its_label(void)
{
	begin();
	open_gate("2");
	CU_ASSERT_EQUAL(init_token(2, "craton "), OUTCOME_DONE);
	open_gate("3");
	CU_ASSERT_EQUAL(init_token(1, "craton"), OUTCOME_DONE);
	CU_ASSERT_EQUAL(init_token(2, "craton"), OUTCOME_DONE);
	check_label(2, "craton "); /* so craton.conf still finds slot 1 alone */
	end();
}

TESTS("store: labels", SAY(label_of_another_slot_is_refused_and_nothing_is_destroyed),
      SAY(label_of_a_removed_slot_and_the_blank_label_are_free),
      SAY(duplicate_from_before_the_gate_keeps_its_label))
