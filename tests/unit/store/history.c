/* The history of objects: its contents, and that it is part of the digest, of snapshots and of
 * backups. */
#include "store/object/history.h"
#include "store/parts.h"
#include "store/transfer/transfer.h"
#include "tests/check.h"
#include "tests/unit/store/world.h"
#include <unistd.h>

static struct world world;
static char text[512];

static void begin_at_level_3(void)
{
	world_begin_with_slot(&world);
	world_setting(&world, SETTING_LEVEL, "3");
}

static Craton__Object *make_signing_key(unsigned number, bool signs)
{
	Craton__Object *object = object_make(1, number, "key", CKO_SECRET_KEY, true);
	object_set(object, CKA_SIGN, signs ? "\1" : "\0", 1);
	return object;
}

/* At the time 100. */
static void create_as(const char *client, unsigned number)
{
	Craton__Object *object = make_signing_key(number, true);
	Craton__ObjectCreated created = CRATON__OBJECT_CREATED__INIT;
	Craton__EventSource source = CRATON__EVENT_SOURCE__INIT;
	Craton__Event event = CRATON__EVENT__INIT;
	created.objects = &object;
	created.n_objects = 1;
	source.client = (char *)(uintptr_t)client;
	source.action = "generate";
	event.source = &source;
	event.change_case = CRATON__EVENT__CHANGE_OBJECT_CREATED;
	event.object_created = &created;
	world.time_ms = 100;
	CHECK_EQUAL(world_do(&world, &event, NULL), OUTCOME_DONE);
	craton__object__free_unpacked(object, NULL);
}

/* In an entry of the time 1000. */
static void use_key(unsigned number, int64_t time_ms, const char *client)
{
	struct id id = id_of(number);
	world.time_ms = 1000;
	world_apply(&world, &(Craton__Event)CRATON__EVENT__INIT, NULL);
	CHECK_EQUAL(history_note_use(world.directory, 1, &id, time_ms, client, "sign"), ERR_OK);
	world_flush(&world);
}

static void change_key(unsigned number, bool signs)
{
	struct id id = id_of(number);
	uint64_t version = 0;
	CHECK_EQUAL(table_object_find(world.directory, 1, &id, &version), ERR_OK);
	world.time_ms = 2000;
	CHECK_EQUAL(world_update(&world, make_signing_key(number, signs), version), OUTCOME_DONE);
}

static void append_step(const char *name, const Craton__HistoryStep *step)
{
	if (step)
		snprintf(text + strlen(text), sizeof text - strlen(text), "%s=%" PRId64 ",%s,%s ",
		         name, step->time_ms, step->client, step->action);
}

/* Each object's history, ended by ";". */
static const char *describe_histories(const struct world *from)
{
	Craton__InventoryPage *page = NULL;
	text[0] = '\0';
	CU_ASSERT_EQUAL_FATAL(
		directory_inventory(from->directory,
	                            &(Craton__InventoryRequest)CRATON__INVENTORY_REQUEST__INIT,
	                            &page),
		ERR_OK);
	for (size_t i = 0; i < page->n_entries; i++) {
		append_step("created", page->entries[i]->history->created);
		append_step("used", page->entries[i]->history->used);
		append_step("retired", page->entries[i]->history->retired);
		snprintf(text + strlen(text), sizeof text - strlen(text), ";");
	}
	craton__inventory_page__free_unpacked(page, NULL);
	return text;
}

static void history_begins_when_the_gate_opens(void)
{
	world_begin_with_slot(&world);
	create_as("client:old", 1);
	use_key(1, 200, "client:early");
	CU_ASSERT_STRING_EQUAL(describe_histories(&world), ";");
	world_setting(&world, SETTING_LEVEL, "3");
	create_as("client:new", 2);
	use_key(1, 300, "client:web");
	world_reopen(&world);
	CU_ASSERT_STRING_EQUAL(describe_histories(&world),
	                       "used=300,client:web,sign ;created=100,client:new,generate ;");
	world_end(&world);
}

static void latest_use_is_kept_unless_it_is_in_the_future(void)
{
	begin_at_level_3();
	world_create(&world, make_signing_key(1, true));
	use_key(1, 500, "late");
	use_key(1, 400, "early");
	use_key(9, 600, "unknown key");
	CU_ASSERT_PTR_NOT_NULL(strstr(describe_histories(&world), "used=500,late,sign"));
	use_key(1, 999999, "wrong clock");
	use_key(1, 600, "right clock");
	CU_ASSERT_PTR_NOT_NULL(strstr(describe_histories(&world), "used=600,right clock,sign"));
	world_end(&world);
}

static void retirement_is_noted_until_the_key_signs_again(void)
{
	begin_at_level_3();
	create_as("a", 1);
	change_key(1, false);
	CU_ASSERT_STRING_EQUAL(describe_histories(&world),
	                       "created=100,a,generate retired=2000,, ;");
	change_key(1, true);
	CU_ASSERT_STRING_EQUAL(describe_histories(&world), "created=100,a,generate ;");
	world_end(&world);
}

/* Opening checks the digest, and that each history has its object. */
static void history_is_removed_with_its_object_and_slot(void)
{
	begin_at_level_3();
	create_as("a", 1);
	use_key(1, 500, "web");
	world_destroy(&world, 1, 1);
	create_as("b", 2); /* at the same place */
	CU_ASSERT_STRING_EQUAL(describe_histories(&world), "created=100,b,generate ;");
	CHECK_EQUAL(world_init_token(&world, 1), OUTCOME_DONE);
	world_reopen(&world);
	create_as("c", 3);
	CHECK_EQUAL(world_remove(&world, 1), OUTCOME_DONE);
	world_reopen(&world);
	world_end(&world);
}

