/* Holds destroyed objects and slots beyond their grace period (store/object/partition.h). */
#include "common/base/array.h"
#include "common/cryptoki/key/key_state.h"
#include "common/messages/bytes.h"
#include "store/object/destroyed_private.h"
#include <stdlib.h>

enum err held_begin(struct directory *directory, Craton__Destroyed *destroyed, int64_t reason)
{
	struct slot_usage usage = { destroyed->objects, destroyed->bytes };
	enum err err = ERR_OK;
	if (!destroyed_is_held(destroyed))
		err = quota_release(directory, destroyed->slot, usage);

	destroyed->expires_ms = reason;
	return err == ERR_OK ? table_destroyed_change(directory, destroyed) : err;
}

enum err held_end(struct directory *directory, const Craton__Destroyed *destroyed)
{
	struct slot_record slot;
	if (!destroyed_is_held(destroyed))
		return ERR_OK;

	enum err err = table_slot_read(directory, destroyed->slot, &slot);
	if (err != ERR_OK || !quota_is_set(&slot.limits))
		return err == ERR_NOT_FOUND ? ERR_OK : err;

	slot.usage.objects += destroyed->objects;
	slot.usage.bytes += destroyed->bytes;
	return table_slot_change(directory, &slot, nullptr);
}

/* ---- Uses after the destruction */

/* A member's report of the uses that it made while it was out of contact. */
struct late_report {
	struct directory *directory;
	const Craton__UsageCounted *event;

	/* The member had applied all destructions up to this index before those uses. */
	uint64_t confirmed;

	/* The sums of such uses whose objects do not exist any more. */
	const Craton__UsageSum **sums;
	size_t count;

	/* A public key that was used, while its private key is searched for. */
	const Craton__Destroyed *public_key;
};

typedef enum err late_visitor(struct late_report *report, Craton__Destroyed *destroyed);

/* Visits the destructions that the member has not confirmed, and that are not held for a use. */
static enum err visit_unconfirmed(struct late_report *report, late_visitor *visit)
{
	struct database *writer = &report->directory->writer;
	struct number_query next = { .statement = DESTROYED_BETWEEN,
		                     .arguments = { report->confirmed + 1, INT64_MAX } };
	enum err err = ERR_OK;

	while (err == ERR_OK && (err = destroyed_query(writer, &next)) == ERR_OK) {
		Craton__Destroyed *destroyed;
		next.arguments[0] = next.results[0] + 1;

		err = destroyed_read(writer, next.results[0], &destroyed);
		if (err == ERR_OK && destroyed->expires_ms != DESTROYED_PURGED &&
		    destroyed->expires_ms != DESTROYED_AWAITS_OWNER)
			err = visit(report, destroyed);
		craton__destroyed__free_unpacked(destroyed, nullptr);
	}
	return err == ERR_NOT_FOUND ? ERR_OK : err;
}

static enum err hold_for_owner(struct late_report *report, const Craton__Destroyed *destroyed)
{
	Craton__Destroyed held = *destroyed;
	held.used_by = report->event->node;
	return held_begin(report->directory, &held, DESTROYED_AWAITS_OWNER);
}

/* Returns the attribute that the halves of a pair share, if `destroyed` is a key of this class. */
static const Craton__Attribute *find_link(const Craton__Destroyed *destroyed, CK_OBJECT_CLASS class)
{
	if (!destroyed->object)
		return nullptr;

	struct attribute_list key = object_list(destroyed->object);
	return attribute_list_ulong(&key, CKA_CLASS, CKO_DATA) == class ? key_find_link(&key)
	                                                                : nullptr;
}

static enum err hold_if_private_half(struct late_report *report, Craton__Destroyed *destroyed)
{
	const Craton__Attribute *wanted = find_link(report->public_key, CKO_PUBLIC_KEY);
	const Craton__Attribute *link = find_link(destroyed, CKO_PRIVATE_KEY);

	bool is_half = link && destroyed->slot == report->public_key->slot &&
	               link->type == wanted->type &&
	               bytes_equal(bytes_of_field(link->value), bytes_of_field(wanted->value));
	return is_half ? hold_for_owner(report, destroyed) : ERR_OK;
}

/* The member's clock may be wrong, so only the use's age is taken from it. */
static int64_t convert_time(const struct late_report *report, const Craton__UsageSum *sum)
{
	int64_t sent_ms = report->event->sent_ms;
	int64_t age_ms = sent_ms > sum->cut_off_ms ? sent_ms - sum->cut_off_ms : 0;
	return report->directory->state.time_ms - age_ms;
}

/* A destroyed slot stands for all its objects. */
static bool was_used_since(const struct late_report *report, const Craton__Destroyed *destroyed)
{
	for (size_t i = 0; i < report->count; i++) {
		const Craton__AuditRecord *use = report->sums[i]->record;
		if (use->slot != destroyed->slot ||
		    convert_time(report, report->sums[i]) < destroyed->destroyed_ms)
			continue;

		if (!destroyed->object ||
		    bytes_equal(bytes_of_field(use->object), bytes_of_field(destroyed->object->id)))
			return true;
	}
	return false;
}

static enum err hold_if_used(struct late_report *report, Craton__Destroyed *destroyed)
{
	if (!was_used_since(report, destroyed))
		return ERR_OK;

	enum err err = hold_for_owner(report, destroyed);
	if (err != ERR_OK || !find_link(destroyed, CKO_PUBLIC_KEY))
		return err;

	/* Only the private key opens what a public key has encrypted. */
	report->public_key = destroyed;
	return visit_unconfirmed(report, hold_if_private_half);
}

/* Adds `sum` to the report if it is a use without contact, and its object is gone. */
static enum err add_if_late(struct late_report *report, const Craton__UsageSum *sum)
{
	const Craton__AuditRecord *use = sum->record;
	struct slot_record slot;
	struct id id;
	uint64_t version;
	if (sum->cut_off_ms <= 0 || !id_from_bytes(&id, use->object.data, use->object.len))
		return ERR_OK;

	enum err err = table_slot_read(report->directory, use->slot, &slot);
	if (err == ERR_OK)
		err = table_object_find(report->directory, use->slot, &id, &version);
	if (err != ERR_NOT_FOUND)
		return err;

	return ARRAY_APPEND(report->sums, report->count, sum) ? ERR_OK : ERR_NO_MEMORY;
}

enum err held_note_uses(struct directory *directory, const Craton__UsageCounted *event)
{
	struct late_report report = { .directory = directory, .event = event };
	enum err err = ERR_OK;
	if (directory->level < SAFE_GRACE_LEVEL)
		return ERR_OK;

	for (size_t i = 0; err == ERR_OK && i < event->n_sums; i++)
		err = add_if_late(&report, event->sums[i]);

	if (err == ERR_OK && report.count)
		err = partition_read_member(&directory->writer, event->node_id, &report.confirmed);
	if (err == ERR_OK && report.count)
		err = visit_unconfirmed(&report, hold_if_used);

	free(report.sums);
	return err;
}
