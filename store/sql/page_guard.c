/* The page guard is an SQLite VFS that wraps another VFS, and replaces three methods of its files:
 * xRead, xWrite and xShmLock. For the layout of the write-ahead log (WAL) and its locks, see
 * https://www.sqlite.org/walformat.html.
 *
 * The guard divides each file into blocks, and keeps a checksum for each. A block is a page, the
 * WAL's header or a frame's header. The sizes of SQLite's reads depend on its version, so the guard
 * assumes none: it reads and checks every block that a read touches. */
#include "store/sql/page_guard.h"
#include "common/base/sqlite_file.h"
#include "common/base/sqlite_wal.h"
#include "store/sql/database.h"
#include <endian.h>
#include <pthread.h>
#include <stdatomic.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

#define VFS_NAME "craton-guard"
#define WAL_HEADER_SIZE 32
#define FRAME_HEADER_SIZE 24
#define FRAME_SIZE (FRAME_HEADER_SIZE + DATABASE_PAGE_SIZE)
#define FIRST_READ_LOCK 3

/* The highest page number that is accepted. This many pages are 128 GiB, and a directory has at
 * most 64 GiB. So a higher number can only come from a damaged frame header in the WAL. */
#define PAGES_MAX (UINT64_C(1) << 25)

/* The checksums of one database page. Here and in struct guarded_frame, a checksum of 0 means that
 * it is not known yet. */
struct guarded_page {
	/* The checksum of the page's copy in the main file. */
	uint64_t stored;

	/* The checksum of the page's newest content, which may be in the WAL, and the number of the
	 * commit that wrote it. A damaged WAL index (the file -shm) can make SQLite read an intact
	 * but older copy of the page. Only this checksum detects that. */
	uint64_t newest, commit;
};

struct guarded_frame {
	/* The checksums of the frame's page and of its header. */
	uint64_t stored, header;

	/* The number of the page in this frame, or 0 if it is not known. */
	uint32_t page;
};

struct page_guard {
	_Atomic uint64_t commits;
	_Atomic bool has_damage;

	/* The lock for the fields below. */
	pthread_mutex_t lock;
	struct guarded_page *pages;
	struct guarded_frame *frames;
	size_t page_count, frame_count;
	uint64_t wal_header; /* the checksum of the WAL's header */
	struct complaint damage;
};

/* The guard's state for one open file. It is stored directly after the underlying VFS's state, in
 * the memory that SQLite allocates for the file. */
struct guarded_file {
	sqlite3_io_methods methods;
	const sqlite3_io_methods *real;

	/* True during page_guard_rewrite, whose reads and writes bypass the guard. */
	bool is_rewriting;

	/* The state of the same connection's main database file, which may be this file. The fields
	 * below are used only in the state of the main file. */
	struct guarded_file *main;

	struct page_guard *guard;
	bool is_reading;

	/* The number of commits when the connection's transaction began. */
	uint64_t commits_seen;
};

enum block_kind { BLOCK_MAIN_PAGE, BLOCK_WAL_HEADER, BLOCK_FRAME_HEADER, BLOCK_FRAME_PAGE };

/* A range of a file that has one checksum. */
struct guarded_block {
	enum block_kind kind;
	sqlite3_int64 offset;
	int size;
};

static sqlite3_vfs *real_vfs;
static sqlite3_vfs guard_vfs;
static size_t real_file_size;

/* ---- checksums */

/* Mixes one word into a checksum. The step is reversible in each argument, so changing a single
 * word of a page always changes the page's checksum. */
static uint64_t mix_word(uint64_t sum, uint64_t word)
{
	uint64_t product = (sum ^ word) * UINT64_C(0x9e3779b97f4a7c15);
	return product ^ (product >> 29);
}

/* Returns the checksum of a page. It uses four independent lanes, which the processor can compute
 * in parallel. */
static uint64_t sum_page(const uint8_t *page)
{
	uint64_t lanes[4] = { 1, 2, 3, 4 };
	uint64_t words[4];

	for (size_t at = 0; at < DATABASE_PAGE_SIZE; at += sizeof words) {
		memcpy(words, page + at, sizeof words);
		lanes[0] = mix_word(lanes[0], words[0]);
		lanes[1] = mix_word(lanes[1], words[1]);
		lanes[2] = mix_word(lanes[2], words[2]);
		lanes[3] = mix_word(lanes[3], words[3]);
	}

	uint64_t sum = 0;
	for (size_t i = 0; i < 4; i++)
		sum = mix_word(sum, lanes[i]);
	return sum;
}

