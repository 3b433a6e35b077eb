/* Queries about destroyed objects and slots. The listings omit those whose grace period has ended
 * by this node's clock, even if no log entry has pruned them yet. */
#include "store/object/destroyed_private.h"

/* A read transaction, with the present time and the state of the grace period as read in it. */
struct grace_reading {
	struct database *reader;
	struct retention_time time;
	struct grace grace;

	/* The result of partition_read_confirmed. Only listings read it. */
	uint64_t confirmed;
};

/* Begins a read transaction, and fills in `reading`. The caller ends it by passing reading->reader
 * to readers_return, also after an error. */
static enum err begin_reading(struct directory *directory, struct grace_reading *reading)
{
	*reading = (struct grace_reading){ .reader = NULL };
	enum err err = readers_begin(directory->readers, &reading->reader);
	if (err == ERR_OK)
		err = retention_read(reading->reader, &reading->time);

	reading->time = retention_step(reading->time, clock_wall_ms());
	return err == ERR_OK ? grace_read(reading->reader, reading->time.now_ms, &reading->grace)
	                     : err;
}

struct destroyed_visit {
	enum statement statement;
	uint64_t after;
	uint32_t slot;

	/* If this is not 0, only rows with this value of slot_record.life are visited. That value
	 * changes with each C_InitToken, so the objects that were destroyed before the slot's last
	 * C_InitToken can be left out. */
	uint64_t life;

	destroyed_visitor *visitor;
	void *context;
};

static enum err visit_row(const struct grace_reading *reading, const struct destroyed_visit *visit,
                          sqlite3_stmt *statement)
{
	Craton__Destroyed *destroyed;
	enum err err = destroyed_unpack(statement, &destroyed);
	if (err != ERR_OK)
		return err;

	bool is_kept = destroyed_is_kept(destroyed, &reading->grace, reading->confirmed);
	int64_t end_ms = grace_get_end_ms(&reading->grace, destroyed->expires_ms);
	bool is_held = destroyed_is_held(destroyed) || end_ms <= reading->time.now_ms;

	destroyed->expires_ms = is_held ? 0 : retention_to_wall_ms(reading->time, end_ms);
	if (is_kept && (!visit->life || visit->life == destroyed->life))
		err = visit->visitor(visit->context, destroyed);

	craton__destroyed__free_unpacked(destroyed, NULL);
	return err;
}

static enum err visit_rows(const struct grace_reading *reading, const struct destroyed_visit *visit)
{
	sqlite3_stmt *statement = DATABASE_BIND(reading->reader, visit->statement,
	                                        SQL_INT(visit->after), SQL_INT(visit->slot));
	enum err err;
	while ((err = database_step(reading->reader, statement)) == ERR_OK)
		if ((err = visit_row(reading, visit, statement)) != ERR_OK)
			return err;
	return err == ERR_NOT_FOUND ? ERR_OK : err;
}

static enum err run_visit(struct directory *directory, const struct destroyed_visit *visit)
{
	struct grace_reading reading;
	if (directory_level(directory) < DESTROYED_LEVEL)
		return ERR_OK;

	enum err err = begin_reading(directory, &reading);
	if (err == ERR_OK)
		err = partition_read_confirmed(reading.reader, &reading.confirmed);
	if (err == ERR_OK)
		err = visit_rows(&reading, visit);
	readers_return(directory->readers, reading.reader);
	return err;
}

enum err directory_destroyed_objects(struct directory *directory, uint32_t slot, uint64_t after,
                                     destroyed_visitor *visit, void *context)
{
	struct slot_record record;
	enum err err = directory_slot(directory, slot, &record);
	if (err != ERR_OK)
		return err == ERR_NOT_FOUND ? ERR_OK : err;

	return run_visit(directory, &(struct destroyed_visit){ DESTROYED_OBJECTS_FROM, after, slot,
	                                                       record.life, visit, context });
}

enum err directory_destroyed_slots(struct directory *directory, uint64_t after,
                                   destroyed_visitor *visit, void *context)
{
	return run_visit(directory, &(struct destroyed_visit){ DESTROYED_SLOTS_FROM, after, 0, 0,
	                                                       visit, context });
}

enum err directory_has_destroyed(struct directory *directory, const Craton__Purge *purge,
                                 bool *has_any)
{
	struct database *reader = NULL;
	uint64_t number;
	enum err err = directory_level(directory) < DESTROYED_LEVEL
	                       ? ERR_NOT_FOUND
	                       : readers_borrow(directory->readers, &reader);
	if (err == ERR_OK)
		err = destroyed_find_purged(reader, purge, &number);
	readers_return(directory->readers, reader);

	*has_any = err == ERR_OK;
	return err == ERR_NOT_FOUND ? ERR_OK : err;
}

