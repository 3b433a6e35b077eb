/* Records that no cluster can have written are refused, and leave nothing. */
#include "store/transfer/transfer.h"
#include "common/base/path.h"
#include "common/messages/bytes.h"
#include "tests/check.h"
#include "tests/unit/base/failing_sync.h"
#include "tests/unit/store/world.h"
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/resource.h>
#include <unistd.h>

#define INDEX 100

struct import {
	char folder[64];
	struct secret *key;
	struct directory_import *import;
	struct complaint complaint;
};

static Craton__BackupHead head_of(uint64_t index)
{
	Craton__BackupHead head = CRATON__BACKUP_HEAD__INIT;
	head.index = index;
	head.level = LEVEL_KNOWN;
	return head;
}

static enum err begin_with(struct import *import, const Craton__BackupHead *head)
{
	*import = (struct import){ .folder = "/tmp/craton-import-XXXXXX",
		                   .key = secret_create("the cluster's secret, 32 bytes..", 32) };
	CU_ASSERT_PTR_NOT_NULL_FATAL(mkdtemp(import->folder));
	return directory_import_begin(import->folder, import->key, head, &import->import,
	                              &import->complaint);
}

static void begin(struct import *import)
{
	Craton__BackupHead head = head_of(INDEX);
	CU_ASSERT_EQUAL_FATAL(begin_with(import, &head), ERR_OK);
}

/* The folder has to be empty by then. */
static void end(struct import *import)
{
	directory_import_destroy(import->import);
	secret_destroy(import->key);
	CU_ASSERT_EQUAL(rmdir(import->folder), 0);
}

/* ------------------------------------------------------------------ records */

static enum err add_setting(struct import *import, const char *name, const char *value)
{
	Craton__BackupSetting setting = CRATON__BACKUP_SETTING__INIT;
	Craton__BackupRecord record = CRATON__BACKUP_RECORD__INIT;
	setting.name = (char *)(uintptr_t)name;
	setting.value = (ProtobufCBinaryData){ strlen(value), (uint8_t *)(uintptr_t)value };
	record.content_case = CRATON__BACKUP_RECORD__CONTENT_SETTING;
	record.setting = &setting;
	return directory_import_add(import->import, &record, &import->complaint);
}

struct slot_sample {
	Craton__PinState so;
	Craton__SlotState state;
	uint8_t salt[16], mac[32];
};

static void slot_sample_init(struct slot_sample *sample, uint32_t slot)
{
	memset(sample, 0, sizeof *sample);
	craton__pin_state__init(&sample->so);
	craton__slot_state__init(&sample->state);
	sample->so.salt = (ProtobufCBinaryData){ sizeof sample->salt, sample->salt };
	sample->so.mac = (ProtobufCBinaryData){ sizeof sample->mac, sample->mac };
	sample->state.slot = slot;
	sample->state.generation = 1;
	sample->state.life = 1;
	sample->state.so = &sample->so;
}

static enum err add_slot_row(struct import *import, uint32_t slot, const Craton__SlotState *state)
{
	uint8_t packed[1000];
	Craton__BackupSlot row = CRATON__BACKUP_SLOT__INIT;
	Craton__BackupRecord record = CRATON__BACKUP_RECORD__INIT;
	row.slot = slot;
	if (state)
		row.state = (ProtobufCBinaryData){ craton__slot_state__pack(state, packed),
			                           packed };
	record.content_case = CRATON__BACKUP_RECORD__CONTENT_SLOT;
	record.slot = &row;
	return directory_import_add(import->import, &record, &import->complaint);
}

static enum err add_slot(struct import *import, uint32_t slot)
{
	struct slot_sample sample;
	slot_sample_init(&sample, slot);
	return add_slot_row(import, slot, &sample.state);
}

struct place {
	uint32_t slot;
	uint64_t version, place;
};

