/* The slot that `cratond extract` loads from a backup. */
#include "tests/check.h"
#include "tests/unit/commands/scratch.h"
#include "tools/commands/extract/extract_private.h"
#include <fcntl.h>
#include <unistd.h>

static uint8_t verified_hash[SHA256_SIZE];

/* Stands for a token that has verified the file with the hash `verified_hash`. */
__typeof__(backup_verify) __wrap_backup_verify;
enum err __wrap_backup_verify(struct domain *domain, int fd, const char *name,
                              uint8_t hash[SHA256_SIZE], struct complaint *complaint)
{
	(void)domain, (void)fd, (void)name, (void)complaint;
	memcpy(hash, verified_hash, SHA256_SIZE);
	return ERR_OK;
}

static void add_slot(struct backup_writer *writer, uint32_t id, char *label)
{
	uint8_t state = 0;
	Craton__BackupSlot slot = CRATON__BACKUP_SLOT__INIT;
	slot.slot = id;
	slot.label = label;
	slot.state = (ProtobufCBinaryData){ sizeof state, &state };

	Craton__BackupRecord record = CRATON__BACKUP_RECORD__INIT;
	record.content_case = CRATON__BACKUP_RECORD__CONTENT_SLOT;
	record.slot = &slot;
	CHECK_EQUAL(backup_writer_add(writer, &record, &scratch_complaint), ERR_OK);
}

static void add_object(struct backup_writer *writer, uint32_t named_slot, size_t id_size)
{
	uint8_t id[ID_SIZE] = { 1 }, packed[64];
	Craton__Object object = CRATON__OBJECT__INIT;
	object.slot = named_slot;
	object.id = (ProtobufCBinaryData){ id_size, id };

	Craton__BackupObject entry = CRATON__BACKUP_OBJECT__INIT;
	entry.slot = 1;
	entry.object = (ProtobufCBinaryData){ craton__object__pack(&object, packed), packed };

	Craton__BackupRecord record = CRATON__BACKUP_RECORD__INIT;
	record.content_case = CRATON__BACKUP_RECORD__CONTENT_OBJECT;
	record.object = &entry;
	CHECK_EQUAL(backup_writer_add(writer, &record, &scratch_complaint), ERR_OK);
}

/* Slot 1 has the label "ca" and one object, which names `named_slot`. Slot 2 has the label "1". */
static void write_backup(uint32_t named_slot, size_t id_size)
{
	const uint8_t mac[SHA256_SIZE] = { 0 };
	struct backup_writer *writer = NULL;
	Craton__BackupHead head = CRATON__BACKUP_HEAD__INIT;
	head.slots = 2;
	head.objects = 1;

	int fd = open("backup", O_RDWR | O_CREAT | O_TRUNC | O_CLOEXEC, 0600);
	CU_ASSERT_EQUAL_FATAL(backup_writer_begin(fd, "backup", &head, &writer, &scratch_complaint),
	                      ERR_OK);
	add_slot(writer, 1, "ca");
	add_slot(writer, 2, "1");
	add_object(writer, named_slot, id_size);

	CHECK_EQUAL(backup_writer_close(writer, verified_hash, &scratch_complaint), ERR_OK);
	CHECK_EQUAL(backup_writer_seal(writer, mac, &scratch_complaint), ERR_OK);
	backup_writer_destroy(writer);
	close(fd);
}

static enum err load_slot(const char *name)
{
	const struct options options = { .slot = name, .restore.backup = "backup" };

	/* Only backup_verify would read the domain. */
	struct extraction task = { .options = &options, .domain = (struct domain *)verified_hash };
	CU_ASSERT_EQUAL_FATAL(backup_open("backup", &task.backup_fd, &task.complaint), ERR_OK);

	enum err err = extract_load_slot(&task);
	if (err == ERR_OK)
		CHECK_EQUAL(task.slot.object_count, 1);

	scratch_complaint = task.complaint;
	extract_free_slot(&task.slot);
	close(task.backup_fd);
	return err;
}

static void label_that_is_the_id_of_another_slot_is_refused(void)
{
	write_backup(1, ID_SIZE);
	CHECK_EQUAL(load_slot("1"), ERR_CONFIG);
	scratch_check_complaint("fits both");
	CHECK_EQUAL(load_slot("01"), ERR_OK);
}

static void object_of_another_slot_is_refused(void)
{
	write_backup(2, ID_SIZE);
	CHECK_EQUAL(load_slot("ca"), ERR_DAMAGED);
	scratch_check_complaint("belongs to another slot");
}

static void object_with_a_short_id_is_refused(void)
{
	write_backup(1, ID_SIZE - 1);
	CHECK_EQUAL(load_slot("ca"), ERR_DAMAGED);
	scratch_check_complaint("has an object that is damaged");
}

static void only_the_verified_file_is_loaded(void)
{
	write_backup(1, ID_SIZE);
	CHECK_EQUAL(load_slot("ca"), ERR_OK);

	verified_hash[SHA256_SIZE - 1] ^= 1;
	CHECK_EQUAL(load_slot("ca"), ERR_DAMAGED);
	scratch_check_complaint("has changed while it was read");
}

TESTS_WITH("commands: extract_backup", scratch_begin, scratch_end,
           SAY(label_that_is_the_id_of_another_slot_is_refused),
           SAY(object_of_another_slot_is_refused), SAY(object_with_a_short_id_is_refused),
           SAY(only_the_verified_file_is_loaded))
