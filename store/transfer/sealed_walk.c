/* Visits all objects that have a seal (secret contents, wrapped under the domain keys), including
 * destroyed objects. The same code serves for reading them and for converting them to new domain
 * keys, so both always cover the same objects. No query stays open while a row is written. */
#include "store/object/destroyed_private.h"
#include "common/messages/bytes.h"
#include "store/slot/pending_pin.h"
#include "store/transfer/conversion_private.h"
#include <assert.h>
#include <stdlib.h>

struct sealed_walk {
	struct directory *directory;
	struct complaint *complaint;
	uint64_t count;

	/* The conversion that supplies the new seals. It is NULL if the walk only reads, and the
	 * walk then calls `visit` with `context` for each object. */
	const struct conversion *conversion;

	sealed_visitor *visit;
	void *context;
};

/* Passes `object` to the walk's callback. In a conversion, object->sealed is replaced by the new
 * seal. */
static enum err pass_to_callback(struct sealed_walk *walk, Craton__Object *object,
                                 enum sealed_state state)
{
	const struct conversion *conversion = walk->conversion;
	walk->count++;
	if (!conversion)
		return walk->visit(walk->context, object, state, walk->complaint);

	Craton__Sealed *sealed = NULL;
	enum err err = conversion->seal_object(conversion->context, object, state, &sealed,
	                                       walk->complaint);
	if (err != ERR_OK)
		return err;
	if (!sealed)
		return ERR_NO_MEMORY;

	craton__sealed__free_unpacked(object->sealed, NULL);
	object->sealed = sealed;
	return ERR_OK;
}

/* ---- the table `objects` */

/* Reads the first object after *place, and advances *place. *out is NULL after the last object. */
static enum err read_next_object(struct database *database, uint64_t *place, struct object_row *row,
                                 Craton__Object **out)
{
	sqlite3_stmt *statement = DATABASE_BIND(database, INVENTORY_FROM, SQL_INT(*place),
	                                        SQL_INT(0));
	*out = NULL;

	enum err err = database_step(database, statement);
	if (err == ERR_OK && !column_id(statement, 1, &row->id))
		err = ERR_DAMAGED;
	if (err == ERR_OK) {
		*place = column_u64(statement, 0);
		row->slot = (uint32_t)column_u64(statement, 2);
		row->version = column_u64(statement, 4);
		*out = column_unpack(statement, 3, &craton__object__descriptor);
		err = *out ? ERR_OK : ERR_NO_MEMORY;
	}

	sqlite3_reset(statement);
	return err == ERR_NOT_FOUND ? ERR_OK : err;
}

/* Writes `object`, which was just sealed (wrapped) under the new domain keys, to its existing
 * `row`. Unlike table_object_change, this also works for the objects of a destroyed slot that are
 * kept for an undelete, and it adds nothing to the object's history. */
static enum err rewrite_object(struct directory *directory, struct object_row row,
                               const Craton__Object *object)
{
	struct database *writer = &directory->writer;
	ProtobufCBinaryData body;
	if (!wire_pack(&object->base, &body))
		return ERR_NO_MEMORY;

	struct hash hash;
	row.is_private = stored_object_is_private(object);
	row.body = bytes_of_field(body);
	object_row_hash(&directory->key, &row, &hash);
	hash_add(&directory->state.digest, &hash);

	sqlite3_stmt *old = DATABASE_BIND(writer, OBJECT_ROW, SQL_INT(row.slot), SQL_ID(&row.id));
	enum err err = table_subtract_rows(directory, old, 2, NULL);
	if (err == ERR_OK)
		err = DATABASE_RUN(writer, OBJECT_CHANGE, SQL_INT(row.slot), SQL_ID(&row.id),
		                   SQL_INT(row.is_private), SQL_INT(row.version), SQL_HASH(&hash),
		                   SQL_BLOB(body.data, body.len));

	free(body.data);
	return err;
}

static enum err visit_stored_object(struct sealed_walk *walk, const struct object_row *row,
                                    Craton__Object *object)
{
	struct slot_record slot;
	enum err err = table_slot_read(walk->directory, row->slot, &slot);
	if (err == ERR_OK)
		err = pass_to_callback(walk, object, SEALED_LIVE);
	else if (err == ERR_NOT_FOUND)
		err = pass_to_callback(walk, object, SEALED_IN_DESTROYED_SLOT);
	if (err != ERR_OK || !walk->conversion)
		return err;

	return rewrite_object(walk->directory, *row, object);
}

static enum err walk_stored_objects(struct sealed_walk *walk)
{
	uint64_t place = 0;
	enum err err = ERR_OK;
	while (err == ERR_OK) {
		struct object_row row = { .slot = 0 };
		Craton__Object *object;
		err = read_next_object(&walk->directory->writer, &place, &row, &object);
		if (!object)
			break;

		if (object->sealed)
			err = visit_stored_object(walk, &row, object);
		craton__object__free_unpacked(object, NULL);
	}
	return err;
}

