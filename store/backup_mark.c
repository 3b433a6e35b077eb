#include "store/backup_mark.h"
#include "base/array.h"
#include "store/history.h"
#include "store/parts.h"
#include <string.h>

#define CLOCKS_APART_MS (10 * 60 * 1000LL) /* the margin between a leader's time and that of the node that took the backup */

static enum err read_mark(struct database *database, struct backup_mark *out)
{
	uint64_t numbers[4];
	enum err err = setting_read_numbers(database, SETTING_BACKUP_MARK, numbers, COUNT(numbers));
	*out = (struct backup_mark){ numbers[0], numbers[1], numbers[2], (int64_t)numbers[3] };
	return err;
}

/* The leader's time of the first request at or after this index that still has a record. ERR_NOT_FOUND. */
static enum err find_request_time(struct database *database, uint64_t index, int64_t *time_ms)
{
	uint64_t number = 0;
	enum err err = database_read_number(database, DATABASE_BIND(database, REQUEST_TIME_FROM, SQL_INT(index)), &number);
	*time_ms = (int64_t)number;
	return err;
}

/* ---- writing */

static enum err write_mark(struct directory *directory, const struct backup_mark *mark)
{
	uint64_t numbers[] = { mark->first_index, mark->backup_index, mark->change_index, (uint64_t)mark->unsaved_ms };
	return directory->level < BACKUP_MARK_LEVEL ? ERR_OK : table_setting_write_numbers(directory, SETTING_BACKUP_MARK, numbers, COUNT(numbers));
}

enum err backup_mark_begin(struct directory *directory)
{
	struct backup_mark mark = { .first_index = directory->index };
	uint32_t last_slot;
	enum err err = table_slot_last(directory, &last_slot);
	mark.change_index = last_slot ? directory->index : 0;
	mark.unsaved_ms = last_slot ? directory->now_ms : 0;
	return err == ERR_OK ? write_mark(directory, &mark) : err;
}

enum err backup_mark_note_restore(struct directory *directory)
{
	return write_mark(directory, &(struct backup_mark){ directory->index, directory->index, directory->index, 0 });
}

static enum err note_change(struct directory *directory)
{
	struct backup_mark mark;
	enum err err = read_mark(&directory->writer, &mark);
	mark.change_index = directory->index;
	if (!mark.unsaved_ms || mark.unsaved_ms > directory->now_ms) /* a time in the future is from a clock that was ahead */
		mark.unsaved_ms = directory->now_ms;
	return err == ERR_OK ? write_mark(directory, &mark) : err;
}

/* Changes have raced with the backup. Each was a request, so none is older than the first request after the backup, unless records were pruned since. */
static enum err advance_unsaved_time(struct directory *directory, struct backup_mark *mark)
{
	bool is_pruned;
	int64_t time_ms = 0;
	enum err err = table_request_forgotten(directory, mark->backup_index, &is_pruned);
	if (err == ERR_OK && !is_pruned)
		err = find_request_time(&directory->writer, mark->backup_index + 1, &time_ms);
	if (time_ms > mark->unsaved_ms)
		mark->unsaved_ms = time_ms;
	return err == ERR_NOT_FOUND ? ERR_OK : err;
}

static enum err note_backup(struct directory *directory, uint64_t index)
{
	struct backup_mark mark;
	enum err err = read_mark(&directory->writer, &mark);
	if (err != ERR_OK || index <= mark.backup_index || index < mark.first_index || index >= directory->index)
		return err;
	mark.backup_index = index;
	if (mark.change_index <= index)
		mark.unsaved_ms = 0;
	else
		err = advance_unsaved_time(directory, &mark);
	return err == ERR_OK ? write_mark(directory, &mark) : err;
}

/* A new kind of event counts as a change until it is listed here. */
enum err backup_mark_note_event(struct directory *directory, const Craton__Event *event)
{
	if (directory->level < BACKUP_MARK_LEVEL)
		return ERR_OK;
	switch (event->change_case) {
	case CRATON__EVENT__CHANGE_SETTING_CHANGED:
		return strcmp(event->setting_changed->name, SETTING_BACKUP) == 0 ? note_backup(directory, event->setting_changed->backup_index) : ERR_OK;
	case CRATON__EVENT__CHANGE_LOGIN_FAILED: case CRATON__EVENT__CHANGE_LOGIN_SUCCEEDED: case CRATON__EVENT__CHANGE_SLOT_UNLOCKED:
	case CRATON__EVENT__CHANGE_CERTIFICATE_RECORDED: case CRATON__EVENT__CHANGE_CERTIFICATES_REVOKED: case CRATON__EVENT__CHANGE_MEMBER_CHANGED:
	case CRATON__EVENT__CHANGE_USAGE_COUNTED: case CRATON__EVENT__CHANGE_TICK:
		return ERR_OK;
	default:
		return note_change(directory);
	}
}

