/* A backup's file, written and read: whole, damaged in every way, and forged. */
#include "common/backup/file.h"
#include "tests/check.h"
#include "tests/unit/backup/forge.h"
#include "tests/unit/base/failing_sync.h"
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <unistd.h>

#define OBJECTS 300
#define NAME "the backup"

static const uint8_t mac[SHA256_SIZE] = { 'm', 'a', 'c' };

/* ------------------------------------------------------------------ writing */

static Craton__BackupHead head_of(uint64_t settings, uint64_t slots, uint64_t objects)
{
	static Craton__Member member, *members[] = { &member };
	Craton__BackupHead head = CRATON__BACKUP_HEAD__INIT;
	craton__member__init(&member);
	member.name = (char *)(uintptr_t)"a";
	head.version = (char *)(uintptr_t)"1.2.3";
	head.node = (char *)(uintptr_t)"a";
	head.index = 42;
	head.members = members;
	head.n_members = 1;
	head.settings = settings;
	head.slots = slots;
	head.objects = objects;
	return head;
}

/* One record of some kind; valid until the next. */
struct sample {
	Craton__BackupRecord record;
	Craton__BackupSetting setting;
	Craton__BackupSlot slot;
	Craton__BackupObject object;
	uint8_t bytes[600];
};

static const Craton__BackupRecord *sample_setting(struct sample *sample, const char *name)
{
	craton__backup_record__init(&sample->record);
	craton__backup_setting__init(&sample->setting);
	sample->setting.name = (char *)(uintptr_t)name;
	sample->record.content_case = CRATON__BACKUP_RECORD__CONTENT_SETTING;
	sample->record.setting = &sample->setting;
	return &sample->record;
}

static const Craton__BackupRecord *sample_slot(struct sample *sample, uint32_t slot)
{
	craton__backup_record__init(&sample->record);
	craton__backup_slot__init(&sample->slot);
	sample->slot.slot = slot;
	sample->record.content_case = CRATON__BACKUP_RECORD__CONTENT_SLOT;
	sample->record.slot = &sample->slot;
	return &sample->record;
}

/* With bytes that can't be compressed. */
static const Craton__BackupRecord *sample_object(struct sample *sample, uint64_t place)
{
	craton__backup_record__init(&sample->record);
	craton__backup_object__init(&sample->object);
	hkdf_sha256(&place, sizeof place, NULL, 0, "sample", sample->bytes, sizeof sample->bytes);
	sample->object.object = (ProtobufCBinaryData){ sizeof sample->bytes, sample->bytes };
	sample->object.place = place;
	sample->record.content_case = CRATON__BACKUP_RECORD__CONTENT_OBJECT;
	sample->record.object = &sample->object;
	return &sample->record;
}

static int new_file(void)
{
	int fd = memfd_create("backup", MFD_CLOEXEC);
	CU_ASSERT_FATAL(fd >= 0);
	return fd;
}

static int file_with(const void *data, size_t size)
{
	int fd = new_file();
	CU_ASSERT_EQUAL_FATAL(write(fd, data, size), (ssize_t)size);
	return fd;
}

/* A setting, a slot and so many objects. */
static int write_backup(uint64_t objects)
{
	struct sample sample;
	struct backup_writer *writer;
	struct complaint complaint = { "" };
	uint8_t hash[SHA256_SIZE];
	Craton__BackupHead head = head_of(1, 1, objects);
	int fd = new_file();
	CU_ASSERT_EQUAL_FATAL(backup_writer_begin(fd, NAME, &head, &writer, &complaint), ERR_OK);
	CU_ASSERT_EQUAL(backup_writer_add(writer, sample_setting(&sample, "minority"), &complaint),
	                ERR_OK);
	CU_ASSERT_EQUAL(backup_writer_add(writer, sample_slot(&sample, 1), &complaint), ERR_OK);
	for (uint64_t i = 0; i < objects; i++)
		CU_ASSERT_EQUAL_FATAL(
			backup_writer_add(writer, sample_object(&sample, i + 1), &complaint),
			ERR_OK);
	CU_ASSERT_EQUAL(backup_writer_close(writer, hash, &complaint), ERR_OK);
	CU_ASSERT_EQUAL(backup_writer_seal(writer, mac, &complaint), ERR_OK);
	CU_ASSERT_STRING_EQUAL(complaint.text, "");
	backup_writer_destroy(writer);
	return fd;
}