static enum err add_object_row(struct import *import, const struct place *place,
                               const Craton__Object *object)
{
	uint8_t packed[2000];
	Craton__BackupObject row = CRATON__BACKUP_OBJECT__INIT;
	Craton__BackupRecord record = CRATON__BACKUP_RECORD__INIT;
	row.object = (ProtobufCBinaryData){ craton__object__pack(object, packed), packed };
	row.slot = place->slot;
	row.version = place->version;
	row.place = place->place;
	record.content_case = CRATON__BACKUP_RECORD__CONTENT_OBJECT;
	record.object = &row;
	return directory_import_add(import->import, &record, &import->complaint);
}

static enum err add_object(struct import *import, unsigned number, uint32_t slot, uint64_t version,
                           uint64_t place)
{
	Craton__Object *object = object_make(slot, number, "label", CKO_SECRET_KEY, true);
	enum err err = add_object_row(import, &(struct place){ slot, version, place }, object);
	craton__object__free_unpacked(object, NULL);
	return err;
}

/* ------------------------------------------------------------------ what is refused */

static void invalid_settings_are_refused(void)
{
	static const struct {
		const char *name, *value;
	} settings[] = {
		{ "", "x" },
		{ "a name of more than sixty-four bytes, which no setting ever had, so far", "x" },
		{ "level", "two" },
		{ "level", "4000000000" },
		{ "era", "4000000000" }, /* begins above the backup's index */
		{ "era", "-1" },
		{ "certificate..0", "\1" },
		{ "guesses.1.user", "\1" },
		{ "member.1", "" },
		{ "member.1", "\1" },
	};
	struct import import;
	begin(&import);
	for (size_t i = 0; i < sizeof settings / sizeof *settings; i++)
		CU_ASSERT_EQUAL(add_setting(&import, settings[i].name, settings[i].value),
		                ERR_MALFORMED);
	CU_ASSERT_PTR_NOT_NULL(strstr(import.complaint.text, "Use another backup"));
	CU_ASSERT_EQUAL(add_setting(&import, "b", "x"), ERR_OK);
	CU_ASSERT_EQUAL(add_setting(&import, "b", "x"), ERR_MALFORMED);
	CU_ASSERT_EQUAL(add_setting(&import, "a", "x"), ERR_MALFORMED);
	end(&import);
}

static void former_domain_must_be_whole(void)
{
	/* The record has an id and five numbers. */
	struct path record = path_format("%0*d", SHA256_SIZE + 5 * 8, 0);
	struct import import;
	begin(&import);

	CHECK_EQUAL(add_setting(&import, "former-domain.1", record.text + 1), ERR_MALFORMED);
	CHECK_EQUAL(add_setting(&import, "former-domain.1", record.text), ERR_OK);
	end(&import);
}

static enum err add_renewal(struct import *import, const char *successor_name)
{
	uint8_t key[SHA256_SIZE];
	memset(key, 'k', sizeof key);
	Craton__CertificateInfo holder = CRATON__CERTIFICATE_INFO__INIT;
	holder.identity = wire_text("client:web");
	holder.key = (ProtobufCBinaryData){ sizeof key, key };
	Craton__CertificateInfo successor = holder;
	successor.identity = wire_text(successor_name);

	/* The packed record has no zero byte, so it can be passed as a text. */
	char packed[256] = "";
	Craton__Renewal renewal = CRATON__RENEWAL__INIT;
	renewal.holder = &holder;
	renewal.successor = &successor;
	craton__renewal__pack(&renewal, (uint8_t *)packed);
	return add_setting(import, "renewal.1", packed);
}

static void renewal_must_be_readable_and_keep_its_name(void)
{
	struct import import;
	begin(&import);
	CHECK_EQUAL(add_setting(&import, "renewal.1", "\1"), ERR_MALFORMED);
	CHECK_EQUAL(add_renewal(&import, "client:other"), ERR_MALFORMED);
	CHECK_EQUAL(add_renewal(&import, "client:web"), ERR_OK);
	end(&import);
}

