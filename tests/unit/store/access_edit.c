/* Single names that are added to a slot's access list or removed from it, and their rights. */
#include "store/slot/slot_access.h"
#include "tests/check.h"
#include "tests/unit/store/world.h"

static enum outcome edit_access(struct world *world, uint32_t slot, const char *name,
                                bool is_removed)
{
	Craton__SlotAccessEdit change = CRATON__SLOT_ACCESS_EDIT__INIT;
	Craton__Event event = CRATON__EVENT__INIT;
	change.slot = slot;
	change.name = (char *)(uintptr_t)name;
	change.is_removed = is_removed;
	event.change_case = CRATON__EVENT__CHANGE_SLOT_ACCESS_EDITED;
	event.slot_access_edited = &change;
	return world_do(world, &event, NULL);
}

static void check_list(struct world *world, const char *expected)
{
	struct slot_access access;
	char text[128] = "";
	CU_ASSERT_EQUAL_FATAL(directory_slot_access(world->directory, 1, &access), ERR_OK);
	for (size_t i = 0; i < access.count; i++)
		snprintf(text + strlen(text), sizeof text - strlen(text), "%s%s", i ? "," : "",
		         access.allowed[i]);
	slot_access_finish(&access);
	CU_ASSERT_STRING_EQUAL(text, expected);
}

/* `name` NULL: the slot is open to every client. */
static void begin_world(struct world *world, const char *level, const char *name)
{
	world_begin_with_slot(world);
	CHECK_EQUAL(world_setting(world, SETTING_LEVEL, level), OUTCOME_DONE);
	CHECK_EQUAL(world_access(world, 1, &name, name != NULL), OUTCOME_DONE);
}

static void edits_keep_other_names_and_all_logins(void)
{
	struct world world;
	begin_world(&world, "3", "user:m");
	struct slot_record before = world_slot_record(&world, 1);
	CHECK_EQUAL(edit_access(&world, 1, "client:b", false), OUTCOME_DONE);
	CHECK_EQUAL(edit_access(&world, 1, "client:a", false), OUTCOME_DONE);
	CHECK_EQUAL(edit_access(&world, 1, "client:a", false), OUTCOME_DONE);
	check_list(&world, "client:a,client:b,user:m");
	CHECK_EQUAL(edit_access(&world, 1, "client:b", true), OUTCOME_DONE);
	CHECK_EQUAL(edit_access(&world, 1, "client:unlisted", true), OUTCOME_DONE);
	world_reopen(&world);
	check_list(&world, "client:a,user:m");
	CHECK_EQUAL(world_slot_record(&world, 1).user_logins, before.user_logins);
	CHECK_EQUAL(world_slot_record(&world, 1).so_logins, before.so_logins);
	world_end(&world);
}

static void list_without_its_last_name_admits_no_client(void)
{
	struct world world;
	struct identity identity;
	begin_world(&world, "3", "client:a");
	CHECK_EQUAL(edit_access(&world, 1, "client:a", true), OUTCOME_DONE);
	check_list(&world, ACCESS_LIST_NONE);
	CHECK_EQUAL(identity_parse(&identity, "craton:" ACCESS_LIST_NONE,
	                           strlen("craton:" ACCESS_LIST_NONE)),
	            false);
	CHECK_EQUAL(edit_access(&world, 1, ACCESS_LIST_NONE, true), OUTCOME_DONE);
	check_list(&world, ACCESS_LIST_NONE);
	CHECK_EQUAL(edit_access(&world, 1, "client:b", false), OUTCOME_DONE);
	check_list(&world, "client:b");
	world_end(&world);
}

static void open_slot_stays_open(void)
{
	struct world world;
	begin_world(&world, "3", NULL);
	CHECK_EQUAL(edit_access(&world, 1, "client:a", false), OUTCOME_DONE);
	check_list(&world, "");
	CHECK_EQUAL(edit_access(&world, 1, "client:a", true), OUTCOME_DONE);
	check_list(&world, "");
	world_end(&world);
}

static void full_list_takes_no_further_name(void)
{
	struct world world;
	char name[32];
	begin_world(&world, "3", "client:0");
	for (int i = 1; i <= SLOT_ACCESS_MAX; i++) {
		snprintf(name, sizeof name, "client:%d", i);
		CHECK_EQUAL(edit_access(&world, 1, name, false),
		            i < SLOT_ACCESS_MAX ? OUTCOME_DONE : OUTCOME_OVER_QUOTA);
	}
	CHECK_EQUAL(edit_access(&world, 1, "client:0", false), OUTCOME_DONE);
	world_end(&world);
}

static void edit_needs_open_gate_valid_name_and_slot(void)
{
	struct world world;
	begin_world(&world, "2", "client:a");
	CHECK_EQUAL(edit_access(&world, 1, "client:b", false), OUTCOME_MALFORMED);
	CHECK_EQUAL(world_setting(&world, SETTING_LEVEL, "3"), OUTCOME_DONE);
	CHECK_EQUAL(edit_access(&world, 1, "admin:b", false), OUTCOME_MALFORMED);
	CHECK_EQUAL(edit_access(&world, 9, "client:b", false), OUTCOME_NOT_FOUND);
	check_list(&world, "client:a");
	world_end(&world);
}

#define ENTRIES(...) \
	(const char *[]){ __VA_ARGS__ }, sizeof((const char *[]){ __VA_ARGS__ }) / sizeof(char *)

