/*
 * Checks a backup file and summarises its contents. This needs no node, no secret and no token.
 */
#pragma once
#include "common/backup/file.h"
#include "common/base/text/json_output.h"
#include "common/base/terminal/progress.h"
#include <stdio.h>

struct backup_slot {
	/* The slot's id. It must be the first field, because array_compare_keys sorts by it. */
	uint64_t slot;

	char *label;
	uint64_t objects;
};
struct backup_contents {
	/* The open reader of the file, which owns `head`. */
	struct backup_reader *reader;

	const Craton__BackupHead *head;

	/* The slots in the backup, sorted by id. */
	struct backup_slot *slots;

	size_t slot_count;

	/* The file's size in bytes, and the number of objects in all of `slots`. */
	uint64_t size, objects;

	/*
	 * The numbers of destroyed objects and slots that can still be undeleted. They are not
	 * included in `objects` and `slot_count`.
	 */
	uint64_t destroyed_objects, destroyed_slots;

	/* The number of `objects` that are only the records of resident keys. */
	uint64_t resident_keys;

	/* The number of objects read so far that belong to destroyed slots. */
	uint64_t shelved;
};

/*
 * Reads and checks the whole backup at `path`, from the disk and not from the page cache. Returns
 * the errors of backup_reader_open and backup_reader_next, or ERR_DAMAGED if an object's slot is
 * missing. The caller calls backup_contents_release also after an error.
 */
enum err backup_contents_read(const char *path, struct progress *progress,
                              struct backup_contents *out, struct complaint *complaint);

void backup_contents_release(struct backup_contents *contents);

/*
 * Prints a full report on the backup, with its members and slots. `name` is the file name to show.
 */
void backup_contents_print(FILE *out, const char *name, const struct backup_contents *contents);

/* Prints a summary of the backup on one line. `name` is the file name to show. */
void backup_contents_print_line(FILE *out, const char *name,
                                const struct backup_contents *contents);

/* Returns the report on the backup as a new JSON object. `name` is the file name to show. */
json_t *backup_contents_to_json(const char *name, const struct backup_contents *contents);
