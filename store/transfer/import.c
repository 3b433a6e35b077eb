/* Builds a new directory from the records of a backup. The backup's MAC may not have been checked,
 * so every record is validated, and any content that no cluster could have written is refused. */
#include "common/base/array.h"
#include "common/base/file.h"
#include "common/base/path.h"
#include "store/object/destroyed_private.h"
#include "store/object/history.h"
#include "store/cluster/members.h"
#include "store/parts.h"
#include "store/transfer/audit_heads.h"
#include "store/transfer/refounding.h"
#include "store/sql/schema.h"
#include "store/transfer/transfer.h"
#include "common/messages/unpacking.h"
#include "store/cluster/former_domains.h"
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

/* The most bytes that unpacking an object of this packed size may allocate. */
#define OBJECT_MEMORY(size) ((size) + 1024 * ATTRIBUTES_MAX)

/* The highest log index that a backup may have. Each restore or recovery continues the log at a
 * much higher index, and this limit leaves room for that. */
#define INDEX_MAX (INT64_MAX / 2)
#define TIME_MS_MAX (INDEX_MAX / 1000)

struct directory_import {
	/* The path of directory.db. The file gets this name only when it is complete. */
	char *path;

	/* Only the fields that the table_ functions need are set, such as `key` and `writer`. */
	struct directory directory;

	/* The log index at which the backup was taken. */
	uint64_t index;

	struct audit_heads audit_heads;

	/* The sort keys of the last records read: a setting's name, an object's rowid, the number
	 * of a destroyed object or slot, and a slot's id. The records of each kind must come in
	 * ascending order. */
	char last_setting[SETTING_NAME_MAX + 1];
	uint64_t last_place;
	uint64_t last_number;
	uint32_t last_slot;

	/* The ids of the slots so far, in ascending order, without the removed ones. */
	uint32_t *slots;
	size_t slot_count;
};

__attribute__((format(printf, 2, 3))) static enum err refuse(struct complaint *complaint,
                                                             const char *format, ...)
{
	char what[200];
	va_list arguments;
	va_start(arguments, format);
	vsnprintf(what, sizeof what, format, arguments);
	va_end(arguments);
	return complain(complaint, ERR_MALFORMED,
	                "the backup has invalid contents: %s. Use another backup", what);
}

static enum err complain_of_writing(const struct directory_import *import, enum err err,
                                    struct complaint *complaint)
{
	sqlite3 *db = import->directory.writer.db;
	bool is_full = db && (sqlite3_errcode(db) & 0xff) == SQLITE_FULL;
	return complain(complaint, err, "%s can't be written: %s%s", import->path,
	                err == ERR_NO_MEMORY || !db ? "out of memory" : sqlite3_errmsg(db),
	                is_full ? ". Make room on that disk" : "");
}

/* ------------------------------------------------------------------ settings */

static bool is_member_record(const struct directory_import *import, const char *name,
                             const struct bytes *value)
{
	Craton__MemberRecord *record = craton__member_record__unpack(NULL, value->size,
	                                                             value->data);
	bool is = record && record->member && record->version <= import->index &&
	          (member_is_removed(record->member) || member_is_well_formed(record->member));
	is = is && record->member->id &&
	     strcmp(name, setting_name_member(SETTING_MEMBER, record->member->id).text) == 0;
	craton__member_record__free_unpacked(record, NULL);
	return is;
}

/* Returns true if a setting from the backup is within the size limits. A setting that the directory
 * itself has to parse must also have a valid value. */
