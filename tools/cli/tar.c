#include "tools/cli/tar.h"
#include "common/base/escape.h"
#include <inttypes.h>
#include <string.h>
#include <time.h>

#define BLOCK_SIZE 512

enum { TYPE_OLD_FILE = '\0', TYPE_FILE = '0', TYPE_FOLDER = '5' };

/* Numbers are octal. */
struct tar_header {
	char name[100], mode[8], uid[8], gid[8], size[12], time[12], checksum[8], type, link[100],
		magic[6], version[2];
	char user[32], group[32], device[16], prefix[155], padding[12];
};
_Static_assert(sizeof(struct tar_header) == BLOCK_SIZE, "a header is one block");

static const char zeros[2 * BLOCK_SIZE];

static unsigned compute_checksum(struct tar_header header)
{
	const uint8_t *bytes = (const uint8_t *)&header;
	unsigned sum = 0;
	memset(header.checksum, ' ', sizeof header.checksum);
	for (size_t i = 0; i < sizeof header; i++)
		sum += bytes[i];
	return sum;
}

/* ---- writing */

static void set_checksum(struct tar_header *header)
{
	unsigned sum = compute_checksum(*header);
	memset(header->checksum, ' ', sizeof header->checksum);
	snprintf(header->checksum, sizeof header->checksum, "%06o", sum & 0777777);
}

void tar_add_file(struct buf *archive, const struct tar_file *file)
{
	struct tar_header header = {
		.gid = "0000000", .type = '0', .magic = "ustar", .version = { '0', '0' }
	};
	escape_controls(header.name, sizeof header.name, file->name);
	snprintf(header.prefix, sizeof header.prefix, "%s", file->folder ? file->folder : "");
	snprintf(header.mode, sizeof header.mode, "%07o", file->mode & 0777);
	snprintf(header.uid, sizeof header.uid, "%07o", file->uid & TAR_UID_MAX);
	snprintf(header.user, sizeof header.user, "%s", file->user ? file->user : "");
	snprintf(header.size, sizeof header.size, "%011o", (unsigned)file->content.size);
	snprintf(header.time, sizeof header.time, "%011o", (unsigned)time(NULL));
	set_checksum(&header);
	buf_add(archive, &header, sizeof header);
	buf_add(archive, file->content.data, file->content.size);
	buf_add(archive, zeros, (BLOCK_SIZE - file->content.size % BLOCK_SIZE) % BLOCK_SIZE);
}

void tar_add_end(struct buf *archive)
{
	buf_add(archive, zeros, sizeof zeros);
}

/* ---- reading */

/* Returns -1 if the field is not an octal number. */
static int64_t parse_octal(const char *field, size_t size)
{
	const char *end = field + size;
	while (field < end && *field == ' ')
		field++;

	int64_t number = 0;
	for (; field < end && *field && *field != ' '; field++) {
		if (*field < '0' || *field > '7')
			return -1;
		number = number * 8 + (*field - '0');
	}
	return number;
}

static enum err read_entry(struct cursor *archive, struct tar_header *header, struct bytes *content,
                           struct complaint *complaint)
{
	const uint8_t *block = cursor_bytes(archive, BLOCK_SIZE);
	if (!block)
		return complain(complaint, ERR_MALFORMED, "it is cut short, or not a tar archive");
	if (memcmp(block, zeros, BLOCK_SIZE) == 0)
		return ERR_NOT_FOUND;

	memcpy(header, block, BLOCK_SIZE);
	int64_t size = parse_octal(header->size, sizeof header->size);
	int64_t checksum = parse_octal(header->checksum, sizeof header->checksum);
	if (size < 0 || checksum != compute_checksum(*header))
		return complain(complaint, ERR_MALFORMED,
		                "it is damaged, compressed, or not a tar archive");

	uint64_t padded_size = ((uint64_t)size + BLOCK_SIZE - 1) / BLOCK_SIZE * BLOCK_SIZE;
	if (padded_size > archive->size)
		return complain(complaint, ERR_MALFORMED, "it is cut short");

	*content = (struct bytes){ cursor_bytes(archive, (size_t)padded_size), (size_t)size };
	return ERR_OK;
}

static bool has_keyword(struct bytes records, const char *keyword)
{
	return records.size && memmem(records.data, records.size, keyword, strlen(keyword));
}

/* An extended header is ignored only if `tar -t` would list the same names and sizes without it. */
static bool is_ignored_entry(const struct tar_header *header, struct bytes content)
{
	if (header->type == 'x' || header->type == 'g')
		return !has_keyword(content, " path=") && !has_keyword(content, " size=") &&
		       !has_keyword(content, " GNU.sparse");

	return header->type == TYPE_FOLDER && !content.size &&
	       (memcmp(header->name, "./", 3) == 0 || memcmp(header->name, ".", 2) == 0);
}

static void copy_names(const struct tar_header *header, struct tar_member *out)
{
	int skipped = memcmp(header->name, "./", 2) == 0 ? 2 : 0;
	snprintf(out->name, sizeof out->name, "%.*s", (int)sizeof header->name - skipped,
	         header->name + skipped);

	if (*header->user)
		snprintf(out->user, sizeof out->user, "%.*s", (int)sizeof header->user,
		         header->user);
	else
		snprintf(out->user, sizeof out->user, "%" PRId64,
		         parse_octal(header->uid, sizeof header->uid));
}

enum err tar_read_member(struct cursor *archive, struct tar_member *out,
                         struct complaint *complaint)
{
	struct tar_header header = { .type = 0 };
	do {
		enum err err = read_entry(archive, &header, &out->content, complaint);
		if (err != ERR_OK)
			return err;
	} while (is_ignored_entry(&header, out->content));

	copy_names(&header, out);
	if (header.type != TYPE_FILE && header.type != TYPE_OLD_FILE)
		return complain(complaint, ERR_MALFORMED, "\"%s\" is not a regular file",
		                out->name);
	if (*header.prefix || strchr(out->name, '/'))
		return complain(complaint, ERR_MALFORMED, "\"%s\" is in a folder", out->name);
	return ERR_OK;
}
