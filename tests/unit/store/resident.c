/* The directory's records of resident keys. Key N has the copies N + PUBLIC_KEY and CERTIFICATE. */
#include "store/object/resident.h"
#include "common/base/array.h"
#include "common/base/text/format.h"
#include "common/messages/bytes.h"
#include "store/audit.h"
#include "store/cluster/backup_mark.h"
#include "store/transfer/transfer.h"
#include "tests/check.h"
#include "tests/unit/store/approvers.h"
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#define PUBLIC_KEY 1000
#define CERTIFICATE 2000

static unsigned gone_objects, changed_settings;

/* The serial that new records name, and the number of their certificate. */
static char serial[17];
static unsigned certificate;

static void count_gone_object(void *context, const struct id *id)
{
	(void)context, (void)id;
	gone_objects++;
}

static void count_changed_setting(void *context)
{
	(void)context;
	changed_settings++;
}

static void set_quota(uint64_t objects_max)
{
	Craton__SlotSet change = CRATON__SLOT_SET__INIT;
	change.slot = 1;
	change.sets_objects_max = true;
	change.objects_max = objects_max;
	CHECK_EQUAL(cluster_send(ALICE, EVENT_WITH(SLOT_SET, slot_set, &change)), OUTCOME_DONE);
}

static void begin_with(const char *level, const char *approvals)
{
	static const struct directory_watch watch = { .object_gone = count_gone_object,
		                                      .setting_changed = count_changed_setting };
	cluster_renew();
	world_setting(&cluster, SETTING_LEVEL, level);
	world_setting(&cluster, "approvals", approvals);
	world_setting(&cluster, "keep-destroyed", "7d");
	set_quota(1000);

	memcpy(serial, world_slot_record(&cluster, 1).serial, sizeof serial);
	certificate = CERTIFICATE;
	directory_set_watch(cluster.directory, &watch);
	gone_objects = changed_settings = 0;
}

static void begin(void)
{
	begin_with("5", "off");
}

static void set_flag(Craton__Object *object, CK_ATTRIBUTE_TYPE type, CK_BBOOL value)
{
	object_set(object, type, &value, sizeof value);
}

static Craton__Object *make_key(unsigned number, const char *label)
{
	struct id ids[] = { id_of(number + PUBLIC_KEY), id_of(certificate) };
	ProtobufCBinaryData copies[] = { { ID_SIZE, ids[0].bytes }, { ID_SIZE, ids[1].bytes } };
	uint8_t identity[RESIDENT_IDENTITY_SIZE] = { [RESIDENT_IDENTITY_SIZE - 1] =
		                                             (uint8_t)number };
	Craton__ResidentRecord record = CRATON__RESIDENT_RECORD__INIT;
	record.identity = (ProtobufCBinaryData){ sizeof identity, identity };
	record.slot_serial = serial;
	record.uses = CKF_SIGN;
	record.copies = copies;
	record.n_copies = COUNT(copies);

	Craton__Object *key = object_make(1, number, label, CKO_PRIVATE_KEY, true);
	set_flag(key, CKA_TOKEN, true);
	set_flag(key, CKA_SENSITIVE, true);
	set_flag(key, CKA_SIGN, true);
	set_flag(key, CKA_EXTRACTABLE, false);
	set_flag(key, CKA_COPYABLE, false);
	set_flag(key, CKA_DESTROYABLE, false);

	craton__sealed__free_unpacked(key->sealed, NULL);
	key->sealed = craton__sealed__unpack(NULL, 0, NULL);
	key->sealed->kind = RESIDENT_SEAL_KIND;
	CU_ASSERT_TRUE(wire_pack(&record.base, &key->sealed->wrapped));
	return key;
}

