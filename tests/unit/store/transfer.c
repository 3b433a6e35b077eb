/* The directory's contents go through a backup's file into a new directory. */
#include "store/cluster/members.h"
#include "store/transfer/transfer.h"
#include "tests/check.h"
#include "tests/unit/store/world.h"
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

static const uint8_t mac[SHA256_SIZE] = { 'm' };

static void add_member(struct world *world, uint64_t id, const char *name, const char *address,
                       Craton__MemberStage stage)
{
	struct member_event event;
	Craton__Member member = CRATON__MEMBER__INIT;
	member.id = id;
	member.name = (char *)(uintptr_t)name;
	member.address = (char *)(uintptr_t)address;
	member.stage = stage;
	member_event_init(&event, &member, 0, 0);
	CU_ASSERT_EQUAL(world_do(world, &event.event, NULL), OUTCOME_DONE);
}

static enum outcome guess(struct world *world, uint32_t slot)
{
	uint8_t client[GUESSER_SIZE] = { 'c' };
	Craton__LoginFailed failed = CRATON__LOGIN_FAILED__INIT;
	Craton__Event event = CRATON__EVENT__INIT;
	failed.slot = slot;
	failed.role = CRATON__ROLE__ROLE_USER;
	failed.client = (ProtobufCBinaryData){ sizeof client, client };
	event.change_case = CRATON__EVENT__CHANGE_LOGIN_FAILED;
	event.login_failed = &failed;
	return world_do(world, &event, NULL);
}

/* Some of everything that a directory can hold, and traces of what was there before. */
static void begin_full(struct world *world)
{
	static const char *const allowed[] = { "client:app", "user:www-data" };
	world_begin(world);
	world_setting(world, SETTING_LEVEL, "2");
	world_setting(world, "cluster", "sixteen bytes....");
	world_setting(world, SETTING_DOMAIN, "thirty-two bytes of a domain's id");
	world_setting(world, "minority", "refuse");
	world_setting(world, "empty", "");
	add_member(world, 1, "a", "a:1", CRATON__MEMBER_STAGE__MEMBER_ADMITTED);
	add_member(world, 2, "b", "b:1", CRATON__MEMBER_STAGE__MEMBER_ADMITTED);
	add_member(world, 3, "c", "c:1", CRATON__MEMBER_STAGE__MEMBER_REMOVED);
	for (unsigned i = 0; i < 4; i++)
		world_slot_for(world, "slot", allowed, i % 3);
	for (unsigned i = 0; i < 200; i++)
		world_create(world, object_make(1 + i % 4, i, i % 2 ? "odd" : "even",
		                                i % 5 ? CKO_SECRET_KEY : CKO_DATA, i % 3));
	for (unsigned i = 0; i < 200; i += 7)
		world_destroy(world, 1 + i % 4, i);
	world_update(world, object_make(2, 1, "changed", CKO_SECRET_KEY, true), 0);
	CU_ASSERT_EQUAL(guess(world, 1), OUTCOME_DONE);
	CU_ASSERT_EQUAL(world_pin(world, 2, CRATON__ROLE__ROLE_USER, true, 0), OUTCOME_DONE);
	CU_ASSERT_EQUAL(world_init_token(world, 3), OUTCOME_DONE);
	CU_ASSERT_EQUAL(world_remove(world, 4), OUTCOME_DONE);
}

/* What an export gives, into a file; it is ended. */
static void save_export(struct directory_export *export, const char *path)
{
	struct complaint complaint = { "" };
	struct backup_writer *writer;
	const Craton__BackupRecord *record;
	uint8_t hash[SHA256_SIZE];
	int fd = open(path, O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0600);
	CU_ASSERT_EQUAL_FATAL(
		backup_writer_begin(fd, path, directory_export_head(export), &writer, &complaint),
		ERR_OK);
	enum err err;
	while ((err = directory_export_next(export, &record, &complaint)) == ERR_OK && record)
		CU_ASSERT_EQUAL_FATAL(backup_writer_add(writer, record, &complaint), ERR_OK);
	CU_ASSERT_EQUAL(err, ERR_OK);
	CU_ASSERT_EQUAL(backup_writer_close(writer, hash, &complaint), ERR_OK);
	CU_ASSERT_EQUAL(backup_writer_seal(writer, mac, &complaint), ERR_OK);
	CU_ASSERT_STRING_EQUAL(complaint.text, "");
	backup_writer_destroy(writer);
	directory_export_end(export);
	close(fd);
}