/* ---- the table `destroyed` */

static enum err visit_destroyed_object(struct sealed_walk *walk, Craton__Destroyed *destroyed)
{
	if (!destroyed->object->sealed)
		return ERR_OK;

	enum err err = pass_to_callback(walk, destroyed->object, SEALED_DESTROYED);
	if (err != ERR_OK || !walk->conversion)
		return err;

	destroyed->bytes = quota_measure(&destroyed->object, 1).bytes;
	return table_destroyed_change(walk->directory, destroyed);
}

static enum err pack_without_pins(const ProtobufCBinaryData *slot_state, struct buf *out)
{
	struct slot_record slot;
	struct slot_access access;
	enum err err = ERR_NO_MEMORY;
	if (slot_unpack(slot_state->data, slot_state->len, &slot, &access)) {
		pin_make_pending(&slot.so);
		pin_make_pending(&slot.user);
		err = slot_pack(&slot, &access, out);
	}

	slot_access_finish(&access);
	return err;
}

/* Removes the old PIN verifiers from a destroyed slot, and counts the bytes of its objects again.
 * They are sealed (wrapped) under the new domain keys by now, which may have changed their
 * sizes. */
static enum err convert_destroyed_slot(struct directory *directory, Craton__Destroyed destroyed)
{
	struct number_query usage = { .statement = OBJECTS_USAGE,
		                      .arguments = { destroyed.shelf } };
	struct buf state;
	buf_init(&state, SETTING_SIZE_MAX);

	enum err err = destroyed_query(&directory->writer, &usage);
	if (err == ERR_OK)
		err = pack_without_pins(&destroyed.slot_state, &state);

	destroyed.bytes = usage.results[1];
	destroyed.slot_state = (ProtobufCBinaryData){ state.size, state.data };
	if (err == ERR_OK)
		err = table_destroyed_change(directory, &destroyed);

	buf_finish(&state);
	return err;
}

static enum err visit_destroyed_row(struct sealed_walk *walk, uint64_t number)
{
	Craton__Destroyed *destroyed;
	enum err err = destroyed_read(&walk->directory->writer, number, &destroyed);
	if (err != ERR_OK)
		return err;

	if (destroyed->object)
		err = visit_destroyed_object(walk, destroyed);
	else if (walk->conversion)
		err = convert_destroyed_slot(walk->directory, *destroyed);

	craton__destroyed__free_unpacked(destroyed, NULL);
	return err;
}

static enum err walk_destroyed_rows(struct sealed_walk *walk)
{
	struct number_query next = { .statement = DESTROYED_BETWEEN,
		                     .arguments = { 0, INT64_MAX } };
	enum err err = ERR_OK;
	while (err == ERR_OK) {
		err = destroyed_query(&walk->directory->writer, &next);
		if (err == ERR_NOT_FOUND)
			return ERR_OK;

		if (err == ERR_OK)
			err = visit_destroyed_row(walk, next.results[0]);
		next.arguments[0] = next.results[0] + 1;
	}
	return err;
}

/* ---- the uses of the walk */

static enum err walk_both_tables(struct sealed_walk *walk)
{
	enum err err = walk_stored_objects(walk);
	if (err == ERR_OK && walk->directory->level >= DESTROYED_LEVEL)
		err = walk_destroyed_rows(walk);
	return err;
}

enum err conversion_replace_seals(struct directory *directory, const struct conversion *conversion,
                                  uint64_t *count, struct complaint *complaint)
{
	assert(conversion);
	struct sealed_walk walk = { directory, complaint, .conversion = conversion };
	enum err err = walk_both_tables(&walk);
	*count = walk.count;
	return err;
}

enum err directory_visit_sealed(struct directory *directory, sealed_visitor *visit, void *context,
                                struct complaint *complaint)
{
	struct complaint reason = { "" };
	struct sealed_walk walk = { directory, &reason, .visit = visit, .context = context };
	enum err err = walk_both_tables(&walk);
	if (err == ERR_OK)
		return ERR_OK;

	if (*reason.text)
		return complain(complaint, err, "%s", reason.text);
	return complain(complaint, err, "%s can't be read (%s)", directory->path, err_name(err));
}

static enum err count_sealed_object(void *context, const Craton__Object *object,
                                    enum sealed_state state, struct complaint *complaint)
{
	struct sealed_counts *counts = context;
	(void)object;
	(void)complaint;

	counts->total++;
	counts->by_state[state]++;
	return ERR_OK;
}

enum err directory_count_sealed(struct directory *directory, struct sealed_counts *out,
                                struct complaint *complaint)
{
	*out = (struct sealed_counts){ .total = 0 };
	return directory_visit_sealed(directory, count_sealed_object, out, complaint);
}