static void add_key(Craton__KeysAttached *change, unsigned number, const char *label)
{
	Craton__AttachedKey *attached = craton__attached_key__unpack(NULL, 0, NULL);
	Craton__Object *public_key = object_make(1, number + PUBLIC_KEY, "public", CKO_PUBLIC_KEY,
	                                         false);
	Craton__Object *shared = object_make(1, certificate, "shared", CKO_CERTIFICATE, false);
	attached->key = make_key(number, label);

	bool is_added = ARRAY_APPEND(attached->copies, attached->n_copies, public_key) &&
	                ARRAY_APPEND(attached->copies, attached->n_copies, shared) &&
	                ARRAY_APPEND(change->keys, change->n_keys, attached);
	CU_ASSERT_TRUE_FATAL(is_added);
}

static Craton__KeysAttached *make_change(unsigned first, unsigned last, const char *label)
{
	Craton__KeysAttached *change = craton__keys_attached__unpack(NULL, 0, NULL);
	change->slot = 1;
	for (unsigned number = first; number <= last; number++)
		add_key(change, number, label);
	return change;
}

/* Frees `change`. */
static enum outcome send_change(Craton__KeysAttached *change)
{
	enum outcome outcome = cluster_send(ALICE,
	                                    EVENT_WITH(KEYS_ATTACHED, keys_attached, change));
	craton__keys_attached__free_unpacked(change, NULL);
	return outcome;
}

static enum outcome attach_keys(unsigned first, unsigned last)
{
	return send_change(make_change(first, last, "key"));
}

/* Detaches one key, or two unless `second` is 0. */
static enum outcome detach_keys(unsigned first, unsigned second)
{
	struct id ids[] = { id_of(first), id_of(second) };
	ProtobufCBinaryData objects[] = { { ID_SIZE, ids[0].bytes }, { ID_SIZE, ids[1].bytes } };
	Craton__KeyDetach change = CRATON__KEY_DETACH__INIT;
	change.slot = 1;
	change.objects = objects;
	change.n_objects = second ? 2 : 1;
	return cluster_send(ALICE, EVENT_WITH(KEY_DETACH, key_detach, &change));
}

static enum outcome undelete(struct holder sender, uint64_t number, bool is_slot)
{
	Craton__Undelete change = CRATON__UNDELETE__INIT;
	change.slot = 1;
	change.is_slot = is_slot;
	change.numbers = &number;
	change.n_numbers = 1;
	return cluster_send(sender, EVENT_WITH(UNDELETE, undelete, &change));
}

static size_t count_keys(struct world *world)
{
	struct resident_entry *entries;
	size_t count;
	CHECK_EQUAL(directory_resident_keys(world->directory, &entries, &count), ERR_OK);
	for (size_t i = 0; i < count; i++) {
		CHECK_EQUAL(entries[i].slot, 1);
		CU_ASSERT_TRUE(i == 0 ||
		               memcmp(entries[i - 1].id.bytes, entries[i].id.bytes, ID_SIZE) < 0);
	}

	free(entries);
	return count;
}

static unsigned count_records(const char *action, const char *detail, const char *outcome)
{
	struct audit_query query = { .chain = CRATON__AUDIT_CHAIN__AUDIT_CHANGES };
	Craton__AuditPage *page;
	unsigned count = 0;
	CU_ASSERT_EQUAL_FATAL(directory_audit_query(cluster.directory, &query, &page), ERR_OK);

	for (size_t i = 0; i < page->n_records; i++) {
		const Craton__AuditRecord *record = page->records[i];
		count += strcmp(record->action, action) == 0 &&
		         strcmp(record->detail, detail) == 0 &&
		         strcmp(record->outcome, outcome) == 0;
	}
	craton__audit_page__free_unpacked(page, NULL);
	return count;
}

#define ZEROS "00000000000000000000000000000000000000000000000000000000000000"