/* ------------------------------------------------------------------ reading */

/* All of it; how many records there were before the end or an error. */
static enum err read_backup(int fd, size_t *count, struct complaint *complaint)
{
	struct backup_reader *reader;
	const Craton__BackupRecord *record = NULL;
	*count = 0;
	*complaint = (struct complaint){ "" };
	enum err err = backup_reader_begin(fd, NAME, &reader, complaint);
	while (err == ERR_OK && (err = backup_reader_next(reader, &record, complaint)) == ERR_OK &&
	       record)
		(*count)++;
	backup_reader_close(reader);
	return err;
}

/* Of a file that is closed here: the error, and a sentence with its name and this text. */
static void expect_refusal(int fd, enum err expected, const char *text)
{
	struct complaint complaint;
	size_t count;
	CU_ASSERT_EQUAL(read_backup(fd, &count, &complaint), expected);
	CU_ASSERT_PTR_NOT_NULL(strstr(complaint.text, NAME " "));
	CU_ASSERT_PTR_NOT_NULL(strstr(complaint.text, text));
	if (!strstr(complaint.text, text))
		fprintf(stderr, "expected \"%s\" in \"%s\"\n", text, complaint.text);
	close(fd);
}

static void records_come_back_as_they_were_written(void)
{
	struct backup_reader *reader;
	const Craton__BackupRecord *record;
	struct complaint complaint = { "" };
	struct sample sample;
	uint8_t hash[SHA256_SIZE], found[SHA256_SIZE];
	uint64_t size;
	int fd = write_backup(5000); /* several blocks */
	CU_ASSERT_EQUAL_FATAL(backup_reader_begin(fd, NAME, &reader, &complaint), ERR_OK);
	CU_ASSERT_EQUAL(backup_reader_head(reader)->index, 42);
	CU_ASSERT_EQUAL(backup_reader_head(reader)->format, BACKUP_FORMAT);
	CU_ASSERT_STRING_EQUAL(backup_reader_head(reader)->members[0]->name, "a");
	CU_ASSERT_EQUAL(backup_reader_next(reader, &record, &complaint), ERR_OK);
	CU_ASSERT_STRING_EQUAL(record->setting->name, "minority");
	CU_ASSERT_EQUAL(backup_reader_next(reader, &record, &complaint), ERR_OK);
	CU_ASSERT_EQUAL(record->slot->slot, 1);
	for (uint64_t i = 0; i < 5000; i++) {
		CU_ASSERT_EQUAL_FATAL(backup_reader_next(reader, &record, &complaint), ERR_OK);
		sample_object(&sample, i + 1);
		CU_ASSERT_EQUAL_FATAL(record->object->place, i + 1);
		CU_ASSERT_EQUAL(
			memcmp(record->object->object.data, sample.bytes, sizeof sample.bytes), 0);
	}
	for (int i = 0; i < 2; i++) {
		CU_ASSERT_EQUAL(backup_reader_next(reader, &record, &complaint), ERR_OK);
		CU_ASSERT_PTR_NULL(record);
	}
	backup_reader_seal(reader, hash, found);
	CU_ASSERT_EQUAL(memcmp(found, mac, sizeof mac), 0);
	CU_ASSERT_EQUAL(backup_reader_place(reader, &size), size);
	backup_reader_close(reader);
	close(fd);
}

static void largest_record_is_written_and_read(void)
{
	struct complaint complaint;
	struct sample sample;
	struct backup_writer *writer;
	uint8_t hash[SHA256_SIZE], *large = calloc(1, BACKUP_RECORD_MAX);
	size_t count;
	Craton__BackupHead head = head_of(0, 0, 3);
	int fd = new_file();
	CU_ASSERT_PTR_NOT_NULL_FATAL(large);
	CU_ASSERT_EQUAL_FATAL(backup_writer_begin(fd, NAME, &head, &writer, &complaint), ERR_OK);
	CU_ASSERT_EQUAL(backup_writer_add(writer, sample_object(&sample, 1), &complaint), ERR_OK);
	sample.object.object = (ProtobufCBinaryData){ BACKUP_RECORD_MAX - 100, large };
	CU_ASSERT_EQUAL(backup_writer_add(writer, &sample.record, &complaint), ERR_OK);
	CU_ASSERT_EQUAL(backup_writer_add(writer, sample_object(&sample, 3), &complaint), ERR_OK);
	sample.object.object = (ProtobufCBinaryData){ BACKUP_RECORD_MAX, large };
	CU_ASSERT_EQUAL(backup_writer_add(writer, &sample.record, &complaint), ERR_TOO_BIG);
	CU_ASSERT_EQUAL(backup_writer_close(writer, hash, &complaint), ERR_OK);
	CU_ASSERT_EQUAL(backup_writer_seal(writer, mac, &complaint), ERR_OK);
	backup_writer_destroy(writer);
	CU_ASSERT_EQUAL(read_backup(fd, &count, &complaint), ERR_OK);
	CU_ASSERT_EQUAL(count, 3);
	free(large);
	close(fd);
}

