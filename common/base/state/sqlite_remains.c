#include "common/base/state/sqlite_remains.h"
#include "common/base/log/log.h"
#include <stdint.h>
#include <string.h>
#include <sys/stat.h>

static constexpr uint32_t PAGE_SIZE_MAX = 65536;
static constexpr uint32_t FILE_HEADER_SIZE = 100;
static constexpr uint32_t FREE_BLOCK_HEADER_SIZE = 4;
static constexpr uint32_t TRUNK_HEADER_SIZE = 8;
static constexpr uint32_t TRUNK_RESERVE_SIZE = 24;

/* Offsets in the file's header. */
static constexpr uint32_t AT_PAGE_SIZE = 16;
static constexpr uint32_t AT_PAGE_COUNT = 28;
static constexpr uint32_t AT_FIRST_TRUNK = 32;

struct paged_file {
	sqlite3_file *file;
	uint32_t page_size, page_count, first_trunk;
};

static uint32_t decode_u16(const uint8_t *bytes)
{
	return (uint32_t)bytes[0] << 8 | bytes[1];
}

static uint32_t decode_u32(const uint8_t *bytes)
{
	return decode_u16(bytes) << 16 | decode_u16(bytes + 2);
}

static bool is_zero(const uint8_t *bytes, uint32_t size)
{
	return size == 0 || (bytes[0] == 0 && memcmp(bytes, bytes + 1, size - 1) == 0);
}

/* It uses SQLite's handle, because closing another one would release this process's locks. */
static bool read_header(sqlite3 *db, struct paged_file *out)
{
	uint8_t header[FILE_HEADER_SIZE];
	sqlite3_file *file = nullptr;
	if (sqlite3_file_control(db, "main", SQLITE_FCNTL_FILE_POINTER, (void *)&file) != SQLITE_OK)
		return false;
	if (!file->pMethods || file->pMethods->xRead(file, header, sizeof header, 0) != SQLITE_OK)
		return false;

	uint32_t page_size = decode_u16(header + AT_PAGE_SIZE);
	*out = (struct paged_file){ .file = file,
		                    .page_size = page_size == 1 ? PAGE_SIZE_MAX : page_size,
		                    .page_count = decode_u32(header + AT_PAGE_COUNT),
		                    .first_trunk = decode_u32(header + AT_FIRST_TRUNK) };
	return out->page_size > FILE_HEADER_SIZE + TRUNK_HEADER_SIZE;
}

static bool read_page(const struct paged_file *paged, uint32_t number, uint8_t *page)
{
	if (number == 0 || number > paged->page_count)
		return false;

	sqlite3_int64 offset = (sqlite3_int64)(number - 1) * paged->page_size;
	return paged->file->pMethods->xRead(paged->file, page, (int)paged->page_size, offset) ==
	       SQLITE_OK;
}

/* `header` is the offset of a b-tree page's header. The other pages begin with a page number, whose
 * first byte is below all four types in a file of up to 128 GiB. */
static bool has_unwiped_block(const uint8_t *page, uint32_t page_size, uint32_t header)
{
	uint8_t type = page[header];
	if (type != 2 && type != 5 && type != 10 && type != 13)
		return false;

	uint32_t at = decode_u16(page + header + 1);
	while (at != 0 && at + FREE_BLOCK_HEADER_SIZE <= page_size) {
		uint32_t next = decode_u16(page + at), size = decode_u16(page + at + 2);
		if (size < FREE_BLOCK_HEADER_SIZE || at + size > page_size)
			return false;
		if (!is_zero(page + at + FREE_BLOCK_HEADER_SIZE, size - FREE_BLOCK_HEADER_SIZE))
			return true;

		at = next > at ? next : 0;
	}
	return false;
}

static bool has_unwiped_blocks(const struct paged_file *paged)
{
	uint8_t page[PAGE_SIZE_MAX];
	for (uint32_t number = 1; read_page(paged, number, page); number++)
		if (has_unwiped_block(page, paged->page_size, number == 1 ? FILE_HEADER_SIZE : 0))
			return true;
	return false;
}

/* A trunk page lists other free pages. Numbers that it has listed earlier may follow the present
 * ones, so it is itself judged only by its last bytes, which SQLite never uses for the list. */
static bool has_unwiped_pages(const struct paged_file *paged)
{
	uint8_t trunk[PAGE_SIZE_MAX], leaf[PAGE_SIZE_MAX];
	uint32_t size = paged->page_size, number = paged->first_trunk;

	for (uint32_t seen = 0; seen < paged->page_count && read_page(paged, number, trunk);
	     seen++) {
		if (!is_zero(trunk + size - TRUNK_RESERVE_SIZE, TRUNK_RESERVE_SIZE))
			return true;

		uint32_t count = decode_u32(trunk + 4);
		for (size_t i = 0; i < count && i < (size - TRUNK_HEADER_SIZE) / 4; i++) {
			uint32_t listed = decode_u32(trunk + TRUNK_HEADER_SIZE + 4 * i);
			if (read_page(paged, listed, leaf) && !is_zero(leaf, size))
				return true;
		}
		number = decode_u32(trunk);
	}
	return false;
}

bool sqlite_remains_exist(sqlite3 *db)
{
	struct stat wal;
	if (stat(sqlite3_filename_wal(sqlite3_db_filename(db, "main")), &wal) == 0 &&
	    wal.st_size > 0)
		return false;

	struct paged_file paged;
	return read_header(db, &paged) && (has_unwiped_pages(&paged) || has_unwiped_blocks(&paged));
}

int sqlite_remains_wipe(sqlite3 *db)
{
	const char *path = sqlite3_db_filename(db, "main");
	int result = sqlite3_exec(db, "PRAGMA auto_vacuum = NONE; VACUUM", nullptr, nullptr,
	                          nullptr);
	bool is_full = (result & 0xff) == SQLITE_FULL;
	if (result != SQLITE_OK && !is_full)
		return result;

	result = sqlite3_wal_checkpoint_v2(db, "main", SQLITE_CHECKPOINT_TRUNCATE, nullptr,
	                                   nullptr);
	if (result == SQLITE_OK && is_full)
		log_warn("store",
		         "deleted rows not wiped file=%s do=\"free disk space, and restart the "
		         "node\"",
		         path);
	else if (result == SQLITE_OK)
		log_info("store", "deleted rows wiped file=%s", path);
	return result;
}
