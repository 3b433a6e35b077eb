/* Reads the directory's contents for a backup, record by record, in one read transaction. Rows are
 * read in the order in which they are stored, so nothing has to be sorted or collected in memory.
 * Each record points into SQLite's current row instead of copying it. */
#include "common/base/array.h"
#include "store/object/destroyed_private.h"
#include "store/object/history.h"
#include "store/cluster/members.h"
#include "store/parts.h"
#include "store/repair.h"
#include "store/transfer/audit_heads.h"
#include "store/transfer/refounding.h"
#include "store/transfer/transfer.h"
#include <stdlib.h>

enum export_stage {
	EXPORT_SETTINGS,
	EXPORT_SLOTS,
	EXPORT_DESTROYED,
	EXPORT_OBJECTS,
	EXPORT_COMPLETE
};

struct directory_export {
	struct directory *directory;
	struct database reader;
	Craton__BackupHead head;
	struct buf cluster, domain;
	struct members members;
	struct audit_heads audit_heads;
	enum export_stage stage;
	Craton__BackupRecord record;
	Craton__BackupSetting setting;
	Craton__BackupSlot slot;
	struct slot_record slot_record;
	Craton__BackupObject object;
	struct packed_history history;
};

static enum err complain_of_reading(const struct directory_export *export, enum err err,
                                    struct complaint *complaint)
{
	if (directory_is_damaged(export->directory, complaint))
		return ERR_DAMAGED;
	return complain(complaint, err, "%s can't be read: %s", export->directory->path,
	                err == ERR_NO_MEMORY ? "out of memory" : sqlite3_errmsg(export->reader.db));
}

/* ------------------------------------------------------------------ the head */

/* Reads the setting `name`, the id of the cluster or of its domain, into `memory`, and points `out`
 * to it. `out` is empty if the setting does not exist. */
static enum err read_id(struct directory_export *export, const char *name, struct buf *memory,
                        ProtobufCBinaryData *out)
{
	buf_init(memory, SETTING_SIZE_MAX);
	enum err err = setting_read(&export->reader, name, memory);
	*out = (ProtobufCBinaryData){ memory->size, memory->data };
	return err == ERR_NOT_FOUND ? ERR_OK : err;
}

static enum err read_members(struct directory_export *export)
{
	enum err err = members_load(&export->reader, &export->members);
	if (err != ERR_OK)
		return err;

	for (size_t i = 0; i < export->members.count; i++)
		if (!ARRAY_APPEND(export->head.members, export->head.n_members,
		                  export->members.list[i]->member))
			return ERR_NO_MEMORY;
	return ERR_OK;
}

static enum err count_rows(struct directory_export *export, enum statement which, uint64_t *count)
{
	return database_read_number(&export->reader, database_statement(&export->reader, which),
	                            count);
}

static enum err read_place(struct directory_export *export)
{
	struct state_row state;
	enum err err = state_read(&export->reader, &state);
	if (err != ERR_OK)
		return err;

	export->head.index = state.applied;
	export->head.time_ms = state.time_ms;
	export->head.objects = state.objects;
	return level_read(&export->reader, &export->head.level);
}

static enum err read_head(struct directory_export *export)
{
	enum err err = database_do(&export->reader, BEGIN_READ);
	if (err == ERR_OK)
		err = read_place(export);
	if (err == ERR_OK)
		err = era_read(&export->reader, &export->head.era);
	if (err == ERR_OK)
		err = read_id(export, SETTING_CLUSTER, &export->cluster, &export->head.cluster);
	if (err == ERR_OK)
		err = read_id(export, SETTING_DOMAIN, &export->domain, &export->head.domain);
	if (err == ERR_OK)
		err = read_members(export);

	if (err == ERR_OK)
		err = audit_heads_read(&export->reader, &export->audit_heads);
	export->head.audit_heads = export->audit_heads.list;
	export->head.n_audit_heads = export->audit_heads.count;

	if (err == ERR_OK)
		err = count_rows(export, SETTINGS_COUNT, &export->head.settings);
	if (err == ERR_OK)
		err = count_rows(export, SLOTS_COUNT, &export->head.slots);
	if (err == ERR_OK && export->head.level >= DESTROYED_LEVEL)
		err = count_rows(export, DESTROYED_COUNT, &export->head.destroyed);
	if (err == ERR_OK)
		err = destroyed_count_shelved(&export->reader, &export->head.shelved);
	return err;
}

enum err directory_export_begin(struct directory *directory, struct directory_export **out,
                                struct complaint *complaint)
{
	struct directory_export *export = calloc(1, sizeof *export);
	*out = NULL;
	if (!export)
		return ERR_NO_MEMORY;

	export->directory = directory;
	craton__backup_head__init(&export->head);

	enum err err = readers_open_own(directory->readers, &export->reader, complaint);
	if (err == ERR_OK) {
		err = read_head(export);
		if (err != ERR_OK)
			(void)complain_of_reading(export, err, complaint); /* it returns `err` */
	}

