/*
 * Finds the copies that the target has already. A copy has the object's class, label, id and value,
 * and stands for only one object, so that twins are counted.
 */
#include "common/base/array.h"
#include "common/messages/bytes.h"
#include "tools/cli/key/move/move_private.h"
#include "tools/cli/key/transfer/other_token.h"
#include <stdlib.h>
#include <string.h>

/* With more namesakes than this, a trial that identifies a key is cheaper than a proof with each.
 */
#define PROVED_NAMESAKES_MAX 16

static bool is_wanted(const struct move_object *object)
{
	return object->outcome == MOVE_PENDING || move_object_has_arrived(object);
}

/* ---- Searching */

static int compare_values(const void *first, const void *second)
{
	const struct bytes *a = first, *b = second;
	if (a->size != b->size)
		return a->size < b->size ? -1 : 1;
	return a->size ? memcmp(a->data, b->data, a->size) : 0;
}

/* Each value is searched once. Only an object without any name needs the empty label. */
static enum err search_values(struct move *move, CK_ATTRIBUTE_TYPE type)
{
	struct bytes *values = calloc(move->objects.count + 1, sizeof *values);
	size_t count = 0;
	if (!values)
		return move_report_memory(move);

	for (size_t i = 0; i < move->objects.count; i++) {
		const struct move_object *object = &move->objects.list[i];
		struct bytes value = attribute_list_bytes(&object->attributes, type);
		bool has_id = attribute_list_bytes(&object->attributes, CKA_ID).size > 0;

		if (object->outcome != MOVE_UNSELECTED &&
		    (value.size || (type == CKA_LABEL && !has_id)))
			values[count++] = value;
	}
	qsort(values, count, sizeof *values, compare_values);

	enum err err = ERR_OK;
	for (size_t i = 0; err == ERR_OK && i < count; i++) {
		move_show_progress(move, "searching", i, count);
		if (i == 0 || !bytes_equal(values[i], values[i - 1]))
			err = move_search_value(move, move->target, type, values[i]);
	}
	free(values);
	return err;
}

enum err move_search_target(struct move *move)
{
	move_objects_finish(&move->existing);

	CK_RV rv = key_slot_synchronize(KEY_SLOT(move->target), true);
	enum err err = other_token_explain_side(move->target, rv, "does not show its present keys",
	                                        move->complaint);
	if (err == ERR_OK)
		err = search_values(move, CKA_LABEL);
	if (err == ERR_OK)
		err = search_values(move, CKA_ID);
	return err == ERR_OK ? move_merge_searches(move, move->target) : err;
}

/* ---- Matching */

struct match_pass {
	struct move *move;
	struct move_index originals, existing;

	/* A search that begins at entry i of `existing` can skip skips[i] matched entries. */
	size_t *skips;

	/* The first pass takes copies with equal attributes, and the second takes changed ones. */
	bool is_exact;
};

static bool is_private(const struct move_object *object)
{
	return attribute_list_bool(&object->attributes, CKA_PRIVATE, false);
}

/*
 * In a slot, a private key or private data needs a private copy, which no client can use without
 * the PIN. A KMIP object is never a copy, because a KMIP client can destroy it.
 */
static bool may_stand_for(const struct move *move, const struct move_object *copy,
                          const struct move_object *object)
{
	bool has_secret = portable_is_wrapped(&object->attributes) ||
	                  move_object_get_class(object) == CKO_DATA;

	if (key_session_is_slot(move->target) && has_secret && is_private(object) &&
	    !is_private(copy))
		return false;
	return !copy->is_matched && !copy->is_kmip;
}

static bool has_same_content(const struct move_object *a, const struct move_object *b)
{
	return move_hash_is_known(a->hashes.content) &&
	       memcmp(a->hashes.content, b->hashes.content, SHA256_SIZE) == 0;
}

/*
 * Decides on a key that permits no proof, by its public key or check value. A name is enough only
 * for a resident key, which an administrator has attached by that name.
 */
static bool is_likely_copy(const struct match_pass *pass, const struct move_object *copy,
                           const struct move_object *key)
{
	if (has_same_content(copy, key))
		return is_private(copy) || pass->is_exact;
	return copy->is_resident &&
	       move_index_find(&pass->originals, BY_NAME, &key->hashes).count == 1;
}

static void pair_objects(struct move_object *object, struct move_object *copy, unsigned remarks)
{
	object->is_matched = true;
	copy->is_matched = true;
	if (object->outcome != MOVE_PENDING)
		return;

	object->outcome = MOVE_PRESENT;
	object->remarks |= remarks;
	if (copy->is_resident)
		object->remarks |= REMARK_RESIDENT;
	else if (portable_find_difference(&object->attributes, &copy->attributes,
	                                  &object->difference))
		object->remarks |= REMARK_DIFFERS;
	move_remark_on_copy(object, &copy->attributes);
}