static uint64_t sum_block(const struct guarded_block *block, const uint8_t *data)
{
	if (block->size == DATABASE_PAGE_SIZE)
		return sum_page(data);

	uint64_t sum = 1;
	uint64_t word;
	for (size_t at = 0; at < (size_t)block->size; at += sizeof word) {
		memcpy(&word, data + at, sizeof word);
		sum = mix_word(sum, word);
	}
	return sum;
}

/* Returns true if `sum` equals *known. If *known is 0, no checksum is known yet, and `sum` is
 * stored there. */
static bool match_sum(uint64_t *known, uint64_t sum)
{
	if (!*known)
		*known = sum;
	return *known == sum;
}

/* Enlarges `table` if necessary so that it has the element `index`, and returns it. New elements
 * are zero. Returns NULL if memory runs out. */
static void *grow_table(void *table, size_t *count, size_t index, size_t element_size)
{
	if (index < *count)
		return table;

	size_t wanted = index + (index / 4) + 64;
	uint8_t *grown = reallocarray(table, wanted, element_size);
	if (!grown)
		return NULL;

	memset(grown + (*count * element_size), 0, (wanted - *count) * element_size);
	*count = wanted;
	return grown;
}

static struct guarded_page *find_page_locked(struct page_guard *guard, size_t number)
{
	struct guarded_page *pages = grow_table(guard->pages, &guard->page_count, number,
	                                        sizeof *pages);
	if (!pages)
		return NULL;

	guard->pages = pages;
	return &pages[number];
}

static struct guarded_frame *find_frame_locked(struct page_guard *guard, sqlite3_int64 offset)
{
	size_t index = (size_t)((offset - WAL_HEADER_SIZE) / FRAME_SIZE);
	struct guarded_frame *frames = grow_table(guard->frames, &guard->frame_count, index,
	                                          sizeof *frames);
	if (!frames)
		return NULL;

	guard->frames = frames;
	return &frames[index];
}

/* ---- reads and writes of one block; each function returns an SQLite result code */

static int check_newest_locked(const struct guarded_file *main, size_t number, uint64_t sum)
{
	struct guarded_page *page = find_page_locked(main->guard, number);
	if (!page)
		return SQLITE_NOMEM;

	/* If the page was written after this transaction began, the transaction may rightly see an
	 * older copy, so nothing can be checked. */
	if (!main->is_reading || page->commit > main->commits_seen)
		return SQLITE_OK;
	return match_sum(&page->newest, sum) ? SQLITE_OK : SQLITE_CORRUPT;
}

static int check_main_locked(const struct guarded_file *main, sqlite3_int64 offset, uint64_t sum)
{
	size_t number = (size_t)(offset / DATABASE_PAGE_SIZE) + 1;
	if (number > PAGES_MAX)
		return SQLITE_CORRUPT;

	struct guarded_page *page = find_page_locked(main->guard, number);
	if (!page)
		return SQLITE_NOMEM;
	if (!match_sum(&page->stored, sum))
		return SQLITE_CORRUPT;

	return check_newest_locked(main, number, sum);
}

static int check_frame_locked(const struct guarded_file *main, sqlite3_int64 offset, uint64_t sum)
{
	struct guarded_frame *frame = find_frame_locked(main->guard, offset);
	if (!frame)
		return SQLITE_NOMEM;

	/* The guard knows every WAL frame that existed when the file was first checked, and every
	 * frame that this process has written. So an unknown frame that is read after the first
	 * commit can only come from damage. */
	bool is_foreign = !frame->page && !frame->stored && main->is_reading && main->commits_seen;
	if (is_foreign || !match_sum(&frame->stored, sum) || frame->page > PAGES_MAX)
		return SQLITE_CORRUPT;

	return frame->page ? check_newest_locked(main, frame->page, sum) : SQLITE_OK;
}

static int record_main_locked(struct page_guard *guard, sqlite3_int64 offset, uint64_t sum)
{
	struct guarded_page *page = find_page_locked(guard,
	                                             (size_t)(offset / DATABASE_PAGE_SIZE) + 1);
	if (!page)
		return SQLITE_NOMEM;

	page->stored = sum;
	return SQLITE_OK;
}

static int record_frame_locked(struct page_guard *guard, sqlite3_int64 offset, uint64_t sum)
{
	struct guarded_frame *frame = find_frame_locked(guard, offset);
	struct guarded_page *page = frame ? find_page_locked(guard, frame->page) : NULL;
	if (!page)
		return SQLITE_NOMEM;

	frame->stored = sum;
	page->newest = sum;
	page->commit = guard->commits + 1;
	return SQLITE_OK;
}