	if (err != ERR_OK) {
		directory_export_end(export);
		return err;
	}
	*out = export;
	return ERR_OK;
}

const Craton__BackupHead *directory_export_head(const struct directory_export *export)
{
	return &export->head;
}

/* ------------------------------------------------------------------ records */

static ProtobufCBinaryData column_view(sqlite3_stmt *statement, int column)
{
	const void *data = sqlite3_column_blob(statement, column);
	return (ProtobufCBinaryData){ (size_t)sqlite3_column_bytes(statement, column),
		                      (uint8_t *)(uintptr_t)data };
}

static enum err setting_from(struct directory_export *export, sqlite3_stmt *statement)
{
	craton__backup_setting__init(&export->setting);
	export->setting.name = (char *)(uintptr_t)sqlite3_column_text(statement, 0);
	export->setting.value = column_view(statement, 1);
	export->record.content_case = CRATON__BACKUP_RECORD__CONTENT_SETTING;
	export->record.setting = &export->setting;
	return export->setting.name ? ERR_OK : ERR_NO_MEMORY;
}

static enum err slot_from(struct directory_export *export, sqlite3_stmt *statement)
{
	struct slot_record *slot = &export->slot_record;
	ProtobufCBinaryData state = column_view(statement, 0);
	if (!slot_unpack(state.data, state.len, slot, NULL))
		return ERR_NO_MEMORY;

	craton__backup_slot__init(&export->slot);
	export->slot.slot = slot->slot;
	if (!SLOT_IS_REMOVED(slot)) {
		export->slot.label = slot->label;
		export->slot.state = state;
	}

	export->record.content_case = CRATON__BACKUP_RECORD__CONTENT_SLOT;
	export->record.slot = &export->slot;
	return ERR_OK;
}

static enum err destroyed_from(struct directory_export *export, sqlite3_stmt *statement)
{
	export->record.content_case = CRATON__BACKUP_RECORD__CONTENT_DESTROYED;
	export->record.destroyed = column_view(statement, 0);
	return ERR_OK;
}

static enum err object_from(struct directory_export *export, sqlite3_stmt *statement)
{
	craton__backup_object__init(&export->object);
	export->object.place = column_u64(statement, 0);
	export->object.slot = (uint32_t)column_u64(statement, 1);
	export->object.version = column_u64(statement, 2);
	export->object.object = column_view(statement, 3);
	export->record.content_case = CRATON__BACKUP_RECORD__CONTENT_OBJECT;
	export->record.object = &export->object;

	enum err err = export->head.level >= HISTORY_LEVEL
	                       ? history_read_at(&export->reader, export->object.place,
	                                         &export->history)
	                       : ERR_OK;
	export->object.history = (ProtobufCBinaryData){ export->history.size,
		                                        export->history.data };
	return err;
}

static const struct {
	enum statement statement;
	enum err (*read)(struct directory_export *export, sqlite3_stmt *statement);
} stages[EXPORT_COMPLETE] = {
	[EXPORT_SETTINGS] = { SETTINGS_ALL, setting_from },
	[EXPORT_SLOTS] = { SLOTS_ALL, slot_from },
	[EXPORT_DESTROYED] = { DESTROYED_ALL, destroyed_from },
	[EXPORT_OBJECTS] = { OBJECTS_ALL, object_from },
};

/* Returns the query of the current stage. A running query is returned as it is, because
 * database_statement would reset it to its first row. */
static sqlite3_stmt *current_statement(struct directory_export *export)
{
	sqlite3_stmt *statement = export->reader.statements[stages[export->stage].statement];
	return statement && sqlite3_stmt_busy(statement)
	               ? statement
	               : database_statement(&export->reader, stages[export->stage].statement);
}

enum err directory_export_next(struct directory_export *export, const Craton__BackupRecord **out,
                               struct complaint *complaint)
{
	*out = NULL;
	if (directory_is_damaged(export->directory, complaint))
		return ERR_DAMAGED;

	craton__backup_record__init(&export->record);
	while (export->stage != EXPORT_COMPLETE) {
		sqlite3_stmt *statement = current_statement(export);
		enum err err = database_step(&export->reader, statement);
		if (err == ERR_OK)
			err = stages[export->stage].read(export, statement);
		if (err == ERR_OK) {
			*out = &export->record;
			return ERR_OK;
		}
		if (err != ERR_NOT_FOUND)
			return complain_of_reading(export, err, complaint);

		export->stage++;
		/* Skip the table `destroyed` if it has no rows, because at an older format level it
		 * does not exist. */
		if (export->stage == EXPORT_DESTROYED && !export->head.destroyed)
			export->stage++;
	}
	return ERR_OK;
}

void directory_export_end(struct directory_export *export)
{
	if (!export)
		return;

	readers_close_own(export->directory->readers, &export->reader);
	members_finish(&export->members);
	free(export->head.members);
	buf_finish(&export->cluster);
	buf_finish(&export->domain);
	free(export);
}
