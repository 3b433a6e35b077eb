#include "store/cluster/backup_mark.h"
#include "common/base/array.h"
#include "common/wire/levels.h"
#include "store/cluster/cluster_setting.h"
#include "store/parts.h"
#include <limits.h>
#include <string.h>

static enum err read_mark(struct database *database, struct backup_mark *out)
{
	uint64_t numbers[4];
	enum err err = setting_read_numbers(database, SETTING_BACKUP_MARK, numbers, COUNT(numbers));
	*out = (struct backup_mark){ .first_index = numbers[0],
		                     .backup_index = numbers[1],
		                     .change_index = numbers[2],
		                     .unsaved_ms = (int64_t)numbers[3] };
	return err;
}

static enum err write_mark(struct directory *directory, const struct backup_mark *mark)
{
	uint64_t numbers[] = { mark->first_index, mark->backup_index, mark->change_index,
		               (uint64_t)mark->unsaved_ms };
	if (directory->level < BACKUP_MARK_LEVEL)
		return ERR_OK;

	return table_setting_write_numbers(directory, SETTING_BACKUP_MARK, numbers, COUNT(numbers));
}

enum err backup_mark_begin(struct directory *directory)
{
	struct backup_mark mark = { .first_index = directory->index };
	uint32_t last_slot;
	enum err err = table_slot_last(directory, &last_slot);

	mark.change_index = last_slot ? directory->index : 0;
	mark.unsaved_ms = last_slot ? directory->now_ms : 0;
	if (err != ERR_OK)
		return err;

	return write_mark(directory, &mark);
}

enum err backup_mark_note_restore(struct directory *directory)
{
	return write_mark(directory, &(struct backup_mark){ .first_index = directory->index,
	                                                    .backup_index = directory->index,
	                                                    .change_index = directory->index });
}

enum err backup_mark_forget_backups(struct directory *directory)
{
	enum err err = table_setting_remove(directory, SETTING_BACKUP);
	return err == ERR_OK ? backup_mark_begin(directory) : err;
}

static enum err note_change(struct directory *directory)
{
	struct backup_mark mark;
	enum err err = read_mark(&directory->writer, &mark);

	mark.change_index = directory->index;
	/* Set the time of the oldest change that is in no backup, unless it is set already. A
	 * stored time in the future came from a clock that was ahead, and is replaced. */
	if (!mark.unsaved_ms || mark.unsaved_ms > directory->now_ms)
		mark.unsaved_ms = directory->now_ms;

	if (err != ERR_OK)
		return err;

	return write_mark(directory, &mark);
}

/* Advances mark->unsaved_ms, the time of the oldest change that no backup contains, after a backup
 * during which further changes were made. The new value is the time of the first stored request
 * after the backup's log index. Every change is a request, so none of the missing changes is older.
 * If the records of those requests may have been pruned, the time stays as it is. */
static enum err advance_unsaved_time(struct directory *directory, struct backup_mark *mark)
{
	bool is_pruned;
	uint64_t time_ms = 0;
	enum err err = table_request_forgotten(directory, mark->backup_index, &is_pruned);
	if (err == ERR_OK && !is_pruned)
		err = database_read_number(&directory->writer,
		                           DATABASE_BIND(&directory->writer, REQUEST_TIME_AFTER,
		                                         SQL_INT(mark->backup_index)),
		                           &time_ms);

	if ((int64_t)time_ms > mark->unsaved_ms)
		mark->unsaved_ms = (int64_t)time_ms;
	return err == ERR_NOT_FOUND ? ERR_OK : err;
}

static enum err visit_failure(void *loss, const char *name, const struct bytes *value)
{
	return backup_loss_add_setting(loss, name, value);
}

/* Sets mark->kept_index from the records of the backup jobs. */
static enum err read_kept_index(struct database *database, struct backup_mark *mark)
{
	struct backup_loss loss = { 0, 0 };
	enum err err = settings_visit(database, SETTING_BACKUP_FAILURE, visit_failure, &loss);

