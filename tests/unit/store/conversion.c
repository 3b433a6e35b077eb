/* The conversion of a directory to a new domain. Seals and verifiers are plain texts here, so that
 * a search of the file finds any that is left. Reopening a directory checks all its rows. */
#include "store/transfer/conversion.h"
#include "common/messages/bytes.h"
#include "store/audit.h"
#include "store/cluster/backup_mark.h"
#include "store/object/destroyed_private.h"
#include "store/slot/pending_pin.h"
#include "store/transfer/refounding.h"
#include "store/transfer/transfer.h"
#include "tests/check.h"
#include "tests/unit/store/world.h"
#include <stdio.h>
#include <unistd.h>

#define OLD_DOMAIN "11111111111111111111111111111111"
#define OLD_SEAL "sealed under the old domain"
#define NEW_SEAL "sealed under the new domain, with more bytes"
#define NEW_MAC 0xee

static struct world world;
static struct refounding refounding;
static struct complaint complaint;

/* The callback fails after this number of seals. */
static unsigned seals_left;

static Craton__Sealed *make_seal(const char *text)
{
	Craton__Sealed *sealed = malloc(sizeof *sealed);
	if (!sealed)
		abort();

	craton__sealed__init(sealed);
	sealed->kind = 1;
	CU_ASSERT(wire_set_bytes(&sealed->wrapped, text, strlen(text)));
	return sealed;
}

static Craton__Object *make_key(uint32_t slot, unsigned number)
{
	Craton__Object *key = object_make(slot, number, "key", CKO_SECRET_KEY, true);
	key->sealed = make_seal(OLD_SEAL);
	return key;
}

static void create_keys(uint32_t slot, unsigned first, unsigned count)
{
	for (unsigned i = 0; i < count; i++)
		CHECK_EQUAL(world_create(&world, make_key(slot, first - i)), OUTCOME_DONE);
}

static enum err seal_again(void *context, const Craton__Object *object, enum sealed_state state,
                           Craton__Sealed **out, struct complaint *reason)
{
	(void)context;
	(void)state;
	CU_ASSERT_PTR_NOT_NULL(object->sealed);
	if (!seals_left)
		return complain(reason, ERR_NOT_FOUND, "the token cannot open it");

	seals_left--;
	*out = make_seal(NEW_SEAL);
	return ERR_OK;
}

/* Slot 1 keeps its SO PIN and gets another user PIN. All other PINs are left. */
static enum err choose_pin(void *context, const struct slot_record *slot, Craton__Role role,
                           struct converted_pin *out, struct complaint *reason)
{
	(void)context;
	(void)reason;
	memset(out->verifier.mac, NEW_MAC, sizeof out->verifier.mac);
	if (slot->slot == 1)
		out->fate = role == CRATON__ROLE__ROLE_SO ? PIN_FATE_KEPT : PIN_FATE_REPLACED;
	return ERR_OK;
}

/* The file as the last conversion has left it. The next start would wipe its free space anyway. */
static struct {
	char data[1 << 20];
	size_t size;
} converted;

static void reopen_and_keep_file(void)
{
	char path[128];
	struct complaint unused;
	world_close(&world);
	CHECK_EQUAL(access(world_path(&world, "directory.db-wal", path), F_OK), -1);

	FILE *file = fopen(world_path(&world, "directory.db", path), "rb");
	if (!file)
		abort();
	converted.size = fread(converted.data, 1, sizeof converted.data, file);
	CU_ASSERT(feof(file));
	fclose(file);

	CU_ASSERT_EQUAL_FATAL(world_open(&world, false, &unused), ERR_OK);
}

/* The id of the new domain consists of `digit`. */
static enum err convert_to(char digit)
{
	static struct conversion conversion = { .term = 7,
		                                .seal_object = seal_again,
		                                .convert_pin = choose_pin };
	static Craton__Member self = CRATON__MEMBER__INIT;
	memset(conversion.domain, digit, sizeof conversion.domain);
	self.id = 1;
	self.name = wire_text("a");
	self.address = wire_text("h:1");

	struct directory_place last = directory_last_place(world.directory);
	refounding_begin(&refounding, &last, clock_wall_us());
	refounding.self = &self;
	refounding.caller = 17;
	refounding.conversion = &conversion;

	uint64_t id;
	enum err err = directory_refound(world.directory, &refounding, &id, &complaint);
	reopen_and_keep_file();
	world.index = directory_applied(world.directory);
	return err;
}

