#include "common/status/marks.h"
#include "common/base/file.h"
#include "common/base/host_mark.h"
#include <pthread.h>
#include <string.h>

#define BOOT_FILE "/proc/sys/kernel/random/boot_id"
#define BOOT_FILE_SIZE_MAX 64

/* The parameters of the hash FNV-1a. */
#define FNV_BASIS UINT64_C(0xcbf29ce484222325)
#define FNV_PRIME UINT64_C(0x100000001b3)

static pthread_once_t host_once = PTHREAD_ONCE_INIT;
static int64_t machine, kernel;

/* vitals_unpack clamps numbers of more than 60 bits. */
static int64_t shorten_hash(uint64_t hash)
{
	return (int64_t)(hash >> 5) + 1;
}

static uint64_t add_bytes(uint64_t hash, const uint8_t *bytes, size_t size)
{
	for (size_t i = 0; i < size; i++)
		hash = (hash ^ bytes[i]) * FNV_PRIME;
	return hash;
}

static uint64_t add_text(uint64_t hash, const char *text)
{
	return add_bytes(hash, (const uint8_t *)text, strlen(text) + 1);
}

int64_t mark_text(const char *text)
{
	return text ? shorten_hash(add_text(FNV_BASIS, text)) : 0;
}

int64_t mark_token(const char *model, const char *serial)
{
	return shorten_hash(add_text(add_text(FNV_BASIS, model), serial));
}

int64_t mark_token_info(const CK_TOKEN_INFO *info)
{
	uint64_t hash = add_bytes(FNV_BASIS, info->label, sizeof info->label);
	hash = add_bytes(hash, info->model, sizeof info->model);
	return shorten_hash(add_bytes(hash, info->serialNumber, sizeof info->serialNumber));
}

/* The files are read only once, because a node must report its vitals while its disk hangs. */
static void read_host(void)
{
	machine = shorten_hash(host_mark_machine());

	struct buf boot;
	buf_init(&boot, BOOT_FILE_SIZE_MAX);
	bool is_read = file_read(BOOT_FILE, &boot) == ERR_OK && boot.size > 0;
	buf_add_u8(&boot, 0);
	if (is_read && !boot.failed)
		kernel = mark_text((const char *)boot.data);
	buf_finish(&boot);
}

int64_t mark_machine(void)
{
	pthread_once(&host_once, read_host);
	return machine;
}

int64_t mark_kernel(void)
{
	pthread_once(&host_once, read_host);
	return kernel;
}