	uint64_t kept_index = backup_loss_get_kept_index(&loss, mark->backup_index);
	mark->kept_index = err == ERR_OK && kept_index >= mark->first_index ? kept_index : 0;
	return err;
}

/* Sets mark->second_index, once mark->kept_index is set. The stored index may be from before a
 * restore. */
static enum err read_second_index(struct database *database, struct backup_mark *mark)
{
	uint64_t index;
	enum err err = setting_read_numbers(database, SETTING_SECOND_BACKUP, &index, 1);

	bool is_valid = index >= mark->first_index && index < mark->backup_index &&
	                mark->kept_index == mark->backup_index;
	mark->second_index = is_valid ? index : 0;
	return err;
}

/* Records the latest backup that is believed to exist as the second one, before a new backup takes
 * its place in `mark`. There is no second one if the new backup has replaced its file. */
static enum err write_second_index(struct directory *directory, struct backup_mark *mark,
                                   uint64_t replaced_index)
{
	if (directory->level < SECOND_BACKUP_LEVEL)
		return ERR_OK;

	enum err err = read_kept_index(&directory->writer, mark);
	if (err != ERR_OK)
		return err;

	uint64_t index = mark->kept_index > replaced_index ? mark->kept_index : 0;
	return table_setting_write_numbers(directory, SETTING_SECOND_BACKUP, &index, 1);
}

static enum err note_backup(struct directory *directory, const Craton__SettingChanged *report)
{
	uint64_t index = report->backup_index;
	struct backup_mark mark;
	enum err err = read_mark(&directory->writer, &mark);
	if (err != ERR_OK || index <= mark.backup_index || index < mark.first_index ||
	    index >= directory->index)
		return err;

	err = write_second_index(directory, &mark, report->replaced_index);
	if (err != ERR_OK)
		return err;

	mark.backup_index = index;
	if (mark.change_index <= index)
		mark.unsaved_ms = 0;
	else
		err = advance_unsaved_time(directory, &mark);
	if (err != ERR_OK)
		return err;

	return write_mark(directory, &mark);
}

/* Returns true for an administrator's setting. The other settings are the nodes' own records, and
 * reports about spare tokens, backups and checks. */
static bool is_administrators_setting(const Craton__Event *event)
{
	const char *name = event->setting_changed->name;
	enum cluster_setting_id id;

	/* SETTING_MEANINGS is written by `craton cluster choose`, but also by nodes on their own,
	 * whose events have no source. */
	if (strcmp(name, SETTING_MEANINGS) == 0)
		return event->source != NULL;
	return strcmp(name, SETTING_OLD_TICKETS) == 0 || cluster_setting_find(name, &id);
}