static void invalid_slots_are_refused(void)
{
	struct import import;
	struct slot_sample sample;
	char *names[] = { "nobody" };
	begin(&import);
	CU_ASSERT_EQUAL(add_slot(&import, 0), ERR_MALFORMED);
	CU_ASSERT_EQUAL(add_slot(&import, UINT32_MAX), ERR_MALFORMED);
	slot_sample_init(&sample, 2); /* says that it is another */
	CU_ASSERT_EQUAL(add_slot_row(&import, 1, &sample.state), ERR_MALFORMED);
	slot_sample_init(&sample, 1);
	sample.state.life = 0;
	CU_ASSERT_EQUAL(add_slot_row(&import, 1, &sample.state), ERR_MALFORMED);
	sample.state.life = INDEX + 1;
	CU_ASSERT_EQUAL(add_slot_row(&import, 1, &sample.state), ERR_MALFORMED);
	slot_sample_init(&sample, 1);
	sample.state.generation = UINT64_MAX;
	CU_ASSERT_EQUAL(add_slot_row(&import, 1, &sample.state), ERR_MALFORMED);
	slot_sample_init(&sample, 1);
	sample.state.so = NULL;
	CU_ASSERT_EQUAL(add_slot_row(&import, 1, &sample.state), ERR_MALFORMED);
	slot_sample_init(&sample, 1);
	sample.state.allowed = names;
	sample.state.n_allowed = 1;
	CU_ASSERT_EQUAL(add_slot_row(&import, 1, &sample.state), ERR_MALFORMED);
	CU_ASSERT_EQUAL(add_slot(&import, 1), ERR_OK);
	CU_ASSERT_EQUAL(add_slot(&import, 1), ERR_MALFORMED);
	end(&import);
}

static void begin_with_slots(struct import *import)
{
	begin(import);
	CU_ASSERT_EQUAL(add_slot(import, 1), ERR_OK);
	CU_ASSERT_EQUAL(add_slot_row(import, 2, NULL), ERR_OK); /* was removed */
}

static void objects_in_an_invalid_place_are_refused(void)
{
	struct import import;
	begin_with_slots(&import);
	CU_ASSERT_EQUAL(add_object(&import, 1, 0, 5, 1), ERR_MALFORMED);
	CU_ASSERT_EQUAL(add_object(&import, 1, 2, 5, 1), ERR_MALFORMED);
	CU_ASSERT_EQUAL(add_object(&import, 1, 3, 5, 1), ERR_MALFORMED);
	CU_ASSERT_EQUAL(add_object(&import, 1, 1, 0, 1), ERR_MALFORMED);
	CU_ASSERT_EQUAL(add_object(&import, 1, 1, INDEX + 1, 1), ERR_MALFORMED);
	CU_ASSERT_EQUAL(add_object(&import, 1, 1, 5, 0), ERR_MALFORMED);
	CU_ASSERT_EQUAL(add_object(&import, 1, 1, 5, INT64_MAX), ERR_MALFORMED);
	CU_ASSERT_EQUAL(add_object(&import, 1, 1, 5, 2), ERR_OK);
	CU_ASSERT_EQUAL(add_object(&import, 2, 1, 5, 2), ERR_MALFORMED);
	CU_ASSERT_EQUAL(add_object(&import, 2, 1, 5, 1), ERR_MALFORMED);
	end(&import);
}

static void two_objects_of_one_id_are_refused(void)
{
	struct import import;
	begin_with_slots(&import);
	CU_ASSERT_EQUAL(add_object(&import, 1, 1, 5, 1), ERR_OK);
	CU_ASSERT_EQUAL(add_object(&import, 1, 1, 5, 2), ERR_MALFORMED);
	CU_ASSERT_PTR_NOT_NULL(strstr(import.complaint.text, "two objects of id"));
	end(&import);
}