static void attached_keys_are_listed_in_order_without_other_objects(void)
{
	begin();
	world_create(&cluster, object_make(1, 500, "sealed", CKO_PRIVATE_KEY, true));
	CHECK_EQUAL(attach_keys(1, 9), OUTCOME_DONE);
	CHECK_EQUAL(changed_settings, 1);
	CHECK_EQUAL(world_slot_record(&cluster, 1).usage.objects, 20);

	world_reopen(&cluster);
	CHECK_EQUAL(count_keys(&cluster), 9);
}

static void attaching_and_detaching_are_audited_and_need_a_backup(void)
{
	struct backup_mark mark;
	begin();
	attach_keys(7, 7);
	attach_keys(7, 7);
	detach_keys(7, 0);
	CHECK_EQUAL(directory_backup_mark(cluster.directory, &mark), ERR_OK);
	CHECK_EQUAL(mark.change_index, cluster.index);

	detach_keys(7, 0);
	CHECK_EQUAL(count_records("key.attach", "class=private-key identity=" ZEROS "07", "ok"), 1);
	CHECK_EQUAL(count_records("key.detach", "class=private-key identity=" ZEROS "07", "ok"), 1);
	CHECK_EQUAL(count_records("object.create", "class=certificate with=key.attach", "ok"), 1);
	CHECK_EQUAL(count_records("object.destroy", "class=public-key with=key.detach", "ok"), 1);
	CHECK_EQUAL(count_records("key.detach", "", "not-found"), 1);
}

static void quota_admits_all_keys_of_an_event_or_none(void)
{
	begin();
	set_quota(5);
	CHECK_EQUAL(attach_keys(1, 3), OUTCOME_OVER_QUOTA);
	CHECK_EQUAL(world_count(&cluster), 0);
	CHECK_EQUAL(attach_keys(1, 2), OUTCOME_DONE);
	CHECK_EQUAL(attach_keys(1, 2), OUTCOME_DONE);

	CHECK_EQUAL(detach_keys(1, 2), OUTCOME_DONE);
	CHECK_EQUAL(world_slot_record(&cluster, 1).usage.objects, 0);
	CHECK_EQUAL(world_slot_record(&cluster, 1).usage.bytes, 0);
}

static void shared_copy_goes_with_its_last_key(void)
{
	begin();
	attach_keys(1, 2);
	CHECK_EQUAL(detach_keys(1, 0), OUTCOME_DONE);
	CHECK_EQUAL(world_find(&cluster, 1, "shared", true), 1);
	CHECK_EQUAL(gone_objects, 2);
	CHECK_EQUAL(changed_settings, 2);

	CHECK_EQUAL(detach_keys(2, 0), OUTCOME_DONE);
	CHECK_EQUAL(world_count(&cluster), 0);
	world_reopen(&cluster);
}

static void detach_removes_nothing_if_one_object_is_no_resident_key(void)
{
	begin();
	attach_keys(1, 1);
	world_create(&cluster, object_make(1, 500, "sealed", CKO_PRIVATE_KEY, true));
	CHECK_EQUAL(detach_keys(1, 500), OUTCOME_NOT_FOUND);
	CHECK_EQUAL(detach_keys(1, 1), OUTCOME_MALFORMED);
	CHECK_EQUAL(attach_keys(499, 500), OUTCOME_CONFLICT);
	CHECK_EQUAL(world_count(&cluster), 4);
}

static void attaching_again_brings_back_only_the_copies_of_the_record(void)
{
	begin();
	attach_keys(1, 1);
	CHECK_EQUAL(world_destroy(&cluster, 1, 1 + PUBLIC_KEY), OUTCOME_DONE);
	uint64_t destroyed = cluster.index;

	certificate++;
	CHECK_EQUAL(send_change(make_change(1, 1, "renamed")), OUTCOME_DONE);
	CHECK_EQUAL(world_find(&cluster, 1, "key", true), 1);
	CHECK_EQUAL(world_count(&cluster), 3);
	CHECK_EQUAL(undelete(ALICE, destroyed, false), OUTCOME_CONFLICT);

	CHECK_EQUAL(world_destroy(&cluster, 1, 1 + PUBLIC_KEY), OUTCOME_DONE);
	CHECK_EQUAL(detach_keys(1, 0), OUTCOME_DONE);
	CHECK_EQUAL(world_count(&cluster), 0);
	world_reopen(&cluster);
}

