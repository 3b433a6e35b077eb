#include "common/backup/backup_private.h"
#include "common/base/buf.h"
#include "common/base/escape.h"
#include "common/messages/unpacking.h"
#include <errno.h>
#include <fcntl.h>
#include <openssl/evp.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>
#include <zstd.h>

#define ADVICE "Use another copy of it, or another backup"
#define VERSION_SHOWN_MAX 64
/* Memory for unpacking: a head has many small members, a record one large value. */
#define HEAD_MEMORY(size) (16 * (size) + 4096)
#define RECORD_MEMORY(size) ((size) + 4096)

struct backup_reader {
	int fd;
	bool is_fd_ours;
	char *name;
	uint64_t size, place; /* of the file; bytes read */
	EVP_MD_CTX *hash;     /* of all that was read */
	ZSTD_DCtx *zstd;
	Craton__BackupHead *head;
	struct backup_count count;
	struct buf block; /* compressed */
	struct buf plain;
	struct cursor records; /* of `plain`, not handed out yet */
	Craton__BackupRecord *record;
	bool is_complete;
	uint8_t hash_value[SHA256_SIZE], mac[SHA256_SIZE];
};

/* ------------------------------------------------------------------ complaints */

static enum err complain_of_end(const struct backup_reader *reader, struct complaint *complaint)
{
	return complain(complaint, ERR_DAMAGED,
	                "%s is cut short or was altered: it ends after %llu bytes, in the middle "
	                "of the backup. " ADVICE,
	                reader->name, (unsigned long long)reader->size);
}

static enum err complain_of_change(const struct backup_reader *reader, struct complaint *complaint)
{
	return complain(
		complaint, ERR_DAMAGED,
		"%s was altered: the checksum of the data before byte %llu does not match. " ADVICE,
		reader->name, (unsigned long long)reader->place);
}

static enum err complain_of_memory(const struct backup_reader *reader, struct complaint *complaint)
{
	return complain(complaint, ERR_NO_MEMORY, "%s can't be read: out of memory", reader->name);
}

static enum err complain_of_unpacking(const struct backup_reader *reader,
                                      const struct unpacking *unpacking,
                                      struct complaint *complaint)
{
	return unpacking_failure(unpacking) == ERR_NO_MEMORY
	               ? complain_of_memory(reader, complaint)
	               : complain_of_change(reader, complaint);
}

static enum err complain_of_version(const struct backup_reader *reader, const char *what,
                                    struct complaint *complaint)
{
	char version[VERSION_SHOWN_MAX];
	escape_controls(version, sizeof version, reader->head->version);
	return complain(complaint, ERR_REFUSED,
	                "%s %s. It was written by cratond %s: use that version, or a later one",
	                reader->name, what, version);
}

/* ------------------------------------------------------------------ bytes */

static enum err read_all(struct backup_reader *reader, uint8_t *data, size_t size,
                         struct complaint *complaint)
{
	if (size > reader->size - reader->place)
		return complain_of_end(reader, complaint);
	for (size_t done = 0; done < size;) {
		ssize_t got = pread(reader->fd, data + done, size - done, (off_t)reader->place);
		if (got < 0 && errno == EINTR)
			continue;
		if (got < 0)
			return complain(complaint, ERR_IO, "%s can't be read: %s", reader->name,
			                strerror(errno));
		if (got == 0)
			return complain_of_end(reader, complaint);
		done += (size_t)got;
		reader->place += (uint64_t)got;
	}
	return ERR_OK;
}

/* So many bytes in `out`, which had others. Sizes are checked against the file's before memory is
 * taken. */
static enum err take(struct backup_reader *reader, struct buf *out, size_t size,
                     struct complaint *complaint)
{
	buf_reset(out);
	if (size > reader->size - reader->place)
		return complain_of_end(reader, complaint);
	uint8_t *place = buf_extend(out, size);
	if (!place)
		return complain_of_memory(reader, complaint);
	enum err err = read_all(reader, place, size, complaint);
	if (err == ERR_OK && EVP_DigestUpdate(reader->hash, place, size) != 1)
		err = complain_of_memory(reader, complaint);
	return err;
}

/* ------------------------------------------------------------------ the head */

static enum err read_magic(struct backup_reader *reader, struct complaint *complaint)
{
	size_t size = reader->size < BACKUP_MAGIC_SIZE ? (size_t)reader->size : BACKUP_MAGIC_SIZE;
	if (size == 0)
		return complain(complaint, ERR_DAMAGED, "%s is empty. " ADVICE, reader->name);
	enum err err = take(reader, &reader->block, size, complaint);
	if (err == ERR_OK && memcmp(reader->block.data, BACKUP_MAGIC, size) != 0)
		return complain(complaint, ERR_DAMAGED,
		                "%s is not a backup of Craton. Name a file that `craton backup "
		                "save` has written",
		                reader->name);
	return err == ERR_OK && size < BACKUP_MAGIC_SIZE ? complain_of_end(reader, complaint) : err;
}

