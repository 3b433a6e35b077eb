#include "raft/snapshot/io.h"
#include "common/base/crypto/digest.h"
#include "common/base/file.h"
#include "common/base/id.h"
#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/statvfs.h>
#include <unistd.h>

static bool ends_in(const char *name, const char *end)
{
	size_t size = strlen(name), end_size = strlen(end);
	return size >= end_size && strcmp(name + size - end_size, end) == 0;
}

/* Removes the files of the folder that end in `end`, but not `spared` (may be NULL). */
static void remove_those(const char *folder, const char *end, const char *spared)
{
	DIR *dir = opendir(folder);
	if (!dir)
		return;
	for (struct dirent *entry; (entry = readdir(dir));) {
		if (!ends_in(entry->d_name, end) || (spared && strcmp(entry->d_name, spared) == 0))
			continue;
		unlinkat(dirfd(dir), entry->d_name, 0);
	}
	closedir(dir);
}

enum err snapshots_open(const char *folder, const struct secret *secret, struct snapshots **out,
                        struct complaint *complaint)
{
	enum err err = file_make_folder(folder, 0700);
	if (err != ERR_OK)
		return complain(complaint, err, "%s cannot be made: %s", folder, strerror(errno));
	struct snapshots *snapshots = calloc(1, sizeof *snapshots);
	if (snapshots) {
		pthread_mutex_init(&snapshots->lock, NULL);
		snapshots->folder = strdup(folder);
		snapshots->key = secret_create(NULL, SNAPSHOT_MAC_SIZE);
	}
	if (!snapshots || !snapshots->folder || !snapshots->key) {
		snapshots_close(snapshots);
		return complain(complaint, ERR_NO_MEMORY, "no memory to open %s", folder);
	}
	hkdf_sha256(secret->data, secret->size, NULL, 0, "craton snapshot", snapshots->key->data, SNAPSHOT_MAC_SIZE);
	snapshots_remove_unfinished(snapshots);
	*out = snapshots;
	return ERR_OK;
}

void snapshots_close(struct snapshots *snapshots)
{
	if (!snapshots)
		return;
	pthread_mutex_destroy(&snapshots->lock);
	secret_destroy(snapshots->key);
	free(snapshots->folder);
	free(snapshots);
}

static void name_of(uint64_t index, uint64_t term, char name[64])
{
	snprintf(name, 64, "%020" PRIu64 "-%" PRIu64 ".snapshot", index, term);
}

struct path snapshots_path(const struct snapshots *snapshots, uint64_t index, uint64_t term)
{
	char name[64];
	name_of(index, term, name);
	return path_format("%s/%s", snapshots->folder, name);
}

char *snapshots_scratch(struct snapshots *snapshots)
{
	char name[64];
	static _Atomic unsigned next; /* a repair opens the folder a second time */
	snprintf(name, sizeof name, "%u.tmp", atomic_fetch_add(&next, 1));
	if (file_is_missing(snapshots->folder))
		(void)file_make_folder(snapshots->folder, 0700); /* creating the file reports it */
	return file_path(snapshots->folder, name);
}

void file_remove(char *path)
{
	if (path)
		unlink(path);
	free(path);
}

enum err snapshots_check_space(const struct snapshots *snapshots, uint64_t bytes, struct complaint *complaint)
{
	struct statvfs about;
	if (statvfs(snapshots->folder, &about) != 0)
		return ERR_OK; /* the write will tell */
	uint64_t free_bytes = (uint64_t)about.f_bavail * about.f_frsize;
	if (free_bytes >= bytes)
		return ERR_OK;
	return complain(complaint, ERR_IO, "the disk of %s has %" PRIu64 " MiB left, and %" PRIu64 " MiB are needed", snapshots->folder,
	                free_bytes >> 20, bytes >> 20);
}

/* Random bytes, because a file system that compresses needs no space for zeros. */
static bool write_random(int fd, size_t bytes)
{
	uint8_t piece[64 << 10];
	random_bytes(piece, sizeof piece);
	for (size_t done = 0; done < bytes; done += sizeof piece)
		if (!file_write_all(fd, piece, sizeof piece))
			return false;
	return true;
}

enum err snapshots_try_writing(struct snapshots *snapshots, size_t bytes, struct complaint *complaint)
{
	char *path = snapshots_scratch(snapshots);
	if (!path)
		return complain(complaint, ERR_NO_MEMORY, "no memory to try the disk");
	int fd = open(path, O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0600);
	bool works = fd >= 0 && write_random(fd, bytes) && fdatasync(fd) == 0;
	enum err err = works ? ERR_OK : complain(complaint, ERR_IO, "%s takes no file of %zu MiB: %s", snapshots->folder, bytes >> 20, strerror(errno));
	if (fd >= 0)
		close(fd);
	file_remove(path);
	return err;
}

void snapshots_remove_unfinished(struct snapshots *snapshots)
{
	remove_those(snapshots->folder, ".tmp", NULL);
}

void snapshots_set_newest(struct snapshots *snapshots, const struct snapshot_meta *meta)
{
	pthread_mutex_lock(&snapshots->lock);
	snapshots->newest = *meta;
	pthread_mutex_unlock(&snapshots->lock);
}

void snapshots_get_newest(struct snapshots *snapshots, struct snapshot_meta *meta)
{
	pthread_mutex_lock(&snapshots->lock);
	*meta = snapshots->newest;
	pthread_mutex_unlock(&snapshots->lock);
}

void snapshots_keep_only(struct snapshots *snapshots, uint64_t index, uint64_t term)
{
	char name[64];
	name_of(index, term, name);
	remove_those(snapshots->folder, ".snapshot", name);
}

enum err snapshots_place(struct snapshots *snapshots, const char *path, uint64_t index, uint64_t term,
                         struct complaint *complaint)
{
	struct path final = snapshots_path(snapshots, index, term);
	enum err err = file_rename(path, final.text);
	return err == ERR_OK ? err : complain(complaint, err, "%s cannot be put in place: %s", final.text, strerror(errno));
}
