#include "tools/cli/backup/backup_folder.h"
#include "common/backup/file.h"
#include "common/base/array.h"
#include "common/base/clock.h"
#include "common/base/text/format.h"
#include "tools/cli/backup/backup_file.h"
#include "tools/cli/backup/backup_contents.h"
#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/file.h>
#include <unistd.h>

#define TIME_FORM "99999999T999999Z" /* 9: a digit */
#define SUFFIX ".backup"
#define SUFFIX_FOLLOWED "-follow" SUFFIX
#define FOLDER_ADVICE "the folder must exist, and this user must be able to write to it"
/* an unfinished backup may go on: its name tells its time, and nodes soon forget it */
#define RECENT_MS (INT64_C(60) * 60 * 1000)
#define OLD_MS (INT64_C(24) * 60 * 60 * 1000) /* no command is at it any more */

/* "craton-01234567-" */
static size_t prefix(char out[BACKUP_NAME_SIZE], const struct id *cluster)
{
	return (size_t)snprintf(out, BACKUP_NAME_SIZE, "craton-%.8s-",
	                        hex_format(cluster->bytes, ID_SIZE).text);
}

static void format_name(char name[BACKUP_NAME_SIZE], const struct id *cluster, int64_t time_ms,
                        const char *suffix)
{
	size_t size = prefix(name, cluster);
	snprintf(name + size, BACKUP_NAME_SIZE - size, "%.16s%.14s",
	         date_format(time_ms, "%Y%m%dT%H%M%SZ", "").text, suffix);
}

void backup_name(char name[BACKUP_NAME_SIZE], const struct id *cluster, int64_t time_ms)
{
	format_name(name, cluster, time_ms, SUFFIX);
}

/* Whether it is the name of a backup of this cluster. */
static bool backup_name_is_of(const char *name, const struct id *cluster, const char *suffix)
{
	char start[BACKUP_NAME_SIZE];
	size_t size = prefix(start, cluster);
	if (strncmp(name, start, size) != 0)
		return false;
	for (const char *form = TIME_FORM; *form; form++, size++)
		if (*form == '9' ? name[size] < '0' || name[size] > '9' : name[size] != *form)
			return false;
	return strcmp(name + size, suffix) == 0;
}

static enum err open_folder(const char *folder, DIR **out, struct complaint *complaint)
{
	*out = opendir(folder);
	return *out ? ERR_OK
	            : complain(complaint, ERR_IO, "%s: %s; " FOLDER_ADVICE, folder,
	                       strerror(errno));
}

static enum err join(const char *folder, const char *name, char path[PATH_MAX],
                     struct complaint *complaint)
{
	if (snprintf(path, PATH_MAX, "%s/%s", folder, name) < PATH_MAX)
		return ERR_OK;
	return complain(complaint, ERR_CONFIG, "%.200s…: the path is too long", folder);
}

/* The backup's own name, if the entry is an unfinished one of this cluster. */
static bool find_unfinished(const struct dirent *entry, const struct id *cluster,
                            char name[BACKUP_NAME_SIZE])
{
	struct id id;
	size_t size;
	if (!backup_file_parse(entry->d_name, &size, &id) || size >= BACKUP_NAME_SIZE)
		return false;
	snprintf(name, BACKUP_NAME_SIZE, "%.*s", (int)size, entry->d_name);
	return backup_name_is_of(name, cluster, SUFFIX);
}

enum err backup_folder_next(const char *folder, const struct id *cluster, int64_t time_ms,
                            char path[PATH_MAX], struct complaint *complaint)
{
	char name[BACKUP_NAME_SIZE], recent[BACKUP_NAME_SIZE], soon[BACKUP_NAME_SIZE],
		old[BACKUP_NAME_SIZE], unfinished[BACKUP_NAME_SIZE];
	DIR *list;
	enum err err = open_folder(folder, &list, complaint);
	if (err != ERR_OK)
		return err;
	backup_name(name, cluster, time_ms);
	backup_name(recent, cluster, time_ms - RECENT_MS);
	backup_name(soon, cluster, time_ms + RECENT_MS);
	backup_name(old, cluster, time_ms - OLD_MS);
	for (struct dirent *entry; (entry = readdir(list));) {
		if (!find_unfinished(entry, cluster, unfinished))
			continue;

		bool is_recent = strcmp(unfinished, recent) >= 0 && strcmp(unfinished, soon) <= 0;
		if (is_recent && backup_file_can_resume(folder, entry->d_name))
			memcpy(name, unfinished, sizeof name);
		else if (strcmp(unfinished, old) < 0)
			unlinkat(dirfd(list), entry->d_name, 0);
	}
	closedir(list);
	return join(folder, name, path, complaint);
}

