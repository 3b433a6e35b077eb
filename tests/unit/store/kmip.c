/* KMIP objects in the directory: unique names, the audit trail and the inventory. */
#include "store/audit.h"
#include "store/history.h"
#include "store/level.h"
#include "tests/check.h"
#include "tests/support/kmip_record.h"
#include "tests/unit/store/world.h"

static struct world world;

static void limit_bytes(uint64_t bytes_max)
{
	Craton__SlotSet change = CRATON__SLOT_SET__INIT;
	Craton__Event event = CRATON__EVENT__INIT;
	change.slot = 1;
	change.sets_bytes_max = true;
	change.bytes_max = bytes_max;
	event.change_case = CRATON__EVENT__CHANGE_SLOT_SET;
	event.slot_set = &change;
	CHECK_EQUAL(world_do(&world, &event, NULL), OUTCOME_DONE);
}

/* A slot counts its usage only while it has a quota. */
static void begin_at_level(const char *level)
{
	world_begin_with_slot(&world);
	world.time_ms = clock_wall_ms();
	world_setting(&world, SETTING_LEVEL, level);
	world_setting(&world, "keep-destroyed", "1d");
	limit_bytes(KMIP_RECORD_SIZE_MAX);
}

static void end_checked(void)
{
	world_reopen(&world);
	world_end(&world);
}

static Craton__Object *make_named(uint32_t slot, unsigned number, const char *name,
                                  enum kmip_state state)
{
	Craton__Object *object = object_make(slot, number, name, CKO_DATA, true);
	object_set(object, CKA_TOKEN, "\1", 1);
	object_set(object, CKA_CRATON_KMIP, RECORD(state, 1));
	return object;
}

static enum outcome create_named(unsigned number, const char *name)
{
	return world_create(&world, make_named(1, number, name, KMIP_ACTIVE));
}

/* Returns the number under which it is kept. */
static uint64_t create_and_destroy(unsigned number, const char *name)
{
	CHECK_EQUAL(create_named(number, name), OUTCOME_DONE);
	CHECK_EQUAL(world_destroy(&world, 1, number), OUTCOME_DONE);
	return world.index;
}

static enum outcome undelete_objects(uint64_t *numbers, size_t count)
{
	Craton__Undelete change = CRATON__UNDELETE__INIT;
	Craton__Event event = CRATON__EVENT__INIT;
	change.slot = 1;
	change.numbers = numbers;
	change.n_numbers = count;
	event.change_case = CRATON__EVENT__CHANGE_UNDELETE;
	event.undelete = &change;
	return world_do(&world, &event, NULL);
}

static void check_last_change(const char *detail, const char *outcome)
{
	Craton__AuditPage *page;
	CU_ASSERT_EQUAL_FATAL(
		directory_audit_query(
			world.directory,
			&(struct audit_query){ .chain = CRATON__AUDIT_CHAIN__AUDIT_CHANGES },
			&page),
		ERR_OK);
	CU_ASSERT_STRING_EQUAL(page->records[page->n_records - 1]->detail, detail);
	CU_ASSERT_STRING_EQUAL(page->records[page->n_records - 1]->outcome, outcome);
	craton__audit_page__free_unpacked(page, NULL);
}

static void name_is_unique_among_the_kmip_objects_of_a_slot(void)
{
	begin_at_level("4");
	CHECK_EQUAL(world_create(&world, object_make(1, 1, "name", CKO_DATA, true)), OUTCOME_DONE);
	CHECK_EQUAL(create_named(2, "name"), OUTCOME_DONE);
	struct slot_record before = world_slot_record(&world, 1);
	CHECK_EQUAL(create_named(3, "name"), OUTCOME_NAME_TAKEN);
	CHECK_EQUAL(world_slot_record(&world, 1).usage.bytes, before.usage.bytes);
	CHECK_EQUAL(world_create(&world, object_make(1, 4, "name", CKO_DATA, true)), OUTCOME_DONE);
	CHECK_EQUAL(world_create(&world,
	                         make_named(world_slot(&world, "other"), 5, "name", KMIP_ACTIVE)),
	            OUTCOME_DONE);
	CHECK_EQUAL(create_named(6, ""), OUTCOME_DONE);
	CHECK_EQUAL(create_named(7, ""), OUTCOME_DONE);
	CHECK_EQUAL(world_find(&world, 1, "name", true), 3);
	end_checked();
}

static void renaming_takes_only_a_free_name(void)
{
	begin_at_level("4");
	create_named(1, "first");
	create_named(2, "second");
	uint64_t version = world.index;
	CHECK_EQUAL(world_update(&world, make_named(1, 2, "first", KMIP_ACTIVE), version),
	            OUTCOME_NAME_TAKEN);
	CHECK_EQUAL(world_update(&world, make_named(1, 2, "third", KMIP_ACTIVE), version),
	            OUTCOME_DONE);
	CHECK_EQUAL(create_named(3, "second"), OUTCOME_DONE);
	end_checked();
}