static void begin_at_level(const char *level)
{
	world_begin_with_slot(&world);
	world.time_ms = clock_wall_ms();
	seals_left = 1000;

	/* Some builds of SQLite wipe deleted rows by default, which would hide a fault. */
	CU_ASSERT(database_exec(&world.directory->writer, "PRAGMA secure_delete = OFF"));
	world_setting(&world, SETTING_LEVEL, level);
	world_setting(&world, SETTING_DOMAIN, OLD_DOMAIN);
	create_keys(1, 100, 3);
	world_create(&world, object_make(1, 200, "certificate", CKO_CERTIFICATE, false));
}

/* Slot 1 has two live keys and a destroyed one. Slot 2 was removed with four keys, and slot 3 was
 * erased with five. */
static void begin_with_all_states(void)
{
	begin_at_level("5");
	world_setting(&world, "keep-destroyed", "7d");
	CHECK_EQUAL(world_destroy(&world, 1, 99), OUTCOME_DONE);
	create_keys(world_slot(&world, "removed"), 100, 4);
	create_keys(world_slot(&world, "erased"), 100, 5);
	CHECK_EQUAL(world_remove(&world, 2), OUTCOME_DONE);
	CHECK_EQUAL(world_init_token(&world, 3), OUTCOME_DONE);
}

static bool does_file_contain(const char *text)
{
	return memmem(converted.data, converted.size, text, strlen(text)) != NULL;
}

/* ---- objects */

static void walk_counts_the_objects_that_are_converted(void)
{
	struct sealed_counts counts;
	begin_with_all_states();
	struct hash_text digest = world_digest(&world);

	CHECK_EQUAL(directory_count_sealed(world.directory, &counts, &complaint), ERR_OK);
	CHECK_EQUAL(counts.by_state[SEALED_LIVE], 2);
	CHECK_EQUAL(counts.by_state[SEALED_DESTROYED], 1);
	CHECK_EQUAL(counts.by_state[SEALED_IN_DESTROYED_SLOT], 9);
	CU_ASSERT_STRING_EQUAL(world_digest(&world).text, digest.text);

	seals_left = (unsigned)counts.total;
	CHECK_EQUAL(convert_to('2'), ERR_OK);
	CHECK_EQUAL(seals_left, 0);
	world_end(&world);
}

static void create_pair_with_session_key(void)
{
	Craton__Object *stored = object_make(1, 300, "public", CKO_PUBLIC_KEY, false);
	Craton__ObjectCreated change = CRATON__OBJECT_CREATED__INIT;
	change.objects = &stored;
	change.n_objects = 1;
	change.carried = make_key(1, 301);

	Craton__Event event = CRATON__EVENT__INIT;
	event.change_case = CRATON__EVENT__CHANGE_OBJECT_CREATED;
	event.object_created = &change;
	CHECK_EQUAL(world_do(&world, &event, NULL), OUTCOME_DONE);
	craton__object__free_unpacked(stored, NULL);
	craton__object__free_unpacked(change.carried, NULL);
}

static void no_old_seal_stays_in_the_file(void)
{
	begin_with_all_states();
	create_keys(1, 1000, 200);
	create_pair_with_session_key();
	CHECK_EQUAL(world_setting(&world, SETTING_TOKEN "2", OLD_SEAL), OUTCOME_DONE);

	CHECK_EQUAL(convert_to('2'), ERR_OK);
	CU_ASSERT(does_file_contain(NEW_SEAL));
	CU_ASSERT_FALSE(does_file_contain(OLD_SEAL));
	world_end(&world);
}

static void directory_of_each_level_is_converted(void)
{
	for (unsigned level = LEVEL_FIRST; level <= LEVEL_KNOWN; level++) {
		struct sealed_counts counts;
		begin_at_level((char[]){ (char)('0' + level), '\0' });
		CHECK_EQUAL(directory_count_sealed(world.directory, &counts, &complaint), ERR_OK);
		CHECK_EQUAL(counts.total, 3);

		CHECK_EQUAL(convert_to('2'), ERR_OK);
		CU_ASSERT_FALSE(does_file_contain(OLD_SEAL));
		CHECK_EQUAL(world_find(&world, 1, "key", true), 3);
		world_end(&world);
	}
}

/* Appends all that a backup has of the stored objects, except for their seals. */
static void export_without_seals(struct buf *out)
{
	struct directory_export *export;
	const Craton__BackupRecord *record;
	buf_init(out, 1 << 20);
	CHECK_EQUAL(directory_export_begin(world.directory, &export, &complaint), ERR_OK);

	while (directory_export_next(export, &record, &complaint) == ERR_OK && record) {
		if (record->content_case != CRATON__BACKUP_RECORD__CONTENT_OBJECT)
			continue;

		Craton__BackupObject row = *record->object;
		Craton__Object *object = craton__object__unpack(NULL, row.object.len,
		                                                row.object.data);
		Craton__Object bare = *object;
		bare.sealed = NULL;
		row.object.len = 0;
		CU_ASSERT(wire_pack_into(&row.base, out) && wire_pack_into(&bare.base, out));
		craton__object__free_unpacked(object, NULL);
	}
	directory_export_end(export);
}