static void invalid_objects_are_refused(void)
{
	struct import import;
	struct place place = { 1, 5, 1 };
	Craton__Object *object = object_make(1, 1, "label", CKO_SECRET_KEY, true);
	begin_with_slots(&import);
	object->slot = 2; /* of another slot than its row */
	CU_ASSERT_EQUAL(add_object_row(&import, &place, object), ERR_MALFORMED);
	object->slot = 1;
	object->id.len = ID_SIZE - 1;
	CU_ASSERT_EQUAL(add_object_row(&import, &place, object), ERR_MALFORMED);
	object->id.len = ID_SIZE;
	Craton__Attribute *first = object->attributes[0]; /* not sorted */
	object->attributes[0] = object->attributes[1];
	object->attributes[1] = first;
	CU_ASSERT_EQUAL(add_object_row(&import, &place, object), ERR_MALFORMED);
	craton__object__free_unpacked(object, NULL);
	end(&import);
}

static void backup_of_a_later_level_is_refused(void)
{
	struct import import;
	Craton__BackupHead head = head_of(INDEX);
	head.level = LEVEL_KNOWN + 1;
	CU_ASSERT_EQUAL(begin_with(&import, &head), ERR_REFUSED);
	CU_ASSERT_PTR_NOT_NULL(strstr(import.complaint.text, "use a newer version"));
	end(&import);
}

static void backup_without_a_place_in_the_log_is_refused(void)
{
	static const uint64_t indexes[] = { 0, INT64_MAX, UINT64_MAX };
	for (size_t i = 0; i < sizeof indexes / sizeof *indexes; i++) {
		struct import import;
		Craton__BackupHead head = head_of(indexes[i]);
		CU_ASSERT_EQUAL(begin_with(&import, &head), ERR_MALFORMED);
		end(&import);
	}
}

/* As on a disk that is full. */
static void failed_writing_leaves_nothing(void)
{
	struct import import;
	struct rlimit before;
	enum err err = ERR_OK;
	begin_with_slots(&import);
	void (*handler)(int) = signal(SIGXFSZ, SIG_IGN);
	getrlimit(RLIMIT_FSIZE, &before);
	setrlimit(RLIMIT_FSIZE, &(struct rlimit){ 64 << 10, before.rlim_max });
	for (unsigned i = 0; err == ERR_OK && i < 8 * INDEX; i++)
		err = add_object(&import, i, 1, 5, i + 1);
	if (err == ERR_OK)
		err = directory_import_finish(import.import, &import.complaint);
	setrlimit(RLIMIT_FSIZE, &before);
	signal(SIGXFSZ, handler);
	CU_ASSERT_EQUAL(err, ERR_IO);
	CU_ASSERT_PTR_NOT_NULL(strstr(import.complaint.text, "directory.db can't be written"));
	end(&import);
}

static bool try_finish(unsigned call)
{
	struct import import;
	char path[128];
	begin(&import);
	syncs_until_failure = call;
	bool has_failed =
		check_sync_result(directory_import_finish(import.import, &import.complaint));
	snprintf(path, sizeof path, "%s/directory.db", import.folder);
	unlink(path);
	end(&import);
	return has_failed;
}

static void import_fails_if_a_sync_fails(void)
{
	fail_each_sync(try_finish);
}

TESTS("store: import", SAY(invalid_settings_are_refused), SAY(invalid_slots_are_refused),
      SAY(objects_in_an_invalid_place_are_refused), SAY(two_objects_of_one_id_are_refused),
      SAY(invalid_objects_are_refused), SAY(backup_of_a_later_level_is_refused),
      SAY(backup_without_a_place_in_the_log_is_refused), SAY(failed_writing_leaves_nothing),
      SAY(import_fails_if_a_sync_fails), SAY(former_domain_must_be_whole),
      SAY(renewal_must_be_readable_and_keep_its_name))
