/* Keeps a repeated `craton key import --all` from bringing a destroyed key back.
 *
 * Data objects do not count, because destroying the slot's copy is the way to import a changed one.
 */
#include "common/audit/destroyed_names.h"
#include "tools/cli/key/import/from_token.h"
#include <stdlib.h>
#include <string.h>

/* A key that cannot leave its token would not come back. */
static bool may_come_back(const struct move_object *object)
{
	if (object->outcome != MOVE_PENDING && object->outcome != MOVE_CONFLICT)
		return false;
	if (portable_is_wrapped(&object->attributes))
		return object->is_extractable;
	return move_object_get_class(object) != CKO_DATA;
}

static bool has_candidate(const struct move *move)
{
	for (size_t i = 0; i < move->objects.count; i++)
		if (may_come_back(&move->objects.list[i]))
			return true;
	return false;
}

static enum err fetch_names(const struct move *move, struct destroyed_names *out,
                            struct complaint *complaint)
{
	CK_RV rv = key_slot_list_destroyed(KEY_SLOT(move->target), destroyed_names_add, out);
	if (rv == CKR_OK && out->is_incomplete)
		rv = CKR_HOST_MEMORY;
	return key_explain(rv, complaint, "the slot's destroyed keys cannot be listed");
}

static void mark_objects(struct move *move, struct destroyed_names *names)
{
	for (size_t i = 0; i < move->objects.count; i++) {
		struct move_object *object = &move->objects.list[i];
		if (may_come_back(object) &&
		    destroyed_names_have_object(names, &object->attributes))
			object->remarks |= REMARK_WAS_DESTROYED;
	}
}

static enum err skip_marked(struct move *move, struct complaint *complaint)
{
	for (size_t i = 0; i < move->objects.count; i++) {
		struct move_object *object = &move->objects.list[i];
		if (!(object->remarks & REMARK_WAS_DESTROYED))
			continue;

		free(object->reason);
		object->outcome = MOVE_SKIPPED;
		object->reason = strdup("an object with this label and id was destroyed in the "
		                        "slot; --yes brings it back");
		if (!object->reason)
			return complain(complaint, ERR_NO_MEMORY, "out of memory");
	}
	return ERR_OK;
}

enum err import_check_revivals(struct move *move, const struct options *options,
                               struct complaint *complaint)
{
	if (!has_candidate(move))
		return ERR_OK;

	struct destroyed_names names = { .list = NULL };
	enum err err = fetch_names(move, &names, complaint);
	if (err == ERR_OK)
		mark_objects(move, &names);
	free(names.list);
	if (err != ERR_OK)
		return err;

	if (options->skip_destroyed || !options->yes)
		return skip_marked(move, complaint);
	return ERR_OK;
}