/* ---- reading */

enum err directory_backup_mark(struct directory *directory, struct backup_mark *out)
{
	struct database *reader = NULL;
	enum err err = readers_borrow(directory->readers, &reader);
	if (err == ERR_OK)
		err = read_mark(reader, out);
	readers_return(directory->readers, reader);
	return err;
}

enum err backup_view_read(struct database *reader, struct backup_view *out)
{
	uint64_t taken_ms = 0;
	*out = (struct backup_view){ .reader = reader };
	enum err err = level_read(reader, &out->level);
	if (err == ERR_OK)
		err = read_mark(reader, &out->mark);
	if (err == ERR_OK) /* SQLite converts the decimal text */
		err = database_read_number(reader, DATABASE_BIND(reader, SETTING_READ, SQL_TEXT(SETTING_BACKUP)), &taken_ms);
	out->taken_ms = (int64_t)taken_ms;
	return err == ERR_NOT_FOUND ? ERR_OK : err;
}

/* The history has no time of the last change, and hides an undelete. The records of requests bound both: undeleting an object sets its version, and
 * undeleting a slot its generation. A backup that is dated in the future tells nothing. */
static enum err judge_by_time(const struct backup_view *view, const struct slot_record *slot, uint64_t version, const Craton__HistoryStep *created,
                              Craton__InBackup *out)
{
	int64_t changed_ms;
	if (view->taken_ms < 0 || view->taken_ms - CLOCKS_APART_MS > clock_wall_ms())
		return ERR_OK;
	enum err err = find_request_time(view->reader, version > slot->generation ? version : slot->generation, &changed_ms);
	if (err == ERR_OK && changed_ms < view->taken_ms - CLOCKS_APART_MS)
		*out = CRATON__IN_BACKUP__IN_BACKUP_HAS;
	else if (created && created->time_ms > view->taken_ms + CLOCKS_APART_MS)
		*out = CRATON__IN_BACKUP__IN_BACKUP_LACKS;
	return err == ERR_NOT_FOUND ? ERR_OK : err;
}

enum err backup_view_judge(const struct backup_view *view, const struct slot_record *slot, uint64_t version, const Craton__ObjectHistory *history,
                           Craton__InBackup *out)
{
	uint64_t index = view->mark.backup_index;
	*out = CRATON__IN_BACKUP__IN_BACKUP_UNKNOWN;
	if (history->added_index > index || slot->undeleted_index > index)
		*out = CRATON__IN_BACKUP__IN_BACKUP_LACKS;
	else if (index)
		*out = version > index ? CRATON__IN_BACKUP__IN_BACKUP_OLDER : CRATON__IN_BACKUP__IN_BACKUP_HAS;
	else if (view->taken_ms)
		return judge_by_time(view, slot, version, history->created, out);
	else if (view->level >= BACKUP_LEVEL) /* below it, the cluster does not note its backups */
		*out = CRATON__IN_BACKUP__IN_BACKUP_LACKS;
	return ERR_OK;
}

static enum err judge_row(const struct backup_view *view, const struct slot_record *slot, uint64_t place, uint64_t version, Craton__InBackup *out)
{
	struct packed_history packed = { .size = 0 };
	enum err err = view->level >= HISTORY_LEVEL ? history_read_at(view->reader, place, &packed) : ERR_OK;
	if (err != ERR_OK)
		return err;
	Craton__ObjectHistory *history = craton__object_history__unpack(NULL, packed.size, packed.data);
	err = history ? backup_view_judge(view, slot, version, history, out) : ERR_NO_MEMORY;
	craton__object_history__free_unpacked(history, NULL);
	return err;
}

enum err directory_find_in_backup(struct directory *directory, uint32_t slot, const struct id *id, Craton__InBackup *out)
{
	struct database *reader = NULL;
	struct slot_record record;
	struct backup_view view;
	enum err err = directory_slot(directory, slot, &record);
	if (err == ERR_OK)
		err = readers_begin(directory->readers, &reader);
	if (err == ERR_OK)
		err = backup_view_read(reader, &view);
	sqlite3_stmt *row = err == ERR_OK ? DATABASE_BIND(reader, HISTORY_PLACE, SQL_INT(slot), SQL_ID(id)) : NULL;
	if (err == ERR_OK)
		err = database_step(reader, row);
	if (err == ERR_OK)
		err = judge_row(&view, &record, column_u64(row, 0), column_u64(row, 1), out);
	readers_return(directory->readers, reader);
	return err;
}
