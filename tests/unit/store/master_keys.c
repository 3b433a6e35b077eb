/* Master keys in the directory: which are due, and the audit record of a rotation. */
#include "store/object/master_keys.h"
#include "store/audit.h"
#include "store/level.h"
#include "tests/check.h"
#include "tests/unit/store/world.h"
#include <endian.h>

#define DAY_S 86400
#define DAY_MS INT64_C(86400000)

enum version_trait {
	PENDING = 0,
	ENCRYPTS = 1 << 0,
	DECRYPTS = 1 << 1,
	ACTIVE = ENCRYPTS | DECRYPTS,
	IMPORTED = 1 << 2,
	PUBLIC = 1 << 3,
	RENAMED = 1 << 4,
	STARTED = 1 << 5,
	DAILY = 1 << 6,
	CLEARED = 1 << 7,
};

static struct world world;

/* The log index of each version's last change. */
static uint64_t changed_at[64];

static void begin_at_level(const char *level)
{
	world_begin_with_slot(&world);
	world.time_ms = 20000 * DAY_MS;
	world_setting(&world, SETTING_LEVEL, level);
}

static void set_flag(Craton__Object *object, CK_ATTRIBUTE_TYPE type, bool value)
{
	object_set(object, type, &value, 1);
}

static Craton__Object *make_version(uint8_t number, unsigned traits)
{
	char label[32] = "master";
	if (traits & RENAMED)
		snprintf(label, sizeof label, "master (version %u)", number);

	Craton__Object *key = object_make(1, number + 1u, label, CKO_SECRET_KEY,
	                                  !(traits & PUBLIC));
	uint64_t type = htole64(CKK_AES);
	uint8_t id[16] = { 'c', 'k', 0, 0, 0, number };
	object_set(key, CKA_KEY_TYPE, &type, sizeof type);
	object_set(key, CKA_ID, id, sizeof id);

	set_flag(key, CKA_TOKEN, true);
	set_flag(key, CKA_SENSITIVE, true);
	set_flag(key, CKA_EXTRACTABLE, false);
	set_flag(key, CKA_LOCAL, !(traits & IMPORTED));
	set_flag(key, CKA_ENCRYPT, traits & ENCRYPTS);
	set_flag(key, CKA_DECRYPT, traits & DECRYPTS);
	if (traits & STARTED)
		object_set(key, CKA_START_DATE, "20240101", 8);

	uint8_t period[KEY_PERIOD_SIZE];
	key_period_encode(traits & DAILY ? DAY_S : 0, period);
	if (traits & (DAILY | CLEARED))
		object_set(key, CKA_CRATON_ROTATE_AFTER, period, sizeof period);
	return key;
}

static void add_version(uint8_t number, unsigned traits)
{
	CHECK_EQUAL(world_create(&world, make_version(number, traits)), OUTCOME_DONE);
	changed_at[number] = world.index;
}

static void change_version(uint8_t number, unsigned traits)
{
	CHECK_EQUAL(world_update(&world, make_version(number, traits), changed_at[number]),
	            OUTCOME_DONE);
	changed_at[number] = world.index;
}

static size_t count_due_after(int64_t delay_ms)
{
	struct period_summary summary;
	CHECK_EQUAL(
		directory_summarize_periods(world.directory, world.time_ms + delay_ms, &summary),
		ERR_OK);
	return summary.due;
}

/* Returns the details of all records of rotations, each followed by a semicolon. */
static const char *list_rotations(void)
{
	static char text[256];
	struct audit_query query = { .chain = CRATON__AUDIT_CHAIN__AUDIT_CHANGES };
	Craton__AuditPage *page;
	CU_ASSERT_EQUAL_FATAL(directory_audit_query(world.directory, &query, &page), ERR_OK);

	text[0] = '\0';
	for (size_t i = 0; i < page->n_records; i++) {
		size_t size = strlen(text);
		if (strcmp(page->records[i]->action, "key.rotate") == 0)
			snprintf(text + size, sizeof text - size, "%s;", page->records[i]->detail);
	}
	craton__audit_page__free_unpacked(page, NULL);
	return text;
}

/* ---- periods */

