#include "node/scrub/repairs.h"
#include "common/base/file.h"
#include "common/base/log/log.h"
#include "common/base/path.h"
#include "common/base/terminal/advice.h"
#include <errno.h>
#include <string.h>

#define BODY_SIZE (1 + (REPAIRS_KEPT * 8))
#define FILE_SIZE (BODY_SIZE + SHA256_SIZE)

/* The node's status counts the repairs of the last 30 days. */
#define COUNTED_S (INT64_C(30) * 24 * 3600)

static const char *const part_names[] = {
	[STORED_LOG] = "log",
	[STORED_MACHINE] = "directory",
	[STORED_SNAPSHOT] = "snapshot",
	[STORED_SMALL_FILES] = "small-files",
};

static const char *const remedy_texts[] = {
	[REMEDY_BY_NODE] = REMEDY_TEXT_BY_NODE,
	[REMEDY_MEND_DISK] = "The node keeps trying to repair it. Free space on its disk, or mend "
			     "the disk. If that does not help, stop it and " ADVICE_REPLACE_NODE,
	[REMEDY_REPLACE_NODE] = "The node cannot repair this, and no longer votes. Stop it, keep "
				"its folder, and " ADVICE_REPLACE_NODE ". " ADVICE_NO_MAJORITY_LEFT,
};

/* ---- the file */

static struct path make_path(const struct repairs *repairs)
{
	return path_join(repairs->node->config->state_folder, "repairs");
}

static bool is_intact(const struct buf *file)
{
	uint8_t hash[SHA256_SIZE];
	if (file->size != FILE_SIZE)
		return false;

	sha256(&(struct bytes){ file->data, BODY_SIZE }, 1, hash);
	return memcmp(hash, file->data + BODY_SIZE, sizeof hash) == 0;
}

/* Loads the times of earlier repairs, and the flag `is_behind`, which says that a rebuilt directory
 * may lack log entries. If the file is damaged or unreadable, the flag is set, because it may have
 * been set in the file. */
static void load_file(struct repairs *repairs)
{
	struct path path = make_path(repairs);
	struct buf file;
	buf_init(&file, FILE_SIZE);

	enum err err = file_read(path.text, &file);
	if (err == ERR_OK && is_intact(&file)) {
		struct cursor cursor = cursor_over(file.data, BODY_SIZE);
		repairs->is_behind = cursor_u8(&cursor);
		for (size_t i = 0; i < REPAIRS_KEPT; i++)
			repairs->repaired_s[i] = (int64_t)cursor_u64(&cursor);
	} else if (err != ERR_NOT_FOUND) {
		repairs->is_behind = true;
		repairs->repaired_s[0] = clock_wall_ms() / 1000;
	}

	buf_finish(&file);
}

static enum err save_locked(const struct repairs *repairs, struct complaint *complaint)
{
	struct path path = make_path(repairs);
	uint8_t hash[SHA256_SIZE];
	struct buf file;

	buf_init(&file, FILE_SIZE);
	buf_add_u8(&file, repairs->is_behind);
	for (size_t i = 0; i < REPAIRS_KEPT; i++)
		buf_add_u64(&file, (uint64_t)repairs->repaired_s[i]);
	sha256(&(struct bytes){ file.data, file.size }, 1, hash);
	buf_add(&file, hash, sizeof hash);

	enum err err = file.failed ? ERR_NO_MEMORY
	                           : file_write(path.text, file.data, file.size, 0600);
	if (err != ERR_OK) {
		const char *reason = strerror(errno);
		log_warn("node", "file write failed file=%s reason=\"%s\"", path.text, reason);
		complaint_set(complaint, "%s cannot be written: %s", path.text, reason);
	}

	buf_finish(&file);
	return err;
}

/* ---- the account */

/* Publishes the present damage and the number of recent repairs in node->damage. The status has
 * room for only one text, so it gets that of the first damaged part. The parts are ordered with the
 * most serious first. */
static void publish_locked(const struct repairs *repairs)
{
	struct disk_damage disk = { .repaired_s = repairs->repaired_s[0],
		                    .checked_s = repairs->checked_s };
	int64_t since_s = (clock_wall_ms() / 1000) - COUNTED_S;

	for (size_t i = 0; i < REPAIRS_KEPT; i++)
		disk.repairs += repairs->repaired_s[i] && repairs->repaired_s[i] > since_s;
	for (size_t part = 0; part <= STORED_SMALL_FILES && !*disk.unrepaired.text; part++)
		disk.unrepaired = repairs->damage[part];

	damage_set_disk(&repairs->node->damage, &disk);
}

void repairs_init(struct repairs *repairs, struct node *node)
{
	*repairs = (struct repairs){ .node = node, .lock = PTHREAD_MUTEX_INITIALIZER };
	load_file(repairs);
	publish_locked(repairs);
}

void repairs_finish(struct repairs *repairs)
{
	pthread_mutex_destroy(&repairs->lock);
}

void repairs_note_damage(struct repairs *repairs, enum stored_part part, const char *what,
                         enum remedy remedy)
{
	struct complaint cause, text;
	complaint_set(&cause, "%s", what);
	complaint_drop_folder_advice(&cause);
	complaint_set(&text, "%.440s. %s", cause.text, remedy_texts[remedy]);

	pthread_mutex_lock(&repairs->lock);
	bool is_new = strcmp(repairs->damage[part].text, text.text) != 0;
	repairs->damage[part] = text;
	publish_locked(repairs);
	pthread_mutex_unlock(&repairs->lock);

	if (is_new)
		log_warn("node", "state damaged part=%s reason=\"%s\"", part_names[part],
		         text.text);
}

void repairs_note_sound(struct repairs *repairs, enum stored_part part)
{
	int64_t *times = repairs->repaired_s;

	pthread_mutex_lock(&repairs->lock);
	bool was_damaged = *repairs->damage[part].text;
	if (was_damaged) {
		*repairs->damage[part].text = '\0';
		memmove(times + 1, times, (REPAIRS_KEPT - 1) * sizeof *times);
		times[0] = clock_wall_ms() / 1000;
		/* The repair is done, and only its time would be lost. */
		(void)save_locked(repairs, NULL);
		publish_locked(repairs);
	}
	pthread_mutex_unlock(&repairs->lock);

	if (was_damaged)
		log_warn("node", "state repaired part=%s", part_names[part]);
}

bool repairs_get_damage(struct repairs *repairs, enum stored_part part, struct complaint *out)
{
	pthread_mutex_lock(&repairs->lock);
	bool is_damaged = *repairs->damage[part].text;
	if (is_damaged && out)
		*out = repairs->damage[part];
	pthread_mutex_unlock(&repairs->lock);
	return is_damaged;
}

void repairs_note_passed(struct repairs *repairs)
{
	pthread_mutex_lock(&repairs->lock);
	repairs->checked_s = clock_wall_ms() / 1000;
	publish_locked(repairs);
	pthread_mutex_unlock(&repairs->lock);
}

enum err repairs_set_behind(struct repairs *repairs, bool is_behind, struct complaint *complaint)
{
	pthread_mutex_lock(&repairs->lock);
	repairs->is_behind = is_behind;
	enum err err = save_locked(repairs, complaint);
	pthread_mutex_unlock(&repairs->lock);
	return err;
}

bool repairs_is_behind(struct repairs *repairs)
{
	pthread_mutex_lock(&repairs->lock);
	bool is_behind = repairs->is_behind;
	pthread_mutex_unlock(&repairs->lock);
	return is_behind;
}