/* Its own hash tells an altered head from that of a later format. */
static enum err read_head(struct backup_reader *reader, struct complaint *complaint)
{
	uint8_t hash[SHA256_SIZE];
	enum err err = take(reader, &reader->block, 4, complaint);
	if (err != ERR_OK)
		return err;
	struct cursor cursor = cursor_over(reader->block.data, 4);
	uint32_t size = cursor_u32(&cursor);
	if (size > BACKUP_HEAD_MAX)
		return complain_of_change(reader, complaint);
	uint8_t start[BACKUP_MAGIC_SIZE + 4] = BACKUP_MAGIC;
	memcpy(start + BACKUP_MAGIC_SIZE, reader->block.data, 4);
	err = take(reader, &reader->plain, size, complaint);
	if (err == ERR_OK)
		err = take(reader, &reader->block, SHA256_SIZE, complaint);
	if (err != ERR_OK)
		return err;
	sha256((struct bytes[]){ { start, sizeof start }, { reader->plain.data, size } }, 2, hash);
	if (memcmp(hash, reader->block.data, SHA256_SIZE) != 0)
		return complain_of_change(reader, complaint);
	struct unpacking unpacking;
	unpacking_begin(&unpacking, HEAD_MEMORY(size));
	reader->head = craton__backup_head__unpack(&unpacking.allocator, size, reader->plain.data);
	return reader->head ? ERR_OK : complain_of_unpacking(reader, &unpacking, complaint);
}

static enum err check_kind(struct backup_reader *reader, struct complaint *complaint)
{
	struct stat about;
	if (fstat(reader->fd, &about) != 0)
		return complain(complaint, ERR_IO, "%s can't be read: %s", reader->name,
		                strerror(errno));
	if (S_ISDIR(about.st_mode))
		return complain(complaint, ERR_DAMAGED, "%s is a folder. Name the backup's file",
		                reader->name);
	if (!S_ISREG(about.st_mode))
		return complain(complaint, ERR_DAMAGED,
		                "%s is not a regular file. Copy the backup into one first",
		                reader->name);
	reader->size = (uint64_t)about.st_size;
	return ERR_OK;
}

static enum err begin(struct backup_reader *reader, struct complaint *complaint)
{
	if (!reader->hash || !reader->zstd)
		return complain_of_memory(reader, complaint);
	enum err err = check_kind(reader, complaint);
	if (err == ERR_OK)
		err = read_magic(reader, complaint);
	if (err == ERR_OK)
		err = read_head(reader, complaint);
	if (err != ERR_OK)
		return err;
	if (reader->head->format > BACKUP_FORMAT)
		return complain_of_version(reader, "has a format that this program does not know",
		                           complaint);
	reader->count = backup_count_begin(reader->head);
	return ERR_OK;
}

enum err backup_reader_begin(int fd, const char *name, struct backup_reader **out,
                             struct complaint *complaint)
{
	struct backup_reader *reader = calloc(1, sizeof *reader);
	*out = NULL;
	if (!reader || !(reader->name = strdup(name))) {
		free(reader);
		return ERR_NO_MEMORY;
	}
	reader->fd = fd;
	reader->hash = backup_hash_begin();
	reader->zstd = ZSTD_createDCtx();
	buf_init(&reader->block, ZSTD_compressBound(BACKUP_BLOCK_MAX));
	buf_init(&reader->plain, BACKUP_BLOCK_MAX);
	enum err err = begin(reader, complaint);
	if (err != ERR_OK) {
		backup_reader_close(reader);
		return err;
	}
	*out = reader;
	return ERR_OK;
}

enum err backup_reader_open(const char *path, struct backup_reader **out,
                            struct complaint *complaint)
{
	*out = NULL;
	/* a pipe without a writer is refused, not waited for */
	int fd = open(path, O_RDONLY | O_NONBLOCK | O_CLOEXEC);
	if (fd < 0)
		return complain(complaint, ERR_IO, "%s can't be opened: %s", path, strerror(errno));
	enum err err = backup_reader_begin(fd, path, out, complaint);
	if (err == ERR_OK)
		(*out)->is_fd_ours = true;
	else
		close(fd);
	return err;
}

const Craton__BackupHead *backup_reader_head(const struct backup_reader *reader)
{
	return reader->head;
}

/* ------------------------------------------------------------------ records */

static enum err read_last_checksum(struct backup_reader *reader, struct complaint *complaint)
{
	uint8_t expected[SHA256_SIZE], found[SHA256_SIZE];
	backup_hash_seal(reader->hash_value, reader->mac, expected);
	enum err err = read_all(reader, found, sizeof found, complaint);
	return err == ERR_OK && memcmp(found, expected, sizeof found) != 0
	               ? complain_of_change(reader, complaint)
	               : err;
}