enum err directory_grace_period(struct directory *directory, uint64_t *period_ms)
{
	struct grace_reading reading;
	enum err err = begin_reading(directory, &reading);
	readers_return(directory->readers, reading.reader);
	*period_ms = grace_get_period_ms(&reading.grace);
	return err;
}

static enum err count_kept(struct database *reader, Craton__GraceStatus *out)
{
	struct number_query rows = { .statement = DESTROYED_COUNT },
			    slots = { .statement = DESTROYED_SLOTS_COUNT };
	enum err err = destroyed_query(reader, &rows);
	if (err == ERR_OK)
		err = destroyed_query(reader, &slots);

	out->slots = slots.results[0];
	out->objects = rows.results[0] - slots.results[0] + slots.results[1];
	return err;
}

static enum err count_held(struct database *reader, int64_t reason, uint64_t *count)
{
	struct number_query rows = { .statement = DESTROYED_COUNT_EXPIRING,
		                     .arguments = { (uint64_t)reason } };
	enum err err = destroyed_query(reader, &rows);
	*count = rows.results[0];
	return err;
}

enum err directory_grace_status(struct directory *directory, Craton__GraceStatus *out)
{
	struct grace_reading reading;
	craton__grace_status__init(out);
	if (directory_level(directory) < DESTROYED_LEVEL)
		return ERR_OK;

	enum err err = begin_reading(directory, &reading);
	if (err == ERR_OK)
		err = count_kept(reading.reader, out);
	if (err == ERR_OK)
		err = count_held(reading.reader, DESTROYED_AWAITS_MEMBER, &out->awaiting_members);
	if (err == ERR_OK)
		err = count_held(reading.reader, DESTROYED_AWAITS_OWNER, &out->used_since);

	bool is_chosen = false;
	if (err == ERR_OK)
		err = grace_read_is_chosen(reading.reader, &is_chosen);
	readers_return(directory->readers, reading.reader);

	out->is_chosen = is_chosen;
	out->period_ms = grace_get_period_ms(&reading.grace);
	out->next_period_ms = reading.grace.setting_ms;
	if (out->next_period_ms != out->period_ms)
		out->next_period_at_ms = retention_to_wall_ms(reading.time,
		                                              reading.grace.longer_end_ms);
	return err;
}

/* Runs a query on the table `destroyed`. Below DESTROYED_LEVEL that table does not exist, and the
 * result is ERR_NOT_FOUND. */
static enum err query_at_any_level(struct database *database, struct number_query *query)
{
	uint32_t level;
	enum err err = level_read(database, &level);
	if (err != ERR_OK)
		return err;
	return level < DESTROYED_LEVEL ? ERR_NOT_FOUND : destroyed_query(database, query);
}

enum err destroyed_read_due(struct database *database, int64_t now_ms, int64_t *due_ms)
{
	struct number_query first = { .statement = DESTROYED_FIRST_DUE };
	struct grace grace;
	enum err err = grace_read(database, now_ms, &grace);
	if (err != ERR_OK)
		return err;

	if (grace.longer_end_ms && grace.longer_end_ms < *due_ms)
		*due_ms = grace.longer_end_ms;

	err = query_at_any_level(database, &first);
	if (err != ERR_OK)
		return err == ERR_NOT_FOUND ? ERR_OK : err;

	int64_t end_ms = grace_get_end_ms(&grace, (int64_t)first.results[1]);
	if (end_ms < DESTROYED_AWAITS_MEMBER && end_ms < *due_ms)
		*due_ms = end_ms;

	/* A row whose hold has ended is due at once, unless a restore has postponed everything. */
	uint64_t released;
	err = partition_find_released(database, &released);
	if (err == ERR_OK && grace.hold_ms < *due_ms)
		*due_ms = grace.hold_ms;
	return err == ERR_NOT_FOUND ? ERR_OK : err;
}

enum err destroyed_count_shelved(struct database *database, uint64_t *count)
{
	struct number_query slots = { .statement = DESTROYED_SLOTS_COUNT };
	enum err err = query_at_any_level(database, &slots);
	*count = slots.results[1];
	return err == ERR_NOT_FOUND ? ERR_OK : err;
}

bool undelete_is_well_formed(const Craton__Undelete *undelete)
{
	return undelete->n_numbers > 0 &&
	       undelete->n_numbers <= (undelete->is_slot ? 1 : UNDELETE_NUMBERS_MAX) &&
	       slot_label_ok(undelete->label);
}