static void writer_refuses_records_that_were_not_announced(void)
{
	struct complaint complaint = { "" };
	struct sample sample;
	struct backup_writer *writer;
	uint8_t hash[SHA256_SIZE];
	Craton__BackupHead head = head_of(1, 0, 1);
	int fd = new_file();
	CU_ASSERT_EQUAL_FATAL(backup_writer_begin(fd, NAME, &head, &writer, &complaint), ERR_OK);
	/* before the setting */
	CU_ASSERT_EQUAL(backup_writer_add(writer, sample_object(&sample, 1), &complaint),
	                ERR_MALFORMED);
	CU_ASSERT_EQUAL(backup_writer_add(writer, sample_setting(&sample, "a"), &complaint),
	                ERR_OK);
	CU_ASSERT_EQUAL(backup_writer_add(writer, sample_slot(&sample, 1), &complaint),
	                ERR_MALFORMED);
	CU_ASSERT_EQUAL(backup_writer_close(writer, hash, &complaint), ERR_MALFORMED);
	backup_writer_destroy(writer);
	close(fd);
}

static void full_disk_is_told_with_what_to_do(void)
{
	struct complaint complaint = { "" };
	struct backup_writer *writer;
	Craton__BackupHead head = head_of(0, 0, 0);
	int fd = open("/dev/full", O_WRONLY | O_CLOEXEC);
	CU_ASSERT_EQUAL(backup_writer_begin(fd, NAME, &head, &writer, &complaint), ERR_IO);
	CU_ASSERT_PTR_NULL(writer);
	CU_ASSERT_STRING_EQUAL(complaint.text,
	                       NAME " can't be written: No space left on device. Make room, or "
	                            "write the backup to another disk");
	close(fd);
}

/* ------------------------------------------------------------------ damage */

static size_t size_of(int fd)
{
	struct stat about;
	CU_ASSERT_EQUAL_FATAL(fstat(fd, &about), 0);
	return (size_t)about.st_size;
}

static void every_altered_byte_is_found(void)
{
	struct complaint complaint;
	size_t count, found = 0, expected = 0;
	int fd = write_backup(3);
	size_t size = size_of(fd);
	for (size_t i = 0; i < size; i++) {
		for (unsigned bit = 0; bit < 8; bit += 3) {
			uint8_t byte, altered;
			CU_ASSERT_EQUAL_FATAL(pread(fd, &byte, 1, (off_t)i), 1);
			altered = byte ^ (uint8_t)(1u << bit);
			CU_ASSERT_EQUAL_FATAL(pwrite(fd, &altered, 1, (off_t)i), 1);
			found += read_backup(fd, &count, &complaint) == ERR_DAMAGED &&
			         strstr(complaint.text, NAME " ");
			expected++;
			CU_ASSERT_EQUAL_FATAL(pwrite(fd, &byte, 1, (off_t)i), 1);
		}
	}
	CU_ASSERT_EQUAL(found, expected);
	CU_ASSERT_EQUAL(read_backup(fd, &count, &complaint), ERR_OK);
	close(fd);
}

static void every_cut_is_found(void)
{
	struct complaint complaint;
	size_t count, found = 0;
	int fd = write_backup(3);
	size_t size = size_of(fd);
	for (size_t left = size; left-- > 0;) {
		CU_ASSERT_EQUAL_FATAL(ftruncate(fd, (off_t)left), 0);
		found += read_backup(fd, &count, &complaint) == ERR_DAMAGED &&
		         strstr(complaint.text, left ? "is cut short" : "is empty");
	}
	CU_ASSERT_EQUAL(found, size);
	close(fd);
}