static void key_is_due_from_the_end_of_its_period(void)
{
	begin_at_level("5");
	int64_t end_ms = world.time_ms + DAY_MS;
	add_version(1, ACTIVE);
	CHECK_EQUAL(count_due_after(DAY_MS), 0);

	world.time_ms += 1000;
	change_version(1, ACTIVE | DAILY);
	world_reopen(&world);
	CHECK_EQUAL(count_due_after(end_ms - world.time_ms - 1), 0);
	CHECK_EQUAL(count_due_after(end_ms - world.time_ms), 1);

	change_version(1, ACTIVE | CLEARED);
	CHECK_EQUAL(count_due_after(DAY_MS), 0);
	world_end(&world);
}

static void key_of_unknown_age_is_due(void)
{
	begin_at_level("2");
	add_version(0, ACTIVE);
	world_setting(&world, SETTING_LEVEL, "5");
	change_version(0, ACTIVE | DAILY);
	CHECK_EQUAL(count_due_after(0), 1);

	add_version(1, ACTIVE | DAILY);
	CHECK_EQUAL(count_due_after(-DAY_MS), 0);
	CHECK_EQUAL(count_due_after(-2 * DAY_MS), 1);
	world_end(&world);
}

static void only_the_wrapping_version_counts(void)
{
	begin_at_level("5");
	add_version(1, ACTIVE | DAILY);
	world.time_ms += DAY_MS;
	add_version(2, PENDING);
	CHECK_EQUAL(count_due_after(0), 1);

	/* The rotation is interrupted while both versions encrypt. */
	change_version(2, ACTIVE | DAILY);
	CHECK_EQUAL(count_due_after(0), 0);
	CHECK_EQUAL(count_due_after(DAY_MS), 1);
	change_version(2, ACTIVE | CLEARED);
	CHECK_EQUAL(count_due_after(DAY_MS), 0);

	change_version(1, ACTIVE | DAILY | RENAMED);
	change_version(2, DECRYPTS | DAILY);
	CHECK_EQUAL(count_due_after(DAY_MS), 0);
	world_end(&world);
}

static void namesakes_do_not_hide_a_due_key(void)
{
	for (unsigned origin = 0; origin <= IMPORTED; origin += IMPORTED) {
		begin_at_level("5");
		add_version(1, ACTIVE | DAILY | origin);
		world.time_ms += DAY_MS;
		add_version(7, ACTIVE | PUBLIC);
		add_version(8, ACTIVE | IMPORTED | CLEARED);
		CHECK_EQUAL(count_due_after(0), 1);

		/* This one does wrap, and so the period applies to it. */
		add_version(9, ACTIVE);
		CHECK_EQUAL(count_due_after(0), 0);
		CHECK_EQUAL(count_due_after(DAY_MS), 1);
		world_end(&world);
	}
}

static void namesakes_do_not_make_a_key_due(void)
{
	begin_at_level("5");
	add_version(1, DECRYPTS | RENAMED);
	add_version(2, ACTIVE);
	add_version(7, ACTIVE | PUBLIC | DAILY);
	add_version(8, ACTIVE | IMPORTED | DAILY);
	CHECK_EQUAL(count_due_after(DAY_MS), 0);

	change_version(2, DECRYPTS);
	CHECK_EQUAL(count_due_after(DAY_MS), 0);
	CHECK_EQUAL(world_destroy(&world, 1, 3), OUTCOME_DONE);
	CHECK_EQUAL(count_due_after(DAY_MS), 0);
	world_end(&world);
}

static void destroyed_key_counts_again_with_its_age_after_undelete(void)
{
	begin_at_level("5");
	world_setting(&world, "keep-destroyed", "7d");
	add_version(1, ACTIVE | DAILY);
	world.time_ms += DAY_MS;
	CHECK_EQUAL(world_destroy(&world, 1, 2), OUTCOME_DONE);
	CHECK_EQUAL(count_due_after(0), 0);

	uint64_t number = world.index;
	Craton__Undelete undelete = CRATON__UNDELETE__INIT;
	Craton__Event event = CRATON__EVENT__INIT;
	event.change_case = CRATON__EVENT__CHANGE_UNDELETE;
	event.undelete = &undelete;
	undelete.slot = 1;
	undelete.n_numbers = 1;
	undelete.numbers = &number;
	CHECK_EQUAL(world_do(&world, &event, NULL), OUTCOME_DONE);
	CHECK_EQUAL(count_due_after(0), 1);

	CHECK_EQUAL(world_remove(&world, 1), OUTCOME_DONE);
	CHECK_EQUAL(count_due_after(0), 0);
	world_end(&world);
}

