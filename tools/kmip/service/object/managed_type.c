#include "tools/kmip/service/object/managed_type.h"

static const struct managed_type *const types[] = {
	&managed_certificate,
	&managed_symmetric_key,
	&managed_public_key,
	&managed_private_key,
	&managed_secret_data,
	&managed_opaque_object,
	NULL,
};

const struct managed_type *managed_type_find(int64_t number)
{
	for (size_t i = 0; types[i]; i++)
		if (types[i]->number == number)
			return types[i];

	return NULL;
}

void managed_type_write_all(struct buf *out)
{
	for (size_t i = 0; types[i]; i++)
		ttlv_add_number(out, TAG_OBJECT_TYPE, TTLV_ENUMERATION, types[i]->number);
}

enum reason managed_type_take_value(struct batch_item *call, struct ttlv field,
                                    struct kmip_draft *draft)
{
	if (field.type != TTLV_BYTES || !field.value.size ||
	    field.value.size > OBJECT_VALUE_SIZE_MAX)
		return call_fail(call, REASON_INVALID_FIELD,
		                 "the value of an object must have 1 to 65536 bytes");

	draft->plan.value = field.value;

	return REASON_NONE;
}

enum reason managed_type_refuse_reading(struct batch_item *call, const struct kmip_object *object)
{
	enum reason reason = REASON_PERMISSION_DENIED;
	if (call->minor >= 4 && !object->is_extractable)
		reason = REASON_NOT_EXTRACTABLE;

	return call_fail(call, reason,
	                 "the key or this server is closed, or the server's rights in the "
	                 "slot allow no reading");
}

enum reason managed_type_require_value(struct batch_item *call, struct kmip_object *object)
{
	/* The audit trail would count another request for a closed key's value. */
	if (!object->value.size && object->is_sensitive)
		return managed_type_refuse_reading(call, object);

	/* If the object has just been destroyed, the next attempt reports that. */
	if (!object->value.size && object_read(call, object->handle, true, object))
		return REASON_RETRY;
	if (!object->value.size)
		return managed_type_refuse_reading(call, object);

	return REASON_NONE;
}
