#include "backend/key/extract/journal.h"
#include "common/base/file.h"
#include "common/messages/bytes.h"
#include <errno.h>
#include <fcntl.h>
#include <search.h>
#include <stdlib.h>
#include <string.h>
#include <sys/file.h>
#include <unistd.h>

#define ENTRY_SIZE (ID_SIZE + 8)
#define JOURNAL_SIZE_MAX (1u << 30)

static int compare_ids(const void *first, const void *second)
{
	return memcmp(first, second, ID_SIZE);
}

static bool keep_entry(struct extract_journal *journal, struct journal_entry entry)
{
	struct journal_entry *copy = malloc(sizeof *copy);
	if (!copy)
		return false;

	*copy = entry;
	struct journal_entry **kept = tsearch(copy, &journal->entries, compare_ids);
	if (kept)
		**kept = entry;
	if (!kept || *kept != copy)
		free(copy);
	return kept != NULL;
}

bool journal_parse(struct extract_journal *journal, struct bytes content)
{
	struct cursor cursor = cursor_over(content.data, content.size);

	while (cursor.size >= ENTRY_SIZE) {
		struct journal_entry entry;
		id_from_bytes(&entry.id, cursor_bytes(&cursor, ID_SIZE), ID_SIZE);
		entry.step = cursor_u32(&cursor);
		entry.number = cursor_u32(&cursor);
		if (!keep_entry(journal, entry))
			return false;
	}
	return true;
}

/* Reads the journal's file into memory, and moves the file position to the end of the last whole
 * entry. A full disk can leave a partial entry there, which the next entry then overwrites. */
static bool read_entries(struct extract_journal *journal)
{
	struct buf content;
	buf_init(&content, JOURNAL_SIZE_MAX);

	bool is_read = file_read_all(journal->fd, &content) == ERR_OK &&
	               journal_parse(journal, bytes_of_buf(&content));
	off_t end = (off_t)(content.size - content.size % ENTRY_SIZE);

	buf_finish(&content);
	return is_read && lseek(journal->fd, end, SEEK_SET) == end;
}

enum err journal_open(const char *path, bool is_writable, struct extract_journal *out,
                      struct complaint *complaint)
{
	int access = is_writable ? O_RDWR | O_CREAT : O_RDONLY;
	*out = (struct extract_journal){
		.fd = open(path, access | O_CLOEXEC | O_NOFOLLOW | O_NONBLOCK, 0600),
	};
	if (out->fd < 0 && errno == ENOENT && !is_writable)
		return ERR_OK;
	if (out->fd < 0)
		return complain(complaint, ERR_IO, "%s cannot be opened: %s", path,
		                strerror(errno));

	if (is_writable && flock(out->fd, LOCK_EX | LOCK_NB) != 0 && errno == EWOULDBLOCK)
		return complain(
			complaint, ERR_BUSY,
			"another `cratond extract` is filling this token; wait until it ends");
	if (!read_entries(out))
		return complain(complaint, ERR_IO, "%s cannot be read: %s", path, strerror(errno));

	if (!is_writable) {
		close(out->fd);
		out->fd = -1;
		return ERR_OK;
	}

	/* Sync the folder, so that a new journal survives a power failure. It is no error if the
	 * folder is unreadable (EACCES), or if its file system cannot sync folders (EINVAL). */
	if (!file_sync_folder_of(path) && errno != EACCES && errno != EINVAL)
		return complain(complaint, ERR_IO, "%s cannot be written: %s", path,
		                strerror(errno));
	return ERR_OK;
}

struct journal_entry journal_find(const struct extract_journal *journal, struct id id)
{
	struct journal_entry **found = tfind(&id, &journal->entries, compare_ids);
	return found ? **found : (struct journal_entry){ .id = id };
}

static bool write_entry(int fd, struct journal_entry entry, bool must_sync)
{
	struct buf encoded;
	buf_init(&encoded, ENTRY_SIZE);
	buf_add(&encoded, entry.id.bytes, ID_SIZE);
	buf_add_u32(&encoded, entry.step);
	buf_add_u32(&encoded, entry.number);

	bool is_written = !encoded.failed && file_write_all(fd, encoded.data, encoded.size);
	buf_finish(&encoded);
	return is_written && (!must_sync || fdatasync(fd) == 0);
}

enum err journal_add(struct extract_journal *journal, struct journal_entry entry, bool must_sync,
                     struct complaint *complaint)
{
	if (!keep_entry(journal, entry))
		return complain(complaint, ERR_NO_MEMORY, "out of memory");
	if (journal->fd >= 0 && !write_entry(journal->fd, entry, must_sync))
		return complain(complaint, ERR_IO,
		                "the journal beside the token's settings cannot be written: %s",
		                strerror(errno));
	return ERR_OK;
}

void journal_close(struct extract_journal *journal)
{
	if (journal->fd >= 0)
		close(journal->fd);

	tdestroy(journal->entries, free);
	*journal = (struct extract_journal){ .fd = -1 };
}