static struct directory_export *begin_export(struct world *world)
{
	struct complaint complaint = { "" };
	struct directory_export *export;
	CU_ASSERT_EQUAL_FATAL(directory_export_begin(world->directory, &export, &complaint),
	                      ERR_OK);
	return export;
}

static void save(struct world *world, const char *path)
{
	save_export(begin_export(world), path);
}

/* Into the world's folder, which has no directory. */
static void load(struct world *world, const char *path)
{
	struct complaint complaint = { "" };
	struct backup_reader *reader;
	struct directory_import *import;
	const Craton__BackupRecord *record;
	CU_ASSERT_EQUAL_FATAL(backup_reader_open(path, &reader, &complaint), ERR_OK);
	CU_ASSERT_EQUAL_FATAL(directory_import_begin(world->folder, world->key,
	                                             backup_reader_head(reader), &import,
	                                             &complaint),
	                      ERR_OK);
	enum err err;
	while ((err = backup_reader_next(reader, &record, &complaint)) == ERR_OK && record)
		CU_ASSERT_EQUAL_FATAL(directory_import_add(import, record, &complaint), ERR_OK);
	CU_ASSERT_EQUAL(err, ERR_OK);
	CU_ASSERT_EQUAL(directory_import_finish(import, &complaint), ERR_OK);
	CU_ASSERT_STRING_EQUAL(complaint.text, "");
	directory_import_destroy(import);
	backup_reader_close(reader);
}

static void begin_from(struct world *world, const char *path)
{
	char file[128];
	struct complaint complaint = { "" };
	world_begin_elsewhere(world);
	world_close(world);
	unlink(world_path(world, "directory.db", file));
	load(world, path);
	CU_ASSERT_EQUAL_FATAL(world_open(world, false, &complaint), ERR_OK);
	CU_ASSERT_STRING_EQUAL(complaint.text, "");
	world->index = directory_applied(world->directory);
}

static bool is_equal_file(const char *a, const char *b)
{
	static uint8_t data[2][1 << 20];
	size_t size[2];
	const char *const paths[2] = { a, b };
	for (size_t i = 0; i < 2; i++) {
		FILE *file = fopen(paths[i], "rb");
		CU_ASSERT_PTR_NOT_NULL_FATAL(file);
		size[i] = fread(data[i], 1, sizeof data[i], file);
		fclose(file);
	}
	return size[0] == size[1] && memcmp(data[0], data[1], size[0]) == 0;
}

/* All that a search gives, with briefs and places, page by page. */
static void expect_equal_searches(struct world *a, struct world *b, uint32_t slot,
                                  const char *label)
{
	struct attribute_list wanted = { 0 };
	Craton__FindReply replies[2] = { { .more = true } };
	uint8_t packed[2][4096];
	if (label)
		CHECK_EQUAL(attribute_list_set(&wanted, CKA_LABEL, label, strlen(label)), ERR_OK);
	for (uint64_t place = 0, pages = 0; replies[0].more; place = replies[0].place, pages++) {
		CU_ASSERT_EQUAL_FATAL(directory_find_in_order(a->directory, slot, &wanted, true,
		                                              place, 7, &replies[0]),
		                      ERR_OK);
		CU_ASSERT_EQUAL_FATAL(directory_find_in_order(b->directory, slot, &wanted, true,
		                                              place, 7, &replies[1]),
		                      ERR_OK);
		size_t size = craton__find_reply__get_packed_size(&replies[0]);
		CU_ASSERT_FATAL(size <= sizeof packed[0] &&
		                size == craton__find_reply__get_packed_size(&replies[1]));
		craton__find_reply__pack(&replies[0], packed[0]);
		craton__find_reply__pack(&replies[1], packed[1]);
		CU_ASSERT_EQUAL(memcmp(packed[0], packed[1], size), 0);
		CU_ASSERT(pages > 0 || replies[0].n_list > 0);
		bool more = replies[0].more;
		uint64_t last = replies[0].place;
		directory_find_release(&replies[0]);
		directory_find_release(&replies[1]);
		replies[0].more = more;
		replies[0].place = last;
	}
	attribute_list_finish(&wanted);
}