static void bytes_after_the_end_are_found(void)
{
	int fd = write_backup(3);
	CU_ASSERT_EQUAL(pwrite(fd, "garbage", 7, (off_t)size_of(fd)), 7);
	expect_refusal(fd, ERR_DAMAGED, "after the end of the backup there are 7 more bytes");
}

static void other_kinds_of_files_are_refused(void)
{
	struct complaint complaint = { "" };
	struct backup_reader *reader;
	expect_refusal(file_with("", 0), ERR_DAMAGED, "is empty");
	expect_refusal(file_with("text", 4), ERR_DAMAGED, "is not a backup of Craton");
	expect_refusal(file_with("another kind of file", 20), ERR_DAMAGED,
	               "is not a backup of Craton");
	CU_ASSERT_EQUAL(backup_reader_open("/", &reader, &complaint), ERR_DAMAGED);
	CU_ASSERT_STRING_EQUAL(complaint.text, "/ is a folder. Name the backup's file");
	CU_ASSERT_EQUAL(backup_reader_open("/dev/null", &reader, &complaint), ERR_DAMAGED);
	CU_ASSERT_EQUAL(backup_reader_open("/nowhere", &reader, &complaint), ERR_IO);
	CU_ASSERT_STRING_EQUAL(complaint.text,
	                       "/nowhere can't be opened: No such file or directory");
	CU_ASSERT_PTR_NULL(reader);
}

/* ------------------------------------------------------------------ forged, with right hashes */

static void begin_forged(struct buf *out, uint32_t format, uint64_t objects)
{
	Craton__BackupHead head = head_of(0, 0, objects);
	head.format = format;
	buf_init(out, 32u << 20);
	forge_packed_head(out, &head);
}

static int end_forged(struct buf *out)
{
	forge_end(out);
	CU_ASSERT_FALSE_FATAL(out->failed);
	int fd = file_with(out->data, out->size);
	buf_finish(out);
	return fd;
}

static void add_objects(struct buf *out, size_t count)
{
	struct sample sample;
	struct buf plain;
	uint8_t packed[1000];
	buf_init(&plain, 1u << 20);
	for (size_t i = 0; i < count; i++)
		forge_record(&plain, packed,
		             craton__backup_record__pack(sample_object(&sample, i + 1), packed));
	forge_block(out, plain.data, plain.size);
	buf_finish(&plain);
}

static void later_format_is_refused_with_the_version_that_wrote_it(void)
{
	struct buf out;
	begin_forged(&out, BACKUP_FORMAT + 1, 0);
	expect_refusal(end_forged(&out), ERR_REFUSED,
	               "was written by cratond 1.2.3: use that version, or a later one");
}

static void unknown_kind_of_record_is_refused(void)
{
	static const uint8_t record[] = { 0, 0, 0, 2, 15 << 3, 1 }; /* field 15 */
	struct buf out;
	begin_forged(&out, BACKUP_FORMAT_FIRST, 1);
	forge_block(&out, record, sizeof record);
	expect_refusal(end_forged(&out), ERR_REFUSED,
	               "was written by cratond 1.2.3: use that version, or a later one");
}

static void unknown_field_of_a_record_is_ignored(void)
{
	/* in the object and beside it */
	static const uint8_t record[] = { 0, 0, 0, 6, 3 << 3 | 2, 2, 15 << 3, 1, 15 << 3, 1 };
	struct buf out;
	struct complaint complaint;
	size_t count;
	begin_forged(&out, BACKUP_FORMAT_FIRST, 1);
	forge_block(&out, record, sizeof record);
	int fd = end_forged(&out);
	CU_ASSERT_EQUAL(read_backup(fd, &count, &complaint), ERR_OK);
	CU_ASSERT_EQUAL(count, 1);
	close(fd);
}

static void numbers_of_records_must_be_right(void)
{
	struct buf out;
	begin_forged(&out, BACKUP_FORMAT_FIRST, 3);
	add_objects(&out, 2);
	expect_refusal(end_forged(&out), ERR_DAMAGED, "holds fewer records than it announces");
	begin_forged(&out, BACKUP_FORMAT_FIRST, 1);
	add_objects(&out, 2);
	expect_refusal(end_forged(&out), ERR_DAMAGED, "holds other records than it announces");
}

