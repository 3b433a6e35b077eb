/* A frame is a header of 24 bytes and a page, and SQLite writes each of them separately. Bytes 4 to
 * 7 of the header are the database's page count in the last frame of a transaction, and else zero
 * (https://www.sqlite.org/fileformat.html#wal_file_format). Only writes that must be followed by
 * another one are buffered. */
#include "common/base/sqlite_wal.h"
#include "common/base/sqlite_index.h"
#include <pthread.h>
#include <stdbool.h>
#include <stdlib.h>
#include <string.h>

#define FRAME_HEADER_SIZE 24
#define BUFFER_SIZE (127 << 10) /* the default VFS takes less than 128 KiB at a time */

struct wal_file {
	sqlite3_file base;
	uint8_t *buffer;      /* NULL until the first frame */
	sqlite3_int64 offset; /* the buffer's position in the file */
	int size;
	bool has_open_frame; /* the last write was the header of a frame that does not commit */
	uint32_t page_count; /* the database's size, from the last commit header */
	sqlite3_file real[]; /* the default VFS's */
};

static sqlite3_vfs *default_vfs;
static sqlite3_vfs buffering_vfs;

static struct wal_file *get_wal(sqlite3_file *file)
{
	return (struct wal_file *)file;
}

/* A file that is only read is never changed here, so another thread may sync it. */
static int flush_buffer(struct wal_file *wal)
{
	int size = wal->size;
	if (!size)
		return SQLITE_OK;
	wal->size = 0;
	return wal->real->pMethods->xWrite(wal->real, wal->buffer, size, wal->offset);
}

static uint32_t parse_page_count(const uint8_t *header)
{
	return (uint32_t)header[4] << 24 | (uint32_t)header[5] << 16 | (uint32_t)header[6] << 8 |
	       header[7];
}

static bool is_commit_header(const uint8_t *header)
{
	return parse_page_count(header) != 0;
}

/* A commit header directly behind buffered frames is followed by its page. Elsewhere it may be the
 * last write: SQLite rewrites the checksums of a transaction that has outgrown its cache. */
static bool may_defer(const struct wal_file *wal, const uint8_t *data, int size, bool is_adjacent)
{
	if (size == FRAME_HEADER_SIZE)
		return is_adjacent || !is_commit_header(data);
	return is_adjacent && wal->has_open_frame;
}

static int write_wal(sqlite3_file *file, const void *data, int size, sqlite3_int64 offset)
{
	struct wal_file *wal = get_wal(file);
	bool is_adjacent = wal->size && offset == wal->offset + wal->size;
	bool defers = may_defer(wal, data, size, is_adjacent);
	wal->has_open_frame = size == FRAME_HEADER_SIZE && !is_commit_header(data);
	if (size == FRAME_HEADER_SIZE && is_commit_header(data))
		wal->page_count = parse_page_count(data);
	int result = is_adjacent && size <= BUFFER_SIZE - wal->size ? SQLITE_OK : flush_buffer(wal);
	if (result != SQLITE_OK)
		return result;
	if (defers && !wal->buffer)
		wal->buffer = malloc(BUFFER_SIZE);
	if (!wal->size && (!defers || !wal->buffer || size > BUFFER_SIZE))
		return wal->real->pMethods->xWrite(wal->real, data, size, offset);
	if (!wal->size)
		wal->offset = offset;
	memcpy(wal->buffer + wal->size, data, (size_t)size);
	wal->size += size;
	return defers ? SQLITE_OK : flush_buffer(wal);
}

static int read_wal(sqlite3_file *file, void *data, int size, sqlite3_int64 offset)
{
	struct wal_file *wal = get_wal(file);
	int result = flush_buffer(wal);
	return result == SQLITE_OK ? wal->real->pMethods->xRead(wal->real, data, size, offset)
	                           : result;
}

static int truncate_wal(sqlite3_file *file, sqlite3_int64 size)
{
	struct wal_file *wal = get_wal(file);
	int result = flush_buffer(wal);
	return result == SQLITE_OK ? wal->real->pMethods->xTruncate(wal->real, size) : result;
}

static int sync_wal(sqlite3_file *file, int flags)
{
	struct wal_file *wal = get_wal(file);
	int result = flush_buffer(wal);
	return result == SQLITE_OK ? wal->real->pMethods->xSync(wal->real, flags) : result;
}

