/* KMIP objects in the directory: unique names, the audit trail and the inventory. */
#include "store/audit.h"
#include "store/object/history.h"
#include "store/level.h"
#include "store/sql/search.h"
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

/* ---- owners and imported identifiers */

static Craton__Object *set_owner(Craton__Object *object, uint8_t format, const char *owner)
{
	struct buf record;
	buf_init(&record, KMIP_RECORD_SIZE_MAX);
	record_build(&record, format, owner, KMIP_DATA_OPAQUE);
	object_set(object, CKA_CRATON_KMIP, record.data, record.size);
	buf_finish(&record);
	return object;
}

static Craton__Object *make_owned(unsigned number, const char *owner)
{
	return set_owner(make_named(1, number, "name", KMIP_ACTIVE), 1, owner);
}

static Craton__Object *make_imported(unsigned number, const char *name, const char *id)
{
	Craton__Object *object = set_owner(make_named(1, number, name, KMIP_ACTIVE), 2, "db");
	object_set(object, CKA_CRATON_KMIP_ID, id, strlen(id));
	return object;
}

static Craton__Object *make_half(unsigned number, uint8_t class)
{
	Craton__Object *object = set_owner(make_named(1, number, "name", KMIP_ACTIVE), 2, "db");
	object_set(object, CKA_CLASS, (uint8_t[8]){ class }, 8);
	object_set(object, CKA_KEY_TYPE, (uint8_t[8]){ CKK_RSA }, 8);
	return object;
}

static enum outcome create_both(Craton__Object *first, Craton__Object *second)
{
	Craton__ObjectCreated change = CRATON__OBJECT_CREATED__INIT;
	Craton__Event event = CRATON__EVENT__INIT;
	change.objects = (Craton__Object *[]){ first, second };
	change.n_objects = 2;
	event.change_case = CRATON__EVENT__CHANGE_OBJECT_CREATED;
	event.object_created = &change;

	enum outcome outcome = world_do(&world, &event, NULL);
	craton__object__free_unpacked(first, NULL);
	craton__object__free_unpacked(second, NULL);
	return outcome;
}

/* Returns the number under which the object is kept. */
static uint64_t keep_destroyed(unsigned number, Craton__Object *object)
{
	CHECK_EQUAL(world_create(&world, object), OUTCOME_DONE);
	CHECK_EQUAL(world_destroy(&world, 1, number), OUTCOME_DONE);
	return world.index;
}

static void name_is_unique_for_each_owner(void)
{
	begin_at_level("5");
	CHECK_EQUAL(world_create(&world, make_owned(1, "a")), OUTCOME_DONE);
	CHECK_EQUAL(world_create(&world, make_owned(2, "a")), OUTCOME_NAME_TAKEN);
	CHECK_EQUAL(world_create(&world, make_owned(2, "")), OUTCOME_NAME_TAKEN);
	CHECK_EQUAL(world_create(&world, make_owned(2, "b")), OUTCOME_DONE);

	uint64_t version = world.index;
	CHECK_EQUAL(world_update(&world, make_owned(2, "a"), version), OUTCOME_NAME_TAKEN);
	CHECK_EQUAL(world_update(&world, make_owned(2, ""), version), OUTCOME_NAME_TAKEN);
	CHECK_EQUAL(world_update(&world, make_owned(2, "c d=e"), version), OUTCOME_DONE);
	check_last_change("attributes=CKA_CRATON_KMIP kmip-group=c\\x20d=e old-kmip-group=b", "ok");
	end_checked();
}

static void undelete_compares_names_within_their_owner(void)
{
	begin_at_level("5");
	uint64_t numbers[3];
	numbers[0] = keep_destroyed(1, make_owned(1, "a"));
	numbers[1] = keep_destroyed(2, make_owned(2, "b"));
	numbers[2] = keep_destroyed(3, make_owned(3, "a"));
	CHECK_EQUAL(undelete_objects(numbers, 3), OUTCOME_NAME_TAKEN);

	CHECK_EQUAL(create_named(4, "name"), OUTCOME_DONE);
	CHECK_EQUAL(undelete_objects(numbers, 2), OUTCOME_NAME_TAKEN);
	CHECK_EQUAL(world_destroy(&world, 1, 4), OUTCOME_DONE);
	CHECK_EQUAL(undelete_objects(numbers, 2), OUTCOME_DONE);
	end_checked();
}

static void level_4_applies_events_as_its_release_does(void)
{
	begin_at_level("4");
	CHECK_EQUAL(world_create(&world, make_owned(1, "a")), OUTCOME_DONE);
	CHECK_EQUAL(world_update(&world, make_owned(1, "b"), world.index), OUTCOME_DONE);
	check_last_change("attributes=CKA_CRATON_KMIP", "ok");
	CHECK_EQUAL(world_create(&world, make_owned(2, "c")), OUTCOME_NAME_TAKEN);

	CHECK_EQUAL(world_destroy(&world, 1, 1), OUTCOME_DONE);
	CHECK_EQUAL(create_both(make_owned(3, ""), make_owned(4, "")), OUTCOME_DONE);
	end_checked();
}