static void only_the_present_life_of_a_slot_has_keys(void)
{
	begin();
	attach_keys(1, 2);
	Craton__KeysAttached *late = make_change(3, 3, "key");
	late->life = world_slot_record(&cluster, 1).life;
	CHECK_EQUAL(world_init_token(&cluster, 1), OUTCOME_DONE);
	uint64_t first_life = cluster.index;
	CHECK_EQUAL(send_change(late), OUTCOME_STALE);
	CHECK_EQUAL(count_keys(&cluster), 0);

	CHECK_EQUAL(attach_keys(1, 1), OUTCOME_DONE);
	CHECK_EQUAL(cluster_remove_slot(ALICE, 1), OUTCOME_DONE);
	CHECK_EQUAL(count_keys(&cluster), 0);
	CHECK_EQUAL(attach_keys(1, 1), OUTCOME_NOT_FOUND);
	CHECK_EQUAL(detach_keys(1, 0), OUTCOME_NOT_FOUND);

	CHECK_EQUAL(undelete(ALICE, first_life, true), OUTCOME_DONE);
	CHECK_EQUAL(changed_settings, 5);
	world_reopen(&cluster);
	CHECK_EQUAL(count_keys(&cluster), 2);
}

static void short_identity_or_id_is_refused(void)
{
	begin();
	Craton__KeysAttached *change = make_change(1, 1, "key");
	ProtobufCBinaryData *packed = &change->keys[0]->key->sealed->wrapped;
	Craton__ResidentRecord *record = craton__resident_record__unpack(NULL, packed->len,
	                                                                 packed->data);
	record->identity.len--;
	packed->len = craton__resident_record__pack(record, packed->data);
	craton__resident_record__free_unpacked(record, NULL);
	CHECK_EQUAL(send_change(change), OUTCOME_MALFORMED);
	CHECK_EQUAL(attach_keys(1, 1), OUTCOME_DONE);

	struct id id = id_of(1);
	Craton__KeyDetach detach = CRATON__KEY_DETACH__INIT;
	detach.slot = 1;
	detach.objects = &(ProtobufCBinaryData){ ID_SIZE - 1, id.bytes };
	detach.n_objects = 1;
	CHECK_EQUAL(cluster_send(ALICE, EVENT_WITH(KEY_DETACH, key_detach, &detach)),
	            OUTCOME_MALFORMED);
	CHECK_EQUAL(detach_keys(1, 0), OUTCOME_DONE);
}

static void invalid_attachment_changes_nothing(void)
{
	begin_with("4", "off");
	CHECK_EQUAL(attach_keys(1, 1), OUTCOME_MALFORMED);
	begin();
	CHECK_EQUAL(attach_keys(1, 0), OUTCOME_MALFORMED);
	CHECK_EQUAL(attach_keys(1, ATTACH_KEYS_MAX + 1), OUTCOME_MALFORMED);

	enum { CHANGE_COUNT = 6 };
	Craton__KeysAttached *changes[CHANGE_COUNT];
	for (size_t i = 0; i < CHANGE_COUNT; i++)
		changes[i] = make_change(1, 2, "key");
	changes[0]->keys[1]->key->slot = 2;
	changes[1]->keys[1]->key->sealed->kind = 1;
	changes[2]->keys[1]->key->sealed->wrapped.len--;
	changes[3]->keys[1]->copies[0]->slot = 2;
	changes[4]->keys[1]->copies[0]->id.data[0] ^= 1;
	object_set(changes[5]->keys[1]->copies[0], CKA_CLASS, (uint8_t[8]){ CKO_SECRET_KEY }, 8);
	for (size_t i = 0; i < CHANGE_COUNT; i++)
		CHECK_EQUAL(send_change(changes[i]), OUTCOME_MALFORMED);

	serial[0] ^= 1;
	CHECK_EQUAL(attach_keys(1, 1), OUTCOME_MALFORMED);
	CHECK_EQUAL(world_count(&cluster), 0);
}

