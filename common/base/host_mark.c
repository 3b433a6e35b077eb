#include "common/base/host_mark.h"
#include "common/base/file.h"
#include <fcntl.h>
#include <libgen.h>
#include <limits.h>
#include <stdio.h>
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

/* Stores the real path of `folder`, without a NUL, and returns its size or -1. The library must not
 * import realpath, which can allocate for its caller (pkcs11/allocator.c). */
static ssize_t resolve_folder(const char *folder, char out[PATH_MAX])
{
	int fd = open(folder, O_PATH | O_CLOEXEC);
	if (fd < 0)
		return -1;

	char link[32];
	snprintf(link, sizeof link, "/proc/self/fd/%d", fd);
	ssize_t size = readlink(link, out, PATH_MAX);
	close(fd);
	return size;
}

/* Only the folder is resolved, because the file may be a link that changes with each renewal. */
uint64_t host_mark_installation(const char *certificate_file)
{
	char copy[PATH_MAX], resolved[PATH_MAX];
	snprintf(copy, sizeof copy, "%s", certificate_file);
	const char *folder = dirname(copy);

	ssize_t size = resolve_folder(folder, resolved);
	if (size < 0)
		return hash_with_host(folder, strlen(folder));
	return hash_with_host(resolved, (size_t)size);
}
