/* A backup on the administrator's disk while it is being fetched: FILE.ID.part beside FILE, with
 * the backup's id in its name. So a command that was ended can be repeated and goes on. FILE itself
 * appears, or is replaced, when all of the backup is on the disk. */
#pragma once
#include "common/base/err.h"
#include "common/base/id.h"
#include <limits.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

struct backup_file {
	char path[PATH_MAX], part[PATH_MAX];
	struct id id;
	int fd;        /* locked: one command at a time */
	uint64_t size; /* bytes of it that are there */
	bool is_begun; /* a member may have more of it */
	bool may_replace;
};

/* Goes on with an unfinished one, or begins one. ERR_CONFIG: FILE is there and may not be replaced,
 * or can't be; ERR_BUSY: another command fetches it. */
enum err backup_file_open(const char *path, bool may_replace, struct backup_file *out,
                          struct complaint *complaint);
/* Without closing it goes on later. */
void backup_file_close(struct backup_file *file);
/* Empty again, for the backup with this id. */
enum err backup_file_restart(struct backup_file *file, const struct id *id,
                             struct complaint *complaint);
/* Takes the room for `size` bytes in all. ERR_TOO_BIG: there is not so much. */
enum err backup_file_reserve(struct backup_file *file, uint64_t size, struct complaint *complaint);
/* ERR_TOO_BIG, ERR_CONFIG */
enum err backup_file_add(struct backup_file *file, const void *data, size_t size,
                         struct complaint *complaint);
/* Gives it its name, and closes it. */
enum err backup_file_complete(struct backup_file *file, struct complaint *complaint);
/* Removes it, and closes it. */
void backup_file_discard(struct backup_file *file);

/* Whether `name` is that of an unfinished file, and of which: the first *size bytes. */
bool backup_file_parse(const char *name, size_t *size, struct id *id);