static bool is_setting_well_formed(const struct directory_import *import, const char *name,
                                   const struct bytes *value)
{
	uint64_t era;
	uint32_t level;
	struct guesses guesses;
	size_t size = strlen(name);
	if (size == 0 || size > SETTING_NAME_MAX || value->size > SETTING_SIZE_MAX ||
	    !certificates_setting_is_well_formed(name, value))
		return false;

	if (setting_is_of_type(name, SETTING_ACT) || setting_is_of_type(name, SETTING_APPROVER))
		return approvals_setting_is_well_formed(name, value);
	if (strcmp(name, SETTING_LEVEL) == 0)
		return level_parse(value, &level) && level <= LEVEL_KNOWN;
	if (strcmp(name, SETTING_ERA) == 0)
		return setting_parse_decimal(value, &era) && era <= import->index;
	if (setting_is_of_type(name, SETTING_FORMER_DOMAIN))
		return former_domain_is_well_formed(value);
	if (setting_is_of_type(name, SETTING_MEMBER))
		return is_member_record(import, name, value);
	return !setting_is_of_type(name, SETTING_GUESSES) ||
	       guesses_unpack(value, &guesses) == ERR_OK;
}

/* Stores a setting. If it is the cluster's format level, the file also gets that level as its
 * user_version, and the tables of that level (store/sql/schema.h). */
static enum err write_setting(struct directory_import *import, const char *name,
                              const struct bytes *value)
{
	struct directory *directory = &import->directory;
	enum err err = table_setting_write(directory, name, value);
	if (err != ERR_OK || strcmp(name, SETTING_LEVEL) != 0)
		return err;

	err = level_parse(value, &directory->level)
	              ? schema_set_version(&directory->writer, directory->level)
	              : ERR_MALFORMED;
	return err == ERR_OK ? schema_add_tables(&directory->writer, directory->level) : err;
}

/* Checks and stores a setting from the backup. Settings must come sorted by name, and each only
 * once. */
static enum err add_setting(struct directory_import *import, const Craton__BackupSetting *setting,
                            struct complaint *complaint)
{
	struct bytes value = { setting->value.data, setting->value.len };
	if (!is_setting_well_formed(import, setting->name, &value) ||
	    strcmp(setting->name, import->last_setting) <= 0)
		return refuse(complaint, "an invalid setting");

	snprintf(import->last_setting, sizeof import->last_setting, "%s", setting->name);
	enum err err = write_setting(import, setting->name, &value);
	return err == ERR_OK ? err : complain_of_writing(import, err, complaint);
}

/* ------------------------------------------------------------------ slots */

/* Returns true if `slot` is a valid state of the existing slot `number`. In a real cluster, none of
 * a slot's counters exceeds the log index. */
static bool is_slot_well_formed(const struct directory_import *import,
                                const struct slot_record *slot, uint32_t number)
{
	return slot->slot == number && !SLOT_IS_REMOVED(slot) && slot->so.is_set &&
	       slot->generation && slot->life <= import->index &&
	       slot->generation <= import->index && slot->so_logins <= import->index &&
	       slot->user_logins <= import->index;
}

/* Checks and stores a slot from the backup. Slots must come sorted by id, and each only once. A
 * removed slot has an empty state, and gets a row too, so that its id is not reused. */
static enum err add_slot(struct directory_import *import, const Craton__BackupSlot *slot,
                         struct complaint *complaint)
{
	struct slot_record record = { .slot = slot->slot };
	struct slot_access access = { NULL, 0 };
	bool is_there = slot->state.len > 0;
	if (slot->slot <= import->last_slot || slot->slot > INT32_MAX)
		return refuse(complaint, "slot %u after slot %u", slot->slot, import->last_slot);

	bool is_good = !is_there ||
	               (slot_unpack(slot->state.data, slot->state.len, &record, &access) &&
	                is_slot_well_formed(import, &record, slot->slot));
	enum err err = is_good ? table_slot_add(&import->directory, &record, &access)
	                       : ERR_MALFORMED;
	if (err == ERR_OK && is_there &&
	    !ARRAY_APPEND(import->slots, import->slot_count, slot->slot))
		err = ERR_NO_MEMORY;

	slot_access_finish(&access);
	if (!is_good)
		return refuse(complaint, "an invalid state of slot %u", slot->slot);

	import->last_slot = slot->slot;
	return err == ERR_OK ? err : complain_of_writing(import, err, complaint);
}

/* ------------------------------------------------------------------ objects */

static int compare_ids(const void *a, const void *b)
{
	const uint32_t *first = a, *second = b;
	return (*first > *second) - (*first < *second);
}