static int check_header_locked(struct page_guard *guard, sqlite3_int64 offset, uint64_t sum)
{
	struct guarded_frame *frame = find_frame_locked(guard, offset);
	if (!frame)
		return SQLITE_NOMEM;
	return match_sum(&frame->header, sum) ? SQLITE_OK : SQLITE_CORRUPT;
}

/* Also notes which database page the WAL frame holds. The header begins with that page's number. */
static int record_header_locked(struct page_guard *guard, sqlite3_int64 offset, uint64_t sum,
                                const void *header)
{
	struct guarded_frame *frame = find_frame_locked(guard, offset);
	uint32_t number;
	if (!frame)
		return SQLITE_NOMEM;

	memcpy(&number, header, sizeof number);
	frame->page = be32toh(number);
	frame->header = sum;
	return SQLITE_OK;
}

static int check_block(const struct guarded_file *main, const struct guarded_block *block,
                       const void *data)
{
	struct page_guard *guard = main->guard;
	uint64_t sum = sum_block(block, data);
	int result = SQLITE_CORRUPT;

	pthread_mutex_lock(&guard->lock);
	switch (block->kind) {
	case BLOCK_MAIN_PAGE:
		result = check_main_locked(main, block->offset, sum);
		break;
	case BLOCK_WAL_HEADER:
		result = match_sum(&guard->wal_header, sum) ? SQLITE_OK : SQLITE_CORRUPT;
		break;
	case BLOCK_FRAME_HEADER:
		result = check_header_locked(guard, block->offset, sum);
		break;
	case BLOCK_FRAME_PAGE:
		result = check_frame_locked(main, block->offset, sum);
		break;
	}
	pthread_mutex_unlock(&guard->lock);
	return result;
}

static int record_block(struct page_guard *guard, const struct guarded_block *block,
                        const void *data)
{
	uint64_t sum = sum_block(block, data);
	int result = SQLITE_OK;

	pthread_mutex_lock(&guard->lock);
	switch (block->kind) {
	case BLOCK_MAIN_PAGE:
		result = record_main_locked(guard, block->offset, sum);
		break;
	case BLOCK_WAL_HEADER:
		guard->wal_header = sum;
		break;
	case BLOCK_FRAME_HEADER:
		result = record_header_locked(guard, block->offset, sum, data);
		break;
	case BLOCK_FRAME_PAGE:
		result = record_frame_locked(guard, block->offset, sum);
		break;
	}
	pthread_mutex_unlock(&guard->lock);
	return result;
}

/* ---- the VFS */

static struct guarded_file *get_guarded(sqlite3_file *file)
{
	return (void *)((uint8_t *)file + real_file_size);
}

static bool is_wal(const struct guarded_file *file)
{
	return file != file->main;
}

/* Returns the block that contains the byte at `offset`. */
static struct guarded_block find_block(const struct guarded_file *file, sqlite3_int64 offset)
{
	if (!is_wal(file))
		return (struct guarded_block){ BLOCK_MAIN_PAGE,
			                       offset - (offset % DATABASE_PAGE_SIZE),
			                       DATABASE_PAGE_SIZE };
	if (offset < WAL_HEADER_SIZE)
		return (struct guarded_block){ BLOCK_WAL_HEADER, 0, WAL_HEADER_SIZE };

	sqlite3_int64 frame = offset - ((offset - WAL_HEADER_SIZE) % FRAME_SIZE);
	if (offset < frame + FRAME_HEADER_SIZE)
		return (struct guarded_block){ BLOCK_FRAME_HEADER, frame, FRAME_HEADER_SIZE };
	return (struct guarded_block){ BLOCK_FRAME_PAGE, frame + FRAME_HEADER_SIZE,
		                       DATABASE_PAGE_SIZE };
}

static int refuse_read(const struct guarded_file *file, const char *kind, sqlite3_int64 offset)
{
	struct complaint what;
	complaint_set(&what, "has %s page at byte %lld%s", kind, offset,
	              is_wal(file) ? " of its write-ahead log" : "");
	page_guard_note_damage(file->main->guard, what.text);
	return SQLITE_CORRUPT;
}

static int read_real(sqlite3_file *base, void *data, int size, sqlite3_int64 offset)
{
	const struct guarded_file *file = get_guarded(base);
	int result = file->real->xRead(base, data, size, offset);
	if (result == SQLITE_IOERR_READ || result == SQLITE_IOERR_CORRUPTFS)
		return refuse_read(file, "an unreadable", offset);
	return result;
}

