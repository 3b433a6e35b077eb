/* Chooses the id of a new slot, and keeps the labels of slots unique. Applications find a slot by
 * its id or its label, so neither may ever lead them to a different slot. */
#include "store/parts.h"
#include "store/transfer/refounding.h"
#include <string.h>

/* The start of the range from which new slots get their ids after the cluster was restored or
 * recovered. It is far above the ids from before, which count from 1. The range ends some way below
 * INT32_MAX, the highest id that craton.conf and Java accept. */
#define ERA_SLOT_FIRST 100000000u

/* The size of the range that begins at ERA_SLOT_FIRST. Each restore or recovery begins an era,
 * whose number modulo this size selects its first slot id. The size is a prime, so that two eras
 * whose numbers differ by a round number do not start at the same id. */
#define ERA_SLOT_SPAN 1999999973u

typedef void slot_visitor(void *context, const struct slot_record *slot);

/* Calls `visit` for each slot in the order of their ids, including the slots that were removed. */
static enum err visit_slots(struct database *database, slot_visitor *visit, void *context)
{
	struct slot_record slot;
	sqlite3_stmt *statement = database_statement(database, SLOTS_ALL);

	enum err err = database_step(database, statement);
	while (err == ERR_OK && slot_unpack_row(statement, &slot, NULL)) {
		visit(context, &slot);
		err = database_step(database, statement);
	}
	sqlite3_reset(statement);

	if (err == ERR_OK) /* a row could not be unpacked */
		return ERR_NO_MEMORY;
	return err == ERR_NOT_FOUND ? ERR_OK : err;
}

/* ---- ids */

static void skip_used_id(void *context, const struct slot_record *slot)
{
	uint32_t *id = context;
	*id += slot->slot == *id;
}

/* Chooses the id for a new slot, normally the highest id plus 1. But a restore loses the slots that
 * were created after the backup, and applications may still hold their ids, in sessions and in
 * session objects. So each era (the time after one restore or recovery) counts from its own
 * starting point, derived from the era's number. An id has too few bits to contain that number
 * itself. Two eras with 10 new slots each overlap with a chance of 1 in 100 million. */
enum err table_slot_next(struct directory *directory, uint32_t *id)
{
	uint64_t era = directory_era(directory);
	if (era == 0 || directory->level < NUMBERS_LEVEL) {
		enum err err = table_slot_last(directory, id);
		++*id;
		return err;
	}

	*id = ERA_SLOT_FIRST + (uint32_t)(era % ERA_SLOT_SPAN);
	return visit_slots(&directory->writer, skip_used_id, id);
}

/* ---- labels */

static size_t measure_label(const char *label)
{
	size_t size = strlen(label);
	while (size && label[size - 1] == ' ')
		size--;
	return size;
}

bool slot_label_equal(const char *a, const char *b)
{
	size_t size = measure_label(a);
	return size == measure_label(b) && memcmp(a, b, size) == 0;
}

struct slot_label_search {
	uint32_t except;
	const char *label;
	bool is_found;
};

static void match_label(void *context, const struct slot_record *slot)
{
	struct slot_label_search *search = context;
	if (slot->slot != search->except && slot_label_equal(slot->label, search->label))
		search->is_found = true;
}

/* Sets *is_taken if a slot other than `except` has this `label`. A blank label never counts as
 * taken. Removed slots have a blank label, so they match nothing. */
enum err slot_label_find(struct database *database, uint32_t except, const char *label,
                         bool *is_taken)
{
	struct slot_label_search search = { except, label, false };
	enum err err = measure_label(label) ? visit_slots(database, match_label, &search) : ERR_OK;
	*is_taken = search.is_found;
	return err;
}
