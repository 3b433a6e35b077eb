/* The file of `cratond domain replace --pins`, against the slots of a node. */
#include "common/base/array.h"
#include "node/login/pin.h"
#include "tests/unit/node/pin_asks.h"
#include "tools/commands/replace/slot_pins.h"
#include "tools/commands/replace/slot_pins_plan.h"
#include <stdio.h>
#include <string.h>

#define NEW_PIN "a new pin"

static struct slot_pins *pins;
static struct complaint complaint;

static void set_up(void)
{
	house_open(&house, false);
	talk_begin(&talk, &house, 0);
	const char *const labels[] = { "payments", "1", "a \"b\" #c; \xc3\xa4", "x]y", "", "" };
	for (size_t i = 0; i < COUNT(labels); i++) {
		talk.slot = talk_create_slot(&talk, "new");
		CHECK_EQUAL(talk.slot, i + 1);
		CHECK_EQUAL(init_token(SO_PIN, labels[i]), CKR_OK);
	}

	/* Only the first slot has a user PIN. */
	talk.slot = 1;
	CHECK_EQUAL(talk_login(&talk, SO, SO_PIN), CKR_OK);
	CHECK_EQUAL(init_pin(USER_PIN), CKR_OK);

	house_write(&house, "so", SO_PIN "\n", 0600);
	house_write(&house, "the user", "\xef\xbb\xbf" USER_PIN "\r\n", 0600);
	house_write(&house, "new", NEW_PIN "\r\n", 0600);
	house_write(&house, "short", "123\n", 0600);
}

static enum err load_from(const char *text)
{
	static char path[256];
	snprintf(path, sizeof path, "%s", house_file(&house, "pins"));
	house_write(&house, "pins", text, 0644);

	slot_pins_destroy(pins);
	enum err err = slot_pins_load(path, &pins, &complaint);
	if (err == ERR_OK)
		err = slot_pins_list(pins, house.node->directory, &complaint);
	return err;
}

static enum err collect_from(const char *text)
{
	enum err err = load_from(text);
	if (err == ERR_OK)
		err = slot_pins_collect(pins, house.node->domain, false, &complaint);
	return err;
}

static void check_conversion(uint32_t id, Craton__Role role, enum pin_fate fate, const char *pin)
{
	struct domain *domain = house.node->domain;
	struct converted_pin converted = { .fate = PIN_FATE_LEFT };
	struct slot_record slot;
	CHECK_EQUAL(directory_slot(house.node->directory, id, &slot), ERR_OK);
	CHECK_EQUAL(slot_pins_convert(pins, domain, &slot, role, &converted, &complaint), ERR_OK);
	CHECK_EQUAL(converted.fate, fate);

	struct pin_about about = { .serial = slot.serial, .role = role };
	if (pin)
		CHECK_EQUAL(pin_check(domain, &about, &converted.verifier, pin, strlen(pin)),
		            CKR_OK);
}

static void file_from_an_editor_keeps_replaces_and_leaves_pins(void)
{
	CHECK_EQUAL(collect_from("\xef\xbb\xbf[slot payments] # a comment\r\n"
	                         "user_pin_file = \"the user\"\r\n"
	                         "[slot \"1\"]\r\nnew_so_pin_file = new\r\n"
	                         "[slot a \"b\" #c; \xc3\xa4]\r\nso_pin_file = so\r\n"
	                         "[slot 4]\r\nso_pin_file = so"),
	            ERR_OK);
	check_conversion(1, USER, PIN_FATE_KEPT, USER_PIN);
	check_conversion(1, SO, PIN_FATE_LEFT, NULL);
	check_conversion(2, SO, PIN_FATE_REPLACED, NEW_PIN);
	check_conversion(3, SO, PIN_FATE_KEPT, SO_PIN);
	check_conversion(4, SO, PIN_FATE_KEPT, SO_PIN);
	check_conversion(5, SO, PIN_FATE_LEFT, NULL);
}