static void objects_keep_order_version_and_history(void)
{
	struct buf before, after;
	begin_with_all_states();
	export_without_seals(&before);
	CHECK_EQUAL(convert_to('2'), ERR_OK);
	export_without_seals(&after);

	CU_ASSERT(before.size > 1000);
	CU_ASSERT_EQUAL_FATAL(after.size, before.size);
	CHECK_EQUAL(memcmp(after.data, before.data, before.size), 0);
	buf_finish(&before);
	buf_finish(&after);
	world_end(&world);
}

static void failed_seal_at_any_object_changes_nothing(void)
{
	begin_with_all_states();
	struct hash_text digest = world_digest(&world);
	for (unsigned good = 0; good < 12; good++) {
		seals_left = good;
		CHECK_EQUAL(convert_to('2'), ERR_NOT_FOUND);
		CU_ASSERT_STRING_EQUAL(complaint.text, "the token cannot open it");
		CU_ASSERT_STRING_EQUAL(world_digest(&world).text, digest.text);
	}
	world_end(&world);
}

/* ---- slots */

/* Returns the bytes that the slot uses. */
static uint64_t set_byte_quota(uint32_t slot)
{
	Craton__SlotSet change = CRATON__SLOT_SET__INIT;
	change.slot = slot;
	change.sets_bytes_max = true;
	change.bytes_max = 1;

	Craton__Event event = CRATON__EVENT__INIT;
	event.change_case = CRATON__EVENT__CHANGE_SLOT_SET;
	event.slot_set = &change;
	CHECK_EQUAL(world_do(&world, &event, NULL), OUTCOME_DONE);
	return world_slot_record(&world, slot).usage.bytes;
}

static void quotas_count_the_new_seals(void)
{
	const uint64_t growth = sizeof NEW_SEAL - sizeof OLD_SEAL;
	begin_with_all_states();
	uint64_t first = set_byte_quota(1), erased = set_byte_quota(3);

	CHECK_EQUAL(convert_to('2'), ERR_OK);
	CHECK_EQUAL(world_slot_record(&world, 1).usage.bytes, first + 3 * growth);
	CHECK_EQUAL(world_slot_record(&world, 3).usage.bytes, erased + 5 * growth);
	world_end(&world);
}

static void check_pins_are_pending(uint64_t number)
{
	Craton__Destroyed *kept;
	struct slot_record slot;
	CU_ASSERT_EQUAL_FATAL(destroyed_read(&world.directory->writer, number, &kept), ERR_OK);
	CU_ASSERT(slot_unpack(kept->slot_state.data, kept->slot_state.len, &slot, NULL));
	CU_ASSERT(pin_is_pending(&slot.so));
	CU_ASSERT(pin_is_pending(&slot.user));
	craton__destroyed__free_unpacked(kept, NULL);
}

static void no_old_pin_or_login_stays_valid(void)
{
	begin_with_all_states();
	uint64_t erasure = world.index;
	CHECK_EQUAL(convert_to('2'), ERR_OK);

	struct slot_record slot = world_slot_record(&world, 1);
	CHECK_EQUAL(slot.so.mac[0], NEW_MAC);
	CHECK_EQUAL(slot.user.mac[0], NEW_MAC);
	CHECK_EQUAL(slot.so_logins, refounding.era);
	CHECK_EQUAL(slot.user_logins, refounding.era);

	slot = world_slot_record(&world, 3);
	CU_ASSERT(pin_is_pending(&slot.so));
	CU_ASSERT_FALSE(slot.user.is_set);
	check_pins_are_pending(erasure - 1);
	check_pins_are_pending(erasure);
	world_end(&world);
}

/* ---- the cluster's records */

static enum err check_spare(void *count, const char *name, void *record)
{
	Craton__SpareToken *spare = record;
	CU_ASSERT_STRING_EQUAL(spare->name, "safe");
	CU_ASSERT(spare->needs_enrolment);
	CHECK_EQUAL(spare->passed_ms, 0);
	(void)name;

	++*(unsigned *)count;
	craton__spare_token__free_unpacked(spare, NULL);
	return ERR_OK;
}