static void undelete_takes_only_a_free_name(void)
{
	begin_at_level("4");
	uint64_t numbers[2];
	numbers[0] = create_and_destroy(1, "name");
	numbers[1] = create_and_destroy(2, "name");
	CHECK_EQUAL(undelete_objects(numbers, 2), OUTCOME_NAME_TAKEN);
	CHECK_EQUAL(undelete_objects(&numbers[0], 1), OUTCOME_DONE);
	CHECK_EQUAL(undelete_objects(&numbers[1], 1), OUTCOME_NAME_TAKEN);
	check_last_change("", "name-taken");
	CHECK_EQUAL(create_named(3, "name"), OUTCOME_NAME_TAKEN);
	CHECK_EQUAL(world_find(&world, 1, "name", true), 1);
	end_checked();
}

/* Nodes of earlier releases apply these events too, and must reach the same rows. */
static void names_are_not_compared_below_the_level(void)
{
	begin_at_level("3");
	CHECK_EQUAL(create_named(1, "name"), OUTCOME_DONE);
	CHECK_EQUAL(create_named(2, "name"), OUTCOME_DONE);
	end_checked();
}

static void audit_trail_names_the_new_state(void)
{
	begin_at_level("4");
	create_named(1, "name");
	CHECK_EQUAL(world_update(&world, make_named(1, 1, "name", KMIP_COMPROMISED), world.index),
	            OUTCOME_DONE);
	check_last_change("attributes=CKA_CRATON_KMIP kmip-state=compromised", "ok");
	end_checked();
}

static void inventory_has_only_the_head(void)
{
	Craton__InventoryRequest request = CRATON__INVENTORY_REQUEST__INIT;
	Craton__InventoryPage *page = NULL;
	begin_at_level("4");
	create_named(1, "name");
	CU_ASSERT_EQUAL_FATAL(directory_inventory(world.directory, &request, &page), ERR_OK);
	struct attribute_list shown = { page->entries[0]->attributes,
		                        page->entries[0]->n_attributes };
	CU_ASSERT(kmip_head_of_object(&shown, NULL));
	CHECK_EQUAL(attribute_list_bytes(&shown, CKA_CRATON_KMIP).size, KMIP_HEAD_SIZE);
	request.match = &(Craton__Attribute *){ (Craton__Attribute *)(uintptr_t)attribute_list_get(
		&shown, CKA_CRATON_KMIP) };
	request.n_match = 1;
	CHECK_EQUAL(
		directory_inventory(world.directory, &request, &(Craton__InventoryPage *){ NULL }),
		ERR_MALFORMED);
	craton__inventory_page__free_unpacked(page, NULL);
	world_end(&world);
}

static void name_stays_taken_on_a_node_that_gets_a_snapshot(void)
{
	struct world other;
	char path[128];
	begin_at_level("4");
	create_named(1, "name");
	world_begin(&other);
	CHECK_EQUAL(directory_machine.snapshot(world.directory, world_path(&world, "copy", path),
	                                       &other.index),
	            ERR_OK);
	CHECK_EQUAL(directory_machine.restore(other.directory, path, other.index), ERR_OK);
	other.time_ms = world.time_ms;
	CHECK_EQUAL(world_create(&other, make_named(1, 2, "name", KMIP_ACTIVE)),
	            OUTCOME_NAME_TAKEN);
	world_end(&other);
	end_checked();
}

static void quota_counts_the_record(void)
{
	static uint8_t large[KMIP_RECORD_SIZE_MAX];
	memcpy(large, RECORD(KMIP_ACTIVE, 1));
	begin_at_level("4");
	Craton__Object *object = make_named(1, 1, "name", KMIP_ACTIVE);
	object_set(object, CKA_CRATON_KMIP, large, sizeof large);
	CHECK_EQUAL(world_create(&world, object), OUTCOME_OVER_QUOTA);
	CHECK_EQUAL(create_named(1, "name"), OUTCOME_DONE);
	end_checked();
}

TESTS("store: kmip", SAY(name_is_unique_among_the_kmip_objects_of_a_slot),
      SAY(renaming_takes_only_a_free_name), SAY(undelete_takes_only_a_free_name),
      SAY(names_are_not_compared_below_the_level), SAY(audit_trail_names_the_new_state),
      SAY(inventory_has_only_the_head), SAY(name_stays_taken_on_a_node_that_gets_a_snapshot),
      SAY(quota_counts_the_record))