/* ------------------------------------------------------------------ rotation */

struct entries {
	struct backup_entry *list;
	size_t count;
};

/* The name may be an accident: what goes for good is looked into. */
static bool read_entry(const char *path, const struct id *cluster, struct backup_entry *out)
{
	struct backup_reader *reader = NULL;
	struct complaint unheeded;
	struct id id;
	if (backup_reader_open(path, &reader, &unheeded) != ERR_OK)
		return false;
	const Craton__BackupHead *head = backup_reader_head(reader);
	bool is_of = id_from_bytes(&id, head->cluster.data, head->cluster.len) &&
	             id_equal(&id, cluster);
	*out = (struct backup_entry){ .era = head->era,
		                      .index = head->index,
		                      .taken_ms = head->taken_ms > 0 ? head->taken_ms : 0 };
	backup_reader_close(reader);
	return is_of;
}

/* The cluster's backups with this suffix, but for the path `saved`. */
static enum err gather(const char *folder, const struct id *cluster, const char *suffix,
                       const char *saved, struct entries *out, struct complaint *complaint)
{
	char path[PATH_MAX];
	struct backup_entry found;
	DIR *list;
	enum err err = open_folder(folder, &list, complaint);
	if (err != ERR_OK)
		return err;
	for (struct dirent *entry; err == ERR_OK && (entry = readdir(list));) {
		if (!backup_name_is_of(entry->d_name, cluster, suffix))
			continue;
		err = join(folder, entry->d_name, path, complaint);
		if (err != ERR_OK || strcmp(path, saved) == 0 || !read_entry(path, cluster, &found))
			continue;
		/* as long as any of them */
		memcpy(found.name, entry->d_name, strlen(entry->d_name) + 1);
		if (!ARRAY_APPEND(out->list, out->count, found))
			err = complain(complaint, ERR_NO_MEMORY, "out of memory");
	}
	closedir(list);
	return err;
}

static enum err remove_entry(const char *folder, const struct backup_entry *entry,
                             struct complaint *complaint)
{
	char path[PATH_MAX];
	enum err err = join(folder, entry->name, path, complaint);
	return err == ERR_OK && unlink(path) != 0
	               ? complain(complaint, ERR_IO, "%s: cannot remove: %s", path, strerror(errno))
	               : err;
}

/* Reads the whole file, at most once. */
static enum err check_entry(const char *folder, struct backup_entry *entry,
                            struct complaint *complaint)
{
	char path[PATH_MAX];
	enum err err = join(folder, entry->name, path, complaint);
	if (err != ERR_OK || entry->is_sound)
		return err;

	struct progress silent = { .is_terminal = false };
	struct backup_contents contents;
	err = backup_contents_read(path, &silent, &contents, complaint);
	backup_contents_release(&contents);
	entry->is_sound = err == ERR_OK;
	return err;
}

/* Returns how many of the first entries can go, so that `wanted` sound ones are left. */
static size_t count_surplus(const char *folder, const struct entries *entries, uint64_t wanted)
{
	size_t left = entries->count;
	while (wanted && left > wanted) {
		struct complaint why = { "" };
		if (check_entry(folder, &entries->list[--left], &why) == ERR_OK)
			wanted--;
		else
			fprintf(stderr, "craton: warning: %s; it does not count for --keep\n",
			        why.text);
	}
	return wanted ? 0 : left;
}

/* Names after `soon` come from a clock that was ahead. They count as the oldest, or they would
 * displace every later backup. */
static int compare(const void *left, const void *right, void *soon)
{
	const char *a = ((const struct backup_entry *)left)->name,
		   *b = ((const struct backup_entry *)right)->name;
	int order = (strcmp(b, soon) > 0) - (strcmp(a, soon) > 0);
	return order ? order : strcmp(a, b); /* all begin alike, and the time follows */
}

/* The last backup from before a restore or recovery may have keys that no later one has. */
static bool ends_other_era(const struct entries *entries, const struct backup_entry *entry,
                           const struct backup_entry *saved)
{
	for (const struct backup_entry *other = entries->list;
	     other < entries->list + entries->count; other++)
		if (other->era == entry->era && (other->index > entry->index ||
		                                 (other->index == entry->index && other > entry)))
			return false;
	return entry->era != saved->era;
}