static void old_backups_and_spares_do_not_count(void)
{
	begin_at_level("5");
	world_setting(&world, SETTING_BACKUP, "1000");

	/* This is a packed SpareToken with a name and a passed check. */
	world_setting(&world, SETTING_SPARE "safe", "\012\004safe\050\001");
	world_setting(&world, SETTING_SPARE "removed", "");
	CHECK_EQUAL(convert_to('2'), ERR_OK);

	struct backup_mark mark;
	CHECK_EQUAL(directory_backup_mark(world.directory, &mark), ERR_OK);
	CHECK_EQUAL(mark.first_index, refounding.era);
	CHECK_EQUAL(mark.change_index, refounding.era);
	CHECK_EQUAL(directory_find_setting(world.directory, SETTING_BACKUP), ERR_NOT_FOUND);

	unsigned count = 0;
	CHECK_EQUAL(directory_records(world.directory, SETTING_SPARE, check_spare, &count), ERR_OK);
	CHECK_EQUAL(count, 1);
	world_end(&world);
}

static void former_domains_are_listed_and_never_reused(void)
{
	begin_at_level("5");
	uint64_t index = world.index;
	CHECK_EQUAL(convert_to('1'), ERR_REFUSED);
	CHECK_EQUAL(convert_to('2'), ERR_OK);
	CHECK_EQUAL(convert_to('1'), ERR_REFUSED);
	CHECK_EQUAL(convert_to('3'), ERR_OK);

	struct former_domains domains;
	CHECK_EQUAL(directory_former_domains(world.directory, &domains), ERR_OK);
	CU_ASSERT_EQUAL_FATAL(domains.count, 2);
	CU_ASSERT_PTR_EQUAL(former_domains_find(&domains, (const uint8_t *)OLD_DOMAIN),
	                    domains.list);
	CHECK_EQUAL(domains.list[0].index, index);
	CHECK_EQUAL(domains.list[0].term, 7);
	CHECK_EQUAL(domains.list[1].id[0], '2');
	CHECK_EQUAL(domains.list[1].era, domains.list[0].next_era);
	CHECK_EQUAL(domains.list[1].next_era, refounding.era);
	CHECK_EQUAL(domains.list[1].replaced_ms, refounding.now_ms);

	struct bytes only_id = { OLD_DOMAIN, SHA256_SIZE };
	CHECK_EQUAL(former_domains_add_setting(&domains, SETTING_DOMAIN, &only_id), ERR_OK);
	CHECK_EQUAL(former_domains_add_setting(&domains, SETTING_FORMER_DOMAIN "1", &only_id),
	            ERR_MALFORMED);
	former_domains_finish(&domains);
	world_end(&world);
}

static void audit_trail_names_domains_caller_and_pins(void)
{
	Craton__AuditPage *page;
	begin_with_all_states();
	CHECK_EQUAL(convert_to('2'), ERR_OK);
	CU_ASSERT_EQUAL_FATAL(
		directory_audit_query(world.directory, &(struct audit_query){ .after = 0 }, &page),
		ERR_OK);

	Craton__AuditRecord **last = page->records + page->n_records - 4;
	CU_ASSERT_STRING_EQUAL(last[0]->action, "cluster.recover");
	CU_ASSERT_STRING_EQUAL(last[1]->detail, "so=kept user=replaced");
	CU_ASSERT_STRING_EQUAL(last[2]->detail, "so=left user=none");
	CHECK_EQUAL(last[2]->slot, 3);
	CU_ASSERT_STRING_EQUAL(last[3]->action, "domain.replace");
	CU_ASSERT_STRING_EQUAL(last[3]->client, "uid:17");
	CU_ASSERT_STRING_EQUAL(
		last[3]->detail,
		"old=3131313131313131313131313131313131313131313131313131313131313131 "
		"new=3232323232323232323232323232323232323232323232323232323232323232 "
		"objects=12 pins-left=1 pins-kept=1 pins-replaced=1");
	craton__audit_page__free_unpacked(page, NULL);
	world_end(&world);
}

TESTS("store: conversion", SAY(walk_counts_the_objects_that_are_converted),
      SAY(no_old_seal_stays_in_the_file), SAY(directory_of_each_level_is_converted),
      SAY(objects_keep_order_version_and_history), SAY(failed_seal_at_any_object_changes_nothing),
      SAY(quotas_count_the_new_seals), SAY(no_old_pin_or_login_stays_valid),
      SAY(old_backups_and_spares_do_not_count), SAY(former_domains_are_listed_and_never_reused),
      SAY(audit_trail_names_domains_caller_and_pins))