static void name_without_rights_keeps_its_present_ones(void)
{
	struct world world;
	begin_world(&world, "4", "client:a=sign");
	struct slot_record before = world_slot_record(&world, 1);
	CHECK_EQUAL(edit_access(&world, 1, "client:a", false), OUTCOME_DONE);
	CHECK_EQUAL(edit_access(&world, 1, "client:a-1=use", false), OUTCOME_DONE);
	CHECK_EQUAL(world_access(&world, 1, ENTRIES("client:b", "client:a-1", "client:a")),
	            OUTCOME_DONE);
	check_list(&world, "client:a=sign,client:a-1=use,client:b");
	CHECK_EQUAL(world_access(&world, 1, ENTRIES("client:b=use", "client:a-1=all", "client:a")),
	            OUTCOME_DONE);
	CHECK_EQUAL(world_slot_record(&world, 1).user_logins, before.user_logins);
	CHECK_EQUAL(world_init_token(&world, 1), OUTCOME_DONE);
	world_reopen(&world);
	check_list(&world, "client:a=sign,client:a-1,client:b=use");
	CHECK_EQUAL(edit_access(&world, 1, "client:a", true), OUTCOME_DONE);
	CHECK_EQUAL(edit_access(&world, 1, "client:a", false), OUTCOME_DONE);
	CHECK_EQUAL(edit_access(&world, 1, "client:b=sign", false), OUTCOME_DONE);
	check_list(&world, "client:a,client:a-1,client:b=sign");
	world_end(&world);
}

static void open_slot_cannot_limit_one_client(void)
{
	struct world world;
	begin_world(&world, "4", NULL);
	CHECK_EQUAL(edit_access(&world, 1, "client:a=use", false), OUTCOME_CONFLICT);
	CHECK_EQUAL(edit_access(&world, 1, "client:a=all", false), OUTCOME_DONE);
	check_list(&world, "");
	world_end(&world);
}

static void rights_need_open_gate_and_one_known_word(void)
{
	static const char *const wrong[] = { "client:a=", "client:a=none", "client:a=Use",
		                             "client:a=use=all", "client:=use" };
	struct world world;
	begin_world(&world, "3", "client:a");
	CHECK_EQUAL(edit_access(&world, 1, "client:a=use", false), OUTCOME_MALFORMED);
	CHECK_EQUAL(world_access(&world, 1, ENTRIES("client:a=use")), OUTCOME_MALFORMED);
	CHECK_EQUAL(world_slot_for(&world, "new", ENTRIES("client:a=use")), 0);
	CHECK_EQUAL(world_setting(&world, SETTING_LEVEL, "4"), OUTCOME_DONE);
	for (size_t i = 0; i < sizeof wrong / sizeof *wrong; i++)
		CHECK_EQUAL(world_access(&world, 1, &wrong[i], 1), OUTCOME_MALFORMED);
	CHECK_EQUAL(world_access(&world, 1, ENTRIES("client:a=use", "client:b", "client:a=sign")),
	            OUTCOME_MALFORMED);
	check_list(&world, "client:a");
	world_end(&world);
}

static void longest_list_with_rights_is_stored(void)
{
	char texts[SLOT_ACCESS_MAX][SLOT_ACCESS_NAME_MAX + 16];
	const char *entries[SLOT_ACCESS_MAX];
	struct world world;
	begin_world(&world, "4", NULL);
	for (int i = 0; i < SLOT_ACCESS_MAX; i++) {
		snprintf(texts[i], sizeof texts[i], "client:%0*d=sign", SLOT_ACCESS_NAME_MAX, i);
		entries[i] = texts[i];
	}
	CHECK_EQUAL(world_access(&world, 1, entries, SLOT_ACCESS_MAX), OUTCOME_DONE);
	world_end(&world);
}

/* Each list has one entry, or none. */
static bool is_raised(char *before, char *after)
{
	return slot_access_is_raised(&(struct slot_access){ &before, before != NULL },
	                             &(struct slot_access){ &after, after != NULL });
}

static void new_name_more_rights_and_an_emptied_list_raise_access(void)
{
	CU_ASSERT_TRUE(is_raised("client:a", "client:b=sign"));
	CU_ASSERT_TRUE(is_raised("client:a=sign", "client:a=use"));
	CU_ASSERT_TRUE(is_raised("client:a=use", "client:a"));
	CU_ASSERT_TRUE(is_raised("client:a", NULL));
	CU_ASSERT_FALSE(is_raised("client:a", "client:a=use"));
	CU_ASSERT_FALSE(is_raised("client:a=use", "client:a=use"));
	CU_ASSERT_FALSE(is_raised("client:a", ACCESS_LIST_NONE));
	CU_ASSERT_FALSE(is_raised(NULL, "client:a"));
	CU_ASSERT_FALSE(is_raised(NULL, NULL));
}

TESTS("store: access_edit", SAY(edits_keep_other_names_and_all_logins),
      SAY(list_without_its_last_name_admits_no_client), SAY(open_slot_stays_open),
      SAY(full_list_takes_no_further_name), SAY(edit_needs_open_gate_valid_name_and_slot),
      SAY(name_without_rights_keeps_its_present_ones), SAY(open_slot_cannot_limit_one_client),
      SAY(rights_need_open_gate_and_one_known_word), SAY(longest_list_with_rights_is_stored),
      SAY(new_name_more_rights_and_an_emptied_list_raise_access))
