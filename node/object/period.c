#include "node/object/period.h"
#include "store/object/master_keys.h"

CK_RV period_check_new_version(struct context *context, const Craton__Object *version)
{
	bool is_refused = false;
	enum err err = directory_refuses_version(context->node->directory, version, &is_refused);
	if (err != ERR_OK)
		return context_fail_err(context, err, "reading the key's versions");
	return is_refused ? CKR_ACTION_PROHIBITED : CKR_OK;
}

CK_RV period_inherit(struct context *context, const Craton__Object *before,
                     const struct attribute_list *changes, struct attribute_list *after)
{
	struct directory *directory = context->node->directory;
	struct attribute_list view = object_list(before);
	if (!master_is_switched_on(&view, after) ||
	    attribute_list_get(changes, CKA_CRATON_ROTATE_AFTER))
		return CKR_OK;

	/* Catch up first, because this node may have missed a change of the previous version's
	 * period. */
	struct master_predecessor predecessor;
	enum err err = context_catch_up(context, NODE_ELECTIONS_MS(context->node));
	if (err == ERR_OK)
		err = directory_find_predecessor(directory, before, &predecessor);
	if (err != ERR_OK)
		return context_fail_err(context, err, "reading the key's versions");

	CK_RV rv = period_check_new_version(context, before);
	if (rv != CKR_OK || !predecessor.exists || predecessor.period_s == key_period_get(after))
		return rv;

	uint8_t value[KEY_PERIOD_SIZE];
	key_period_encode(predecessor.period_s, value);
	err = attribute_list_set(after, CKA_CRATON_ROTATE_AFTER, value, sizeof value);
	return attribute_list_rv(err);
}

CK_RV period_read_schedule(struct context *context, const Craton__Object *object, struct buf *out)
{
	struct key_schedule schedule;
	enum err err = directory_key_schedule(context->node->directory, object, clock_wall_ms(),
	                                      &schedule);
	if (err != ERR_OK)
		return context_fail_err(context, err, "reading the key's versions");
	if (!schedule.period_s)
		return CKR_ATTRIBUTE_TYPE_INVALID;

	uint8_t value[KEY_SCHEDULE_SIZE];
	key_schedule_encode(&schedule, value);
	buf_add(out, value, sizeof value);
	return CKR_OK;
}
