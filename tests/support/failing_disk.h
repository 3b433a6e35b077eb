/* A disk that fails on command, for one source file of a test program. It replaces the C library's
 * functions, also for SQLite. */
#pragma once
#include <errno.h>
#include <limits.h>
#include <pthread.h>
#include <stdbool.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <unistd.h>

#define DISK_FILES_MAX 64
#define DISK_PAGE_SIZE 4096
#define DISK_EXPORT __attribute__((visibility("default")))

enum disk_fault {
	DISK_WORKS,
	/* pwrite makes no file longer, and a file that ends in .tmp fails its sync: ENOSPC */
	DISK_FULL,
	DISK_SYNC_FAILS, /* EIO */
	DISK_SYNC_HANGS, /* until another order is given */
};

static struct {
	pthread_mutex_t lock;
	pthread_cond_t changed;
	struct disk_order {
		char folder[PATH_MAX], ending[32];
		enum disk_fault fault;
	} orders[DISK_FILES_MAX];
	size_t order_count;
	/* files whose sync has failed, and that were not written from their beginning since */
	char in_doubt[DISK_FILES_MAX][PATH_MAX];
	unsigned failures, retried_syncs;
} disk = { .lock = PTHREAD_MUTEX_INITIALIZER, .changed = PTHREAD_COND_INITIALIZER };

/* For the files below `folder` whose names end in `ending`. The last order that fits a file
 * counts. */
static inline void disk_set(const char *folder, const char *ending, enum disk_fault fault)
{
	pthread_mutex_lock(&disk.lock);
	struct disk_order *order = &disk.orders[disk.order_count++];
	/* the folders before it may be links */
	snprintf(order->folder, sizeof order->folder, "%s/", strrchr(folder, '/'));
	snprintf(order->ending, sizeof order->ending, "%s", ending);
	order->fault = fault;
	pthread_cond_broadcast(&disk.changed);
	pthread_mutex_unlock(&disk.lock);
}

/* Writes and syncs that have failed. */
static inline unsigned disk_count_failures(void)
{
	pthread_mutex_lock(&disk.lock);
	unsigned count = disk.failures;
	pthread_mutex_unlock(&disk.lock);
	return count;
}

/* Syncs of a file whose earlier sync had failed, and that was not written again. On Linux they
 * succeed, and prove nothing. */
static inline unsigned disk_count_retried_syncs(void)
{
	pthread_mutex_lock(&disk.lock);
	unsigned count = disk.retried_syncs;
	pthread_mutex_unlock(&disk.lock);
	return count;
}

static inline bool disk_ends_in(const char *path, const char *ending)
{
	return strlen(path) >= strlen(ending) &&
	       strcmp(path + strlen(path) - strlen(ending), ending) == 0;
}

static inline enum disk_fault disk_find_fault_locked(int fd, char path[PATH_MAX])
{
	char link[32];
	snprintf(link, sizeof link, "/proc/self/fd/%d", fd);
	ssize_t size = readlink(link, path, PATH_MAX - 1);
	path[size > 0 ? size : 0] = '\0';
	for (size_t i = disk.order_count; i > 0; i--)
		if (strstr(path, disk.orders[i - 1].folder) &&
		    disk_ends_in(path, disk.orders[i - 1].ending))
			return disk.orders[i - 1].fault;
	return DISK_WORKS;
}

/* "" finds a free place. */
static inline char *disk_find_in_doubt_locked(const char *path)
{
	for (size_t i = 0; i < DISK_FILES_MAX; i++)
		if (strcmp(disk.in_doubt[i], path) == 0)
			return disk.in_doubt[i];
	return NULL;
}

static inline int disk_sync(int fd)
{
	char path[PATH_MAX];
	pthread_mutex_lock(&disk.lock);
	while (disk_find_fault_locked(fd, path) == DISK_SYNC_HANGS)
		pthread_cond_wait(&disk.changed, &disk.lock);

	enum disk_fault fault = disk_find_fault_locked(fd, path);
	bool is_scratch = disk_ends_in(path, ".tmp");
	int error = fault == DISK_SYNC_FAILS ? EIO : fault == DISK_FULL && is_scratch ? ENOSPC : 0;
	char *place = disk_find_in_doubt_locked("");
	if (disk_find_in_doubt_locked(path))
		disk.retried_syncs++;
	else if (error && !is_scratch && place)
		memcpy(place, path, PATH_MAX);
	disk.failures += error != 0;
	pthread_mutex_unlock(&disk.lock);
	errno = error;
	return error ? -1 : 0;
}

DISK_EXPORT int fsync(int fd)
{
	return disk_sync(fd);
}

DISK_EXPORT int fdatasync(int fd)
{
	return disk_sync(fd);
}

DISK_EXPORT ssize_t pwrite64(int fd, const void *data, size_t size, off64_t at)
{
	char path[PATH_MAX];
	struct stat about;
	pthread_mutex_lock(&disk.lock);
	bool fails = disk_find_fault_locked(fd, path) == DISK_FULL && fstat(fd, &about) == 0 &&
	             at + (off64_t)size > about.st_size;
	char *in_doubt = disk_find_in_doubt_locked(path);
	if (in_doubt && !fails && at == 0 && size >= DISK_PAGE_SIZE)
		in_doubt[0] = '\0';
	disk.failures += fails;
	pthread_mutex_unlock(&disk.lock);
	errno = fails ? ENOSPC : errno;
	return fails ? -1 : syscall(SYS_pwrite64, fd, data, size, at);
}
