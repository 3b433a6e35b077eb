#include "store/object/retention.h"
#include "store/audit/audit_trail.h"
#include "store/object/destroyed_private.h"

#define CLOCK_MS_MAX (INT64_MAX / 4) /* low enough that adding times cannot overflow */

static int64_t limit_time(uint64_t time_ms)
{
	return time_ms < CLOCK_MS_MAX ? (int64_t)time_ms : CLOCK_MS_MAX;
}

static enum err read_clock(struct database *database, int64_t log_ms, struct retention_time *out)
{
	uint64_t offset_ms;
	enum err err = setting_read_numbers(database, SETTING_RETENTION_OFFSET, &offset_ms, 1);
	*out = (struct retention_time){ limit_time((uint64_t)log_ms + offset_ms),
		                        limit_time((uint64_t)log_ms) };
	return err;
}

struct retention_time retention_step(struct retention_time last, int64_t wall_ms)
{
	int64_t log_ms = limit_time((uint64_t)wall_ms);
	int64_t step_ms = log_ms > last.log_ms ? log_ms - last.log_ms : 0;
	return (struct retention_time){
		last.now_ms + (step_ms < RETENTION_STEP_MS ? step_ms : RETENTION_STEP_MS), log_ms
	};
}

int64_t retention_to_wall_ms(struct retention_time time, int64_t due_ms)
{
	return time.log_ms + (due_ms - time.now_ms);
}

/* ---- readers */

enum err retention_read(struct database *database, struct retention_time *out)
{
	struct state_row state;
	enum err err = state_read(database, &state);
	if (err != ERR_OK)
		return err;

	return read_clock(database, state.time_ms, out);
}

enum err directory_retention(struct directory *directory, struct retention_time *out,
                             int64_t *due_ms)
{
	struct database *reader = NULL;
	*due_ms = RETENTION_NEVER;

	enum err err = readers_begin(directory->readers, &reader);
	if (err == ERR_OK)
		err = retention_read(reader, out);
	if (err == ERR_OK)
		err = audit_lower_due_time(reader, out->now_ms, due_ms);
	if (err == ERR_OK)
		err = destroyed_read_due(reader, out->now_ms, due_ms);

	readers_return(directory->readers, reader);
	return err;
}

/* ---- the writer */

enum err retention_advance(struct directory *directory, int64_t log_ms)
{
	struct retention_time last;
	int64_t last_ms = directory->state.time_ms;
	directory->state.time_ms = log_ms;

	/* The retention clock is the log time plus a stored offset. The offset has to change only
	 * if the log time goes back, or jumps ahead by more than one step. */
	if (directory->level < RETENTION_LEVEL ||
	    (log_ms >= last_ms && log_ms - last_ms <= RETENTION_STEP_MS))
		return ERR_OK;

	enum err err = read_clock(&directory->writer, last_ms, &last);
	uint64_t offset_ms = (uint64_t)retention_step(last, log_ms).now_ms - (uint64_t)log_ms;
	if (err != ERR_OK)
		return err;

	return table_setting_write_numbers(directory, SETTING_RETENTION_OFFSET, &offset_ms, 1);
}

enum err retention_get_now(struct directory *directory, int64_t *now_ms)
{
	struct retention_time time = { 0, 0 };
	enum err err = read_clock(&directory->writer, directory->state.time_ms, &time);
	*now_ms = time.now_ms;
	return err;
}