static void only_a_private_and_a_public_key_share_a_name(void)
{
	begin_at_level("5");
	CHECK_EQUAL(create_both(make_half(1, CKO_PUBLIC_KEY), make_half(2, CKO_PUBLIC_KEY)),
	            OUTCOME_NAME_TAKEN);
	CHECK_EQUAL(create_both(make_half(1, CKO_PUBLIC_KEY), make_half(2, CKO_PRIVATE_KEY)),
	            OUTCOME_DONE);
	CHECK_EQUAL(world_create(&world, make_half(3, CKO_PRIVATE_KEY)), OUTCOME_NAME_TAKEN);
	CHECK_EQUAL(world_create(&world, make_owned(3, "db")), OUTCOME_NAME_TAKEN);
	end_checked();
}

static void imported_identifier_is_unique_in_the_slot(void)
{
	begin_at_level("5");
	CHECK_EQUAL(create_both(make_imported(1, "", "7"), make_imported(2, "", "7")),
	            OUTCOME_ID_TAKEN);

	uint64_t numbers[2];
	numbers[0] = keep_destroyed(1, make_imported(1, "name", "7"));
	numbers[1] = keep_destroyed(2, make_imported(2, "", "7"));
	CHECK_EQUAL(undelete_objects(numbers, 2), OUTCOME_ID_TAKEN);
	CHECK_EQUAL(undelete_objects(numbers, 1), OUTCOME_DONE);
	CHECK_EQUAL(undelete_objects(numbers + 1, 1), OUTCOME_ID_TAKEN);
	check_last_change("", "id-taken");

	CHECK_EQUAL(world_create(&world, make_imported(3, "name", "7")), OUTCOME_ID_TAKEN);
	CHECK_EQUAL(world_create(&world, set_owner(make_imported(3, "", "7"), 2, "other")),
	            OUTCOME_ID_TAKEN);
	end_checked();
}

static void imported_identifier_differs_from_every_unique_id(void)
{
	struct id id = id_of(1);
	char text[ID_TEXT_SIZE];
	id_text(&id, text);

	begin_at_level("5");
	CHECK_EQUAL(create_named(1, "name"), OUTCOME_DONE);
	CHECK_EQUAL(world_create(&world, make_imported(2, "", text)), OUTCOME_ID_TAKEN);

	CHECK_EQUAL(world_destroy(&world, 1, 1), OUTCOME_DONE);
	uint64_t number = world.index;
	CHECK_EQUAL(world_create(&world, make_imported(2, "", text)), OUTCOME_DONE);
	CHECK_EQUAL(undelete_objects(&number, 1), OUTCOME_ID_TAKEN);
	end_checked();
}

static void identifier_is_indexed_for_searches_and_kmip_objects_only(void)
{
	struct search_key keys[SEARCH_KEYS_MAX];
	Craton__Object *object = make_imported(1, "", "7");
	size_t count = search_object_keys(object, keys);

	object_set(object, CKA_CRATON_KMIP, "", 0);
	CHECK_EQUAL(search_object_keys(object, keys), count - 1);

	search_keys(&(struct attribute_list){ object->attributes, object->n_attributes }, keys);
	CHECK_EQUAL(keys[0].type, CKA_CRATON_KMIP_ID);
	craton__object__free_unpacked(object, NULL);
}

static void inventory_has_owner_type_and_identifier_but_no_other_attribute(void)
{
	Craton__InventoryRequest request = CRATON__INVENTORY_REQUEST__INIT;
	Craton__InventoryPage *page = NULL;
	begin_at_level("5");
	world_create(&world, make_imported(1, "name", "7"));
	CU_ASSERT_EQUAL_FATAL(directory_inventory(world.directory, &request, &page), ERR_OK);

	struct attribute_list shown = { page->entries[0]->attributes,
		                        page->entries[0]->n_attributes };
	struct bytes record = attribute_list_bytes(&shown, CKA_CRATON_KMIP);
	CHECK_EQUAL(kmip_owner_of_object(&shown).size, strlen("db"));
	CHECK_EQUAL(kmip_id_of_object(&shown).size, strlen("7"));
	CHECK_EQUAL(kmip_record_get_type(record), KMIP_DATA_OPAQUE);
	CU_ASSERT_PTR_NULL(memmem(record.data, record.size, "x-", 2));
	craton__inventory_page__free_unpacked(page, NULL);
	world_end(&world);
}

TESTS("store: kmip", SAY(name_is_unique_among_the_kmip_objects_of_a_slot),
      SAY(renaming_takes_only_a_free_name), SAY(undelete_takes_only_a_free_name),
      SAY(names_are_not_compared_below_the_level), SAY(audit_trail_names_the_new_state),
      SAY(inventory_has_only_the_head), SAY(name_stays_taken_on_a_node_that_gets_a_snapshot),
      SAY(quota_counts_the_record), SAY(name_is_unique_for_each_owner),
      SAY(undelete_compares_names_within_their_owner),
      SAY(level_4_applies_events_as_its_release_does),
      SAY(only_a_private_and_a_public_key_share_a_name),
      SAY(imported_identifier_is_unique_in_the_slot),
      SAY(imported_identifier_differs_from_every_unique_id),
      SAY(identifier_is_indexed_for_searches_and_kmip_objects_only),
      SAY(inventory_has_owner_type_and_identifier_but_no_other_attribute))