static bool is_slot_there(const struct directory_import *import, uint32_t slot)
{
	return import->slot_count &&
	       bsearch(&slot, import->slots, import->slot_count, sizeof slot, compare_ids);
}

/* Returns true if `object` may be stored under the slot number `number`. That must be the object's
 * own slot, or the number under which the objects of that slot are kept since it was destroyed (its
 * shelf). */
static bool is_in_its_slot(struct directory_import *import, uint32_t number,
                           const Craton__Object *object)
{
	struct number_query query = { .statement = DESTROYED_ON_SHELF, .arguments = { number } };
	if (is_slot_there(import, number))
		return object->slot == number;
	return import->last_number && number &&
	       destroyed_query(&import->directory.writer, &query) == ERR_OK &&
	       query.results[1] == object->slot;
}

/* Returns true if the object's version is a log index within the backup, and its rowid (`place`) is
 * above the previous object's. The upper limit leaves rowids for the objects that are created
 * later. */
static bool is_place_well_formed(const struct directory_import *import,
                                 const Craton__BackupObject *record)
{
	return record->version && record->version <= import->index &&
	       record->place > import->last_place && record->place <= INT64_MAX / 2;
}

static enum err put_object(struct directory_import *import, const Craton__BackupObject *record,
                           const Craton__Object *object, struct complaint *complaint)
{
	struct id id;
	char text[ID_TEXT_SIZE];
	struct bytes history = { record->history.data, record->history.len };
	if (!is_in_its_slot(import, record->slot, object) || !object_is_well_formed(object, &id) ||
	    !is_place_well_formed(import, record) || !history_is_well_formed(&history))
		return refuse(complaint, "an invalid object");

	enum err err = table_object_put(&import->directory, record->slot, object, record->version,
	                                record->place);
	if (err == ERR_OK)
		err = history_add_at(&import->directory, record->place, &history);
	import->last_place = record->place;
	if (err == ERR_OK)
		return err;

	id_text(&id, text);
	if ((sqlite3_errcode(import->directory.writer.db) & 0xff) == SQLITE_CONSTRAINT)
		return refuse(complaint, "two objects of id %s", text);
	return complain_of_writing(import, err, complaint);
}

static enum err add_object(struct directory_import *import, const Craton__BackupObject *record,
                           struct complaint *complaint)
{
	struct unpacking unpacking;
	unpacking_begin(&unpacking, OBJECT_MEMORY(record->object.len));
	Craton__Object *object = craton__object__unpack(&unpacking.allocator, record->object.len,
	                                                record->object.data);
	if (!object && unpacking_failure(&unpacking) == ERR_NO_MEMORY)
		return complain_of_writing(import, ERR_NO_MEMORY, complaint);
	if (!object)
		return refuse(complaint, "an invalid object");

	enum err err = put_object(import, record, object, complaint);
	craton__object__free_unpacked(object, NULL);
	return err;
}

/* ------------------------------------------------------------------ destroyed objects and slots */

static bool is_destroyed_object_well_formed(const Craton__Destroyed *destroyed)
{
	struct id id;
	return object_is_well_formed(destroyed->object, &id) &&
	       destroyed->object->slot == destroyed->slot && destroyed->shelf == 0 &&
	       destroyed->objects == 1 &&
	       history_is_well_formed(
		       &(struct bytes){ destroyed->history.data, destroyed->history.len });
}

/* Returns true if a destroyed slot has a valid state and a valid shelf, which is the slot number
 * under which its objects are kept. No other destroyed slot may have the same shelf, and no
 * existing slot may have that number. */
static bool is_destroyed_slot_well_formed(struct directory_import *import,
                                          const Craton__Destroyed *destroyed)
{
	struct slot_record slot;
	struct slot_access access;
	struct number_query owner = { .statement = DESTROYED_ON_SHELF,
		                      .arguments = { destroyed->shelf } };
	bool is_good = slot_unpack(destroyed->slot_state.data, destroyed->slot_state.len, &slot,
	                           &access) &&
	               is_slot_well_formed(import, &slot, destroyed->slot);
	slot_access_finish(&access);

	if (!is_good || destroyed->shelf == 0)
		return is_good;
	return (destroyed->shelf >= SHELF_FIRST || destroyed->shelf == destroyed->slot) &&
	       !is_slot_there(import, destroyed->shelf) &&
	       destroyed_query(&import->directory.writer, &owner) == ERR_NOT_FOUND;
}

