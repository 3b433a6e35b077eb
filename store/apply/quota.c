/* A slot's quota and its other limits: counting the slot's objects and bytes, and applying the
 * event that sets the limits. */
#include "store/apply/quota.h"
#include "store/event.h"
#include "store/object/destroyed_private.h"
#include "store/slot/choices.h"

bool quota_is_set(const struct slot_limits *limits)
{
	return limits->objects_max || limits->bytes_max;
}

static bool fits_limit(uint64_t used, uint64_t added, uint64_t limit)
{
	return !limit || !added || (used <= limit && added <= limit - used);
}

bool quota_admits(const struct slot_record *slot, struct slot_usage added)
{
	return fits_limit(slot->usage.objects, added.objects, slot->limits.objects_max) &&
	       fits_limit(slot->usage.bytes, added.bytes, slot->limits.bytes_max);
}

struct slot_usage quota_measure(Craton__Object *const *objects, size_t count)
{
	struct slot_usage usage = { .objects = count };
	for (size_t i = 0; i < count; i++)
		usage.bytes += craton__object__get_packed_size(objects[i]);
	return usage;
}

static uint64_t subtract_to_zero(uint64_t from, uint64_t number)
{
	return from > number ? from - number : 0;
}

struct slot_usage quota_subtract(struct slot_usage from, struct slot_usage usage)
{
	return (struct slot_usage){ subtract_to_zero(from.objects, usage.objects),
		                    subtract_to_zero(from.bytes, usage.bytes) };
}

/* Reads the usage of one object, or of the whole slot if `id` is NULL. */
static enum err read_usage(struct directory *directory, uint32_t slot, const struct id *id,
                           struct slot_usage *out)
{
	struct database *writer = &directory->writer;
	sqlite3_stmt *statement;
	if (id)
		statement = DATABASE_BIND(writer, OBJECT_USAGE, SQL_INT(slot), SQL_ID(id));
	else
		statement = DATABASE_BIND(writer, OBJECTS_USAGE, SQL_INT(slot));

	enum err err = database_step(writer, statement);
	if (err == ERR_OK)
		*out = (struct slot_usage){ column_u64(statement, 0), column_u64(statement, 1) };
	sqlite3_reset(statement);
	return err;
}

enum err quota_charge(struct directory *directory, uint32_t slot_id, const struct id *replaced,
                      struct slot_usage stored, struct request_record *record)
{
	struct slot_record slot;
	enum err err = table_slot_read(directory, slot_id, &slot);
	if (err != ERR_OK || !quota_is_set(&slot.limits))
		return err == ERR_NOT_FOUND ? ERR_OK : err;

	struct slot_usage freed = { 0, 0 };
	if (replaced) {
		err = read_usage(directory, slot_id, replaced, &freed);
		if (err != ERR_OK)
			return err;
	}

	if (!quota_admits(&slot, quota_subtract(stored, freed))) {
		record->outcome = OUTCOME_OVER_QUOTA;
		return ERR_OK;
	}

	slot.usage = quota_subtract(slot.usage, freed);
	slot.usage.objects += stored.objects;
	slot.usage.bytes += stored.bytes;
	return table_slot_change(directory, &slot, NULL);
}

enum err quota_release(struct directory *directory, uint32_t slot_id, struct slot_usage freed)
{
	struct slot_record slot;
	enum err err = table_slot_read(directory, slot_id, &slot);
	if (err != ERR_OK || !quota_is_set(&slot.limits))
		return err == ERR_NOT_FOUND ? ERR_OK : err;

	slot.usage = quota_subtract(slot.usage, freed);
	return table_slot_change(directory, &slot, NULL);
}

enum err quota_recount(struct directory *directory, struct slot_record *slot)
{
	struct number_query kept = { .statement = DESTROYED_USAGE, .arguments = { slot->slot } };
	slot->usage = (struct slot_usage){ 0, 0 };
	if (!quota_is_set(&slot->limits))
		return ERR_OK;

	enum err err = read_usage(directory, slot->slot, NULL, &slot->usage);
	if (err == ERR_OK && directory->level >= DESTROYED_LEVEL)
		err = destroyed_query(&directory->writer, &kept);

	slot->usage.objects += kept.results[0];
	slot->usage.bytes += kept.results[1];
	return err;
}

static enum err apply_slot_set(struct directory *directory, const Craton__Event *event,
                               struct request_record *record)
{
	const Craton__SlotSet *change = event->slot_set;
	struct slot_record slot;
	if (directory->level < QUOTA_LEVEL)
		return ERR_OK;

	enum err err = slot_find(directory, change->slot, 0, &slot, record);
	if (record->outcome != OUTCOME_DONE)
		return err;

	bool was_counted = quota_is_set(&slot.limits);
	slot_limits_change(directory, change, &slot.limits);

	/* The version gate has opened between a slot's creation and its limits. */
	if (event->source && !*event->source->client)
		slot_limits_note_choice(directory, CRATON__SLOT_CHOICE__CHOSEN_ACCESS,
		                        &slot.limits);

	/* A slot's usage is counted only while it has a quota. So count it when a quota is first
	 * set, and clear it when the quota is removed. */
	if (!was_counted || !quota_is_set(&slot.limits))
		err = quota_recount(directory, &slot);
	if (err != ERR_OK)
		return err;

	return table_slot_change(directory, &slot, NULL);
}

static const char *name_login(const struct directory *directory, const Craton__SlotSet *change)
{
	if (!change->requires_login)
		return "no";
	if (change->spares_session_objects && directory->level >= SLOT_DEFAULTS_LEVEL)
		return "token-objects";
	return "yes";
}

void audit_describe_limits(struct event_record *record, const Craton__SlotSet *change)
{
	if (change->sets_objects_max)
		audit_detail_add(&record->detail, " objects-max=%" PRIu64, change->objects_max);
	if (change->sets_bytes_max)
		audit_detail_add(&record->detail, " bytes-max=%" PRIu64, change->bytes_max);
	if (change->sets_requires_login)
		audit_detail_add(&record->detail, " requires-login=%s",
		                 name_login(record->directory, change));
	if (change->sets_refuses_software_keys && record->directory->level >= RESIDENT_LEVEL)
		audit_detail_add(&record->detail, " software-keys=%s",
		                 change->refuses_software_keys ? "refuse" : "allow");
	if (change->sets_refuses_copying && record->directory->level >= COPYING_LEVEL)
		audit_detail_add(&record->detail, " copying-mechanisms=%s",
		                 change->refuses_copying ? "refuse" : "allow");
}

static enum err record_limits(struct event_record *record, const Craton__Event *event)
{
	audit_describe_limits(record, event->slot_set);
	return audit_record_slot(record, "slot.set");
}

const struct event_kind event_slot_set = { apply_slot_set, NULL, record_limits, EVENT_MAY_REVOKE };