enum err backup_folder_rotate(const char *folder, const struct id *cluster, const char *saved,
                              uint64_t keep, unsigned *removed, struct complaint *complaint)
{
	struct entries entries = { NULL, 0 };
	char soon[BACKUP_NAME_SIZE];
	*removed = 0;
	enum err err = gather(folder, cluster, SUFFIX, saved, &entries, complaint);
	backup_name(soon, cluster, clock_wall_ms() + RECENT_MS);
	if (entries.count)
		qsort_r(entries.list, entries.count, sizeof *entries.list, compare, soon);

	size_t surplus = count_surplus(folder, &entries, keep - 1);
	struct backup_entry latest;
	if (!read_entry(saved, cluster, &latest))
		surplus = 0;

	for (size_t i = 0; err == ERR_OK && i < surplus; i++) {
		if (ends_other_era(&entries, &entries.list[i], &latest))
			continue;
		err = remove_entry(folder, &entries.list[i], complaint);
		++*removed;
	}
	free(entries.list);
	return err;
}

static int compare_latest_first(const void *left, const void *right)
{
	const struct backup_entry *a = left, *b = right;
	if (a->era != b->era)
		return a->era < b->era ? 1 : -1;
	return (a->index < b->index) - (a->index > b->index);
}

struct backup_entry backup_folder_find_sound(const char *folder, const struct id *cluster)
{
	struct entries entries = { NULL, 0 };
	struct backup_entry found = { .is_sound = false };
	struct complaint ignored = { "" };

	/* A backup that cannot be listed is not found. */
	(void)gather(folder, cluster, SUFFIX, "", &entries, &ignored);
	(void)gather(folder, cluster, SUFFIX_FOLLOWED, "", &entries, &ignored);
	if (entries.count)
		qsort(entries.list, entries.count, sizeof *entries.list, compare_latest_first);

	for (size_t i = 0; !found.is_sound && i < entries.count; i++)
		if (check_entry(folder, &entries.list[i], &ignored) == ERR_OK)
			found = entries.list[i];

	free(entries.list);
	return found;
}

/* ------------------------------------------------------------------ a follower's backups */

/* A file system without locks is accepted. */
enum err backup_folder_lock(const char *folder, int *fd, struct complaint *complaint)
{
	*fd = access(folder, W_OK) == 0 ? open(folder, O_RDONLY | O_DIRECTORY | O_CLOEXEC) : -1;
	if (*fd < 0)
		return complain(complaint, ERR_IO, "%s: %s; " FOLDER_ADVICE, folder,
		                strerror(errno));
	if (flock(*fd, LOCK_EX | LOCK_NB) == 0 || errno != EWOULDBLOCK)
		return ERR_OK;
	close(*fd);
	return complain(complaint, ERR_BUSY,
	                "%s: another `craton backup follow` saves to this folder; stop it, or "
	                "choose another folder",
	                folder);
}

enum err backup_folder_name_followed(const char *folder, const struct id *cluster, int64_t time_ms,
                                     char path[PATH_MAX], struct complaint *complaint)
{
	char name[BACKUP_NAME_SIZE];
	format_name(name, cluster, time_ms, SUFFIX_FOLLOWED);
	return join(folder, name, path, complaint);
}

/* A kept backup stands for the removed ones beside it. Returns the index of the first such backup
 * that is damaged, or `count`. */
static size_t find_damaged_substitute(const char *folder, struct backup_entry *list, size_t count,
                                      struct complaint *complaint)
{
	for (size_t i = 0; i < count; i++) {
		bool is_beside_removal = (i > 0 && !list[i - 1].is_kept) ||
		                         (i + 1 < count && !list[i + 1].is_kept);
		if (list[i].is_kept && is_beside_removal &&
		    check_entry(folder, &list[i], complaint) != ERR_OK)
			return i;
	}
	return count;
}

/* Plans as if the damaged substitutes were absent, and takes them off the list. */
static enum err plan_without_damaged(const char *folder, struct entries *entries, uint64_t days,
                                     struct complaint *complaint)
{
	for (enum err err = ERR_OK;; err = ERR_DAMAGED) {
		backup_plan_thinning(entries->list, entries->count, clock_wall_ms(), days);
		size_t damaged = find_damaged_substitute(folder, entries->list, entries->count,
		                                         complaint);
		if (damaged == entries->count)
			return err;

		entries->list[damaged] = entries->list[--entries->count];
	}
}

/* A file that cannot be removed does not keep the others. */
enum err backup_folder_thin(const char *folder, const struct id *cluster, uint64_t days,
                            struct complaint *complaint)
{
	struct entries entries = { NULL, 0 };
	enum err err = gather(folder, cluster, SUFFIX_FOLLOWED, "", &entries, complaint);
	if (err == ERR_OK)
		err = plan_without_damaged(folder, &entries, days, complaint);
	else
		entries.count = 0;

	for (size_t i = 0; i < entries.count; i++)
		if (!entries.list[i].is_kept &&
		    remove_entry(folder, &entries.list[i], complaint) != ERR_OK)
			err = ERR_IO;
	free(entries.list);
	return err;
}