static bool is_candidate(const struct match_pass *pass, const struct move_object *object,
                         const struct move_object *copy)
{
	CK_ATTRIBUTE_TYPE type;
	return may_stand_for(pass->move, copy, object) &&
	       portable_find_difference(&object->attributes, &copy->attributes, &type) !=
	               pass->is_exact;
}

static enum err try_candidate(const struct match_pass *pass, struct move_object *object,
                              struct move_object *copy)
{
	if (!is_candidate(pass, object, copy))
		return ERR_OK;

	if (!portable_is_wrapped(&object->attributes)) {
		if (pass->is_exact || has_same_content(object, copy))
			pair_objects(object, copy, 0);
		return ERR_OK;
	}

	enum key_proof proof = KEY_UNPROVED;
	enum err err = move_prove_key(pass->move, object, copy->handle, &proof);
	if (proof == KEY_PROVED_SAME)
		pair_objects(object, copy, 0);
	else if (err == ERR_OK && proof == KEY_UNPROVED && is_likely_copy(pass, copy, object))
		pair_objects(object, copy, REMARK_UNPROVED);
	else if (proof == KEY_UNPROVED && object->is_extractable)
		copy->is_undecided = true;
	return err;
}

static enum err try_candidates(const struct match_pass *pass, struct move_object *object,
                               enum move_order order, const struct move_hashes *hashes)
{
	struct move_index range = move_index_find(&pass->existing, order, hashes);
	size_t *skip = &pass->skips[range.list - pass->existing.list];
	enum err err = ERR_OK;

	while (*skip < range.count && range.list[*skip]->is_matched)
		++*skip;
	for (size_t i = *skip; err == ERR_OK && !object->is_matched && i < range.count; i++)
		err = try_candidate(pass, object, range.list[i]);
	return err;
}

/* Compares the key with its `namesakes` by using them, for which it stays in its token. */
static enum err match_in_place(const struct match_pass *pass, struct move_object *key,
                               struct move_index namesakes, bool *is_decided)
{
	*is_decided = true;

	for (size_t i = 0; i < namesakes.count; i++) {
		struct move_object *copy = namesakes.list[i];
		enum key_proof proof = KEY_UNPROVED;
		if (!is_candidate(pass, key, copy))
			continue;

		enum err err = move_prove_key(pass->move, key, copy->handle, &proof);
		if (err != ERR_OK)
			return err;
		if (proof == KEY_PROVED_SAME) {
			pair_objects(key, copy, 0);
			return move_adopt_identity(pass->move, key, &copy->attributes);
		}
		*is_decided &= proof == KEY_PROVED_DIFFERENT;
	}
	return ERR_OK;
}

static bool prefers_proofs(const struct move *move, const struct move_object *object,
                           size_t namesake_count)
{
	if (!portable_is_wrapped(&object->attributes) || move_explain_staying(object))
		return false;
	return namesake_count <= PROVED_NAMESAKES_MAX || !move_may_send_keys(move);
}

/* `key import` gives an id to a single key that has none, so its copy may have any id. */
static enum err match_object(const struct match_pass *pass, struct move_object *object)
{
	bool takes_any_id = pass->move->key && !move_object_get_id(object).size;
	enum move_order order = takes_any_id ? BY_LABEL : BY_NAME;
	struct move_index namesakes = move_index_find(&pass->existing, order, &object->hashes);
	if (!namesakes.count)
		return ERR_OK;

	bool is_decided = false;
	enum err err = ERR_OK;
	if (prefers_proofs(pass->move, object, namesakes.count))
		err = match_in_place(pass, object, namesakes, &is_decided);
	if (err != ERR_OK || is_decided || object->is_matched)
		return err;

	err = move_identify_object(pass->move, object);
	if (err != ERR_OK)
		return err;
	if (takes_any_id || !move_hash_is_known(object->hashes.content))
		return try_candidates(pass, object, order, &object->hashes);

	struct move_hashes unknown = object->hashes;
	memset(unknown.content, 0, sizeof unknown.content);
	err = try_candidates(pass, object, BY_CONTENT, &object->hashes);
	return err == ERR_OK ? try_candidates(pass, object, BY_CONTENT, &unknown) : err;
}

static enum err run_pass(struct match_pass *pass, bool is_exact)
{
	const struct move_objects *objects = &pass->move->objects;
	enum err err = ERR_OK;

