/* What a backup's file holds. Reading it needs no node, no secret and no token. */
#pragma once
#include "common/backup/file.h"
#include "common/base/text/json_output.h"
#include "common/base/terminal/progress.h"
#include <stdio.h>

struct backup_slot {
	uint64_t slot; /* first, for array_compare_keys */
	char *label;
	uint64_t objects;
};
struct backup_contents {
	struct backup_reader *reader; /* has the head */
	const Craton__BackupHead *head;
	struct backup_slot *slots; /* by id */
	size_t slot_count;
	uint64_t size, objects;
	uint64_t destroyed_objects, destroyed_slots; /* in their grace period; not counted above */
	uint64_t shelved; /* objects of destroyed slots that have been read */
};

/* Reads all of it; errors as of backup_reader. Release it in any case. */
enum err backup_contents_read(const char *path, struct progress *progress,
                              struct backup_contents *out, struct complaint *complaint);
void backup_contents_release(struct backup_contents *contents);

/* `name`: what the file is called. */
void backup_contents_print(FILE *out, const char *name, const struct backup_contents *contents);
/* the same in short */
void backup_contents_print_line(FILE *out, const char *name,
                                const struct backup_contents *contents);
json_t *backup_contents_to_json(const char *name, const struct backup_contents *contents);
