/* Searches and reads the objects of either token, and computes their hashes. */
#include "common/base/array.h"
#include "tools/cli/key/import/neighbours.h"
#include "tools/cli/key/move/move_private.h"
#include "tools/cli/key/transfer/other_token.h"
#include "common/naming/naming.h"
#include <stdlib.h>
#include <string.h>

/* The most attributes in a search, including CKA_TOKEN. */
#define SEARCH_SIZE_MAX 6

static struct move_objects *get_objects(struct move *move, const struct key_session *side)
{
	return side == move->source ? &move->objects : &move->existing;
}

static enum err report_too_many(struct move *move, const struct key_session *side)
{
	return complain(
		move->complaint, ERR_TOO_BIG,
		"the move concerns more than %d objects of \"%s\"; move single keys by name",
		MOVE_OBJECTS_MAX, side->slot_label);
}

enum err move_search_objects(struct move *move, const struct key_session *side,
                             const CK_ATTRIBUTE *wanted, size_t count)
{
	struct move_objects *objects = get_objects(move, side);
	CK_ATTRIBUTE template[SEARCH_SIZE_MAX] = { KEY_ATTRIBUTE_BOOL(CKA_TOKEN, true) };
	struct key_handles found;

	for (size_t i = 0; i < count; i++)
		template[i + 1] = wanted[i];
	CK_RV rv = key_slot_find(KEY_SLOT(side), template, count + 1, &found);
	enum err err = other_token_explain_side(side, rv, "cannot be searched", move->complaint);
	if (found.count > MOVE_OBJECTS_MAX)
		err = report_too_many(move, side);

	for (size_t i = 0; err == ERR_OK && i < found.count; i++) {
		struct move_object object = { .handle = found.list[i], .place = objects->count };
		if (!ARRAY_APPEND(objects->list, objects->count, object))
			err = move_report_memory(move);
	}
	free(found.list);
	return err;
}

enum err move_search_value(struct move *move, const struct key_session *side,
                           CK_ATTRIBUTE_TYPE type, struct bytes value)
{
	CK_ATTRIBUTE wanted = { type, value.size ? (void *)value.data : "", value.size };
	return move_search_objects(move, side, &wanted, 1);
}

static int compare_places(const void *first, const void *second)
{
	const struct move_object *a = first, *b = second;
	return (a->place > b->place) - (a->place < b->place);
}

static int compare_handles(const void *first, const void *second)
{
	const struct move_object *a = first, *b = second;
	if (a->handle == b->handle)
		return compare_places(a, b);
	return a->handle < b->handle ? -1 : 1;
}

enum err move_merge_searches(struct move *move, const struct key_session *side)
{
	struct move_objects *objects = get_objects(move, side);
	size_t count = 1;
	if (!objects->count)
		return ERR_OK;

	qsort(objects->list, objects->count, sizeof *objects->list, compare_handles);
	for (size_t i = 1; i < objects->count; i++)
		if (objects->list[i].handle != objects->list[count - 1].handle)
			objects->list[count++] = objects->list[i];

	objects->count = count;
	qsort(objects->list, count, sizeof *objects->list, compare_places);
	for (size_t i = 0; i < count; i++)
		objects->list[i].place = i;
	return count > MOVE_OBJECTS_MAX ? report_too_many(move, side) : ERR_OK;
}

static CK_RV read_object(const struct key_session *side, struct move_object *object)
{
	const struct portable_source source = { side->p11, side->handle, object->handle };
	bool has_unreadable_date = false;

	CK_RV rv = portable_read(&source, &object->attributes, &has_unreadable_date);
	object->is_read = true;
	object->is_extractable = attribute_list_bool(&object->attributes, CKA_EXTRACTABLE, true);
	object->needs_trusted_key = attribute_list_bool(&object->attributes, CKA_WRAP_WITH_TRUSTED,
	                                                false) &&
	                            attribute_list_bool(&object->attributes, CKA_SENSITIVE, true);
	if (has_unreadable_date)
		object->remarks |= REMARK_LOST_DATES;
	if (rv != CKR_OK || !side->craton)
		return rv;

	if (!attribute_list_bool(&object->attributes, CKA_DESTROYABLE, true))
		object->is_resident = key_session_is_resident(side, object->handle);

	if (move_object_get_class(object) != CKO_CERTIFICATE)
		rv = key_slot_detect_kmip(KEY_SLOT(side), object->handle, &object->is_kmip);
	return rv;
}

