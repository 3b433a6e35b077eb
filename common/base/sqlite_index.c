#include "common/base/sqlite_index.h"
#include <fcntl.h>
#include <pthread.h>
#include <stdbool.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#define CHECKPOINT_LOCK 1

/* A process that uses the index in the file -shm has a shared lock on this byte. A process that
 * finds no such lock builds that index again. */
#define USERS_BYTE 128

/* The index of one database in memory, which all connections of this process share. */
struct memory_index {
	struct memory_index *next;
	char *path;
	unsigned users;

	/* The file -shm, which still carries the locks. */
	int fd;

	void **regions;
	size_t region_count;
};

/* The state of a connection's main file. It follows the wrapped VFS's state. */
struct indexed_file {
	sqlite3_io_methods methods;
	const sqlite3_io_methods *real;
	const char *name;
	struct memory_index *index; /* NULL if the index is in the file */
};

static sqlite3_vfs *base_vfs;
static sqlite3_vfs index_vfs;
static size_t base_file_size;

/* The lock guards the list and its elements. */
static pthread_mutex_t indexes_lock = PTHREAD_MUTEX_INITIALIZER;
static struct memory_index *indexes;

/* ---- an index in memory */

static bool lock_users_byte(const struct memory_index *index, short type)
{
	const struct flock lock = {
		.l_type = type, .l_whence = SEEK_SET, .l_start = USERS_BYTE, .l_len = 1
	};
	return fcntl(index->fd, F_SETLK, &lock) == 0;
}

static struct memory_index *find_index_locked(const char *name)
{
	struct memory_index *index = indexes;
	while (index && strcmp(index->path, name) != 0)
		index = index->next;
	return index;
}

static struct memory_index *create_index_locked(const char *name)
{
	struct memory_index *index = calloc(1, sizeof *index);
	char *path = strdup(name);
	char *shm_path = sqlite3_mprintf("%s-shm", name);
	int fd = index && path && shm_path ? open(shm_path, O_RDWR | O_CLOEXEC | O_NOFOLLOW) : -1;
	sqlite3_free(shm_path);
	if (fd < 0) {
		free(path);
		free(index);
		return NULL;
	}

	*index = (struct memory_index){ .next = indexes, .path = path, .fd = fd };
	indexes = index;
	lock_users_byte(index, F_UNLCK);
	return index;
}

static void release_index_locked(struct memory_index *index)
{
	if (--index->users)
		return;

	struct memory_index **link = &indexes;
	while (*link != index)
		link = &(*link)->next;
	*link = index->next;

	for (size_t i = 0; i < index->region_count; i++)
		free(index->regions[i]);
	free((void *)index->regions);
	close(index->fd);
	free(index->path);
	free(index);
}

static bool add_region_locked(struct memory_index *index, size_t size)
{
	void **regions = (void **)reallocarray((void *)index->regions, index->region_count + 1,
	                                       sizeof *regions);
	if (!regions)
		return false;

	index->regions = regions;
	regions[index->region_count] = calloc(1, size);
	if (!regions[index->region_count])
		return false;

	index->region_count++;
	return true;
}

static int map_memory_locked(struct memory_index *index, size_t region, size_t size, bool extends,
                             volatile void **out)
{
	*out = NULL;
	while (extends && index->region_count <= region)
		if (!add_region_locked(index, size))
			return SQLITE_IOERR_NOMEM;

	if (region < index->region_count)
		*out = index->regions[region];
	return SQLITE_OK;
}

/* ---- the VFS */

static struct indexed_file *get_indexed(sqlite3_file *file)
{
	return (void *)((char *)file + base_file_size);
}

/* The wrapped VFS opens the file -shm in its xShmMap, so each connection calls that at least once.
 * Only a failure at the first region moves the index into memory: no connection has used it yet. */
static int map_index(sqlite3_file *base, int region, int size, int extends, volatile void **out)
{
	struct indexed_file *file = get_indexed(base);
	int result = SQLITE_OK;
	pthread_mutex_lock(&indexes_lock);

	if (!file->index) {
		file->index = find_index_locked(file->name);
		result = file->real->xShmMap(base, region, size, extends && !file->index, out);
		if (!file->index && result == SQLITE_IOERR_SHMSIZE && region == 0)
			file->index = create_index_locked(file->name);
		if (file->index)
			file->index->users++;
	}
	if (file->index)
		result = map_memory_locked(file->index, (size_t)region, (size_t)size, extends, out);

	pthread_mutex_unlock(&indexes_lock);
	return result;
}

/* An index in memory does not show which pages other processes are reading. So a checkpoint, which
 * would overwrite those pages, shuts other processes out. */
static int lock_index(sqlite3_file *base, int first, int count, int flags)
{
	struct indexed_file *file = get_indexed(base);
	if (!file->index || first != CHECKPOINT_LOCK || count != 1)
		return file->real->xShmLock(base, first, count, flags);

	if (flags & SQLITE_SHM_UNLOCK) {
		lock_users_byte(file->index, F_UNLCK);
		return file->real->xShmLock(base, first, count, flags);
	}

	int result = file->real->xShmLock(base, first, count, flags);
	if (result != SQLITE_OK || lock_users_byte(file->index, F_WRLCK))
		return result;

	file->real->xShmLock(base, first, count, SQLITE_SHM_UNLOCK | SQLITE_SHM_EXCLUSIVE);
	return SQLITE_BUSY;
}

static int unmap_index(sqlite3_file *base, int deletes)
{
	struct indexed_file *file = get_indexed(base);
	if (!file->index)
		return file->real->xShmUnmap(base, deletes);

	pthread_mutex_lock(&indexes_lock);
	int result = file->real->xShmUnmap(base, deletes);
	release_index_locked(file->index);
	file->index = NULL;
	pthread_mutex_unlock(&indexes_lock);
	return result;
}

static int open_indexed(sqlite3_vfs *vfs, const char *name, sqlite3_file *base, int flags,
                        int *flags_out)
{
	(void)vfs;
	int result = base_vfs->xOpen(base_vfs, name, base, flags, flags_out);
	if (result != SQLITE_OK || !(flags & SQLITE_OPEN_MAIN_DB) || base->pMethods->iVersion < 2 ||
	    !base->pMethods->xShmMap)
		return result;

	struct indexed_file *file = get_indexed(base);
	*file = (struct indexed_file){ .methods = *base->pMethods,
		                       .real = base->pMethods,
		                       .name = name };
	file->methods.xShmMap = map_index;
	file->methods.xShmLock = lock_index;
	file->methods.xShmUnmap = unmap_index;
	base->pMethods = &file->methods;
	return SQLITE_OK;
}

sqlite3_vfs *sqlite_index_wrap(sqlite3_vfs *base)
{
	base_vfs = base;
	base_file_size = ((size_t)base->szOsFile + 7) / 8 * 8;

	index_vfs = *base;
	index_vfs.szOsFile = (int)(base_file_size + sizeof(struct indexed_file));
	index_vfs.xOpen = open_indexed;
	return &index_vfs;
}