static void no_event_gives_a_key_weaker_attributes(void)
{
	static const struct {
		CK_ATTRIBUTE_TYPE type;
		bool value;
	} weaker[] = { { CKA_PRIVATE, false }, { CKA_SENSITIVE, false },
		       { CKA_TOKEN, false },   { CKA_EXTRACTABLE, true },
		       { CKA_COPYABLE, true }, { CKA_DESTROYABLE, true },
		       { CKA_WRAP, true },     { CKA_DECRYPT, true } };
	begin();
	attach_keys(1, 1);
	uint64_t version = cluster.index;

	for (size_t i = 0; i < COUNT(weaker); i++) {
		Craton__KeysAttached *change = make_change(2, 2, "key");
		set_flag(change->keys[0]->key, weaker[i].type, weaker[i].value);
		CHECK_EQUAL(send_change(change), OUTCOME_MALFORMED);

		Craton__Object *key = make_key(1, "key");
		set_flag(key, weaker[i].type, weaker[i].value);
		CHECK_EQUAL(world_update(&cluster, key, version), OUTCOME_MALFORMED);
	}
	CHECK_EQUAL(world_update(&cluster, make_key(1, "renamed"), version), OUTCOME_DONE);
	CHECK_EQUAL(count_keys(&cluster), 1);
}

static void events_of_ordinary_objects_leave_the_records_alone(void)
{
	begin();
	CHECK_EQUAL(world_create(&cluster, make_key(1, "key")), OUTCOME_MALFORMED);
	world_create(&cluster, object_make(1, 2, "sealed", CKO_PRIVATE_KEY, true));
	CHECK_EQUAL(world_update(&cluster, make_key(2, "key"), cluster.index), OUTCOME_MALFORMED);

	attach_keys(1, 1);
	uint64_t version = cluster.index;
	Craton__Object *sealed = object_make(1, 1, "key", CKO_PRIVATE_KEY, true);
	CHECK_EQUAL(world_update(&cluster, sealed, version), OUTCOME_MALFORMED);
	serial[0] ^= 1;
	CHECK_EQUAL(world_update(&cluster, make_key(1, "key"), version), OUTCOME_MALFORMED);
	CHECK_EQUAL(world_destroy(&cluster, 1, 1), OUTCOME_MALFORMED);
	CHECK_EQUAL(count_keys(&cluster), 1);
}

static void attaching_needs_votes_for_exactly_these_keys_and_detaching_needs_none(void)
{
	begin_with("5", "2");
	CHECK_EQUAL(attach_keys(1, 2), OUTCOME_WAITS);
	CU_ASSERT_STRING_EQUAL(
		cluster_get_words(cluster_waiting),
		"attach resident keys to slot 1 \"craton\": \"key\" with the identity " ZEROS
		"01, \"key\" with the identity " ZEROS "02");
	CHECK_EQUAL(cluster_vote(BOB, cluster_waiting), OUTCOME_DONE);
	CHECK_EQUAL(attach_keys(2, 3), OUTCOME_WAITS);

	Craton__KeysAttached *reversed = make_change(2, 2, "key");
	add_key(reversed, 1, "key");
	cluster_node = "b";
	CHECK_EQUAL(send_change(reversed), OUTCOME_DONE);
	CHECK_EQUAL(detach_keys(1, 2), OUTCOME_DONE);
	CHECK_EQUAL(attach_keys(1, 2), OUTCOME_WAITS);
}