/* An unreadable object of the target may be a copy, so the move cannot go on without it. */
static enum err check_reading(struct move *move, const struct key_session *side,
                              struct move_object *object, CK_RV rv)
{
	if (side == move->source && rv == CKR_DATA_LEN_RANGE)
		return move_leave_object(move, object, MOVE_UNSUPPORTED,
		                         "it has an attribute of more than 4 MiB");
	if (side == move->source)
		return move_check_code(move, object, side, rv, "does not show the object");

	if (rv != CKR_OBJECT_HANDLE_INVALID && rv != CKR_DATA_LEN_RANGE)
		return other_token_explain_side(side, rv, "does not show one of its objects",
		                                move->complaint);
	attribute_list_finish(&object->attributes);
	return ERR_OK;
}

enum err move_read_objects(struct move *move, const struct key_session *side)
{
	struct move_objects *objects = get_objects(move, side);
	enum err err = move_merge_searches(move, side);

	for (size_t i = 0; err == ERR_OK && i < objects->count; i++) {
		struct move_object *object = &objects->list[i];
		if (object->is_read)
			continue;

		move_show_progress(move, "reading", i, objects->count);
		err = check_reading(move, side, object, read_object(side, object));
	}
	return err;
}

void move_objects_finish(struct move_objects *objects)
{
	for (size_t i = 0; i < objects->count; i++) {
		attribute_list_finish(&objects->list[i].attributes);
		free(objects->list[i].reason);
	}
	free(objects->list);
	*objects = (struct move_objects){ .count = 0 };
}

/* ---- Hashes */

static void hash_values(CK_OBJECT_CLASS class, struct bytes first, struct bytes second,
                        uint8_t out[SHA256_SIZE])
{
	const uint64_t head[] = { class, first.size };
	const struct bytes parts[] = { { head, sizeof head }, first, second };

	sha256(parts, COUNT(parts), out);
}

struct bytes move_object_get_id(const struct move_object *object)
{
	bool is_data = move_object_get_class(object) == CKO_DATA;
	return attribute_list_bytes(&object->attributes, is_data ? CKA_APPLICATION : CKA_ID);
}

struct move_hashes move_hash_name(const struct move_object *object, CK_OBJECT_CLASS class)
{
	const struct bytes nothing = { "", 0 }, id = move_object_get_id(object);
	struct bytes label = attribute_list_bytes(&object->attributes, CKA_LABEL);
	struct move_hashes hashes = object->hashes;

	/* A rotation may have renamed the copy of a master key to "NAME (version N)". */
	if (class == CKO_SECRET_KEY && label.size && id.size && id.size <= KEY_ID_SIZE_MAX) {
		struct key_id version = { .size = id.size };
		memcpy(version.bytes, id.data, id.size);
		label.size = version_label_measure_name(label.data, label.size, &version);
	}

	/* All data objects of an application have its name, which alone identifies none. */
	hash_values(class, label, nothing, hashes.label);
	hash_values(class, id, class == CKO_DATA ? label : nothing, hashes.id);
	return hashes;
}

void move_hash_content(const struct attribute_list *attributes, uint8_t out[SHA256_SIZE])
{
	CK_OBJECT_CLASS class = attribute_list_ulong(attributes, CKA_CLASS, CKO_VENDOR_DEFINED);

	if (class == CKO_DATA || class == CKO_CERTIFICATE) {
		CK_ATTRIBUTE_TYPE name = class == CKO_DATA ? CKA_OBJECT_ID : CKA_SUBJECT;
		hash_values(class, attribute_list_bytes(attributes, name),
		            attribute_list_bytes(attributes, CKA_VALUE), out);
		return;
	}

	struct key_mark mark = neighbours_mark_key(attributes);
	memset(out, 0, SHA256_SIZE);
	if (mark.is_known)
		memcpy(out, mark.hash, SHA256_SIZE);
}

bool move_hash_is_known(const uint8_t hash[SHA256_SIZE])
{
	static const uint8_t unknown[SHA256_SIZE];
	return memcmp(hash, unknown, SHA256_SIZE) != 0;
}