static int read_block(sqlite3_file *base, const struct guarded_block *block, void *data)
{
	const struct guarded_file *file = get_guarded(base);
	int result = read_real(base, data, block->size, block->offset);
	if (result == SQLITE_IOERR_SHORT_READ)
		return refuse_read(file, "a missing", block->offset);
	if (result != SQLITE_OK)
		return result;

	result = check_block(file->main, block, data);
	if (result == SQLITE_CORRUPT)
		return refuse_read(file, "a damaged or outdated", block->offset);
	return result;
}

/* Reads `size` bytes from `offset` on, which lie inside `block`. They are copied from the block
 * that was checked, because a second read of the disk could return other bytes. */
static int read_from_block(sqlite3_file *base, const struct guarded_block *block, void *data,
                           int size, sqlite3_int64 offset)
{
	uint8_t whole[DATABASE_PAGE_SIZE];
	if (size == block->size)
		return read_block(base, block, data);

	int result = read_block(base, block, whole);
	if (result == SQLITE_OK)
		memcpy(data, whole + (offset - block->offset), (size_t)size);
	return result;
}

/* Returns true if SQLite is rebuilding the WAL's index: it then reads the WAL's header and whole
 * frames, outside any transaction. */
static bool is_recovery(const struct guarded_file *file, int size, sqlite3_int64 offset)
{
	struct guarded_block block = find_block(file, offset);
	if (file->main->is_reading || block.offset != offset)
		return false;

	return (block.kind == BLOCK_WAL_HEADER && size == WAL_HEADER_SIZE) ||
	       (block.kind == BLOCK_FRAME_HEADER && size == FRAME_SIZE);
}

/* A recovery reads past the last commit, where a failed write may have left any bytes. So it is
 * left to SQLite's own checksums, and each page is checked when it is read for use. In a WAL from
 * an earlier run, the headers tell the guard which page each frame holds. */
static int read_for_recovery(sqlite3_file *base, void *data, int size, sqlite3_int64 offset)
{
	const struct guarded_file *file = get_guarded(base);
	struct page_guard *guard = file->main->guard;
	struct guarded_block header = find_block(file, offset);

	int result = read_real(base, data, size, offset);
	if (result != SQLITE_OK || guard->commits)
		return result;
	return record_block(guard, &header, data);
}

static int read_guarded(sqlite3_file *base, void *data, int size, sqlite3_int64 offset)
{
	const struct guarded_file *file = get_guarded(base);
	if (!file->main->guard || file->is_rewriting)
		return file->real->xRead(base, data, size, offset);
	if (is_recovery(file, size, offset))
		return read_for_recovery(base, data, size, offset);

	int result = SQLITE_OK;
	for (int done = 0; result == SQLITE_OK && done < size;) {
		sqlite3_int64 at = offset + done;
		struct guarded_block block = find_block(file, at);
		int part = (int)MIN(size - done, block.offset + block.size - at);

		result = read_from_block(base, &block, (uint8_t *)data + done, part, at);
		done += part;
	}
	return result;
}

/* Records each block that the write covers completely. SQLite writes no parts of blocks. If it did,
 * the next read of such a block would be refused. */
static int write_guarded(sqlite3_file *base, const void *data, int size, sqlite3_int64 offset)
{
	const struct guarded_file *file = get_guarded(base);
	struct page_guard *guard = file->main->guard;
	int result = file->real->xWrite(base, data, size, offset);
	if (!guard || file->is_rewriting)
		return result;

	for (sqlite3_int64 at = offset; result == SQLITE_OK && at < offset + size;) {
		struct guarded_block block = find_block(file, at);
		sqlite3_int64 end = block.offset + block.size;

		if (block.offset == at && end <= offset + size)
			result = record_block(guard, &block, (const uint8_t *)data + (at - offset));
		at = end;
	}
	return result;
}

/* The xShmLock method. It watches SQLite's locks, to know when the connection is in a
 * transaction. At a read lock, it stores the number of commits so far in `commits_seen`. The
 * transaction sees at least those commits, because SQLite chooses its snapshot only after it has
 * taken that lock. */
static int lock_guarded(sqlite3_file *base, int lock, int count, int flags)
{
	struct guarded_file *file = get_guarded(base);
	int result = file->real->xShmLock(base, lock, count, flags);
	if (!file->guard || result != SQLITE_OK)
		return result;

	if (lock >= FIRST_READ_LOCK && (flags & SQLITE_SHM_SHARED)) {
		file->is_reading = flags & SQLITE_SHM_LOCK;
		file->commits_seen = file->guard->commits;
	}
	return SQLITE_OK;
}

