/* Records of a backup, of any bytes, into a new directory: whatever they say, an import that
 * accepts them all leaves a directory that opens. Each input is some records: the size as two
 * bytes, the record. */
#include "common/base/buf.h"
#include "common/base/log/log.h"
#include "store/transfer/transfer.h"
#include "tests/fuzz/fuzz.h"
#include "tests/support/memory_folder.h"
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

static struct secret *key;
static char folder[64];

static void remove_directory(void)
{
	static const char *const suffixes[] = { "", "-wal", "-shm" };
	char path[128];
	for (size_t i = 0; i < sizeof suffixes / sizeof *suffixes; i++) {
		snprintf(path, sizeof path, "%s/directory.db%s", folder, suffixes[i]);
		unlink(path);
	}
}

static void clean_up(void)
{
	remove_directory();
	rmdir(folder);
	secret_destroy(key);
}

static void set_up(void)
{
	snprintf(folder, sizeof folder, "%s/craton-fuzz-XXXXXX", memory_folder_choose());
	key = secret_create("thirty-two bytes for the fuzzer.", 32);
	log_to_stderr(LOG_ERROR_LINE);
	if (!mkdtemp(folder) || !key)
		abort();
	atexit(clean_up);
}

/* false: it was refused. */
static bool add_one(struct directory_import *import, struct cursor *cursor)
{
	struct complaint complaint;
	size_t high = cursor_u8(cursor), size = high << 8 | cursor_u8(cursor);
	if (size > cursor->size)
		size = cursor->size;
	Craton__BackupRecord *record = craton__backup_record__unpack(NULL, size,
	                                                             cursor_bytes(cursor, size));
	if (!record)
		return false;
	enum err err = directory_import_add(import, record, &complaint);
	craton__backup_record__free_unpacked(record, NULL);
	if (err != ERR_OK && err != ERR_MALFORMED)
		abort();
	return err == ERR_OK;
}

static void open_result(struct directory_import *import)
{
	struct directory *directory;
	struct complaint complaint = { "" };
	if (directory_import_finish(import, &complaint) != ERR_OK ||
	    directory_open(folder, key, false, &directory, &complaint) != ERR_OK) {
		fprintf(stderr, "%s\n", complaint.text);
		abort();
	}
	directory_close(directory);
	remove_directory();
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	struct cursor cursor = cursor_over(data, size);
	struct directory_import *import;
	Craton__BackupHead head = CRATON__BACKUP_HEAD__INIT;
	if (!key)
		set_up();
	head.index = 1000;
	if (directory_import_begin(folder, key, &head, &import, NULL) != ERR_OK)
		abort();
	bool is_good = true;
	while (is_good && cursor.size && !cursor.failed)
		is_good = add_one(import, &cursor);
	if (is_good)
		open_result(import);
	directory_import_destroy(import);
	return 0;
}
