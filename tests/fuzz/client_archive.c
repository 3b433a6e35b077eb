/* The archive of `craton client install`. No file of an accepted one leaves the client's folder. */
#include "tools/cli/install/client_archive.h"
#include "tests/fuzz/fuzz.h"
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum { BLOCK_SIZE = 512, CHECKSUM_OFFSET = 148, CHECKSUM_SIZE = 8, MAGIC_OFFSET = 257 };

static void check_name(const char *name)
{
	if (strchr(name, '/') || *name == '.' || strcmp(name, "craton.conf") == 0)
		abort();
}

static void parse_archive(const uint8_t *data, size_t size)
{
	struct client_archive archive;
	struct complaint complaint;
	if (client_archive_parse((struct bytes){ data, size }, "-", &archive, &complaint) ==
	    ERR_OK) {
		check_name(archive.config.authority_file);
		check_name(archive.config.certificate_file);
		check_name(archive.config.key_file);
	}
	client_archive_finish(&archive);
}

/* Without this, no mutated header would get past its checksum. */
static void repair_checksum(uint8_t *header)
{
	unsigned sum = 0;
	memset(header + CHECKSUM_OFFSET, ' ', CHECKSUM_SIZE);
	for (size_t i = 0; i < BLOCK_SIZE; i++)
		sum += header[i];
	snprintf((char *)header + CHECKSUM_OFFSET, CHECKSUM_SIZE, "%06o", sum & 0777777);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	parse_archive(data, size);

	uint8_t *copy = size ? malloc(size) : NULL;
	if (!copy)
		return 0;

	memcpy(copy, data, size);
	for (size_t at = 0; at + BLOCK_SIZE <= size; at += BLOCK_SIZE)
		if (memcmp(copy + at + MAGIC_OFFSET, "ustar", strlen("ustar")) == 0)
			repair_checksum(copy + at);
	parse_archive(copy, size);
	free(copy);
	return 0;
}