static void star_covers_only_slots_without_a_section(void)
{
	CHECK_EQUAL(collect_from("[slot *]\nso_pin_file = so\nnew_user_pin_file = new\n[slot 2]\n"),
	            ERR_OK);
	check_conversion(1, USER, PIN_FATE_REPLACED, NEW_PIN);
	check_conversion(2, SO, PIN_FATE_LEFT, NULL);
	check_conversion(6, SO, PIN_FATE_KEPT, SO_PIN);
}

static void mistakes_are_refused_with_their_line(void)
{
	static const struct {
		const char *text, *message;
	} mistakes[] = {
		{ "[slot 1]\nso_pin_file = new", "does not hold the SO PIN of slot 1" },
		{ "[slot 1]\nuser_pin_file = so", "does not hold the user PIN of slot 1" },
		{ "[slot 1]\nnew_so_pin_file = short", "must hold 4 to 255" },
		{ "[slot 1]\nso_pin_file = absent", "cannot be opened" },
		{ "[slot 1]\nso_pin_file =", "pins:2: so_pin_file is empty" },
		{ "[slot 1]\nso_pin = " SO_PIN, "pins:2: there is no such key" },
		{ SO_PIN, "pins:1: neither" },
		{ "so_pin_file = so", "pins:1: so_pin_file comes before" },
		{ "[slot]", "pins:1: there is no such section" },
		{ "[slot 1]\nso_pin_file = so\nnew_so_pin_file = so", "line 2 gives this PIN" },
		{ "[slot 1]\n[slot payments]", "pins:2: line 1 names the same slot" },
		{ "[slot 4294967297]", "pins:1: there is no slot" },
		{ "[slot \"\"]", "pins:1: slots 5 and 6 both" },
		{ "[slot x]y]", "by its id" },
		{ "[slot 2]\nnew_user_pin_file = new", "pins:2: the user PIN of slot 2" },
	};

	for (size_t i = 0; i < COUNT(mistakes); i++) {
		CU_ASSERT_NOT_EQUAL(collect_from(mistakes[i].text), ERR_OK);
		if (!strstr(complaint.text, mistakes[i].message))
			CU_ASSERT_STRING_EQUAL(complaint.text, mistakes[i].message);
		CU_ASSERT_PTR_NULL(strstr(complaint.text, SO_PIN));
	}
}

static enum err collect_for_pending_pin(const char *text)
{
	static const struct pin_record pending = { .is_set = true };
	CU_ASSERT_EQUAL_FATAL(load_from(text), ERR_OK);

	pins->slots[0].pins[PIN_OF_SO].old = &pending;
	return slot_pins_collect(pins, house.node->domain, false, &complaint);
}

static void pending_pin_can_be_replaced_but_not_kept(void)
{
	CHECK_EQUAL(collect_for_pending_pin("[slot 1]\nso_pin_file = so"), ERR_CONFIG);
	CU_ASSERT_PTR_NOT_NULL(strstr(complaint.text, "is pending, so it cannot be checked"));
	CHECK_EQUAL(collect_for_pending_pin("[slot 1]\nnew_so_pin_file = new"), ERR_OK);
}

static void file_of_more_than_a_mebibyte_is_refused(void)
{
	static char text[(1 << 20) + 2];
	memset(text, '\n', sizeof text - 1);
	CHECK_EQUAL(collect_from(text), ERR_CONFIG);
	CU_ASSERT_PTR_NOT_NULL(strstr(complaint.text, "is larger than 1048576 bytes"));
	CHECK_EQUAL(collect_from(text + 1), ERR_OK);
}

static void tear_down(void)
{
	slot_pins_destroy(pins);
	house_close(&house);
}

TESTS_WITH("node pins file", set_up, tear_down,
           SAY(file_from_an_editor_keeps_replaces_and_leaves_pins),
           SAY(pending_pin_can_be_replaced_but_not_kept),
           SAY(file_of_more_than_a_mebibyte_is_refused),
           SAY(star_covers_only_slots_without_a_section), SAY(mistakes_are_refused_with_their_line))