static void copy_by_backup(struct world *to)
{
	char path[128];
	struct complaint complaint;
	struct directory_export *export = NULL;
	struct directory_import *import = NULL;
	const Craton__BackupRecord *record = NULL;
	world_begin_elsewhere(to);
	world_close(to);
	unlink(world_path(to, DIRECTORY_FILE, path));
	CU_ASSERT_EQUAL_FATAL(directory_export_begin(world.directory, &export, &complaint), ERR_OK);
	CU_ASSERT_EQUAL_FATAL(directory_import_begin(to->folder, to->key,
	                                             directory_export_head(export), &import,
	                                             &complaint),
	                      ERR_OK);
	while (directory_export_next(export, &record, &complaint) == ERR_OK && record)
		CHECK_EQUAL(directory_import_add(import, record, &complaint), ERR_OK);
	CHECK_EQUAL(directory_import_finish(import, &complaint), ERR_OK);
	directory_import_destroy(import);
	directory_export_end(export);
	CU_ASSERT_EQUAL_FATAL(world_open(to, false, &complaint), ERR_OK);
}

static void history_is_in_snapshots_and_backups(void)
{
	static const char expected[] = "created=100,b,generate used=500,web,sign ;";
	struct world copy;
	char path[128];
	uint64_t index = 0;
	begin_at_level_3();
	create_as("a", 1);
	create_as("b", 2);
	world_destroy(&world, 1, 1); /* the places now have a gap */
	use_key(2, 500, "web");
	copy_by_backup(&copy);
	CU_ASSERT_STRING_EQUAL(describe_histories(&copy), expected);
	world_end(&copy);
	world_begin(&copy);
	CHECK_EQUAL(directory_machine.snapshot(world.directory, world_path(&world, "copy", path),
	                                       &index),
	            ERR_OK);
	CHECK_EQUAL(directory_machine.restore(copy.directory, path, index), ERR_OK);
	CU_ASSERT_STRING_EQUAL(describe_histories(&copy), expected);
	world_end(&copy);
	world_end(&world);
}

static void altered_history_is_detected(void)
{
	static const char *const changes[] = { "UPDATE history SET body = x'0a00'",
		                               "DELETE FROM history",
		                               "UPDATE objects SET rowid = 5" };
	for (size_t i = 0; i < sizeof changes / sizeof *changes; i++) {
		char path[128];
		struct complaint complaint;
		sqlite3 *db = NULL;
		begin_at_level_3();
		create_as("a", 1);
		world_close(&world);
		CHECK_EQUAL(sqlite3_open(world_path(&world, DIRECTORY_FILE, path), &db), SQLITE_OK);
		CHECK_EQUAL(sqlite3_exec(db, changes[i], NULL, NULL, NULL), SQLITE_OK);
		sqlite3_close(db);
		CHECK_EQUAL(world_open(&world, false, &complaint), ERR_DAMAGED);
		world_end(&world);
	}
}

static void backup_may_not_bring_a_history_that_can_outgrow_its_row(void)
{
	uint8_t packed[3 + 3 + HISTORY_TEXT_MAX + 1] = { 0x0a, 0x84, 0x01, 0x12, 0x81, 0x01 };
	memset(packed + 6, 'x', HISTORY_TEXT_MAX + 1);
	CU_ASSERT_FALSE(history_is_well_formed(&(struct bytes){ packed, sizeof packed }));
	CU_ASSERT_FALSE(history_is_well_formed(&(struct bytes){ "\x7a\x01x", 3 }));
	CU_ASSERT_TRUE(history_is_well_formed(&(struct bytes){ "\x0a\x02\x08\x01", 4 }));
}

static void inventory_neither_shows_nor_searches_values(void)
{
	static const CK_ATTRIBUTE_TYPE hidden[] = { CKA_VALUE, CKA_CHECK_VALUE, CKA_APPLICATION,
		                                    CKA_VENDOR_DEFINED + 1 };
	Craton__InventoryRequest request = CRATON__INVENTORY_REQUEST__INIT;
	Craton__InventoryPage *page = NULL;
	Craton__Object *object = object_make(1, 1, "data", CKO_DATA, false);
	uint8_t packed[1024];
	struct attribute_list guess = { 0 };
	world_begin_with_slot(&world);
	for (size_t i = 0; i < sizeof hidden / sizeof *hidden; i++)
		object_set(object, hidden[i], "hidden", 6);
	world_create(&world, object);
	CU_ASSERT_EQUAL_FATAL(directory_inventory(world.directory, &request, &page), ERR_OK);
	size_t size = craton__inventory_page__pack(page, packed);
	CU_ASSERT_PTR_NOT_NULL(memmem(packed, size, "data", 4));
	CU_ASSERT_PTR_NULL(memmem(packed, size, "hidden", 6));
	craton__inventory_page__free_unpacked(page, NULL);
	CHECK_EQUAL(attribute_list_set(&guess, CKA_VALUE, "hidden", 6), ERR_OK);
	request.match = guess.items;
	request.n_match = guess.count;
	CHECK_EQUAL(directory_inventory(world.directory, &request, &page), ERR_MALFORMED);
	attribute_list_finish(&guess);
	world_end(&world);
}

TESTS("history", SAY(history_begins_when_the_gate_opens),
      SAY(latest_use_is_kept_unless_it_is_in_the_future),
      SAY(retirement_is_noted_until_the_key_signs_again),
      SAY(history_is_removed_with_its_object_and_slot), SAY(history_is_in_snapshots_and_backups),
      SAY(altered_history_is_detected),
      SAY(backup_may_not_bring_a_history_that_can_outgrow_its_row),
      SAY(inventory_neither_shows_nor_searches_values))
