#include "common/backup/backup_private.h"
#include "common/base/file.h"
#include "common/messages/bytes.h"
#include <errno.h>
#include <openssl/evp.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>
#include <zstd.h>

struct backup_writer {
	int fd;
	char *name;
	EVP_MD_CTX *hash;                /* of all that was written */
	uint8_t hash_value[SHA256_SIZE]; /* once closed */
	ZSTD_CCtx *zstd;
	struct backup_count count;
	struct buf plain; /* records that are not written yet */
	struct buf block; /* the same, compressed */
};

static enum err complain_of_memory(const struct backup_writer *writer, struct complaint *complaint)
{
	return complain(complaint, ERR_NO_MEMORY, "%s can't be written: out of memory",
	                writer->name);
}

static enum err write_all(const struct backup_writer *writer, const void *data, size_t size,
                          struct complaint *complaint)
{
	if (file_write_all(writer->fd, data, size))
		return ERR_OK;
	if (errno == ENOSPC || errno == EDQUOT)
		return complain(
			complaint, ERR_IO,
			"%s can't be written: %s. Make room, or write the backup to another disk",
			writer->name, strerror(errno));
	return complain(complaint, ERR_IO, "%s can't be written: %s", writer->name,
	                strerror(errno));
}

static enum err put(struct backup_writer *writer, const struct buf *data,
                    struct complaint *complaint)
{
	if (data->failed || EVP_DigestUpdate(writer->hash, data->data, data->size) != 1)
		return complain_of_memory(writer, complaint);
	return write_all(writer, data->data, data->size, complaint);
}

static enum err put_head(struct backup_writer *writer, const Craton__BackupHead *head,
                         struct complaint *complaint)
{
	Craton__BackupHead whole = *head;
	uint8_t hash[SHA256_SIZE];
	struct buf out;
	whole.format = BACKUP_FORMAT;
	size_t size = craton__backup_head__get_packed_size(&whole);
	if (size > BACKUP_HEAD_MAX)
		return complain(complaint, ERR_TOO_BIG,
		                "%s can't be written: the cluster had too many members",
		                writer->name);
	buf_init(&out, BACKUP_MAGIC_SIZE + 4 + size + SHA256_SIZE);
	buf_add(&out, BACKUP_MAGIC, BACKUP_MAGIC_SIZE);
	buf_add_u32(&out, (uint32_t)size);
	wire_pack_into(&whole.base, &out);
	sha256(&(struct bytes){ out.data, out.size }, 1, hash);
	buf_add(&out, hash, sizeof hash);
	enum err err = put(writer, &out, complaint);
	buf_finish(&out);
	return err;
}

enum err backup_writer_begin(int fd, const char *name, const Craton__BackupHead *head,
                             struct backup_writer **out, struct complaint *complaint)
{
	struct backup_writer *writer = calloc(1, sizeof *writer);
	*out = NULL;
	if (!writer)
		return ERR_NO_MEMORY;
	writer->fd = fd;
	writer->name = strdup(name);
	writer->hash = backup_hash_begin();
	writer->zstd = ZSTD_createCCtx();
	writer->count = backup_count_begin(head);
	buf_init(&writer->plain, BACKUP_BLOCK_MAX);
	buf_init(&writer->block, ZSTD_compressBound(BACKUP_BLOCK_MAX));
	bool has_memory =
		writer->name && writer->hash && writer->zstd &&
		!ZSTD_isError(ZSTD_CCtx_setParameter(writer->zstd, ZSTD_c_checksumFlag, 1));
	enum err err = has_memory ? put_head(writer, head, complaint) : ERR_NO_MEMORY;
	if (err != ERR_OK) {
		backup_writer_destroy(writer);
		return err;
	}
	*out = writer;
	return ERR_OK;
}