/* An imported key costs over 16 lookups, so these keys take two calls. */
static void many_keys_are_counted_in_parts(void)
{
	const unsigned count = PERIOD_SCAN_VERSIONS / 10;
	begin_at_level("5");
	uint32_t second_slot = world_slot(&world, "second");
	for (unsigned i = 0; i < count; i++) {
		Craton__Object *key = make_version(0, ACTIVE | IMPORTED | DAILY);
		struct id id = id_of(i + 1);
		memcpy(key->id.data, id.bytes, ID_SIZE);
		object_set(key, CKA_LABEL, &i, sizeof i);
		key->slot = i % 4 ? second_slot : 1;
		CHECK_EQUAL(world_create(&world, key), OUTCOME_DONE);
	}

	size_t first_part = count_due_after(DAY_MS);
	CU_ASSERT(first_part > 0 && first_part < count);
	CHECK_EQUAL(count_due_after(DAY_MS), count);

	/* The result stays until the next scan is complete. */
	CHECK_EQUAL(count_due_after(0), count);
	CHECK_EQUAL(count_due_after(0), 0);
	world_end(&world);
}

/* ---- the audit trail */

static void racing_runs_leave_one_record_for_each_rotation(void)
{
	begin_at_level("5");
	add_version(0, ACTIVE | IMPORTED);
	add_version(1, PENDING);
	CHECK_EQUAL(world_update(&world, make_version(1, ACTIVE), 1), OUTCOME_CONFLICT);
	change_version(1, STARTED);
	change_version(1, ACTIVE | STARTED);
	change_version(1, ACTIVE | STARTED);
	CU_ASSERT_STRING_EQUAL(list_rotations(), "version=1;");

	/* Version 2 is switched on too late, and never wraps. */
	add_version(2, STARTED);
	add_version(3, PENDING);
	change_version(3, ACTIVE);
	change_version(2, ACTIVE);
	CU_ASSERT_STRING_EQUAL(list_rotations(), "version=1;version=3;");
	world_end(&world);
}

static void rotation_is_recorded_after_the_newest_versions_were_destroyed(void)
{
	begin_at_level("5");
	add_version(1, DECRYPTS | RENAMED);
	add_version(4, PENDING);
	change_version(4, ACTIVE);
	CHECK_EQUAL(world_destroy(&world, 1, 5), OUTCOME_DONE);

	add_version(40, PENDING);
	change_version(40, ACTIVE);
	CU_ASSERT_STRING_EQUAL(list_rotations(), "version=4;version=40;");
	world_end(&world);
}

static void other_changes_are_no_rotation(void)
{
	begin_at_level("5");
	add_version(0, ACTIVE | PUBLIC);
	add_version(1, PENDING);
	change_version(1, ACTIVE);
	add_version(5, IMPORTED);
	change_version(5, ACTIVE | IMPORTED);

	add_version(2, ACTIVE);
	change_version(1, DECRYPTS | RENAMED);
	change_version(2, DECRYPTS);
	change_version(2, ACTIVE);
	change_version(2, PENDING);
	change_version(2, ACTIVE);
	CU_ASSERT_STRING_EQUAL(list_rotations(), "");
	world_end(&world);
}

static void rotation_has_no_record_at_level_4(void)
{
	begin_at_level("4");
	add_version(1, ACTIVE);
	add_version(2, PENDING);
	change_version(2, ACTIVE);
	CU_ASSERT_STRING_EQUAL(list_rotations(), "");
	world_end(&world);
}

TESTS("store: master_keys", SAY(key_is_due_from_the_end_of_its_period),
      SAY(key_of_unknown_age_is_due), SAY(only_the_wrapping_version_counts),
      SAY(namesakes_do_not_hide_a_due_key), SAY(namesakes_do_not_make_a_key_due),
      SAY(destroyed_key_counts_again_with_its_age_after_undelete),
      SAY(many_keys_are_counted_in_parts), SAY(racing_runs_leave_one_record_for_each_rotation),
      SAY(rotation_is_recorded_after_the_newest_versions_were_destroyed),
      SAY(other_changes_are_no_rotation), SAY(rotation_has_no_record_at_level_4))
