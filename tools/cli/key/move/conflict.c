/*
 * Keeps a move from making a name in the target ambiguous. A rival is an object of the target that
 * is no copy, and has the class and the label or id of an object that is about to move.
 */
#include "common/messages/bytes.h"
#include "common/pki/key_name.h"
#include "tools/cli/key/move/move_private.h"
#include <stdlib.h>

enum name_clash { CLASH_NONE, CLASH_LABEL, CLASH_ID, CLASH_BOTH };

/* `labels` and `ids` omit the namesakes of the source's objects, which add no ambiguity. */
struct rival_indexes {
	struct move_index names, labels, ids;
};

struct conflict_search {
	struct move *move;
	struct move_index originals, undecided;
	struct rival_indexes rivals;
};

static bool is_rival(const struct move_object *object)
{
	return !object->is_matched;
}

static bool is_foreign_rival(const struct move_object *object)
{
	return is_rival(object) && !object->is_namesake;
}

static bool is_undecided_rival(const struct move_object *object)
{
	return is_rival(object) && object->is_undecided;
}

static bool is_in_conflict(const struct move_object *object)
{
	return object->outcome == MOVE_CONFLICT;
}

static bool index_rivals(const struct move_objects *objects, move_filter *any, move_filter *foreign,
                         struct rival_indexes *out)
{
	return move_index_build(objects, any, BY_NAME, &out->names) &&
	       move_index_build(objects, foreign, BY_LABEL, &out->labels) &&
	       move_index_build(objects, foreign, BY_ID, &out->ids);
}

static void free_rivals(struct rival_indexes *rivals)
{
	free(rivals->names.list);
	free(rivals->labels.list);
	free(rivals->ids.list);
}

static enum name_clash find_clash(const struct rival_indexes *rivals,
                                  const struct move_object *object, CK_OBJECT_CLASS class)
{
	struct move_hashes hashes = move_hash_name(object, class);
	bool has_label = attribute_list_bytes(&object->attributes, CKA_LABEL).size > 0;
	bool has_id = move_object_get_id(object).size > 0;
	bool has_twin = class == move_object_get_class(object) &&
	                move_index_find(&rivals->names, BY_NAME, &hashes).count;

	/* A program finds a key without a name by its value, but such data only by its class. */
	if (has_twin && (has_label || has_id || class == CKO_DATA))
		return has_label ? CLASH_BOTH : CLASH_ID;
	if (has_id && move_index_find(&rivals->ids, BY_ID, &hashes).count)
		return CLASH_ID;
	if (has_label && move_index_find(&rivals->labels, BY_LABEL, &hashes).count)
		return CLASH_LABEL;
	return CLASH_NONE;
}

/* Java opens no slot in which two secret keys have one label, so only private keys qualify. */
static bool may_share_label(const struct conflict_search *search, const struct move_object *key)
{
	enum move_sharing sharing = search->move->sharing;
	if (sharing == SHARING_NEVER || move_object_get_class(key) != CKO_PRIVATE_KEY ||
	    !move_object_get_id(key).size)
		return false;

	return sharing == SHARING_LABELS ||
	       move_index_find(&search->originals, BY_LABEL, &key->hashes).count > 1 ||
	       move_index_find(&search->rivals.labels, BY_LABEL, &key->hashes).count > 1;
}

static enum name_clash find_obstacle(const struct conflict_search *search,
                                     const struct move_object *object)
{
	CK_OBJECT_CLASS class = move_object_get_class(object);
	if (search->move->sharing == SHARING_ALWAYS)
		return CLASH_NONE;
	if (class == CKO_DATA)
		return find_clash(&search->rivals, object, class);
	if (!portable_is_wrapped(&object->attributes))
		return CLASH_NONE;

	enum name_clash clash = find_clash(&search->rivals, object, class);
	if (clash > CLASH_LABEL || (clash == CLASH_LABEL && !may_share_label(search, object)))
		return clash;

	/* Java and `craton key` look for a name among the private and the secret keys together. */
	CK_OBJECT_CLASS other = class == CKO_SECRET_KEY ? CKO_PRIVATE_KEY : CKO_SECRET_KEY;
	return find_clash(&search->rivals, object, other);
}

