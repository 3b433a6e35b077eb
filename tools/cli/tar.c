#include "tools/cli/tar.h"
#include "common/base/escape.h"
#include <string.h>
#include <time.h>

#define BLOCK_SIZE 512

/* Numbers are octal. */
struct tar_header {
	char name[100], mode[8], uid[8], gid[8], size[12], time[12], checksum[8], type, link[100],
		magic[6], version[2];
	char user[32], group[32], device[16], prefix[155], padding[12];
};
_Static_assert(sizeof(struct tar_header) == BLOCK_SIZE, "a header is one block");

static const char zeros[2 * BLOCK_SIZE];

static void set_checksum(struct tar_header *header)
{
	const uint8_t *bytes = (const uint8_t *)header;
	unsigned sum = 0;
	memset(header->checksum, ' ', sizeof header->checksum);
	for (size_t i = 0; i < sizeof *header; i++)
		sum += bytes[i];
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