static enum err read_end(struct backup_reader *reader, struct complaint *complaint)
{
	uint8_t hash[SHA256_SIZE];
	if (EVP_DigestFinal_ex(reader->hash, reader->hash_value, NULL) != 1)
		return complain_of_memory(reader, complaint);
	enum err err = read_all(reader, hash, sizeof hash, complaint);
	if (err == ERR_OK)
		err = read_all(reader, reader->mac, sizeof reader->mac, complaint);
	if (err == ERR_OK && reader->head->format > BACKUP_FORMAT_FIRST)
		err = read_last_checksum(reader, complaint);
	if (err != ERR_OK)
		return err;
	if (memcmp(hash, reader->hash_value, sizeof hash) != 0)
		return complain_of_change(reader, complaint);
	if (reader->place != reader->size)
		return complain(complaint, ERR_DAMAGED,
		                "%s was altered: after the end of the backup there are %llu more "
		                "bytes. " ADVICE,
		                reader->name, (unsigned long long)(reader->size - reader->place));
	if (!backup_count_is_complete(&reader->count))
		return complain(complaint, ERR_DAMAGED,
		                "%s holds fewer records than it announces. " ADVICE, reader->name);
	reader->is_complete = true;
	return ERR_OK;
}

/* The frame's own checksum finds what was altered before it is looked at. */
static enum err read_block(struct backup_reader *reader, struct complaint *complaint)
{
	enum err err = take(reader, &reader->block, BACKUP_BLOCK_HEAD_SIZE, complaint);
	if (err != ERR_OK)
		return err;
	struct cursor cursor = cursor_over(reader->block.data, reader->block.size);
	uint32_t plain_size = cursor_u32(&cursor), size = cursor_u32(&cursor);
	if (plain_size == 0 && size == 0)
		return read_end(reader, complaint);
	if (plain_size == 0 || plain_size > BACKUP_BLOCK_MAX ||
	    size > ZSTD_compressBound(plain_size))
		return complain_of_change(reader, complaint);
	err = take(reader, &reader->block, size, complaint);
	if (err != ERR_OK)
		return err;
	buf_reset(&reader->plain);
	uint8_t *plain = buf_extend(&reader->plain, plain_size);
	if (!plain)
		return complain_of_memory(reader, complaint);
	if (ZSTD_decompressDCtx(reader->zstd, plain, plain_size, reader->block.data, size) !=
	    plain_size)
		return complain_of_change(reader, complaint);
	reader->records = cursor_over(plain, plain_size);
	return ERR_OK;
}

static enum err read_record(struct backup_reader *reader, struct complaint *complaint)
{
	size_t size;
	struct unpacking unpacking;
	const uint8_t *packed = cursor_block(&reader->records, &size);
	if (!packed || !size)
		return complain_of_change(reader, complaint);
	unpacking_begin(&unpacking, RECORD_MEMORY(size));
	reader->record = craton__backup_record__unpack(&unpacking.allocator, size, packed);
	if (!reader->record)
		return complain_of_unpacking(reader, &unpacking, complaint);
	if (reader->record->content_case == CRATON__BACKUP_RECORD__CONTENT__NOT_SET)
		return complain_of_version(reader,
		                           "holds a kind of record that this program does not know",
		                           complaint);
	if (!backup_count_record(&reader->count, reader->record))
		return complain(complaint, ERR_DAMAGED,
		                "%s holds other records than it announces. " ADVICE, reader->name);
	return ERR_OK;
}

static void release_record(struct backup_reader *reader)
{
	craton__backup_record__free_unpacked(reader->record, NULL);
	reader->record = NULL;
}

enum err backup_reader_next(struct backup_reader *reader, const Craton__BackupRecord **out,
                            struct complaint *complaint)
{
	enum err err = ERR_OK;
	release_record(reader);
	*out = NULL;
	if (reader->records.size == 0 && !reader->is_complete)
		err = read_block(reader, complaint);
	if (err == ERR_OK && !reader->is_complete)
		err = read_record(reader, complaint);
	if (err == ERR_OK)
		*out = reader->record;
	return err;
}

void backup_reader_seal(const struct backup_reader *reader, uint8_t hash[SHA256_SIZE],
                        uint8_t mac[SHA256_SIZE])
{
	memcpy(hash, reader->hash_value, SHA256_SIZE);
	memcpy(mac, reader->mac, SHA256_SIZE);
}

uint64_t backup_reader_place(const struct backup_reader *reader, uint64_t *size)
{
	*size = reader->size;
	return reader->place;
}

void backup_reader_close(struct backup_reader *reader)
{
	if (!reader)
		return;
	release_record(reader);
	craton__backup_head__free_unpacked(reader->head, NULL);
	buf_finish(&reader->block);
	buf_finish(&reader->plain);
	ZSTD_freeDCtx(reader->zstd);
	EVP_MD_CTX_free(reader->hash);
	if (reader->is_fd_ours)
		close(reader->fd);
	free(reader->name);
	free(reader);
}