static bool has_any_rival(const struct conflict_search *search, const struct move_object *object)
{
	if (!portable_is_wrapped(&object->attributes))
		return find_clash(&search->rivals, object, move_object_get_class(object)) !=
		       CLASH_NONE;
	return find_clash(&search->rivals, object, CKO_PRIVATE_KEY) != CLASH_NONE ||
	       find_clash(&search->rivals, object, CKO_SECRET_KEY) != CLASH_NONE;
}

static enum err judge_object(const struct conflict_search *search, struct move_object *object)
{
	/* The rival may be this key's copy, and each repeated move would add another one. */
	if (search->move->sharing != SHARING_ALWAYS &&
	    move_index_find(&search->undecided, BY_NAME, &object->hashes).count)
		return move_leave_object(
			search->move, object, MOVE_CONFLICT,
			"a key with this label and id is there already, and no test shows whether "
			"it is the same");

	enum name_clash clash = find_obstacle(search, object);
	if (clash == CLASH_NONE) {
		if (has_any_rival(search, object))
			object->remarks |= REMARK_SHARES_NAME;
		return ERR_OK;
	}

	const char *reason = "another key or certificate has the label";
	if (move_object_get_class(object) == CKO_DATA)
		reason = "the slot has data of this name with another value";
	else if (clash == CLASH_ID)
		reason = "another key has the same id";
	return move_leave_object(search->move, object, MOVE_CONFLICT, reason);
}

static enum err judge_objects(struct conflict_search *search)
{
	struct move *move = search->move;
	const struct move_objects *existing = &move->existing;
	if (!move_index_build(&move->objects, NULL, BY_NAME, &search->originals))
		return move_report_memory(move);

	for (size_t i = 0; move->sharing != SHARING_NEVER && i < existing->count; i++) {
		struct move_object *rival = &existing->list[i];
		rival->is_namesake =
			move_index_find(&search->originals, BY_NAME, &rival->hashes).count > 0;
	}
	if (!move_index_build(existing, is_undecided_rival, BY_NAME, &search->undecided) ||
	    !index_rivals(existing, is_rival, is_foreign_rival, &search->rivals))
		return move_report_memory(move);

	enum err err = ERR_OK;
	for (size_t i = 0; err == ERR_OK && i < move->objects.count; i++)
		if (move->objects.list[i].outcome == MOVE_PENDING)
			err = judge_object(search, &move->objects.list[i]);
	return err;
}

/* The companions of a key in conflict stay too, or a program would pair them with its rival. */
static enum err hold_companions(struct move *move, struct rival_indexes *keys)
{
	if (!index_rivals(&move->objects, is_in_conflict, is_in_conflict, keys))
		return move_report_memory(move);

	enum err err = ERR_OK;
	for (size_t i = 0; err == ERR_OK && i < move->objects.count; i++) {
		struct move_object *object = &move->objects.list[i];
		CK_OBJECT_CLASS class = move_object_get_class(object);
		if (object->outcome != MOVE_PENDING ||
		    (class != CKO_PUBLIC_KEY && class != CKO_CERTIFICATE))
			continue;

		enum name_clash clash = find_clash(keys, object, CKO_PRIVATE_KEY);
		if (clash > CLASH_LABEL ||
		    (clash == CLASH_LABEL && !move_object_get_id(object).size))
			err = move_leave_object(move, object, MOVE_CONFLICT,
			                        "the name of its key is taken");
	}
	return err;
}

enum err move_find_conflicts(struct move *move)
{
	struct conflict_search search = { .move = move };
	struct rival_indexes keys = { .names = { NULL, 0 } };

	enum err err = judge_objects(&search);
	if (err == ERR_OK)
		err = hold_companions(move, &keys);

	free(search.originals.list);
	free(search.undecided.list);
	free_rivals(&search.rivals);
	free_rivals(&keys);
	return err;
}

enum move_sharing move_choose_sharing(const char *name, struct bytes id)
{
	struct key_name parsed;
	if (key_name_parse(name, &parsed, nullptr) != ERR_OK)
		return SHARING_AS_BEFORE;

	for (size_t i = 0; i < parsed.filter_count; i++) {
		const struct uri_value *given = &parsed.filters[i].id;
		if (given->is_set && bytes_equal(id, (struct bytes){ given->data, given->size }))
			return SHARING_LABELS;
	}
	return SHARING_AS_BEFORE;
}
