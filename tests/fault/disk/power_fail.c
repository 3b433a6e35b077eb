/* Rebuilds the root from the records of its syncs (power.h). */
#include "tests/fault/disk/power_private.h"
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#define HELD_FOLDER ".power-failure" /* holds the inodes while the tree is rebuilt */

const char *const power_survivors_names[POWER_SURVIVORS_COUNT] = { "nothing", "names", "removals",
	                                                           "additions", "blocks" };

struct power_failure {
	const char *root;
	enum power_survivors survivors;
	unsigned seed;
	/* each of the whole tree, a folder before its entries */
	struct folder_entries present, synced, surviving;
};

static bool is_same_inode(struct inode_id a, struct inode_id b)
{
	return a.number == b.number && a.born_ns == b.born_ns;
}

static void format_held_path(char path[PATH_MAX], const struct power_failure *failure,
                             struct inode_id inode)
{
	power_format_path(path, "%s/" HELD_FOLDER "/%" PRIu64 "-%" PRId64, failure->root,
	                  inode.number, inode.born_ns);
}

/* ------------------------------------------------------------------ reading both trees */

/* Lists the present tree and empties it. Its files move to HELD_FOLDER. */
static void dismantle_folder(struct power_failure *failure, int fd)
{
	struct folder_entries entries = power_list_folder(fd);
	for (size_t i = 0; i < entries.count; i++) {
		const struct folder_entry *entry = &entries.at[i];
		char held[PATH_MAX];
		if (strcmp(entry->name, HELD_FOLDER) == 0)
			continue;
		power_append_entry(&failure->present, entry);
		format_held_path(held, failure, entry->inode);
		if (S_ISDIR(entry->mode)) {
			int below = openat(fd, entry->name, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
			power_require(below >= 0, "open", entry->name);
			dismantle_folder(failure, below);
			close(below);
		} else {
			power_require(linkat(fd, entry->name, AT_FDCWD, held, 0) == 0 ||
			                      errno == EEXIST,
			              "hold", entry->name);
		}
		power_require(unlinkat(fd, entry->name, S_ISDIR(entry->mode) ? AT_REMOVEDIR : 0) ==
		                      0,
		              "remove", entry->name);
	}
	free(entries.at);
}

/* A folder that was never synced has no record, and is empty. */
static void load_folder(struct power_failure *failure, struct inode_id folder)
{
	char record[PATH_MAX];
	for (size_t i = 0; i < failure->synced.count; i++)
		if (is_same_inode(failure->synced.at[i].folder, folder))
			return;
	power_record_path(record, failure->root, folder);
	int fd = open(record, O_RDONLY | O_CLOEXEC);
	power_require(fd >= 0 || errno == ENOENT, "open", record);
	if (fd < 0)
		return;
	for (struct folder_entry entry; read(fd, &entry, sizeof entry) == sizeof entry;)
		power_append_entry(&failure->synced, &entry);
	close(fd);
}

static void load_synced(struct power_failure *failure, struct inode_id root)
{
	load_folder(failure, root);
	for (size_t i = 0; i < failure->synced.count; i++)
		if (S_ISDIR(failure->synced.at[i].mode))
			load_folder(failure, failure->synced.at[i].inode);
}

/* ------------------------------------------------------------------ choosing the names */

/* A folder that was synced later has the inode's only name. */
static bool was_moved(const struct power_failure *failure, const struct folder_entry *entry)
{
	for (size_t i = 0; i < failure->synced.count; i++) {
		const struct folder_entry *other = &failure->synced.at[i];
		if (is_same_inode(other->inode, entry->inode) && !other->has_other_names &&
		    other->synced_ns > entry->synced_ns)
			return true;
	}
	return false;
}

/* Neither renamed nor replaced. */
static bool was_removed(const struct power_failure *failure, const struct folder_entry *entry)
{
	for (size_t i = 0; i < failure->present.count; i++) {
		const struct folder_entry *other = &failure->present.at[i];
		if (is_same_inode(other->inode, entry->inode) ||
		    (is_same_inode(other->folder, entry->folder) &&
		     strcmp(other->name, entry->name) == 0))
			return false;
	}
	return true;
}

static bool keeps_synced_name(const struct power_failure *failure, const struct folder_entry *entry)
{
	if (was_moved(failure, entry))
		return false;
	switch (failure->survivors) {
	case POWER_NOTHING:
		return true;
	case POWER_REMOVALS:
		return !was_removed(failure, entry);
	case POWER_ADDITIONS:
		return was_removed(failure, entry);
	default:
		return false;
	}
}

static void choose_names(struct power_failure *failure)
{
	bool keeps_present = failure->survivors != POWER_NOTHING &&
	                     failure->survivors != POWER_REMOVALS;
	for (size_t i = 0; keeps_present && i < failure->present.count; i++)
		power_append_entry(&failure->surviving, &failure->present.at[i]);
	for (size_t i = 0; i < failure->synced.count; i++)
		if (keeps_synced_name(failure, &failure->synced.at[i]))
			power_append_entry(&failure->surviving, &failure->synced.at[i]);
}

/* ------------------------------------------------------------------ rebuilding */

/* A function of the seed, the name and the block, so that a failure can be repeated. */
static bool keeps_new_block(const struct power_failure *failure, const char *name, off_t offset)
{
	uint64_t hash = failure->seed + (uint64_t)offset;
	for (; *name; name++) {
		hash = (hash ^ (unsigned char)*name) * UINT64_C(0x9e3779b97f4a7c15);
		hash ^= hash >> 29;
	}
	return failure->survivors == POWER_BLOCKS && (hash >> 40 & 1);
}

/* A file that was never synced has no record, and is empty. With POWER_BLOCKS a file keeps the
 * larger of its sizes, and lost new blocks are zeros. */
static void restore_contents(const struct power_failure *failure, const struct folder_entry *entry,
                             int fd)
{
	char record[PATH_MAX];
	struct stat present = { 0 }, synced = { 0 };
	power_record_path(record, failure->root, entry->inode);
	int from = open(record, O_RDONLY | O_CLOEXEC);
	power_require((from >= 0 ? fstat(from, &synced) == 0 : errno == ENOENT) &&
	                      fstat(fd, &present) == 0,
	              "open", record);
	off_t size = failure->survivors == POWER_BLOCKS && present.st_size > synced.st_size
	                     ? present.st_size
	                     : synced.st_size;
	for (off_t offset = 0; offset < size; offset += POWER_BLOCK_SIZE) {
		char block[POWER_BLOCK_SIZE] = { 0 };
		if (offset < present.st_size && present.st_size >= synced.st_size &&
		    keeps_new_block(failure, entry->name, offset))
			continue;
		power_require(from < 0 || pread(from, block, sizeof block, offset) >= 0, "read",
		              record);
		power_require(pwrite(fd, block, sizeof block, offset) == sizeof block, "restore",
		              entry->name);
	}
	power_require(ftruncate(fd, size) == 0, "restore", entry->name);
	if (from >= 0)
		close(from);
}

static void rebuild_file(const struct power_failure *failure, const struct folder_entry *entry,
                         const char *path)
{
	char held[PATH_MAX];
	format_held_path(held, failure, entry->inode);
	int fd = open(held, O_WRONLY | O_CREAT | O_CLOEXEC, entry->mode & ALLPERMS);
	power_require(fd >= 0 && link(held, path) == 0, "restore", path);
	restore_contents(failure, entry, fd);
	close(fd);
}

static void rebuild_folder(const struct power_failure *failure, struct inode_id folder,
                           const char *path)
{
	for (size_t i = 0; i < failure->surviving.count; i++) {
		const struct folder_entry *entry = &failure->surviving.at[i];
		char below[PATH_MAX];
		if (!is_same_inode(entry->folder, folder))
			continue;
		power_format_path(below, "%s/%s", path, entry->name);
		if (S_ISDIR(entry->mode)) {
			power_require(mkdir(below, entry->mode & ALLPERMS) == 0, "restore", below);
			rebuild_folder(failure, entry->inode, below);
		} else {
			rebuild_file(failure, entry, below);
		}
	}
}

void power_fail(const char *root, enum power_survivors survivors, unsigned seed)
{
	struct power_failure failure = { .root = root, .survivors = survivors, .seed = seed };
	char held[PATH_MAX], record[PATH_MAX];
	int fd = open(root, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
	power_require(fd >= 0, "open", root);
	struct inode_id id = power_identify(fd);
	power_record_path(record, root, id);
	power_require(access(record, F_OK) == 0, "find the records of", root);
	power_format_path(held, "%s/" HELD_FOLDER, root);
	power_require(mkdir(held, 0700) == 0, "create", held);
	dismantle_folder(&failure, fd);
	close(fd);
	load_synced(&failure, id);
	choose_names(&failure);
	rebuild_folder(&failure, id, root);
	power_remove_tree(held);
	free(failure.present.at);
	free(failure.synced.at);
	free(failure.surviving.at);
	power_begin(root);
}
