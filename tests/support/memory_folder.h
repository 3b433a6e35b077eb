/* The parent folder for files that a test writes thousands of times: in memory where there is room,
 * else on disk. */
#pragma once
#include <sys/statvfs.h>
#include <unistd.h>

/* bytes, for all tests that run at once; a container's /dev/shm has 64 MiB */
#define MEMORY_FOLDER_FREE_MIN (2ULL << 30)

static inline const char *memory_folder_choose(void)
{
	struct statvfs space;
	if (access("/dev/shm", W_OK) != 0 || statvfs("/dev/shm", &space) != 0)
		return "/tmp";
	return (unsigned long long)space.f_bavail * space.f_frsize >= MEMORY_FOLDER_FREE_MIN
	               ? "/dev/shm"
	               : "/tmp";
}