static void changes_during_an_export_are_not_in_it(void)
{
	struct world world;
	char before[128], during[128], after[128];
	begin_full(&world);
	save(&world, world_path(&world, "before", before));
	struct directory_export *export = begin_export(&world);
	for (unsigned i = 1000; i < 1100; i++)
		world_create(&world, object_make(1, i, "later", CKO_DATA, false));
	CU_ASSERT_EQUAL(world_destroy(&world, 2, 1), OUTCOME_DONE);
	CU_ASSERT_EQUAL(world_setting(&world, "minority", "serve"), OUTCOME_DONE);
	CU_ASSERT_EQUAL(world_remove(&world, 1), OUTCOME_DONE);
	save_export(export, world_path(&world, "during", during));
	CU_ASSERT(is_equal_file(before, during));
	save(&world, world_path(&world, "after", after));
	CU_ASSERT_FALSE(is_equal_file(before, after));
	world_end(&world);
}

static void searches_go_on_in_the_new_directory(void)
{
	struct world world, other;
	char file[128];
	begin_full(&world);
	save(&world, world_path(&world, "backup", file));
	begin_from(&other, file);
	for (uint32_t slot = 1; slot <= 2; slot++) {
		expect_equal_searches(&world, &other, slot, NULL);
		expect_equal_searches(&world, &other, slot, slot == 1 ? "even" : "odd");
	}
	/* a new object comes after all others, as it would have done before */
	world_create(&world, object_make(1, 5000, "next", CKO_DATA, false));
	world_create(&other, object_make(1, 5000, "next", CKO_DATA, false));
	expect_equal_searches(&world, &other, 1, NULL);
	world_end(&other);
	world_end(&world);
}

static void directory_comes_back_whole_under_another_key(void)
{
	struct world world, other;
	char first[128], second[128];
	begin_full(&world);
	save(&world, world_path(&world, "first", first));
	begin_from(&other, first);
	save(&other, world_path(&other, "second", second));
	CU_ASSERT(is_equal_file(first, second));
	CU_ASSERT_EQUAL(world_count(&other), world_count(&world));
	CU_ASSERT_EQUAL(world_slot(&other, "next"), 5);
	world_end(&other);
	world_end(&world);
}

static void limits_of_a_slot_come_back_with_their_count(void)
{
	struct world world, other;
	char path[128];
	Craton__SlotSet change = CRATON__SLOT_SET__INIT;
	Craton__Event event = CRATON__EVENT__INIT;
	change.slot = 1;
	change.objects_max = 1;
	change.sets_objects_max = change.sets_requires_login = change.requires_login = true;
	event.change_case = CRATON__EVENT__CHANGE_SLOT_SET;
	event.slot_set = &change;
	world_begin_with_slot(&world);
	world_setting(&world, SETTING_LEVEL, "3");
	world_do(&world, &event, NULL);
	world_create(&world, object_make(1, 1, "first", CKO_DATA, false));
	save(&world, world_path(&world, "backup", path));
	begin_from(&other, path);
	CU_ASSERT_TRUE(world_slot_record(&other, 1).limits.requires_login);
	CU_ASSERT_EQUAL(world_create(&other, object_make(1, 2, "second", CKO_DATA, false)),
	                OUTCOME_OVER_QUOTA);
	world_end(&other);
	world_end(&world);
}

TESTS("store: transfer", SAY(limits_of_a_slot_come_back_with_their_count),
      SAY(directory_comes_back_whole_under_another_key),
      SAY(changes_during_an_export_are_not_in_it), SAY(searches_go_on_in_the_new_directory))
