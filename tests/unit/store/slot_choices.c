/* The settings of existing slots, when the version gate opens to SLOT_DEFAULTS_LEVEL. */
#include "common/messages/bytes.h"
#include "store/level.h"
#include "tests/check.h"
#include "tests/unit/store/world.h"

static struct world world;

static void begin_behind_gate(void)
{
	world_begin_with_slot(&world);
	world_setting(&world, SETTING_LEVEL, "6");
}

static void open_gate(void)
{
	CHECK_EQUAL(world_setting(&world, SETTING_LEVEL, "7"), OUTCOME_DONE);
	world_reopen(&world);
}

static struct slot_limits read_limits(uint32_t slot)
{
	return world_slot_record(&world, slot).limits;
}

static void set_as(const char *client, Craton__SlotSet change)
{
	Craton__EventSource source = CRATON__EVENT_SOURCE__INIT;
	Craton__Event event = CRATON__EVENT__INIT;
	source.client = wire_text(client);
	change.base = ((Craton__SlotSet)CRATON__SLOT_SET__INIT).base;

	event.source = &source;
	event.change_case = CRATON__EVENT__CHANGE_SLOT_SET;
	event.slot_set = &change;
	CHECK_EQUAL(world_do(&world, &event, nullptr), OUTCOME_DONE);
}

static void publish_derivation(const char *setting, CK_MECHANISM_TYPE type)
{
	Craton__MechanismInfo mechanism = CRATON__MECHANISM_INFO__INIT;
	Craton__MechanismInfo *list = &mechanism;
	Craton__TokenRecord token = CRATON__TOKEN_RECORD__INIT;
	mechanism.type = type;
	mechanism.flags = CKF_DERIVE;
	token.mechanisms = &list;
	token.n_mechanisms = 1;

	uint8_t packed[64];
	Craton__SettingChanged change = CRATON__SETTING_CHANGED__INIT;
	Craton__Event event = CRATON__EVENT__INIT;
	change.name = wire_text(setting);
	change.value = (ProtobufCBinaryData){ craton__token_record__pack(&token, packed), packed };
	event.change_case = CRATON__EVENT__CHANGE_SETTING_CHANGED;
	event.setting_changed = &change;
	CHECK_EQUAL(world_do(&world, &event, nullptr), OUTCOME_DONE);
}

static void gate_keeps_the_choices_in_the_audit_trail(void)
{
	begin_behind_gate();
	uint32_t untouched = world_slot(&world, "untouched");
	set_as("admin:a", (Craton__SlotSet){ .slot = 1, .sets_requires_login = true });
	CHECK_EQUAL(world_access(&world, 1, nullptr, 0), OUTCOME_DONE);
	CHECK_EQUAL(read_limits(1).choices, 0);

	open_gate();
	CHECK_EQUAL(read_limits(1).choices,
	            CRATON__SLOT_CHOICE__CHOSEN_ACCESS | CRATON__SLOT_CHOICE__CHOSEN_LOGIN);
	CHECK_EQUAL(read_limits(untouched).choices, 0);
	CHECK_EQUAL(read_limits(untouched).requires_login, false);

	CHECK_EQUAL(world_access(&world, untouched, nullptr, 0), OUTCOME_DONE);
	CHECK_EQUAL(read_limits(untouched).choices, CRATON__SLOT_CHOICE__CHOSEN_ACCESS);
	world_end(&world);
}

static void gate_keeps_a_login_for_session_objects_that_was_chosen(void)
{
	Craton__SlotSet login = { .slot = 1, .sets_requires_login = true, .requires_login = true };
	begin_behind_gate();
	set_as("", login);
	set_as("admin:a", login);

	open_gate();
	CHECK_EQUAL(read_limits(1).requires_login, true);
	CHECK_EQUAL(read_limits(1).spares_session_objects, false);
	world_end(&world);
}

static void gate_refuses_copying_if_no_token_could_copy(void)
{
	begin_behind_gate();
	uint32_t allowed = world_slot(&world, "allowed");
	set_as("admin:a", (Craton__SlotSet){ .slot = allowed, .sets_refuses_copying = true });
	publish_derivation(SETTING_TOKEN "1", CKM_ECDH1_DERIVE);

	open_gate();
	CHECK_EQUAL(read_limits(1).refuses_copying, true);
	CHECK_EQUAL(read_limits(allowed).refuses_copying, false);
	world_end(&world);
}

static void gate_leaves_copying_to_the_owner_if_one_token_could_copy(void)
{
	begin_behind_gate();
	publish_derivation(SETTING_TOKEN "1", CKM_ECDH1_DERIVE);
	publish_derivation(SETTING_TOKEN "2", CKM_XOR_BASE_AND_DATA);

	open_gate();
	CHECK_EQUAL(read_limits(1).refuses_copying, false);
	world_end(&world);
}

static void gate_leaves_copying_to_the_owner_of_a_dh_key(void)
{
	uint8_t type[CANONICAL_ULONG_SIZE];
	begin_behind_gate();
	uint32_t other = world_slot(&world, "other");
	publish_derivation(SETTING_TOKEN "1", CKM_DH_PKCS_DERIVE);

	Craton__Object *key = object_make(1, 1, "static", CKO_PRIVATE_KEY, true);
	canonical_put(type, CKK_DH);
	object_set(key, CKA_KEY_TYPE, type, sizeof type);
	CHECK_EQUAL(world_create(&world, key), OUTCOME_DONE);

	open_gate();
	CHECK_EQUAL(read_limits(1).refuses_copying, false);
	CHECK_EQUAL(read_limits(other).refuses_copying, true);
	world_end(&world);
}

static void initialised_token_keeps_its_login_and_choices(void)
{
	begin_behind_gate();
	open_gate();
	set_as("admin:a", (Craton__SlotSet){ .slot = 1,
	                                     .sets_requires_login = true,
	                                     .requires_login = true,
	                                     .spares_session_objects = true });

	CHECK_EQUAL(world_init_token(&world, 1), OUTCOME_DONE);
	CHECK_EQUAL(read_limits(1).spares_session_objects, true);
	CHECK_EQUAL(read_limits(1).choices, CRATON__SLOT_CHOICE__CHOSEN_LOGIN);
	world_end(&world);
}

TESTS("store: slot choices", SAY(gate_keeps_the_choices_in_the_audit_trail),
      SAY(gate_keeps_a_login_for_session_objects_that_was_chosen),
      SAY(gate_refuses_copying_if_no_token_could_copy),
      SAY(gate_leaves_copying_to_the_owner_if_one_token_could_copy),
      SAY(gate_leaves_copying_to_the_owner_of_a_dh_key),
      SAY(initialised_token_keeps_its_login_and_choices))