/* Returns true if `event` is a change that a backup should contain. */
static bool is_change(const struct directory *directory, const Craton__Event *event)
{
	bool has_revised_kinds = directory->level >= BACKUP_CHANGES_LEVEL;

	switch (event->change_case) {
	case CRATON__EVENT__CHANGE_LOGIN_FAILED:
	case CRATON__EVENT__CHANGE_LOGIN_SUCCEEDED:
	case CRATON__EVENT__CHANGE_SLOT_UNLOCKED:
	case CRATON__EVENT__CHANGE_CERTIFICATE_RECORDED:
	case CRATON__EVENT__CHANGE_MEMBER_CHANGED:
	case CRATON__EVENT__CHANGE_USAGE_COUNTED:
	case CRATON__EVENT__CHANGE_TICK:
	case CRATON__EVENT__CHANGE_RENEWAL_CHANGED:
		return false;

	/* A restore ends all requests for approval. */
	case CRATON__EVENT__CHANGE_APPROVAL_VOTED:
	case CRATON__EVENT__CHANGE_ACT_BEGUN:
		return !has_revised_kinds;

	/* Restoring an earlier backup makes the revoked certificates valid again. */
	case CRATON__EVENT__CHANGE_CERTIFICATES_REVOKED:
	case CRATON__EVENT__CHANGE_MEMBER_REPLACED:
		return has_revised_kinds;

	case CRATON__EVENT__CHANGE_SETTING_CHANGED:
		return has_revised_kinds && is_administrators_setting(event);

	case CRATON__EVENT__CHANGE_OBJECT_CREATED:
	case CRATON__EVENT__CHANGE_OBJECT_UPDATED:
	case CRATON__EVENT__CHANGE_OBJECT_DESTROYED:
	case CRATON__EVENT__CHANGE_SLOT_CREATED:
	case CRATON__EVENT__CHANGE_TOKEN_INITIALISED:
	case CRATON__EVENT__CHANGE_PIN_SET:
	case CRATON__EVENT__CHANGE_SO_PIN_RESET:
	case CRATON__EVENT__CHANGE_SLOT_ACCESS_SET:
	case CRATON__EVENT__CHANGE_SLOT_REMOVED:
	case CRATON__EVENT__CHANGE_SLOT_LOGGED_OUT:
	case CRATON__EVENT__CHANGE_SLOT_SET:
	case CRATON__EVENT__CHANGE_SLOT_ACCESS_EDITED:
	case CRATON__EVENT__CHANGE_UNDELETE:
	case CRATON__EVENT__CHANGE_PURGE:
	case CRATON__EVENT__CHANGE_CERTIFICATE_FORGET:
	case CRATON__EVENT__CHANGE_APPROVER_SET:
	case CRATON__EVENT__CHANGE_KEYS_ATTACHED:
	case CRATON__EVENT__CHANGE_KEY_DETACH:
	case CRATON__EVENT__CHANGE__NOT_SET:
	case INT_MAX: /* protobuf-c's last value of each enum */
		break;
	}
	return true;
}

enum err backup_mark_note_event(struct directory *directory, const Craton__Event *event)
{
	if (directory->level < BACKUP_MARK_LEVEL)
		return ERR_OK;

	if (event->change_case == CRATON__EVENT__CHANGE_SETTING_CHANGED &&
	    strcmp(event->setting_changed->name, SETTING_BACKUP) == 0)
		return note_backup(directory, event->setting_changed);
	return is_change(directory, event) ? note_change(directory) : ERR_OK;
}

enum err backup_loss_add_setting(struct backup_loss *loss, const char *name,
                                 const struct bytes *value)
{
	if (!setting_is_of_type(name, SETTING_BACKUP_FAILURE) || !value->size)
		return ERR_OK;

	Craton__BackupFailure *failure = craton__backup_failure__unpack(NULL, value->size,
	                                                                value->data);
	if (!failure)
		return ERR_NO_MEMORY;

	/* If two jobs doubt the same backup, the lower kept index counts. They may share a folder
	 * that has lost more between their reports. */
	if (failure->lost_index > loss->lost_index ||
	    (failure->lost_index == loss->lost_index && failure->kept_index < loss->kept_index))
		*loss = (struct backup_loss){ failure->lost_index, failure->kept_index };

	craton__backup_failure__free_unpacked(failure, NULL);
	return ERR_OK;
}

uint64_t backup_loss_get_kept_index(const struct backup_loss *loss, uint64_t backup_index)
{
	return loss->lost_index == backup_index ? loss->kept_index : backup_index;
}

enum err directory_backup_mark(struct directory *directory, struct backup_mark *out)
{
	struct database *reader = NULL;

	enum err err = readers_borrow(directory->readers, &reader);
	if (err == ERR_OK)
		err = read_mark(reader, out);
	if (err == ERR_OK)
		err = read_kept_index(reader, out);
	if (err == ERR_OK)
		err = read_second_index(reader, out);

	readers_return(directory->readers, reader);
	return err;
}