static void act_names_the_most_keys_with_any_labels(void)
{
	static const struct {
		char byte;
		size_t size;
	} labels[] = { { '"', AUDIT_WORD_SIZE - 1 }, { '\n', 999 }, { 'x', 0 } };

	for (size_t i = 0; i < COUNT(labels); i++) {
		char label[1000] = "";
		memset(label, labels[i].byte, labels[i].size);
		begin_with("5", "2");
		CHECK_EQUAL(send_change(make_change(1, ATTACH_KEYS_MAX, label)), OUTCOME_WAITS);

		const char *words = cluster_get_words(cluster_waiting);
		CU_ASSERT_PTR_NULL(strchr(words, '\n'));
		for (unsigned number = 1; number <= ATTACH_KEYS_MAX; number++) {
			uint8_t identity[RESIDENT_IDENTITY_SIZE] = { [RESIDENT_IDENTITY_SIZE - 1] =
				                                             (uint8_t)number };
			CU_ASSERT_PTR_NOT_NULL(
				strstr(words, hex_format(identity, sizeof identity).text));
		}

		CHECK_EQUAL(cluster_vote(BOB, cluster_waiting), OUTCOME_DONE);
		CHECK_EQUAL(send_change(make_change(1, ATTACH_KEYS_MAX, label)), OUTCOME_DONE);
	}
}

static void snapshot_has_the_records(void)
{
	struct world other;
	char path[128];
	begin();
	attach_keys(1, 3);
	world_begin(&other);

	world_path(&cluster, "copy", path);
	CHECK_EQUAL(directory_machine.snapshot(cluster.directory, path, &other.index), ERR_OK);
	CHECK_EQUAL(directory_machine.restore(other.directory, path, other.index), ERR_OK);
	CHECK_EQUAL(count_keys(&other), 3);
	world_end(&other);
}

static void import_cluster(const struct world *into)
{
	struct directory_export *export;
	struct directory_import *import;
	const Craton__BackupRecord *record;
	CU_ASSERT_EQUAL_FATAL(directory_export_begin(cluster.directory, &export, NULL), ERR_OK);
	CU_ASSERT_EQUAL_FATAL(directory_import_begin(into->folder, into->key,
	                                             directory_export_head(export), &import, NULL),
	                      ERR_OK);

	while (directory_export_next(export, &record, NULL) == ERR_OK && record)
		CHECK_EQUAL(directory_import_add(import, record, NULL), ERR_OK);
	CHECK_EQUAL(directory_import_finish(import, NULL), ERR_OK);

	directory_import_destroy(import);
	directory_export_end(export);
}

static void backup_has_the_records(void)
{
	struct world other;
	char path[128];
	begin();
	attach_keys(1, 3);
	world_begin_elsewhere(&other);
	world_close(&other);
	CHECK_EQUAL(unlink(world_path(&other, "directory.db", path)), 0);

	import_cluster(&other);
	world_reopen(&other);
	CHECK_EQUAL(count_keys(&other), 3);
	world_end(&other);
}

TESTS_WITH("store: resident", NULL, cluster_end,
           SAY(attached_keys_are_listed_in_order_without_other_objects),
           SAY(attaching_and_detaching_are_audited_and_need_a_backup),
           SAY(quota_admits_all_keys_of_an_event_or_none), SAY(shared_copy_goes_with_its_last_key),
           SAY(detach_removes_nothing_if_one_object_is_no_resident_key),
           SAY(attaching_again_brings_back_only_the_copies_of_the_record),
           SAY(only_the_present_life_of_a_slot_has_keys), SAY(invalid_attachment_changes_nothing),
           SAY(no_event_gives_a_key_weaker_attributes),
           SAY(events_of_ordinary_objects_leave_the_records_alone),
           SAY(attaching_needs_votes_for_exactly_these_keys_and_detaching_needs_none),
           SAY(act_names_the_most_keys_with_any_labels), SAY(snapshot_has_the_records),
           SAY(backup_has_the_records), SAY(short_identity_or_id_is_refused))