/* Returns true if a destroyed object or slot from the backup is valid. These records must come
 * sorted by number, and each only once. The upper limits on times and sizes keep later additions
 * from overflowing. */
static bool is_destroyed_well_formed(struct directory_import *import,
                                     const Craton__Destroyed *destroyed)
{
	struct number_query slot = { .statement = SLOT_READ, .arguments = { destroyed->slot } };
	return import->directory.level >= DESTROYED_LEVEL &&
	       destroyed->number > import->last_number && destroyed->number <= import->index &&
	       destroyed->expires_ms >= 0 && destroyed->expires_ms <= INDEX_MAX &&
	       destroyed->objects <= UINT32_MAX && destroyed->bytes <= DIRECTORY_SIZE_MAX &&
	       destroyed_query(&import->directory.writer, &slot) == ERR_OK &&
	       (destroyed->object ? is_destroyed_object_well_formed(destroyed)
	                          : is_destroyed_slot_well_formed(import, destroyed));
}

static enum err add_destroyed(struct directory_import *import, const Craton__BackupRecord *record,
                              struct complaint *complaint)
{
	Craton__Destroyed *destroyed;
	enum err err = backup_unpack_destroyed(record, &destroyed);
	if (err == ERR_OK)
		err = is_destroyed_well_formed(import, destroyed)
		              ? table_destroyed_add(&import->directory, destroyed)
		              : ERR_MALFORMED;
	if (err == ERR_OK)
		import->last_number = destroyed->number;

	craton__destroyed__free_unpacked(destroyed, NULL);
	if (err == ERR_MALFORMED)
		return refuse(complaint, "an invalid destroyed object or slot");
	return err == ERR_OK ? err : complain_of_writing(import, err, complaint);
}

/* ------------------------------------------------------------------ the file */

/* Creates the new file, and opens it for fast writing. Only this connection uses the file, and an
 * incomplete file is discarded. So nothing is synced before the end, and there is no write-ahead
 * log, which would hold all data a second time. */
static enum err open_new(struct directory_import *import, struct complaint *complaint)
{
	struct directory *directory = &import->directory;
	enum err err = schema_create(directory->path, &directory->key, complaint);
	if (err == ERR_OK)
		err = database_open(&directory->writer, directory->path, DATABASE_WRITE, complaint);
	if (err != ERR_OK)
		return err;

	/* A duplicate row is a fault of the backup, so it must not be reported as a failure of the
	 * database. */
	directory->writer.is_trusted = false;
	if (!database_exec(&directory->writer, "PRAGMA locking_mode = EXCLUSIVE; PRAGMA "
	                                       "journal_mode = DELETE; PRAGMA synchronous = OFF;"
	                                       " PRAGMA cache_size = -65536"))
		return complain_of_writing(import, ERR_IO, complaint);

	err = database_do(&directory->writer, BEGIN_WRITE);
	if (err == ERR_OK)
		err = table_search_defer(directory);
	return err == ERR_OK ? err : complain_of_writing(import, err, complaint);
}

/* Removes the unfinished file, and SQLite's journal files beside it. SQLite would otherwise play a
 * leftover journal back into the next file of that name. */
static void remove_files(const struct directory_import *import)
{
	static const char *const suffixes[] = { "", "-journal", "-wal", "-shm" };
	for (size_t i = 0; import->directory.path && i < COUNT(suffixes); i++)
		unlink(path_format("%s%s", import->directory.path, suffixes[i]).text);
}

enum err directory_import_begin(const char *folder, const struct secret *key,
                                const Craton__BackupHead *head, struct directory_import **out,
                                struct complaint *complaint)
{
	struct directory_import *import = calloc(1, sizeof *import);
	*out = NULL;
	if (!import)
		return ERR_NO_MEMORY;