	pass->is_exact = is_exact;
	for (size_t i = 0; err == ERR_OK && i < objects->count; i++) {
		move_show_progress(pass->move, "comparing", i, objects->count);
		if (is_wanted(&objects->list[i]) && !objects->list[i].is_matched)
			err = match_object(pass, &objects->list[i]);
	}
	return err;
}

/* Release 0.4.0 gave a moved key's label to its public key and its certificate. */
static enum err match_relabelled(const struct match_pass *pass, struct move_object *object)
{
	struct move_hashes hashes = move_hash_name(pass->move->key, move_object_get_class(object));
	enum err err = move_identify_object(pass->move, object);

	return err == ERR_OK ? try_candidates(pass, object, BY_NAME, &hashes) : err;
}

static enum err match_companions(const struct match_pass *pass)
{
	const struct move_objects *objects = &pass->move->objects;
	enum err err = ERR_OK;

	for (size_t i = 0; err == ERR_OK && i < objects->count; i++)
		if (objects->list[i].outcome == MOVE_PENDING)
			err = match_relabelled(pass, &objects->list[i]);
	return err;
}

enum err move_match_objects(struct move *move)
{
	enum err err = move_read_objects(move, move->target);
	if (err != ERR_OK)
		return err;

	for (size_t i = 0; i < move->objects.count; i++)
		move->objects.list[i].is_matched = false;
	for (size_t i = 0; i < move->existing.count; i++) {
		struct move_object *object = &move->existing.list[i];
		object->hashes = move_hash_name(object, move_object_get_class(object));
		move_hash_content(&object->attributes, object->hashes.content);
	}

	size_t *skips = calloc(move->existing.count + 1, sizeof *skips);
	struct match_pass pass = { .move = move, .skips = skips };
	if (skips && move_index_build(&move->objects, NULL, BY_NAME, &pass.originals) &&
	    move_index_build(&move->existing, NULL, BY_CONTENT, &pass.existing)) {
		err = run_pass(&pass, true);
		if (err == ERR_OK)
			err = run_pass(&pass, false);
		if (err == ERR_OK && move->key && move->key->is_matched)
			err = match_companions(&pass);
	} else {
		err = move_report_memory(move);
	}

	free(pass.originals.list);
	free(pass.existing.list);
	free(skips);
	return err;
}

/* ---- Two moves at once */

/* A handle of the target, with the object for which this move has stored it, or NULL. */
struct known_handle {
	uint64_t handle;
	struct move_object *original;
};

struct known_handles {
	struct known_handle *list;
	size_t count;
};

static bool list_known_handles(const struct move *move, struct known_handles *out)
{
	out->list = calloc(move->existing.count + move->objects.count + 1, sizeof *out->list);
	if (!out->list)
		return false;

	for (size_t i = 0; i < move->existing.count; i++)
		out->list[out->count++].handle = move->existing.list[i].handle;
	for (size_t i = 0; i < move->objects.count; i++) {
		struct move_object *object = &move->objects.list[i];
		if (object->copy)
			out->list[out->count++] = (struct known_handle){ object->copy, object };
	}

	qsort(out->list, out->count, sizeof *out->list, array_compare_keys);
	return true;
}

static const struct known_handle *find_handle(const struct known_handles *known, uint64_t handle)
{
	return bsearch(&handle, known->list, known->count, sizeof *known->list, array_compare_keys);
}

static bool has_new_object(const struct move *move, const struct known_handles *known)
{
	for (size_t i = 0; i < move->existing.count; i++)
		if (!find_handle(known, move->existing.list[i].handle))
			return true;
	return false;
}

/* Both moves match the oldest copies, so only the move that has stored a later one destroys it. */
static enum err destroy_unmatched(struct move *move, const struct known_handles *known)
{
	const struct key_session *target = move->target;
	enum err err = move_match_objects(move);

	for (size_t i = 0; err == ERR_OK && i < move->existing.count; i++) {
		const struct move_object *copy = &move->existing.list[i];
		const struct known_handle *own = find_handle(known, copy->handle);
		if (copy->is_matched || !own || !own->original || !own->original->is_matched)
			continue;

		CK_RV rv = target->p11->C_DestroyObject(target->handle, copy->handle);
		own->original->outcome = MOVE_PRESENT;
		if (rv == CKR_ACTION_PROHIBITED)
			own->original->remarks |= REMARK_DUPLICATE;
		else
			err = other_token_explain_side(
				target, rv, "keeps a second copy of an object", move->complaint);
	}
	return err;
}

enum err move_remove_surplus(struct move *move)
{
	struct known_handles known = { NULL, 0 };
	if (!list_known_handles(move, &known))
		return move_report_memory(move);

	enum err err = move_search_target(move);
	if (err == ERR_OK && has_new_object(move, &known))
		err = destroy_unmatched(move, &known);

	free(known.list);
	return err;
}