static int open_guarded(sqlite3_vfs *vfs, const char *name, sqlite3_file *base, int flags,
                        int *flags_out)
{
	(void)vfs;
	int result = real_vfs->xOpen(real_vfs, name, base, flags, flags_out);
	if (result != SQLITE_OK || !(flags & (SQLITE_OPEN_MAIN_DB | SQLITE_OPEN_WAL)))
		return result;

	struct guarded_file *file = get_guarded(base);
	*file = (struct guarded_file){ .methods = *base->pMethods,
		                       .real = base->pMethods,
		                       .main = file };
	if (flags & SQLITE_OPEN_WAL)
		file->main = get_guarded(sqlite3_database_file_object(name));

	file->methods.xRead = read_guarded;
	file->methods.xWrite = write_guarded;
	file->methods.xShmLock = lock_guarded;

	/* With version 3 of the methods, SQLite could map the file into memory, and its reads would
	 * bypass the guard. */
	if (file->methods.iVersion > 2)
		file->methods.iVersion = 2;
	base->pMethods = &file->methods;
	return SQLITE_OK;
}

/* Registers the guard's VFS with SQLite. A failure is not reported here, but opening a guarded
 * connection then fails. */
static void register_vfs(void)
{
	real_vfs = sqlite3_vfs_find(sqlite_wal_get_vfs());
	if (!real_vfs)
		return;

	real_file_size = ((size_t)real_vfs->szOsFile + 7) / 8 * 8;
	guard_vfs = *real_vfs;
	guard_vfs.zName = VFS_NAME;
	guard_vfs.szOsFile = (int)(real_file_size + sizeof(struct guarded_file));
	guard_vfs.xOpen = open_guarded;
	sqlite3_vfs_register(&guard_vfs, 0);
}

const char *page_guard_get_vfs(void)
{
	static pthread_once_t once = PTHREAD_ONCE_INIT;
	pthread_once(&once, register_vfs);
	return VFS_NAME;
}

/* ---- the guard */

struct page_guard *page_guard_create(void)
{
	struct page_guard *guard = calloc(1, sizeof *guard);
	if (guard)
		pthread_mutex_init(&guard->lock, NULL);
	return guard;
}

void page_guard_destroy(struct page_guard *guard)
{
	if (!guard)
		return;

	page_guard_reset(guard);
	pthread_mutex_destroy(&guard->lock);
	free(guard);
}

void page_guard_attach(struct page_guard *guard, sqlite3 *db)
{
	sqlite3_file *file = NULL;
	sqlite3_file_control(db, "main", SQLITE_FCNTL_FILE_POINTER, (void *)&file);
	get_guarded(file)->guard = guard;
}

int page_guard_rewrite(sqlite3_file *file)
{
	get_guarded(file)->is_rewriting = true;
	int result = sqlite_file_rewrite(file);
	get_guarded(file)->is_rewriting = false;
	return result;
}

void page_guard_commit(struct page_guard *guard)
{
	if (guard)
		guard->commits++;
}

void page_guard_roll_back(struct page_guard *guard)
{
	if (!guard)
		return;

	pthread_mutex_lock(&guard->lock);
	for (size_t i = 0; i < guard->page_count; i++)
		if (guard->pages[i].commit > guard->commits)
			guard->pages[i].newest = 0;
	pthread_mutex_unlock(&guard->lock);
}

void page_guard_note_damage(struct page_guard *guard, const char *what)
{
	if (!guard)
		return;

	pthread_mutex_lock(&guard->lock);
	if (!guard->has_damage)
		complaint_set(&guard->damage, "%s", what);
	guard->has_damage = true;
	pthread_mutex_unlock(&guard->lock);
}

bool page_guard_has_damage(struct page_guard *guard, struct complaint *what)
{
	if (!guard || !guard->has_damage)
		return false;

	if (what) {
		pthread_mutex_lock(&guard->lock);
		*what = guard->damage;
		pthread_mutex_unlock(&guard->lock);
	}
	return true;
}

void page_guard_reset(struct page_guard *guard)
{
	if (!guard)
		return;

	pthread_mutex_lock(&guard->lock);
	free(guard->pages);
	free(guard->frames);
	guard->pages = NULL;
	guard->frames = NULL;
	guard->page_count = guard->frame_count = 0;
	guard->wal_header = 0;
	guard->commits = 0;
	guard->has_damage = false;
	pthread_mutex_unlock(&guard->lock);
}