	row_key_derive(&import->directory.key, key);
	import->index = head->index;
	import->directory.state.time_ms = head->time_ms;
	import->directory.level = LEVEL_FIRST;
	import->path = file_path(folder, DIRECTORY_FILE);
	import->directory.path = file_path(folder, DIRECTORY_FILE ".import");

	enum err err = import->path && import->directory.path ? ERR_OK : ERR_NO_MEMORY;
	if (err == ERR_OK && (head->index == 0 || head->index > INDEX_MAX || head->time_ms < 0 ||
	                      head->time_ms > TIME_MS_MAX))
		err = refuse(complaint, "an invalid log position");
	if (err == ERR_OK && !audit_heads_copy(head, &import->audit_heads))
		err = refuse(complaint, "an invalid head of the audit trail");
	if (err == ERR_OK && head->level > LEVEL_KNOWN)
		err = complain(
			complaint, ERR_REFUSED,
			"the backup is of level %u, and this program knows %u: use a newer version",
			head->level, LEVEL_KNOWN);

	if (err == ERR_OK) {
		remove_files(import);
		err = open_new(import, complaint);
	}

	if (err != ERR_OK) {
		directory_import_destroy(import);
		return err;
	}
	*out = import;
	return ERR_OK;
}

enum err directory_import_add(struct directory_import *import, const Craton__BackupRecord *record,
                              struct complaint *complaint)
{
	switch (record->content_case) {
	case CRATON__BACKUP_RECORD__CONTENT_SETTING:
		return add_setting(import, record->setting, complaint);
	case CRATON__BACKUP_RECORD__CONTENT_SLOT:
		return add_slot(import, record->slot, complaint);
	case CRATON__BACKUP_RECORD__CONTENT_DESTROYED:
		return add_destroyed(import, record, complaint);
	case CRATON__BACKUP_RECORD__CONTENT_OBJECT:
		return add_object(import, record->object, complaint);
	case CRATON__BACKUP_RECORD__CONTENT__NOT_SET:
	case INT_MAX: /* protobuf-c's last value of each enum */
		break;
	}
	return refuse(complaint, "a record without content");
}

static bool force_to_disk(const char *path)
{
	int fd = open(path, O_RDONLY | O_CLOEXEC);
	bool is_done = fd >= 0 && fsync(fd) == 0;
	if (fd >= 0)
		close(fd);
	return is_done;
}

static enum err commit(struct directory_import *import)
{
	struct directory *directory = &import->directory;
	enum err err = table_search_load(directory);
	if (err == ERR_OK)
		err = state_write(&directory->writer, &directory->key, &directory->state);
	if (err == ERR_OK)
		err = database_do(&directory->writer, COMMIT);
	if (err == ERR_OK && !database_exec(&directory->writer, "PRAGMA journal_mode = WAL"))
		err = database_failure(&directory->writer, "import");
	return err;
}

enum err directory_import_finish(struct directory_import *import, struct complaint *complaint)
{
	struct directory *directory = &import->directory;
	directory->state.applied = import->index;
	if (import->audit_heads.count && directory->level < AUDIT_LEVEL)
		return refuse(complaint, "an audit trail in a cluster that cannot have one");

	enum err err = audit_heads_write(directory, &import->audit_heads);
	if (err == ERR_OK)
		err = commit(import);
	if (err != ERR_OK)
		return complain_of_writing(import, err, complaint);

	database_close(&directory->writer);
	if (!force_to_disk(directory->path) || file_rename(directory->path, import->path) != ERR_OK)
		return complain(complaint, ERR_IO, "%s can't be written: %s", import->path,
		                strerror(errno));
	return ERR_OK;
}

void directory_import_destroy(struct directory_import *import)
{
	if (!import)
		return;

	database_close(&import->directory.writer);
	remove_files(import);
	news_finish(&import->directory.news);
	row_key_finish(&import->directory.key);
	free(import->directory.path);
	free(import->slots);
	free(import->path);
	free(import);
}
