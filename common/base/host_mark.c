#include "common/base/host_mark.h"
#include "common/base/file.h"
#include "common/base/path.h"
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#define MACHINE_FILE "/etc/machine-id"
#define MACHINE_FILE_SIZE_MAX 64

/* The parameters of the hash FNV-1a. It needs no OpenSSL, whose state belongs to the application.
 */
#define FNV_BASIS UINT64_C(0xcbf29ce484222325)
#define FNV_PRIME UINT64_C(0x100000001b3)

static uint64_t add_to_hash(uint64_t hash, const void *data, size_t size)
{
	const uint8_t *bytes = data;
	for (size_t i = 0; i < size; i++)
		hash = (hash ^ bytes[i]) * FNV_PRIME;
	return hash;
}

static uint64_t hash_with_host(const void *data, size_t size)
{
	char name[HOST_NAME_MAX + 1] = "";
	gethostname(name, sizeof name - 1);
	return add_to_hash(add_to_hash(FNV_BASIS, name, strlen(name) + 1), data, size);
}

uint64_t host_mark_machine(void)
{
	struct buf id;
	buf_init(&id, MACHINE_FILE_SIZE_MAX);
	if (file_read(MACHINE_FILE, &id) != ERR_OK)
		buf_reset(&id);

	uint64_t mark = hash_with_host(id.data, id.size);
	buf_finish(&id);
	return mark;
}

/* Only the folder is resolved, because the file may be a link that changes with each renewal. */
uint64_t host_mark_installation(const char *certificate_file)
{
	struct path folder = path_parent(certificate_file);

	/* The library must not free memory that libc has allocated (pkcs11/allocator.c). */
	char resolved[PATH_MAX];
	const char *name = realpath(folder.text, resolved) ? resolved : folder.text;
	return hash_with_host(name, strlen(name));
}