/* Of a block that says so of itself, in front of a frame with eight records. */
static void expect_false_sizes(uint32_t plain_size, uint32_t size)
{
	struct buf out, sizes;
	begin_forged(&out, BACKUP_FORMAT_FIRST, 8);
	size_t place = out.size;
	add_objects(&out, 8);
	buf_init(&sizes, 8);
	buf_add_u32(&sizes, plain_size);
	buf_add_u32(&sizes, size);
	memcpy(out.data + place, sizes.data, 8);
	buf_finish(&sizes);
	expect_refusal(end_forged(&out), ERR_DAMAGED, "altered");
}

static void false_sizes_are_refused(void)
{
	static const uint32_t false_sizes[] = {
		0, 1, 100, BACKUP_BLOCK_SIZE, BACKUP_BLOCK_MAX, BACKUP_BLOCK_MAX + 1, UINT32_MAX
	};
	for (size_t i = 0; i < sizeof false_sizes / sizeof *false_sizes; i++) {
		expect_false_sizes(false_sizes[i], 4000);
		expect_false_sizes(4900, false_sizes[i]);
		expect_false_sizes(false_sizes[i], UINT32_MAX);
	}
}

static void compression_bomb_ends_at_its_first_record(void)
{
	struct buf out;
	uint8_t *zeros = calloc(1, BACKUP_BLOCK_MAX);
	CU_ASSERT_PTR_NOT_NULL_FATAL(zeros);
	begin_forged(&out, BACKUP_FORMAT_FIRST, UINT64_MAX);
	for (int i = 0; i < 3; i++)
		forge_block(&out, zeros, BACKUP_BLOCK_MAX);
	free(zeros);
	expect_refusal(end_forged(&out), ERR_DAMAGED, "was altered");
}

/* Each unknown field takes up more memory than it has bytes. */
static void message_that_takes_much_memory_is_refused(void)
{
	enum { FIELDS = 100000 };
	struct buf out, plain;
	uint8_t *fields = malloc(2 * FIELDS);
	CU_ASSERT_PTR_NOT_NULL_FATAL(fields);
	for (size_t i = 0; i < FIELDS; i++) {
		fields[2 * i] = 15 << 3;
		fields[2 * i + 1] = 1;
	}
	begin_forged(&out, BACKUP_FORMAT_FIRST, 1);
	buf_init(&plain, 2 * FIELDS + 4);
	forge_record(&plain, fields, 2 * FIELDS);
	forge_block(&out, plain.data, plain.size);
	buf_finish(&plain);
	free(fields);
	expect_refusal(end_forged(&out), ERR_DAMAGED, "was altered");
}

static bool try_seal(unsigned call)
{
	struct backup_writer *writer;
	uint8_t hash[SHA256_SIZE];
	Craton__BackupHead head = head_of(0, 0, 0);
	int fd = new_file();
	CU_ASSERT_EQUAL_FATAL(backup_writer_begin(fd, NAME, &head, &writer, NULL), ERR_OK);
	CU_ASSERT_EQUAL(backup_writer_close(writer, hash, NULL), ERR_OK);
	syncs_until_failure = call;
	bool has_failed = check_sync_result(backup_writer_seal(writer, mac, NULL));
	backup_writer_destroy(writer);
	close(fd);
	return has_failed;
}

static void backup_fails_if_a_sync_fails(void)
{
	fail_each_sync(try_seal);
}

TESTS("backup: file", SAY(records_come_back_as_they_were_written),
      SAY(largest_record_is_written_and_read), SAY(writer_refuses_records_that_were_not_announced),
      SAY(full_disk_is_told_with_what_to_do), SAY(every_altered_byte_is_found),
      SAY(every_cut_is_found), SAY(bytes_after_the_end_are_found),
      SAY(other_kinds_of_files_are_refused),
      SAY(later_format_is_refused_with_the_version_that_wrote_it),
      SAY(unknown_kind_of_record_is_refused), SAY(unknown_field_of_a_record_is_ignored),
      SAY(numbers_of_records_must_be_right), SAY(false_sizes_are_refused),
      SAY(compression_bomb_ends_at_its_first_record),
      SAY(message_that_takes_much_memory_is_refused), SAY(backup_fails_if_a_sync_fails))
