#include "node/usage/spool.h"
#include "common/base/clock.h"
#include "common/base/crypto/digest.h"
#include "common/base/file.h"
#include "common/base/path.h"
#include "common/base/text/format.h"
#include "node/usage/batch.h"
#include <dirent.h>
#include <errno.h>
#include <inttypes.h>
#include <string.h>
#include <unistd.h>

/* A file's name is its position in the queue, a hyphen and a checksum, all in hexadecimal. */
#define NAME_LENGTH (16 + 1 + 16)

/* The checksum in a file's name begins with these digits. Releases up to 0.5.0 put a random number
 * in place of the checksum. So a file whose name lacks these digits is read without a check. */
#define CHECKSUM_MARK "c4ec5000"
#define CHECKSUM_SIZE 4

struct spool_listing {
	size_t count;
	char first[NAME_LENGTH + 1];
};

static enum err list_files(const char *state_folder, struct spool_listing *out)
{
	*out = (struct spool_listing){ .count = 0 };
	DIR *entries = opendir(path_format("%s/" SPOOL_FOLDER, state_folder).text);
	if (!entries)
		return errno == ENOENT ? ERR_OK : ERR_IO;

	for (const struct dirent *entry; (entry = readdir(entries));) {
		const char *name = entry->d_name;
		if (strspn(name, "0123456789abcdef-") != NAME_LENGTH)
			continue;
		if (!name[NAME_LENGTH] && (out->count++ == 0 || strcmp(name, out->first) < 0))
			memcpy(out->first, name, sizeof out->first);
	}

	closedir(entries);
	return ERR_OK;
}

/* Returns the end of the file's name: a hyphen and the checksum of `batch`. Each batch holds a
 * random number, so the checksum also makes the name unique. */
static struct path make_name_end(const struct buf *batch)
{
	uint8_t hash[SHA256_SIZE];
	sha256(&(struct bytes){ batch->data, batch->size }, 1, hash);
	return path_format("-" CHECKSUM_MARK "%s", hex_format(hash, CHECKSUM_SIZE).text);
}

struct path spool_name_file(const char *state_folder, int64_t order_us, const struct buf *batch)
{
	return path_format("%s/" SPOOL_FOLDER "/%016" PRIx64 "%s", state_folder, (uint64_t)order_us,
	                   make_name_end(batch).text);
}

static enum err add_file(const char *state_folder, int64_t order_us, const struct buf *batch,
                         size_t files_max)
{
	struct spool_listing listing;
	struct path path = spool_name_file(state_folder, order_us, batch);

	enum err err = batch->failed ? ERR_NO_MEMORY : list_files(state_folder, &listing);
	if (err == ERR_OK && listing.count >= files_max)
		err = ERR_TOO_BIG;
	if (err == ERR_OK)
		err = file_make_folder(path_parent(path.text).text, 0700);
	return err == ERR_OK ? file_write(path.text, batch->data, batch->size, 0600) : err;
}

enum err spool_add(const char *state_folder, int64_t order_us, const struct buf *batch)
{
	return add_file(state_folder, order_us, batch, SPOOL_FILES_MAX);
}

static enum err add_change(const char *state_folder, const Craton__AuditRecord *record,
                           const struct id *request, size_t files_max)
{
	Craton__AuditRecord change = *record;
	struct buf batch;
	change.chain = CRATON__AUDIT_CHAIN__AUDIT_CHANGES;
	change.time_ms = clock_wall_ms();

	buf_init(&batch, BATCH_SIZE_MAX);
	batch_pack_record(&batch, &change, request);

	enum err err = add_file(state_folder, clock_wall_us(), &batch, files_max);
	buf_finish(&batch);
	return err;
}

enum err spool_add_change(const char *state_folder, const Craton__AuditRecord *record,
                          bool is_limited)
{
	return add_change(state_folder, record, NULL, is_limited ? SPOOL_FILES_MAX : SIZE_MAX);
}

enum err spool_add_request(const char *state_folder, const Craton__AuditRecord *record,
                           const struct id *request)
{
	return add_change(state_folder, record, request, SPOOL_CLIENT_FILES_MAX);
}

enum err spool_find_first(const char *state_folder, char **path)
{
	struct spool_listing listing;
	enum err err = list_files(state_folder, &listing);
	if (err == ERR_OK && !listing.count)
		err = ERR_NOT_FOUND;
	*path = err == ERR_OK ? file_path(state_folder,
	                                  path_format(SPOOL_FOLDER "/%s", listing.first).text)
	                      : NULL;
	return err == ERR_OK && !*path ? ERR_NO_MEMORY : err;
}

enum err spool_read(const char *path, struct buf *batch)
{
	const char *end = strrchr(path, '-');
	enum err err = file_read(path, batch);
	if (err != ERR_OK || !end || !strstr(end, "-" CHECKSUM_MARK))
		return err;

	return strcmp(end, make_name_end(batch).text) == 0 ? ERR_OK : ERR_DAMAGED;
}

void spool_sweep(const char *state_folder)
{
	file_sweep(path_join(state_folder, SPOOL_FOLDER).text);
}
