/*
 * The local file to which a backup is fetched. The data goes to a partial file, FILE.ID.part, where
 * ID is the backup's id. An interrupted command can therefore be repeated, and resumes the
 * transfer. FILE itself is created or replaced only when the whole backup is on the disk.
 */
#pragma once
#include "common/base/err.h"
#include "common/base/id.h"
#include "common/base/path.h"
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

struct backup_file {
	/* The final path of the backup (FILE), and the path of the partial file (FILE.ID.part). */
	char path[PATH_MAX], part[PATH_MAX];

	/* FILE, or its target if it is a link. The partial file is beside it, on the same disk. */
	struct path target;

	struct id id;

	/* The open partial file. It is locked, so that only one command writes it at a time. */
	int fd;

	/* The number of bytes that the partial file holds so far. */
	uint64_t size;

	/*
	 * True if a member may still hold the backup with this `id`, so that the transfer can
	 * resume.
	 */
	bool is_begun;

	bool may_replace;
};

/*
 * Opens and locks the partial file that an earlier command has left for `path`, or creates one.
 * Returns ERR_CONFIG if `path` exists and may not or cannot be replaced, and ERR_BUSY if another
 * command is writing the file.
 */
enum err backup_file_open(const char *path, bool may_replace, struct backup_file *out,
                          struct complaint *complaint);

/* Closes the partial file but leaves it on the disk, so that a later command can resume it. */
void backup_file_close(struct backup_file *file);

/* Empties the partial file, and renames it for a new backup with this `id`. */
enum err backup_file_restart(struct backup_file *file, const struct id *id,
                             struct complaint *complaint);

/*
 * Reserves disk space for a backup of `size` bytes in total. Returns ERR_TOO_BIG if there is not
 * enough.
 */
enum err backup_file_reserve(struct backup_file *file, uint64_t size, struct complaint *complaint);

/*
 * Appends data to the partial file. Returns ERR_TOO_BIG if the disk is full, and ERR_CONFIG for any
 * other write error.
 */
enum err backup_file_add(struct backup_file *file, const void *data, size_t size,
                         struct complaint *complaint);

/* Writes the partial file to the disk, so that a check reads the disk's copy. The errors are those
 * of backup_file_add. */
enum err backup_file_flush(struct backup_file *file, struct complaint *complaint);

/* Syncs the partial file, renames it to file->path and closes it. After an error it stays open. */
enum err backup_file_complete(struct backup_file *file, struct complaint *complaint);

/* Deletes and closes the partial file. */
void backup_file_discard(struct backup_file *file);

/*
 * Returns true if `name` has the form of a partial file's name, FILE.ID.part. It then sets `*size`
 * to the length of FILE, and `*id` to the backup's id.
 */
bool backup_file_parse(const char *name, size_t *size, struct id *id);

/*
 * Returns false if the partial file `name` must not receive a backup: it has a second name, or
 * another user has put it into a folder like /tmp.
 */
bool backup_file_can_resume(const char *folder, const char *name);