static enum err put_block_head(struct backup_writer *writer, size_t plain_size, size_t size,
                               struct complaint *complaint)
{
	struct buf head;
	buf_init(&head, BACKUP_BLOCK_HEAD_SIZE);
	buf_add_u32(&head, (uint32_t)plain_size);
	buf_add_u32(&head, (uint32_t)size);
	enum err err = put(writer, &head, complaint);
	buf_finish(&head);
	return err;
}

static enum err flush_block(struct backup_writer *writer, struct complaint *complaint)
{
	size_t bound = ZSTD_compressBound(writer->plain.size);
	if (writer->plain.size == 0)
		return ERR_OK;
	buf_reset(&writer->block);
	uint8_t *place = buf_extend(&writer->block, bound);
	size_t size = place ? ZSTD_compress2(writer->zstd, place, bound, writer->plain.data,
	                                     writer->plain.size)
	                    : 0;
	if (!place || ZSTD_isError(size))
		return complain_of_memory(writer, complaint);
	writer->block.size = size;
	enum err err = put_block_head(writer, writer->plain.size, size, complaint);
	buf_reset(&writer->plain);
	return err == ERR_OK ? put(writer, &writer->block, complaint) : err;
}

enum err backup_writer_add(struct backup_writer *writer, const Craton__BackupRecord *record,
                           struct complaint *complaint)
{
	size_t size = craton__backup_record__get_packed_size(record);
	enum err err = ERR_OK;
	if (size > BACKUP_RECORD_MAX)
		return complain(complaint, ERR_TOO_BIG,
		                "%s can't be written: a record would have %zu bytes", writer->name,
		                size);
	if (!backup_count_record(&writer->count, record))
		return complain(
			complaint, ERR_MALFORMED,
			"%s can't be written: its records do not match the counts in its header",
			writer->name);
	if (writer->plain.size + 4 + size > BACKUP_BLOCK_SIZE)
		err = flush_block(writer, complaint);
	if (err != ERR_OK)
		return err;
	buf_add_u32(&writer->plain, (uint32_t)size);
	return wire_pack_into(&record->base, &writer->plain)
	               ? ERR_OK
	               : complain_of_memory(writer, complaint);
}

enum err backup_writer_close(struct backup_writer *writer, uint8_t hash[SHA256_SIZE],
                             struct complaint *complaint)
{
	if (!backup_count_is_complete(&writer->count))
		return complain(complaint, ERR_MALFORMED,
		                "%s can't be written: it has fewer records than its header states",
		                writer->name);
	enum err err = flush_block(writer, complaint);
	if (err == ERR_OK)
		err = put_block_head(writer, 0, 0, complaint);
	if (err == ERR_OK && EVP_DigestFinal_ex(writer->hash, writer->hash_value, NULL) != 1)
		err = complain_of_memory(writer, complaint);
	if (err == ERR_OK)
		memcpy(hash, writer->hash_value, SHA256_SIZE);
	return err;
}

enum err backup_writer_seal(struct backup_writer *writer, const uint8_t mac[SHA256_SIZE],
                            struct complaint *complaint)
{
	uint8_t checksum[SHA256_SIZE];
	backup_hash_seal(writer->hash_value, mac, checksum);
	enum err err = write_all(writer, writer->hash_value, SHA256_SIZE, complaint);
	if (err == ERR_OK)
		err = write_all(writer, mac, SHA256_SIZE, complaint);
	if (err == ERR_OK)
		err = write_all(writer, checksum, sizeof checksum, complaint);
	if (err == ERR_OK && fsync(writer->fd) != 0)
		err = complain(complaint, ERR_IO, "%s can't be flushed to disk: %s", writer->name,
		               strerror(errno));
	return err;
}

void backup_writer_destroy(struct backup_writer *writer)
{
	if (!writer)
		return;
	buf_finish(&writer->plain);
	buf_finish(&writer->block);
	ZSTD_freeCCtx(writer->zstd);
	EVP_MD_CTX_free(writer->hash);
	free(writer->name);
	free(writer);
}
