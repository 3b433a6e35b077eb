/* A backup's file. The first byte tells what follows: 0, the file as it is; otherwise the size of a
 * head as two bytes, the head, and the records of a block, which get the hashes that they need to
 * be looked at. */
#include "common/backup/file.h"
#include "tests/fuzz/fuzz.h"
#include "tests/unit/backup/forge.h"
#include <stdlib.h>
#include <sys/mman.h>
#include <unistd.h>

static void forge(struct cursor *cursor, struct buf *out)
{
	size_t high = cursor_u8(cursor), size = high << 8 | cursor_u8(cursor);
	if (size > cursor->size)
		size = cursor->size;
	forge_head(out, cursor_bytes(cursor, size), size);
	forge_block(out, cursor->data, cursor->size);
	forge_end(out);
}

static void read_all(int fd)
{
	struct complaint complaint;
	struct backup_reader *reader;
	const Craton__BackupRecord *record;
	if (backup_reader_begin(fd, "backup", &reader, &complaint) != ERR_OK)
		return;
	while (backup_reader_next(reader, &record, &complaint) == ERR_OK && record)
		;
	backup_reader_close(reader);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	static int fd = -1;
	struct cursor cursor = cursor_over(data, size);
	struct buf out;
	if (fd < 0 && (fd = memfd_create("backup", MFD_CLOEXEC)) < 0)
		abort();
	buf_init(&out, 16u << 20);
	if (size && cursor_u8(&cursor) != 0)
		forge(&cursor, &out);
	else
		buf_add(&out, cursor.data, cursor.size);
	if (out.failed || ftruncate(fd, 0) != 0 ||
	    pwrite(fd, out.data, out.size, 0) != (ssize_t)out.size)
		abort();
	buf_finish(&out);
	read_all(fd);
	return 0;
}