static int measure_wal(sqlite3_file *file, sqlite3_int64 *size)
{
	struct wal_file *wal = get_wal(file);
	int result = flush_buffer(wal);
	return result == SQLITE_OK ? wal->real->pMethods->xFileSize(wal->real, size) : result;
}

/* Frames that are still buffered belong to a transaction that was rolled back. */
static int close_wal(sqlite3_file *file)
{
	struct wal_file *wal = get_wal(file);
	free(wal->buffer);
	return wal->real->pMethods->xClose(wal->real);
}

static int lock_wal(sqlite3_file *file, int level)
{
	sqlite3_file *real = get_wal(file)->real;
	return real->pMethods->xLock(real, level);
}

static int unlock_wal(sqlite3_file *file, int level)
{
	sqlite3_file *real = get_wal(file)->real;
	return real->pMethods->xUnlock(real, level);
}

static int check_wal_lock(sqlite3_file *file, int *is_reserved)
{
	sqlite3_file *real = get_wal(file)->real;
	return real->pMethods->xCheckReservedLock(real, is_reserved);
}

static int control_wal(sqlite3_file *file, int operation, void *argument)
{
	sqlite3_file *real = get_wal(file)->real;
	return real->pMethods->xFileControl(real, operation, argument);
}

static int get_sector_size(sqlite3_file *file)
{
	sqlite3_file *real = get_wal(file)->real;
	return real->pMethods->xSectorSize(real);
}

static int get_characteristics(sqlite3_file *file)
{
	sqlite3_file *real = get_wal(file)->real;
	return real->pMethods->xDeviceCharacteristics(real);
}

static const sqlite3_io_methods wal_methods = {
	.iVersion = 1,
	.xClose = close_wal,
	.xRead = read_wal,
	.xWrite = write_wal,
	.xTruncate = truncate_wal,
	.xSync = sync_wal,
	.xFileSize = measure_wal,
	.xLock = lock_wal,
	.xUnlock = unlock_wal,
	.xCheckReservedLock = check_wal_lock,
	.xFileControl = control_wal,
	.xSectorSize = get_sector_size,
	.xDeviceCharacteristics = get_characteristics,
};

static int open_file(sqlite3_vfs *vfs, const char *name, sqlite3_file *file, int flags,
                     int *flags_out)
{
	(void)vfs;
	if (!(flags & SQLITE_OPEN_WAL))
		return default_vfs->xOpen(default_vfs, name, file, flags, flags_out);
	struct wal_file *wal = get_wal(file);
	memset(wal, 0, (size_t)buffering_vfs.szOsFile);
	int result = default_vfs->xOpen(default_vfs, name, wal->real, flags, flags_out);
	if (wal->real->pMethods)
		wal->base.pMethods = &wal_methods;
	return result;
}

/* Memory statistics take a global lock for each allocation. They stay on if a token's module has
 * used SQLite first. */
static void register_vfs(void)
{
	sqlite3_config(SQLITE_CONFIG_MEMSTATUS, 0);
	sqlite3_vfs *system_vfs = sqlite3_vfs_find(NULL);
	if (!system_vfs)
		return;
	default_vfs = sqlite_index_wrap(system_vfs);
	buffering_vfs = *default_vfs;
	buffering_vfs.zName = "craton";
	buffering_vfs.szOsFile += (int)sizeof(struct wal_file);
	buffering_vfs.xOpen = open_file;
	if (sqlite3_vfs_register(&buffering_vfs, 0) != SQLITE_OK)
		buffering_vfs.zName = NULL;
}

const char *sqlite_wal_get_vfs(void)
{
	static pthread_once_t once = PTHREAD_ONCE_INIT;
	pthread_once(&once, register_vfs);
	return buffering_vfs.zName;
}

uint32_t sqlite_wal_get_page_count(sqlite3 *db)
{
	sqlite3_file *file = NULL;
	bool is_ours = sqlite3_file_control(db, "main", SQLITE_FCNTL_JOURNAL_POINTER,
	                                    (void *)&file) == SQLITE_OK &&
	               file && file->pMethods && file->pMethods->xClose == close_wal;
	return is_ours ? get_wal(file)->page_count : 0;
}
