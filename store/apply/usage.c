/* Applies the event with which a node adds records to the audit trail: its counts of the uses of
 * keys, and its records of changes that it has made outside the log.
 *
 * A node that was cut off may propose an event again after its request id has been pruned. To
 * recognise such a repeat, a setting for each node stores the batch and number of its last
 * event. */
#include "common/base/array.h"
#include "store/event.h"
#include "store/object/destroyed_private.h"
#include "store/object/history.h"
#include "store/parts.h"

#define CLOCKS_APART_MS 60000

static bool is_well_formed(const Craton__UsageCounted *event)
{
	for (size_t i = 0; i < event->n_sums; i++)
		if (!event->sums[i]->record || !audit_chain_name(event->sums[i]->record->chain))
			return false;
	return true;
}

/* Sets *is_applied if `event` was applied before. The setting named `setting` stores the batch id
 * (`run`) and the number of the last event applied for the proposing node. `event` is a repeat if
 * it has that batch id, and that number or a lower one. */
static enum err find_event(struct directory *directory, const char *setting,
                           const Craton__UsageCounted *event, bool *is_applied)
{
	struct buf mark;
	buf_init(&mark, SETTING_SIZE_MAX);

	enum err err = setting_read(&directory->writer, setting, &mark);
	struct cursor cursor = cursor_over(mark.data, mark.size);
	*is_applied = err == ERR_OK && cursor_u64(&cursor) == event->run &&
	              cursor_u64(&cursor) >= event->number;

	buf_finish(&mark);
	return err == ERR_NOT_FOUND ? ERR_OK : err;
}

/* Returns a time that a node has reported, or the log entry's time if the reported one is more than
 * CLOCKS_APART_MS ahead of it. A last use that is dated in the future would keep all later uses of
 * the object from being recorded. */
static int64_t bound_time(const struct directory *directory, int64_t time_ms)
{
	return time_ms <= 0 || time_ms - CLOCKS_APART_MS <= directory->now_ms ? time_ms
	                                                                      : directory->now_ms;
}

static enum err apply_sum(struct directory *directory, char *node, const Craton__UsageSum *sum)
{
	Craton__AuditRecord record = *sum->record;
	struct id object;
	record.node = node;
	record.time_ms = bound_time(directory, record.time_ms);

	enum err err = sum->is_use_only ? ERR_OK : audit_append(directory, &record);
	if (err != ERR_OK || sum->used_ms <= 0 ||
	    !id_from_bytes(&object, record.object.data, record.object.len))
		return err;

	return history_note_use(directory, record.slot, &object,
	                        bound_time(directory, sum->used_ms), record.client, record.action);
}

static enum err apply_usage_counted(struct directory *directory, const Craton__Event *event,
                                    struct request_record *record)
{
	const Craton__UsageCounted *change = event->usage_counted;
	bool is_applied;

	if (directory->level < AUDIT_LEVEL || !is_well_formed(change))
		return ERR_OK;

	record->outcome = OUTCOME_DONE;
	struct setting_name setting = setting_name_member(SETTING_USAGE, change->node_id);
	enum err err = find_event(directory, setting.text, change, &is_applied);
	if (err != ERR_OK || is_applied)
		return err;

	for (size_t i = 0; err == ERR_OK && i < change->n_sums; i++)
		err = apply_sum(directory, change->node, change->sums[i]);
	if (err == ERR_OK)
		err = held_note_uses(directory, change);

	uint64_t mark[] = { change->run, change->number };
	return err == ERR_OK
	               ? table_setting_write_numbers(directory, setting.text, mark, COUNT(mark))
	               : err;
}

const struct event_kind event_usage_counted = { apply_usage_counted, NULL, NULL,
	                                        EVENT_REVOKES_NOTHING };
