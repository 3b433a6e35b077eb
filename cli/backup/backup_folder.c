#include "cli/backup/backup_folder.h"
#include "backup/file.h"
#include "base/array.h"
#include "base/clock.h"
#include "base/text/format.h"
#include "cli/backup/backup_file.h"
#include <dirent.h>
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#define TIME_FORM "99999999T999999Z" /* 9: a digit */
#define SUFFIX ".backup"
#define RECENT_MS (INT64_C(60) * 60 * 1000)   /* an unfinished backup may go on: its name tells its time, and nodes soon forget it */
#define OLD_MS (INT64_C(24) * 60 * 60 * 1000) /* no command is at it any more */

/* "craton-01234567-" */
static size_t prefix(char out[BACKUP_NAME_SIZE], const struct id *cluster)
{
	return (size_t)snprintf(out, BACKUP_NAME_SIZE, "craton-%.8s-", hex_format(cluster->bytes, ID_SIZE).text);
}

void backup_name(char name[BACKUP_NAME_SIZE], const struct id *cluster, int64_t time_ms)
{
	size_t size = prefix(name, cluster);
	snprintf(name + size, BACKUP_NAME_SIZE - size, "%.22s" SUFFIX, date_format(time_ms, "%Y%m%dT%H%M%SZ", "").text);
}

/* Whether it is the name of a backup of this cluster. */
static bool backup_name_is_of(const char *name, const struct id *cluster)
{
	char start[BACKUP_NAME_SIZE];
	size_t size = prefix(start, cluster);
	if (strncmp(name, start, size) != 0)
		return false;
	for (const char *form = TIME_FORM; *form; form++, size++)
		if (*form == '9' ? name[size] < '0' || name[size] > '9' : name[size] != *form)
			return false;
	return strcmp(name + size, SUFFIX) == 0;
}

static enum err open_folder(const char *folder, DIR **out, struct complaint *complaint)
{
	*out = opendir(folder);
	return *out ? ERR_OK : complain(complaint, ERR_IO, "%s: %s; the folder must exist, and this user must be able to write to it", folder, strerror(errno));
}

static enum err join(const char *folder, const char *name, char path[PATH_MAX], struct complaint *complaint)
{
	if (snprintf(path, PATH_MAX, "%s/%s", folder, name) < PATH_MAX)
		return ERR_OK;
	return complain(complaint, ERR_CONFIG, "%.200s…: the path is too long", folder);
}

/* The backup's own name, if the entry is an unfinished one of this cluster. */
static bool find_unfinished(const struct dirent *entry, const struct id *cluster, char name[BACKUP_NAME_SIZE])
{
	struct id id;
	size_t size;
	if (!backup_file_parse(entry->d_name, &size, &id) || size >= BACKUP_NAME_SIZE)
		return false;
	snprintf(name, BACKUP_NAME_SIZE, "%.*s", (int)size, entry->d_name);
	return backup_name_is_of(name, cluster);
}

enum err backup_folder_next(const char *folder, const struct id *cluster, int64_t time_ms, char path[PATH_MAX], struct complaint *complaint)
{
	char name[BACKUP_NAME_SIZE], recent[BACKUP_NAME_SIZE], soon[BACKUP_NAME_SIZE], old[BACKUP_NAME_SIZE], unfinished[BACKUP_NAME_SIZE];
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
		if (strcmp(unfinished, recent) >= 0 && strcmp(unfinished, soon) <= 0)
			memcpy(name, unfinished, sizeof name);
		else if (strcmp(unfinished, old) < 0)
			unlinkat(dirfd(list), entry->d_name, 0);
	}
	closedir(list);
	return join(folder, name, path, complaint);
}

/* ------------------------------------------------------------------ rotation */

struct names {
	char (*list)[BACKUP_NAME_SIZE];
	size_t count;
};

/* The name may be an accident: what goes for good is looked into. */
static bool is_backup_of(const char *path, const struct id *cluster)
{
	struct backup_reader *reader = NULL;
	struct complaint unheeded;
	struct id id;
	if (backup_reader_open(path, &reader, &unheeded) != ERR_OK)
		return false;
	const Craton__BackupHead *head = backup_reader_head(reader);
	bool is_of = id_from_bytes(&id, head->cluster.data, head->cluster.len) && id_equal(&id, cluster);
	backup_reader_close(reader);
	return is_of;
}

static enum err gather(DIR *list, const char *folder, const struct id *cluster, const char *saved, struct names *names, struct complaint *complaint)
{
	char path[PATH_MAX];
	for (struct dirent *entry; (entry = readdir(list));) {
		if (!backup_name_is_of(entry->d_name, cluster))
			continue;
		enum err err = join(folder, entry->d_name, path, complaint);
		if (err != ERR_OK)
			return err;
		if (strcmp(path, saved) == 0 || !is_backup_of(path, cluster))
			continue;
		if (!ARRAY_RESERVE(names->list, names->count + 1))
			return complain(complaint, ERR_NO_MEMORY, "out of memory");
		memcpy(names->list[names->count++], entry->d_name, strlen(entry->d_name) + 1); /* as long as any of them */
	}
	return ERR_OK;
}

/* Names after `soon` come from a clock that was ahead. They count as the oldest, or they would displace every later backup. */
static int compare(const void *a, const void *b, void *soon)
{
	int order = (strcmp(b, soon) > 0) - (strcmp(a, soon) > 0);
	return order ? order : strcmp(a, b); /* all begin alike, and the time follows */
}

enum err backup_folder_rotate(const char *folder, const struct id *cluster, const char *saved, uint64_t keep, unsigned *removed, struct complaint *complaint)
{
	struct names names = { NULL, 0 };
	char soon[BACKUP_NAME_SIZE];
	DIR *list;
	*removed = 0;
	enum err err = open_folder(folder, &list, complaint);
	if (err != ERR_OK)
		return err;
	err = gather(list, folder, cluster, saved, &names, complaint);
	closedir(list);
	backup_name(soon, cluster, clock_wall_ms() + RECENT_MS);
	if (names.count)
		qsort_r(names.list, names.count, sizeof *names.list, compare, soon);
	for (size_t i = 0; err == ERR_OK && names.count - i + 1 > keep; i++, ++*removed) {
		char path[PATH_MAX];
		err = join(folder, names.list[i], path, complaint);
		if (err == ERR_OK && unlink(path) != 0)
			err = complain(complaint, ERR_IO, "%s: cannot remove: %s", path, strerror(errno));
	}
	free(names.list);
	return err;
}
