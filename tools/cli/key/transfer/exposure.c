#include "tools/cli/key/transfer/exposure.h"
#include "common/cryptoki/key/key_types.h"

/* A node may read a secret to measure it or to remove its padding, and a node-generated key to
 * load it. */
static bool may_be_read(const struct attribute_list *key)
{
	const struct key_type *type = key_type_of(key);
	if (type->layout == KEY_LAYOUT_SIZED_SECRET)
		return !type->sizes[0];

	return type->layout == KEY_LAYOUT_PARAMETER_SET || type->type == CKK_EC_EDWARDS ||
	       type->type == CKK_EC_MONTGOMERY;
}

enum node_exposure exposure_judge_call(const struct key_session *session,
                                       const struct attribute_list *key)
{
	CK_ULONG exposure = CK_CRATON_EXPOSURE_UNKNOWN;
	if (!key_session_is_slot(session))
		return NODE_EXPOSURE_NONE;
	session->craton->get_exposure(session->handle, &exposure);

	if (exposure == CK_CRATON_EXPOSURE_NODE)
		return NODE_EXPOSURE_CERTAIN;
	if (exposure == CK_CRATON_EXPOSURE_UNKNOWN && may_be_read(key))
		return NODE_EXPOSURE_POSSIBLE;
	return NODE_EXPOSURE_NONE;
}

static bool is_hardware(const struct key_session *session)
{
	CK_SLOT_INFO info;
	return session->p11->C_GetSlotInfo(session->slot, &info) == CKR_OK &&
	       (info.flags & CKF_HW_SLOT);
}

bool exposure_leaves_hardware(const struct key_session *source, const struct key_session *target)
{
	return is_hardware(source) && !is_hardware(target);
}
