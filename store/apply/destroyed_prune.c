/* Removes destroyed objects and slots from the directory for good, when their grace period has
 * ended or when root purges them. One log entry removes at most DESTROYED_PRUNE_MAX rows. */
#include "store/event.h"
#include "store/object/destroyed_private.h"

struct pruning {
	struct directory *directory;
	bool is_purge;
	unsigned left; /* the number of rows that this log entry may still remove */
};

/* Deletes the objects of a destroyed slot, at most pruning->left of them, and adds their number and
 * sizes to `freed`. *is_empty becomes true if it finds that no object is left. */
static enum err empty_shelf(struct pruning *pruning, const Craton__Destroyed *destroyed,
                            struct slot_usage *freed, bool *is_empty)
{
	enum err err = ERR_OK;
	for (uint64_t size;
	     pruning->left &&
	     (err = shelf_remove_object(pruning->directory, destroyed->shelf, &size)) == ERR_OK;
	     pruning->left--) {
		freed->objects++;
		freed->bytes += size;
	}

	*is_empty = err == ERR_NOT_FOUND;
	return *is_empty ? ERR_OK : err;
}

/* Updates the row of a destroyed slot after only some of its objects (`freed`) were deleted. The
 * row's expiry time becomes DESTROYED_PURGED, so that the incomplete slot can never be undeleted.
 * An ordinary time in the past would not do, because restoring a backup postpones those times. */
static enum err note_rest(struct directory *directory, Craton__Destroyed *destroyed,
                          struct slot_usage freed)
{
	struct slot_usage rest =
		quota_subtract((struct slot_usage){ destroyed->objects, destroyed->bytes }, freed);
	destroyed->objects = rest.objects;
	destroyed->bytes = rest.bytes;
	destroyed->expires_ms = DESTROYED_PURGED;
	return table_destroyed_change(directory, destroyed);
}

static enum err remove_contents(struct pruning *pruning, Craton__Destroyed *destroyed)
{
	struct slot_usage freed = { 0, 0 };
	bool is_empty = true;
	enum err err = ERR_OK;

	if (destroyed->object)
		freed = (struct slot_usage){ destroyed->objects, destroyed->bytes };
	else
		err = empty_shelf(pruning, destroyed, &freed, &is_empty);

	if (err == ERR_OK)
		err = quota_release(pruning->directory, destroyed->slot, freed);
	if (err != ERR_OK)
		return err;

	if (!is_empty)
		return note_rest(pruning->directory, destroyed, freed);
	pruning->left--;
	return table_destroyed_remove(pruning->directory, destroyed->number);
}

static enum err prune_row(struct pruning *pruning, uint64_t number)
{
	Craton__Destroyed *destroyed;
	enum err err = destroyed_read(&pruning->directory->writer, number, &destroyed);
	if (err == ERR_OK && destroyed->expires_ms != DESTROYED_PURGED)
		err = destroyed_record(pruning->directory, destroyed,
		                       pruning->is_purge ? "purge" : "expire", !pruning->is_purge);
	if (err == ERR_OK)
		err = held_end(pruning->directory, destroyed);
	if (err == ERR_OK)
		err = remove_contents(pruning, destroyed);

	craton__destroyed__free_unpacked(destroyed, NULL);
	return err;
}

static enum err hold_row(struct pruning *pruning, uint64_t number)
{
	Craton__Destroyed *destroyed;
	enum err err = destroyed_read(&pruning->directory->writer, number, &destroyed);
	if (err == ERR_OK)
		err = held_begin(pruning->directory, destroyed, DESTROYED_AWAITS_MEMBER);

	craton__destroyed__free_unpacked(destroyed, NULL);
	pruning->left--;
	return err;
}

/* Prunes the rows whose period has ended, or holds them if a member has not confirmed them. */
static enum err expire_due(struct pruning *pruning, const struct grace *grace)
{
	struct database *writer = &pruning->directory->writer;
	struct number_query first = { .statement = DESTROYED_FIRST_DUE };
	uint64_t confirmed;

	enum err err = partition_read_confirmed(writer, &confirmed);
	while (err == ERR_OK && pruning->left &&
	       (err = destroyed_query(writer, &first)) == ERR_OK) {
		uint64_t number = first.results[0];
		int64_t expires_ms = (int64_t)first.results[1];
		if (grace_get_end_ms(grace, expires_ms) > grace->now_ms)
			break;

		if (number > confirmed && expires_ms != DESTROYED_PURGED)
			err = hold_row(pruning, number);
		else
			err = prune_row(pruning, number);
	}
	return err == ERR_NOT_FOUND ? ERR_OK : err;
}

/* Prunes the held rows that all members have confirmed by now. */
static enum err expire_released(struct pruning *pruning)
{
	enum err err = ERR_OK;
	uint64_t number;
	while (err == ERR_OK && pruning->left &&
	       (err = partition_find_released(&pruning->directory->writer, &number)) == ERR_OK)
		err = prune_row(pruning, number);
	return err == ERR_NOT_FOUND ? ERR_OK : err;
}

static enum err apply_tick(struct directory *directory, const Craton__Event *event,
                           struct request_record *record)
{
	(void)event;
	struct pruning pruning = { directory, false, DESTROYED_PRUNE_MAX };
	struct grace grace;

	if (directory->level < RETENTION_LEVEL)
		return ERR_OK;

	record->outcome = OUTCOME_DONE;
	enum err err = grace_get(directory, &grace);
	if (err == ERR_OK && grace.now_ms >= grace.longer_end_ms)
		err = grace_end_longer(directory, &grace);

	if (err == ERR_OK)
		err = expire_due(&pruning, &grace);
	if (err == ERR_OK && grace.now_ms >= grace.hold_ms)
		err = expire_released(&pruning);
	return err;
}

const struct event_kind event_tick = { apply_tick, NULL, NULL, EVENT_REVOKES_NOTHING };

static enum err end_longer_period(struct directory *directory)
{
	struct grace grace;
	enum err err = grace_get(directory, &grace);
	if (err != ERR_OK || grace_get_period_ms(&grace) == grace.setting_ms)
		return err;

	err = audit_append_change(directory,
	                          &(struct audit_change){ .action = "cluster.purge",
	                                                  .label = "keep-destroyed",
	                                                  .detail = "earlier period ended" });
	return err == ERR_OK ? grace_end_longer(directory, &grace) : err;
}

static enum err apply_purge(struct directory *directory, const Craton__Event *event,
                            struct request_record *record)
{
	const Craton__Purge *change = event->purge;
	struct pruning pruning = { directory, true, DESTROYED_PRUNE_MAX };
	uint64_t number;

	if (directory->level < DESTROYED_LEVEL)
		return ERR_OK;

	record->outcome = OUTCOME_DONE;
	enum err err = change->ends_longer_period ? end_longer_period(directory) : ERR_OK;
	while (err == ERR_OK && pruning.left &&
	       (err = destroyed_find_purged(&directory->writer, change, &number)) == ERR_OK)
		err = prune_row(&pruning, number);
	return err == ERR_NOT_FOUND ? ERR_OK : err;
}

const struct event_kind event_purge = { apply_purge, NULL, NULL, EVENT_MAY_REVOKE };
